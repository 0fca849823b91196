<config>
<resource name="r0" conf-file-line="/etc/drbd.d/r0.res:14">
    <host name="node1">
        <volume vnr="0">
            <device minor="0">/dev/drbd0</device>
            <disk>/dev/vg0/vm1</disk>
            <meta-disk>internal</meta-disk>
        </volume>
        <address family="ipv4" port="7788">192.0.2.1</address>
    </host>
    <host name="node2">
        <volume vnr="0">
            <device minor="0">/dev/drbd0</device>
            <disk>/dev/vg0/vm1</disk>
            <meta-disk>internal</meta-disk>
        </volume>
        <address family="ipv4" port="7788">192.0.2.2</address>
    </host>
    <connection>
        <host name="node1"><address family="ipv4" port="7788">192.0.2.1</address></host>
        <host name="node2"><address family="ipv4" port="7788">192.0.2.2</address></host>
        <section name="net">
            <option name="_name" value="node2"/>
        </section>
    </connection>
    <section name="options">
        <option name="auto-promote" value="no"/>
        <option name="quorum" value="off"/>
    </section>
    <section name="net">
        <option name="fencing" value="resource-and-stonith"/>
        <option name="protocol" value="C"/>
        <option name="after-sb-0pri" value="disconnect"/>
        <option name="after-sb-1pri" value="disconnect"/>
        <option name="after-sb-2pri" value="disconnect"/>
    </section>
    <section name="handlers">
        <option name="fence-peer" value="/usr/lib/drbd/crm-fence-peer.9.sh --timeout 30 --dc-timeout 60"/>
        <option name="unfence-peer" value="/usr/lib/drbd/crm-unfence-peer.9.sh"/>
    </section>
</resource>
</config>
