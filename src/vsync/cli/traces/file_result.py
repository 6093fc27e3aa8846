"""The result of `vsync check` for one file: its exit code, its verdict in words, and its JSON object."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import attrs

from vsync.check.file_check import FileCheck
from vsync.check.guarantees.properties import GUARANTEES
from vsync.check.many_files import CheckedTrace
from vsync.check.narration import Names
from vsync.check.narration.events import SITES
from vsync.check.results import CheckResult, TlcCheckResult
from vsync.check.show.naming import OF_NODES, group_names
from vsync.check.statuses import Status
from vsync.check.summary import ViewSummary
from vsync.check.verdict import (
    HOLDS,
    NOT_CHECKED,
    TlcOpinion,
    TraceVerdict,
    missing_event,
    unmet_requirements,
    verdict_of,
)
from vsync.cli.guarantee_options import repeat_options
from vsync.cli.layout import counted
from vsync.cli.outcome import Exit
from vsync.cli.terminal import Terminal
from vsync.modelcheck.validation.agreement import SpecCheckResult
from vsync.modelcheck.validation.own.verdict import StepsVerdict
from vsync.modelcheck.validation.parts import Parts


@attrs.frozen(kw_only=True)
class FileResult(CheckedTrace):
    """What the trace checker, and with `--spec` TLC, found in one trace."""

    spec: SpecCheckResult | None = None
    own_steps: StepsVerdict | None = None
    """In place of `spec`, the verdict of a user's trace module."""
    views: Sequence[ViewSummary] = ()
    parts: Parts | None = None
    """The events that TLC gets."""
    parts_result: CheckResult | TlcCheckResult | None = None
    """The trace checker's result for the same events, to compare with TLC's."""
    prefix_lines: int | None = None
    is_supplement: bool = False
    """Whether these are the files `*.steps` beside some traces."""
    stop: str = ""
    """Why TLC has checked only the beginning of the run, if a log is missing or ends early."""

    @property
    def is_left_out(self) -> bool:
        """Whether this is an additional file of a run, such as `*.steps`, in which nothing can be checked.

        Such a file does not affect the verdict on its run.
        """
        if not self.is_supplement or self.spec is None:
            return self.is_supplement and self.lacks_header
        if self.spec.protocol and self.spec.protocol.steps:
            return False
        return self.spec.lacks_log or not self.error

    @property
    def has_only_own_guarantees(self) -> bool:
        """Whether all guarantees that were checked are the user's, which TLC does not know."""
        findings = self.check_result.findings if self.check_result else ()
        checked = [finding for finding in findings if finding.status is not Status.NOT_CHECKED]
        return bool(checked) and all(GUARANTEES[finding.guarantee].own for finding in checked)

    @property
    def unused(self) -> Mapping[str, str]:
        """The input that was not used, as a phrase for each cause."""
        return self.check_result.unused if self.check_result else {}

    def loaded(self) -> FileCheck:
        """Return the check of the file, with its events. If it was not kept, as among many files, it is repeated."""
        return self.file_check or FileCheck(self.path, self.options)

    @cached_property
    def names(self) -> Names:
        """What the report calls the groups. JSON has their identifiers."""
        return group_names(self.loaded())

    @property
    def unmet(self) -> dict[str, str]:
        """The guarantees that are required but were not checked, each with the reason."""
        return unmet_requirements(self.check_result) if self.check_result else {}

    @property
    def flags(self) -> tuple[str, ...]:
        """The options with which another command checks the file in the same way."""
        assert self.check_result is not None, "an unreadable file has no verdict"
        violated = (each.guarantee for each in self.check_result.violations)
        return repeat_options(self.options, violated, self.check_result.profile)

    @property
    def verdict_flags(self) -> tuple[str, ...]:
        """The options in `flags` and those of `--allow`, which `check` and `explain` need to reach the same verdict."""
        return (*self.flags, *(word for cause in self.options.allowed or () for word in ("--allow", cause)))

    @property
    def disagreement(self) -> str:
        """How TLC and the trace checker differ; empty if they agree, or if TLC did not run."""
        result = self.parts_result or self.check_result
        return self.spec.disagreement(result) if self.spec and result else ""

    @property
    def rejection(self) -> list[str]:
        """The report of the step that TLC has rejected, beginning with its headline; empty if there is none."""
        if self.own_steps:
            return self.own_steps.told(self.file)
        return self.spec.told(self.file, self.first_lines) if self.spec else []

    @property
    def missing_event(self) -> str:
        """The essential kind of event that may be misnamed in the trace, if any."""
        return missing_event(self.check_result) if self.check_result else ""

    @property
    def exit(self) -> Exit:
        """The exit code for this file alone."""
        return Exit(self._decide().code)

    @property
    def verdict(self) -> str:
        """The verdict in words."""
        return self._decide().words

    def note_failure(self, terminal: Terminal) -> None:
        """Tell the terminal if the file does not hold, so that a signal cannot lose that verdict."""
        if self.exit is Exit.VIOLATED:
            terminal.note_failure(f"{self.file}: {self.verdict}")

    def _decide(self) -> TraceVerdict:
        if self.check_result is None:
            return TraceVerdict(NOT_CHECKED, f"not checked: {self.error.removeprefix(f'{self.file}: ')}")
        steps = self.spec.protocol.steps if self.spec and self.spec.protocol else 0
        tlc = TlcOpinion(
            has_failed=bool(self.error),
            rejection="".join(self.rejection[:1]),
            disagreement=self.disagreement,
            steps=self.own_steps.counts.actions.total() if self.own_steps else steps,
        )
        if self.is_supplement and tlc.has_failed:
            return TraceVerdict(NOT_CHECKED, tlc.failure)
        if self.is_supplement and tlc.steps and not tlc.rejection:
            return TraceVerdict(HOLDS, "holds")
        verdict = verdict_of(self.check_result, tlc)
        if self.own_steps and not self.check_result.counts.events:
            if self.error:
                return TraceVerdict(NOT_CHECKED, "undecided")
            if verdict.code == HOLDS:
                return TraceVerdict(HOLDS, "holds")
        return verdict

    @property
    def headline(self) -> str:
        """The verdict, with the size of the trace."""
        if self.check_result is None or self.is_supplement:
            return self.verdict
        counts = self.check_result.counts
        if self.own_steps and not counts.events:
            return self.verdict
        processes = counts.processes - len(self._sites()) or counts.processes
        return f"{self.verdict} ({counted(counts.events, 'event')}, {counted(processes, 'process')})"

    def _sites(self) -> set[str]:
        """Return the sites that have events of their own, which makes them look like processes."""
        assert self.check_result is not None, "an unreadable file has no events"
        if any(finding.group == SITES for finding in self.check_result.findings):  # the simulator records their views
            return {span.log.name for span in self.loaded().spans.get(SITES, ())}
        # A site writes `mark` events, for example to say that it counts on witnesses.
        if self.check_result.source.startswith(OF_NODES):
            return {name for name in self.loaded().compact.logs if name.count(".") == 1}
        return set()

    def as_json(self) -> dict[str, Any]:
        """Return this file's entry in the JSON list `files`."""
        judgement = self.check_result.as_json() if self.check_result else None
        if judgement and self.is_supplement:  # it has no events, so it holds unless it fails the check of its folder
            judgement["holds"] = self.is_left_out or not self.exit
        spec = self.own_steps or self.spec
        if judgement and self.own_steps and not self.exit:  # steps alone exercise no guarantee
            judgement["holds"] = True
        return {
            "file": self.file,
            "verdict": self.exit.verdict,
            "error": self.error or None,
            "judgement": judgement,
            "spec": spec.as_json() if spec else None,
            "prefix": self.prefix_lines,
            "disagreement": self.disagreement or None,
            "first_lines": dict(self.first_lines),
            "required_but_not_judged": self.unmet,
            "unused": dict(self.unused),
            "views": [attrs.asdict(view) for view in self.views] or None,
            "events_for_tlc": self.parts.events if self.parts else None,
            "left_out_by_tlc": list(self.parts.left_out) if self.parts else None,
        }
