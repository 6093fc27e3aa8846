"""The streaming judge for a running system: it judges each line of a trace as soon as it is written.

As long as the lines are regular, the quick judge is enough (`vsync.check.regular`). From the first one that is not,
the thorough judge takes over, and catches up on all before it. The verdict is that of the thorough judge in any case.

Spec: VSProperties. Paper: 2.4.
"""

import io
from typing import Any

import attrs

from vsync.check.checker import TraceChecker
from vsync.check.open_views import Irregular
from vsync.check.properties import GUARANTEES, Violation
from vsync.check.regular import RegularChecker
from vsync.check.results import CheckResult
from vsync.errors import InputError
from vsync.traces.format import Header, Installed, Moved, ServiceEvent, Stepped, TraceReader
from vsync.traces.writer import encoded, header_fields


class LiveChecker:
    """Judges the lines of one trace, in any order in which a multicast precedes its deliveries.

    `header` is the first line; error messages call the trace `name`.
    """

    def __init__(self, header: Header, name: str = "the running system") -> None:
        first = header_fields(attrs.evolve(header, configuration={}))  # which is long, and says nothing to a judge
        self._reader = TraceReader(io.BytesIO(encoded(first)), name)
        if header.profile not in (None, "primary") or header.without or header.incomplete:
            raise InputError(f"{name}: expected whole logs of the usual profile: write a file, and call check_file")
        self._header = header
        self._events: list[ServiceEvent] = []  # those that only the quick judge has seen
        self._judge: RegularChecker | TraceChecker = RegularChecker(
            None, header.guarantees, header.promises, exact=True
        )
        if any(checker.own for checker in GUARANTEES.values()):
            self._thorough()
        self._line = 1

    def observe(self, fields: dict[str, Any]) -> list[Violation]:
        """Judges the next line, and returns the guarantees that are broken for the first time by it.

        Raises InputError if the trace format does not allow the line here.
        """
        self._line += 1
        event = self._reader.event(self._line, fields) if "event" in fields else None
        if event is None or isinstance(event, (Stepped, Moved)):
            return []
        if isinstance(event, Installed) and not event.view.id:
            raise InputError(f'{self._reader.name}: line {self._line}: expected an "id" of the view: add it')
        if isinstance(self._judge, TraceChecker):
            return self._judge.observe(event)
        try:
            self._judge.observe(event)
        except Irregular:
            return self._thorough().observe(event)
        self._events.append(event)
        return []

    def result(self) -> CheckResult:
        """Returns the verdict on the lines observed so far."""
        try:
            return self._judge.result()
        except Irregular:
            return self._thorough().result()

    def _thorough(self) -> TraceChecker:
        judge = self._judge = TraceChecker(claimed=self._header.guarantees, promised=self._header.promises)
        for event in self._events:
            judge.observe(event)
        self._events.clear()
        return judge
