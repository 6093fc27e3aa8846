"""Describes a lack of progress: what the nodes were doing while the harness waited for them in vain.

No single step is wrong in such a run, and it has thousands. So the report sums them up for each node: what it still
sends, and whether any timer will wake it. `vsync.conform.log.stalls` adds what is particular to a log.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Final

import attrs
import msgspec

from vsync.conform.protocol import HARNESS, CancelTimer, Packet, SetTimer, shown
from vsync.conform.run import Engine, Run

ROWS_MAX: Final = 5
"""How many kinds of packets, timers or other things of one sort are listed."""

_GROUP_CAUSES: Final = {
    "MulticastLiveness": (
        "a lost packet is never sent again, or a message is held back for a condition that never becomes true, or "
        "the held messages are not examined again after a delivery or a view change"
    ),
    "MembershipPrecision": (
        "the view change waits for a node that has failed, or one of its packets is lost and never sent again, or a "
        "second change began during the first"
    ),
    "SafeLiveness": "an acknowledgement is lost and never sent again, or the sender waits for a node that has failed",
}
_NO_RELAY: Final = (
    "the sender has crashed before all had the message, and no other node relays it; or a uniform message is "
    "delivered before a majority has it"
)
FEWER_FAULTS: Final = "If the program relies on a reliable transport, test it with --faults"
_WITHOUT_RETRANSMISSION: Final = ("delay", "partition", "crash", "suspicion")


@attrs.define
class _Traffic:
    """The packets of one kind that a node has sent while the harness waited."""

    receivers: Counter[str] = attrs.field(factory=Counter)
    last_ms: int = 0
    last_body: bytes = b""


class Activity:
    """A summary of the packets that one node sent and the timers that it set, for the report of a lack of progress.

    Attributes:
        last_packet: A description of the node's last packet in the whole run; empty if it has never sent one.
        timers: For each timer that is still set, the time at which it is due.
    """

    def __init__(self, run: Engine, node: str) -> None:
        self.last_packet = ""
        self.timers: dict[str, int] = {}
        self._last_timer = ""  # what became of the last one that has ended
        self._traffic: dict[str, _Traffic] = {}
        self._run, self._node = run, node
        for step in run.steps:
            if step.node != node:
                continue
            if step.line:  # in real time, a node also acts without an input
                self._take_input(step.at_ms, *step.source_and_body)
            for output in step.outputs:
                self._take_output(step.at_ms, output)

    def _take_input(self, at_ms: int, source: str, body: bytes) -> None:
        if source != HARNESS:
            return
        match msgspec.json.decode(body):
            case {"type": "init"}:  # a restart cancels the timers
                self.timers, self._last_timer = {}, f"it has set none since it started, at {at_ms} ms"
            case {"type": "timer", "timer": timer}:
                self.timers.pop(timer, None)
                self._last_timer = f'"{timer}" fired at {at_ms} ms, and was not set again'

    def _take_output(self, at_ms: int, output: object) -> None:
        match output:
            case SetTimer(timer=timer, after_ms=after_ms):
                self.timers[timer] = at_ms + after_ms
            case CancelTimer(timer=timer) if timer in self.timers:
                del self.timers[timer]
                self._last_timer = f'"{timer}" was cancelled at {at_ms} ms'
            case Packet(dest=dest, body=body):
                self.last_packet = f'"{output.name}" to {dest} at {at_ms} ms'
                if at_ms >= self._run.waited_from_ms:
                    traffic = self._traffic.setdefault(output.name, _Traffic())
                    traffic.receivers[dest] += 1
                    traffic.last_ms, traffic.last_body = at_ms, body

    def rows(self) -> Iterator[str]:
        """Yield the lines of the report about this node: its packets, its timers, and the end of its standard error."""
        yield from labelled("sent", self._sent())
        if self.timers or not self._run.settings.real_time:  # in real time, the program has timers of its own
            yield from labelled("timers", [self._timers()])
        if logged := bytes(self._run.nodes[self._node].stderr[-(1 << 14) :]).strip():
            yield from labelled("stderr", [f"ends with: {shown(logged.splitlines()[-1])}"])

    def _sent(self) -> Iterator[str]:
        if not self.last_packet:
            yield "nothing in the whole run"
        elif not self._traffic:
            yield f"nothing; its last packet was {self.last_packet}"
        latest_first = sorted(self._traffic.items(), key=lambda each: -each[1].last_ms)
        for kind, traffic in latest_first[:ROWS_MAX]:
            counts = ", ".join(f"{count} to {dest}" for dest, count in sorted(traffic.receivers.items()))
            yield f'"{kind}": {counts}; the last at {traffic.last_ms} ms was'
            yield f"  {shown(traffic.last_body)}"
        if others := latest_first[ROWS_MAX:]:
            yield f"and {sum(traffic.receivers.total() for _, traffic in others)} earlier packets of other kinds"

    def _timers(self) -> str:
        if not self.timers:
            return f"none is set; {self._last_timer}"
        soonest_first = sorted(self.timers.items(), key=lambda each: each[1])
        return some([f'"{timer}" is due at {due_ms} ms' for timer, due_ms in soonest_first])


def labelled(label: str, lines: Iterable[str]) -> Iterator[str]:
    """Yield indented lines for a report, with ``label`` in a left column beside the first line."""
    for line in lines:
        yield f"  {label:<11}{line}"
        label = ""


def some(words: Sequence[str]) -> str:
    """Join ``words`` with commas. A long list is shortened to its first few items and "and N more"."""
    if len(words) <= ROWS_MAX:
        return ", ".join(words)
    return f"{', '.join(words[: ROWS_MAX - 1])} and {len(words) - ROWS_MAX + 1} more"


def end_of_faults(run: Engine) -> str:
    """Return the sentences of a report that say when the last fault ended, and which nodes are down."""
    if not run.extent().faults and not run.calm_ms():
        return "No fault has had an effect in this run: all nodes ran, and every packet arrived."
    down = [name for name in run.nodes if not run.is_running(name)]
    ended = f"The last fault ended at {run.calm_ms()} ms. Since then, no packet between running nodes was lost or late."
    return f"{ended} Crashed or shut down: {', '.join(down)}." if down else f"{ended} All nodes are running."


def stall_of_group(run: Run) -> Iterator[str]:
    """Yield the lines that describe a group without progress."""
    assert run.stuck is not None
    yield end_of_faults(run)
    debts = [debt.sentence for debt in islice(run.application.debts(), 1, ROWS_MAX + 2)]
    if debts:
        more = "; and more" if len(debts) > ROWS_MAX else ""
        yield f"Also missing: {'; '.join(debts[:ROWS_MAX])}{more}."
    yield ""
    yield f"What each running node did while the harness waited, from {run.waited_from_ms} ms to {run.now_ms} ms:"
    for node in run.running():
        yield node
        yield from Activity(run, node).rows()
    yield ""
    yield f"Usual causes: {_NO_RELAY if run.stuck.needs_relay else _GROUP_CAUSES[run.stuck.rule]}."
    if "loss" in run.extent().faults and not run.stuck.needs_relay:
        faults = [name for name in run.settings.possible_faults(run.features) if name in _WITHOUT_RETRANSMISSION]
        yield f"{FEWER_FAULTS} {','.join(faults) or 'none'}."
