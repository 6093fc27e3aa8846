"""Finds the Python methods that take a step of the specification, for the report of a rejection.

Spec: the Trace modules.
"""

from collections.abc import Collection, Iterable
from importlib import import_module
from typing import Final

from vsync.actions import ACTIONS

#: The modules whose import registers all actions.
_MACHINES: Final = (
    "site.linked_site", "protocols.cbcast", "protocols.lease", "protocols.watermarks", "protocols.site_views.witness",
    "node.lifecycle.machine", "node.durability.machine", "node.durability.list_changes",
)  # fmt: skip
_BEGINS: Final = "vsync.protocols.groups.calls.GroupsCalls.begin_multicast"
_TELLS: Final = ("vsync.site.outputs.Outputs.tell", "vsync.site.delivery_queue.DeliveryQueue.pass_through")
#: The code behind the definitions for which no method is registered as an action.
OTHER_METHODS: Final = {
    "Boundary!StartProcess": ("vsync.site.site.Site.start",),
    "Boundary!CallMulticast": ("vsync.site.site.Site.multicast",),
    "Boundary!CallFlush": ("vsync.site.site.Site.flush",),
    "Boundary!LackDestinations": (_BEGINS,),
    "Boundary!SendAsAsked": (_BEGINS, "vsync.site.batching.BatchingQueue.take_batch"),
    "Boundary!AskDelivery": ("vsync.site.flush_calls.FlushCalls.call",),
    "Boundary!ConfirmDelivery": ("vsync.site.flush_calls.FlushCalls.take_finished",),
    "Boundary!ReturnAsCalled": ("vsync.site.flush_calls.FlushCalls.take_finished",),
    **{f"Boundary!{name}": _TELLS for name in ("Tell", "EndInput", "EndProcess")},
    "TraceContents!Configure": ("vsync.site.site.Site.configure",),
    "TraceContents!Deliver": ("vsync.protocols.groups.actions.GroupsActions.deliver", *_TELLS),
    "TraceContents!DeliverReply": ("vsync.site.replies.DirectReplies.received",),
    "TraceContents!Hand": (
        "vsync.node.server.process_proxy.ProcessProxy.handle",
        "vsync.node.site.notices.Notices.emit",
    ),
    "TraceContents!CatchUp": (
        "vsync.node.server.memberships.Memberships.handle",
        "vsync.node.site.notices.Notices.emit",
    ),
    "TraceContents!AskToSave": ("vsync.node.server.memberships.Memberships.handle",),
    "TraceContents!Join": ("vsync.node.server.memberships.Memberships.note_groups",),
    "TraceContents!SaveState": ("vsync.node.client.state.Sender.finish",),
    "TraceContents!LoadState": ("vsync.node.site.transfers.Upload.give", "vsync.node.client.state.Receiver.load"),
    "TraceAnnouncements!Announce": (
        "vsync.node.net.peers.Peers.announce",
        "vsync.node.lifecycle.roster.Roster.others",
        "vsync.node.lifecycle.discovery.DiscoveryMachine.hello",
    ),
    "Semaphores!P": ("vsync.tools.locking.claims.SemaphoresMachine.p",),
    "Semaphores!V": ("vsync.tools.locking.claims.SemaphoresMachine.v",),
    "Semaphores!Fail": ("vsync.tools.locking.claims.SemaphoresMachine.fail",),
    "Semaphores!Await": ("vsync.tools.locking.claims.SemaphoresMachine.block",),
    "TraceClaims!Bequeaths": ("vsync.tools.locking.claims.SemaphoresMachine.bequeath",),
    "TraceClaims!Begins": ("vsync.tools.locking.claims.SemaphoresMachine.begin",),
    "GracePeriod!Claim": ("vsync.tools.locking.claims.SemaphoresMachine.claim",),
    "GracePeriod!Open": ("vsync.tools.locking.claims.SemaphoresMachine.open",),
    "TraceTools!Transfer": (
        "vsync.tools.locking.claims.SemaphoresMachine.load",
        "vsync.tools.locking.locks.LocksMachine.load",
    ),
    "TraceTools!StandBy": ("vsync.tools.members.cohorts.CohortMachine",),
    "Transactions!Ask": ("vsync.tools.locking.locks.LocksMachine.ask",),
    "Transactions!Commit": ("vsync.tools.locking.locks.LocksMachine.end",),
    "Transactions!Abort": ("vsync.tools.locking.locks.LocksMachine.end",),
    "Transactions!Withdraw": ("vsync.tools.locking.locks.LocksMachine.withdraw",),
    "Transactions!Fail": ("vsync.tools.locking.locks.LocksMachine.fail",),
    "Migration!Announce": ("vsync.tools.coordination.migration.Roster.announce",),
    "Migration!HandOver": ("vsync.tools.coordination.migration.Roster.hand_over",),
    "Migration!Withdraw": ("vsync.tools.coordination.migration.Roster.withdraw",),
    "Migration!Install": ("vsync.tools.coordination.migration.Roster.ranked",),
    "CoordinatorCohort!Coordinates": ("vsync.tools.members.cohorts.CohortMachine.take_over",),
    "CoordinatorCohort!Unanswered": ("vsync.tools.rpc.replies.CallMachine.answered",),
}
#: For each action that takes one type of packet, the actions that usually send it.
SENT_BY: Final = {
    "Flush!Receive": ("Cbcast!Multicast", "Abcast!MulticastAtOnce", "Abcast!MulticastInOrder"),
    "Flush!ReceiveFlush": ("Flush!Forward",),
    "Flush!ReceiveReady": ("Flush!Confirm",),
    "Cbcast!ReceiveAcknowledgement": ("Cbcast!Acknowledge",),
    "CbcastLists!ReceiveAcknowledgement": ("CbcastLists!Acknowledge",),
    "CbcastLists!ReceiveStability": ("CbcastLists!TellStability",),
    "Abcast!ReceiveProposal": ("Abcast!Propose",),
    "Abcast!ReceiveOrder": ("Abcast!Order",),
    "Abcast!ReceiveNoted": ("Abcast!Note",),
    "Abcast!ReceiveRelease": ("Abcast!Release",),
    "Gbcast!ReceiveClose": ("Gbcast!Close", "Gbcast!MulticastAlone"),
    "Gbcast!ReceiveHandover": ("Gbcast!HandOver", "Gbcast!MulticastAlone"),
    "Gbcast!ReceiveTaken": ("Gbcast!ReceiveHandover",),
    "Gbcast!ReceiveSettle": ("Gbcast!Settle",),
    "Gbcast!ReceiveAllSettled": ("Gbcast!End",),
    "SiteViews!ReceiveReport": ("SiteViews!Suspect", "SiteViews!Ask"),
    "SiteViews!Respond": ("SiteViews!TakeOver",),
    "SiteViews!ReceiveResponse": ("SiteViews!Respond",),
    "SiteViews!Acknowledge": ("SiteViews!Propose",),
    "SiteViews!ReceiveAcknowledgement": ("SiteViews!Acknowledge",),
    "SiteViews!ReceiveRefusal": ("SiteViews!Refuse",),
    "SiteViews!Install": ("SiteViews!Commit",),
    "StateTransfer!ReceiveAsk": ("StateTransfer!Ask",),
    "StateTransfer!ReceiveBlock": ("StateTransfer!SendBlock",),
    "StateTransfer!ReceiveAcknowledgement": ("StateTransfer!ReceiveBlock",),
    "StateTransfer!ReceiveDeclined": ("StateTransfer!Decline",),
    "StateTransfer!ReceiveDone": ("StateTransfer!Complete",),
}


def senders_for(action: str, modules: Collection[str]) -> list[str]:
    """Returns the names of the Python methods that usually send the packet which the TLA+ `action` receives.

    Only sending actions of the given TLA+ `modules` are considered.
    """
    senders = (each for each in SENT_BY.get(action, ()) if each.partition("!")[0] in modules)
    return [method for sender in senders for method in methods_of(sender)]


def methods_of(action: str, definitions: Iterable[str] = ()) -> list[str]:
    """Returns the names of the Python methods that implement a TLA+ `action`, and any of the further `definitions`."""
    for module in _MACHINES:
        import_module(f"vsync.{module}")
    methods = [ACTIONS[action]] if action in ACTIONS else []
    for name in (action, *definitions):
        methods += OTHER_METHODS.get(name, ())
    return list(dict.fromkeys(methods))
