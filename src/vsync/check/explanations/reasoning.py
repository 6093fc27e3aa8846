"""Writes the argument for why certain events contradict a guarantee, with one function for each guarantee.

An argument says what must follow from the events ("..., so 3.1.1 must deliver it, too"), and then what happened
instead. It is derived from the events of the explanation, which need not be those that the checker named. If the events
do not have the expected shape, as in a trace with many errors, the checker's own sentence is used.

A guarantee need not have a function here. Without one, its argument consists of the last event and the checker's
sentence.

Spec: VSProperties.
"""

from collections.abc import Callable, Sequence
from itertools import combinations, pairwise, permutations
from typing import Final

from vsync.check.explanations.minimise import violation_by
from vsync.check.guarantees.failure_order import cycle_in
from vsync.check.wording import CALLED, Evidence, Move, at, first, listed, recorded_group
from vsync.traces.format import (
    CBCAST,
    Crashed,
    Delivered,
    Installed,
    Left,
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
)
from vsync.traces.groups import key_of

Argument = tuple[list[str], str]
"""An argument: a list of sentences about what must follow from the events, and one sentence about what happened
instead.
"""


def argument(evidence: Evidence) -> Argument:
    """Returns the argument for why the events in `evidence` violate their guarantee.

    The result is a list of sentences about what must follow from the events, and a sentence about what happened
    instead.
    """
    try:
        return _ARGUMENTS.get(evidence.violation.guarantee, _by_default)(evidence)
    except LookupError:
        return [], evidence.violation.sentence


def _by_default(evidence: Evidence) -> Argument:
    """Returns the argument for a guarantee that has no function of its own: the last event, and the checker's sentence.

    The events of the explanation are checked again, so that the checker's sentence mentions no other events.
    """
    original = evidence.violation
    events = evidence.record.only([event.line for event in evidence.events])
    violation = violation_by(events, original.guarantee, original.group) or original
    last = evidence.record.at_line[violation.line]
    return [f"The rule must still hold when {evidence.told(last)} {at(last)}"], violation.sentence


# ------------------------------------------------------------------------------------------------- membership


def _self_inclusion(evidence: Evidence) -> Argument:
    install = evidence.one(Installed)
    p, view = install.process, install.view
    return [f"{p} installs view {view.id} {at(install)}, so it must be a member of it"], (
        f"its members are {listed(view.members)}"
    )


def _local_monotonicity(evidence: Evidence) -> Argument:
    one, two = evidence.two(Installed)
    what = f"view {two.view.id}{' again' if one.view.id == two.view.id else ''}"
    return [f"{one.process} has installed view {one.view.id} {at(one)}, so its next must be a later one"], (
        f"it installs {what} {at(two)}"
    )


def _initial_view_event(evidence: Evidence) -> Argument:
    events: list[Multicasted | Delivered] = [*evidence.of(Multicasted), *evidence.of(Delivered)]
    event = next((e for e in events if e.line == evidence.violation.line), events[-1])
    does = "multicasts" if isinstance(event, Multicasted) else "delivers"
    change = evidence.record.last_view_change(event, evidence.violation.group)
    return [f"{event.process} {does} {event.message} {at(event)}, so it must be in a view then"], (
        f"it has left the group before {at(change)}" if change else "it has installed no view of the group yet"
    )


def _primary_component(evidence: Evidence) -> Argument:
    ends: list[ServiceEvent] = [*evidence.of(Crashed), *evidence.of(Left)]
    if (pair := _successive(evidence)) and (ends or not [*evidence.moves()]):
        return _no_survivor(evidence, *pair, ends)
    if len(evidence.of(Installed)) == 3:
        move = first(evidence.moves())
        passed = first(install for install in evidence.of(Installed) if install not in move)
        return [f"{_goes(move)}, so it must be a member of every view between them"], (
            f"{passed.process} installs view {passed.view.id} with the members {listed(passed.view.members)} "
            f"{at(passed)}"
        )
    one, two = evidence.two(Installed)
    if one.view.id == two.view.id:
        return [
            f"{one.process} installs view {one.view.id} with the members {listed(one.view.members)} {at(one)}, so "
            "everyone must install it with the same members"
        ], f"{two.process} installs it with the members {listed(two.view.members)} {at(two)}"
    one, two = sorted((one, two), key=lambda install: install.view.id)
    return [f"view {two.view.id} follows view {one.view.id}, so they must have a member in common"], (
        f"the members of view {one.view.id} are {listed(one.view.members)} {at(one)}, and those of view "
        f"{two.view.id} are {listed(two.view.members)} {at(two)}"
    )


