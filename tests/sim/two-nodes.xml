<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!-- Two nodes and fencing, before the example is loaded. -->
<cib crm_feature_set="3.0.14" validate-with="pacemaker-3.7" epoch="1" num_updates="0"
     admin_epoch="1" have-quorum="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="opt-stonith-enabled" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
    </nodes>
    <resources>
      <primitive id="fencing" class="stonith" type="fence_sim"/>
    </resources>
    <constraints>
    </constraints>
  </configuration>
  <status/>
</cib>
