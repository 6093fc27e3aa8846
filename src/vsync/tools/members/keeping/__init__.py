"""How the holder of a session keeps it across an exclusion, and learns of its loss before anybody else can act on it.

A session is a group whose name is never used for another, and whose only member is the holder's process. The group ends
with the process, and only after the lease of its node, so a session needs no heartbeats of its own. When the process is
excluded, the node's next one joins the group again, and renews the session at each service where it holds something.
There the oldest member has been timing its absence (``session_expiry``).

The holder counts the same timeout from the last moment at which it had a lease, which is earlier. So a block that works
on something exclusive (``guard``) is interrupted before anybody else can get that, unless its process is paused.

A process at a daemon can freeze while its node runs on. If the session has asked for that, the daemon ends the group
once the process has been silent for the timeout, and tells both sides (``vsync.node.server.memberships``).

- ``keeper``: ``SessionKeeper``, which stays in the group, interrupts guarded blocks, and closes the session.
- ``guards``: tells the code in a guarded block whether a loss is what interrupts it.
- ``renewal``: what the next process asks, to find out whether the session still lasts.
- ``unlogged``: notices that a service without a log has lost what the session held there.

Spec: Ownership.
"""
