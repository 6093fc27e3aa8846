"""Decides what TLC's verdict means if a log is missing, or ends before the others.

TLC rejects a step that takes a packet which nobody has sent. If the sender's log stops before that, the step may well
be right. The steps before it then count as accepted, and the run is undecided unless the user allows that.
"""

import attrs

from vsync.check.unused import CUT_OFF, MISSING_LOGS
from vsync.cli.traces.file_result import FileResult
from vsync.modelcheck.validation.agreement import SpecCheckResult
from vsync.modelcheck.validation.node_steps import may_depend_on
from vsync.traces.format import open_trace
from vsync.traces.headers import JOINED


def with_spec(each: FileResult, spec: SpecCheckResult) -> FileResult:
    """Add TLC's result to that of the trace checker."""
    assert each.check_result is not None, "TLC gets only the files that could be read"
    protocol = spec.protocol
    if protocol and protocol.may_lack_cause and (each.check_result.ends_early or spec.lacks_log):
        with open_trace(each.path) as reader:
            step = next((fields for line, fields in reader.objects() if line == protocol.line), {})
        clock = step.get("clock")
        # The end of the file itself hides no earlier step, unless the file has one log after the other.
        ends = [end for end in each.loaded().ends if end.log or JOINED in reader.header.configuration]
        shorter = [
            end for end in ends if isinstance(clock, int) and end.clock < clock and may_depend_on(step, end.site)
        ]
        if spec.lacks_log and may_depend_on(step, ""):
            spec = attrs.evolve(spec, protocol=protocol.up_to_rejection())
        elif shorter:
            log = max(shorter, key=lambda end: end.clock).log or "a log"
            reason = f"TLC stops at line {protocol.line}, whose cause may lie beyond the end of {log}."
            advice = (
                "If that node had been killed when you took its log, pass --complete. "
                "If it was running, copy the logs once all nodes have stopped"
            )
            return _stopped(each, attrs.evolve(spec, protocol=protocol.up_to_rejection()), reason, advice, CUT_OFF)
    if spec.lacks_site and spec.rejection:
        spec = attrs.evolve(spec, unusable="")
    elif spec.lacks_site:
        return _stopped(each, spec, f"TLC stops early, because {spec.unusable}.", "Add it", MISSING_LOGS)
    spec = attrs.evolve(spec, unusable=spec.unusable.replace(str(each.path), each.file))
    has_verdict = each.is_supplement and spec.protocol is not None
    return attrs.evolve(each, spec=spec, error="" if has_verdict else spec.unusable)


def _stopped(each: FileResult, spec: SpecCheckResult, reason: str, advice: str, cause: str) -> FileResult:
    """Return the result for a run of which TLC has accepted a beginning, and cannot check the rest."""
    assert each.check_result is not None, "TLC gets only the files that could be read"
    is_allowed = cause in (each.check_result.allowed or ())
    error = "" if is_allowed else f"{reason} {advice}, or accept the steps up to there with --allow {cause}."
    return attrs.evolve(each, spec=attrs.evolve(spec, unusable=error, lacks_log=False), error=error, stop=reason)
