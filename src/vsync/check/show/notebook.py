"""A trace that shows itself in a notebook."""

from pathlib import Path

from vsync.check.explanations.explain import explanations
from vsync.check.file_check import FileCheck
from vsync.check.profiles import CheckOptions
from vsync.check.show.applications import model_of_steps, stored_steps
from vsync.check.show.model import Model
from vsync.check.show.naming import named, names_in
from vsync.check.show.selection import (
    as_it_ends,
    first_group,
    group_called,
    groups_of,
    is_in_line_order,
    of_group,
    still_part_of,
    stops_in,
    with_violation,
)
from vsync.check.show.svg import as_file
from vsync.traces.format import DEFAULT_GROUP, failure_of, open_trace


class Trace:
    """A checked trace file that a notebook displays as the picture of `vsync show`.

    Args:
        path: The trace file.
        profile: A profile to use instead of the header's.
        group: The group to draw; by default that of the first violation, or else the one with the most events.

    Attributes:
        events: The service events, in the order of the file.
        check_result: The `CheckResult`, which a notebook displays as a table.

    Raises:
        InputError: If the file is not a valid trace, or the profile or the group is unknown.
    """

    def __init__(self, path: Path | str, *, profile: str | None = None, group: str | None = None) -> None:
        checked = FileCheck(path, CheckOptions(profile=profile))
        self.name, self.check_result, self.record = Path(path).name, checked.check_result, checked.record(whole=True)
        self.events, self._header = self.record.events, checked.header
        self._found = next(iter(explanations(checked.record(), self.check_result)), None)
        groups = groups_of(self.record) or [DEFAULT_GROUP]
        if group:
            group = group_called(group, groups, names_in(self._header, self.record))
        self._group = group or first_group(groups, self._found)
        self._is_whole = not (group or self._found)
        with open_trace(path) as reader:
            self._stops = {*stops_in(reader.objects())}

    def __repr__(self) -> str:
        return f"<Trace {self.name}: {len(self.events)} events>"

    def _repr_html_(self) -> str:
        marked = [event.line for event in self._found.events] if self._found else []
        record = as_it_ends(self.record, self._header, marked, self._stops)
        events, in_line_order = of_group(record, self._group), is_in_line_order(self._header)
        events = with_violation(events, record, self._group, self._found)
        names, failure = names_in(self._header, record), failure_of(self._header)
        if self._is_whole and (timeline := stored_steps(self._header)):
            model = model_of_steps(timeline, divergence=failure.divergence if failure else None)
        else:
            model = Model(record, events, group=self._group, marked=marked, in_line_order=in_line_order, names=names)
        shown, note = still_part_of(model)
        explained = self._found and named(self._found, names)
        picture = as_file(model, f"{self.name}: {note}".removesuffix(": "), explained, shown=shown)
        return f'<div style="overflow: auto">{picture}</div>'