def _successive(evidence: Evidence) -> Move | None:
    """Returns the installs of two views with consecutive numbers that share a member, or None if the evidence has
    none.
    """
    for one, two in permutations(evidence.of(Installed), 2):
        if two.view.id == one.view.id + 1 and not set(one.view.members).isdisjoint(two.view.members):
            return Move(one, two)
    return None


def _no_survivor(evidence: Evidence, source: Installed, target: Installed, ends: Sequence[ServiceEvent]) -> Argument:
    """Returns the argument that no member goes from the view of `source` to the view of `target`, although one must.

    `ends` are the crashes and leaves that keep the members from doing so.
    """
    both = [name for name in source.view.members if name in target.view.members]
    rejoined = [i for i in evidence.of(Installed) if i.view.id == target.view.id and i.process in both]
    done = [f"{e.process} {'crashes' if isinstance(e, Crashed) else 'leaves'} {at(e)}" for e in ends]
    done += [f"{i.process} comes to view {i.view.id} from no view {at(i)}" for i in rejoined]
    who = f"{both[0]} is" if len(both) == 1 else f"{listed(both)} are"
    return [
        f"{who} in view {source.view.id} {at(source)} and in view {target.view.id} {at(target)}, so "
        f"{'it' if len(both) == 1 else 'one of them'} must go from the first to the second"
    ], "; ".join(done)


def _agreement_on_successors(evidence: Evidence) -> Argument:
    if len(moves := [*evidence.moves()]) == 1:
        before, after = moves[0]
        entry = first(install for install in evidence.of(Installed) if install not in moves[0])
        return [
            f"{_goes(moves[0])}. {entry.process} is a member of view {before.view.id}, too, so it must come to view "
            f"{after.view.id} from there"
        ], f"it installs view {after.view.id} {at(entry)} without coming from view {before.view.id}"
    one, two = first(
        (one, two)
        for one, two in combinations(evidence.moves(), 2)
        if one.source.view.id == two.source.view.id and one.target.view.id != two.target.view.id
    )
    source, target = (install.view.id for install in one)
    return [f"{_goes(one)}, so every process that moves on from view {source} must go to view {target}"], _goes(two)


def _goes(move: Move) -> str:
    source, target = move
    return f"{source.process} goes from view {source.view.id} to view {target.view.id} {at(source, target)}"


def _rank_agreement(evidence: Evidence) -> Argument:
    one, two = evidence.two(Installed)
    return [
        f"{one.process} sees the members of view {one.view.id} in the order {listed(one.view.members)} {at(one)}, so "
        "everyone must see them in that order"
    ], f"{two.process} sees them in the order {listed(two.view.members)} {at(two)}"


def _rank_by_age(evidence: Evidence) -> Argument:
    one, two = sorted(evidence.two(Installed), key=lambda install: install.view.id)
    stay = [name for name in one.view.members if name in two.view.members]
    return [
        f"the members of view {one.view.id} are {listed(one.view.members)} {at(one)}, so view {two.view.id} must begin "
        f"with {listed(stay)}"
    ], f"its members are {listed(two.view.members)} {at(two)}"


def _state_at_join(evidence: Evidence) -> Argument:
    one, two = evidence.two(Stated)
    return [
        f"{one.process} has the state {one.state!r} in view {one.view} {at(one)}, so {two.process} must have the same "
        "state in that view"
    ], f"{two.process} has the state {two.state!r} {at(two)}"


def _transitional_set(evidence: Evidence) -> Argument:
    if any(install.came_with is not None for install in evidence.of(Installed)):
        raise LookupError("the checker's sentence says what the process is told")
    one, two = first(
        (one, two)
        for one in evidence.moves()
        for two in evidence.moves()
        if two.source.process in one.source.view.members
        and one.target.view.id == two.target.view.id
        and one.source.view.id != two.source.view.id
    )
    source, target, q = one.source.view.id, one.target.view.id, two.source.process
    return [
        _goes(one),
        f"{q} is a member of view {source}, too, and goes to view {target} as well {at(two.target)}, so it must "
        f"come from view {source}",
    ], f"{q} comes from view {two.source.view.id} {at(two.source)}"


