"""`vsync dev bench`: measures the speed of the checker, the simulator, the protocols, real nodes and the tools.

- `checker`: the trace checker with its default profile on a trace of `--events` events, compared with only
  decoding the file. Each runs twice in its own process, and the faster run counts.
- `commands`: the CPU time and peak memory of `check`, `explain`, `show` and `replay`, on a trace of `--page-events`
  events, on one of a tenth of that, and with 100 groups; and of `check` on a history with a wrong read.
- `tlc`: TLC on `--traces` traces of `--trace-events` events in one JVM, compared with one JVM for each of `--alone`
  traces. The start of the JVM is included.
- `start`: whole commands that start TLC: a model of three states, a trace of three events, and the evaluator's first
  step. Each runs three times from an empty cache. With `--peers FOLDER`, its `tla2tools.jar` checks the model too.
- `simulate`: service events of simulated runs, with and without recorded protocol events.
- `hypothesis`: steps of the Hypothesis state machine for CBCAST.
- `conform`: steps of the harness of `vsync conform`, with the program of `--program` or else this project's site: for
  playing scenarios alone, and for a whole search, which also draws and checks them.
- `search`: the whole command `vsync conform` with `--examples` runs, on the token ABCAST and on the Go starter.
- `viewer`: the page of `vsync show` for a run of `--page-events` events, or for `--trace`: how long it takes to write,
  and in Chromium to open and to make a step. That needs Playwright and Chromium.
- `machines`: the throughput of three sites in one process, with no network between them.
- `live`: three real nodes, as processes of this host: throughput and latency. With `--peers FOLDER`, other systems take
  turns with them.
- `transfer`: a streamed state of `--megabytes` goes to a joiner, embedded and at daemons, while another group
  multicasts: the time, exclusions, the longest pause of that group, and the peak memory of each process.
- `map`: a logged map of `--keys` keys on three real nodes is checkpointed, and goes to a member that joins again: the
  longest pause of an event loop, the slowest put, and the peak memory.
- `put`: `Map.put` with a log on three real nodes, at the oldest and at another, with 1, 32 and 512 calls in flight; and
  the pause when a follower is killed. With `--peers`, etcd takes turns with it in short bursts, at its leader and at a
  follower. That needs `etcd` and `go` on the path.
- `transactions`: logged transactions with locks on two keys, at the oldest of three real nodes, with 1 and 32 in
  flight: their rate, and the CPU time of all nodes for each. With `--peers`, etcd takes turns with them as in `put`.
- `tools`: RPCs, updates, logged updates and locks on four real nodes, beside raw ABCASTs that are measured alike.
  With `--peers`, instead a table with three members, beside etcd and PySyncObj: puts, reads, locks, transactions and
  failover. That needs `etcd` and `go` on the path, and `pysyncobj` in this Python or in the folder.

With `--beside PYTHON`, the release that is installed for that Python takes turns with this one in `checker`,
`commands`, `machines`, `put`, `transactions` and `live`. For `live` they alternate in short pairs
(`vsync_dev.live.paired`), which takes about six minutes. It also does in `start` and `search`, for `--rounds` rounds.

Real nodes and the viewer are measured in wall-clock time, TLC in both wall-clock and CPU time, and the rest in CPU
time. A low speed is not a violation. If a part cannot be measured, the others still are.

JSON: `host` names the processor. `judge`, `tlc`, `simulate`, `hypothesis`, `conform`, `viewer` and `machines`,
if measured: objects with the fields of the classes in `vsync_dev.bench`, and their ratios and rates; of `conform`,
one for `playing` and one for `search`; of `machines` and `commands`, a list of them.
`live` and `transfer` have lists, too, of the classes in `vsync_dev.live`, and `map` one object.
With `--beside`, each entry of `live` has the
median `ratios` and their 95% confidence `intervals`, and `live_overall` has both over all cases. `tools` has the median
rates with 1 and 32 calls in flight, and `tools_ranges` the least and greatest of each. With `--peers`,
`table` has the figure of each round, by system and load. `put` has that of each burst in the same way, and
`put_ratios` the median `ratios` of this release to each other system, with their `intervals`. `transactions` has
the bursts by system and number in flight, and `transactions_ratios` the ratios of their two fields in the same way.
`start` and `search` have the `seconds` and `cpu_seconds` of each round, by case and by who ran it.

Spec: TraceService.
"""

import argparse
import asyncio
import contextlib
import itertools
import shlex
import shutil
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import median
from typing import Any

