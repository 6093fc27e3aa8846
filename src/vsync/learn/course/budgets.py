"""Compares the cost of a run with the limits of a stage."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import msgspec

from vsync.conform.moves import Crash, Multicast
from vsync.conform.protocol import Deliver, Packet, shown
from vsync.conform.results import RunResult
from vsync.learn.course.stages import Budget


def excesses(budget: Budget, run: RunResult) -> Iterator[str]:
    """Yield a sentence for each limit that the run exceeds. Packets to oneself or to a crashed node are free."""
    crashed = {move.node for move in budget.scenario.moves if isinstance(move, Crash)}
    sent = [
        (step, output, len(msgspec.json.format(output.body, indent=-1)))
        for step in run.steps
        for output in step.outputs
        if isinstance(output, Packet) and output.dest not in (step.node, *crashed) and step.at_ms >= budget.from_ms
    ]
    since = f"from {budget.from_ms} ms on, " if budget.from_ms else ""
    if budget.packets is not None and len(sent) > budget.packets:
        what = f"the nodes send {len(sent):,} packets, the last at {sent[-1][0].at_ms} ms"
        limit = f"the limit is {budget.packets}" if budget.packets else "all is delivered, so they must be silent"
        yield f"{since}{what}, but {limit}"
    if budget.total_bytes is not None and (total := sum(size for *_, size in sent)) > budget.total_bytes:
        yield f"{since}the nodes send {total:,} bytes in {len(sent)} packets, but the limit is {budget.total_bytes:,}"
    if budget.packet_bytes is not None and sent:
        step, packet, size = max(sent, key=lambda each: each[2])
        if size > budget.packet_bytes:
            what = f"at {step.at_ms} ms, {step.node} sends a packet of {size:,} bytes"
            yield f"{what}, but the limit is {budget.packet_bytes}: {shown(packet.body)}"
    if budget.percent is not None and sent:
        ((node, count),) = Counter(step.node for step, *_ in sent).most_common(1)
        if 100 * count > budget.percent * len(sent):
            share = f"{count} of {len(sent)} packets ({100 * count / len(sent):.1f} %)"
            yield f"{node} sends {share}, but the limit is {budget.percent} %"
    for primitive, limit_ms in budget.delivery_ms:
        took_ms, message, node = max(_delivery_times(run, primitive))
        if took_ms > limit_ms:
            what = f"{node} delivers {message} ({primitive}) {took_ms} ms after its request"
            yield f"{what}, but the limit is {limit_ms} ms"


def _delivery_times(run: RunResult, primitive: str) -> Iterator[tuple[int, str, str]]:
    """Yield each delivery of a message of this primitive: the time since its request, the message, and the node."""
    requested_ms = {
        made.created: made.at_ms
        for made in run.made
        if isinstance(made.move, Multicast) and made.move.primitive == primitive
    }
    for step in run.steps:
        for output in step.outputs:
            if isinstance(output, Deliver) and output.message in requested_ms:
                yield step.at_ms - requested_ms[output.message], output.message, step.node
