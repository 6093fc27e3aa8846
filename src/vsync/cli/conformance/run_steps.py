"""Describes the steps of a run of `vsync conform` for `vsync replay --step`, with the content of their packets.

The steps have the same numbers as in the report and on the page. A step's input and packets are shown only if the step
matters for the failure. If a guarantee is violated, the steps that matter are those in the causal past of the violating
events. For a wrong decision of Paxos, these are the promises and accepts that led to the decision. For any other
failure, such as a lack of progress, every step may matter.

A step that is shown lists all packets that its node sent. What the network did to a packet is in parentheses:

    n1 sends to n2 (duplicated by the network) and n3 (lost by the network): {"type": "data"}
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from vsync.check.narration import listed
from vsync.check.narration.steps import Told, ToldStep
from vsync.check.show.captions import sentence_of
from vsync.check.show.mechanism import Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.steps import Item, Sending, Step, process_of
from vsync.conform.network import LATENCY_MS
from vsync.conform.packets import Transmission
from vsync.traces.format import Crashed


def told_steps(model: Model, *, is_real_time: bool) -> Iterator[ToldStep]:
    """Yield each step of a run, described in sentences.

    A run in real time does not record when a packet was sent, so the sentences then leave out delays.
    """
    sent_in = {packet: step.number for step in model.steps for packet in _packets_sent(step.items)}
    for step, nodes in zip(model.steps, _nodes_that_matter(model), strict=True):
        items = [item for item in step.items if process_of(item) in nodes or not _is_of_the_protocol(item)]
        crashes = [item for item in items if isinstance(item, Crashed)]
        others = [item for item in items if not isinstance(item, Crashed)]
        sentences = (
            *_received_and_seen(others, sent_in, model),
            *_sent(items, is_real_time=is_real_time),
            *_received_and_seen(crashes, sent_in, model),
        )
        if sentences:
            yield ToldStep(number=step.number, sentences=sentences)


def _is_of_the_protocol(item: Item) -> bool:
    return isinstance(item, Sending | Packet | Note)


def _packets_sent(items: Sequence[Item]) -> list[Transmission]:
    packets = (item.packet for item in items if isinstance(item, Sending))
    transmissions = [packet for packet in packets if isinstance(packet, Transmission)]
    return sorted(transmissions, key=lambda packet: packet.position)


def _nodes_that_matter(model: Model) -> list[frozenset[str]]:
    """Return, for each step, the nodes whose actions from that step on lead to an event of the violation.

    The violation's events are those in `model.marks`. If there are none, every node matters in every step.
    """
    nodes = frozenset[str]() if model.marks else frozenset(model.seats)
    arrived = set[Packet]()  # at a node that matters
    backwards = []
    for step in reversed(model.steps):
        nodes |= _causes_in(step, model, arrived)
        packets = (item for item in step.items if isinstance(item, Packet))
        arrived.update(packet for packet in packets if packet.fate == "arrived" and packet.to in nodes)
        backwards.append(nodes)
    return backwards[::-1]


def _causes_in(step: Step, model: Model, arrived: set[Packet]) -> set[str]:
    """Return the nodes that, in this step, have an event of the violation or send one of the packets in `arrived`."""
    senders = {packet.source for packet in _packets_sent(step.items) if packet in arrived}
    return senders | {event.process for event in step.events if event.line in model.marks}


def _received_and_seen(items: Sequence[Item], sent_in: dict[Transmission, int | None], model: Model) -> Iterator[Told]:
    for item in items:
        if isinstance(item, Transmission) and item.fate == "arrived":  # a loss is told with its sending
            what = f"the network's copy of “{item.label}”" if item.is_duplicate else f"“{item.label}”"
            text = f"{item.to} receives {what}, which {item.source} has sent in step {sent_in[item]}"
            yield Told(text, item.to, (text, item.body.decode(errors="replace")))
        elif isinstance(item, Note):
            yield Told(str(sentence_of(item, model)))
        elif not isinstance(item, Sending | Packet):
            text, line = str(sentence_of(item, model)), getattr(item, "line", None)
            yield Told(text, item.process, (text,), line, is_crash=isinstance(item, Crashed))


def _sent(items: Sequence[Item], *, is_real_time: bool) -> Iterator[Told]:
    """Yield a sentence for each body that a node sends, with all its receivers."""
    crashing = {item.process for item in items if isinstance(item, Crashed)}
    by_body = defaultdict[tuple[str, bytes], list[Transmission]](list)
    for packet in _packets_sent(items):
        by_body[packet.source, packet.body].append(packet)
    for (source, body), packets in by_body.items():
        duplicated = {packet.to for packet in packets if packet.is_duplicate}
        receivers = []
        for packet in packets:
            if not packet.is_duplicate:
                fates = _fates_of(packet, crashing, duplicated, is_real_time=is_real_time)
                receivers.append(f"{packet.to} ({'; '.join(fates)})" if fates else packet.to)
        whole = body.decode(errors="replace")
        content = whole if whole == packets[0].content else f"{packets[0].content} … ({len(body):,} bytes in all)"
        text = f"{source} sends to {listed(receivers)}: {content}"
        yield Told(text, source, (text, whole))


def _fates_of(packet: Transmission, crashing: set[str], duplicated: set[str], *, is_real_time: bool) -> list[str]:
    """Return a phrase for each thing that happened to a packet on its way, such as a loss or a delay."""
    if packet.due_ms is None:  # the steps do not say whether a crash has kept it from leaving
        return ["lost by the network or in the crash" if packet.source in crashing else "lost by the network"]
    fates = []
    delay_ms = packet.due_ms - packet.sent_ms - LATENCY_MS
    if delay_ms > 0 and not is_real_time:
        fates.append(f"delayed by the network for {delay_ms} ms")
    if packet.to in duplicated:
        fates.append("duplicated by the network")
    if packet.fate == "lost":
        fates.append(f"{packet.to} is down before it arrives")
    return fates
