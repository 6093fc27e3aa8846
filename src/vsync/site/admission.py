"""Admission: when the queued work of a site may begin, and when the site joins in closing an epoch.

A GBCAST, such as the one for a join, ends an *epoch* of the view. For that, every site *closes* the epoch, and is then
``frozen``: it begins no multicast until the next epoch. It is also frozen during a view change. Meanwhile the calls of
its processes wait in the queue of the ``groups``, and ``begin_next`` lets them out under two rules.

**A request begins only if its multicast can be sent at once.** Its destinations are fixed when it begins. If p's
multicast to g began while the sites close the epoch that adds q to g, it would be sent in the next epoch, but addressed
to the old members. So q would miss it.

**Waiting work begins before the next epoch closes.** Suppose that B sends GBCASTs back to back, while a process at A
wants to multicast m:

1. A is frozen for B's first GBCAST, so m waits. A calls ``keep_epoch_open(True)``.
2. That epoch ends. B was quicker, and its second GBCAST is at A already. Left to themselves, A's multicast protocols
   would freeze again in the same step, and m would never begin. But the epoch ``is_kept_open``, so they wait.
3. ``begin_next`` begins m.
4. Called again, it finds nothing more to begin, and calls ``allow_close``. Now A closes the epoch for B's GBCAST.

Spec: Gbcast!HasBegun, Groups!MayCall.
"""

from __future__ import annotations

from collections.abc import Sequence

from vsync.effects import GroupsEffect, ProcessEffect
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups import GroupsMachine
from vsync.site.delivery_queue import DeliveryQueue


def begin_next(
    groups: GroupsMachine, multicasts: GbcastMachine, deliveries: DeliveryQueue
) -> Sequence[GroupsEffect | ProcessEffect] | None:
    """Begin one piece of work, or else let the epoch close. Call this until it returns None, for "nothing to do"."""
    is_idle = groups.is_idle()  # no call is queued, and the site has no work of its own, such as a welcome to send
    if is_idle and not multicasts.is_kept_open:
        return None
    # A process that has joined a group waits for its state, and for an older member to confirm ("welcome") the join.
    # Its calls wait with it. It also sees no new views meanwhile, and may welcome only the joiners of a view that it
    # has seen. `as_told` tells the groups which view that is.
    waiting, as_told = deliveries.transfers.waiting(), deliveries.as_told
    # Step 1 of the example: nothing can begin now. Only note whether something must begin with the next epoch.
    if multicasts.frozen:
        multicasts.keep_epoch_open(not is_idle and groups.has_to_begin(waiting, as_told))
        return None
    # Step 3 of the example: begin what can be sent at once.
    # A new multicast would have to wait inside the multicast protocols if they have a queue (`outgoing`), or
    # too many unacknowledged messages (`held_back`). Its destinations could be stale by the time it is sent.
    # `may_begin` is the same test for one request, which may have to wait for an earlier ABCAST of this site.
    if not is_idle and not multicasts.outgoing and not multicasts.held_back():
        begun = groups.take_up(may_begin=multicasts.may_begin, waiting=waiting, as_told=as_told)
        if begun is not None:
            return begun
    # Step 4 of the example: all that could begin has begun. Without this, another site's GBCAST would wait forever.
    if multicasts.is_kept_open and (closing := multicasts.allow_close()):
        return closing
    # Nobody is closing the epoch yet, but work may be left, such as multicasts that wait for a batch. If a GBCAST
    # arrives, it must then wait for another call of this function, in which they begin.
    multicasts.keep_epoch_open(not is_idle)
    return None
