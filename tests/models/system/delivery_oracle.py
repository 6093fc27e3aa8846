"""The oracle of messages: who delivers a multicast and in which order, when `flush` returns, and when a reply arrives.

Some rules hold at each event, such as causal order. Others hold only for *survivors*, the processes whose sites have
not failed: a site that is about to crash may deliver a message that nobody else ever gets. Who has survived is known
when the system is at rest, so those rules are checked then.

Spec: VSProperties, VSGroups.
Paper: Birman and Joseph 1987, sections 2.4, 3.1 and 3.4.
"""

from __future__ import annotations

import itertools
from collections import Counter, defaultdict

from attrs import Factory, define

from models.system.observed import Observed, SystemOracle
from vsync import effects
from vsync.messages import ProcessMessage
from vsync.sim.environment import moves
from vsync.types import Address, Kind, MessageId, SiteView


@define(kw_only=True)
class Sent:
    """A multicast that has begun. The oracle of calls has checked that ``message`` is what its sender asked for."""

    message: ProcessMessage
    causes: frozenset[MessageId]
    sites: tuple[Address, ...]  # the sender's view of the sites
    # By group: the views in which it may have been sent. There are several if the sender is no member, and the group
    # changed in the same step; the first delivery then decides.
    views: dict[Address, range]
    receivers: set[Address] = Factory(set)
    flushed_at: set[Address] = Factory(set)  # the sites whose processes have it, as `flush` has claimed


class DeliveryOracle(SystemOracle):
    """Checks the deliveries of multicasts, and the calls of ``flush``."""

    def __init__(self, seen: Observed) -> None:
        super().__init__(seen)
        self.sent: dict[MessageId, Sent] = {}  # since the system was last at rest
        self.past: dict[Address, set[MessageId]] = defaultdict(set)  # what may cause the next multicast of a process
        self.overtaken: dict[Address, set[MessageId]] = defaultdict(set)  # the causes of all that it has delivered
        # What each process was told, in order, with the kind of multicast. Changes of a group count as GBCASTs.
        self.history: dict[Address, dict[object, str]] = defaultdict(dict)
        self.completed: set[tuple[Address, Address, int]] = (
            set()
        )  # process, group, and a view that it has moved on from
        self.asked_for: Counter[Address] = Counter()  # how many multicasts each process has asked for
        self.outcomes: dict[Address, list[Sent | None]] = defaultdict(list)  # of those; None without destinations
        self.flushing: dict[tuple[Address, int], int] = {}  # by process and ticket: how many came before the call

    def asked(self, move: moves.Move) -> None:
        match move:
            case moves.Multicast(process=p):
                self.asked_for[p] += 1
            case moves.CallFlush(process=p, ticket=ticket):
                self.flushing[p, ticket] = self.asked_for[p]

    def told(self, who: Address, effect: effects.Effect) -> None:
        match effect:
            case effects.Deliver(message=ProcessMessage() as message):
                self._delivers(who, message)
            case effects.RecordMulticast(message=ProcessMessage() as message):
                self._begins(who, message)
            case effects.LackDestinations():
                self.outcomes[who].append(None)
            case effects.CompleteFlush():
                self._flush_returns(who, effect)
            case effects.InstallView(group=Address() as group) | effects.Leave(group=group):
                if view := self.seen.view_of[who].get(group):
                    self.completed.add((who, group, view.id))
        if isinstance(effect, effects.Reconfigure):  # equal ones are told apart by their view, and their place in it
            events = ((effect, self.seen.view_of[who].get(effect.group), n) for n in itertools.count())
            self.history[who][next(event for event in events if event not in self.history[who])] = "gbcast"
        elif isinstance(effect, effects.InstallView):
            if effect in self.history[who]:
                self.broken("NoDuplication", f"{who} is told {effect} twice")
            self.history[who][effect] = "gbcast"

    def _begins(self, p: Address, message: ProcessMessage) -> None:
        views = {group: self._sending_views(p, group) for group in message.to if group.kind is Kind.GROUP}
        sent = Sent(
            message=message, causes=frozenset(self.past[p]), sites=self.seen.site_view[p.at].members, views=views
        )
        self.sent[message.id] = sent
        self.outcomes[p].append(sent)
        self.past[p].add(message.id)

    def _sending_views(self, p: Address, group: Address) -> range:
        if view := self.seen.view_of[p].get(group):
            return range(view.id, view.id + 1)
        before, after = self.seen.directory[p.at].get(group), self.seen.directory_now(p.at).get(group)
        return range(before.view.id if before else 0, after.view.id + 1 if after else 2**32)

    def _delivers(self, p: Address, message: ProcessMessage) -> None:
        m, sent = message.id, self.sent.get(message.id)
        if sent is None or sent.message != message:
            self.broken("DeliveryIntegrity", f"{p} delivers {m}, but no such message is in flight")
            return
        if p in sent.receivers:
            self.broken("NoDuplication", f"{p} delivers {m} twice")
        views = {group: view.id for group, view in self.seen.view_of[p].items() if group in message.to}
        if not views and p not in message.to:
            self.broken("Addressed", f"{p} delivers {m}, which is for {message.to}")
        for group, number in views.items():
            if number not in sent.views[group]:
                self.broken("SameMembership", f"{p} delivers {m} of view {sent.views[group][0]} of {group} in {number}")
            sent.views[group] = range(number, number + 1)
        if m in self.overtaken[p]:
            self.broken("Causal", f"{p} delivers {m} after a message that it has caused")
        if p.at in sent.flushed_at:
            self.broken("FlushIsSafe", f"{p} delivers {m} only after its sender's flush has returned")
        sent.receivers.add(p)
        self.history[p][m] = message.kind
        self.overtaken[p] |= sent.causes
        self.past[p] |= sent.causes | {m}

    def _flush_returns(self, p: Address, returned: effects.CompleteFlush) -> None:
        count = self.flushing.pop((p, returned.ticket), None)
        if count is None or len(self.outcomes[p]) < count:
            self.broken("FlushIsSafe", f"flush {returned.ticket} of {p} returns uncalled, or before a multicast begins")
        covered = [sent for sent in self.outcomes[p][:count] if sent]
        if returned.multicasts != len(covered):
            self.broken("FlushIsSafe", f"{p} is told {returned}, but had made {len(covered)} multicasts")
        for sent in covered:
            sent.flushed_at.update(self.seen.site_view[p.at].members)
            # The caller concludes that all whom it still sees in that view have the message, even if they have crashed.
            for group, view in self.seen.view_of[p].items():
                lacking = set(view.members) - sent.receivers
                if lacking and sent.views.get(group) == range(view.id, view.id + 1):
                    self.broken(
                        "FlushIsSafe", f"the flush of {p} returns, but {sorted(lacking)} lack {sent.message.id}"
                    )

    # -- At rest --------------------------------------------------------------------------------

    def at_rest(self) -> None:
        if waiting := [call for call in self.flushing if call[0] in self.seen.running]:
            self.broken("Settling", f"these calls of flush do not return: {waiting}")
        for m, sent in self.sent.items():
            if self._is_owed(sent) and (lacking := self._addressees(sent) - sent.receivers):
                self.broken("Atomicity", f"{sorted(lacking)} never deliver the {sent.message.kind} {m}")
        for p, q in itertools.combinations(sorted(self.history), 2):
            self._same_order(p, q, "StrongTotalOrder", {"uniform"})
            if self._survives(p) and self._survives(q):
                self._same_order(p, q, "ABCASTOrder", {"abcast", "uniform"})
                self._same_cuts(p, q)
        for table in (self.sent, self.past, self.overtaken, self.history):
            table.clear()

    def _survives(self, p: Address) -> bool:
        return p.at in self.seen.sites

    def _is_owed(self, sent: Sent) -> bool:
        """Whether a multicast must reach all its destinations. Otherwise it was lost with the site of its sender."""
        m = sent.message.id
        is_promised = sent.flushed_at or (sent.message.kind == "uniform" and sent.receivers)
        return bool(is_promised) or any(m in past for p, past in self.past.items() if self._survives(p))

    def _addressees(self, sent: Sent) -> set[Address]:
        """The surviving destinations, without those that have stopped before they had to deliver it."""
        found = {p for p in sent.message.to if p in self.seen.running and p.at in sent.sites}
        for group, numbers in sent.views.items():
            view = self.seen.views[group].get(numbers[0])
            for p in view.members if view and len(numbers) == 1 else ():
                if self.seen.view_of[p].get(group) == view or (p, group, numbers[0]) in self.completed:
                    found.add(p)
        return set(filter(self._survives, found))

    def _common(self, p: Address, q: Address) -> list[tuple[object, str]]:
        """What both were told, in the order of p."""
        return [(event, kind) for event, kind in self.history[p].items() if event in self.history[q]]

    def _same_order(self, p: Address, q: Address, rule: str, kinds: set[str]) -> None:
        mine = [event for event, kind in self._common(p, q) if kind in kinds]
        theirs = [event for event, kind in self._common(q, p) if kind in kinds]
        if mine != theirs:
            self.broken(rule, f"{p} delivers {mine}, and {q} {theirs}")

    def _same_cuts(self, p: Address, q: Address) -> None:
        """Check that the same events come before each GBCAST."""
        differing: set[object] = set()
        for (mine, kind), (theirs, _) in zip(self._common(p, q), self._common(q, p), strict=True):
            differing ^= {mine} ^ {theirs}
            if kind == "gbcast" and (differing or mine != theirs):
                self.broken("GBCASTOrder", f"{p} and {q} disagree on what comes before {mine}: {differing or theirs}")


