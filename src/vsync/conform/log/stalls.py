"""Describes a log without progress: what was expected, what became of the requests, and the likely cause."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from vsync.conform.log.events import Event, listed
from vsync.conform.log.run import LogRun
from vsync.conform.stalls import ROWS_MAX, Activity, end_of_faults, labelled, some

_ACKNOWLEDGED = "acknowledged"
_ONLY_APPLIED = "applied, but not acknowledged"


def stall_of_log(run: LogRun) -> Iterator[str]:
    """Yield the lines of the report on a log that has made no progress.

    The caller must first remove the events and steps of the extra wait after the timeout (the overtime) from the run.
    """
    assert run.stall is not None
    members = run.members()
    activities = {node: Activity(run, node) for node in members}
    proposals, reads = _fates(run, "propose"), _fates(run, "read")
    yield end_of_faults(run)
    read = " Then one of them had to answer a read." if "read" in run.features else ""
    yield (
        f"Expected: {', '.join(members)} are running, and are enough for a majority. One of them had to acknowledge "
        f"a new proposal (ok), and each had to apply it (apply).{read}"
    )
    for change in (each for each in run.requests.values() if each.member and not each.answer):
        verb = change.kind.removesuffix("_node")
        yield (
            f"{change.node} was asked to {verb} {change.member} at {run.steps[change.step].at_ms} ms, and has not "
            "answered. All nodes run, so there is a majority whether or not that has taken effect."
        )
    yield ""
    yield f"What each of them did while the clients tried, from {run.waited_from_ms} ms to {run.stall.ended_ms} ms:"
    for node in members:
        yield node
        yield from labelled("proposals", _summary(proposals.get(node, {})))
        if reads:
            yield from labelled("reads", _summary(reads.get(node, {})))
        yield from labelled("applied", [_applied(run.events, node)])
        yield from activities[node].rows()
    yield ""
    fates = {fate for of_node in proposals.values() for fate in of_node}
    yield _causes(run, activities, fates, has_reads=bool(reads))


def _fates(run: LogRun, kind: str) -> dict[str, dict[str, list[str]]]:
    """Return the requests of one kind that were made while the log was stuck, grouped by node and by outcome."""
    assert run.stall is not None
    events = run.events[run.stall.first_event :]
    answers = {each["id"]: each for each in events if each["log"] in ("ok", "refused")}
    applied = {each["entry"] for each in events if each["log"] == "apply"}
    fates: dict[str, dict[str, list[str]]] = {}
    for name in (each["id"] for each in events if each["log"] == kind):
        request = run.requests[name]
        if name in answers:
            fate = _answer(answers[name])
        elif name in applied:
            fate = _ONLY_APPLIED
        elif run.steps[request.step].moments or run.settings.real_time:
            fate = "not answered, so the outcome is unknown"
        else:
            fate = "ignored: not answered, and nothing was sent or stored in that step"
        fates.setdefault(request.node, {}).setdefault(fate, []).append(name)
    return fates


def _answer(event: Event) -> str:
    if event["log"] == "ok":
        return _ACKNOWLEDGED
    if "reason" in event:
        return f'refused with the reason "{event["reason"]}"'
    return 'refused without a "reason"'


def _summary(fates: Mapping[str, Sequence[str]]) -> Iterator[str]:
    if not fates:
        yield "got none"
    commonest_first = sorted(fates.items(), key=lambda each: -len(each[1]))
    for fate, names in commonest_first[:ROWS_MAX]:
        yield f"{len(names)} {fate} ({some(names)})"
    if others := commonest_first[ROWS_MAX:]:
        yield f"and {sum(len(names) for _, names in others)} others"


def _applied(events: Sequence[Event], node: str) -> str:
    entries: list[str] = []
    since = "since it started"
    for each in events:
        if each["process"] != node or each["log"] not in ("apply", "snapshot", "restart"):
            continue
        after = [*entries, each["entry"]] if each["log"] == "apply" else [*each.get("entries", ())]
        if after != entries:
            entries, since = after, f"since {each['at_ms']} ms"
    return f"{listed(entries)}, unchanged {since}"


def _causes(run: LogRun, activities: Mapping[str, Activity], fates: set[str], *, has_reads: bool) -> str:
    """Return a paragraph that suggests why the log made no progress.

    The symptoms are tested in order, beginning with the most specific, and the first that matches selects the text.
    """
    is_acknowledged = _ACKNOWLEDGED in fates
    without_timer = [node for node, activity in activities.items() if not activity.timers]
    if has_reads:
        return (
            "Proposals work, but reads do not. Usual causes: the adapter declares the feature read, but does not "
            "answer with ok and the entries, or the library waits for a confirmation that it never asks for again."
        )
    if is_acknowledged and not any(each["log"] == "apply" for each in run.events):
        return (
            "No node has ever written apply. Usual cause: the adapter does not report what the library passes to the "
            "state machine. It must do so at every node."
        )
    if not is_acknowledged and _ONLY_APPLIED in fates:
        return (
            "Proposals are applied, but none is acknowledged. Usual cause: the adapter does not write ok, or not at "
            "the node that got the proposal. If the library has no callback for that, write ok after each apply."
        )
    if without_timer and not run.settings.real_time:
        return (
            f"No timer is set at {', '.join(without_timer)}. Such a node acts only when it gets an input, so it will "
            "not repeat a failed election or a lost packet. Usual causes: the adapter does not set its timer again "
            "(each fires only once), or the library has cancelled its election timeout and not restarted it."
        )
    if not any(activity.last_packet for activity in activities.values()):
        return (
            "No node has ever sent a packet. Usual causes: the adapter does not start or tick the library, or does "
            "not tell it its peers, or the library's timeouts are far longer than --patience."
        )
    if is_acknowledged:
        return (
            "The cluster commits, but leaves a node behind. Usual causes: the leader does not send lost entries or a "
            "lost snapshot again, the node rejects what it is sent, or its adapter does not write apply or snapshot."
        )
    return (
        "Usual causes: if the nodes keep asking for votes, no candidate can win, and the replies say why; if one node "
        "sends heartbeats, it leads but cannot commit, or the adapter does not pass it the proposals."
    )
