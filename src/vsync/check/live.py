"""Checks the lines of a trace while a running system produces them.

Spec: VSProperties. Paper: 2.4.
"""

import io
from typing import Any

import attrs

from vsync.check.guarantees.properties import Violation
from vsync.check.results import CheckResult
from vsync.check.trace_checker import checker_for
from vsync.check.unused import doubts_of_header, ignored_in_header, unknown_events
from vsync.errors import InputError
from vsync.traces.format import Header, Installed, TraceReader
from vsync.traces.writer import encoded, header_fields


class LiveChecker:
    """Validates the lines of one trace and passes them to a `TraceChecker`.

    The lines may come in any order in which each multicast precedes its deliveries.

    It assumes that no event is missing, and that the system has a single sequence of views, which have numbers.

    Args:
        header: The header of the trace.
        name: What error messages call the trace.

    Raises:
        InputError: If the header names another profile than `primary`, or has `without` or `incomplete`.
    """

    def __init__(self, header: Header, name: str = "the running system") -> None:
        first = header_fields(attrs.evolve(header, configuration={}))  # the configuration is long, and not needed
        self._reader = TraceReader(io.BytesIO(encoded(first)), name)
        if header.profile not in (None, "primary") or header.without or header.incomplete:
            raise InputError(
                f"{name}: only logs of the profile primary without gaps can be checked live: "
                "write a file and call check_file"
            )
        self._checker = checker_for(
            (), claimed=header.guarantees, promised=header.promises, recorded=header.records or ()
        )
        self._complete = bool(header.complete)
        self._line = 1

    def observe(self, fields: dict[str, Any]) -> list[Violation]:
        """Checks the next line.

        Args:
            fields: The JSON object of the line. Lines that are not service events are only counted.

        Returns:
            The violations of the guarantees that this line is the first to break.

        Raises:
            InputError: If the trace format does not allow the line here.
        """
        self._line += 1
        event = self._reader.event(self._line, fields) if "event" in fields else None
        if isinstance(event, Installed) and not event.view.id:
            raise InputError(f'{self._reader.name}: line {self._line}: the view has no "id": add it')
        return [] if event is None else self._checker.observe(event)

    def result(self) -> CheckResult:
        """Returns the result for the lines observed so far, which are complete if the header says so."""
        result = self._checker.result(complete=self._complete)
        notes = tuple(filter(None, [ignored_in_header(self._reader)]))
        return attrs.evolve(
            result,
            notes=notes,
            unknown=dict(self._reader.unknown),
            unused=unknown_events(self._reader),
            doubts=doubts_of_header(self._reader),
        )