class RepliesOracle(SystemOracle):
    """Checks direct replies. Equal ones must be sent in a row."""

    def __init__(self, seen: Observed) -> None:
        super().__init__(seen)
        # By sender, receiver and text: for each copy, the view that the sender's site knew.
        self.in_flight: dict[tuple[Address, Address, bytes], list[SiteView]] = defaultdict(list)
        self.sites_since: dict[Address, int] = {}  # the first view that is known to contain each site

    def asked(self, move: moves.Move) -> None:
        if isinstance(move, moves.Reply) and (view := self.seen.sites[move.process.at].agreed_view()):
            self.in_flight[move.process, move.other, move.value.encode()].append(view)

    def told(self, who: Address, effect: effects.Effect) -> None:
        if isinstance(effect, effects.RecordSiteView):
            self.sites_since = dict.fromkeys(effect.view.members, effect.view.id) | self.sites_since
        if not isinstance(effect, effects.DeliverReply):
            return
        copies = self.in_flight[effect.sender, who, effect.data]
        if not copies:
            self.broken("Replies", f"{who} gets {effect}, which was not sent to it, or has arrived before")
            return
        view = copies.pop(0)
        failed = {site for site, since in self.sites_since.items() if since < view.id and site not in view.sites}
        believed = {p.at for of_group in self.seen.view_of[who].values() for p in of_group.members}
        if failed & believed or self.seen.sites[who.at].installed_view().id < view.id:
            self.broken("Replies", f"{who} gets {effect} before the news of site view {view.id}")

    def at_rest(self) -> None:
        for (sender, to, text), copies in self.in_flight.items():
            if copies and sender.at in self.seen.sites and to in self.seen.running and to.at in copies[0].sites:
                self.broken("Replies", f"the reply {text!r} of {sender} never reaches {to}")
        self.in_flight.clear()
