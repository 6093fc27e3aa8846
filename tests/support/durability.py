"""Durability machines in a model of their group, their disks and the watermarks.

The model knows what no member does: which updates each log really has, and which were acknowledged. It takes one small
step at a time, chosen by a seeded generator, so members lag behind each other, and a fault can come between any two.
"""

import random
from itertools import count

from attrs import Factory, define, evolve
from msgspec.structs import replace

from vsync.actions import action_line
from vsync.node.durability import restarts
from vsync.node.durability.holders import Listing
from vsync.node.durability.joins import Fate
from vsync.node.durability.list_changes import Copies, Risk, removal_risk
from vsync.node.durability.machine import DurabilityMachine, RaiseStarts, RaiseView
from vsync.node.durability.marks import Known, Mark, position
from vsync.node.values.eras import EPOCH_SECONDS, next_era
from vsync.types import Address


def require(guarantee, holds, text):
    """Fail with the name of the violated guarantee, by which the kills of mutants are counted."""
    if not holds:
        error = AssertionError(f"{guarantee}: {text}")
        error.guarantee = guarantee
        raise error


@define(frozen=True)
class Log:
    mark: Mark = Factory(Mark)
    updates: tuple = ()


@define
class Member:
    machine: DurabilityMachine
    updates: tuple = ()  # what its replica has
    events: list = Factory(list)  # those of the group that it has yet to apply
    raises: list = Factory(list)  # the effects that are not complete
    writing: Log | None = None
    written: Log | None = None  # its last write since it has joined
    held: list = Factory(list)  # the writes whose replies it has not sent
    replied: Log = Factory(Log)
    joined: int = 0  # the position of its first view
    has_retried: bool = False  # then it pauses, for other joiners to leave a group that has lost its state


