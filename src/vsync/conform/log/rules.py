"""The safety rules of a log, checked on its events.

Spec: Store, whose one history that only grows is `Log.entries`. An `apply` and a `snapshot` are its action Watch, and
an `ok` is Reply. `Log` compares each of them with that history as it comes: Agreement, Validity and AtMostOnce.

That leaves `oldest` in Store's action Call: no reply shows a version older than its call. That is linearizability,
which `vsync.check.histories` decides. A violation is reported as FreshReads or as Durability.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Sequence
from typing import Any, Final

import attrs

from vsync.check.explanations.explain import ExplainedEvent, Explanation
from vsync.check.histories import History, Model, Operation, check_linearizable
from vsync.check.histories.verdict import evidence_optional
from vsync.conform.levels import LOG_RULES
from vsync.conform.log.events import Event, predicate
from vsync.errors import EngineError

FIRST_LINE: Final = 2
"""The line of the first event in a trace."""


@attrs.frozen
class Violation:
    """A violation of a safety rule of a log, with the indexes of the events that show it.

    The last event breaks the rule.
    """

    rule: str
    sentence: str
    events: tuple[int, ...]
    entries: tuple[str, ...] = ()
    """For a violation of Agreement, the two entries that were seen at the same index."""

    def explanation(self, events: Sequence[Event]) -> Explanation:
        """Return the violation as an `Explanation`, the form in which `vsync check` shows the violations of a trace."""
        shown = []
        for number in sorted({*self.events}):
            each = events[number]
            sentence = f"{each['process']} {predicate(each)} (step {each['step']}, at {each['at_ms']} ms)"
            shown.append(ExplainedEvent(line=number + FIRST_LINE, process=each["process"], sentence=sentence))
        rule = LOG_RULES[self.rule]
        return Explanation(
            guarantee=self.rule, group="", rule=rule, events=tuple(shown), because=(), however=self.sentence
        )


class Log:
    """Rebuilds the agreed list of entries from the events of a run, and checks each event against that list.

    Args:
        events: The events of the run. Call `take` for each, in order.
        without: The rules that are not checked.

    Attributes:
        entries: The list.
        violation: The first violation, after which further events are ignored.
    """

    def __init__(self, events: Sequence[Event], without: Collection[str]) -> None:
        self.entries: list[str] = []
        self.violation: Violation | None = None
        self._events, self._without = events, without
        self._claims: dict[int, tuple[str, int]] = {}  # by index: its entry, and the first event that says so
        self._index_of: dict[str, int] = {}
        self._proposed: dict[str, int] = {}
        self._refused: dict[str, int] = {}
        self._duplicated = -1  # the last event in which the network has duplicated a packet

    def take(self, number: int) -> None:
        """Check the event with the index ``number`` against the list, and add any new entries that the event shows."""
        if self.violation:
            return
        match self._events[number]:
            case {"log": "propose", "id": entry}:
                self._proposed[entry] = number
            case {"log": "duplicate"}:
                self._duplicated = number
            case {"log": "refused", "id": entry} if entry in self._proposed:
                self._refused[entry] = number
                self._check_refusal(entry, number)
            case {"log": "apply", "entry": entry, "index": index} | {"log": "ok", "id": entry, "index": index}:
                self._claim(index, entry, number)
            case {"entries": entries} if entries != self.entries[: len(entries)]:
                for index, entry in enumerate(entries, 1):
                    self._claim(index, entry, number)

    def _claim(self, index: int, entry: str, number: int) -> None:
        """Check and record that ``entry`` is at ``index`` of the log, as the event with the index ``number`` reports.

        An acknowledgement may report an index before any node has applied the entry.
        """
        if self.violation:
            return
        node = self._events[number]["process"]
        known, first = self._claims.get(index, (None, 0))
        if known is None:
            self._check_new(index, entry, number)
            self._claims[index] = entry, number
            self._index_of.setdefault(entry, index)
            self._check_refusal(entry, number)
            while len(self.entries) + 1 in self._claims:
                self.entries.append(self._claims[len(self.entries) + 1][0])
        elif known != entry:
            other = self._events[first]["process"]
            there = f"it had {known} there before" if other == node else f"{other} has had {known} there"
            sentence = f"{node} has {entry} at index {index}, but {there}"
            self.violation = Violation("Agreement", sentence, (first, number), (known, entry))

    def _check_new(self, index: int, entry: str, number: int) -> None:
        node = self._events[number]["process"]
        if entry not in self._proposed:
            self._report("Validity", f"{node} has {entry!r} at index {index}, which nobody has proposed", number)
        elif entry in self._index_of and not self._may_be_copied(entry):
            first = self._index_of[entry]
            sentence = f"{entry} was proposed once, but is at index {first} and at index {index}"
            self._report("AtMostOnce", sentence, self._proposed[entry], self._claims[first][1], number)

    def _check_refusal(self, entry: str, number: int) -> None:
        if entry in self._refused and entry in self._index_of and not self._may_be_copied(entry):
            index = self._index_of[entry]
            events = self._proposed[entry], self._refused[entry], self._claims[index][1], number
            self._report("Validity", f"{entry} is refused, and yet is at index {index}", *events)

    def _may_be_copied(self, entry: str) -> bool:
        """Return whether the network may have duplicated a proposal, because it has duplicated some packet since then.

        Such an entry may legally appear twice. A follower may forward a proposal, and if that packet arrives twice, the
        leader sees two proposals.
        """
        return self._duplicated > self._proposed[entry]

    def _report(self, rule: str, sentence: str, *events: int) -> None:
        if rule not in self._without:
            self.violation = self.violation or Violation(rule, sentence, events)


def first_violation(events: Sequence[Event], without: Collection[str] = ()) -> Violation | None:
    """Return the violation of safety that comes first in a run, if there is one."""
    log = _log_of(events, without)
    end = log.violation.events[-1] if log.violation else len(events)
    if _Calls(events[:end], without).are_linearizable():
        return log.violation and _with_acknowledgements(log.violation, events)
    # No later event can make up for a violation, so a bisection finds the event at which it happens.
    length = bisect_left(range(end + 1), True, key=lambda n: not _Calls(events[:n], without).are_linearizable())
    return _Calls(events[:length], without).violation()


def _with_acknowledgements(violation: Violation, events: Sequence[Event]) -> Violation:
    """Extend a violation of Agreement with any acknowledgements that clients got for the two conflicting entries.

    These show that an acknowledged write is lost. Any other violation is returned unchanged.
    """
    if violation.rule != "Agreement":
        return violation
    step = events[violation.events[-1]]["step"]
    told = [
        (number, each)
        for number, each in enumerate(events)
        if each["log"] == "ok" and each["id"] in violation.entries and each["step"] <= step
    ]
    if not told:
        return violation
    sentence = f"{violation.sentence}. A client was told of the success of {' and of '.join(e['id'] for _, e in told)}"
    return attrs.evolve(violation, sentence=sentence, events=(*(n for n, _ in told), *violation.events))


def _log_of(events: Sequence[Event], without: Collection[str]) -> Log:
    log = Log(events, without)
    for number in range(len(events)):
        log.take(number)
    return log


class _Calls:
    """The proposals and reads of a run, as a history that can be checked for linearizability.

    The events must already be known to agree on one log.
    """

    def __init__(self, events: Sequence[Event], without: Collection[str]) -> None:
        self._events, self._without = events, without
        self._log = _log_of(events, without).entries
        self._begun = {each["id"]: n for n, each in enumerate(events) if each["log"] in ("propose", "read")}
        self._ended = {each["id"]: n for n, each in enumerate(events) if each["log"] == "ok"}
        self._order = [*dict.fromkeys(self._log)]  # a proposal that the network has copied takes effect once

    def are_linearizable(self) -> bool:
        history, calls, in_log = History(), dict[str, Operation](), {*self._order}
        for each in self._events:
            kind, name = each["log"], each.get("id", "")
            if kind == "propose" and (name in in_log or name in self._ended):  # the others never took effect
                calls[name] = history.invoke(name, "append", name)
            elif kind == "read" and name in self._ended and "FreshReads" not in self._without:
                calls[name] = history.invoke(name, "read")
            elif kind == "ok" and name in calls and "entries" in each:
                calls[name].ok(len({*each["entries"]}))
            elif kind == "ok" and name in calls:
                calls[name].ok(True)
        with evidence_optional():  # a run may end before any call has returned
            verdict = check_linearizable(history, Model(0, self._step))
        if verdict.status == "undecided":
            raise EngineError(f"a run cannot be checked, because {verdict.reason}")
        return bool(verdict)

    def _step(self, length: int, action: str, entry: Any) -> tuple[int, object]:
        """Apply one read or append to the sequential model of the log, and return the new state and the call's result.

        The order of the entries is already known, so the model's whole state is the length of the list.
        """
        if action == "read":
            return length, length
        if length >= len(self._order) or self._order[length] == entry:  # nobody has seen what follows the log
            return length + 1, True
        return length, False

    def violation(self) -> Violation:
        """Return the stale read or the lost entry that makes the history non-linearizable.

        The last event must be the one that reveals the violation. It either answers a read, or shows more of the log.
        """
        last = len(self._events) - 1
        name = self._events[last].get("id", "")
        if self._events[last]["log"] == "ok" and "entries" in self._events[last] and (stale := self._stale(name)):
            return stale
        return self._lost(last)

    def _stale(self, read: str) -> Violation | None:
        began, ended = self._begun[read], self._ended[read]
        answer = self._events[ended]
        for name, number in reversed(self._ended.items()):
            earlier = self._events[number]
            missing = [entry for entry in earlier.get("entries", [name]) if entry not in answer["entries"]]
            if number < began and name in self._begun and missing and "FreshReads" not in self._without:
                how = "returned" if "entries" in earlier else "acknowledged"
                sentence = (
                    f"the read {read} at {answer['process']} lacks {missing[0]}, "
                    f"which {earlier['process']} had {how} before the read began"
                )
                return Violation("FreshReads", sentence, (number, began, ended))
        return None

    def _lost(self, last: int) -> Violation:
        for place, later in enumerate(self._order):
            for entry, number in self._ended.items():
                is_proposal = entry in self._begun and self._events[self._begun[entry]]["log"] == "propose"
                if is_proposal and number < self._begun[later] and entry not in self._order[:place]:
                    sentence = (
                        f"{self._events[number]['process']} had acknowledged {entry} before {later} was proposed, but "
                        f"the log has {later} at index {self._log.index(later) + 1}, and no {entry} before it"
                    )
                    return Violation("Durability", sentence, (number, self._begun[later], last))
        raise AssertionError("calls on one log can only contradict real time by a stale read or a lost entry")
