<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>Ferry</short>
  <description>Replication and migration of guests between the nodes of a cluster.</description>
  <port protocol="tcp" port="7480"/>        <!-- ferryd -->
  <port protocol="tcp" port="7788-7899"/>   <!-- DRBD -->
  <port protocol="tcp" port="16514"/>       <!-- libvirt, with TLS -->
  <port protocol="tcp" port="49152-49215"/> <!-- QEMU's migration stream -->
</service>
