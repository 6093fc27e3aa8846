"""The streaming judge for a running system: it judges each line of a trace as soon as it is written.

Spec: VSProperties. Paper: 2.4.
"""

import io
from typing import Any

from vsync.check.judge import Judge
from vsync.check.judgement import Judgement
from vsync.check.properties import Violation
from vsync.errors import InputError
from vsync.traces.format import Header, Installed, TraceReader
from vsync.traces.writer import encoded, header_fields


class LiveJudge:
    """Judges the lines of one trace, in any order in which a multicast precedes its deliveries.

    `header` is the first line; error messages call the trace `name`.
    """

    def __init__(self, header: Header, name: str = "the running system") -> None:
        self._reader = TraceReader(io.BytesIO(encoded(header_fields(header))), name)
        if header.profile not in (None, "primary") or header.without or header.incomplete:
            raise InputError(f"{name}: expected whole logs of the usual profile: write a file, and call judge_file")
        self._judge = Judge(claimed=header.guarantees, promised=header.promises)
        self._line = 1

    def observe(self, fields: dict[str, Any]) -> list[Violation]:
        """Judges the next line, and returns the guarantees that are broken for the first time by it.

        Raises InputError if the trace format does not allow the line here.
        """
        self._line += 1
        event = self._reader.event(self._line, fields) if "event" in fields else None
        if isinstance(event, Installed) and not event.view.id:
            raise InputError(f'{self._reader.name}: line {self._line}: expected an "id" of the view: add it')
        return [] if event is None else self._judge.observe(event)

    def judgement(self) -> Judgement:
        """Returns the verdict on the lines observed so far."""
        return self._judge.judgement()
