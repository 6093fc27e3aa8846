"""Group RPC: a process multicasts a request to the members of a service, and collects their replies.

The other tools build on this. A request names an *entry*, which is a request handler. Each member answers at most once:
with a reply, an error, or a *null reply*, which says that it has nothing to add. The caller knows exactly who got the
request, and learns of each member that fails or leaves, so it waits without a timeout and never sends a request again.
Begin with ``caller``, which tells the life of one call and why that works.

The calling side:

- ``client``: ``Client``, the public interface. It looks up the entries of a service, and chooses the multicast.
- ``destinations``: ``Destinations``, a client that calls several services, or single members, in one multicast.
- ``caller``: one for each process. It numbers and sends the requests, and routes the answers. A tool that needs state
  for each process keeps it in a class of its own, and gets the object from ``Caller.share``.
- ``group_watches``: how the caller follows the members of the groups that it calls. ``Map.watch`` is in ``data``.
- ``pending_call``: one call in flight, which follows its request to a successor if a member migrates.
- ``list_call``: one call to a list of destinations, which is a ``pending_call`` for each service.
- ``replies``: the decision that a call is complete (a number of replies, ``ALL`` or ``QUORUM``), and whether it returns
  or raises ``Unanswered`` or ``EntryFailed``.
- ``enclosing``: which session a call is in, so that it ends when that is lost.
- ``batches``: consecutive updates that are awaited together. The member's half is ``members.reply_batch``.
- ``backlog``: holds calls back while too many that were given up are still in flight.
- ``updates``: one update of replicated data, which returns when all members have applied and logged it.
- ``barriers``: a round to all members, after which they have applied and logged what the caller knows of.
- ``filters``: ``filtering``, which screens the replies, direct messages and news that reach a process; ``filter_chain``
  holds these filters and applies them.

The serving side, which ``members.member`` feeds with the events of the group:

- ``entries``: the table of handlers. It runs the filters of a service on a request, then the handler, with a task and a
  timeout if that is ``async``, and turns an exception into an error answer.
- ``lost_errors``: tells a simulation of the errors that no caller gets.
- ``access``: what counts as a yes of a filter or of an access check.
- ``request``: the ``Request`` that a handler gets, and its ways to answer: reply, skip, refuse or defer.

Both sides use ``envelopes``, the wire format of requests and answers, and ``refusal_codes``, by which a tool tells why
a member has refused. ``background`` has the tasks that tools run beside a block, or detached from it, ``block_owners``
knows which task their errors interrupt, and ``interruptions`` tells that from a cancellation. ``turns`` lets tasks send
in a given order.

Null replies are what lets a call end. Suppose that a caller wants one reply from a and b, that only a has the answer,
and that a fails. If b had stayed silent, the caller would wait for it forever. So a handler that returns None sends a
null reply, and the call raises ``Unanswered``.
"""
