"""`vsync simulate`: makes one seeded run of the protocols, judges it, and writes it as a trace.

The same configuration and seed give the same bytes on every machine. The trace appears under its name only when it is
complete. Without `--output`, it goes to standard output, and the summary to standard error. But on a terminal it goes
to `run.jsonl`. This replaces the trace of an earlier run, which its seed can make again, but no other file. The trace
is also written if the run violates a guarantee. With `--nodes`, the run is one of whole nodes (`vsync.dev.nodes`).

JSON: `seed`, `configuration`, `trace` (the file, null for standard output), `lines`, `settled`, `blocked`,
`virtual_ms`, `counts` (moves and events, by name), `judgement` (`CheckResult.as_json`), and `failure`, a sentence or
null.

Spec: VSProperties. Paper: Birman and Joseph 1987, section 2.1.
"""

import argparse
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import attrs
from rich.text import Text

from vsync.check.results import Status
from vsync.cli.layout import command, counted, suggested
from vsync.cli.options import refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.parser import HelpAll
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.sim.campaign import SOURCE, Run, configuration_for, written_run
from vsync.sim.configuration import Configuration
from vsync.sim.world import Line
from vsync.traces.format import STANDARD_STREAM, Header, open_trace
from vsync.traces.writer import write_whole

DESCRIPTION = (
    "Run the protocols once in a simulator, with faults. The run is checked and written as a trace; "
    "`vsync check --spec` has TLC check it too."
)
EXAMPLES = ("vsync simulate --seed 7", "vsync simulate --seed 7 --sites 6 --loss 20 -o lossy.jsonl")
TRACE = Path("run.jsonl")
"""The file for the trace on a terminal, if none is given."""
REASONS_MAX = 3
"""The largest number of reasons that are shown for a failing run."""

MEANINGS = {
    "sites": "sites at the beginning",
    "processes": "processes that join groups at the beginning, spread over the sites",
    "clients": "processes that are in no group",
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
    "wrong_suspicions": "how often a working site is suspected",
    "joins": "how often a new or running process joins a group later",
    "additions": "how often a member adds another process to its group",
    "leaves": "how often a process leaves a group",
    "kills": "how often a group is killed",
    "recoveries": "how often a crashed site starts again, or a new one starts",
    "delays": "how often packets are delayed",
    "storm_ms": "length of the phase with faults, in virtual milliseconds",
    "latency_ms_max": "greatest latency of a packet, in virtual milliseconds",
    "with_state": "percentage of joiners that get the group's state",
    "bulk_bytes_min": "states of at least this many bytes go through a separate channel",
    "migrations": "how often a member moves to another site",
    "detector": "sites detect failures themselves, by heartbeats",
    "cuts": "how often some sites are cut off from others for a while",
    "isolations": "how often a site is cut off from all others for a while",
    "clogs": "how often a channel is slow for a while",
    "pauses": "how often a site pauses for a while, as if it had crashed",
    "overloads": "how often a site is slow for a while",
    "flush_crashes": "how many sites crash in the middle of a flush",
    "transfer_crashes": "how many sites crash in the middle of a state transfer",
    "links": "packets go over links, which use datagrams",
    "loss": "percentage of datagrams that are lost; this and the next three options imply --links",
    "duplication": "percentage that is duplicated",
    "reordering": "percentage that may overtake others",
    "corruption": "percentage that is damaged",
    "all_steps": "also record the steps of links and, with --detector, of failure detectors; makes traces much longer",
}
OF_LINKS = ("loss", "duplication", "reordering", "corruption")
"""The options for datagrams, which only links use."""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("--help-all", action=HelpAll)
    command.add_argument("--seed", type=int, required=True, metavar="N", help="the seed of the random generator")
    command.add_argument(
        "-o", "--output", metavar="FILE", help=f"the trace's file ({TRACE}; in a pipe, standard output)"
    )
    command.add_argument(
        "--service-only", action="store_true", help="record only what processes see; cannot be replayed"
    )
    command.add_argument("--drawn", action="store_true", help="draw the options below from the seed")
    command.add_argument("--nodes", action="store_true", help="run whole nodes, with a workload and faults")
    command.add_argument("--mutant", default="", metavar="NAME", help="with --nodes, plant this bug")
    group = command.add_argument_group("the simulated system (--help-all describes these options)")
    for each in attrs.fields(Configuration):
        flag = f"--{each.name.replace('_', '-')}"
        if each.default is False:
            group.add_argument(flag, action="store_true", default=None, help=MEANINGS[each.name])
        else:
            group.add_argument(flag, type=int, metavar="N", help=f"{MEANINGS[each.name]} ({each.default})")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    refuse_beside(arguments, "--service-only", ["--all-steps"], why="it leaves out the steps of all protocols")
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
            done = _on_nodes(arguments, output)
        else:
            recording = not arguments.service_only
            done = written_run(configuration, arguments.seed, output, recording=recording, on_line=on_line)
    terminal.show(*_told(done, earlier, terminal.columns))
    return Outcome(exit=Exit.VIOLATED if done.failure else Exit.HOLDS, fields=_as_json(done))


