"""`vsync simulate`: makes one seeded run of the protocols, checks it, and writes its trace.

Without `--seed`, a random seed is chosen and printed. Without `--nodes`, the same configuration and seed give the same
bytes on every host with the same versions of vsync and Python. The trace appears under its name only when it is
complete, and is also written if the run violates a guarantee. Without `--output`, it goes to standard output, and the
summary to standard error; but on a terminal it goes to `run.jsonl`. That replaces the trace of an earlier simulation,
which its seed can reproduce, but no other file. With `--nodes`, whole nodes are simulated.

JSON: `seed`, `configuration`, `trace` (the file, null for standard output), `lines`, `settled`, `blocked`,
`virtual_ms`, `counts` (moves and events, by name), `judgement` (as in `vsync check`), and `failure`, a sentence or
null.
"""

import argparse
import contextlib
import secrets
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import attrs
from rich.text import Text

from vsync.check.statuses import Status
from vsync.cli.layout import command, counted, suggested
from vsync.cli.options import output_file, refuse_beside, warn_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.outputs import check_unnamed, trace_of
from vsync.sim.campaign import SOURCE, Run, configuration_for, written_run
from vsync.sim.configuration import Configuration
from vsync.sim.world import Line
from vsync.traces.format import STANDARD_STREAM, Header, open_trace

DESCRIPTION = (
    "Run the protocols once in a simulator, with faults. The run is checked and written as a trace; `vsync check "
    "--spec` has TLC check it too. A request or fault is skipped if there is no process or site that it could apply "
    "to.\n\n"
    "After the faults, the protocols get time to finish. A new site is not required to join if all the sites that it "
    "contacts have crashed. The same seed and options normally give the same trace on every computer with the same "
    "versions of vsync and Python.\n\n"
    "By default, packets between running sites arrive reliably, and the simulator tells the sites whom to suspect. "
    "--links and --detector turn on vsync's own link protocol and failure detector. The network then keeps losing "
    "datagrams after the other faults have stopped. With very heavy loss, even a correct run might never settle, so "
    "after five more virtual minutes, loss is limited to 20 percent and corruption to 5 percent."
)
EXAMPLES = ("vsync simulate", "vsync simulate --seed 7 --sites 6 --loss 20 -o lossy.jsonl")
EXIT_CODES = {0: "the run keeps all guarantees", 1: "the run violates a guarantee, fails or does not settle"}
SEEDS = 1_000_000
"""A random seed is below this number, so that it is easy to type again."""
TRACE = Path("run.jsonl")
"""The file for the trace on a terminal, if none is given."""
REASONS_MAX = 3
"""The largest number of reasons that are shown for a failing run."""

MEANINGS = {
    "sites": "sites in the first view",
    "processes": "processes that join groups at the start, spread over the sites",
    "clients": "processes that start in no group",
    "groups": "how many groups",
    "memberships": "how many groups each process joins",
    "multicasts": "how many CBCASTs",
    "abcasts": "how many ABCASTs",
    "uniform": "how many uniform ABCASTs",
    "gbcasts": "how many GBCASTs",
    "configurations": "how often a group is configured",
    "flushes": "how many calls of flush",
    "process_crashes": "how many processes crash",
    "site_crashes": "how many sites crash",
    "wrong_suspicions": "how often a running site is suspected",
    "joins": "how often a new or running process joins a group later",
    "additions": "how often a member adds another process to its group",
    "leaves": "how often a process leaves a group",
    "kills": "how often a group is killed",
    "recoveries": "how often a crashed site restarts, or a new one starts",
    "delays": "how often packets are delayed",
    "storm_ms": "length of the fault phase, in virtual milliseconds",
    "latency_ms_max": "highest latency of undelayed packets, in virtual milliseconds",
    "with_state": "percentage of joiners that get the group's state",
    "bulk_bytes_min": "states of at least this many bytes use a bulk channel",
    "migrations": "how often a member moves to another site",
    "detector": "sites detect failures themselves, by heartbeats",
    "cuts": "how often some sites are partitioned from others for a while",
    "isolations": "how often a site is partitioned from all others for a while",
    "clogs": "how often a channel is slow for a while",
    "pauses": "how often a site pauses for a while, as if it had crashed",
    "overloads": "how often a site is slow for a while",
    "flush_crashes": "how many sites crash in the middle of a flush",
    "transfer_crashes": "how many sites crash in the middle of a state transfer",
    "links": "packets go over links, which use datagrams",
    "loss": "percentage of datagrams that are lost; this and the next three options imply --links",
    "duplication": "percentage that is duplicated",
    "reordering": "percentage that may overtake others",
    "corruption": "percentage that is corrupted",
    "all_steps": "also record steps of links and failure detectors; without --detector, implies --links",
    "burst_max": "the most multicasts that a process makes in a row, which its site may batch",
    "wide_links": "links use large datagrams and fewer acknowledgements, as those of nodes do",
}
OF_LINKS = ("loss", "duplication", "reordering", "corruption")
"""The options for datagrams, which only links use."""


