<!-- A stack for JGroupsRecord, with short timeouts: java -Dhost=HOST -Dhosts='HOST[7800],OTHER[7800]' ... -->
<config xmlns="urn:org:jgroups">
    <TCP bind_addr="${host:127.0.0.1}" bind_port="7800" sock_conn_timeout="300" diag.enabled="false"/>
    <TCPPING initial_hosts="${hosts:127.0.0.1[7800]}" port_range="2"/>
    <MERGE3 min_interval="1000" max_interval="2000"/>
    <FD_ALL3 interval="500" timeout="2000"/>
    <VERIFY_SUSPECT2 timeout="500"/>
    <pbcast.NAKACK2 use_mcast_xmit="false"/>
    <UNICAST3/>
    <pbcast.STABLE/>
    <pbcast.GMS join_timeout="1000" print_local_addr="false"/>
</config>
