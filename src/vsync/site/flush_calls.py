"""Calls of ``flush``: each returns when everybody has delivered what the process has multicast before it.

A multicast returns at once, and a crash can still lose it. Suppose that p multicasts "order 7 is shipped", and then
tells the customer so. If p's site crashes right then, the group may never learn of it. So p calls ``flush`` before it
acts on the outside world. (The flush before a view change is another thing: ``vsync.protocols.flush``.)

The multicast protocols know when a message is *stable*: when all destination *sites* have delivered it. That is not
enough here, because a process that waits for the state of a group delivers later than its site. So a call takes three
steps:

1. The caller's site asks all sites to which the multicasts went. Channels are FIFO, so a site that is asked has
   received them.
2. Each site answers when its processes have delivered them, or have failed and been removed from their groups. Sites
   that are excluded are not waited for.
3. The call returns when all have answered and the multicasts are stable.

Sites learn of stability from *acknowledgements*, in which each tells the others what it has delivered. These normally
wait for a timer, but a site that has been asked may send its own early.

Step 3 has one more condition. An *epoch* is the part of a view between two GBCASTs, and groups change only when one
ends. Suppose that q, at site B, crashes without p's message. B ends the epoch that removes q, and answers. But p's site
is still closing that epoch, and shows q as a member. If the call returned now, p would conclude that q has the message.
So a call that is answered while its site closes an epoch waits until that epoch is over (``waits_out``).

For example, p multicasts three times, and calls ``flush`` with the ``ticket`` 70, a number that it chooses and gets
back. The call's ``number`` is 3, and other sites are asked for "p's multicasts up to 3". Two processes may choose the
same ticket, so the site also counts all calls in ``made``. If this one is its fifth, its ``site_ticket`` is 5.

Spec: Groups (``Flushed``, ``ReturnFlush``).
Paper: Birman and Joseph 1987, section 3.4.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final

from attrs import define, frozen

from vsync.actions import ActionTaken
from vsync.effects import SendToSite
from vsync.errors import RemoteProtocolError
from vsync.messages import DeliveryAsked, DeliveryConfirmed, FlushPacket
from vsync.types import Address, Kind

Lacks = Callable[[Address, int], bool]
"""``lacks(sender, n)``: whether a local process has still to deliver one of the sender's first n multicasts."""

ASK_DELIVERY: Final = "Boundary!AskDelivery"
CONFIRM_DELIVERY: Final = "Boundary!ConfirmDelivery"
_NO_EPOCH = (0, 0)  # a (view, epoch) that does not exist, since views are numbered from 1


@define(kw_only=True)
class _Call:
    """A call of ``flush`` that has not returned."""

    process: Address  # the caller
    ticket: int  # the caller's own number for the call
    site_ticket: int  # the site's number for the call, under which the multicast protocols report stability
    is_stable: bool = False  # whether they have done so
    number: int  # how many multicasts the process had made before the call
    awaited: set[Address]  # the sites that have not confirmed their delivery
    # None before step 3. Then the (view, epoch) whose end the call waits for, or `_NO_EPOCH` if it need not wait.
    waits_out: tuple[int, int] | None = None


@frozen(kw_only=True)
class Returned:
    """A call of ``flush`` returns."""

    process: Address  # the caller
    ticket: int  # the caller's own number for the call
    number: int  # how many multicasts the process had made before the call


