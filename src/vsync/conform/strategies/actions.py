"""The actions of the search: a request, or a fault that is aimed at the step at which the run has paused."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any, Final

from msgspec import UNSET

from vsync.conform.moves import (
    ANY,
    MS_MAX,
    Burst,
    Crash,
    Delay,
    Drop,
    Flush,
    Join,
    Leave,
    Lose,
    Moment,
    Move,
    Multicast,
    Partition,
    Restart,
    Settle,
    Suspect,
    Wait,
)
from vsync.conform.protocol import HARNESS, Packet, Store
from vsync.conform.strategies.aiming import SHORT_MS, Aiming

STORES_MAX: Final = 3
"""How many stores are expected of a step that is still to come."""


class Actions(Aiming):
    """The part of an `Adversary` that makes requests and faults."""

    def _change(self, node: str = "") -> None:
        """Give the group one reason to change its view or its leader, perhaps about this node."""
        head, ms, reaches = self._head(), self._lasting_ms(), self._settings.reaches
        if not node and reaches("state") and self._odds(0.25):
            self._run.make(Join())
            return
        if not node:
            node = head if self._odds(0.55 if reaches("views") else 0.8) else self._pick(self._others(head) or [head])
        others = self._others(node) or [node]
        moves: list[Move] = [Crash(node)] * self._has_spare(node)
        if not reaches("views"):
            self._make_one_of(*moves, Partition((node,), ms), *[Restart(node, ms=self._pick(SHORT_MS))] * 3)
            self._request()
            return
        if self._odds(0.25):
            self._run.make(Delay(HARNESS, self._pick(others), self._pick((ms, self._any_ms()))))
        by_one = [Suspect(node, each, others[0]) for each in (ms, ms, self._any_ms())] if reaches("membership") else []
        self._make_one_of(*moves * 2, *by_one, Suspect(node, ms))

    # -- Requests -------------------------------------------------------------------------------

    def _request(self) -> None:
        """One or several members multicast at once."""
        for node in self._some(self._run.active(), self._pick((1, 1, 1, 2, 2, 3))):
            self._multicast(node, self._pick((1, 1, 1, 1, 1, 1, 2, 2, 3, 8)))

    def _multicast(self, node: str, count: int = 1) -> None:
        if count > 3:
            self._run.make(Burst(node, count, self._pick(self._mix)))
        else:
            for primitive in (self._some(self._mix, count) * count)[:count]:  # one kind may overtake another
                self._run.make(Multicast(node, primitive))

    def _leave(self) -> None:
        node = self._node()
        if self._odds(0.5):
            self._multicast(node)
        self._run.make(Leave(node))

    def _flush(self) -> None:
        self._multicast(node := self._node())
        self._run.make(Flush(node))

    # -- Faults of the network ------------------------------------------------------------------

    def _lose_multicasts(self) -> list[str]:
        """Members multicast, and each who spreads a message reaches other nodes. Return those, before any repair."""
        run, ms, senders = self._run, self._lasting_ms(), list[str]()
        is_late = self._odds(0.25)  # then one sender's packets arrive during a recovery that begins at once
        is_lasting = "loss" not in self._faults or self._odds(0.6 if is_late else 0.2)

        def hit(node: str, dests: list[str]) -> None:
            reached = [] if not is_late and self._odds(0.35) else self._witnesses(dests)
            for dest in dests if not senders or self._odds(0.55) else ():
                if dest in reached:
                    if is_late:
                        run.make(Delay(node, dest, self._chance.randint(2, 2 * len(run.nodes))))
                elif is_lasting:
                    self._block(node, dest, ms)
                else:
                    run.make(Drop(node, dest))
            senders.append(node)

        eager = self._knowledge.eager_senders
        requesters = self._some(run.active(), 1 if is_late else self._pick((2, 2, 3, 3)))
        for node in requesters:
            if len(eager) > 1 or (eager and node == self._head() and (is_late or self._odds(0.6))):
                hit(node, self._others(node))  # no run pauses at the step of a request
            self._multicast(node, self._pick((1, 1, 2, 2, 3)))
            self._wait(self._pick((0, 1, 3)) if len(eager) > 1 and not is_late else 0)
        while len(senders) < len(requesters):
            run.watch(Wait(3) if senders else Settle(), lambda s: s.node not in senders and len(self._dests(s)) > 1)
            if not run.paused:
                break
            hit(run.paused.node, self._dests(run.paused))
        return senders

    def _lose_a_cause(self) -> list[str]:
        """A multicast reaches one member, which multicasts in turn. Return both, once the second has sent."""
        run, eager = self._run, self._knowledge.eager_senders
        sender = self._pick((self._nodes() if len(eager) > 1 else self._others(self._head())) or [self._head()])
        packets = Counter[str]()
        if len(eager) < 2:
            self._multicast(sender)
            run.watch(Settle(), lambda step: len(self._dests(step)) > 1)
            if run.paused:
                sender = run.paused.node
                packets.update(each.dest for each in run.paused.outputs if type(each) is Packet)
        others = self._some(self._others(sender), len(run.nodes))
        witness = max(others, key=packets.__getitem__, default=sender)  # it may also get the right to send
        for dest in self._others(sender, witness):
            self._block(sender, dest, self._lasting_ms())
        if not packets:
            self._multicast(sender)
            self._wait(self._pick((1, 1, 3)))
        self._multicast(witness)
        self._wait(self._pick((1, 1, 2)))
        return [sender, witness]

    def _lose_an_order(self) -> list[str]:
        """A node, mostly the leader, orders concurrent multicasts, but hardly anybody hears it. Return it."""
        node, ms = self._head() if self._odds(0.75) else self._node(), self._lasting_ms()
        others = self._others(node)
        for dest in [ANY] if self._odds(0.6) else self._others(node, *self._witnesses(others)):
            self._block(node, dest, ms)
        self._mix = [self._pick(self._primitives[1:] or self._primitives)]
        for sender in self._some(others, self._pick((2, 2, 3))):
            self._multicast(sender)
        self._wait(self._pick(SHORT_MS[:4]))
        return [node]

    def _narrow_quorum(self, *, must_restart: bool = False) -> None:
        """A step reaches a bare majority, or one node less. Then its sender is silent, and the others take over."""
        sender, _ = self._target()
        others, ms = self._others(sender), self._lasting_ms(self._timeouts_ms[-1])
        is_short = not must_restart and self._odds(0.5 if len(self._nodes()) > 4 else 0.25)
        witnesses = self._some(others, max(len(self._nodes()) // 2 - is_short, 0))
        for dest in others:
            if dest not in witnesses:
                self._block(sender, dest, ms)
        self._focus = [sender, *witnesses]
        forgets = self._pick(("now" if must_restart else "", "now", "now", "store"))
        for witness in witnesses if forgets == "store" else ():
            self._reboot(witness, "store", (sender,), self._pick(SHORT_MS))
        self._provoke(sender)
        self._wait(self._pick((1, 1, 1, 2, 3)))
        if self._odds(0.2 if is_short else 0.85):
            self._block(sender, ANY, ms)
            self._run.make(Suspect(sender, ms))
        else:
            self._run.make(Partition(tuple(sorted(self._focus)), ms, "suspicion" in self._faults))
        for witness in witnesses if forgets == "now" else ():
            self._run.make(Restart(witness, ms=self._pick(SHORT_MS)))

    def _block(self, source: str, dest: str, ms: int | None = None) -> None:
        ms = min(ms or self._any_ms(), MS_MAX)
        is_long = ms > 10 * self._timeouts_ms[-1]  # all retransmissions would arrive at the end of a delay
        may_delay = not is_long or "loss" not in self._faults
        self._make_one_of(Lose(source, dest, ms), *[Delay(source, dest, ms)] * may_delay)

    def _provoke(self, sender: str) -> None:
        """See to it that a fault has packets to act on."""
        if not self._run.paused:
            others = self._some(self._run.active(), self._pick((0, 0, 1, 1, 2)))
            for node in dict.fromkeys([sender] * (not others or self._odds(0.6)) + others):
                self._multicast(node, self._pick((1, 1, 1, 1, 2, 3)))

    # -- Failures of nodes ----------------------------------------------------------------------

    def _reboot(self, node: str, when: Moment, reaching: tuple[str, ...], ms: int = 1) -> None:
        """Make a `Restart`. One that is due at a `store` comes before any of those of the step."""
        step = self._run.paused
        stores = sum(type(each) is Store for each in step.outputs) if step and step.node == node else STORES_MAX
        lost = self._chance.randint(1, stores) if when == "store" and stores > 1 else 1
        self._run.make(Restart(node, when, reaching, ms, lost))

    def _moment(self, node: str) -> tuple[Moment, tuple[str, ...]]:
        """Choose when a node crashes, and whom its last packets reach. Only the paused step can be cut short."""
        step = self._run.paused
        if not (step and step.node == node):
            return "now", ()
        moments: Sequence[Any] = [*sorted(step.moments) * 2, "now"]
        if (when := self._pick(moments)) == "now":
            return when, ()
        dests = self._dests(step)
        count = len(dests) if when == "store" else self._pick((0, 1, 1, 1, max(len(dests) - 1, 0)))
        return when, tuple(sorted(self._some(dests, count)))

    def _crash_amid_a_request(self) -> None:
        """A node crashes in the step of a multicast, or a joiner in its first. No run pauses at those steps."""
        run = self._run
        is_join = self._settings.reaches("state") and self._odds(0.2)
        node = run.next_joiner() if is_join else self._pick(run.active() or [self._head()])
        others = self._others(node)
        if self._odds(0.25):  # several packets for one node may be torn apart, too
            reaching, after_packets = others, self._chance.randint(1, 2 * len(others) or 1)
        else:
            reaching, after_packets = self._some(others, self._pick((1, 1, max(len(others) - 1, 1)))), 0
        crash = Crash(node, "send", tuple(sorted(reaching)), after_packets=after_packets or UNSET)
        if "restart" in self._features and self._odds(0.7):
            run.make(Restart(node, "send", crash.reaching, after_packets=crash.after_packets))
        elif self._has_spare("" if is_join else node):
            run.make(crash)
        if is_join:
            run.make(Join())
        else:
            self._multicast(node)

    def _has_spare(self, node: str = "") -> bool:
        """Whether a majority would remain after another crash, or need not; and progress be due without `node`."""
        members = self._run.application.in_group()
        if not (self._keeps_majority and self._settings.reaches("membership") and members):
            return True
        if node and not self._run.application.is_progress_due(crashing=node):
            return False
        return 2 * (len(members) - 1) > max(len(member.view.members) for member in members if member.view)