# -------------------------------------------------------------------------------------------------- multicast


def _delivery_integrity(evidence: Evidence) -> Argument:
    multicasts = evidence.of(Multicasted)
    for delivery in evidence.of(Delivered):
        for sent in (e for e in multicasts if key_of(e) == key_of(delivery)):
            if sent.to and delivery.process not in sent.to and evidence.are_processes(sent.to):
                return [
                    f"{sent.process} multicasts {sent.message} to {listed(sent.to)} {at(sent)}, so no other process "
                    "may deliver it"
                ], f"{delivery.process} does {at(delivery)}"
    if not multicasts:
        delivery = evidence.one(Delivered)
        return [f"{delivery.process} delivers {delivery.message} {at(delivery)}, so somebody must have multicast it"], (
            "the trace has no multicast of it"
        )
    steps, start = [], multicasts[0]
    multicast = start
    for _ in multicasts:
        awaited = first(e for e in evidence.of(Delivered, multicast.process) if e.line < multicast.line)
        steps.append(
            f"{multicast.process} delivers {awaited.message} {at(awaited)} before it multicasts {multicast.message} "
            f"{at(multicast)}, so {awaited.message} must have been multicast before {multicast.message}"
        )
        multicast = evidence.multicast_of(awaited)
        if multicast is start:
            break
    return steps, "no message can have been multicast before itself"


def _no_duplication(evidence: Evidence) -> Argument:
    if len(evidence.of(Delivered)) == 2:
        one, two = evidence.of(Delivered)
        return [f"{one.process} delivers {one.message} {at(one)}, so it may not deliver it again"], (
            f"it does {at(two)}"
        )
    one_sent, again = evidence.two(Multicasted)
    return [f"{one_sent.process} multicasts {one_sent.message} {at(one_sent)}, so nobody may multicast it again"], (
        f"{again.process} does {at(again)}"
    )


def _sender_integrity(evidence: Evidence) -> Argument:
    delivery = evidence.one(Delivered)
    multicast = evidence.multicast_of(delivery)
    return [f"{multicast.message} is from {multicast.process}, which multicasts it {at(multicast)}"], (
        f"{delivery.process} is told that it is from {delivery.sender} {at(delivery)}"
    )


def _sending_view(evidence: Evidence) -> Argument:
    delivery = evidence.one(Delivered)
    multicast = evidence.multicast_of(delivery)
    view = evidence.number(multicast)
    if not view:
        raise LookupError("a multicast in no view has no sending view")
    return [
        f"{multicast.process} multicasts {multicast.message} in view {view} {at(multicast)}, so everyone must "
        f"deliver it in view {view}"
    ], _delivers_there(evidence, delivery)


def _same_view(evidence: Evidence) -> Argument:
    one, two = evidence.two(Delivered)
    return [_only_there(evidence, one)], _delivers_there(evidence, two)


def _only_there(evidence: Evidence, delivery: Delivered) -> str:
    view = evidence.number(delivery)
    return (
        f"{delivery.process} delivers {delivery.message} in view {view} {at(delivery)}, so everyone must deliver it in "
        f"view {view}"
    )


def _delivers_there(evidence: Evidence, delivery: Delivered) -> str:
    view = evidence.number(delivery)
    where = f"in view {view}" if view else "in no view"
    return f"{delivery.process} delivers it {where} {at(delivery)}"


def _virtual_synchrony(evidence: Evidence) -> Argument:
    delivery = evidence.one(Delivered)
    having = first(move for move in evidence.moves() if move.source.process == delivery.process)
    lacking = first(move for move in evidence.moves() if move.source.process != delivery.process)
    view, q, m = having.source.view.id, lacking.source.process, delivery.message
    return [
        _go_together((having, lacking)),
        f"{delivery.process} delivers {m} in view {view} {at(delivery)}, so {q} must deliver it in view {view}, too",
    ], f"{q} moves to view {lacking.target.view.id} {at(lacking.target)} without having delivered {m} in view {view}"


def _go_together(moves: Sequence[Move]) -> str:
    if len(moves) == 1:
        return _goes(moves[0])
    names = listed([source.process for source, _ in moves])
    source, target = moves[0]
    lines = "; ".join(f"lines {one.line} and {two.line}" for one, two in moves)
    return f"{names} go together from view {source.view.id} to view {target.view.id} ({lines})"


