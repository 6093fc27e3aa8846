"""What a check could not use of its input. Each cause makes a trace undecided, unless `--allow` names it."""

import re
from collections.abc import Iterable

import attrs

from vsync.check.file_check import FileCheck
from vsync.check.wording import listed
from vsync.traces.format import Installed
from vsync.version import __version__

CAUSES = ("cut-off", "gaps", "missing-logs", "unknown-events")
NAMED_MAX = 3


@attrs.frozen(kw_only=True)
class Processes:
    """The processes that have events in a trace, and the members of its views that have none."""

    logged: frozenset[str] = frozenset()
    absent: frozenset[str] = frozenset()


def processes_of(check: FileCheck) -> Processes:
    """Return who has a log in the trace, and who lacks one."""
    logs = check.logs.values()
    installs = (change for log in logs for change in log.changes if isinstance(change, Installed))
    logged = frozenset(log.name for log in logs)
    return Processes(logged=logged, absent=frozenset(name for each in installs for name in each.view.members) - logged)


def unused_input(check: FileCheck) -> dict[str, str]:
    """Return a phrase for each cause that applies. Logs that the header calls incomplete need no permission."""
    result, header, found = check.check_result, check.header, {}
    if result.truncated:
        found["cut-off"] = "the last line is cut off"
    if header.incomplete is not True:
        declared = {*(header.incomplete or ())}
        if names := {log.name for log in check.logs.values() if log.gaps} - declared:
            found["gaps"] = f"lines of {_some(names)} are missing"
        if absent := processes_of(check).absent - declared:
            found["missing-logs"] = f"there is no log of {_some(absent)}"
    if result.unknown and _numbers(header.release or "") <= _numbers(__version__):
        found["unknown-events"] = f"events named {_some(result.unknown)} were skipped"
    return found


def _numbers(release: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d{1,9}", release)[:3]]


def _some(names: Iterable[str]) -> str:
    ordered = sorted(names)
    return listed(ordered[:NAMED_MAX] + (["others"] if ordered[NAMED_MAX:] else []))
