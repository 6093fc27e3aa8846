"""Runs real nodes as processes of this host, to test and measure what a simulation leaves out: sockets, disks and time.

Most experiments have two modules. A driver starts the processes, injects the faults and collects the results. A member
is the program of each process; it reports on standard output or in files, and ends when its standard input does, so it
does not survive its driver. `commands` is how a driver asks a running member for a measurement. Begin with `speed` and
`member`, the simplest pair.

    driver       member            subject                                     command
    speed        member            throughput, latency and failover            vsync dev bench
    table        table_member      a replicated table, beside other systems    vsync dev bench
    puts         table_member      logged puts, beside etcd or a release       vsync dev bench
    transactions table_member      logged transactions, likewise               vsync dev bench
    transfer     transfer_member   a large state transfer                      vsync dev bench
    large_map    (the same file)   pauses and memory of a large logged map     vsync dev bench
    faults       faults_member     kills, pauses and partitions                vsync dev faults
    sick         (the same file)   the pace beside a sick member               python -m vsync_dev.live.sick
    links        links_member      slow, distant and lossy links               vsync dev links

`compared` and `paired` measure beside other systems (`peers`) or another release. The contestants take turns, because
the speed of a shared host drifts: measured one after the other, the same program could seem to have become slower.
`other_release` starts a member program under another release.

Three modules stand in for a network. `proxies` makes partitions on the loopback interface, without root. `hosts` puts
each node into a network namespace of its own, and `delay_line` adds delay and loss between those. `faulty_disk`
makes a disk slow, hung or full.
"""
