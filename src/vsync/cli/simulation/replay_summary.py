"""Summarizes when each recorded site ran, and how it ended. That is the first thing to know about a failed run."""

from __future__ import annotations

from collections.abc import Iterator

import attrs

from vsync.check.narration.names import node_name
from vsync.check.narration.steps import seconds_text
from vsync.effects import Cease
from vsync.node.site.replay import ClusterReplay, Replayed, SiteReplay
from vsync.node.values.events import group_title


@attrs.define
class _Span:
    first_ms: int
    last_ms: int
    is_excluded: bool = False
    has_crashed: bool = False


class SiteSpans:
    """The times of each site's first and last input."""

    def __init__(self, replay: ClusterReplay) -> None:
        self._replay = replay
        self._spans: dict[SiteReplay, _Span] = {}

    def note(self, step: Replayed) -> None:
        """Take the next input."""
        if (span := self._spans.get(step.site)) is None:
            span = self._spans[step.site] = _Span(step.at_ms, step.at_ms)
        span.last_ms = step.at_ms
        span.is_excluded |= any(type(effect) is Cease for effect in step.effects)
        if not step.site.next and step.entry.name == "trace.crashed" and not self._replay.is_at_the_end(step):
            # A simulated crash is recorded as the end of its processes. They have had no time to leave their groups.
            process, leaving = step.entry.keywords["process"], step.entry.keywords["leaving"]
            groups = [each for each in step.site.linked.site.all_groups() if group_title(each.name)]
            span.has_crashed = any(process in each.view.members and each.address not in leaving for each in groups)

    def lines(self) -> Iterator[str]:
        """Yield a line for each site of a finished replay, such as "n3 restarts at ..., and ends at ..."."""
        for number, sites in enumerate(self._replay.runs.values(), 1):
            if len(self._replay.runs) > 1:
                yield f"  run {number}:"
            for site in sorted(sites, key=lambda site: site.start.site):
                if (span := self._spans.get(site)) and not site.start.is_witness:
                    began = f"{node_name(site.start.site.site)} {'re' * self._replay.is_restart(site)}starts"
                    ended = f"{_ending(site, span)} at {seconds_text(span.last_ms)}"
                    yield f"  {began} at {seconds_text(span.first_ms)}, and {ended}"


def _ending(site: SiteReplay, span: _Span) -> str:
    if span.is_excluded:
        return "is excluded"
    if site.cut_off:
        return "its recording is cut off"
    return "crashes" if span.has_crashed or site.running_processes() else "ends"