class FlushCalls:
    """The calls of ``flush`` of the processes of one site, and what other sites have asked it about theirs."""

    def __init__(self, who: Address) -> None:
        self.who = who  # the address of this site
        self.reached: dict[Address, set[Address]] = {}  # by process: where its multicasts since its last call went
        self.calls: list[_Call] = []  # the calls that have not returned, oldest first
        # Whether another site has asked since this one last acknowledged its deliveries. That site's call also waits
        # for the acknowledgement, so the driver may send it early.
        self.is_waited_for = False
        self.made = 0  # how many calls all local processes have made, which is the `site_ticket` of the latest
        # The questions of other sites that it cannot answer yet: (site, process, number of multicasts).
        self.asked: set[tuple[Address, Address, int]] = set()

    def pending(self) -> list[tuple[Address, int]]:
        """Return the process and the ticket of each call that has not returned."""
        return [(call.process, call.ticket) for call in self.calls]

    # -- Inputs ---------------------------------------------------------------------------------

    def multicast(self, process: Address, sites: Collection[Address]) -> None:
        """Note to which sites a process multicasts."""
        self.reached.setdefault(process, set()).update(sites)

    def call(self, process: Address, ticket: int, number: int) -> list[SendToSite]:
        """Register a call of a process that has made ``number`` multicasts, and ask the sites that they went to.

        Afterwards, ``made`` is this site's ticket for the call.
        """
        self.made += 1
        # The call covers the multicasts before earlier calls too. Without their sites, it could return before they do.
        earlier = [call.awaited for call in self.calls if call.process == process]
        awaited = self.reached.pop(process, set()).union(*earlier)
        self.calls.append(_Call(process=process, ticket=ticket, site_ticket=self.made, number=number, awaited=awaited))
        asked = DeliveryAsked(process=process, number=number)
        return [SendToSite(to=site, payload=asked) for site in sorted(awaited) if site != self.who]

    def check(self, site: Address, packet: FlushPacket) -> None:
        """Raise ``RemoteProtocolError`` if a site asks for a process of another, or answers about one."""
        at = site if isinstance(packet, DeliveryAsked) else self.who
        if packet.process.at != at or packet.process.kind is not Kind.PROCESS:
            raise RemoteProtocolError(f"{site} sent {packet}, which is not about a process of {at}: drop it")

    def stable(self, site_ticket: int) -> None:
        """Note that all multicasts before the call with this ``site_ticket`` are stable."""
        for call in self.calls:
            if call.site_ticket == site_ticket:
                call.is_stable = True

    def packet_received(self, site: Address, packet: FlushPacket) -> None:
        """Take a question of another site, or its answer."""
        if isinstance(packet, DeliveryAsked):
            self.is_waited_for = True
            self.asked.add((site, packet.process, packet.number))
        else:
            self._confirmed(site, packet.process, packet.number)

    def acknowledged(self) -> None:
        """Note that the site sends its acknowledgements. A site whose question is still open also needs the next."""
        self.is_waited_for = bool(self.asked)

    def process_crashed(self, process: Address) -> None:
        """Forget the calls of a process."""
        self.calls = [call for call in self.calls if call.process != process]
        self.reached.pop(process, None)

    def site_view_installed(self, members: Collection[Address], expected: Collection[Address]) -> None:
        """Stop waiting for the sites that are not among the ``members`` of the new view.

        Questions are kept if they come from an ``expected`` site. Those include the joiners of a later view that is
        already agreed, which may have installed it first, and do not ask twice.
        """
        for sites in (*self.reached.values(), *(call.awaited for call in self.calls)):
            sites.intersection_update(members)
        self.asked = {(site, process, number) for site, process, number in self.asked if site in expected}

    def take_finished(self, lacks: Lacks, epoch: tuple[int, int], *, closing: bool) -> list[SendToSite | Returned]:
        """Answer the questions that can be answered now, and return from the calls that are done.

        ``epoch`` is the site's view and epoch, and ``closing`` says whether it is closing that epoch.
        """
        answers: list[SendToSite | Returned] = []
        for site, process, number in sorted(self.asked):
            if not lacks(process, number):
                self.asked.remove((site, process, number))
                answers.append(SendToSite(to=site, payload=DeliveryConfirmed(process=process, number=number)))
        # This site sends itself no question, so it checks its own processes once the others have answered.
        for call in self.calls:
            if call.awaited == {self.who} and not lacks(call.process, call.number):
                call.awaited.clear()
        answered = [call for call in self.calls if call.is_stable and not call.awaited]
        for call in answered:
            # The epoch is noted once. If each new closing counted, back-to-back GBCASTs could delay the call forever.
            if call.waits_out is None:
                call.waits_out = epoch if closing else _NO_EPOCH
        # A call is done unless the site is still in the epoch that it waits out. `_NO_EPOCH` equals none.
        done = [call for call in answered if call.waits_out != epoch]
        self.calls = [call for call in self.calls if call not in done]
        return answers + [Returned(process=call.process, ticket=call.ticket, number=call.number) for call in done]

    def _confirmed(self, site: Address, process: Address, number: int) -> None:
        """Note a site's answer, which also covers the earlier calls of the process."""
        for call in self.calls:
            if call.process == process and call.number <= number:
                call.awaited.discard(site)


def steps_of_questions(site: Address, process: Address, questions: Collection[SendToSite]) -> list[ActionTaken]:
    """Return the record of whom a site asks for one call, even if that is nobody.  Spec: Boundary!AskDelivery."""
    to = [str(question.to) for question in questions]
    return [ActionTaken(name=ASK_DELIVERY, who=site, arguments={"p": str(process)}, variables={}, recipients=to)]


def steps_of_answer(site: Address, answer: SendToSite) -> list[ActionTaken]:
    """Return the record of whom a site answers.  Spec: Boundary!ConfirmDelivery."""
    assert isinstance(answer.payload, DeliveryConfirmed)
    arguments = {"p": str(answer.payload.process)}
    return [
        ActionTaken(name=CONFIRM_DELIVERY, who=site, arguments=arguments, variables={}, recipients=[str(answer.to)])
    ]
