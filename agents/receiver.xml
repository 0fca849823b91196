<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="receiver" version="0.1">
<version>1.1</version>
<longdesc lang="en">
Runs ferryd, which receives the memory of guests from other nodes, and sends them what this node has. Use it as a clone,
one for the whole cluster, as in the file checkpoint-peers.crm among Ferry's examples.

No guest depends on it: when it fails or is stopped, guests run on, and a checkpoint stays on the node that made it. An
interrupted transfer goes on when ferryd is back. Put no constraints between it and a guest except the orders of the
example, and keep on-fail=block on its stop: otherwise a disk that hangs during a transfer would have the node fenced.
</longdesc>
<shortdesc lang="en">Receives the memory of guests from other nodes</shortdesc>
<parameters>
<parameter name="port" unique="0" required="0">
<longdesc lang="en">
TCP port to listen on, 1 to 65535. Open it between the nodes.
</longdesc>
<shortdesc lang="en">TCP port</shortdesc>
<content type="integer" default="7480"/>
</parameter>
<parameter name="address" unique="0" required="0">
<longdesc lang="en">
Address on which ferryd listens, and from which the other nodes fetch: a network in which each node has an address, such
as 10.1.0.0/24, or an address of this node. Empty: ferryd listens on every address, and the others use the node's name.
</longdesc>
<shortdesc lang="en">network for transfers</shortdesc>
<content type="string"/>
</parameter>
<parameter name="stores" unique="0" required="0">
<longdesc lang="en">
Directories of checkpoints, separated by colons, at most 16: all that guests name in checkpoint_store. Only root may
have write access to them.
</longdesc>
<shortdesc lang="en">directories of checkpoints</shortdesc>
<content type="string" default="/var/lib/ferry/checkpoint"/>
</parameter>
<parameter name="key" unique="0" required="0">
<longdesc lang="en">
File with the secret that all nodes share: at least 32 bytes, and accessible to root alone. It encrypts the transfers,
and whoever has it may send memory to a guest. The default is the key of corosync, which corosync-keygen makes; corosync
itself need not use it.
</longdesc>
<shortdesc lang="en">file with the shared secret</shortdesc>
<content type="string" default="/etc/corosync/authkey"/>
</parameter>
<parameter name="plain" unique="0" required="0">
<longdesc lang="en">
Whether transfers go without encryption and authentication. Set true only on a network that nobody else can reach:
whoever can reach it can read the memory of your guests, and fill the stores.
</longdesc>
<shortdesc lang="en">no encryption, no authentication</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="max_sessions" unique="0" required="0">
<longdesc lang="en">
Number of connections at a time, 1 to 256. A transfer usually has two; each takes 64 MiB of memory at most.
</longdesc>
<shortdesc lang="en">connections at a time</shortdesc>
<content type="integer" default="32"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="40s"/>
<action name="monitor" timeout="20s" interval="30s" depth="0"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
