"""`vsync replay --step` for a run of `vsync conform`: the steps of its picture, with the content of their packets.

A packet is shown if it matters for the failure. If that is a violation, those are the packets in the causal past of
the events that violate the guarantee: for a wrong decision of Paxos, the promises and accepts that have led to it.
Otherwise, as for a lack of progress, any packet may matter.
"""

from collections import defaultdict
from collections.abc import Iterator

from vsync.check.narration import listed
from vsync.check.narration.steps import Told, ToldStep
from vsync.check.show.captions import sentence_of
from vsync.check.show.mechanism import Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.steps import Item, Sending, Step, process_of
from vsync.traces.format import Crashed


def told_steps(model: Model) -> Iterator[ToldStep]:
    """Yield the steps of a run, numbered as in its picture."""
    left_out = _beside_the_failure(model)
    sent_in = {
        item.packet: number
        for number, step in enumerate(model.steps, 1)
        for item in step.items
        if isinstance(item, Sending)
    }
    for number, step in enumerate(model.steps, 1):
        items = [item for item in step.items if id(item) not in left_out]
        sentences = (*_received_and_seen(items, sent_in, model), *_sent(items))
        if sentences:
            yield ToldStep(number=number, sentences=sentences)


def _beside_the_failure(model: Model) -> set[int]:
    """Return the identities of the packets and timers on which no marked event depends; none if nothing is marked."""
    left_out, nodes, arrived = set[int](), set[str](), set[Packet]()
    for step in reversed(model.steps) if model.marks else ():
        nodes |= _causes_in(step, model, arrived)
        for item in step.items:
            if isinstance(item, Sending):
                is_lost = item.packet.fate == "lost" and item.packet.source in nodes
                matters = item.packet in arrived or is_lost
            elif isinstance(item, Packet):
                matters = item.to in nodes and item.fate == "arrived"  # a loss is told with its sending
                if matters:
                    arrived.add(item)
            else:
                matters = not isinstance(item, Note) or item.process in nodes
            if not matters:
                left_out.add(id(item))
    return left_out


def _causes_in(step: Step, model: Model, arrived: set[Packet]) -> set[str]:
    """Return the nodes that have a marked event in a step, or send one of the packets."""
    senders = {process_of(item) for item in step.items if isinstance(item, Sending) and item.packet in arrived}
    return senders | {event.process for event in step.events if event.line in model.marks}


def _received_and_seen(items: list[Item], sent_in: dict[Packet, int], model: Model) -> Iterator[Told]:
    for item in items:
        if isinstance(item, Packet):
            if item.fate == "arrived":
                text = f"{item.to} receives “{item.label}”, which {item.source} has sent in step {sent_in[item]}"
                yield Told(text, item.to, (text, item.content))
        elif isinstance(item, Note):
            yield Told(str(sentence_of(item, model)))
        elif not isinstance(item, Sending):
            text, line = str(sentence_of(item, model)), getattr(item, "line", None)
            yield Told(text, item.process, (text,), line, is_crash=isinstance(item, Crashed))


def _sent(items: list[Item]) -> Iterator[Told]:
    receivers = defaultdict[tuple[str, str], list[str]](list)
    for packet in (item.packet for item in items if isinstance(item, Sending)):
        receivers[packet.source, packet.content].append(packet.to + " (lost)" * (packet.fate == "lost"))
    for (source, content), names in receivers.items():
        text = f"{source} sends to {listed(names)}: {content}"
        yield Told(text, source, (text,))
