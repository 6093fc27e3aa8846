"""The prefilter for single messages, and for the order of failures.

Spec: VSProperties (DeliveryIntegrity, NoDuplication, SenderIntegrity), VSGroups (Misdelivered, FailureOrder,
CleanFailureAcrossGroups). Paper: 2.4.
"""

from array import array
from bisect import bisect_left
from math import inf
from operator import attrgetter

from vsync.check.guarantees.clean_failure import Sightings
from vsync.check.guarantees.failure_order import Failures, noted
from vsync.check.normalized import NormalizedTrace
from vsync.check.prefilter.suspects import Suspects
from vsync.traces.compact import NOBODY
from vsync.traces.format import DEFAULT_GROUP, Crashed, Installed


def scan_messages(normalized: NormalizedTrace, found: Suspects) -> None:
    """Finds messages that are invented, duplicated, or have the wrong sender or receiver, and cycles of failures."""
    compact = normalized.compact
    names = [*compact.logs]
    # By message: the last log that has delivered it. The logs are read one by one, so that shows a second delivery.
    receiver = array("i", [NOBODY]) * len(compact.sender)
    deliveries = 0
    for log in compact.logs.values():
        number = log.number
        deliveries += len(log.delivered.messages)
        for m in log.delivered.messages:
            if receiver[m] == number:
                found.has_duplicates = True
                found.add("NoDuplication", [m])
            receiver[m] = number
    for m in compact.duplicates:
        found.add("NoDuplication", [m])
        found.inconclusive = "several multicasts have one name"
    found.samples[DEFAULT_GROUP].update(
        next((log.sent.messages[:1] for log in compact.logs.values() if log.sent.lines), ())
    )
    sent, named, conflicting_senders = 0, 0, compact.conflicting_senders
    for m, sender, reported_sender, last in zip(
        range(len(receiver)), compact.sender, compact.reported_sender, receiver, strict=True
    ):
        if last == NOBODY:
            continue
        if sender == NOBODY:
            if not normalized.lacks.is_excused(m):
                found.add("DeliveryIntegrity", [m])
            continue
        sent += 1
        if reported_sender is not None:
            named += 1
            if reported_sender != names[sender] or m in conflicting_senders:
                found.add("SenderIntegrity", [m])
    found.cases[DEFAULT_GROUP, "DeliveryIntegrity"] = sent if NOBODY in compact.sender else deliveries
    found.cases[DEFAULT_GROUP, "SenderIntegrity"] = named
    found.cases[DEFAULT_GROUP, "NoDuplication"] = deliveries + len(compact.sender) - compact.sender.count(NOBODY)
    _scan_destinations(normalized, found)
    _scan_failures(normalized, found)
    _scan_late_messages(normalized, found)


def _scan_destinations(normalized: NormalizedTrace, found: Suspects) -> None:
    """Finds the messages that are addressed only to processes, and delivered to another one."""
    logs, route, routes = normalized.compact.logs, normalized.route, normalized.routes
    lists = {number: each.to for number, each in enumerate(routes) if each.to and each.to[0] not in normalized.groups}
    if not lists:
        return
    views = {span.view for spans in normalized.groups.values() for span in spans}
    processes = {*logs}.union(*(view.members for view in views)).difference(normalized.groups)
    lists = {number: to for number, to in lists.items() if processes.issuperset(to)}
    if not lists:
        return
    for log in logs.values():
        for m in log.delivered.messages:
            if (to := lists.get(route[m])) and log.name not in to:
                # The checker takes a name for a process only if it gets an event that shows that.
                listed = (logs[name] for name in to if name in logs)
                columns = (column for each in listed for column in (each.sent, each.delivered, each.safe))
                found.add("DeliveryIntegrity", [m, *(column.messages[0] for column in columns if column.lines)])


def _scan_late_messages(normalized: NormalizedTrace, found: Suspects) -> None:
    """Finds the messages that a process delivers after it has seen their sender fail."""
    sightings, name, compact = Sightings(), "CleanFailureAcrossGroups", normalized.compact
    crashed = {log.name for log in compact.logs.values() if log.has_crashed} - normalized.ending.crashed
    if not crashed or not found.asks(name):
        return
    for log in compact.logs.values():
        if log.name not in crashed and not log.delivered.lines:  # it neither fails nor can deliver too late
            continue
        for event in log.changes:
            if log.name in crashed or not isinstance(event, Crashed):  # a gap may hide that it had left
                sightings.note(event, event.line)
    for observer, seen in sightings.seen.items():
        delivered, sender = compact.logs[observer].delivered, compact.sender
        # By the number of a failed sender: the line at which the observer sees its failure.
        since = {compact.logs[failed].number: sighting.place for failed, sighting in seen.items()}
        found.cases[DEFAULT_GROUP, name] += sum(
            delivered.before(line) < len(delivered.lines) for line in since.values()
        )
        for place in range(delivered.before(min(since.values(), default=inf)), len(delivered.lines)):
            m = delivered.messages[place]
            if sender[m] in since and since[sender[m]] < delivered.lines[place]:
                found.add(name, [m])


def _scan_failures(normalized: NormalizedTrace, found: Suspects) -> None:
    """Looks for processes that see failures in contradictory orders, and records the messages that show this.

    A process orders two failures only if it multicasts or delivers a message between them. So those messages become the
    suspects.
    """
    failures, logs = Failures(), normalized.compact.logs
    # A process without messages orders no failures. It matters only if a process with messages sees it fail.
    busy = [log for log in logs.values() if log.delivered.lines or log.sent.lines] if found.asks("FailureOrder") else []
    views = {change.view.members for log in busy for change in log.changes if isinstance(change, Installed)}
    names = {log.name for log in busy}.union(*views)
    events = [event for event in normalized.membership_events() if event.process in names]
    for event in sorted(events, key=attrgetter("line")):
        log = logs[event.process]
        done = bisect_left(log.delivered.lines, event.line) + bisect_left(log.sent.lines, event.line)
        if cycle := noted(failures, event, done):
            between = [
                logs[step.by].delivered.between(*step.lines) or logs[step.by].sent.between(*step.lines)
                for step in cycle
            ]
            found.add("FailureOrder", [messages[0] for messages in between])
            break
    found.cases[DEFAULT_GROUP, "FailureOrder"] = failures.cases
