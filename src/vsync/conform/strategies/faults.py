"""The individual faults that the search makes, at every level.

If the run has paused at a step of the affected node, a fault hits that step. Otherwise it hits the node's next step.
The second case lets a fault hit the packets that a request causes, since no run pauses at the step of a request.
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
"""How many writes to stable storage a step is assumed to make, if a crash is planned before the step is known."""
REMEMBERED_MAX: Final = 60
"""How many of the latest packets on a link the search considers when it chooses an old packet to deliver again."""
SIZE_CLASS_BYTES: Final = 40
"""The width of the size classes by which packets of the same name are told apart.

Packets of different sizes may serve different purposes, such as an append with entries and one without.
"""


class Faults(Watching):
    """The methods with which an adversary disturbs packets and restarts nodes. This is a base class of adversaries."""

    def _block(self, source: str, dest: str, ms: int | None = None) -> None:
        ms = self._ms(ms or self._any_ms())
        is_long = ms > 10 * self._timeouts_ms[-1]  # all retransmissions would arrive at the end of a delay
        may_delay = not is_long or "loss" not in self._faults
        self._make_one_of(Lose(source, dest, ms), *[Delay(source, dest, ms)] * may_delay)

    def _disturb(self, node: str, ms: int = 0) -> None:
        """Apply a random network fault to a packet that ``node`` sends, or to the answer to that packet.

        ``ms`` is the duration of the fault, which by default is random too.
        """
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
        """Make copies of earlier packets of one kind arrive at ``node`` now, at most one from each sender.

        If the node has just sent a request, the copies are often old answers to the same kind of request. A delay that
        is chosen when a packet is sent would hardly ever end in the very millisecond in which the packet does harm.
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
        """Duplicate the next packet from each of ``senders`` to ``node``.

        A program that counts answers instead of senders may then mistake a minority for a majority.
        """
        for sender in senders:
            if sender != node:
                self._run.make(Duplicate(sender, node, 1))

    def _moment(self, node: str) -> tuple[Moment, tuple[str, ...]]:
        """Choose at which kind of output ``node`` crashes, and which nodes still receive the packets of its last step.

        Return the values for `when` and `reaching` of a `Crash`. Unless the run is paused at a step of this node, the
        crash is immediate.
        """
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
        """Crash and restart a node with a `Restart` move, and choose at random how much of its last step takes effect.

        The crash may come between any two stores of the step, or between two packets for the same node.
        """
        step = self._paused_at(node)
        stores = sum(type(each) is Store for each in step.outputs) if step else STORES_MAX
        lost = self._chance.randint(1, stores) if when == "store" and stores > 1 else 1
        packets = [each.dest for each in step.outputs if type(each) is Packet] if step and reaching else []
        after_packets = self._chance.randint(1, len(packets)) if len(packets) > len({*packets}) else UNSET
        self._make_one_of(Restart(node, when, reaching, ms, lost, after_packets))
