"""The words of a picture: a short label for each event in the space-time diagram, and a caption for each step.

The sentences for service events are those of `vsync.check.narration`.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from itertools import groupby
from typing import TypeVar

from vsync.check import narration
from vsync.check.narration import Sentence, listed, merged
from vsync.check.show.cards import view_text
from vsync.check.show.mechanism import Inside, Note, Packet
from vsync.check.show.model import Model, ProcessState
from vsync.check.show.steps import Exclusion, Sending, Step, Stopped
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
T = TypeVar("T")


def label_of(mark: Mark, model: Model) -> str:
    """Returns the short label that stands beside an event or a note in the space-time diagram."""
    match mark:
        case Multicasted():
            kind = "" if mark.primitive == CBCAST or model.names.by_node else mark.primitive
            return f"{kind} {mark.message} {model.mechanism.stamps.get(mark.message, '')}".strip()
        case Delivered():
            return mark.message
        case Installed():
            return f"{mark.group} view {mark.view.id}".strip()
        case ToldSafe():
            return f"{mark.message} stable"
        case Stated():
            return f"state {mark.state}" if len(mark.state) < 16 else "state"  # a long state is a digest
        case Stopped():
            return "stops"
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
    """Returns the full sentence that describes an event or a note, for a caption or a tooltip."""
    match mark:
        case Delivered() if not model.knows_packets:
            return narration.sentence_of(mark)
        case Exclusion():
            return Sentence((mark.process,), "is", f"excluded by view {mark.view}, without a recorded crash")
        case Note():
            return _sentence_of_note(mark)
        case Marked(label=[heading, *lines]):
            return Sentence((f"{mark.process},",), f"{heading}:", "; ".join(map(str, lines)))
    sentence = narration.sentence_of(mark, within=model.group or "")
    return _with_details(sentence, model.mechanism.details.get(mark.line, ()))


def caption_of(step: Step, model: Model) -> str:
    """Returns what happens in a step, in whole sentences."""
    return step.caption or " ".join(f"{sentence}." for sentence in sentences_in(step, model))


def sentences_in(step: Step, model: Model) -> Iterator[Sentence | str]:
    """Yields the sentences that describe a step. If several processes do the same thing, they share one sentence."""
    parts: Iterable[Mark | str]
    if model.knows_packets:
        parts = with_packets_told(step.items, {item.message for item in step.items if isinstance(item, Multicasted)})
    else:
        marks = (item for item in step.items if not isinstance(item, (Packet, Sending)))
        parts = sorted(marks, key=lambda mark: isinstance(mark, Marked))
    for may_merge, same in groupby(parts, lambda part: not isinstance(part, (str, Marked))):
        told = [part if isinstance(part, str) else sentence_of(part, model) for part in same]
        yield from merged(each for each in told if isinstance(each, Sentence)) if may_merge else told


def with_packets_told(items: Iterable[T | Note | Packet | Sending], multicast: Collection[str]) -> Iterator[T | str]:
    """Yields the items of a step, with each note and packet replaced by a sentence. Other items pass through unchanged.

    The sentences about packets being sent come last. `multicast` has the messages that are multicast in this step. The
    sending of their packets is obvious, and gets no sentence.
    """
    receivers: defaultdict[tuple[str, str], dict[str, None]] = defaultdict(dict)
    for item in items:
        if isinstance(item, Sending):
            if not any(message in multicast for message in item.packet.messages):
                receivers[item.packet.source, item.packet.label][item.packet.to] = None
        elif isinstance(item, Packet) and item.fate == "lost":
            yield f"“{item.label}” from {item.source} to {item.to} is lost"
        elif isinstance(item, Packet):
            yield f"{item.to} receives “{item.label}” from {item.source}"
        else:
            yield str(_sentence_of_note(item)) if isinstance(item, Note) else item
    yield from (f"{source} sends “{label}” to {listed([*to])}" for (source, label), to in receivers.items())


def _sentence_of_note(note: Note) -> Sentence:
    verb, _, rest = (note.predicate or note.text).partition(" ")
    return _with_details(Sentence((note.process,), verb, rest), note.details)


def _with_details(sentence: Sentence, details: tuple[str, ...]) -> Sentence:
    if not details:
        return sentence
    more = "; ".join(details)
    rest = f"{sentence.rest}: {more}" if sentence.rest.endswith(")") else f"{sentence.rest} ({more})".lstrip()
    return Sentence(sentence.subjects, sentence.verb, rest)


def row_of(state: ProcessState, model: Model) -> list[str]:
    """Returns the state of a process as a row of text, for the table that has the same information as the cards.

    The columns are the name, the view, the delivered messages, the held-back messages, and any further facts.
    """
    inside, earlier = state.inside, state.deliveries - len(state.delivered)
    delivered = ", ".join((f"{earlier} earlier", *state.delivered) if earlier else state.delivered)
    if not (model.knows_packets or state.facts or state.is_flushing):  # as in most steps of a long run
        return [state.name, view_text(state, model), delivered, "", ""]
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
    return [state.name, view_text(state, model), delivered, "; ".join(waiting), "; ".join(more)]