def _clean_failure(evidence: Evidence) -> Argument:
    delivery = evidence.one(Delivered)
    multicast = evidence.multicast_of(delivery)
    p, view = multicast.process, evidence.number(delivery)
    return [
        f"{p} multicasts {multicast.message} in view {evidence.number(multicast)} {at(multicast)} and is not a member "
        f"of view {view}, so {multicast.message} may not be delivered in view {view}"
    ], _delivers_there(evidence, delivery)


def _atomicity(evidence: Evidence) -> Argument:
    multicast = evidence.one(Multicasted)
    end = _view_exit(evidence)
    m, view = multicast.message, evidence.number(multicast)
    return [
        f"{multicast.process} multicasts {m} in view {view} {at(multicast)}, so it must deliver {m} before it leaves "
        "that view"
    ], f"it {_goes_without(end, m)}"


def _uniform_agreement(evidence: Evidence) -> Argument:
    delivery, end = evidence.one(Delivered), _view_exit(evidence)
    m, view = delivery.message, evidence.number(delivery)
    return [
        f"{delivery.process} delivers the uniform ABCAST {m} in view {view} {at(delivery)}, so each member of view "
        f"{view} must deliver {m} before it leaves that view"
    ], f"{end.process}, a member of view {view}, {_goes_without(end, m)}"


def _view_exit(evidence: Evidence) -> Installed | Left:
    """Returns the install or leave by which a process in the evidence leaves its first view.

    If several processes do so, the one that appears first in the evidence is chosen. Raises LookupError if none does.
    """
    changes = [
        [e for e in evidence.events if isinstance(e, Installed | Left) and e.process == p] for p in evidence.processes
    ]
    return first(own[1] for own in changes if len(own) > 1)


def _safe_indication(evidence: Evidence) -> Argument:
    safe = evidence.one(ToldSafe)
    if len(evidence.events) == 1:
        p, m = safe.process, safe.message
        return [f"{p} is in no view, so it may be told only of messages that it has multicast or delivered"], (
            f"it is told that {m} is stable {at(safe)}, and has done neither"
        )
    crashes = [*evidence.of(Crashed)]
    if crashes:
        q, view, m = crashes[-1].process, evidence.number(safe), safe.message
        return [
            f"{safe.process} is told that {m} is stable {at(safe)} in view {view}, so {q}, a member of that view, must "
            f"have delivered {m}"
        ], f"it {_goes_without(crashes[-1], m)}"
    end = _view_exit(evidence)
    events: list[Delivered | Multicasted] = [*evidence.of(Delivered), *evidence.of(Multicasted)]
    shown = first(events)
    does = "delivers" if isinstance(shown, Delivered) else "multicasts"
    m, view = safe.message, evidence.number(shown)
    return [
        f"{safe.process} is told that {m} is stable {at(safe)}, and {shown.process} {does} {m} in "
        f"view {view} {at(shown)}, so each member of view {view} must deliver {m} before it leaves that view"
    ], f"{end.process}, a member of view {view}, {_goes_without(end, m)}"


def _goes_without(end: ServiceEvent, message: str) -> str:
    """Returns a phrase such as "crashes (line 9) without having delivered m".

    `end` is the install, leave or crash by which the process leaves its view.
    """
    match end:
        case Installed():
            how = f"moves to view {end.view.id}"
        case Left():
            how = "leaves the group"
        case _:
            how = "crashes"
    return f"{how} {at(end)} without having delivered {message}"


def _clean_failure_across_groups(evidence: Evidence) -> Argument:
    crash, delivery = evidence.one(Crashed), evidence.one(Delivered)
    p, q, multicast = delivery.process, crash.process, evidence.multicast_of(delivery)
    install = first(each for each in evidence.of(Installed, p) if q not in each.view.members)
    return [
        f"{q} crashes {at(crash)}, and {p} sees that failure when it installs view {install.view.id} {at(install)}",
        f"{q} has multicast {multicast.message} {at(multicast)}, so {p} may not deliver it from then on",
    ], f"{p} delivers {delivery.message} {at(delivery)}"


def _failure_order(evidence: Evidence) -> Argument:
    last, *steps = cycle_in(evidence.events)
    return [*map(str, steps), f"So all must see the failure of {last.second} before that of {last.first}"], str(last)


# ------------------------------------------------------------------------------------------------------ order


