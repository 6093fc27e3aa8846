"""A trace that shows itself in a notebook."""

from pathlib import Path

from vsync.check.examination import Examination
from vsync.check.explain import explanations
from vsync.check.profiles import Terms
from vsync.compat import keep_old_names
from vsync.show.choice import Part, groups_of, of_group, rows_of
from vsync.show.layout import laid_out
from vsync.show.svg import as_file
from vsync.traces.format import DEFAULT_GROUP


class Trace:
    """The trace in a file, with its ``events`` and its ``judgement``.  Errors: ``InputError``.

    Its picture is that of `vsync show`: of the ``group``, or of the one with the first violation.
    """

    def __init__(self, path: Path | str, *, profile: str | None = None, group: str | None = None) -> None:
        examined = Examination(path, Terms(profile=profile))
        self.name, self.check_result, self.record = Path(path).name, examined.check_result, examined.record(whole=True)
        self.events = self.record.events
        self._found = next(iter(explanations(examined.record(), self.check_result)), None)
        groups = groups_of(self.record) or [DEFAULT_GROUP]
        self._group = group or (self._found.group or None if self._found and groups[1:] else groups[0])

    def __repr__(self) -> str:
        return f"<Trace {self.name}: {len(self.events)} events>"

    def _repr_html_(self) -> str:
        events = of_group(self.record, self._group)
        marked = [event.line for event in self._found.events] if self._found else []
        rows, said = rows_of(self.record, events, Part(), marked)
        diagram = laid_out(self.record, events, group=self._group, rows=rows, marked=marked)
        picture = as_file(diagram, self.record, f"{self.name}: {said}".removesuffix(": "), self._found)
        return f'<div style="overflow: auto">{picture}</div>'


keep_old_names(__name__)