import attrs
from rich.table import Table

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Meter, Terminal
from vsync.conform.levels import LEVELS
from vsync.errors import EngineError
from vsync_dev.bench import machines, waits
from vsync_dev.bench.alone import ProcessCost
from vsync_dev.bench.conform import REFERENCE, harness_speeds
from vsync_dev.bench.host import this_host
from vsync_dev.bench.large_inputs import CommandCost, measure_commands
from vsync_dev.bench.measures import (
    Batch,
    CheckerSpeed,
    Rate,
    hypothesis_steps,
    measure_checker,
    simulated,
    tlc_in_batch,
)
from vsync_dev.bench.viewer import measure_viewer
from vsync_dev.live import peers, puts, transactions
from vsync_dev.live import table as tables
from vsync_dev.live.compared import FIGURES, Figures, compare, overall_ratios
from vsync_dev.live.large_map import measure_large_map
from vsync_dev.live.paired import Ratio
from vsync_dev.live.transfer import describe, measure_transfer
from vsync_dev.live.transfer_member import FORMS
from vsync_dev.tools.live import AT_ONCE, rates

DESCRIPTION = (
    "Measure the speed of the trace checker and its commands, of TLC, of the simulator, of a Hypothesis state "
    "machine, of the conformance harness, of the viewer, of three sites without a network, of three real nodes, of a "
    "state transfer, of a large map, of logged puts and transactions, and of the tools beside raw multicasts. The "
    "report names the processor."
)
EXAMPLES = (
    "vsync dev bench live tools --rounds 3",
    "vsync dev bench tools --peers",
    "vsync dev bench put --peers --beside ../old/bin/python",
    "vsync dev bench live --beside ../old/bin/python",
)
EXIT_CODES = {0: "every part was measured, however slow", 2: "a part could not be measured, or invalid input"}

