"""The actions of the search: a request, or a fault that is aimed at the step at which the run has paused."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, Final

from vsync.conform.moves import (
    ANY,
    MS_MAX,
    Burst,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Flush,
    Join,
    Leave,
    Lose,
    Moment,
    Move,
    Multicast,
    Partition,
    Reorder,
    Restart,
    Settle,
    Suspect,
    Wait,
)
from vsync.conform.protocol import HARNESS, Packet
from vsync.conform.strategies.aiming import SHORT_MS, Aiming

DETECTION_MS: Final = (1, 1, 1, 2, 3, 5, 20)


class Actions(Aiming):
    """The part of an `Adversary` that makes requests and faults."""

    def _stir(self) -> None:
        """Give the group something to do."""
        reaches = self._settings.reaches
        changes = [self._fail] * reaches("views") + [self._join] * reaches("state")
        changes += [self._suspect, self._suspect, self._separate, self._separate] * self._is_quiet
        self._pick(changes if self._is_quiet else [self._request, self._request, *changes])()

    def _change(self, node: str = "") -> None:
        """Give the group one reason to change its view or its leader, perhaps about this node."""
        head, ms, reaches = self._head(), self._lasting_ms(), self._settings.reaches
        if not node and reaches("state") and self._odds(0.25):
            self._run.make(Join())
            return
        if not node:
            node = head if self._odds(0.55 if reaches("views") else 0.8) else self._pick(self._others(head) or [head])
        others = self._others(node) or [node]
        moves: list[Move] = [Crash(node)] * self._has_spare()
        if not reaches("views"):
            self._make_one_of(*moves, Partition((node,), ms), *[Restart(node, ms=self._pick(SHORT_MS))] * 3)
            self._request()
            return
        if self._odds(0.25):
            self._run.make(Delay(HARNESS, self._pick(others), self._pick((ms, self._any_ms()))))
        by_one = [Suspect(node, each, others[0]) for each in (ms, ms, self._any_ms())] if reaches("membership") else []
        self._make_one_of(*moves * 2, *by_one, Suspect(node, ms))

    def _actions(self) -> dict[Callable[[], None], int]:
        """Return the actions that this test allows, with their weights."""
        faults, reaches = {*self._faults}, self._settings.reaches
        blocks = bool(faults & {"delay", "loss"})
        quiet = self._is_quiet
        has_quorums = reaches("membership") or ("crash" in faults and not reaches("views"))
        weights = {
            self._request: 1 if quiet else 2,
            self._withhold: 5 * blocks,
            self._cut: 3 * blocks,
            self._narrow_quorum: (3 if reaches("views") else 6) * (blocks and has_quorums),
            self._silence_the_first: 2 * ("crash" in faults),
            self._disturb: (1 if quiet else 3) * bool(faults & {"loss", "reorder", "duplicate"}),
            self._separate: 2 * blocks,
            self._partition: (5 if quiet else 2) * ("partition" in faults),
            self._fail: (5 if quiet else 4) * bool(faults & {"crash", "suspicion"}),
            self._restart: 3 * ("restart" in self._features and "crash" in faults),
            self._suspect: 2 * ("suspicion" in faults and reaches("membership")),
            self._inform_late: 2 * ("delay" in faults and reaches("views")),
            self._join: 2 * reaches("state"),
            self._leave: 1 * ("leave" in self._features),
            self._flush: 1 * ("flush" in self._features and not quiet),
        }
        return {action: weight for action, weight in weights.items() if weight}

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

    def _join(self) -> None:
        """Nodes join. One of them may be slow."""
        members = self._run.active()
        for _ in range(self._pick((1, 1, 1, 2))):
            joiner = f"n{len(self._run.nodes) + 1}"
            if "delay" in self._faults and self._odds(0.3):
                other = self._pick([ANY, *members])
                self._block(*self._pick(((joiner, other), (other, joiner))))
            self._run.make(Join())
        self._focus = [*members[:1], *self._nodes()[-2:]]

    def _leave(self) -> None:
        node = self._node()
        if self._odds(0.5):
            self._multicast(node)
        self._run.make(Leave(node))

    def _flush(self) -> None:
        self._multicast(node := self._node())
        self._run.make(Flush(node))

    # -- Faults of the network ------------------------------------------------------------------

    def _cut(self) -> None:
        """Some nodes miss what one sends from this step on."""
        sender, dests = self._target()
        missing = self._some(dests, self._pick((1, 1, len(dests) - 1, len(dests) - 1, len(dests))) or 1)
        witnesses = [name for name in dests if name not in missing]
        ms = self._lasting_ms() if self._odds(0.7) else None
        is_one_packet = "loss" in self._faults and self._odds(0.2)
        for dest in missing:
            if is_one_packet:
                self._run.make(Drop(sender, dest))
            else:
                self._block(sender, dest, ms if self._odds(0.8) else None)
        if witnesses and self._odds(0.2):
            self._run.make(Delay(sender, self._pick(witnesses), self._pick(SHORT_MS)))
        self._focus = [sender, *self._some(witnesses, 1)]
        self._provoke(sender)

    def _withhold(self) -> None:
        """Some nodes miss a step. The others build on it, and then those who know of it may fail."""
        self._cut()
        sender, witness = self._focus[0], self._focus[-1]
        if self._odds(0.35) and not self._is_quiet:
            self._wait(self._pick(SHORT_MS[:4]))
            if self._odds(0.3):
                self._cut()
            self._multicast(witness)
        if not {"crash", "suspicion"} & {*self._faults}:
            return
        for victim in self._pick(([sender], [sender], [sender, witness], [sender, witness], [witness], [])):
            if self._odds(0.7):
                self._watch(Wait(self._pick((2, 4, 8, self._lasting_ms()))), 0.5)
            self._fail(victim, is_witness=victim != sender)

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
            self._run.make(Restart(witness, "store", (sender,), self._pick(SHORT_MS)))
        self._provoke(sender)
        self._wait(self._pick((1, 1, 1, 2, 3)))
        if self._odds(0.2 if is_short else 0.85):
            self._block(sender, ANY, ms)
            self._run.make(Suspect(sender, ms))
        else:
            self._run.make(Partition(tuple(sorted(self._focus)), ms, "suspicion" in self._faults))
        for witness in witnesses if forgets == "now" else ():
            self._run.make(Restart(witness, ms=self._pick(SHORT_MS)))

    def _disturb(self) -> None:
        """One packet is lost, late or duplicated, at one node or at all but one."""
        sender, dests = self._target()
        for dest in self._some(dests, self._pick((1, 1, len(dests) - 1)) or 1):
            ms = self._any_ms()
            self._make_one_of(Drop(sender, dest), Reorder(sender, dest, ms), Duplicate(sender, dest, ms))
        self._focus = [sender]
        self._provoke(sender)

    def _separate(self) -> None:
        """The link between two nodes fails both ways, so each may think that it must take over from the other."""
        if len(pair := self._nodes()[:2] if self._odds(0.5) else self._some(self._nodes(), 2)) < 2:
            return
        ms, is_noticed = self._lasting_ms(), self._settings.reaches("membership") and self._odds(0.8)
        for one, other in (pair, pair[::-1]):
            self._block(one, other, ms)
        for one, other in self._some([pair, pair[::-1]], 2) if is_noticed else ():
            self._run.make(Suspect(one, ms, other))
            if self._odds(0.3):
                self._wait(self._pick(SHORT_MS[:3]))
        self._focus = pair
        if not is_noticed:
            self._provoke(self._pick(pair))

    def _partition(self) -> None:
        sender, dests = self._target()
        side = tuple(sorted({sender, *self._some(dests, self._pick((0, 1, 1)) if len(self._nodes()) > 3 else 0)}))
        is_noticed = "suspicion" in self._faults and self._odds(0.9 if self._is_quiet else 0.6)
        self._run.make(Partition(side, self._lasting_ms() if self._odds(0.8) else self._any_ms(), is_noticed))
        self._focus = [*side]
        self._provoke(sender)

    def _block(self, source: str, dest: str, ms: int | None = None) -> None:
        ms = min(ms or self._any_ms(), MS_MAX)
        is_long = ms > 10 * self._timeouts_ms[-1]  # all retransmissions would arrive at the end of a delay
        may_delay = not is_long or "loss" not in self._faults
        self._make_one_of(Lose(source, dest, ms), *[Delay(source, dest, ms)] * may_delay)

    def _provoke(self, sender: str) -> None:
        """See to it that a fault has packets to act on."""
        if not (self._run.paused or self._is_quiet):
            others = self._some(self._run.active(), self._pick((0, 0, 1, 1, 2)))
            for node in dict.fromkeys([sender] * (not others or self._odds(0.6)) + others):
                self._multicast(node, self._pick((1, 1, 1, 1, 2, 3)))

    def _inform_late(self) -> None:
        self._run.make(Delay(HARNESS, self._pick(self._nodes()), self._any_ms()))
        self._fail()

    # -- Failures of nodes ----------------------------------------------------------------------

    def _fail(self, node: str = "", *, is_witness: bool = False) -> None:
        """A node crashes, or the others lose it in another way."""
        node = node or self._node()
        kinds = ["crash", "crash", "mute"] if self._has_spare() else ["mute"]
        if "restart" in self._features:
            kinds = ["restart"] * 4 + ["crash"] if is_witness else ["restart", "crash", "mute", "mute"]
        match self._pick(kinds):
            case "restart":
                self._restart(node)
            case "crash" if "crash" in self._faults:
                crash = Crash(node, *self._moment(node), self._pick(DETECTION_MS))
                for dest in crash.reaching if self._odds(0.5) else ():  # its last packets arrive during the recovery
                    self._run.make(Delay(node, dest, crash.ms + self._pick(SHORT_MS[:4])))
                self._run.make(crash)
                if crash.when in ("send", "deliver") and not (self._run.paused or self._is_quiet):
                    self._multicast(node if crash.when == "send" else self._node())
                elif not self._settings.reaches("views") and self._odds(0.7):
                    self._request()
            case _:
                ms = self._lasting_ms()
                if self._odds(0.7) or not self._settings.reaches("views"):
                    self._block(node, ANY, ms)
                self._run.make(Suspect(node, ms))

    def _silence_the_first(self) -> None:
        """The first node that installs a view or delivers a message tells nobody, so the others must agree unaided."""
        run, moment = self._run, "install" if self._is_quiet else "deliver"
        if not run.paused and not self._is_quiet:
            self._request()
        if not (run.paused and moment in run.paused.moments):
            run.watch(Settle(), lambda step: moment in step.moments)
        if step := run.paused:
            self._focus, ms = [step.node], self._lasting_ms()
            if self._has_spare() and self._odds(0.6):
                run.make(Crash(step.node, "install" if self._is_quiet else "deliver"))
            else:
                self._block(step.node, ANY, ms)
                run.make(Suspect(step.node, ms))

    def _restart(self, node: str = "") -> None:
        """A node restarts, or sometimes several or all."""
        nodes = [node or self._node()]
        if not node and self._odds(0.15):
            nodes = self._some(self._nodes(), self._pick((2, len(self._nodes()))))
        if has_straggler := self._odds(0.35):  # a packet from before the restart arrives after those that follow it
            self._run.make(Reorder(nodes[0], ANY, self._lasting_ms()))
            self._multicast(nodes[0])
        for each in nodes:
            self._run.make(Restart(each, *self._moment(each), self._pick((*SHORT_MS[:4], self._lasting_ms()))))
        self._focus = nodes
        if has_straggler or self._odds(0.4):
            self._wait(self._pick(SHORT_MS[3:]))
            self._multicast(nodes[0])

    def _suspect(self) -> None:
        """One node wrongly suspects another, perhaps only for a moment."""
        node = self._node()
        if others := self._others(node):
            self._focus = [node, others[0] if self._odds(0.5) else self._pick(others)]
            self._run.make(Suspect(node, self._any_ms(), self._focus[1]))

    def _moment(self, node: str) -> tuple[Moment, tuple[str, ...]]:
        """Choose when a node crashes, and whom its last packets reach."""
        step = self._run.paused
        if step and step.node == node:
            moments: Sequence[Any] = [*sorted(step.moments) * 2, "now"]
            dests = self._dests(step)
        else:
            later = ("install",) * self._settings.reaches("views") + ("store",) * ("restart" in self._features)
            moments, dests = (
                ("now",) * 4 + ("send", "send", "send", "deliver", *later),
                self._others(node),
            )
        if (when := self._pick(moments)) == "now":
            return when, ()
        count = len(dests) if when == "store" else self._pick((0, 1, 1, 1, max(len(dests) - 1, 0)))
        return when, tuple(sorted(self._some(dests, count)))

    def _has_spare(self) -> bool:
        """Whether a majority would remain after another crash, or need not."""
        members = self._run.application.in_group()
        if not (self._keeps_majority and self._settings.reaches("membership") and members):
            return True
        return 2 * (len(members) - 1) > max(len(member.view.members) for member in members if member.view)
