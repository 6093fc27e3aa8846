"""Says what a verdict of `vsync check --spec` covers, and how far TLC has come while it runs."""

import threading
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from rich.text import Text

from vsync.check.wording import listed
from vsync.cli.terminal import PROGRESS_LINES, Meter, Terminal
from vsync.cli.traces.file_result import FileResult
from vsync.modelcheck.validation.agreement import SpecCheckResult
from vsync.modelcheck.validation.parts import PART_MESSAGES

if TYPE_CHECKING:
    from vsync.modelcheck.validation.protocol import ProtocolResult

#: What a run may have steps of, with the modules whose names show that it has.
_SUBJECTS: Final = {
    "site views": ("TraceSystem", "TraceSiteViews"),
    "multicasts": ("TraceSystem", "TraceGbcast", "TraceCbcast"),
    "process groups": ("TraceSystem", "Groups"),
    "state transfer": ("TraceStateTransfer", "StateTransfer"),
    "links": ("TraceLink", "Link"),
    "failure detectors": ("TraceFailureDetector", "FailureDetector"),
    "leases": ("TraceLease",),
    "node lifecycle": ("TraceLifecycle", "Lifecycle"),
    "watermarks": ("TraceWatermarks",),
    "logged services": ("TraceDurability",),
    "tools such as semaphores": ("TraceTools",),
}
_HOW_TO_RECORD: Final = (
    "To record them, run nodes or vsync.testing.simulate with steps=True, or replay a recording with --actions."
)
LOGGED_STEPS_MIN: Final = 5_000
"""From this number of steps on, progress is also written if there is no terminal."""


class StepProgress:
    """Counts the steps that TLC has accepted, and shows that number."""

    def __init__(self, terminal: Terminal, meter: Meter) -> None:
        self._terminal, self._meter = terminal, meter
        self._lock = threading.Lock()
        self._found = self._accepted = self._logged = 0

    def add(self, found: int, accepted: int) -> None:
        """Add to the steps that there are, and to those that are accepted. Any thread may call this."""
        with self._lock:
            self._found += found
            self._accepted += accepted
            self._meter.note(str(self))
            is_due = found > 0 or (self._accepted - self._logged) * PROGRESS_LINES >= self._found
            if is_due and self._found >= LOGGED_STEPS_MIN and not self._terminal.messages.file.isatty():
                self._logged = self._accepted
                self._terminal.say(f"TLC: accepted {self}")

    def __str__(self) -> str:
        return f"{self._accepted:,} of {self._found:,} steps" if self._found else "no steps"


def coverage(results: Sequence[FileResult]) -> Iterator[Text]:
    """Yield a few lines about all traces together: what TLC has checked, sampled, and not seen."""
    yield from _guarantees(
        [each for each in results if each.spec and (each.stop or not each.error) and not each.disagreement]
    )
    protocols = [each.spec.protocol for each in results if each.spec and each.spec.protocol]
    checked = sum((Counter(each.checked) for each in protocols if each.accepted), Counter[str]())
    not_checked = sum((Counter(each.not_checked) for each in protocols), Counter[str]())
    if checked:
        scope = _scope(results) if all(each.accepted for each in protocols) else " in the other files"
        yield Text(f"TLC accepts {_steps(checked)}{scope}: {_by_module(checked)}.", style="green")
    if not_checked:
        needs_directories = any(each.lacks_directories for each in protocols)
        why = ", since lifecycle steps need data directories at all nodes" if needs_directories else ""
        yield Text(f"TLC cannot check {_steps(not_checked)} ({_by_module(not_checked)}){why}.", style="yellow")
    yield from spec_warnings([each.spec for each in results if each.spec])
    for each in results:
        if each.stop and not each.error:
            yield Text(each.stop, style="yellow")
        elif each.is_left_out and each.error:
            yield Text(f"Not checked: {each.file}: {each.error.removeprefix(f'{each.file}: ')}.", style="yellow")
        elif each.spec and each.spec.lacks_log and not each.error:
            yield Text(f"Not checked: the lifecycle steps of {each.spec.unusable}.", style="yellow")
        elif each.is_supplement and each.unused:
            yield Text(f"Not checked: {'; '.join(each.unused.values())}.", style="yellow")
    if any(each.exit and not each.is_left_out for each in results):
        return  # the rest qualifies only a pass
    if protocols and not any(each.error for each in results):
        absent = [what for what, modules in _SUBJECTS.items() if not any(checked[m] or not_checked[m] for m in modules)]
        phrases = [f"steps of {listed(absent)}"] if absent and not any(each.stop for each in results) else []
        phrases += dict.fromkeys(phrase for each in protocols for phrase in each.lacks)
        if phrases:
            yield Text(f"Not recorded{_scope(results)}: {'; '.join(phrases)}.", style="dim")
        if omitted := dict.fromkeys(phrase for each in protocols for phrase in each.not_compared):
            yield Text(f"Not compared: {'; '.join(omitted)}.", style="dim")
    without = [each for each in results if each.spec and not (each.spec.protocol or each.is_supplement or each.stop)]
    if without:
        more = f", like {len(without) - 1} more," if without[1:] else ""
        subject = f"{without[0].file}{more}" if results[1:] else "The trace"
        yield Text(f"{subject} has no protocol steps{_scope(results)}. {_HOW_TO_RECORD}", style="dim")


