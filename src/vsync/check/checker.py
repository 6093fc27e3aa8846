"""Provides `check_file`, the Python equivalent of `vsync check`, for both traces and client histories.

This module is public, with the names in `__all__`.
"""

import contextlib
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from vsync.check.profiles import CheckOptions
from vsync.check.results import CheckResult
from vsync.check.trace_checker import GuaranteeViolated, TraceChecker, check_events
from vsync.errors import InputError
from vsync.traces.format import AnotherTrace

__all__ = ["GuaranteeViolated", "TraceChecker", "check_events", "check_file"]


def check_file(
    path: Path | str,
    guarantees: Iterable[str] | None = None,
    *,
    profile: str | None = None,
    without: Iterable[str] = (),
    complete: bool = False,
    ends_early: bool = False,
    allow: Iterable[str] = (),
    require: Iterable[str] = (),
    model: str | None = None,
    initial: Any = ...,
    budget: int | None = None,
) -> CheckResult:
    """Checks a trace, a client history, or a folder of them, as `vsync check` does.

    Args:
        path: A file, which may be compressed; a folder; a pattern with `*`; or `"-"` for standard input. The logs of
            one run are checked together. The output of Jepsen and Maelstrom is recognized.
        guarantees: The names of the only guarantees to check. `"module:function"` names a custom one.
        profile: A profile to use instead of the header's: `primary`, `partitionable`, `same-view` or `fifo`.
        without: The names of guarantees to leave out.
        complete: Whether the logs record every crash and leave, even if the header does not say so.
        ends_early: Whether the logs may lack their last events, as copies of running logs do. A file that promises an
            end marker does not need this.
        allow: The causes of unused input to accept: `cut-off`, `gaps`, `missing-logs` or `unknown-events`.
        require: The names of guarantees that must be checked for the trace to hold.
        model: Check client histories against this model or workload, such as `"register"`. A history of vsync needs it.
        initial: For histories: the initial value of each key. None is nil.
        budget: For histories: the most steps of the search for each key.

    Returns:
        The result. A violation does not raise. `holds` is true exactly if the command would exit with 0. Of
        several traces, it is the result for the first that is violated, or else for the first that does not hold, or
        else for the first. Its first note then names that trace. A history has one finding, about the property that
        was checked; one that cannot be read is undecided.

    Raises:
        InputError: If a file is not a valid trace, or a guarantee, a cause, the profile or the model is unknown, or an
            argument does not apply to this kind of file.
    """
    from vsync.check.file_check import FileCheck
    from vsync.check.many_files import check_all, open_files
    from vsync.traces.jepsen_store import is_of_jepsen

    required = _names(require)
    options = CheckOptions(
        guarantees=None if guarantees is None else _names(guarantees),
        promises=required,
        profile=profile,
        without=_names(without),
        complete=complete,
        ends_early=ends_early,
        allowed=_names(allow),
    )
    if model or is_of_jepsen(Path(path)):
        if options.guarantees is not None or required or profile or complete:
            raise InputError(f"{path} has client histories: leave out guarantees, require, profile and complete")
        from vsync.check.histories.files import check_histories

        return check_histories(
            str(path), model=model, initial=initial, budget=budget, allow=options.allowed, ends_early=ends_early
        )
    if initial not in (None, ...) or budget is not None:
        raise InputError("initial and budget apply only to client histories: pass model, too")
    with open_files([str(path)]) as files:
        if len(files) == 1 and not Path(path).is_dir():
            with contextlib.suppress(AnotherTrace):
                return FileCheck(files[0][1], options).check_result
        return check_all(str(path), files, options)


def _names(given: Iterable[str]) -> tuple[str, ...]:
    """Returns the given names. A single string counts as one name, and not as a sequence of letters."""
    return (given,) if isinstance(given, str) else tuple(given)
