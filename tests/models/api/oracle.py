"""What the manual promises to programs, as checks of their `History`.

A concurrent system has many right outcomes, so the oracle does not predict one. It compares what the programs have
read with each other, and with what they asked for. Safety is checked after every rule. Whether something is missing,
or a refusal had a cause, can be told only at rest, when all have caught up.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from itertools import combinations, pairwise

import vsync
from vsync import Configured
from vsync.effects import ProcessFailed, ProcessJoined, ProcessLeft, SiteFailed

from .history import INBOX, NEVER, Multicast
from .program import SECRET

BODY_BYTES_MAX = 2**20 - 64  # docs/operations/limits.md
KINDS = ("cbcast", "abcast", "uniform", "gbcast")

# -- At any time --------------------------------------------------------------------------------


def check_integrity(history):
    """An event is read only where it was sent, and at most as often. A cancelled or refused multicast sends nothing."""
    for process in history.processes:
        for (m, place), times in Counter(process.read).items():
            is_addressed = m.call.arguments["receiver"] is process if place == INBOX else place.name in m.call.groups
            assert is_addressed, f"{process} reads {m.call} in the wrong place: {place}"
            assert times <= m.sent, f"{process} has {times} copies of {m.call}, which has sent {m.sent}"
    for member in history.members:
        calls = history.calls_of("configure", group=member.name)
        asked = Counter(_setting(call) for call in calls if not isinstance(call.error, vsync.Refused))
        invented = Counter(event for event in member.events if isinstance(event, Configured)) - asked
        assert not invented, f"{member} reads {list(invented)} more often than that was set"


def check_causal_order(history):
    """No stream has a message after one that it may have caused. That includes the order of each sender."""
    for reader, messages in _streams(history):
        causes = set()
        for m in messages:
            assert m not in causes, (
                f"{reader} reads {next(e for e in messages if m in e.causes).call} before the earlier {m.call}"
            )
            causes |= m.causes


def check_views(history):
    """A group has one sequence of views, with one configuration and one state in each. No member skips a view."""
    by_view = _by_view(history)
    for member in history.members:
        numbers = [period.view.number for period in member.periods]
        known = sorted(
            n for group, n in by_view if group == member.group and numbers and numbers[0] <= n <= numbers[-1]
        )
        assert numbers == known, f"{member} reads the views {numbers}, and not {known}"
        for view in (period.view for period in member.periods):
            assert view.members[view.rank] == member.process.address, f"{member} has a wrong rank in {view}"
    for readers in by_view.values():
        for (p, of_p), (q, of_q) in combinations(readers, 2):
            where = f"{p} and {q} begin view {of_p.view.number} with"
            assert of_p.view.members == of_q.view.members, f"{where} {of_p.view.members} and {of_q.view.members}"
            assert of_p.configuration == of_q.configuration, f"{where} {of_p.configuration} and {of_q.configuration}"
            if p.origin == q.origin:
                assert of_p.state == of_q.state, f"{where} the states {of_p.state} and {of_q.state}"


def check_virtual_synchrony(history, caught_up=()):
    """Those who finish a view have read the same in it. Those who do not have read a prefix of its uniform ABCASTs."""
    for readers in _by_view(history).values():
        finished = [
            (p, of_p) for p, of_p in readers if of_p is not p.periods[-1] or p.has_read_to_the_end or p in caught_up
        ]
        for (p, of_p), (q, of_q) in pairwise(finished):
            assert _up_to_causal_order(of_p.events) == _up_to_causal_order(of_q.events), _difference(p, of_p, q, of_q)
        for p, of_p in finished[:1]:
            for q, of_q in readers:
                whole, part = ([e for e in each.events if _kind(e) == "uniform"] for each in (of_p, of_q))
                assert whole[: len(part)] == part, _difference(p, of_p, q, of_q)


# -- At rest ------------------------------------------------------------------------------------


def check_at_rest(history):
    """All that was promised has happened."""
    for process in history.processes:
        if process.exclusion and process.ended > history.rested:
            assert _was_in_danger(history, process), f"{process} is excluded for no cause: {process.exclusion}"
            _check_warning(history, process)
        assert process.majority == [n % 2 == 1 for n in range(len(process.majority))], (
            f"monitor_majority() of {process} yields {process.majority}"
        )
    for call in history.calls:
        if call.began > history.rested:
            _check_outcome(history, call)
    _check_members(history)
    for multicast in history.multicasts:
        if multicast.call.began > history.rested:
            _check_delivery(history, multicast)
    _check_settings(history)
    check_virtual_synchrony(history, caught_up=history.present())
    _check_total_order(history)
    for monitor in history.monitors:
        (_check_group_monitor if monitor.call.groups else _check_site_monitor)(history, monitor)


def _check_warning(history, process):
    """After an exclusion, `flush` raises if multicasts were not flushed. Only a non-member flushes by itself."""
    own = [call for call in history.calls if call.process is process]
    blocks = [member for member in history.members if member.process is process]
    if process.flushed == process.ended and blocks and all(member.leaving == NEVER for member in blocks):
        at_rest = min((time for time in history.rests if time > blocks[0].began), default=NEVER)
        flushed = max([at_rest, *(call.began for call in own if call.method == "flush")])
        unflushed = [call for call in own if call.method in KINDS and call.has_returned and call.began > flushed]
        assert not unflushed, f"flush() returns after the exclusion of {process}, which has not flushed {unflushed}"


def _check_members(history):
    """The last view has just those who are inside a block. So a cancelled or refused join has left again."""
    for member in history.present():
        peers = [each for each in history.present() if each.name == member.name]
        view = member.periods[-1].view.members if member.periods else ()
        assert sorted(view) == sorted(p.process.address for p in peers), f"{member} sees {view}, but there are {peers}"
        assert len({p.origin for p in peers} - {None}) <= 1, f"{peers} have not got their states from each other"


def _check_delivery(history, m):
    """A multicast is lost only if its sender fails before a flush."""
    sender, receiver = m.call.process, m.call.arguments["receiver"]
    has_finished = sender.has_exited and not _was_in_danger(history, sender)
    owed = []
    if sender.ended == NEVER or has_finished or m.call.ended < sender.flushed:
        owed += [(member.process, member) for member in history.witnesses(m.call)]
        owed += [(receiver, INBOX)] if receiver and receiver.ended == NEVER else []
    for member in history.members:  # a member reads its own multicasts before its `leave` takes effect
        is_own = member.process is sender and member.group in m.call.groups.values()
        if is_own and member.has_read_to_the_end and member.began < m.call.began < m.call.ended < member.leaving:
            owed.append((sender, member))
    why = " before a flush that has returned" if m.call.ended < sender.flushed else ""
    for process, place in owed:
        times = process.read.count((m, place))
        assert times == m.sent, f"{process} has {times} copies of {m.call}, which has sent {m.sent}{why}"


def _check_settings(history):
    """Each `configure` is an event for all members, even if the value stays the same."""
    for member in history.present():
        calls = [call for call in history.calls_of("configure", group=member.name) if _takes_effect(call)]
        owed = Counter(_setting(call) for call in calls if member in history.witnesses(call))
        missing = owed - Counter(member.events)
        assert not missing, f"{member} reads {list(missing)} less often than that was set"


def _check_total_order(history):
    """Survivors read ABCASTs in one order, whatever their destinations."""
    orders = [
        (reader, list(dict.fromkeys(m for m in messages if m.times == 1 and _kind(m) != "cbcast")))
        for reader, messages in _streams(history)
        if reader.ended == NEVER
    ]
    for (p, of_p), (q, of_q) in combinations(orders, 2):
        for one, other in zip([m for m in of_p if m in of_q], [m for m in of_q if m in of_p], strict=True):
            assert one is other, f"{p} reads {one.call} before {other.call}, and {q} after it"


def _check_outcome(history, call):
    """A call ends. It is refused if it has to be, and only for a cause. Otherwise it has its effect."""
    assert call.ended < NEVER, f"{call} hangs"
    if isinstance(call.error, vsync.Refused | vsync.StateIncomplete):
        assert _may_be_refused(history, call), f"{call} is refused for no cause: {call.error!r}"
    elif call.has_returned:
        assert not _must_be_refused(history, call), f"{call} is not refused"
    if call.method == "kill" and _takes_effect(call):
        assert not history.witnesses(call), f"{history.witnesses(call)} survive {call}"
    if call.method == "add" and _takes_effect(call) and call.arguments["other"].ended == NEVER:
        (name,), other = call.groups, call.arguments["other"]
        assert _was_in(history, other, name, apart_from=call), f"{call} has no effect"


def _takes_effect(call):
    """Whether a change has returned, or was cancelled by a member that has stayed."""
    return call.has_returned or (
        isinstance(call.error, TimeoutError) and "by" in call.arguments and call.arguments["by"].ended == NEVER
    )


def _must_be_refused(history, call):
    if "by" in call.arguments:
        return call.arguments["by"].left < call.began
    if call.method in KINDS:
        return call.arguments["size"] > BODY_BYTES_MAX
    if call.arguments.get("credentials", SECRET) != SECRET:
        (name,) = call.groups
        return not _was_in(history, call.process, name, apart_from=call)
    return False


def _may_be_refused(history, call):
    witnesses, arguments = history.witnesses(call), call.arguments
    may_lack_group = {member.name for member in witnesses} != call.groups.keys()
    if isinstance(call.error, vsync.NoGroup):
        return may_lack_group and not arguments.get("create")
    if isinstance(call.error, vsync.StateLost | vsync.StateIncomplete):
        return not any(member.origin for member in witnesses)
    if arguments.get("credentials", SECRET) != SECRET or ("by" in arguments and arguments["by"].leaving < call.ended):
        return True
    match call.method, *call.groups:
        case "join", name:
            entries = history.calls_of("join", "add", group=name)
            may_lack_state = arguments["with_state"] and not all(each.arguments.get("with_state") for each in entries)
            return may_lack_state or _was_in(history, call.process, name, apart_from=call)
        case "add", name:
            other = arguments["other"]
            return other.ended < NEVER or _was_in(history, other, name, apart_from=call)
        case "kill" | "monitor", _:
            return may_lack_group
    return _must_be_refused(history, call)


def _check_group_monitor(history, monitor):
    """A monitor reports each change of its group once, with the right view, and ends with the group."""
    call, views = monitor.call, {key: readers[0][1].view for key, readers in _by_view(history).items()}
    running = {process.address for process in history.processes if process.ended == NEVER}
    assert len(set(monitor.events)) == len(monitor.events), f"{call} repeats one of {monitor.events}"
    for event in monitor.events:
        if view := views.get((event.group, event.view)):
            assert (event.process in view.members) == isinstance(event, ProcessJoined), f"{call}: {event}, but {view}"
        assert not (isinstance(event, ProcessFailed) and event.process in running), f"{call}: {event}, but it runs"
    if monitor.is_closed or call.process.ended < NEVER:
        return
    groups = {event.group for event in monitor.events} | {member.group for member in history.witnesses(call)}
    members = [member for member in history.members if member.group in groups]
    if groups:
        has_ended = set(members).isdisjoint(history.present())
        assert monitor.is_exhausted == has_ended, f"{call} does not end just when its group does"
    reported = {(type(event), event.process) for event in monitor.events}
    for member in members:
        p = member.process.address
        if member.join and member.join.began > call.ended and not history.calls_of("add", group=member.name):
            assert (ProcessJoined, p) in reported, f"{call} misses the join of {p}"
        if call.ended < member.leaving < NEVER and p in running:
            assert (ProcessLeft, p) in reported, f"{call} misses that {p} has left"
        if call.ended < history.rested < member.ended < NEVER:
            assert {(ProcessFailed, p), (ProcessLeft, p)} & reported, f"{call} misses that {p} is gone"


def _check_site_monitor(history, monitor):
    """A monitor of the sites reports each crash and each return once."""
    call = monitor.call
    running = {process.address.at for process in history.processes if process.ended == NEVER}
    failed = {event.site for event in monitor.events if isinstance(event, SiteFailed)}
    assert len(set(monitor.events)) == len(monitor.events), f"{call} repeats one of {monitor.events}"
    assert failed.isdisjoint(running), f"{call} reports {failed & running} as failed"
    for fault in history.faults:
        if fault.ends_site and fault.began > call.ended and not monitor.is_closed and call.process.ended == NEVER:
            sites = {event.site for event in monitor.events if event.site.site == fault.node}
            assert sites & failed, f"{call} misses the crash of node {fault.node}"
            assert sites & running, f"{call} misses the return of node {fault.node}"


# -- Definitions --------------------------------------------------------------------------------


def _was_in(history, process, name, apart_from=None):
    """Whether a process has been in a group since the last rest, or on its way in."""
    entries = [call for call in history.calls_of("join", "add", group=name) if call is not apart_from]
    members = [each for each in history.members if each.name == name and (not each.join or each.join in entries)]
    return any(each.process is process and each.ended > history.rested for each in members) or any(
        call.arguments.get("other", call.process) is process and call.began > history.rested for call in entries
    )


def _was_in_danger(history, process):
    """Whether its node has had a fault since the last rest, or one of its groups may have been killed."""
    kills = [call for call in history.calls if call.method == "kill" and call.began > history.rested]
    kills = [
        call for call in kills if not isinstance(call.error, vsync.Refused) and not _must_be_refused(history, call)
    ]
    has_fault = any(fault.node == process.node and fault.began > history.rested for fault in history.faults)
    return has_fault or any(_was_in(history, process, name) for call in kills for name in call.groups)


def _streams(history):
    """Yield each sequence of messages whose order is promised, with the process that has read it."""
    for process in history.processes:
        streams = defaultdict(list)
        for multicast, place in process.read:
            streams[process.reads_one_stream or place].append(multicast)
        for messages in streams.values():
            yield process, messages


def _by_view(history):
    """For each group and number of a view: the members that have read it, each with its period."""
    readers = defaultdict(list)
    for member in history.members:
        for period in member.periods:
            readers[member.group, period.view.number].append((member, period))
    return readers


def _up_to_causal_order(events):
    """What members must agree on: the order of all but CBCASTs, and how many GBCASTs precede each CBCAST."""
    ordered, causal, gbcasts = [], Counter(), 0
    for event in events:
        gbcasts += _kind(event) == "gbcast"
        if _kind(event) == "cbcast":
            causal[event, gbcasts] += 1
        else:
            ordered.append(event)
    return ordered, causal


def _kind(event):
    return event.call.method if isinstance(event, Multicast) else "gbcast"


def _setting(call):
    return Configured(call.arguments["key"], call.arguments["value"])


def _difference(p, of_p, q, of_q):
    legend = {f"\n  {m} is {m.call}": None for m in of_p.events + of_q.events if isinstance(m, Multicast)}
    return f"in view {of_p.view.number}, {p} reads {of_p.events}, but {q} reads {of_q.events}{''.join(legend)}"
