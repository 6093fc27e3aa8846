"""Runs `vsync conform` with its default settings on planted bugs, or on the correct programs, and prints a table."""

import argparse
import os
import sys
import tempfile
from pathlib import Path

from planting import HALVES, LEVELS, build, read_bugs

from vsync.conform import Settings, check_program


def search(name: str, command: list[str], level: str, arguments: argparse.Namespace) -> bool:
    """Print the row of one search, and return whether it has found a failure. The time includes shrinking."""
    before = sum(os.times()[:4])
    report = check_program(command, Settings(level=level), runs=arguments.runs, seed=arguments.seed)
    seconds, failed = sum(os.times()[:4]) - before, report.failed
    rule, moves = (failed.failure.rule, len(failed.made)) if failed else ("nothing", "")
    print(f"| `{name}` | {rule} | {report.runs} | {seconds:.1f} | {moves} |", flush=True)
    return bool(failed)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Exits with 1 if a bug passes or a program fails.")
    parser.add_argument("which", choices=[*HALVES, "correct"])
    parser.add_argument("names", nargs="*", metavar="NAME", help="only this program, or this PROGRAM.BUG")
    parser.add_argument("--runs", type=int, help="in place of the default of vsync conform")
    parser.add_argument("--seed", type=int, default=0)
    arguments = parser.parse_args()

    bugs = [] if arguments.which == "correct" else read_bugs(arguments.which)
    rows = {str(bug): (bug.program, [bug.name]) for bug in bugs} or {program: (program, []) for program in LEVELS}
    if unknown := [name for name in arguments.names if name not in rows and name not in LEVELS]:
        parser.error(f"unknown name {unknown[0]!r}: choose from {', '.join(LEVELS | rows)}")
    rows = {name: row for name, row in rows.items() if not arguments.names or {name, row[0]} & {*arguments.names}}

    print("| Program | Found | Runs | CPU seconds | Moves |\n|---|---|--:|--:|--:|")
    with tempfile.TemporaryDirectory() as folder:
        built = {program: build(Path(folder), program, bugs) for program in {program for program, _ in rows.values()}}
        found = sum(
            search(name, [str(built[program]), *switch], LEVELS[program], arguments)
            for name, (program, switch) in rows.items()
        )
    print(f"\n{found} of {len(rows)} have failed.")
    return int(found != (len(rows) if bugs else 0))


if __name__ == "__main__":
    sys.exit(main())
