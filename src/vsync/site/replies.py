"""Direct replies: bytes from one process to another that use only the link, and none of the multicast protocols.

A reply to a request has one destination, and its caller learns of the sender's failure anyway. So it needs none of the
costly guarantees of a multicast: it is not kept for a view change, and it may overtake multicasts, or be overtaken.

One order is needed, though. Suppose that the requests x and y are multicast to a group of A and B, both of which answer
each. A applies x and then y, answers y, and fails before B has learned that order. B applies y before x, during the
view change that removes A, and so gives another answer. If the caller of y got both answers before it heard of the
failure, it might return that of A, which no survivor has computed.

So a reply names the latest site view that its sender knows, and is delivered only after that view. B's answer names the
view without A. The caller therefore hears of the failure first, and discards A's answer.

Spec: Reads (Settles), RecoveryGroup (NamesItsView).
"""

from __future__ import annotations

from vsync.effects import DeliverReply, ForProcess, SendToSite
from vsync.errors import RemoteProtocolError
from vsync.messages import DirectReply
from vsync.types import Address, Kind, SiteView


class DirectReplies:
    """The direct replies of one site."""

    def __init__(self, who: Address) -> None:
        self.who = who  # the address of this site
        self.installed = 0  # the last site view that is installed, so that local processes know of its failures
        self.early: list[DirectReply] = []  # the replies that name a later view, in the order of their arrival

    def send(self, sender: Address, to: Address, data: bytes, view: SiteView) -> list[SendToSite] | list[ForProcess]:
        """Send a reply in the latest agreed view. One to a process outside that view is dropped."""
        # A view is agreed first, and installed only after its flush. B's answer above is computed between the two, so
        # it must name the agreed view. `to.at` is the site of the receiver.
        reply, site = DirectReply(view=view.id, sender=sender, to=to, data=data), to.at
        if site == self.who:
            return self.received(reply)
        return [SendToSite(to=site, payload=reply)] if site in view.sites else []

    def check(self, site: Address, reply: DirectReply) -> None:
        """Raise ``RemoteProtocolError`` unless the reply is from a process of that site to one of this site."""
        sender, to = reply.sender, reply.to
        are_processes = sender.kind is Kind.PROCESS and to.kind is Kind.PROCESS
        if sender.at != site or to.at != self.who or not are_processes:
            raise RemoteProtocolError(f"{site} sent a reply from {sender} to {to} to the site {self.who}: drop it")

    def received(self, reply: DirectReply) -> list[ForProcess]:
        """Deliver a reply, or keep it until its view is installed."""
        # That view may report a failure that the receiver has not been told of yet, and on which the reply depends.
        if reply.view > self.installed:
            self.early.append(reply)
            return []
        return [ForProcess(process=reply.to, effect=DeliverReply(sender=reply.sender, data=reply.data))]

    def site_view_installed(self, number: int) -> list[ForProcess]:
        """Deliver the replies that have waited for this view. Call it after the failures of the view are reported."""
        self.installed = number
        # Replies that name a still later view go back into the list.
        early, self.early = self.early, []
        return [effect for reply in early for effect in self.received(reply)]