def _on_nodes(arguments: argparse.Namespace, output: str) -> Run:
    """Makes a run on whole nodes, and writes its trace."""
    from vsync.dev.nodes.campaign import run_seed
    from vsync.dev.nodes.configuration import node_configuration_for

    others = [f"--{name.replace('_', '-')}" for name in MEANINGS if name != "all_steps"]
    refuse_beside(arguments, "--nodes", ["--drawn", *others], why="the seed determines everything")
    drawn = node_configuration_for(arguments.seed)
    recorded = run_seed(
        attrs.evolve(drawn, all_steps=bool(arguments.all_steps), mutant=arguments.mutant), arguments.seed
    )
    if output == STANDARD_STREAM:
        sys.stdout.buffer.write(recorded.trace)
        sys.stdout.buffer.flush()
    else:
        write_whole(Path(output), recorded.trace.decode())
    return attrs.evolve(recorded.run, trace=Path(output))


def _configuration(arguments: argparse.Namespace) -> Configuration:
    """Returns the configuration: options for datagrams imply links, and memberships imply enough groups."""
    if arguments.mutant:
        raise InputError("--mutant plants a bug in whole nodes: add --nodes")
    basis = configuration_for(arguments.seed) if arguments.drawn else Configuration()
    given = {name: value for name in MEANINGS if (value := getattr(arguments, name)) is not None}
    if any(name in given for name in OF_LINKS) or ("all_steps" in given and "detector" not in given):
        given["links"] = True
    memberships = given.get("memberships", 0)
    if memberships > given.setdefault("groups", max(basis.groups, memberships)):
        raise InputError(
            f"expected at least as many --groups as --memberships, came {given['groups']} and {memberships}: "
            "a process is in each group once"
        )
    try:
        return Configuration.from_json(attrs.asdict(basis) | given)
    except InputError as error:
        raise InputError(f"{error}; see vsync simulate --help-all") from error


def _output(arguments: argparse.Namespace) -> tuple[str, Header | None]:
    """Returns the file for the trace, and the header of the earlier run that it replaces, if any.

    Raises InputError if it would have to replace something else.
    """
    if arguments.output is not None:
        return arguments.output, None
    if arguments.json or not sys.stdout.isatty():
        return STANDARD_STREAM, None
    if not TRACE.exists():
        return str(TRACE), None
    try:
        with open_trace(TRACE) as reader:
            earlier = reader.header
    except InputError:
        earlier = Header()
    if earlier.source != SOURCE or "minimised" in earlier.configuration:
        raise InputError(
            f"expected to write the trace to {TRACE}, but that is there, and no run of vsync simulate: "
            "name another file with --output"
        )
    return str(TRACE), earlier


# --------------------------------------------------------------------------------------- telling the result


def _told(done: Run, earlier: Header | None, columns: int) -> Iterator[Text]:
    """Yields the answer: the verdict, the end of the run, its size, and commands to type next."""
    yield from _verdict(done)
    yield _amounts(done)
    if str(done.trace) == STANDARD_STREAM:
        return
    instead = "" if earlier is None else f", in place of the run with seed {earlier.seed}"
    yield Text(f"The trace is in {done.trace}{instead}.")
    commands = {command("vsync", "show", done.trace): "draws it"}
    if done.repeat:
        commands[command("vsync", "replay", "--step", done.trace)] = "lists its faults, and what the nodes log"
    elif done.counts.get("move found"):
        commands[command("vsync", "replay", "--step", done.trace)] = "goes through it, move by move"
    if not done.check_result.accepted:
        commands = {command("vsync", "explain", done.trace): "says why, event by event"} | commands
    yield from (Text(), suggested(commands, columns))


def _verdict(done: Run) -> Iterator[Text]:
    if done.failure:
        reasons = list(done.reasons.values())
        more = f"; and {len(reasons) - REASONS_MAX} more" if len(reasons) > REASONS_MAX else ""
        yield Text(f"Seed {done.seed} fails: {'; '.join(reasons[:REASONS_MAX])}{more}.", style="bold red")
        return
    held = [*done.check_result.with_status(Status.HELD), *(each.guarantee for each in done.progress if each.cases)]
    unjudged = [
        *done.check_result.with_status(Status.NOT_JUDGED),
        *(each.guarantee for each in done.progress if not each.cases),
    ]
    silent = [name for name in unjudged if name not in held]
    not_tested = f"; {', '.join(silent)} {'was' if len(silent) == 1 else 'were'} not put to the test" if silent else ""
    yield Text(f"Seed {done.seed}: {len(held)} guarantees hold{not_tested}.", style="green")
    yield Text(
        "The cluster lost its majority, and worked again after a restart of all nodes."
        if done.blocked and done.repeat
        else "The majority of the sites is lost, so that the others wait, as they must."
        if done.blocked
        else "The survivors work in one view, and everything is delivered."
    )


def _amounts(done: Run) -> Text:
    """Returns the size of the run: the numbers of processes, views, messages and so on."""
    counts = done.check_result.counts
    amounts = (
        counted(counts.processes, "process"),
        counted(counts.views, "group view"),
        counted(counts.multicasts, "multicast"),
        counted(counts.deliveries, "delivery"),
        counted(counts.crashes, "crash"),
    )
    length = f", in {done.outcome.virtual_ms} ms of virtual time" if done.outcome else ""
    return Text(f"{', '.join(amounts)}{length}; {counted(done.lines, 'line')}.")


def _as_json(done: Run) -> dict[str, Any]:
    return {
        "seed": done.seed,
        "configuration": attrs.asdict(done.configuration),
        "trace": None if str(done.trace) == STANDARD_STREAM else str(done.trace),
        "lines": done.lines,
        "settled": done.settled,
        "blocked": done.blocked,
        "virtual_ms": done.outcome.virtual_ms if done.outcome else None,
        "counts": done.counts,
        "judgement": done.check_result.as_json(),
        "failure": done.failure or None,
    }
