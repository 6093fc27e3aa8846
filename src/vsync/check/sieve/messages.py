"""The sieve for single messages, and for the order of failures.

Spec: VSProperties (DeliveryIntegrity, NoDuplication, SenderIntegrity), VSGroups (FailureOrder). Paper: 2.4.
"""

from bisect import bisect_left
from operator import attrgetter

from vsync.check.reading import Reading
from vsync.check.seen_failures import Failures, noted
from vsync.check.sieve.suspects import Suspects
from vsync.traces.format import DEFAULT_GROUP, Installed
from vsync.traces.ledger import NOBODY


def sift_messages(reading: Reading, found: Suspects) -> None:
    """Finds what is made up, repeated or forged, and a circle of failures."""
    ledger = reading.ledger
    names, receiver = [*ledger.logs], [NOBODY] * len(ledger.sender)
    deliveries = 0
    for log in ledger.logs.values():
        number = log.number
        deliveries += len(log.got.messages)
        for m in log.got.messages:
            if receiver[m] == number:
                found.has_doubles = True
                found.add("NoDuplication", [m])
            receiver[m] = number
    for m in ledger.twice:
        found.add("NoDuplication", [m])
        found.tangled = "several multicasts have one name"
    found.samples[DEFAULT_GROUP].update(
        next((log.sent.messages[:1] for log in ledger.logs.values() if log.sent.lines), ())
    )
    sent, named, mistold = 0, 0, ledger.mistold
    for m, sender, told, last in zip(range(len(receiver)), ledger.sender, ledger.told, receiver, strict=True):
        if last == NOBODY:
            continue
        if sender == NOBODY:
            if not reading.is_excused(m):
                found.add("DeliveryIntegrity", [m])
            continue
        sent += 1
        if told is not None:
            named += 1
            if told != names[sender] or m in mistold:
                found.add("SenderIntegrity", [m])
    found.cases[DEFAULT_GROUP, "DeliveryIntegrity"] = sent if NOBODY in ledger.sender else deliveries
    found.cases[DEFAULT_GROUP, "SenderIntegrity"] = named
    found.cases[DEFAULT_GROUP, "NoDuplication"] = deliveries + len(ledger.sender) - ledger.sender.count(NOBODY)
    _sift_failures(reading, found)


def _sift_failures(reading: Reading, found: Suspects) -> None:
    """Two failures come one after the other only with a message between them: these messages are the suspects."""
    failures, logs = Failures(), reading.ledger.logs
    # Who has no messages sees no two failures one after the other. It matters only if such a one sees it fail.
    busy = [log for log in logs.values() if log.got.lines or log.sent.lines] if found.asks("FailureOrder") else []
    views = {turn.view.members for log in busy for turn in log.turns if isinstance(turn, Installed)}
    names = {log.name for log in busy}.union(*views)
    for event in sorted([event for event in reading.frame() if event.process in names], key=attrgetter("line")):
        log = logs[event.process]
        done = bisect_left(log.got.lines, event.line) + bisect_left(log.sent.lines, event.line)
        if circle := noted(failures, event, done):
            between = [
                logs[step.by].got.between(*step.lines) or logs[step.by].sent.between(*step.lines) for step in circle
            ]
            found.add("FailureOrder", [messages[0] for messages in between])
            break
    found.cases[DEFAULT_GROUP, "FailureOrder"] = failures.cases
