"""Group RPC: a process multicasts a request to the members of a service, and collects their replies.

The other tools build on this. A request names an *entry*, which is a request handler. Each member answers at most once:
with a reply, an error, or a *null reply*, which says that it has nothing to add. The caller knows exactly who got the
request, and learns of each member that fails or leaves, so it waits without a timeout and never sends a request again.
Begin with ``caller``, which describes the steps of one call and why they work.

The calling side:

- ``client``: ``Client``, the public interface. It looks up the entries of a service, and chooses the multicast.
- ``destinations``: ``Destinations``, a client that calls several services, or single members, in one multicast.
- ``caller``: the one object of a process that numbers and sends its requests, and routes the answers. A tool that needs
  state for each process defines a class for that state, and gets the instance from ``Caller.share``.
- ``group_watches``: how the caller follows the members of the groups that it calls. ``Map.watch`` is in ``data``.
- ``pending_call``: one call in flight, which follows its request to a successor if a member migrates.
- ``list_call``: one call to a list of destinations, which is a ``pending_call`` for each service.
- ``replies``: the decision that a call is complete (a number of replies, ``ALL`` or ``QUORUM``), and whether it returns
  or raises ``Unanswered`` or ``EntryFailed``.
- ``enclosing``: finds the session in which a call is made, so that the call ends when the session is lost.
- ``batches``: consecutive updates that are awaited together. The member's half is ``members.reply_batch``.
- ``backlog``: delays new calls while too many requests of cancelled calls are still in flight.
- ``updates``: one update of replicated data, which returns when all members have applied and logged it.
- ``barriers``: a request that waits until all members have applied and logged the updates that the caller knows of.
- ``filters``: ``filtering``, which screens the replies, direct messages and news that reach a process; ``filter_chain``
  stores these filters and applies them.

The serving side, which ``members.member`` feeds with the events of the group:

- ``entries``: the table of handlers. It runs the filters of a service on a request, then the handler, with a task and a
  timeout if the handler is ``async``, and turns an exception into an error answer.
- ``lost_errors``: reports to a simulation the errors that no caller gets.
- ``access``: decides whether the result of a filter or of an access check admits a request.
- ``request``: the ``Request`` that a handler gets, and its ways to answer: reply, skip, refuse or defer.

Both sides use ``envelopes``, the wire format of requests and answers, and ``refusal_codes``, which say why a member has
refused. ``background`` runs the background tasks of tools. ``block_owners`` finds the task that an error in such a task
interrupts, and ``interruptions`` distinguishes this interruption from other cancellations. ``turns`` lets tasks send in
a given order.

Null replies are what lets a call end. Suppose that a caller wants one reply from A and B, that only A has the answer,
and that A fails. If B had stayed silent, the caller would wait for B forever. So a handler that returns None sends a
null reply, and the call raises ``Unanswered``.

This package uses these terms:

- *answer*: a reply, a null reply or an error.
- *abandoned request*: a request that is still in flight, although its call was cancelled or has timed out.
- *block*: the body of an ``async with`` statement.
- *cohort*: a member that stands by while another member, the coordinator, carries out a request.
- *gated*: a gated member reveals no update of a map, counter or queue before all members have logged the update.
- *heir*: the successor to which a migrating member passes a request. In ``block_owners``, the task that takes over the
  open blocks of a task that has ended.
- *item*: one named piece of replicated data in a service, such as a map.
- *own copy*: the copy of a request that its caller sends to itself, to learn which members got the request.
- *own entry*: an internal entry of vsync. Its name begins with the prefix ``OWN``.
- *upkeep*: a tool's housekeeping request, such as an expiry or a release. Filters do not see it.
- *watch*: a ``GroupWatch``, in which a process tracks the members and the entries of a group that it calls.
"""
