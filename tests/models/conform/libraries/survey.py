"""Searches for the real bugs with the default settings of `vsync conform`, confirms each, and prints a table."""

import argparse
import os
import sys
import tempfile
from pathlib import Path

import msgspec
from catalog import BUGS, SETTINGS, Bug, NotInstalled

from vsync.conform import check_program, run_scenario


def survey(name: str, bug: Bug, folder: Path) -> bool:
    """Print the row of one bug, and return whether it was found and confirmed. The time includes shrinking."""
    command = bug.adapter(folder)
    before = sum(os.times()[:4])
    report = check_program(command, SETTINGS, progress=True)
    seconds = sum(os.times()[:4]) - before
    if not report.failed:
        print(f"| `{name}` | nothing | {report.runs} | {seconds:.0f} | | |", flush=True)
        return False
    rule, scenario = report.failed.failure.rule, report.failed.scenario
    recorded = run_scenario(command, SETTINGS, bug.scenario).failure
    if not recorded or recorded.rule != bug.breaks:
        print(f"{name}: the run in bugs.toml no longer breaks {bug.breaks}; replace it", file=sys.stderr)
        is_confirmed = False
    elif bug.fixed_in:
        is_confirmed = run_scenario(bug.adapter(folder, bug.fixed_in), SETTINGS, scenario).failure is None
    else:
        is_confirmed = bug.is_shown_by_script(folder)
    confirmed = "yes" if is_confirmed else "**no**"
    print(f"| `{name}` | {rule} | {report.runs} | {seconds:.0f} | {len(scenario.moves)} | {confirmed} |", flush=True)
    print(f"{name}: {msgspec.json.encode(scenario).decode()}", file=sys.stderr)
    return is_confirmed and rule == bug.breaks


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Exits with 1 if a bug is missed or not confirmed.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="only this bug")
    names = parser.parse_args().names or [*BUGS]
    if unknown := [name for name in names if name not in BUGS]:
        parser.error(f"unknown bug {unknown[0]!r}: choose from {', '.join(BUGS)}")

    print("| Bug | Found | Runs | CPU seconds | Moves | Confirmed |\n|---|---|--:|--:|--:|---|")
    with tempfile.TemporaryDirectory() as folder:
        try:
            found = sum(survey(name, BUGS[name], Path(folder)) for name in names)
        except (NotInstalled, FileNotFoundError) as error:
            parser.exit(2, f"{error}\n")
    print(f"\n{found} of {len(names)} are found and confirmed.")
    return int(found < len(names))


if __name__ == "__main__":
    sys.exit(main())
