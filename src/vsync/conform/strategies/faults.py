"""The single faults of the search, at every level.

Each hits the step at which the run has paused, if that is a step of its node. Otherwise it hits the node's next step.
That is how a fault meets the packets of a request, at whose step no run pauses.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Any, Final

from msgspec import UNSET

from vsync.conform.moves import ANY, Delay, Drop, Duplicate, Lose, Moment, Redeliver, Reorder, Restart
from vsync.conform.protocol import Packet, Store
from vsync.conform.strategies.watching import Watching

STORES_MAX: Final = 3
"""How many stores are expected of a step that is still to come."""
REMEMBERED_MAX: Final = 60
"""How many of the latest packets on a link may arrive again."""
SIZE_CLASS_BYTES: Final = 40
"""Packets of one name but different sizes may have different jobs, as an append with and without entries."""


class Faults(Watching):
    """The part of an adversary that disturbs packets and restarts nodes."""

    def _block(self, source: str, dest: str, ms: int | None = None) -> None:
        ms = self._ms(ms or self._any_ms())
        is_long = ms > 10 * self._timeouts_ms[-1]  # all retransmissions would arrive at the end of a delay
        may_delay = not is_long or "loss" not in self._faults
        self._make_one_of(Lose(source, dest, ms), *[Delay(source, dest, ms)] * may_delay)

    def _disturb(self, node: str, ms: int = 0) -> None:
        """Any fault of the network hits a packet of a node, or the answer to it."""
        step = self._paused_at(node)
        packets = [each.dest for each in step.outputs if type(each) is Packet and each.dest != node] if step else []
        dest, ms = self._pick(packets or self._others(node) or [ANY]), ms or self._any_ms()
        if self._odds(0.25):
            link, skip = (dest, node), 0
        else:
            link, skip = (node, dest), self._chance.randrange(packets.count(dest) or 1)
        drop = Drop(*link, skip)
        self._make_one_of(drop, drop, Reorder(*link, ms), Duplicate(*link, ms), Delay(*link, ms), Lose(*link, ms))

    def _redeliver(self, node: str) -> None:
        """Old packets of one kind arrive at a node. If it is just asking for something, they are often old answers.

        A delay that is chosen when a packet is sent would hardly ever end in the millisecond in which it does harm.
        """
        if "duplicate" not in self._faults:
            return
        run = self._run
        step = run.steps[-1] if run.steps[-1].node == node else None
        questions = {each.name for each in step.outputs if type(each) is Packet} if step else set()
        kinds = defaultdict[tuple[str, int], list[Redeliver]](list)
        answers = defaultdict[tuple[str, int], list[Redeliver]](list)
        for source in run.nodes:
            later = defaultdict[str, int](int)
            for sent in run.past_packets(source, node)[:REMEMBERED_MAX]:
                name, cause = sent.packet.name, run.steps[sent.step]
                kind, move = (
                    (name, len(sent.packet.body) // SIZE_CLASS_BYTES),
                    Redeliver(source, node, name, later[name]),
                )
                later[name] += 1
                kinds[kind].append(move)
                if questions and cause.sent_in >= 0:
                    asker, question = cause.source_and_body
                    if asker == node and Packet(source, question).name in questions:
                        answers[kind].append(move)
        if kinds:
            moves = self._pick([*(answers if answers and self._odds(0.7) else kinds).values()])
            if self._odds(0.6):  # or else the latest of each sender
                self._chance.shuffle(moves)
            for move in {move.source: move for move in reversed(moves)}.values():
                run.make(move)

    def _repeat_answers(self, node: str, senders: Sequence[str]) -> None:
        """The next packet from each sender arrives twice, so that too few may pass for a majority."""
        for sender in senders:
            if sender != node:
                self._run.make(Duplicate(sender, node, 1))

    def _moment(self, node: str) -> tuple[Moment, tuple[str, ...]]:
        """Choose when a node crashes, and whom its last packets reach. Only the paused step can be cut short."""
        step = self._paused_at(node)
        if step is None:
            return "now", ()
        moments: Sequence[Any] = [*sorted(step.moments) * 2, "now"]
        if (when := self._pick(moments)) == "now":
            return when, ()
        dests = self._dests(step)
        count = len(dests) if when == "store" else self._pick((0, 1, 1, 1, max(len(dests) - 1, 0)))
        return when, tuple(sorted(self._some(dests, count)))

    def _reboot(self, node: str, when: Moment = "now", reaching: tuple[str, ...] = (), ms: int = 1) -> None:
        """Make a `Restart`. It may come between any two stores of a step, or between two packets for one node."""
        step = self._paused_at(node)
        stores = sum(type(each) is Store for each in step.outputs) if step else STORES_MAX
        lost = self._chance.randint(1, stores) if when == "store" and stores > 1 else 1
        packets = [each.dest for each in step.outputs if type(each) is Packet] if step and reaching else []
        after_packets = self._chance.randint(1, len(packets)) if len(packets) > len({*packets}) else UNSET
        self._make_one_of(Restart(node, when, reaching, ms, lost, after_packets))
