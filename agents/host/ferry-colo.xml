<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>Ferry's COLO</short>
  <description>Replication of five guests with COLO, from the default port on.</description>
  <port protocol="tcp" port="7900-7989"/>
</service>
