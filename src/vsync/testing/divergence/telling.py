"""Finds the cause of a ``ReplicasDiffer`` among the numbered steps of its run, and says what may be wrong."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import permutations
from typing import Final

from vsync.check.narration import listed
from vsync.check.narration.steps import ToldStep
from vsync.testing.divergence.locating import crossings, numbered
from vsync.testing.journal_steps import Sent, note_on, printable
from vsync.testing.service_states import name_of
from vsync.testing.states import Cause, Read, ReplicasDiffer
from vsync.tools.request_text import CHARACTERS_MAX, body_text, envelope_in
from vsync.tools.rpc.envelopes import Ask
from vsync.traces.format import Divergence
from vsync.types import Address

CROSSED: Final = "Concurrent messages have one order only if all are ABCASTs, or one is a GBCAST."
HIDDEN_INPUTS: Final = "on the time, on chance, on the member at which it runs, or on data that is not saved."
NOT_DETERMINISTIC: Final = f"Look at the code that handles it. It may depend {HIDDEN_INPUTS}"
QUERY: Final = "If a message is meant only to read, check that its handler does not change the state by accident."
NOT_COPIED: Final = "Check that load() or restore() brings back all that was saved, and replaces what was there."
LATE_WRITE: Final = "a handler leaves its write to another task, which makes it after an await"
EARLY_WRITE: Final = "a sender applies its own update early"
ONLY_ORDER: Final = "The states have the same values in another order. If that means nothing, sort them when you save."


def divergence_of(error: BaseException, steps: Sequence[ToldStep], *, with_values: bool = False) -> Divergence | None:
    """Return the first divergence, if the error is that replicas differ.

    It has bodies only if the steps do, and parts of the states only ``with_values``.
    """
    cause = error._cause if isinstance(error, ReplicasDiffer) else None
    if cause is None:
        return None
    both = listed(sorted(map(name_of, cause.members)))
    messages = _update(cause, steps) if cause.update else _messages(cause.reads, cause, steps)
    places = [step for deliveries in messages for step in deliveries]
    if cause.joiner:
        sentence = f"{name_of(cause.joiner)} joins, and then has another state than the others."
        places = [step for step in _views(cause.joiner, cause.group, steps) if step.source.view[1] > cause.view][:1]
        advice = [] if cause.is_only_order else [NOT_COPIED]
    elif cause.have_crossed:
        sentence, advice = f"{both} deliver these messages in different orders.", [CROSSED, _remedy(places), QUERY]
    elif places and (partners := _messages(cause.partners, cause, steps)):
        sentence, advice = f"{both} deliver these messages in different orders.", [CROSSED, _remedy(places)]
        messages.append(partners[0])
        culprit = _numbers(messages[:1])
        advice.append(f"It is {culprit} that changes what differs. {QUERY}")
        advice.append(f"If their order cannot matter, the effect of {culprit} may depend {HIDDEN_INPUTS}")
        for other, *_ in partners[1:]:
            advice.append(f"Less likely, it depends on step {other.number}, which also crossed: {blamed_text(other)}")
    elif cause.reads or cause.update:
        sentence = f"{both} deliver the same message, with different {'results' if cause.update else 'effects'}."
        advice = [NOT_DETERMINISTIC, *_late_join(cause, places, steps)]
        if places and not cause.changed_between and (crossed := _last_crossing(cause, places, steps)):
            advice.append(f"Or it depends on the last two messages that have crossed, those of {_numbers(crossed)}.")
            messages += crossed
    else:
        sentence, advice = f"{both} read the same event, with different effects.", [NOT_DETERMINISTIC]
        views = (step for member in cause.members for step in _views(member, cause.group, steps))
        places = [step for step in views if cause.event == f"installs view {step.source.view[1]}"]
    if cause.changed_between:
        advice = advice if cause.have_crossed else []
        ways = f"{LATE_WRITE}, or {EARLY_WRITE}" if _has_changer_sent(cause, steps) else LATE_WRITE
        advice.append(
            f"At {listed(sorted(cause.changed_between))}, the state changes between two events, as when {ways}. "
            "Change it only where an event is read, before you ask for the next."
        )
    elif not (cause.shows_changes_between or cause.have_crossed or cause.is_only_order or cause.update):
        advice.append(f"Or the state changes between two events, as when {LATE_WRITE}.")
    if cause.is_only_order:
        advice.append(ONLY_ORDER)
    shown = [*places, *(step for deliveries in messages for step in (*_call_of(deliveries, steps), *deliveries))]
    return Divergence(
        sentence=sentence,
        steps=sorted({step.number or 0: blamed_text(step) for step in shown}.items()),
        advice=[*_values(cause), *advice] if with_values else advice,
        step=max((step.number or 0 for step in places), default=0),
    )


def blamed_text(step: ToldStep) -> str:
    """Return a step as a divergence lists it."""
    return printable(step.sentences[0].text) + note_on(step)


def _values(cause: Cause) -> Iterator[str]:
    one, other = map(name_of, cause.members)
    for field in cause.fields:
        name, left, right = (text[:CHARACTERS_MAX] + "..." * (len(text) > CHARACTERS_MAX) for text in field)
        yield f"Afterwards, {name} is {left} at {one}, but {right} at {other}."


def _numbers(messages: Sequence[Sequence[ToldStep]]) -> str:
    return listed([f"step {deliveries[0].number}" for deliveries in messages])


def _remedy(deliveries: Sequence[ToldStep]) -> str:
    if any(envelope_in(step.source.message.body) for step in deliveries):
        return 'Choose "abcast" where the item or the entry is declared or called, or make the updates commute.'
    return "Send them with abcast, or make their updates commute."


def _has_changer_sent(cause: Cause, steps: Sequence[ToldStep]) -> bool:
    """Whether a member whose state changes between events has sent anything to the group."""
    calls = (step.source for step in steps if step.source.kind == "call" and step.source.process in cause.members)
    return any(name_of(call.process) in cause.changed_between and cause.group in call.message.groups for call in calls)


def _late_join(cause: Cause, places: Sequence[ToldStep], steps: Sequence[ToldStep]) -> Iterator[str]:
    """Yield a hint if one member has delivered messages of the group that the other knows only by state transfer."""
    group = places[0].source.message.groups[0] if places else cause.group
    for newer, older in permutations(cause.members):
        joined = next((step.number for step in _views(newer, group, steps)), 0)
        if any(group in step.source.message.groups for step in _delivered_at(older, steps[:joined])):
            yield f"{name_of(newer)} has joined only in step {joined}, so it lacks any field that is not saved."


def _views(member: Address, group: str, steps: Sequence[ToldStep]) -> Iterator[ToldStep]:
    """Yield the steps in which a member installs a view of a group."""
    return (step for step in steps if step.source.process == member and step.source.view[0] == group)


def _delivered_at(member: Address, steps: Sequence[ToldStep]) -> list[ToldStep]:
    return [step for step in steps if step.source.process == member and step.source.is_delivery]


def _messages(reads: Sequence[Read], cause: Cause, steps: Sequence[ToldStep]) -> list[list[ToldStep]]:
    """Return each message as its deliveries. One that the tools send for themselves has no steps, and is left out."""
    return [*filter(None, ([*_deliveries(read, cause, steps)] for read in reads))]


def _deliveries(read: Read, cause: Cause, steps: Sequence[ToldStep]) -> Iterator[ToldStep]:
    """Yield the delivery of a message at each of the two members."""
    for member in cause.members:
        views = [step for step in _views(member, cause.group, steps) if step.source.view[1] == cause.view]
        copies = []
        for step in _delivered_at(member, steps[views[-1].number :]) if views else ():
            sent: Sent = step.source.message
            if sent.sender == read.sender and cause.group in sent.groups and body_text(sent.body) == read.text:
                copies.append(step)
        yield from copies[read.copy - 1 : read.copy]


def _update(cause: Cause, steps: Sequence[ToldStep]) -> list[list[ToldStep]]:
    """Return the deliveries of the update that has had different results, if the steps have them."""

    def is_update(sent: Sent) -> bool:
        ask = envelope_in(sent.body)
        return isinstance(ask, Ask) and (sent.sender, ask.number) == cause.update

    found = [step for each in cause.members for step in _delivered_at(each, steps) if is_update(step.source.message)]
    return [found] if found else []


def _call_of(deliveries: Sequence[ToldStep], steps: Sequence[ToldStep]) -> list[ToldStep]:
    """Return the step that has sent a message, if there is one. Of equal messages, the last before its delivery."""
    sent: Sent = deliveries[0].source.message
    earlier = steps[: min(step.number or 0 for step in deliveries)]
    calls = [step for step in earlier if step.source.kind == "call" and step.source.process == sent.sender]
    return [step for step in calls if step.source.message.body == sent.body][-1:]


def _last_crossing(cause: Cause, places: Sequence[ToldStep], steps: Sequence[ToldStep]) -> list[list[ToldStep]]:
    """Return the deliveries of the last two messages that have crossed, in any group, up to the one in these steps."""
    # Equal messages are told apart by counting, which has to begin where both members have the same view.
    views = [{s.source.view: s.number for s in steps if s.source.process == each} for each in cause.members]
    common = next((view for view in views[0] if view[1] and view in views[1]), None)
    if common is None:
        return []
    orders = []
    for member, numbers in zip(cause.members, views, strict=True):
        deliveries = _delivered_at(member, steps[numbers[common] :])
        keys = numbered([(step.source.message.sender, step.source.message.body) for step in deliveries])
        orders.append(dict(zip(keys, deliveries, strict=True)))
    one, other = orders
    last: list[list[ToldStep]] = []
    for pair in crossings([*one], [*other]):
        if (one[pair[0]].number or 0) <= (places[0].number or 0):
            last = [[one[key], other[key]] for key in pair]
    return last