class World:
    """The nodes of one logged service. ``acknowledged`` is what must survive."""

    def __init__(self, seed, nodes="abc", *, recording=False):
        self.random, self.recording, self.lines = random.Random(seed), recording, []
        self.listing = Listing(frozenset(nodes))
        self.known, self.seconds = Known(), 1000
        self.disks = {node: Log() for node in nodes}
        self.earlier = {node: [] for node in nodes}  # what each disk has had
        self.members, self.group, self.view = {}, [], 0
        self.acknowledged, self.ever_acknowledged = set(), set()
        self.order = None  # of an operator: the members that may restart, and the watermark that allows it
        self.may_refuse = False  # whether an operator or a fault has made a refusal right
        self.fates = {}
        self._numbers = count(1)

    # -- Faults and commands --------------------------------------------------------------------

    def start(self, nodes):
        for node in sorted(self.listing.listed.intersection(nodes) - self.members.keys()):
            self.members[node] = Member(DurabilityMachine(Address.of_site(1), "kv", recording=self.recording))
            self._take(node, "open", self.disks[node].mark)

    def crash(self, nodes, *, cleanly=False):
        """A write in flight may get to the disk. So may an update that the survivors never get."""
        for node in sorted(self.members.keys() & set(nodes)):
            member = self.members[node]
            is_idle = member.written and not member.writing and not member.events
            if is_idle and not cleanly and self.random.random() < 0.2:
                self._apply(node, ("update", next(self._numbers)))
                self._begin_write(node)
            if member.writing and self.random.random() < 0.5:
                self._store(node, member.writing)
            del self.members[node]
        self._leave(nodes)

    def lose_disk(self, node, how):
        """The log is gone, is found damaged, or loses its end together with the record of its progress."""
        self.crash([node])
        if how == "short" and self.earlier[node]:
            log = self.random.choice(self.earlier[node][-3:])
            self.disks[node] = Log(replace(log.mark, may_be_short=True), log.updates)
        else:
            self.disks[node] = Log(Mark(replaces_damaged=how == "damaged"))

    def lose_watermarks(self, *, doubted=None):
        """All nodes restart without their watermarks, or with these older ones, which they know to be in doubt."""
        self.crash([*self.members])
        self.known = evolve(doubted, doubted=doubted.view or 1) if doubted else Known()
        self.may_refuse = True

    def force_recovery(self):
        if self.members and not self.group:
            self.order = set(self.members), self.known.starts + 1

    def force_quorum(self, staying):
        """The other nodes are evicted. What was acknowledged is given up, unless a staying node has it."""
        self.crash(self.listing.listed - staying)
        self.seconds += 10
        era = next_era(max(self.known.starts, self.listing.era), self._clock())
        self.relist(listed=frozenset(staying), era=era)

    def restore(self, node):
        """A new cluster starts with a copy of this log. The other logs stay, and belong to the old one."""
        self.crash([*self.members])
        self.seconds += 10
        log = self.disks[node]
        mark = restarts.restored(replace(log.mark, may_be_short=False), self.known, "a restore")
        starts = max(self.known.starts, mark.starts)
        self.known = Known(position(mark), starts, era=next_era(starts, self._clock()))
        self.disks[node], self.order = Log(mark, log.updates), None
        self.acknowledged &= set(log.updates)
        self.may_refuse = True

    def relist(self, **changes):
        self.listing = evolve(self.listing, version=self.listing.version + 1, **changes)
        for node in self.listing.listed:
            self.disks.setdefault(node, Log())
            self.earlier.setdefault(node, [])
        for node in self.members:
            self._take(node, "relist")

    def remove(self, node):
        """Remove a running node if that endangers no data. Return whether it does."""
        logs = {each for each in self.listing.listed if self.disks[each].mark.starts}
        copies = Copies(
            logged=bool(self.known.view),
            states=frozenset(self.group),
            latest=frozenset(each for each in self.members if position(self.disks[each].mark) >= self.known.view),
            holders=frozenset(logs | (self.listing.listed - self.members.keys())),
            listed=self.listing.listed,
            strict=True,
        )
        if removal_risk(node, copies) is not Risk.NONE:
            return False
        self.crash([node])
        self.relist(listed=self.listing.listed - {node})
        return True

    def update(self):
        """Send an update to the group, if there is one, and return its number."""
        self._multicast(("update", number := next(self._numbers)))
        return number

    # -- Running --------------------------------------------------------------------------------

    def run(self, steps=1000, *, only=None, until=lambda: False):
        """Take so many steps, or as many as are possible. With ``only``, the other members pause."""
        for _ in range(steps):
            nodes = [] if until() else [node for node in self.members if only is None or node in only]
            possible = [(step, node) for node in nodes for step in self._steps_of(node)]
            if not possible:
                return
            step, node = self.random.choice(possible)
            self.seconds += 1
            step(node)

    def serves(self, only=None):
        """Whether an update is acknowledged, if no further fault comes."""
        self.run(only=only)
        number = self.update()
        self.run(only=only)
        return number in self.acknowledged

    def _steps_of(self, node):
        member = self.members[node]
        machine = member.machine
        if member.events:
            yield lambda node: self._apply(node, member.events.pop(0))
        if member.raises:
            yield self._complete_raise
        elif node not in self.group:
            if self.group:
                if not member.has_retried or self.members[self.group[0]].written:
                    yield self._join
            elif machine.phase == "restarting":
                yield self._create
            elif restarts.verdict_on(self._survey()).first == node:
                yield self._restart
        elif machine.phase == "restarting":
            yield self._claim
        elif machine.phase == "joining" and not member.events:
            yield self._compare
        elif machine.phase == "checked" and (self.group[0] == node or self._is_vouched_for(node)):
            yield self._admit
        elif machine.raising:
            yield lambda node: self._take(node, "cover", self.listing)
        elif member.written and machine.covered < position(machine.replica):
            if machine.may_raise(self.listing, logged := self._who_has_logged(machine.replica)):
                yield lambda node: self._take(node, "begin_raise", self.listing, logged)
            elif machine.needs_era(self.listing) and not member.events:
                yield lambda node: self._multicast(("era", self.listing.era))
        if member.writing:
            yield self._end_write
        elif machine.phase == "serving" and (not member.written or machine.next_mark() != machine.log):
            yield self._begin_write
        if member.held and machine.may_reply(*member.held[0].mark.reach):
            yield self._reply

    def _take(self, node, action, *arguments):
        member = self.members[node]
        for effect in getattr(member.machine, action)(*arguments):
            if isinstance(effect, RaiseView | RaiseStarts):
                member.raises.append(effect)
            else:
                self.lines.append(action_line(effect) | {"node": node})

    def _clock(self):
        return (EPOCH_SECONDS + self.seconds) * 1_000_000

    # -- Entering the group ---------------------------------------------------------------------

    def _survey(self):
        marks = {node: member.machine.log for node, member in self.members.items()}
        forced = bool(self.order) and self.order[0] == marks.keys() and self.order[1] > self.known.starts
        running = frozenset(marks)
        return restarts.Survey(
            marks=marks, known=self.known, listing=self.listing, running=running, waited=True, forced=forced,
            clock=self._clock(),
        )  # fmt: skip

    def _restart(self, node):
        survey = self._survey()
        self._take(node, "restart", survey, f"{node}{next(self._numbers)}")
        self.members[node].updates = self.disks[node].updates
        if survey.forced:
            self.acknowledged &= set(self.disks[node].updates)
            self.may_refuse = True

    def _create(self, node):
        self.group, self.view = [node], 0
        self._next_view()
        self._apply(node, self.members[node].events.pop())

    def _claim(self, node):
        if self.members[node].machine.may_claim(self.known):
            self._take(node, "claim", self.known)
        else:
            self._retry(node)

    def _join(self, node):
        donor, member = self.members[self.group[0]], self.members[node]
        while donor.events:
            self._apply(self.group[0], donor.events.pop(0))
        self._take(node, "join", donor.machine.replica)
        member.updates, member.joined = donor.updates, position(donor.machine.replica) + 1
        self.group.append(node)
        self._next_view()

    def _compare(self, node):
        member = self.members[node]
        self._take(node, "compare", self.known, True)
        fate = self.fates[node] = member.machine.fate
        if fate.is_refused:
            require("NoRefusalInv", self.may_refuse, f"{node} is refused as {fate}")
            self.crash([node])

    def _is_vouched_for(self, node):
        older = [self.members[each].written for each in self.group[: self.group.index(node)]]
        return any(log and position(log.mark) >= self.members[node].joined for log in older)

    def _admit(self, node):
        member = self.members[node]
        if member.joined and not self._is_vouched_for(node):  # the older members have failed
            self._retry(node)
        else:
            self._take(node, "admit")

    def _retry(self, node):
        self._take(node, "retry")
        self.members[node] = Member(self.members[node].machine, has_retried=True)
        self._leave([node])

    # -- In the group ---------------------------------------------------------------------------

    def _leave(self, nodes):
        if set(nodes) & set(self.group):
            self.group = [node for node in self.group if node not in nodes]
            self._next_view()

    def _next_view(self):
        self.view += 1
        self._multicast(("view", self.view, tuple(self.group)))

    def _multicast(self, event):
        for node in self.group:
            self.members[node].events.append(event)

    def _apply(self, node, event):
        member = self.members[node]
        match event:
            case "update", number:
                member.updates += (number,)
                self._take(node, "apply", 1)
            case "view", view, nodes:
                self._take(node, "install", view, nodes, self.listing)
            case "era", era if member.machine.replica.starts < era:
                self._take(node, "begin_era", era, "a forced quorum")

    def _begin_write(self, node):
        member, old = self.members[node], self.disks[node]
        if not member.written:
            lost = self.acknowledged.difference(member.updates)
            require("DurableInv", not lost, f"{node} serves without the updates {lost}")
            overwritten = self.ever_acknowledged.intersection(old.updates).difference(member.updates)
            if member.joined and overwritten:
                is_kept = member.machine.fate is Fate.GIVEN_UP and member.machine.fate.is_copied
                require("NoOverwritingInv", is_kept, f"{node} discards the acknowledged updates {overwritten}")
        self._take(node, "begin_write")
        member.writing = Log(member.machine.writing, member.updates)

    def _end_write(self, node):
        member = self.members[node]
        self._take(node, "end_write")
        self._store(node, member.writing)
        member.written, member.writing = member.writing, None
        member.held.append(member.written)

    def _store(self, node, log):
        self.disks[node] = log
        self.earlier[node].append(log)

    def _who_has_logged(self, mark):
        written = {node: self.members[node].written for node in self.group}
        return frozenset(node for node, log in written.items() if log and position(log.mark) >= position(mark))

    def _complete_raise(self, node):
        match self.members[node].raises.pop(0):
            case RaiseView(view):
                self.known = evolve(self.known, view=max(view, self.known.view))
            case RaiseStarts(starts):
                self.known = evolve(self.known, starts=max(starts, self.known.starts))

    def _reply(self, node):
        """A call returns when all members have replied in the current view."""
        member = self.members[node]
        member.replied = member.held.pop(0)
        self._take(node, "acknowledge", *member.replied.mark.reach)
        replies = [self.members[each].replied for each in self.group]
        if all(log.mark.view == self.view and log.mark.starts == replies[0].mark.starts for log in replies):
            self.acknowledged.update(min((log.updates for log in replies), key=len))
            self.ever_acknowledged |= self.acknowledged
