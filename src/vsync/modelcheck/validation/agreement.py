"""Checks traces with TLC, and compares its verdicts with those of the Python checker.

Both checkers check the same guarantees on the service events, one in Python and one in TLA+. They agree if they find
the same guarantees violated, each first at the same event; if not, one of them has a bug. TLC alone checks the protocol
events, if there are any: each step must be allowed by the specification. If the guarantees hold but a step is not
allowed, that is a disagreement, too: the implementation or the specification is wrong.

The traces are split into batches, which several runs of TLC check in parallel.

Spec: TraceService, TraceCbcast, TraceSiteViews. Paper: 2.4.
"""

from __future__ import annotations

import re
import threading
from collections import Counter
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import attrs

from vsync.actions import ARGUMENTS
from vsync.check.results import CheckResult, TlcCheckResult, disagreement
from vsync.errors import EngineStopped, InputError
from vsync.jobs.cores import usable_cores
from vsync.modelcheck.validation.node_steps import MissingSite, possible_runs
from vsync.modelcheck.validation.parts import Parts
from vsync.modelcheck.validation.recorded.packed import PackedLines
from vsync.modelcheck.validation.recorded.writing import MissingLog
from vsync.modelcheck.validation.service import check_files_with_tlc
from vsync.traces.format import of_other_protocols, open_trace

if TYPE_CHECKING:
    from vsync.modelcheck.validation.protocol import OnEvaluated, ProtocolResult

OnSteps = Callable[[int, int], None]

BATCH_MAX: Final = 125
"""The most traces in a batch. Large batches are faster; with small ones, less work is lost on Ctrl-C."""
BATCH_MIN: Final = 20
"""The smallest number of traces for which another batch pays off. Each batch starts TLC several times."""


@attrs.frozen(kw_only=True)
class SpecCheckResult:
    """TLC's verdict on one trace: whether the guarantees hold, and whether the specification allows each step.

    Attributes:
        service: The verdict on the service events, which are the views, multicasts and deliveries.
        protocol: The verdict on the protocol steps. None if the trace has none, or if none can be checked.
        unusable: Why some or all protocol steps cannot be checked, or an empty string.
        lacks_log: Whether that reason is a node's missing file `*.steps`. `protocol` is then the verdict on the steps
            that do not need the file.
        lacks_site: Whether that reason is the missing log of a site. `protocol` is then the verdict on the steps before
            the first packet from that site arrives.
    """

    service: TlcCheckResult
    protocol: ProtocolResult | None = None
    unusable: str = ""
    lacks_log: bool = False
    lacks_site: bool = False

    @property
    def accepted(self) -> bool:
        """Whether all guarantees hold and the specification allows each step."""
        return self.service.accepted and (self.protocol is None or self.protocol.accepted)

    @property
    def rejection(self) -> str:
        """A description of the first step that the specification forbids, or an empty string if it allows all steps."""
        if self.protocol is None or self.protocol.accepted:
            return ""
        return f"{self.protocol.module} does not allow line {self.protocol.line}: {self.protocol.reason}"

    def told(self, file: str = "", first_lines: Mapping[str, int] | None = None) -> list[str]:
        """Returns the lines of the report on the rejected step, or an empty list if no step is rejected.

        The arguments say how to name lines of the trace, as for `ProtocolResult.told`.
        """
        return self.protocol.told(file, first_lines) if self.protocol else []

    @property
    def warnings(self) -> tuple[str, ...]:
        """TLC's warnings about the specification, from both checks. They change no verdict."""
        of_steps = self.protocol.warnings if self.protocol else ()
        return tuple(dict.fromkeys((*self.service.warnings, *of_steps)))

    def disagreement(self, check_result: CheckResult | TlcCheckResult) -> str:
        """Describes how TLC's verdict differs from `check_result`, the verdict of the Python checker.

        Returns an empty string if they agree. A forbidden step in a trace whose guarantees hold is a disagreement too.
        """
        differences = disagreement(check_result, self.service)
        if differences:
            return f"the Python checker and TLC disagree: {differences}"
        if check_result.accepted and self.rejection:
            return f"the guarantees hold, but {self.rejection}"
        return ""

    def as_json(self) -> dict[str, Any]:
        """Returns the verdict as a JSON object."""
        return {
            "accepted": self.accepted and not self.unusable,
            "violated": [
                {"guarantee": name, "group": group, "line": line}
                for (group, name), line in sorted(self.service.first_events.items())
            ],
            "conflicts": [{"guarantee": name, "group": group} for group, name in sorted(self.service.in_conflict)],
            "steps": self.protocol.steps if self.protocol else 0,
            "unjudged": self.protocol.unchecked if self.protocol else 0,
            "checked": _by_module(self.protocol.checked) if self.protocol else [],
            "not_checked": _by_module(self.protocol.not_checked) if self.protocol else [],
            "lacks": list(self.protocol.lacks) if self.protocol else [],
            "not_compared": list(self.protocol.not_compared) if self.protocol else [],
            "unread_edits": list(self.protocol.unread_edits) if self.protocol else [],
            "warnings": list(self.warnings),
            "rejected": {
                "module": self.protocol.module,
                "line": self.protocol.line,
                "steps_before": sum(self.protocol.before.values()),
                "reason": self.protocol.reason,
                "explanation": list(self.protocol.explanation),
            }
            if self.protocol and not self.protocol.accepted
            else None,
            "unusable": self.unusable or None,
        }


