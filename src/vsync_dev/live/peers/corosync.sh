#!/bin/sh
# Runs a client beside a Corosync of its own, which dies with it: `sh corosync.sh CLIENT ARGUMENT...`.
# Corosync has fixed paths, so both get a private /run and /dev/shm. The caller gives them a network namespace.
set -eu
nodes="" number=0
for address in $(echo "$VSYNC_CLUSTER" | tr , ' '); do
    number=$((number + 1))
    nodes="$nodes
node {
    nodeid: $number
    ring0_addr: ${address%:*}
}"
done
export CONFIGURATION="
totem {
    version: 2
    cluster_name: bench
}
system {
    sched_rr: no
    move_to_root_cgroup: no
    state_dir: /run
}
logging {
    to_syslog: no
}
nodelist {$nodes
}"
exec unshare --mount --propagation private sh -ec '
    mount -t tmpfs none /run
    mount -t tmpfs none /dev/shm
    echo "$CONFIGURATION" > /run/corosync.conf
    setpriv --pdeathsig KILL corosync -f -c /run/corosync.conf >&2 &
    exec "$@"' sh "$@"
