"""How the holder of a session keeps it across an exclusion, and learns of its loss before anybody else can act on it.

A session is represented by a group whose name is never reused, and whose only member is the holder's process. The group
ends with the process, and only after the lease of its node, so a session needs no heartbeats of its own. When the group
ends, the oldest member of each service starts the session's timeout (``session_expiry``). If the process was excluded,
the node's next process joins the group again. It then *renews* the session at each service where the session holds
something, which cancels the timeout there.

The holder counts the same timeout from the last moment at which it had a lease, which is earlier. So a *guarded* block,
which works on something exclusive such as a lock, is interrupted before anybody else can get that lock, unless the
holder's process is paused.

A process at a daemon can freeze while its node keeps running. If the session has ``expire_if_frozen``, the daemon ends
the group once the process has been silent for the timeout, and notifies both sides (``vsync.node.server.memberships``).

- ``keeper``: ``SessionKeeper``, which stays in the group, interrupts guarded blocks, and closes the session.
- ``guards``: lets the code in a guarded block find out whether it is being cancelled because of a loss.
- ``renewal``: the requests by which the next process finds out whether the session is still alive.
- ``unlogged``: detects that a service without a log has lost what the session held there.

Spec: Ownership.
"""
