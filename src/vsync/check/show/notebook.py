"""A trace that shows itself in a notebook."""

from pathlib import Path

from vsync.check.explanations.explain import explanations
from vsync.check.file_check import FileCheck
from vsync.check.profiles import CheckOptions
from vsync.check.show.applications import model_of_steps, stored_steps
from vsync.check.show.naming import named, names_in
from vsync.check.show.parts.excerpt import Excerpt, models_of
from vsync.check.show.parts.groups import ByGroup
from vsync.check.show.parts.outline import Outline
from vsync.check.show.selection import (
    as_it_ends,
    first_group,
    group_called,
    is_in_line_order,
    still_part_of,
    stops_in,
    with_violation,
)
from vsync.check.show.svg import as_file
from vsync.traces.format import DEFAULT_GROUP, failure_of, open_trace
from vsync.traces.record import Record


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
        self.name, self.check_result, self._header = Path(path).name, checked.check_result, checked.header
        self.record = Outline.of_file(checked).record()
        self.events, self._outline = self.record.events, Outline.of_record(self.record)  # the file may get deleted
        self._found = next(iter(explanations(checked.record(), self.check_result)), None)
        groups = ByGroup(self._outline).names or [DEFAULT_GROUP]
        if group:
            group = group_called(group, groups, names_in(self._header, self._outline))
        self._group = group or first_group(groups, self._found)
        self._is_whole = not (group or self._found)
        with open_trace(path) as reader:
            self._stops = {*stops_in(reader.objects())}

    def __repr__(self) -> str:
        return f"<Trace {self.name}: {len(self.events)} events>"

    def _repr_html_(self) -> str:
        marked = [event.line for event in self._found.events] if self._found else []
        whole = self._outline.with_rare(
            as_it_ends(Record(self._outline.rare.values()), self._header, marked, self._stops).events
        )
        names, failure = names_in(self._header, whole), failure_of(self._header)
        if self._is_whole and (timeline := stored_steps(self._header)):
            model = model_of_steps(timeline, divergence=failure.divergence if failure else None)
            shown, note = still_part_of(model.index, model.marks)
        else:
            outline = with_violation(ByGroup(whole).of(self._group), self._group, self._found)
            in_line_order = is_in_line_order(self._header)
            excerpt = Excerpt(outline, group=self._group, marked=marked, in_line_order=in_line_order, names=names)
            steps, note = still_part_of(excerpt.index, marked)
            excerpt.choose(steps)
            ((model, shown),) = models_of([excerpt], whole)
        explained = self._found and named(self._found, names)
        picture = as_file(model, f"{self.name}: {note}".removesuffix(": "), explained, shown=shown)
        return f'<div style="overflow: auto">{picture}</div>'