def check_by_spec(
    paths: Sequence[Path | str],
    *,
    cores: int | None = None,
    on_done: Callable[[int], None] = lambda traces: None,
    on_evaluated: OnEvaluated | None = None,
    chosen: Mapping[Path | str, Parts] | None = None,
    prefix: int | None = None,
    on_steps: OnSteps = lambda found, accepted: None,
) -> list[SpecCheckResult]:
    """Checks the traces in files with TLC, and returns the verdicts in the order of the files.

    Arguments and errors: as for `checked_by_spec`.
    """
    results = dict(
        checked_by_spec(
            paths,
            cores=cores,
            on_done=on_done,
            on_evaluated=on_evaluated,
            chosen=chosen,
            prefix=prefix,
            on_steps=on_steps,
        )
    )
    return [results[index] for index in range(len(paths))]


def checked_by_spec(
    paths: Sequence[Path | str],
    *,
    cores: int | None = None,
    on_done: Callable[[int], None] = lambda traces: None,
    on_evaluated: OnEvaluated | None = None,
    stop: threading.Event | None = None,
    chosen: Mapping[Path | str, Parts] | None = None,
    prefix: int | None = None,
    on_steps: OnSteps = lambda found, accepted: None,
) -> Generator[tuple[int, SpecCheckResult], None, None]:
    """Checks the traces in files with TLC, and yields each verdict as soon as it is known, with the index of its file.

    All runs of TLC have ended when the generator ends.

    Args:
        paths: The files of the traces.
        cores: The number of cores to use, or None for all.
        on_done: Called with the number of further traces that are done. Each trace is counted twice, once for its
            service events and once for its protocol events.
        on_evaluated: Called from any thread with the expressions of the specification that the steps have exercised.
        stop: Ends the checking when another thread or a signal handler sets it.
        chosen: For each file, the service events to check. By default, all are checked.
        prefix: If given, only the protocol events in this many first lines of each run are checked.
        on_steps: Reports progress, as for `check_protocol_with_tlc`.

    Raises:
        InputError: If a trace cannot be used.
        EngineError: If TLC gives no complete verdicts.
    """
    cores = max(1, cores or usable_cores())
    stop = stop or threading.Event()
    parts = _batches(len(paths), cores)
    # The two checks of a long run take turns. Side by side they would save little of its time, and double its memory.
    is_long_run = len(parts) == 1 and not all(each.is_whole for each in (chosen or {}).values())
    with ThreadPoolExecutor(max_workers=1 if is_long_run else cores) as pool:
        running: dict[Future[Any], int] = {}
        for number, part in enumerate(parts):
            of_part = [paths[index] for index in part]
            running[pool.submit(check_files_with_tlc, of_part, stop=stop, parts=chosen)] = number
            own_cores = cores if len(parts) == 1 else 1
            running[pool.submit(_check_protocol, of_part, stop, on_evaluated, own_cores, prefix, on_steps)] = number
        waiting = Counter(running.values())
        try:
            for future in as_completed(running):
                future.result()
                number = running[future]
                on_done(len(parts[number]))
                waiting[number] -= 1
                if not waiting[number]:
                    service, protocol = (each.result() for each, of in running.items() if of == number)
                    for index, of_service, (steps, unusable) in zip(parts[number], service, protocol, strict=True):
                        yield (
                            index,
                            SpecCheckResult(
                                service=of_service,
                                protocol=steps,
                                unusable=str(unusable),
                                lacks_log=isinstance(unusable, MissingLog),
                                lacks_site=isinstance(unusable, MissingSite),
                            ),
                        )
        except EngineStopped:
            pool.shutdown(cancel_futures=True)
        except BaseException:
            stop.set()
            pool.shutdown(cancel_futures=True)
            raise