def spec_warnings(results: Sequence[SpecCheckResult], of_steps: Sequence["ProtocolResult"] = ()) -> Iterator[Text]:
    """Yield TLC's warnings, and one for each edited definition in whose place TLC has used another.

    `of_steps` are the results for further traces, of which TLC has checked only the protocol events.
    """
    warnings = [*(each.warnings for each in results), *(each.warnings for each in of_steps)]
    for warning in dict.fromkeys(warning for each in warnings for warning in each):
        yield Text(f"TLC warns: {warning}", style="yellow")
    protocols = [*(each.protocol for each in results if each.protocol), *of_steps]
    for phrase, count in Counter(phrase for each in protocols for phrase in each.unread_edits).items():
        scope = f" in {count} of {len(protocols)} traces" if count < len(protocols) else ""
        yield Text(f"The steps were not compared with your edit of {phrase}{scope}.", style="yellow")


def _guarantees(agreed: Sequence[FileResult]) -> Iterator[Text]:
    """Yield on how many of the service events TLC has confirmed the trace checker."""
    agreed = [each for each in agreed if each.parts and each.parts.events and not each.has_only_own_guarantees]
    parts = [each.parts for each in agreed if each.parts]
    if not parts:
        return
    scope = f" in {len(agreed)} traces" * (len(agreed) > 1) + _scope(agreed)
    if not all(each.is_whole for each in parts):
        events = sum(each.check_result.counts.events for each in agreed if each.check_result)
        sampled = sum(each.events for each in parts)
        scope += f", but only on samples of {PART_MESSAGES} messages at a time ({sampled:,} of {events:,} events)"
    is_accepted = all(each.spec and each.spec.accepted for each in agreed)
    left_out = [*dict.fromkeys(name for each in parts for name in each.left_out)]
    if left_out:
        yield Text(f"TLC cannot be told of a gap in a log, so it has left out {listed(left_out)}.", style="yellow")
    which = "the other guarantees" if left_out else "the guarantees"
    yield Text(f"TLC agrees on {which}{scope}.", style="green" if is_accepted else "red")


def _scope(results: Sequence[FileResult]) -> str:
    lines = next((each.prefix_lines for each in results if each.prefix_lines), None)
    if not lines:
        return ""
    traces = [each for each in results if not each.is_supplement]
    of_nodes = ", and as many of the files *.steps" if len(traces) < len(results) else ""
    return f" in the first {lines} lines{' of each' * (len(traces) > 1)}{of_nodes}"


def _steps(counts: Counter[str]) -> str:
    return "1 step" if counts.total() == 1 else f"{counts.total():,} steps"


def _by_module(counts: Counter[str]) -> str:
    return ", ".join(f"{module} {count:,}" for module, count in counts.most_common())
