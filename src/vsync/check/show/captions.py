"""The words of a picture: a short label for each mark of the history, and a caption for each step.

The sentences for service events are those of `vsync.check.narration`.
"""

from collections import defaultdict

from vsync.check import narration
from vsync.check.narration import Sentence, listed, merged
from vsync.check.show.cards import view_text
from vsync.check.show.mechanism import Inside, Note, Packet
from vsync.check.show.model import Model, ProcessState
from vsync.check.show.steps import Exclusion, Sending, Step
from vsync.traces.format import (
    CBCAST,
    Crashed,
    Delivered,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
)

Mark = ServiceEvent | Note | Exclusion


def label_of(mark: Mark, model: Model) -> str:
    """Returns the few words that stand beside a mark of the history."""
    match mark:
        case Multicasted():
            kind = "" if mark.primitive == CBCAST else mark.primitive
            return f"{kind} {mark.message} {model.mechanism.stamps.get(mark.message, '')}".strip()
        case Delivered():
            return mark.message
        case Installed():
            return f"{mark.group} view {mark.view.id}".strip()
        case ToldSafe():
            return f"{mark.message} stable"
        case Stated():
            return f"state {mark.state}" if len(mark.state) < 16 else "state"  # a digest tells the eye nothing
        case Left():
            return f"leaves {mark.group}".strip()
        case Crashed():
            return "crash"
        case JoinAsked():
            return f"asks to join {mark.group}".strip()
        case Marked(label=[heading, *_]) | Marked(label={"does": heading}) | Marked(label=heading):
            return str(heading)
        case Exclusion():
            return f"excluded by view {mark.view}"
        case Note():
            return mark.text if mark.label is None else mark.label


def sentence_of(mark: Mark, model: Model) -> Sentence:
    """Returns all that there is to say about a mark."""
    match mark:
        case Exclusion():
            return Sentence((mark.process,), "is", f"excluded by view {mark.view}, without a recorded crash")
        case Note():
            verb, _, rest = (mark.predicate or mark.text).partition(" ")
            sentence, details = Sentence((mark.process,), verb, rest), mark.details
        case Marked(label=[heading, *lines]):
            return Sentence((f"{mark.process},",), f"{heading}:", "; ".join(map(str, lines)))
        case _:
            sentence = narration.sentence_of(mark, within=model.group or "")
            details = model.mechanism.details.get(mark.line, ())
    if not details:
        return sentence
    more = "; ".join(details)
    rest = f"{sentence.rest}: {more}" if sentence.rest.endswith(")") else f"{sentence.rest} ({more})".lstrip()
    return Sentence(sentence.subjects, sentence.verb, rest)


def caption_of(step: Step, model: Model) -> str:
    """Returns what happens in a step, in whole sentences."""
    if step.caption:
        return step.caption
    if not model.knows_packets:
        marks = [item for item in step.items if not isinstance(item, Packet | Sending)]
        sentences = merged(sentence_of(mark, model) for mark in marks if not isinstance(mark, Marked))
        notes = [sentence_of(mark, model) for mark in marks if isinstance(mark, Marked)]
        return " ".join(f"{sentence}." for sentence in (*sentences, *notes))
    multicast = {item.message for item in step.items if isinstance(item, Multicasted)}
    receivers: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
    parts: list[str] = []
    events: list[Sentence] = []
    for item in step.items:
        if isinstance(item, Sending):
            if multicast.isdisjoint(item.packet.messages):  # that a multicast sends packets goes without saying
                receivers[item.packet.source, item.packet.label].append(item.packet.to)
        elif isinstance(item, ServiceEvent) and not isinstance(item, Marked):
            events.append(sentence_of(item, model))
        else:
            parts += [*map(str, merged(events)), _end_of(item) if isinstance(item, Packet) else _told(item, model)]
            events = []
    parts += map(str, merged(events))
    parts += (
        f"{source} sends “{label}” to {listed([*dict.fromkeys(to)])}" for (source, label), to in receivers.items()
    )
    return " ".join(f"{part}." for part in parts)


def _told(mark: Mark, model: Model) -> str:
    return str(sentence_of(mark, model))


def _end_of(packet: Packet) -> str:
    if packet.fate == "lost":
        return f"“{packet.label}” from {packet.source} to {packet.to} is lost"
    return f"{packet.to} receives “{packet.label}” from {packet.source}"


def row_of(state: ProcessState, model: Model) -> list[str]:
    """Returns what a card shows as a row of a table: the process, its view, deliveries, waiting messages, and more."""
    inside, earlier = state.inside, state.deliveries - len(state.delivered)
    if state.has_ended:  # as on its card: it waits for nothing any more
        inside = Inside(facts=inside.facts)
    waiting = (" ".join(filter(None, (each.message, each.number, each.reason))) for each in inside.waiting)
    more = [f"{name} {value}" for name, value in (*state.facts, *inside.facts)]
    if inside.suspects:
        more.append(f"suspects {listed(inside.suspects)}")
    if state.is_flushing:
        more.append("flushing")
    for each in inside.rounds:
        more += (f"{'has' if has_come else 'lacks'} {each.name} of {name}" for name, has_come in each.answers)
    delivered = (f"{earlier} earlier", *state.delivered) if earlier else state.delivered
    return [state.name, view_text(state, model), ", ".join(delivered), "; ".join(waiting), "; ".join(more)]