def _by_module(counts: Mapping[str, int]) -> list[dict[str, Any]]:
    return [{"module": module, "steps": steps} for module, steps in counts.items()]


def _batches(traces: int, cores: int) -> list[range]:
    """Splits the traces into batches of a suitable size, the same number for each core."""
    rounds = -(-traces // (cores * BATCH_MAX))
    count = min(-(-traces // BATCH_MIN), rounds * cores)
    return [range(start, traces, count) for start in range(count)]


def _check_protocol(
    paths: Sequence[Path | str],
    stop: threading.Event,
    on_evaluated: OnEvaluated | None,
    cores: int,
    prefix: int | None = None,
    on_steps: OnSteps = lambda found, accepted: None,
    *,
    with_lifecycle: bool = True,
) -> list[tuple[ProtocolResult | None, str | InputError]]:
    """Checks the protocol steps of traces with TLC, and returns a pair for each file.

    The pair has the verdict, which is None if no step was checked, and the reason why steps could not be checked, which
    is normally empty. With `with_lifecycle=False`, the steps of Lifecycle are left unchecked.
    """
    from vsync.modelcheck.validation.protocol import (
        check_protocol_with_tlc,  # only here, because it imports all the protocols
    )
    from vsync.modelcheck.validation.start_orders import best_order

    numbers: list[list[int]] = []
    foreign: list[str] = []
    counts: list[tuple[int, int]] = []

    def count(found: int, accepted: int) -> None:
        counts.append((found, accepted))
        on_steps(found, accepted)

    def steps() -> Iterator[list[Mapping[str, Any]]]:
        for path in paths:
            with open_trace(path) as reader:
                has_steps = any("action" in fields for _, objects in reader.chunks() for fields in objects)
            with open_trace(path) as reader:
                packed = PackedLines(stop)
                lines = [(number, packed.add(fields)) for number, fields in reader.objects()] if has_steps else []
            runs = possible_runs(lines, prefix)
            if not with_lifecycle:
                runs = ([(number, _strip_if_lifecycle_step(fields)) for number, fields in run] for run in runs)
            lines = best_order(runs, stop)
            foreign.append(of_other_protocols(reader.header) if has_steps else "")
            numbers.append([number for number, _ in lines])
            yield [fields for _, fields in lines] if has_steps and not foreign[-1] else []
            packed.release()  # the lines of all traces are kept, for the report of a rejection

    try:
        results = check_protocol_with_tlc(
            steps(), stop=stop, on_evaluated=on_evaluated, cores=cores, on_steps=count, explain=True
        )
    except InputError as problem:
        on_steps(-sum(found for found, _ in counts), -sum(accepted for _, accepted in counts))
        if len(paths) == 1 and isinstance(problem, MissingLog):
            ((others, error),) = _check_protocol(
                paths, stop, on_evaluated, cores, prefix, on_steps, with_lifecycle=False
            )
            return [(others, error or MissingLog(f"{paths[0]}: {problem}"))]
        if len(paths) == 1 and isinstance(problem, MissingSite):
            ((before, reason),) = _check_protocol(paths, stop, on_evaluated, cores, problem.before, on_steps)
            if before:
                rest = Counter(before.not_checked) + problem.rest
                before = attrs.evolve(before, unchecked=rest.total(), not_checked=rest)
            return [(before, reason or problem)]
        if len(paths) == 1:
            return [(None, f"{paths[0]}: {_missing_argument(paths[0]) or _with_line_of_file(problem, numbers)}")]
        half = len(paths) // 2  # bisect, so that one unusable trace does not keep the others from being checked
        parts = (paths[:half], paths[half:])
        return [each for part in parts for each in _check_protocol(part, stop, on_evaluated, cores, prefix, on_steps)]
    return [
        (_as_in_file(check_result, path, lines) if check_result.steps + check_result.unchecked else None, reason)
        for check_result, path, lines, reason in zip(results, paths, numbers, foreign, strict=True)
    ]


def _strip_if_lifecycle_step(line: Mapping[str, Any]) -> Mapping[str, Any]:
    """Strips a step of Lifecycle down to its action, so that it counts as not checked. Other lines are unchanged."""
    return {"action": line["action"]} if str(line.get("action")).startswith("Lifecycle!") else line


def _missing_argument(path: Path | str) -> str:
    """Returns an error message for the first step in a trace that lacks an argument, or else an empty string.

    TLC would fail on such a step too, but would not name the line.
    """
    import vsync.site.linked_site  # noqa: F401 (registers the actions)

    with open_trace(path) as reader:
        for line, fields in reader.objects():
            action, given = str(fields.get("action")), fields.get("arguments")
            for name in ARGUMENTS.get(action, ()):
                is_optional = name == "older"  # traces up to 0.6.0 lack it
                if not is_optional and (not isinstance(given, dict) or name not in given):
                    return f'line {line}: the step {action} lacks its argument "{name}": add it'
    return ""


def _with_line_of_file(problem: InputError, numbers: Sequence[Sequence[int]]) -> str:
    """Returns the message of `problem`, with its line number changed from that in the run to that in the file.

    The two can differ, because the steps are reordered for the check. `numbers[0]` has the file's line number for each
    line of the run.
    """
    if not numbers:  # no writer has got the run
        return str(problem)
    place = r"^((?:\w+ does not allow )?line )(\d+)"
    return re.sub(place, lambda found: f"{found[1]}{numbers[0][int(found[2]) - 2]}", str(problem))


def _as_in_file(check_result: ProtocolResult, path: Path | str, numbers: Sequence[int]) -> ProtocolResult:
    """Adapts the verdict on a rejected run to the file from which the run was read.

    Line numbers are mapped through `numbers`, which has the file's line number for each line of the run. The report
    also gets the names from the file's header.
    """
    if check_result.line is None:
        return check_result
    check_result = attrs.evolve(check_result, line=numbers[check_result.line - 2])
    if (rejection := check_result.rejection) is None:
        return check_result
    related = rejection.related
    if related and related.line:
        related = attrs.evolve(related, line=numbers[related.line - 2])
    with open_trace(path) as reader:
        rejection = attrs.evolve(rejection, related=related, names=rejection.names.with_header(reader))
    return attrs.evolve(check_result, rejection=rejection, explanation=rejection.lines())
