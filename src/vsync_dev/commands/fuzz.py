"""`vsync dev fuzz`: random and mutated inputs for the decoders of messages and packets.

    vsync dev fuzz --inputs 1000000 --seed 1

An input follows from seed and number alone: `--first N --inputs 1` repeats a finding. `--planted BUG` breaks the
decoder first, in one of the ways of `vsync_dev.fuzz.planted`, to see that it is found.

JSON: `inputs` (how many were given: it stops after 100 findings), `seed`, `first`, `planted`, `seconds`, `accepted`,
`refused`, `findings` (how many by symptom, and the first ones with decoder, number, way, symptom, sentence and input in
hexadecimal), `decoders` (accepted and refused by decoder and way), `slowest_ms`, `memory` (the most bytes allocated for
one byte of an input of at least 1 kB, and in all).
"""

import argparse
import contextlib
from typing import Any

from rich.table import Table
from rich.text import Text

from vsync.cli.options import at_least
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync_dev.fuzz.fuzzer import STEP, TIMEOUT_MS, Finding, Report, fuzz
from vsync_dev.fuzz.planted import BUGS

DESCRIPTION = "Give the decoders of messages and packets random and mutated inputs."
EXIT_CODES = {
    0: "no input exposed a bug",
    1: "an input exposed a bug",
    2: "a decoder accepted all inputs or refused all, or invalid input",
}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "--inputs", type=at_least(1), default=100_000, metavar="N", help="how many inputs (default: 100000)"
    )
    command.add_argument(
        "--seed", type=at_least(0), default=1, metavar="N", help="the seed of the random generator (default: 1)"
    )
    command.add_argument(
        "--first", type=at_least(0), default=0, metavar="N", help="number of the first input (default: 0)"
    )
    command.add_argument(
        "--timeout-ms",
        type=at_least(1),
        default=TIMEOUT_MS,
        metavar="N",
        help=f"time limit for an input (default: {TIMEOUT_MS})",
    )
    command.add_argument(
        "--planted", choices=sorted(BUGS), metavar="BUG", help=f"plant a bug in the decoder: {', '.join(sorted(BUGS))}"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    planted = BUGS[arguments.planted].applied() if arguments.planted else contextlib.nullcontext()
    with planted, terminal.progress("inputs", arguments.inputs) as meter:

        def advance(done: int, findings: int) -> None:
            meter.advance(STEP)
            meter.note(f"{findings} findings" if findings else "")

        report = fuzz(
            arguments.inputs,
            arguments.seed,
            first=arguments.first,
            timeout_ms=arguments.timeout_ms,
            on_progress=advance,
        )
    outcome = _outcome(arguments, report)
    terminal.show(_table(report))
    for finding in report.findings:
        terminal.show(Text(_in_words(finding)))
    terminal.show(_last_line(report, outcome))
    return outcome


def _outcome(arguments: argparse.Namespace, report: Report) -> Outcome:
    one_sided = report.one_sided
    error = None
    if report.found:
        verdict = Exit.VIOLATED
    elif one_sided:
        verdict = Exit.NOT_CHECKED
        error = f"{', '.join(one_sided)} accepted all inputs or refused all: use more --inputs"
    else:
        verdict = Exit.HOLDS
    return Outcome(exit=verdict, error=error, fields=_as_json(arguments, report))


def _as_json(arguments: argparse.Namespace, report: Report) -> dict[str, Any]:
    decoders: dict[str, dict[str, dict[str, int]]] = {}
    for (name, how, accepted), number in sorted(report.verdicts.items()):
        counts = decoders.setdefault(name, {}).setdefault(how, {"accepted": 0, "refused": 0})
        counts["accepted" if accepted else "refused"] = number
    return {
        "inputs": report.inputs,
        "seed": arguments.seed,
        "first": arguments.first,
        "planted": arguments.planted,
        "seconds": round(report.seconds, 1),
        "accepted": report.count(accepted=True),
        "refused": report.count(accepted=False),
        "findings": {"count": dict(report.found), "shown": [finding.as_json() for finding in report.findings]},
        "decoders": decoders,
        "slowest_ms": round(report.slowest_ms, 1),
        "memory": {"per_byte": round(report.memory_per_byte, 1), "bytes_max": report.memory_max},
    }


def _table(report: Report) -> Table:
    table = Table("Decoder", "Mutation")
    table.add_column("Accepted", justify="right")
    table.add_column("Refused", justify="right")
    for name, how in dict.fromkeys((name, how) for name, how, _ in sorted(report.verdicts)):
        accepted, refused = (report.verdicts[name, how, verdict] for verdict in (True, False))
        table.add_row(name, how, str(accepted), str(refused))
    return table


def _in_words(finding: Finding) -> str:
    shown = finding.data.hex() if len(finding.data) <= 100 else f"{finding.data[:100].hex()}..."
    return (
        f"input {finding.number} ({finding.decoder}, {finding.way}): {finding.symptom}: {finding.sentence}; "
        f"the {len(finding.data)} bytes are {shown}"
    )


def _last_line(report: Report, outcome: Outcome) -> Text:
    found = report.found.total()
    sums = (
        f"{report.inputs} inputs, {report.count(accepted=True)} accepted, {report.count(accepted=False)} refused, "
        f"{found} findings, "
        f"{report.seconds:.0f} s, slowest {report.slowest_ms:.0f} ms, "
        f"at most {report.memory_per_byte:.0f} bytes of memory per input byte"
    )
    if outcome.exit is Exit.HOLDS:
        return Text(f"HOLDS: {sums}.", style="bold green")
    reason = outcome.error or ", ".join(f"{symptom} {count} times" for symptom, count in sorted(report.found.items()))
    return Text(f"{outcome.exit.name.replace('_', ' ')}: {reason} ({sums}).", style="bold red")
