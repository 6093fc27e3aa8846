"""`vsync dev bench`: measures the speed of judges, simulator and tests, and the memory of the streaming judge.

- `judge`: the streaming judge with every guarantee on a trace of `--events` events, compared with only decoding the
  file. Each runs twice in its own process, and the faster run counts.
- `tlc`: TLC on `--traces` traces of `--trace-events` events in one JVM, compared with one JVM for each of `--alone`
  traces. The start of the JVM is included.
- `simulate`: service events of simulated runs, with and without recorded protocol events.
- `hypothesis`: steps of the tests' state machine for CBCAST.
- `machines`: multicasts that three sites in one process carry a second, with no network between them. With
  `--beside PYTHON`, another release takes turns with this one: that of the environment of that Python.
- `live`: three real nodes, as processes of this machine: throughput and latency. With `--peers FOLDER`, other systems
  take turns with them; with `--beside PYTHON`, another release does, and the ratios of the medians are shown.
- `transfer`: a streamed state of `--megabytes` goes to a joiner, embedded and at daemons, while another group
  multicasts: the time, exclusions, the longest pause of that group, and the peak memory of each process.

Speeds are measured by processor time, those of TLC also by elapsed time, those of real nodes only so. A low speed is
not a violation. If a part cannot be measured, the others still are.

JSON: `judge`, `tlc`, `simulate`, `hypothesis` and `machines`, as far as they were measured: objects with the fields of
the classes in `vsync.dev.bench`, and their ratios and rates; of `machines`, a list of them. `live` and `transfer` have
lists, too, of the classes in `vsync.dev.live`.

Spec: TraceService.
"""

import argparse
import asyncio
import itertools
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import attrs
from rich.table import Table

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Meter, Terminal
from vsync.dev.bench import machines
from vsync.dev.bench.alone import Alone
from vsync.dev.bench.measures import Batch, Judged, Rate, hypothesis_steps, judged, simulated, tlc_in_batch
from vsync.dev.live import peers
from vsync.dev.live.compared import COMPARED, Figures, compared
from vsync.dev.live.transfer import describe, measure_transfer
from vsync.dev.live.transfer_member import FORMS
from vsync.dev.tools.live import AT_ONCE, rates
from vsync.errors import EngineError

