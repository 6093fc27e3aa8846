"""The guarantees of the multicasts: what users may see, written with sets and causal pasts only.

They are told what the application asks for and what each member does for it, one event after the other. They know
nothing of packets or of the step rules. A multicast to a whole group is one whose list is the whole view.

Spec: VSProperties, ListProperties, ListLiveness.
Paper: Birman and Joseph 1987, sections 2.2, 2.4, 3.1, 3.2 and 3.4.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Iterable, Mapping
from graphlib import CycleError, TopologicalSorter
from itertools import combinations, pairwise
from typing import Final

from attrs import Factory, define

from models.search.broken import Demands
from vsync.messages import Message
from vsync.types import Address, MessageId, View

#: The guarantees that are no formula of VSProperties.
OWN_RULES: Final = {
    "Addressed": "only its destinations deliver a message",
    "AgreementOnViews": "a number stands for one view, members and order, whoever installs it",
    "FlushIsSafe": "when flush returns, all destinations have delivered what came before the call",
    "NoViewSkipped": "a process installs each view from its first on, one after the other",
    "NothingInvented": "what is multicast is what the application asked for, once each and in that order",
    "NothingWaitsInv": "at rest, no message is kept",
    "SelfDelivery": "a process delivers its own CBCASTs at once",
    "Settling": "in calm, with a majority left, all come together in one view and nothing is left waiting",
    "StabilityInv": "within an epoch, a process forgets only what all destinations have delivered",
    "TerminationOfDelivery": "in the end, the survivors have delivered what one of them has multicast or delivered",
}
ORDERED: Final = ("abcast", "uniform")


@define(eq=False)
class Multicast:
    """A message as users know it. ``past`` is all of its view that may have caused it."""

    id: MessageId
    view: int
    kind: str
    to: frozenset[Address]
    payload: object
    past: frozenset[Multicast]
    delivered_by: set[Address] = Factory(set)

    def __str__(self) -> str:
        return f"{self.kind} {self.id}"


@define
class Process:
    """What one process was asked for, and what it has seen."""

    view: int = 0
    asked: deque[tuple[str, Collection[Address] | None, str]] = Factory(deque)  # payload, list, kind; not yet begun
    begun: list[Multicast] = Factory(list)
    past: frozenset[Multicast] = frozenset()  # all of its view that may cause what it does next
    recent: set[Multicast] = Factory(set)  # what it has multicast or delivered in its epoch
    deliveries: defaultdict[int, list[Multicast]] = Factory(lambda: defaultdict(list))  # by view
    flushing: dict[int, int] = Factory(dict)  # by ticket: how many multicasts were asked for before the call


class Guarantees(Demands):
    """Checks the events of one run, whose agreed views are ``views``."""

    def __init__(self, views: Mapping[int, View], only: str | None) -> None:
        super().__init__(only)
        self.views = views
        self.processes: defaultdict[Address, Process] = defaultdict(Process)
        self.multicasts: dict[MessageId, Multicast] = {}

    # -- Multicasts and deliveries --------------------------------------------------------------

    def asks(self, p: Address, payload: str, to: Collection[Address] | None, kind: str) -> None:
        self.processes[p].asked.append((payload, to, kind))

    def begins(self, p: Address, message: Message, *, has_list: bool) -> None:
        process, id = self.processes[p], message.id
        self.demand("InitialViewEvent", process.view, "{} multicasts {} before its first view", p, id)
        self.demand("NoDuplication", id not in self.multicasts, "{} gives a second multicast the identifier {}", p, id)
        self.demand("NothingInvented", process.asked, "{} multicasts {}, which nobody has asked for", p, id)
        payload, wanted, kind = process.asked.popleft()
        to = frozenset(q for q in self.views[process.view].members if wanted is None or q in wanted)
        found, due = (message.payload, message.stamp.kind, message.to if has_list else to), (payload, kind, to)
        self.demand("NothingInvented", found == due, "{} multicasts {}, but was next asked for {}", p, found, due)
        m = self.multicasts[id] = Multicast(id, process.view, kind, to, payload, process.past)
        process.begun.append(m)
        process.recent.add(m)
        process.past |= {m}

    def delivers(self, p: Address, message: Message) -> None:
        is_genuine = message.id in self.multicasts and message.payload == self.multicasts[message.id].payload
        self.demand("DeliveryIntegrity", is_genuine, "{} delivers {}, which nobody has multicast so", p, message.id)
        process, m = self.processes[p], self.multicasts[message.id]
        self.demand("Addressed", p in m.to, "{} delivers {}, which is only for {}", p, m, m.to)
        sentence = "{} delivers {} in view {}, but it was multicast in view {}"
        self.demand("SendingViewDelivery", m.view == process.view, sentence, p, m, process.view, m.view)
        self.demand("NoDuplication", p not in m.delivered_by, "{} delivers {} a second time", p, m)
        if lacking := {x for x in m.past if p in x.to and p not in x.delivered_by}:
            earlier = {x for x in lacking if x.id.sender == m.id.sender}
            self.demand("FIFO", not earlier, "{} delivers {} before {}, which that sender sent first", p, m, earlier)
            sentence = "{} delivers {} before its causes {}, which are for {} too"
            self.demand("Causal", False, sentence, p, m, lacking, p)
        for q in sorted(m.delivered_by) if m.kind in ("uniform", "gbcast") else ():
            self.compare_places(m, p, q)
        m.delivered_by.add(p)
        process.deliveries[process.view].append(m)
        process.recent.add(m)
        process.past |= m.past | {m}

    def compare_places(self, m: Multicast, p: Address, q: Address) -> None:
        """p delivers a uniform ABCAST or a GBCAST that q has delivered, even if q has failed since."""
        mine, theirs = self.in_common(p, q, m.view), self.in_common(q, p, m.view)
        before = set(theirs[: theirs.index(m)])
        if m.kind == "gbcast":
            sentence = "before {}, {} has delivered {} and {} has delivered {}, but both must deliver the same"
            self.demand("GBCASTOrder", before == set(mine), sentence, m, p, set(mine) - before, q, before - set(mine))
            return
        later = {x for x in mine if x.kind == "uniform" and x in theirs and x not in before}
        self.demand("StrongTotalOrder", not later, "{} delivers {} before {}, but {} after it", p, later, m, q)
        skipped = {x for x in before if x.kind == "uniform" and x not in mine}
        self.demand(
            "ReliableTotalOrder", not skipped, "{} delivers {} without {}, which came first at {}", p, m, skipped, q
        )

    def in_common(self, p: Address, q: Address, k: int) -> list[Multicast]:
        """The deliveries of p in view k that are for q too."""
        return [m for m in self.processes[p].deliveries[k] if q in m.to]

    def has_answered(self, p: Address) -> None:
        """p has carried out all effects of an input."""
        for m in self.processes[p].begun[-1:]:
            is_late = m.kind == "cbcast" and p in m.to and p not in m.delivered_by
            self.demand("SelfDelivery", not is_late, "{} has multicast {}, but does not deliver it at once", p, m)

    # -- Views and epochs -----------------------------------------------------------------------

    def installs(self, p: Address, view: View) -> None:
        process, agreed = self.processes[p], self.views.get(view.id)
        self.demand("AgreementOnViews", view == agreed, "{} installs {}, but agreed was {}", p, view, agreed)
        k = process.view
        due = k + 1 if k else min(each.id for each in self.views.values() if p in each.members)
        self.demand("NoViewSkipped", view.id == due, "{} installs view {}, but its next is {}", p, view.id, due)
        process.view, process.past, process.recent = view.id, frozenset(), set()
        for q in self.views[k].members if k else ():
            if self.processes[q].view > k:
                self.compare_views(p, q, k)
                self.compare_views(q, p, k)

    def begins_epoch(self, p: Address) -> None:
        self.processes[p].recent.clear()

    def compare_views(self, p: Address, q: Address, k: int) -> None:
        """Both have continued from view k to the next."""
        missed = [m for m in self.in_common(q, p, k) if p not in m.delivered_by]
        sentence = "{} has left view {} without {}, which {} has delivered there before it left that view too"
        self.demand("VirtualSynchrony", not missed, sentence, p, k, missed, q)
        missed = [m for m in self.processes[q].begun if m.view == k and p in m.to and p not in m.delivered_by]
        sentence = "{} has left view {} without {}, although the sender has gone on to the next view too"
        self.demand("Atomicity", not missed, sentence, p, k, missed)
        self.compare_orders(p, q, k)

    def compare_orders(self, p: Address, q: Address, k: int) -> None:
        mine, theirs = ([m for m in self.in_common(a, b, k) if m.kind in ORDERED] for a, b in ((p, q), (q, p)))
        for x, y in zip(mine, theirs, strict=False):
            self.demand(
                "WeakTotalOrder", x is y, "{} has delivered {} before {}, but {} the other way round", p, x, y, q
            )

    # -- Stability ------------------------------------------------------------------------------

    def calls_flush(self, p: Address, ticket: int) -> None:
        process = self.processes[p]
        process.flushing[ticket] = len(process.begun) + len(process.asked)

    def flush_returns(self, p: Address, ticket: int) -> None:
        """What is of an earlier epoch or view is safe, since each survivor delivers it before it leaves that."""
        process = self.processes[p]
        count = process.flushing.pop(ticket, None)
        sentence = "flush {} returns at {} twice, or before its earlier multicasts have begun"
        self.demand("FlushIsSafe", count is not None and count <= len(process.begun), sentence, ticket, p)
        for m in filter(process.recent.__contains__, process.begun[:count]):
            lacking = m.to - m.delivered_by
            self.demand("FlushIsSafe", not lacking, "flush returns at {} before {} have delivered {}", p, lacking, m)

    def unstable(self, p: Address) -> list[Multicast]:
        """What p has multicast or delivered in its epoch, and some destination has not."""
        return sorted((m for m in self.processes[p].recent if m.to != m.delivered_by), key=lambda m: m.id)

    def holds(self, p: Address, received: Collection[str]) -> None:
        """p holds just these messages."""
        for m in self.unstable(p):
            sentence = "{} has forgotten {} before {} have delivered it"
            self.demand("StabilityInv", str(m.id) in received, sentence, p, m, m.to - m.delivered_by)

    # -- At rest --------------------------------------------------------------------------------

    def at_rest(self) -> None:
        """No packet is in flight and no timer runs, and the members of the last view are running."""
        k = len(self.views)
        members = self.views[k].members
        for p in members:
            view = self.processes[p].view
            self.demand("Settling", view == k, "at rest, {} is still in view {}, but the last is {}", p, view, k)
        for m in self.multicasts.values():
            lacking = m.to.intersection(members) - m.delivered_by
            witnesses = m.delivered_by.union([m.id.sender]).intersection(members)
            sentence = "at rest, {} have not delivered {}, although the survivors {} have multicast or delivered it"
            self.demand("TerminationOfDelivery", not (lacking and witnesses), sentence, lacking, m, witnesses)
            sentence = "the survivors {} never deliver {}, although {} has"
            is_owed = m.kind == "uniform" and m.delivered_by
            self.demand("UniformAgreement", not (lacking and is_owed), sentence, lacking, m, m.delivered_by)
        for p in members:
            process = self.processes[p]
            self.demand("Settling", not process.asked, "at rest, {} has not begun the multicasts {}", p, process.asked)
            self.demand("Settling", not process.flushing, "at rest, flush has not returned at {}", p)
        for p, q in combinations(members, 2):
            self.compare_orders(p, q, k)
        self.check_no_cycle("ABCASTOrder", members, ORDERED)
        self.check_no_cycle("StrongTotalOrder", self.processes, ("uniform",))

    def check_no_cycle(self, guarantee: str, processes: Iterable[Address], kinds: Collection[str]) -> None:
        """One order fits the deliveries of all these processes, although each has only some of the messages."""
        order: TopologicalSorter[Multicast] = TopologicalSorter()
        for p in processes:
            for deliveries in self.processes[p].deliveries.values():
                for earlier, later in pairwise(m for m in deliveries if m.kind in kinds):
                    order.add(later, earlier)
        try:
            order.prepare()
        except CycleError as error:
            self.demand(guarantee, False, "each of {} is somewhere delivered before the next: a cycle", error.args[1])
