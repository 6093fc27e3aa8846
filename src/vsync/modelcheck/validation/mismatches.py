"""Explains in English which message a process has missed, got twice, or got with changed contents.

TraceContents and Boundary compare digests and queues, so their false conditions alone tell a reader little. The
sentence is built from the rejected step, and from the queues in TLC's state before that step. If these show nothing
wrong, as when an edited specification rejects the step, there is no sentence. The sentence never affects the verdict.

Spec: TraceContents, Boundary.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import islice
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.tla.values import Value, read_value
from vsync.modelcheck.tlc.facts import Obstacle
from vsync.modelcheck.validation.recorded.groups import NO_VARIABLES
from vsync.modelcheck.validation.recorded.numbering import with_names
from vsync.modelcheck.validation.recorded.writing import Steps

#: By Trace module, the variables that the sentences need.
QUEUES: Final = {"TraceContents": ("replies", "released", "followed"), "TraceSystem": ("boundary",)}
_RELEASING: Final = ("Release", "Deliver", "DeliverReply")


def in_words(steps: Steps, index: int, obstacle: Obstacle) -> str:
    """Returns a sentence that says what a process has wrongly received in the rejected step at `index`.

    `obstacle` is the step's false condition. The result is empty if that condition is not about what a process
    receives, or if no simple explanation is found.
    """
    with suppress(InputError, LookupError, TypeError):  # an edited Trace module may have other queues
        if obstacle.module == "TraceContents":
            state = {name: read_value(text) for name, text in obstacle.state.items()}
            return _of_contents(steps, index, state)
        if obstacle.module == "Boundary":
            return with_names(_of_boundary(steps.steps[index][1], obstacle), steps.names)
    return ""


def _skipped(process: str, got: str, missing: Sequence[str]) -> str:
    more = f", and {len(missing) - 1} more" if missing[1:] else ""
    return f"{process} gets {got}, but has skipped {missing[0]}{more}."


def _unexpected(process: str, got: str) -> str:
    return f"{process} gets {got}, but that is not due: it comes twice or too early, or was never sent."


# -- TraceContents ---------------------------------------------------------------------------------


def _of_contents(steps: Steps, index: int, state: Mapping[str, Value]) -> str:
    step, process, subject = read_value(steps.steps[index][1]), steps.process, steps.subjects[index]
    match step["action"]:
        case "Deliver" if step["sent"] == "nothing":
            return _unexpected(process, subject)
        case "Deliver" if step["got"]["digest"] != step["sent"]:
            return _changed(process, subject)
        case "DeliverReply":
            return _of_reply(steps, index, step, state)
        case "Join" if step["got"] != step["sent"]:
            return f"{process} joins with another configuration than the group has in {subject}."
        case "Join":
            return _of_hand_over(steps, index, step["view"], state)
        case "Hand":
            return _of_hand_over(steps, index, step["got"], state)
        case "CatchUp":
            owed = [name for event, name in _released(steps, index, state) if _is_owed(event, state)]
            return f"{process} never gets {owed[0]}: its node has dropped it." if owed else ""
        case "SaveState" | "LoadState" if step["got"] != step["sent"]:
            receiver = process if step["action"] == "LoadState" else f"The node of {process}"
            has_same_bytes = step["got"]["digest"] == step["sent"]["digest"]
            how = "split into other chunks" if has_same_bytes else "with other bytes"
            return f"{receiver} gets {subject} {how} than its donor has saved."
    return ""


def _of_reply(steps: Steps, index: int, step: Value, state: Mapping[str, Value]) -> str:
    """Explains a rejected delivery of a direct reply: the reply skips an earlier one, is repeated, or was changed.

    The result is empty if the sender's replies in flight show nothing wrong.
    """
    in_flight = [reply for reply in state["replies"] if reply["sender"] == step["sender"]]
    earlier = (read_value(text) for _, text in islice(steps.steps, index) if '"CallReply"' in text)
    sent = [each["reply"]["digest"] for each in earlier if each["reply"]["sender"] == step["sender"]]
    names = [f"direct reply {number} of {step['sender']}" for number in range(1, len(sent) + 1)]
    first, got = len(sent) - len(in_flight), step["got"]["digest"]
    owed = [place for place, reply in enumerate(in_flight, start=first) if not reply["mayBeLost"]]
    if got in sent[first:]:
        own = sent.index(got, first)
        missing = [names[place] for place in owed if place < own]
        return _skipped(steps.process, names[own], missing) if missing else ""
    if got in sent:
        return f"{steps.process} gets {names[sent.index(got)]} again, or after a later one."
    if in_flight:
        return _changed(steps.process, names[min(owed, default=first)])
    return _unexpected(steps.process, steps.subjects[index])


def _of_hand_over(steps: Steps, index: int, got: Value, state: Mapping[str, Value]) -> str:
    """Explains why a node should not have passed the event `got` to its process.

    The event is compared with the events that the site has released for the process, which must be passed on in order.
    The result is empty if that shows nothing wrong.
    """
    owed: list[tuple[Value, str]] = []
    for event, name in _released(steps, index, state):
        if event == got:
            return _skipped(steps.process, name, [each for _, each in owed]) if owed else ""
        if _is_owed(event, state):
            owed.append((event, name))
    for event, name in reversed(_ever_released(steps, index)):
        if event == got:
            return f"{steps.process} gets {name} again, or after a later event."
    if not owed:
        return _unexpected(steps.process, steps.subjects[index])
    event, name = owed[0]
    if (event["what"], event["group"]) == (got["what"], got["group"]):
        return _changed(steps.process, name)
    return f"{steps.process} gets {steps.subjects[index]} in place of {name}."


def _ever_released(steps: Steps, index: int) -> list[tuple[Value, str]]:
    """Returns all events that the site has released to the process before the step at `index`, with descriptions."""
    earlier = zip((read_value(text) for _, text in islice(steps.steps, index)), steps.subjects, strict=False)
    return [(step["got"], name) for step, name in earlier if step["action"] in _RELEASING]


def _released(steps: Steps, index: int, state: Mapping[str, Value]) -> list[tuple[Value, str]]:
    """Returns the events that the site has released, but the node has not yet passed to the process, with descriptions.

    TLC's queue in `state` has no descriptions. But it always consists of the latest events, so its length identifies
    them.
    """
    events = _ever_released(steps, index)
    return events[len(events) - len(state["released"]) :]


def _is_owed(event: Value, state: Mapping[str, Value]) -> bool:
    """Returns whether a node must pass `event` on to its process.

    The node may drop the event only if it belongs to a group that the process does not follow.

    Spec: TraceContents!IsOwed.
    """
    return not event["group"] or event["group"] in state["followed"]


def _changed(process: str, got: str) -> str:
    return f"{process} gets {got}, but it was changed on the way."


# -- Boundary --------------------------------------------------------------------------------------


def _of_boundary(text: str, obstacle: Obstacle) -> str:
    queues = read_value(obstacle.state["boundary"])
    line = read_value(text.replace(NO_VARIABLES, "<<>>"))
    step = line["step"]
    match step["action"]:
        case "Boundary!Tell":
            process, told, due = str(step["p"]), step["told"], queues[step["p"]]["due"]
            if not due or told in queues[step["p"]]["held"]:
                return _unexpected(process, _notice(told))
            if told not in due:
                return f"{process} gets {_notice(told)} in place of {_notice(due[0])}."
            missing = [*map(_notice, due[: due.index(told)])]
            return _skipped(process, _notice(told), missing) if missing else ""
        case "Boundary!EndInput" | "Boundary!EndProcess" if obstacle.text == "Overdue(p) = <<>>":
            process = {term.text: term.value for term in obstacle.terms}["p"]
            overdue = read_value(obstacle.sides[0].value)
            return f"{process} does not get {_notice(overdue[0])}, which is due by this line."
        case "Groups!Multicast":
            return _of_batch(step, queues)
    return ""


def _of_batch(step: Value, queues: Value) -> str:
    """Explains how a batch of multicasts that a site sends differs from what its processes have asked for.

    The result is empty if there is no difference.
    """
    for (process, number), body in zip(step["ids"], step["bodies"], strict=False):
        own = queues[process]
        if not own["recorded"]:
            continue
        sends, place = f"The site sends message {process}:{number}", number - own["sent"] - 1
        if place not in range(len(own["asked"])):
            return f"{sends}, which the process has not asked for."
        asked = own["asked"][place]
        if (asked["kind"], asked["to"]) != (step["kind"], step["to"]):
            return f"{sends} as {_envelope(step)}, but the process has asked for {_envelope(asked)}."
        if asked["body"] != body:
            return f"{sends} with another body than the process has given it."
    return ""


def _envelope(multicast: Value) -> str:
    return f"{multicast['kind']} to {', '.join(map(str, sorted(multicast['to'])))}"


def _notice(notice: Value) -> str:
    """Describes in English a Boundary!Notice, which is an event that a site passes to one of its processes."""
    what = notice["what"]
    match notice["event"]:
        case "deliver":
            sender, number = what["message"]
            return f"message {sender}:{number}" + (f" as if from {what['sender']}" if what["sender"] != sender else "")
        case "multicast":
            sender, number = what["message"]
            return f"the event that {sender}:{number} is sent as {_envelope(what)}"
        case "install":
            return f"view {what['id']} of {notice['group']} ({', '.join(map(str, what['members']))})"
        case "leave":
            return f"the end of its membership of {notice['group']}"
        case "is configured":
            return f"a setting of {what['of']} in view {what['view']} (digest {what['digest']})"
    return f"the return of flush (ticket {what['ticket']})"
