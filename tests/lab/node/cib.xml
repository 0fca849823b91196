<cib crm_feature_set="3.0.14" validate-with="pacemaker-3.7"
     epoch="1" num_updates="0" admin_epoch="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="opt-cluster-name" name="cluster-name" value="ferry-lab"/>
        <nvpair id="opt-dc-deadtime" name="dc-deadtime" value="2s"/>
        <nvpair id="opt-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="opt-stonith-timeout" name="stonith-timeout" value="60s"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
      <node id="3" uname="node3"/>
    </nodes>
    <resources>
      <primitive id="fencing" class="stonith" type="fence_ferrylab">
        <instance_attributes id="fencing-attributes">
          <nvpair id="fencing-hosts" name="pcmk_host_list" value="node1 node2 node3"/>
        </instance_attributes>
        <operations>
          <op id="fencing-monitor" name="monitor" interval="60s" timeout="120s"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