def option_of(field: str) -> str:
    """Return the option that sets a field of the configuration. The fields have the names that traces store."""
    return "--fault-phase-ms" if field == "storm_ms" else f"--{field.replace('_', '-')}"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.usage = "%(prog)s [options]"
    parser.add_argument("--help-all", action="help", help="same as --help")
    parser.add_argument("--seed", type=int, metavar="N", help="the seed of the run (default: a random one)")
    parser.add_argument(
        "-o", "--output", metavar="FILE", help=f"the trace file (default: {TRACE}; stdout if redirected or with --json)"
    )
    parser.add_argument(
        "--service-only",
        action="store_true",
        help="record only the events that processes observe; such a trace cannot be replayed",
    )
    parser.add_argument(
        "--drawn", action="store_true", help="choose the size of the system and the faults at random, from the seed"
    )
    parser.add_argument("--nodes", action="store_true", help="run whole nodes, with a workload and faults")
    parser.add_argument("--workload", default="", metavar="NAME", help="with --nodes: run this workload")
    parser.add_argument("--fault", default="", metavar="NAME", help="with --nodes: inject only this fault")
    parser.add_argument("--mutant", default="", metavar="NAME", help="with --nodes: plant this bug")
    group = parser.add_argument_group("the simulated system")
    for each in attrs.fields(Configuration):
        flag = option_of(each.name)
        meaning = MEANINGS[each.name]
        if each.default is False:
            group.add_argument(flag, dest=each.name, action="store_true", default=None, help=meaning)
        elif each.default is True:
            group.add_argument(
                flag, dest=each.name, action=argparse.BooleanOptionalAction, help=f"{meaning} (default: yes)"
            )
        else:
            group.add_argument(flag, dest=each.name, type=int, metavar="N", help=f"{meaning} (default: {each.default})")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    refuse_beside(arguments, "--service-only", ["--all-steps"], why="it leaves out the steps of all protocols")
    warn_beside(arguments, "--nodes", ["--service-only"], terminal.say, why="the trace is the same without it")
    if arguments.seed is None:
        arguments.seed = secrets.randbelow(SEEDS)
    configuration = None if arguments.nodes else _configuration(arguments)
    output, earlier = _output(arguments)
    if output == STANDARD_STREAM:
        terminal.results_to_messages()
    with terminal.progress("simulating", None) as meter:

        def on_line(line: Line) -> None:
            meter.advance()
            if "at_ms" in line:
                meter.note(f"lines, {line['at_ms']} ms")

        if configuration is None:
            result = _on_nodes(arguments, output, terminal)
        else:
            recording = not arguments.service_only
            result = written_run(configuration, arguments.seed, output, recording=recording, on_line=on_line)
    if result.failure:
        terminal.note_failure(f"seed {result.seed}: {result.failure}")
    terminal.show(*_summary(result, earlier, terminal.columns, has_moves=not arguments.service_only))
    return Outcome(exit=Exit.VIOLATED if result.failure else Exit.HOLDS, fields=_as_json(result))


def _on_nodes(arguments: argparse.Namespace, output: str, terminal: Terminal) -> Run:
    """Make a run on whole nodes, and write its trace."""
    from vsync.cli.simulation.node_runs import simulate_nodes

    others = [option_of(name) for name in _given(arguments) if name != "all_steps"]
    why = "the seed determines everything"
    refuse_beside(arguments, "--nodes", ["--drawn"], why=why)
    if others:
        raise InputError(f"--nodes cannot be combined with {others[0]}: {why}")
    return simulate_nodes(
        arguments.seed,
        all_steps=bool(arguments.all_steps),
        mutant=arguments.mutant,
        workload=arguments.workload,
        fault=arguments.fault,
        output=output,
    )


def _given(arguments: argparse.Namespace) -> dict[str, int | bool]:
    """Return the fields of the configuration that options have set."""
    return {name: value for name in MEANINGS if (value := getattr(arguments, name)) is not None}


