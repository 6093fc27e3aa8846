"""Calls of ``flush``: each returns when everybody has delivered what the process has multicast before it.

The multicasts must be stable, and all processes must have delivered them: one that waits for the state of another group
delivers later than its site, and a site forgets what is stable at the end of an epoch, although others may have to
deliver it still. So the site of the process asks all sites to which its multicasts went. Each of them answers when its
own processes have delivered them, and its groups have excluded those that failed before they could. Sites that are
excluded are not waited for. A site may have answered in an epoch that the asking one has still to begin, with the views
of groups that exclude somebody. So the call returns when that has begun.

Channels are first in, first out. So when a site is asked, it has received the multicasts.

Spec: Groups (``Flushed``, ``ReturnFlush``).
Paper: Birman and Joseph 1987, section 3.4.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from attrs import define, frozen

from vsync.effects import SendToSite
from vsync.errors import RemoteProtocolError
from vsync.messages import DeliveryAsked, DeliveryConfirmed, FlushPacket
from vsync.types import Address, Kind

Lacks = Callable[[Address, int], bool]
"""Whether a process of this site has still to deliver one of the first so many multicasts of a process."""


@define(kw_only=True)
class _Call:
    """A call of ``flush``: how many multicasts the process had made, and the sites that have not confirmed them.

    ``of_site`` is the number of the call at this site, as long as the multicasts are not stable; then None.
    """

    process: Address
    ticket: int
    of_site: int | None
    number: int
    awaited: set[Address]
    closed: tuple[int, int] | None = None
    """The epoch that this site was closing when it had all answers."""


@frozen(kw_only=True)
class Returned:
    """This call of ``flush`` returns; the process had made this number of multicasts before."""

    process: Address
    ticket: int
    number: int


class FlushCalls:
    """The calls of ``flush`` of the processes of one site, and what other sites have asked it about theirs."""

    def __init__(self, who: Address) -> None:
        self.who = who
        self.reached: dict[Address, set[Address]] = {}  # by process: where its multicasts since its last call went
        self.calls: list[_Call] = []
        self.is_waited_for = False  # whether another site has asked since the last acknowledgement of deliveries
        self.made = 0  # how many calls there have been
        self.asked: set[tuple[Address, Address, int]] = set()  # site, process, and how many multicasts it asks about

    def pending(self) -> list[tuple[Address, int]]:
        """The calls that have not returned: process and ticket."""
        return [(call.process, call.ticket) for call in self.calls]

    # -- Inputs ---------------------------------------------------------------------------------

    def multicast(self, process: Address, sites: Collection[Address]) -> None:
        """Note to which sites a process multicasts."""
        self.reached.setdefault(process, set()).update(sites)

    def call(self, process: Address, ticket: int, number: int) -> list[SendToSite]:
        """Take a call of a process that has made ``number`` multicasts. It is now the call ``made`` of this site."""
        self.made += 1
        earlier = [call.awaited for call in self.calls if call.process == process]
        awaited = self.reached.pop(process, set()).union(*earlier)
        self.calls.append(_Call(process=process, ticket=ticket, of_site=self.made, number=number, awaited=awaited))
        asked = DeliveryAsked(process=process, number=number)
        return [SendToSite(to=site, payload=asked) for site in sorted(awaited) if site != self.who]

    def check(self, site: Address, packet: FlushPacket) -> None:
        """Raise ``RemoteProtocolError`` if a site asks for a process of another, or answers about one."""
        at = site if isinstance(packet, DeliveryAsked) else self.who
        if packet.process.at != at or packet.process.kind is not Kind.PROCESS:
            raise RemoteProtocolError(f"{site} sent {packet}, which is not about a process of {at}: drop it")

    def stable(self, of_site: int) -> None:
        """Note that all multicasts before this call of the site are stable."""
        for call in self.calls:
            if call.of_site == of_site:
                call.of_site = None

    def packet_received(self, site: Address, packet: FlushPacket) -> None:
        """Take a question of another site, or its answer."""
        if isinstance(packet, DeliveryAsked):
            self.is_waited_for = True
            self.asked.add((site, packet.process, packet.number))
        else:
            self._confirmed(site, packet.process, packet.number)

    def acknowledged(self) -> None:
        """Note that the site acknowledges its deliveries. An open question may be about the next acknowledgement."""
        self.is_waited_for = bool(self.asked)

    def process_crashed(self, process: Address) -> None:
        """Forget the calls of a process."""
        self.calls = [call for call in self.calls if call.process != process]
        self.reached.pop(process, None)

    def site_view_installed(self, members: Collection[Address], expected: Collection[Address]) -> None:
        """Wait only for the sites of the next view.

        ``expected`` has also those that join in a later view, of which the site knows: they may have asked already.
        """
        for sites in (*self.reached.values(), *(call.awaited for call in self.calls)):
            sites.intersection_update(members)
        self.asked = {asked for asked in self.asked if asked[0] in expected}

    def take_finished(self, lacks: Lacks, epoch: tuple[int, int], *, closing: bool) -> list[SendToSite | Returned]:
        """Answer the questions that can be answered now, and return from the calls that are done.

        ``epoch`` is the site's view and epoch, and ``closing`` says whether it is closing that epoch.
        """
        answers: list[SendToSite | Returned] = []
        for site, process, number in sorted(self.asked):
            if not lacks(process, number):
                self.asked.remove((site, process, number))
                answers.append(SendToSite(to=site, payload=DeliveryConfirmed(process=process, number=number)))
        for call in [call for call in self.calls if call.awaited == {self.who}]:
            if not lacks(call.process, call.number):
                call.awaited.clear()
        answered = [call for call in self.calls if not call.awaited and call.of_site is None]
        for call in answered:
            call.closed = call.closed or (epoch if closing else (0, 0))
        done = [call for call in answered if call.closed != epoch]
        self.calls = [call for call in self.calls if call not in done]
        return answers + [Returned(process=call.process, ticket=call.ticket, number=call.number) for call in done]

    def _confirmed(self, site: Address, process: Address, number: int) -> None:
        for call in self.calls:
            if call.process == process and call.number <= number:
                call.awaited.discard(site)