Row = tuple[str, str, str]
Part = tuple[list[Row], dict[str, Any]]
"""The rows of the table, and the keys of the JSON object."""
ONE_PROCESSOR = "one core, three sites"
PAIRED_ROUNDS = 3
TABLE_ROUNDS = 5
JSON_NAMES = {"checker": "judge", "baseline": "the floor"}
"""The words of the JSON output for a part and a system."""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "what", nargs="*", type=_part, metavar="WHAT", help=f"one of {', '.join(PARTS)} (default: all)"
    )
    command.add_argument(
        "--events",
        type=positive,
        default=1_000_000,
        metavar="N",
        help="number of events in the long trace (default: 1000000)",
    )
    command.add_argument(
        "--page-events", type=positive, default=100_000, metavar="N", help="events on the page (default: 100000)"
    )
    command.add_argument("--trace", type=Path, metavar="FILE", help="check this trace instead of a generated one")
    command.add_argument(
        "--traces", type=positive, default=1000, metavar="N", help="how many traces TLC checks (default: 1000)"
    )
    command.add_argument(
        "--trace-events",
        type=positive,
        default=100,
        metavar="N",
        help="number of events in each of these traces (default: 100)",
    )
    command.add_argument(
        "--alone",
        type=positive,
        default=5,
        metavar="N",
        help="how many of them TLC also checks one by one (default: 5)",
    )
    command.add_argument("--runs", type=positive, default=5, metavar="N", help="how many simulated runs (default: 5)")
    command.add_argument(
        "--seconds",
        type=positive,
        default=1,
        metavar="N",
        help="seconds for each load of machines and nodes (default: 1)",
    )
    command.add_argument(
        "--beside",
        type=_python,
        metavar="PYTHON",
        help="also measure that release: checker, commands, start, search, machines, put, transactions, live",
    )
    command.add_argument(
        "--rounds",
        type=positive,
        metavar="N",
        help=f"measure real nodes, start and search N times, and take medians (default: 1; "
        f"{PAIRED_ROUNDS} with --beside, or for put and transactions with --peers; "
        f"{TABLE_ROUNDS} for tools with --peers)",
    )
    command.add_argument(
        "--program", dest="node", metavar="COMMAND", help="for conform: the program (default: the site)"
    )
    command.add_argument("--level", choices=LEVELS, default="views", metavar="LEVEL", help="its level (default: views)")
    command.add_argument(
        "--peers",
        type=Path,
        nargs="?",
        const=Path(),
        metavar="FOLDER",
        help="also measure other systems: for live, those in the folder; for start, its tla2tools.jar; for put and "
        "transactions, etcd; for tools, also PySyncObj",
    )
    command.add_argument(
        "--megabytes",
        type=positive,
        default=64,
        metavar="N",
        help="size of the state that is transferred (default: 64)",
    )
    command.add_argument(
        "--keys", type=positive, default=100_000, metavar="N", help="number of keys in the map (default: 100000)"
    )
    command.add_argument(
        "--examples",
        type=positive,
        default=100,
        metavar="N",
        help="number of examples of the state machine, and of runs of conform (default: 100)",
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    host = this_host()
    fields: dict[str, Any] = {"host": attrs.asdict(host)}
    table = Table(title=str(host))
    table.add_column("what")
    table.add_column("speed", justify="right")
    table.add_column("details", justify="right")
    failed: list[str] = []
    chosen = set(arguments.what) or PARTS.keys()
    with terminal.progress("measurements", len(chosen)) as meter:
        for name in (name for name in PARTS if name in chosen):
            meter.note(name)
            try:
                rows, more = PARTS[name](arguments, meter)
            except EngineError as error:
                failed.append(f"{name} is not measured: {error}")
                continue
            fields |= more
            for row in rows:
                table.add_row(*row)
            meter.advance(done=name)
    if table.rows:
        terminal.show(table)
    for sentence in failed:
        terminal.say(sentence)
    return Outcome(exit=Exit.NOT_CHECKED if failed else Exit.HOLDS, fields=fields, error="; ".join(failed) or None)


# ------------------------------------------------------------------------------------------------------ helpers


def _part(name: str) -> str:
    """Reads the name of a part."""
    if name in PARTS:
        return name
    raise argparse.ArgumentTypeError(f"unknown benchmark {name!r}: choose from {', '.join(PARTS)}")


def _python(name: str) -> Path:
    """Finds a program as a shell does."""
    if (found := shutil.which(name)) is None:
        raise argparse.ArgumentTypeError(f"there is no program {name!r}: give the path of a Python that has vsync")
    return Path(found).absolute()


def _checker(arguments: argparse.Namespace, meter: Meter) -> Part:
    found: CheckerSpeed = measure_checker(
        arguments.events, path=arguments.trace, beside=arguments.beside, on_step=meter.note
    )
    megabytes = f"{found.decoding.events:,} events, {found.file_bytes / 2**20:.0f} MB"
    rows = [
        (f"decoding {megabytes}", _speed(found.decoding.events_per_second), _megabytes(found.decoding)),
        ("checking them, decoding included", _speed(found.judging.events_per_second), _megabytes(found.judging)),
        ("checking / decoding", f"{found.ratio:.2f}", ""),
    ]
    if found.beside:
        rows.append(
            ("checking them with the other release", _speed(found.beside.events_per_second), _megabytes(found.beside))
        )
        rows.append(("this release / the other", f"{found.beside.cpu_seconds / found.judging.cpu_seconds:.1f}", ""))
    return rows, {"judge": attrs.asdict(found) | {"ratio": found.ratio}}


def _commands(arguments: argparse.Namespace, meter: Meter) -> Part:
    cases = [*measure_commands(arguments.page_events, arguments.beside, meter.note)]
    rows = []
    for case in cases:
        here, other = case.here, case.beside
        details = f"{here.cpu_seconds / other.cpu_seconds:.2f} x the other's {_cost(other)}" if other else ""
        rows.append((f"{case.command}, {case.input}", _cost(here), details))
    return rows, {"commands": [*map(attrs.asdict, cases)]}


def _cost(measured: CommandCost) -> str:
    return ", ".join(filter(None, (f"{measured.cpu_seconds:.2f} s", _megabytes(measured))))


def _tlc(arguments: argparse.Namespace, meter: Meter) -> Part:
    found: Batch = tlc_in_batch(arguments.traces, arguments.trace_events, arguments.alone, on_step=meter.note)
    by_processor = "" if found.cpu_ratio is None else f"by CPU time {found.cpu_ratio:.0f}"
    each, one = found.seconds / found.traces, found.alone_seconds / found.alone
    rows = [
        (
            f"TLC, {found.traces} traces of {found.events / found.traces:.0f} events in one JVM",
            f"{1000 * each:.1f} ms per trace",
            f"{found.seconds:.1f} s{_processor(found.cpu_seconds)}",
        ),
        (
            f"TLC, one JVM per trace, {found.alone} of them",
            f"{1000 * one:.0f} ms per trace",
            f"{found.alone_seconds:.1f} s{_processor(found.alone_cpu_seconds)}",
        ),
        ("speedup of one JVM over one JVM per trace", f"{found.ratio:.0f}", by_processor),
    ]
    return rows, {"tlc": attrs.asdict(found) | {"ratio": found.ratio, "cpu_ratio": found.cpu_ratio}}


def _start(arguments: argparse.Namespace, meter: Meter) -> Part:
    jar = arguments.peers / "tla2tools.jar" if arguments.peers else None
    found = waits.measure_starts(_rounds_of_waits(arguments), arguments.beside, jar, meter.note)
    return _wait_rows(found, "cpu_seconds", "of CPU time"), {"start": _waits_json(found)}


def _search(arguments: argparse.Namespace, meter: Meter) -> Part:
    found = waits.measure_searches(_rounds_of_waits(arguments), arguments.examples, arguments.beside, meter.note)
    return _wait_rows(found, "seconds", "by the clock"), {"search": _waits_json(found)}


def _rounds_of_waits(arguments: argparse.Namespace) -> int:
    return int(arguments.rounds or (PAIRED_ROUNDS if arguments.beside else 1))


def _wait_rows(found: waits.Waits, figure: str, unit: str) -> list[Row]:
    rows: list[Row] = []
    for case, by_who in found.items():
        figures = {who: [getattr(wait, figure) for wait in each] for who, each in by_who.items()}
        own = figures.pop(waits.THIS)
        rows.append((case, f"{median(own):.2f} s", unit))
        for who, other in figures.items():
            ratio = Ratio.of(list(zip(own, other, strict=True)))
            rows.append((f"  {who}", f"{median(other):.2f} s", f"ratio: {ratio}"))
    return rows


def _waits_json(found: waits.Waits) -> dict[str, Any]:
    return {case: {who: [*map(attrs.asdict, each)] for who, each in by_who.items()} for case, by_who in found.items()}


def _simulate(arguments: argparse.Namespace, meter: Meter) -> Part:
    recorded, plain = (simulated(recording, arguments.runs) for recording in (True, False))
    rows = [
        ("service events simulated, with recording", _speed(recorded.per_second), f"{recorded.count:,} events"),
        ("service events simulated, without", _speed(plain.per_second), f"{plain.count:,} events"),
    ]
    return rows, {"simulate": {"recording": _rate(recorded), "not_recording": _rate(plain)}}


def _hypothesis(arguments: argparse.Namespace, meter: Meter) -> Part:
    found = hypothesis_steps(arguments.examples)
    rows = [("steps of Hypothesis, CBCAST", _speed(found.per_second), f"{found.count:,} steps")]
    return rows, {"hypothesis": _rate(found)}


def _machines(arguments: argparse.Namespace, meter: Meter) -> Part:
    rows: list[Row] = []
    found: list[dict[str, Any]] = []
    for load in machines.loads():
        meter.note(str(load))
        here = machines.measure_here(load, arguments.seconds)
        fields = load.as_json() | here.as_json()
        beside = machines.measure_beside(arguments.beside, load, arguments.seconds) if arguments.beside else None
        if beside:
            fields |= {"beside": beside.as_json(), "ratio": here.per_second / beside.per_second}
        times = f"{_speed(beside.per_second)} beside: {fields['ratio']:.1f} times" if beside else ONE_PROCESSOR
        rows.append((str(load), _speed(here.per_second), times))
        found.append(fields)
    return rows, {"machines": found}


def _live(arguments: argparse.Namespace, meter: Meter) -> Part:
    rows: list[Row] = []
    others = peers.installed(arguments.peers) if arguments.peers else ()
    rounds = arguments.rounds or (PAIRED_ROUNDS if arguments.beside else 1)
    found = compare(others, arguments.seconds, meter.note, rounds, arguments.beside)
    for each in found:
        rows += _live_rows(each)
        if each.beside:
            rows += _live_rows(each.beside) + _ratio_rows("this release / the other", each.ratios)
    fields: dict[str, Any] = {"live": list(map(_live_json, found))}
    if overall := overall_ratios(found):
        rows += _ratio_rows("all cases, this release / the other", overall)
        fields["live_overall"] = _ratios_json(overall)
    return rows, fields


def _ratio_rows(what: str, ratios: dict[str, Ratio]) -> list[Row]:
    one, three, p50, p99 = (ratios[name] for name in FIGURES)
    return [(f"{what}, one sends", str(one), f"latency: {p50}"), (f"{what}, all send", str(three), f"p99: {p99}")]


def _live_json(figures: Figures) -> dict[str, Any]:
    system = JSON_NAMES.get(figures.system, figures.system)
    return attrs.asdict(figures) | {"system": system} | _ratios_json(figures.ratios)


def _ratios_json(ratios: dict[str, Ratio]) -> dict[str, Any]:
    return {
        "ratios": {name: ratio.median for name, ratio in ratios.items()},
        "intervals": {name: ratio.interval for name, ratio in ratios.items()},
    }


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


def _transfer(arguments: argparse.Namespace, meter: Meter) -> Part:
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
    return rows, {"transfer": fields}


def _map(arguments: argparse.Namespace, meter: Meter) -> Part:
    found = asyncio.run(measure_large_map(arguments.keys))
    rows: list[Row] = []
    for what, phase in (("checkpoint", found.checkpoint), ("join", found.join)):
        details = f"longest pause: {1000 * phase.pause_seconds:,.0f} ms, put: {1000 * phase.put_seconds:,.0f} ms"
        rows.append((f"{what}, {found.keys:,} keys", f"{phase.seconds:.1f} s", details))
    return [*rows, ("peak memory of a member", f"{found.peak_megabytes:,.0f} MB", "")], {"map": attrs.asdict(found)}


def _tools(arguments: argparse.Namespace, meter: Meter) -> Part:
    if arguments.peers:
        return _table(arguments, meter)
    samples = asyncio.run(rates(arguments.seconds, arguments.rounds or 1))
    medians = {name: [*map(median, of_call)] for name, of_call in samples.items()}
    ranges = {name: [(min(each), max(each)) for each in of_call] for name, of_call in samples.items()}
    rows = [(name, _speed(one), f"{AT_ONCE} in flight: {_speed(many)}") for name, (one, many) in medians.items()]
    return rows, {"tools": medians, "tools_ranges": ranges}


def _table(arguments: argparse.Namespace, meter: Meter) -> Part:
    with tempfile.TemporaryDirectory(prefix="vsync-peers-") as scratch:
        others, missing = tables.other_systems(arguments.peers, Path(scratch))
        if not others:
            raise EngineError("; ".join(missing))
        rounds = arguments.rounds or TABLE_ROUNDS
        samples = asyncio.run(tables.measure([tables.VSYNC, *others], arguments.seconds, rounds, meter.note))
    rows: list[Row] = [(reason, "", "") for reason in missing]
    for load, own in samples[tables.VSYNC.name].items():
        beside = {each.name: median(samples[each.name][load]) for each in others if load in samples[each.name]}
        if load == "gap":
            gaps = ", ".join(f"{name}: {1000 * gap:,.0f} ms" for name, gap in beside.items())
            rows.append(("longest gap when the leader is killed", f"{1000 * median(own):,.0f} ms", gaps))
        else:
            workload, in_flight = load.split()
            ratios = (f"{median(own) / rate:.2f} x {name}: {_speed(rate)}" for name, rate in beside.items())
            what = f"{tables.WORKLOADS[workload][0]}, {in_flight} in flight"
            rows.append((what, _speed(median(own)), ", ".join(ratios)))
    return rows, {"table": samples}


@contextlib.contextmanager
def _rivals(arguments: argparse.Namespace) -> Iterator[tuple[list[tables.System], int]]:
    """Yields the systems that take turns with this release in short bursts, and the number of rounds."""
    with tempfile.TemporaryDirectory(prefix="vsync-peers-") as scratch:
        others = [tables.etcd(Path(scratch))] if arguments.peers else []
        if arguments.beside:
            others.append(tables.other_release(arguments.beside))
        yield others, arguments.rounds or (PAIRED_ROUNDS if others else 1)


def _put(arguments: argparse.Namespace, meter: Meter) -> Part:
    with _rivals(arguments) as (others, rounds):
        samples = asyncio.run(puts.measure([tables.VSYNC, *others], arguments.seconds, rounds, meter.note))
    rows: list[Row] = []
    ratios: dict[str, dict[str, Ratio]] = {other.name: {} for other in others}
    for load, own in samples[tables.VSYNC.name].items():
        if load == puts.GAP:
            gaps = (f"{name}: {1000 * median(samples[name][load]):,.0f} ms" for name in ratios)
            rows.append(("longest gap when a follower is killed", f"{1000 * median(own):,.0f} ms", ", ".join(gaps)))
            continue
        place, in_flight = load.split()
        rows.append((f"puts at the {place}, {in_flight} in flight", _speed(median(own)), ""))
        for name, by_load in ratios.items():
            by_load[load] = Ratio.of(list(zip(own, samples[name][load], strict=True)))
            rows.append((f"  {name}", _speed(median(samples[name][load])), f"ratio: {by_load[load]}"))
    return rows, {"put": samples, "put_ratios": {name: _ratios_json(by_load) for name, by_load in ratios.items()}}


def _transactions(arguments: argparse.Namespace, meter: Meter) -> Part:
    with _rivals(arguments) as (others, rounds):
        samples = asyncio.run(transactions.measure([tables.VSYNC, *others], arguments.seconds, rounds, meter.note))
    rows: list[Row] = []
    ratios: dict[str, dict[str, Ratio]] = {other.name: {} for other in others}
    for in_flight, own in samples[tables.VSYNC.name].items():
        rows.append(_burst_row(f"transactions, {in_flight} in flight", own))
        for name, by_load in ratios.items():
            pairs = list(zip(own, samples[name][in_flight], strict=True))
            rate = Ratio.of([(this.per_second, other.per_second) for this, other in pairs])
            cpu = Ratio.of([(this.cpu_seconds, other.cpu_seconds) for this, other in pairs])
            by_load |= {f"per_second {in_flight}": rate, f"cpu_seconds {in_flight}": cpu}
            rows.append(_burst_row(f"  {name}", samples[name][in_flight]))
            rows.append((f"  this release / {name}", str(rate), f"CPU: {cpu}"))
    bursts = {
        name: {str(in_flight): [*map(attrs.asdict, each)] for in_flight, each in by_load.items()}
        for name, by_load in samples.items()
    }
    ratios_json = {name: _ratios_json(by_load) for name, by_load in ratios.items()}
    return rows, {"transactions": bursts, "transactions_ratios": ratios_json}


def _burst_row(what: str, bursts: list[transactions.Burst]) -> Row:
    cpu_seconds = median(each.cpu_seconds for each in bursts)
    return what, _speed(median(each.per_second for each in bursts)), f"CPU: {1000 * cpu_seconds:.2f} ms each"


def _conform(arguments: argparse.Namespace, meter: Meter) -> Part:
    speeds = harness_speeds(
        shlex.split(arguments.node) if arguments.node else REFERENCE, arguments.level, arguments.examples
    )
    rows = [
        (f"conform, {what}: steps", _speed(each.per_cpu_second), f"by the clock: {_speed(each.per_second)}")
        for what, each in speeds.items()
    ]
    rates = {
        what: {"per_second": each.per_second, "per_cpu_second": each.per_cpu_second} for what, each in speeds.items()
    }
    return rows, {"conform": {what: attrs.asdict(each) | rates[what] for what, each in speeds.items()}}


def _viewer(arguments: argparse.Namespace, meter: Meter) -> Part:
    found = measure_viewer(arguments.page_events, arguments.trace)
    slowest = f"slowest {found.slowest_step_seconds:.3f} s, slowest jump {found.slowest_jump_seconds:.3f} s"
    rows = [
        (f"writing a page of {found.events:,} events", f"{found.write_seconds:.1f} s", f"{found.page_bytes >> 20} MB"),
        ("opening it", f"{found.open_seconds:.2f} s", ""),
        ("one step, median", f"{found.step_seconds:.3f} s", slowest),
    ]
    return rows, {"viewer": attrs.asdict(found)}


def _rate(rate: Rate) -> dict[str, Any]:
    return attrs.asdict(rate) | {"per_second": rate.per_second}


def _processor(seconds: float | None) -> str:
    return "" if seconds is None else f", CPU {seconds:.1f} s"


def _megabytes(measured: ProcessCost | CommandCost) -> str:
    return "" if measured.peak_mb is None else f"{measured.peak_mb:.0f} MB"


def _speed(per_second: float) -> str:
    return f"{per_second:,.0f}/s"


PARTS: dict[str, Callable[[argparse.Namespace, Meter], Part]] = {
    "checker": _checker,
    "commands": _commands,
    "tlc": _tlc,
    "start": _start,
    "simulate": _simulate,
    "hypothesis": _hypothesis,
    "conform": _conform,
    "search": _search,
    "viewer": _viewer,
    "machines": _machines,
    "live": _live,
    "transfer": _transfer,
    "map": _map,
    "put": _put,
    "transactions": _transactions,
    "tools": _tools,
}