def _fifo(evidence: Evidence) -> Argument:
    late, early = _deliveries_of_receiver(evidence)
    one, two = evidence.multicast_of(late), evidence.multicast_of(early)
    return [
        f"{one.process} multicasts {one.message} {at(one)} before {two.message} {at(two)}, so {late.process} must "
        "deliver them in that order"
    ], _delivers_before(early, late)


def _deliveries_of_receiver(evidence: Evidence) -> tuple[Delivered, Delivered]:
    """Returns the two deliveries that one process makes in the wrong order: first the late one, then the early one."""
    pairs = [(late, early) for p in evidence.processes for early, late in pairwise(evidence.of(Delivered, p))]
    return first(sorted(pairs, key=lambda pair: -pair[0].line))


def _delivers_before(one: Delivered, two: Delivered) -> str:
    """Returns a phrase such as "p delivers a (line 3) before b (line 5)".

    If both messages have the same name, their groups are added.
    """
    is_ambiguous = one.message == two.message
    names = [f"{d.message} of group {recorded_group(d)}" if is_ambiguous else d.message for d in (one, two)]
    return f"{one.process} delivers {names[0]} {at(one)} before {names[1]} {at(two)}"


def _causal(evidence: Evidence) -> Argument:
    late, early = _deliveries_of_receiver(evidence)
    steps = _chain(evidence, evidence.multicast_of(late))
    return [*steps, f"So {late.process} must deliver {late.message} before {early.message}"], (
        _delivers_before(early, late)
    )


def _chain(evidence: Evidence, cause: Multicasted) -> list[str]:
    """Returns one sentence for each link in the causal chain that starts at the multicast `cause`.

    Each sentence says why one message may have caused the next.
    """
    steps = []
    for _ in evidence.events:
        follower, seen = _next_of_chain(evidence, cause)
        if follower is None:
            break
        how = f"delivers {cause.message} {at(seen)}" if seen else f"multicasts {cause.message} {at(cause)}"
        steps.append(
            f"{follower.process} {how} before it multicasts {follower.message} {at(follower)}, so {cause.message} may "
            f"have caused {follower.message}"
        )
        cause = follower
    return steps


def _next_of_chain(evidence: Evidence, cause: Multicasted) -> tuple[Multicasted | None, Delivered | None]:
    """Returns the next multicast in the causal chain after `cause`, and the delivery that links the two.

    The delivery is None if the only link is that both have the same sender. Both results are None at the end of the
    chain.
    """
    for multicast in evidence.of(Multicasted):
        before = evidence.events[: evidence.events.index(multicast)]
        if multicast is cause:
            continue
        for event in before:
            if isinstance(event, Delivered) and key_of(event) == key_of(cause) and event.process == multicast.process:
                return multicast, event
        if multicast.process == cause.process and cause in before:
            return multicast, None
    return None, None


def _reliable_fifo(evidence: Evidence) -> Argument:
    one, two = evidence.two(Multicasted)
    view = evidence.number(one)
    return [
        f"{one.process} multicasts {one.message} {at(one)} before {two.message} {at(two)} in view {view}, so a process "
        f"that delivers {two.message} must deliver {one.message}, too"
    ], _done_without(evidence, one, two)


def _reliable_causal(evidence: Evidence) -> Argument:
    multicasts = evidence.of(Multicasted)
    cause, effect = multicasts[0], multicasts[-1]
    steps = _chain(evidence, cause)
    return [*steps, f"So a process that delivers {effect.message} must deliver {cause.message}, too"], (
        _done_without(evidence, cause, effect)
    )


def _done_without(evidence: Evidence, cause: Multicasted, effect: Multicasted) -> str:
    """Returns a phrase that says that a process delivers `effect`, and leaves the view without having delivered
    `cause`.
    """
    delivery = [e for e in evidence.of(Delivered) if key_of(e) == key_of(effect)][-1]
    ends = [e for e in evidence.events if isinstance(e, Installed | Left | Crashed) and e.process == delivery.process]
    return f"{delivery.process} delivers {effect.message} {at(delivery)} and {_goes_without(ends[-1], cause.message)}"


# ------------------------------------------------------------------------------------------------ total order


def _weak_total_order(evidence: Evidence) -> Argument:
    steps, however = _one_order(evidence)
    return [_go_together([*evidence.moves()]), *steps], however