def _configuration(arguments: argparse.Namespace) -> Configuration:
    """Return the configuration: options for datagrams imply links, and memberships imply enough groups."""
    if arguments.mutant:
        raise InputError("--mutant requires --nodes: it plants a bug in whole nodes")
    if arguments.workload:
        raise InputError("--workload requires --nodes: workloads run on whole nodes")
    if arguments.fault:
        raise InputError("--fault requires --nodes: without it, choose the faults with the other options")
    basis = configuration_for(arguments.seed) if arguments.drawn else Configuration()
    given = _given(arguments)
    if any(name in given for name in OF_LINKS) or ("all_steps" in given and "detector" not in given):
        given["links"] = True
    memberships = given.get("memberships", 0)
    if memberships > given.setdefault("groups", max(basis.groups, memberships)):
        raise InputError(
            f"--memberships {memberships} is more than --groups {given['groups']}: a process joins each group only once"
        )
    try:
        return Configuration.from_json(attrs.asdict(basis) | given)
    except InputError as error:
        raise InputError(f"{error}; see vsync simulate --help") from error


def _output(arguments: argparse.Namespace) -> tuple[str, Header | None]:
    """Return the file for the trace, and the header of the earlier run that it replaces, if any.

    Raises InputError if it would have to replace something else.
    """
    if arguments.output is not None:
        return output_file(arguments.output), None
    if arguments.json or not sys.stdout.isatty():
        return STANDARD_STREAM, None
    check_unnamed([TRACE], trace_of(SOURCE), "it is not a trace of vsync simulate, so name another file with --output")
    with contextlib.suppress(InputError), open_trace(TRACE) as reader:
        return str(TRACE), reader.header
    return str(TRACE), None


# -- Output ---------------------------------------------------------------------------------------


def _summary(result: Run, earlier: Header | None, columns: int, *, has_moves: bool) -> Iterator[Text]:
    """Yield the verdict, how the run ended, its size, and commands to run next."""
    yield from _verdict(result)
    yield _amounts(result)
    if str(result.trace) == STANDARD_STREAM:
        return
    instead = "" if earlier is None else f", replacing the run with seed {earlier.seed}"
    yield Text(f"The trace is in {result.trace}{instead}.")
    commands = {command("vsync", "show", result.trace): "draws it"}
    if result.repeat:
        commands[command("vsync", "replay", "--step", result.trace)] = "lists its faults, and what the nodes log"
    elif has_moves:
        commands[command("vsync", "replay", "--step", result.trace)] = "steps through it"
    if not result.check_result.accepted:
        commands = {command("vsync", "explain", result.trace): "explains the violation"} | commands
    yield from (Text(), suggested(commands, columns))


def _verdict(result: Run) -> Iterator[Text]:
    if result.failure:
        reasons = list(result.reasons.values())
        more = f"; and {len(reasons) - REASONS_MAX} more" if len(reasons) > REASONS_MAX else ""
        yield Text(f"Seed {result.seed} fails: {'; '.join(reasons[:REASONS_MAX])}{more}.", style="bold red")
        return
    held = [*result.check_result.with_status(Status.HELD), *(each.guarantee for each in result.progress if each.cases)]
    unchecked = [
        *result.check_result.with_status(Status.NOT_CHECKED),
        *(each.guarantee for each in result.progress if not each.cases),
    ]
    silent = [name for name in unchecked if name not in held]
    not_tested = f"; {len(silent)} {'was' if len(silent) == 1 else 'were'} not exercised" if silent else ""
    yield Text(f"Seed {result.seed}: {len(held)} guarantees hold{not_tested}.", style="green")
    yield Text(
        "The cluster lost its majority, and worked again after a restart of all nodes."
        if result.blocked and result.repeat
        else "The majority of the sites is lost, so the others block, as they must."
        if result.blocked
        else "The survivors are in one view, and everything is delivered."
    )


def _amounts(result: Run) -> Text:
    """Return the size of the run: the numbers of processes, views, messages and so on."""
    counts = result.check_result.counts
    amounts = (
        counted(counts.processes, "process"),
        counted(counts.views, "group view"),
        counted(counts.multicasts, "multicast"),
        counted(counts.deliveries, "delivery"),
        counted(counts.crashes, "crash"),
    )
    length = f", in {result.outcome.virtual_ms} ms of virtual time" if result.outcome else ""
    return Text(f"{', '.join(amounts)}{length}; {counted(result.lines, 'line')}.")


def _as_json(result: Run) -> dict[str, Any]:
    return {
        "seed": result.seed,
        "configuration": attrs.asdict(result.configuration),
        "trace": None if str(result.trace) == STANDARD_STREAM else str(result.trace),
        "lines": result.lines,
        "settled": result.settled,
        "blocked": result.blocked,
        "virtual_ms": result.outcome.virtual_ms if result.outcome else None,
        "counts": result.counts,
        "judgement": result.check_result.as_json(),
        "failure": result.failure or None,
    }