DESCRIPTION = (
    "Measure the speed of the streaming judge, of TLC on many traces at once and one by one, of the simulator with and "
    "without recording, of a Hypothesis state machine, and of the state machines of three sites: how many "
    "multicasts they deliver in a second of one processor, without a network; of three real nodes; of a state "
    "transfer between them; and of the tools."
)
Row = tuple[str, str, str]
ONE_PROCESSOR = "one processor, three sites"


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("what", nargs="*", type=_part, metavar="WHAT", help=f"one of {', '.join(PARTS)} (all)")
    command.add_argument("--only", nargs="+", choices=tuple(PARTS), default=(), help="the same as WHAT")
    command.add_argument(
        "--events", type=positive, default=1_000_000, metavar="N", help="number of events in the long trace (1000000)"
    )
    command.add_argument("--trace", type=Path, metavar="FILE", help="judge this trace instead of a generated one")
    command.add_argument("--traces", type=positive, default=1000, metavar="N", help="how many traces TLC judges (1000)")
    command.add_argument(
        "--trace-events", type=positive, default=100, metavar="N", help="number of events in each of these traces (100)"
    )
    command.add_argument(
        "--alone", type=positive, default=5, metavar="N", help="how many of them TLC also judges one by one (5)"
    )
    command.add_argument("--runs", type=positive, default=5, metavar="N", help="how many simulated runs (5)")
    command.add_argument(
        "--seconds", type=positive, default=1, metavar="N", help="seconds for each load of machines and nodes (1)"
    )
    command.add_argument(
        "--beside", type=_python, metavar="PYTHON", help="also measure that release: judge, machines, live"
    )
    command.add_argument(
        "--rounds", type=positive, default=1, metavar="N", help="measure real nodes N times; the median counts (1)"
    )
    command.add_argument("--peers", type=Path, metavar="FOLDER", help="measure the systems there beside real nodes")
    command.add_argument(
        "--megabytes", type=positive, default=64, metavar="N", help="size of the state that is transferred (64)"
    )
    command.add_argument(
        "--examples", type=positive, default=100, metavar="N", help="number of examples of the state machine (100)"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    fields: dict[str, Any] = {}
    table = Table(title="Measured here and now")
    table.add_column("what")
    table.add_column("speed", justify="right")
    table.add_column("besides", justify="right")
    failed: list[str] = []
    chosen = {*arguments.what, *arguments.only} or PARTS.keys()
    with terminal.progress("measurements", len(chosen)) as meter:
        for name in (name for name in PARTS if name in chosen):
            meter.note(name)
            try:
                rows, fields[name] = PARTS[name](arguments, meter)
            except EngineError as error:
                failed.append(f"{name} is not measured: {error}")
                continue
            for row in rows:
                table.add_row(*row)
            meter.advance(done=name)
    if fields:
        terminal.show(table)
    for sentence in failed:
        terminal.say(sentence)
    return Outcome(exit=Exit.NOT_CHECKED if failed else Exit.HOLDS, fields=fields, error="; ".join(failed) or None)


# ------------------------------------------------------------------------------------------------------ helpers


def _part(name: str) -> str:
    """Reads the name of a part."""
    if name not in PARTS:
        raise argparse.ArgumentTypeError(f"expected one of {', '.join(PARTS)}; {name!r} came")
    return name


def _python(name: str) -> Path:
    """Finds a program as a shell does."""
    if (found := shutil.which(name)) is None:
        raise argparse.ArgumentTypeError(f"expected the path of a Python with vsync, or its name; {name!r} came")
    return Path(found).absolute()


def _judge(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    found: Judged = judged(arguments.events, path=arguments.trace, beside=arguments.beside, on_step=meter.note)
    megabytes = f"{found.decoding.events:,} events, {found.file_bytes / 2**20:.0f} MB"
    rows = [
        (f"decoding {megabytes}", _speed(found.decoding.events_per_second), _megabytes(found.decoding)),
        ("judging them, decoding included", _speed(found.judging.events_per_second), _megabytes(found.judging)),
        ("judging against decoding", f"{found.ratio:.2f}", ""),
    ]
    if found.beside:
        rows.append(
            ("judging them in the other environment", _speed(found.beside.events_per_second), _megabytes(found.beside))
        )
        rows.append(("this one against the other", f"{found.beside.cpu_seconds / found.judging.cpu_seconds:.1f}", ""))
    return rows, attrs.asdict(found) | {"ratio": found.ratio}


def _tlc(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    found: Batch = tlc_in_batch(arguments.traces, arguments.trace_events, arguments.alone, on_step=meter.note)
    by_processor = "" if found.cpu_ratio is None else f"by processor {found.cpu_ratio:.0f}"
    each, one = found.seconds / found.traces, found.alone_seconds / found.alone
    rows = [
        (
            f"TLC, {found.traces} traces of {found.events / found.traces:.0f} events in one JVM",
            f"{1000 * each:.1f} ms a trace",
            f"{found.seconds:.1f} s{_processor(found.cpu_seconds)}",
        ),
        (
            f"TLC, one JVM a trace, {found.alone} of them",
            f"{1000 * one:.0f} ms a trace",
            f"{found.alone_seconds:.1f} s{_processor(found.alone_cpu_seconds)}",
        ),
        ("in one JVM against one JVM a trace", f"{found.ratio:.0f}", by_processor),
    ]
    return rows, attrs.asdict(found) | {"ratio": found.ratio, "cpu_ratio": found.cpu_ratio}


def _simulate(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    recorded, plain = (simulated(recording, arguments.runs) for recording in (True, False))
    rows = [
        ("service events simulated, with recording", _speed(recorded.per_second), f"{recorded.count:,} events"),
        ("service events simulated, without", _speed(plain.per_second), f"{plain.count:,} events"),
    ]
    return rows, {"recording": _rate(recorded), "not_recording": _rate(plain)}


def _hypothesis(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    found = hypothesis_steps(arguments.examples)
    return [("steps of Hypothesis, CBCAST", _speed(found.per_second), f"{found.count:,} steps")], _rate(found)


def _machines(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    rows: list[Row] = []
    found: list[dict[str, Any]] = []
    for load in machines.loads():
        meter.note(str(load))
        here = machines.carried_here(load, arguments.seconds)
        fields = attrs.asdict(load) | here.as_json()
        beside = machines.carried_beside(arguments.beside, load, arguments.seconds) if arguments.beside else None
        if beside:
            fields |= {"beside": beside.as_json(), "ratio": here.per_second / beside.per_second}
        times = f"{_speed(beside.per_second)} beside: {fields['ratio']:.1f} times" if beside else ONE_PROCESSOR
        rows.append((str(load), _speed(here.per_second), times))
        found.append(fields)
    return rows, found


def _live(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    rows: list[Row] = []
    others = peers.installed(arguments.peers) if arguments.peers else ()
    found = list(compared(others, arguments.seconds, meter.note, arguments.rounds, arguments.beside))
    for each in found:
        rows += _live_rows(each)
        if each.beside:
            rows += _live_rows(each.beside)
            one, three, usual, high = (f"{each.ratios[name]:.2f}" if name in each.ratios else "-" for name in COMPARED)
            rows.append(("this release / the other", f"one {one}, all {three}", f"latency: {usual}, p99 {high}"))
    return rows, [attrs.asdict(each) | {"ratios": each.ratios} for each in found]


def _live_rows(figures: Figures) -> list[Row]:
    what = f"{figures.system}, {figures.kind}, {figures.size:,} bytes"
    latency = f"latency: {1000 * figures.p50_seconds:.2f} ms, p99 {1000 * figures.p99_seconds:.2f} ms"
    rows = [
        (f"{what}, one sends", _speed(figures.one_sends), latency),
        (f"{what}, all send", _speed(figures.all_send), ""),
    ]
    for who, gap in (("site", figures.site_killed), ("process", figures.process_killed)):
        if gap:
            view = f"next view: {1000 * gap.view_seconds:,.0f} ms" if gap.view_seconds else ""
            rows.append((f"{figures.system}, a {who} is killed", f"gap: {1000 * gap.seconds:,.0f} ms", view))
    return rows


def _transfer(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    rows: list[Row] = []
    fields: list[dict[str, Any]] = []
    for form, at_daemons in itertools.product(FORMS, (False, True)):
        meter.note(what := f"{arguments.megabytes:,} MB {describe(form, at_daemons)}")
        found = asyncio.run(measure_transfer(form, arguments.megabytes, at_daemons=at_daemons))
        pause, quiet = (f"{1000 * seconds:,.0f} ms" for seconds in (found.pause_seconds, found.quiet_pause_seconds))
        rows.append((what, f"{found.seconds:.2f} s", f"exclusions: {found.exclusions}"))
        rows.append(("  longest pause of another group", pause, f"before: {quiet}"))
        for process, multiple in found.peak_multiples.items():
            peak = f"{found.peak_megabytes[process]:,.0f} MB"
            rows.append((f"  peak memory, {process}", peak, f"{multiple:.2f} x the state"))
        fields.append(attrs.asdict(found) | {"peak_multiples": found.peak_multiples})
    return rows, fields


def _tools(arguments: argparse.Namespace, meter: Meter) -> tuple[list[Row], Any]:
    found = asyncio.run(rates(arguments.seconds))
    return [(name, _speed(one), f"{AT_ONCE} at once: {_speed(many)}") for name, (one, many) in found.items()], found


def _rate(rate: Rate) -> dict[str, Any]:
    return attrs.asdict(rate) | {"per_second": rate.per_second}


def _processor(seconds: float | None) -> str:
    return "" if seconds is None else f", processor {seconds:.1f} s"


def _megabytes(measured: Alone) -> str:
    return "" if measured.peak_mb is None else f"{measured.peak_mb:.0f} MB"


def _speed(per_second: float) -> str:
    return f"{per_second:,.0f} a second"


PARTS: dict[str, Callable[[argparse.Namespace, Meter], tuple[list[Row], Any]]] = {
    "judge": _judge,
    "tlc": _tlc,
    "simulate": _simulate,
    "hypothesis": _hypothesis,
    "machines": _machines,
    "live": _live,
    "transfer": _transfer,
    "tools": _tools,
}