def _abcast_order(evidence: Evidence) -> Argument:
    steps, however = _one_order(evidence)
    changes = {e.process: e for e in evidence.events if isinstance(e, Installed | Left)}
    return [
        f"{listed([*changes])} move to another view after these deliveries {at(*changes.values())}",
        *steps,
    ], however


def _one_order(evidence: Evidence) -> Argument:
    """Returns the argument for deliveries that fit no single order, because they form a cycle.

    Each process contributes two deliveries to the cycle. The pair that comes last in the file is presented as the
    contradiction.
    """
    pairs = [pair for p in evidence.processes for pair in pairwise(evidence.of(Delivered, p))]
    pairs.sort(key=lambda pair: pair[1].line)
    cycle = pairs[-1:]
    for _ in pairs[:-1]:  # the cycle grows backwards, by a pair that ends with the message at its start
        start, _ = cycle[0]
        cycle.insert(0, first((a, b) for a, b in pairs if key_of(b) == key_of(start) and (a, b) not in cycle))
    steps = [_delivers_before(one, two) for one, two in cycle[:-1]]
    one, two = cycle[-1]
    if len(steps) == 1:
        return [f"{steps[0]}, so {one.process} must keep to that order"], _delivers_before(one, two)
    return [*steps, f"So everyone must deliver {two.message} before {one.message}"], _delivers_before(one, two)


def _differing_predecessors(evidence: Evidence) -> Argument:
    """Returns the argument for Reliable Total Order and GBCAST Order."""
    deliveries = evidence.of(Delivered)
    if len(deliveries) == 2 and key_of(deliveries[0]) != key_of(deliveries[1]):
        a, b = deliveries
        return [
            f"In view {evidence.number(a)}, {a.process} delivers {a.message} {at(a)} before {b.message} or without "
            f"it, so everyone must deliver {a.message} before {b.message}"
        ], f"{b.process} delivers {b.message} {at(b)} without having delivered {a.message}"
    one, two = first((d, e) for d, e in combinations(deliveries, 2) if key_of(d) == key_of(e))
    odd = [d for d in deliveries if d not in (one, two)]
    if not odd:
        return [_only_there(evidence, one)], _delivers_there(evidence, two)
    other = odd[0]
    having, lacking = (one, two) if other.process == one.process else (two, one)
    q, m = lacking.process, other.message
    called = CALLED[next((each.primitive for each in evidence.of(Multicasted) if key_of(each) == key_of(one)), CBCAST)]
    return [
        f"In view {evidence.number(having)}, {having.process} delivers {m} {at(other)} before "
        f"{called}{having.message} {at(having)}, so {q} must deliver {m} before {having.message}, too"
    ], f"{q} delivers {having.message} in that view {at(lacking)} without having delivered {m} in it"


_ARGUMENTS: Final[dict[str, Callable[[Evidence], Argument]]] = {
    "SelfInclusion": _self_inclusion,
    "LocalMonotonicity": _local_monotonicity,
    "InitialViewEvent": _initial_view_event,
    "PrimaryComponentMembership": _primary_component,
    "AgreementOnSuccessors": _agreement_on_successors,
    "RankAgreement": _rank_agreement,
    "RankByAge": _rank_by_age,
    "StateAtJoin": _state_at_join,
    "DeliveryIntegrity": _delivery_integrity,
    "NoDuplication": _no_duplication,
    "SenderIntegrity": _sender_integrity,
    "SendingViewDelivery": _sending_view,
    "SameViewDelivery": _same_view,
    "VirtualSynchrony": _virtual_synchrony,
    "TransitionalSet": _transitional_set,
    "CleanFailure": _clean_failure,
    "Atomicity": _atomicity,
    "UniformAgreement": _uniform_agreement,
    "SafeIndication": _safe_indication,
    "FIFO": _fifo,
    "ReliableFIFO": _reliable_fifo,
    "Causal": _causal,
    "CausalAcrossPrimitives": _causal,
    "ReliableCausal": _reliable_causal,
    "WeakTotalOrder": _weak_total_order,
    "ABCASTOrder": _abcast_order,
    "StrongTotalOrder": _one_order,
    "ReliableTotalOrder": _differing_predecessors,
    "GBCASTOrder": _differing_predecessors,
    "FailureOrder": _failure_order,
    "CleanFailureAcrossGroups": _clean_failure_across_groups,
}
