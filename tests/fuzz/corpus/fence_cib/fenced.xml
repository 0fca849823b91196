<!-- A scheduler input of Pacemaker 2.1 from tests/lab/t/two-node.t; nodes renamed, trimmed. -->
<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.7" epoch="8" num_updates="1" admin_epoch="1" cib-last-written="Fri Dec 25 09:07:43 2026" update-origin="self" update-client="ferry-fence" update-user="root" have-quorum="1" dc-uuid="1" execution-date="1798189663">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="opt-cluster-name" name="cluster-name" value="ferry-lab" />
        <nvpair id="opt-dc-deadtime" name="dc-deadtime" value="2s" />
        <nvpair id="opt-stonith-enabled" name="stonith-enabled" value="true" />
        <nvpair id="opt-stonith-timeout" name="stonith-timeout" value="60s" />
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false" />
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94" />
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync" />
        <nvpair name="migration-limit" value="1" id="cib-bootstrap-options-migration-limit" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="self" />
      <node id="2" uname="peer" />
    </nodes>
    <resources>
      <clone id="c-disk-vm1">
        <meta_attributes id="c-disk-vm1-meta_attributes">
          <nvpair name="promotable" value="true" id="c-disk-vm1-meta_attributes-promotable" />
          <nvpair name="promoted-max" value="1" id="c-disk-vm1-meta_attributes-promoted-max" />
          <nvpair name="promoted-node-max" value="1" id="c-disk-vm1-meta_attributes-promoted-node-max" />
          <nvpair name="clone-max" value="2" id="c-disk-vm1-meta_attributes-clone-max" />
          <nvpair name="clone-node-max" value="1" id="c-disk-vm1-meta_attributes-clone-node-max" />
          <nvpair name="interleave" value="true" id="c-disk-vm1-meta_attributes-interleave" />
          <nvpair name="migration-threshold" value="1" id="c-disk-vm1-meta_attributes-migration-threshold" />
          <nvpair name="resource-stickiness" value="INFINITY" id="c-disk-vm1-meta_attributes-resource-stickiness" />
        </meta_attributes>
        <primitive id="disk-vm1" class="ocf" provider="ferry" type="drbd">
          <instance_attributes id="disk-vm1-instance_attributes">
            <nvpair name="drbd_resource" value="r0" id="disk-vm1-instance_attributes-drbd_resource" />
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="disk-vm1-fit" rsc="c-disk-vm1">
        <rule role="Promoted" score="100000" id="disk-vm1-fit-rule">
          <expression operation="gte" attribute="master-disk-vm1" value="10000" id="disk-vm1-fit-rule-expression" />
        </rule>
      </rsc_location>
      <rsc_location id="drbd-fence-by-handler-r0-c-disk-vm1" rsc="c-disk-vm1">
        <rule id="drbd-fence-by-handler-r0-c-disk-vm1-rule" role="Promoted" score="-INFINITY">
          <expression id="drbd-fence-by-handler-r0-c-disk-vm1-expr-0" attribute="#uname" operation="ne" value="self" />
        </rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status>
    <node_state id="2" uname="peer" in_ccm="false" crmd="offline" crm-debug-origin="send_stonith_update" join="down" expected="down" />
    <node_state id="1" uname="self" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-.feature-set" name="#feature-set" value="3.16.1" />
          <nvpair id="status-1-master-disk-vm1" name="master-disk-vm1" value="10000" />
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="disk-vm1" type="drbd" class="ocf" provider="ferry">
            <lrm_rsc_op id="disk-vm1_last_0" operation_key="disk-vm1_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="16:0:0:592e387d-4465-4e75-8918-71bd1462a152" transition-magic="0:0;16:0:0:592e387d-4465-4e75-8918-71bd1462a152" exit-reason="" on_node="self" call-id="26" rc-code="0" op-status="0" interval="0" last-rc-change="1798189662" exec-time="657" queue-time="0" op-digest="c0e018b73fdf522b6cdd355e125af15e" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
