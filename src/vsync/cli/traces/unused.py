"""What `check`, `explain`, `import` and `replay` could not use of their input.

Each finds a phrase for each cause that applies. A cause makes the result undecided, unless `--allow` names it.
"""

import argparse
from collections.abc import Collection, Iterable, Mapping

import attrs
from rich.text import Text

from vsync.check.file_check import FileCheck
from vsync.check.wording import listed
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.traces.format import Installed
from vsync.traces.joined import release_numbers
from vsync.traces.rotated import is_rotated
from vsync.version import __version__

CUT_OFF, GAPS, MISSING_LOGS = "cut-off", "gaps", "missing-logs"
SKIPPED_LINES, UNKNOWN_EVENTS = "skipped-lines", "unknown-events"
NAMED_MAX = 3


def add_allow(parser: argparse.ArgumentParser, *causes: str) -> None:
    """Declare `--allow`, with the causes that a command can find."""
    parser.add_argument(
        "--allow", action="append", choices=causes, metavar="CAUSE", help=f"accept unused input: {', '.join(causes)}"
    )


def unexcused(unused: Mapping[str, str], allowed: Iterable[str] | None) -> dict[str, str]:
    """Return the part of the unused input that the user has not allowed."""
    return {cause: phrase for cause, phrase in unused.items() if cause not in (allowed or ())}


def undecided_because(unused: Mapping[str, str]) -> str:
    """Name the unused input, and the options that accept it."""
    return f"{'; '.join(unused.values())}; {' '.join(f'--allow {cause}' for cause in unused)} accepts that"


def concluded(
    outcome: Outcome, unused: Mapping[str, str], allowed: Iterable[str] | None, terminal: Terminal
) -> Outcome:
    """Report the unused input of a whole command. Unless it is allowed, a success becomes undecided."""
    outcome = attrs.evolve(outcome, fields={**outcome.fields, "unused": dict(unused)})
    if outcome.exit is Exit.HOLDS and (left := unexcused(unused, allowed)):
        terminal.show(Text(f"Undecided: {undecided_because(left)}.", "yellow"))
        return attrs.evolve(outcome, exit=Exit.NOT_CHECKED)
    show_unused(unused, terminal)
    return outcome


def show_unused(unused: Mapping[str, str], terminal: Terminal) -> None:
    """Name the unused input, if there is any."""
    if unused:
        terminal.show(Text(f"Not all input was used: {'; '.join(unused.values())}.", "yellow"))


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
        found[CUT_OFF] = "the last line is cut off"
    if header.incomplete is not True:
        declared = {*(header.incomplete or ())}
        if names := {log.name for log in check.logs.values() if log.gaps} - declared:
            found[GAPS] = f"lines of {_some(names)} are missing"
        found |= missing_logs(processes_of(check).absent - declared)
    elif is_rotated(header):  # it lacks its beginning, which does not excuse the logs of other nodes
        found |= missing_logs(processes_of(check).absent)
    if result.unknown and release_numbers(header.release) <= release_numbers(__version__):
        found[UNKNOWN_EVENTS] = f"events named {_some(result.unknown)} were skipped"
    return found


def missing_logs(absent: Collection[str]) -> dict[str, str]:
    """Return the cause for these members without a log, if there are any."""
    return {MISSING_LOGS: f"there is no log of {_some(absent)}"} if absent else {}


def _some(names: Iterable[str]) -> str:
    ordered = sorted(names)
    return listed(ordered[:NAMED_MAX] + (["others"] if ordered[NAMED_MAX:] else []))
