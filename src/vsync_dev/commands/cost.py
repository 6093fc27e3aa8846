"""`vsync dev cost`: counts the messages that multicasts take, and measures how cost grows with the system.

The first table has one multicast of each kind in a group with a member at each site, without and with a crash: the
number of message delays until the last remote delivery, and the total number of messages between sites. The second
table has systems with more and more sites; `-o` draws it as an SVG.

JSON: `primitives` and `growth`, lists of objects, see `vsync_dev.cost`.

Paper: Birman and Joseph 1987, section 7, Table I and Figure 2.
"""

import argparse
from pathlib import Path

import attrs
from rich.table import Table

from vsync.cli.options import positive, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.whole_files import write_whole
from vsync_dev.bench.chart import Panel, chart
from vsync_dev.cost import Growth, PrimitiveCost, growth, primitives
from vsync_dev.tools.table1 import table1

DESCRIPTION = (
    "Count in simulated runs how many messages between sites each kind of multicast takes, and measure how messages, "
    "bytes and the time of a view change grow with the number of sites."
)
EXIT_CODES = {
    0: "the cost was measured",
}
SIZES = (4, 8, 16, 32, 64)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "--sites",
        type=positive,
        nargs="+",
        metavar="N",
        help=f"the numbers of sites to measure (default: {' '.join(map(str, SIZES))})",
    )
    command.add_argument(
        "--no-growth", action="store_true", help="only count the messages of each kind of multicast (one second)"
    )
    command.add_argument("--table1", action="store_true", help="count the multicasts of each call of the tools instead")
    command.add_argument("-o", "--output", type=Path, metavar="FILE.svg", help="draw the growth into this file")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    refuse_beside(arguments, "--no-growth", ["--sites", "--output"], why="they are about how cost grows")
    refuse_beside(arguments, "--table1", ["--sites", "--output"], why="they are about how cost grows")
    if arguments.table1:
        return _table1(terminal)
    sizes = () if arguments.no_growth else tuple(sorted(set(arguments.sites or SIZES)))
    if sizes and sizes[0] < 3:
        raise InputError(f"--sites {sizes[0]} is too few: a majority survives a crash only with at least 3 sites")
    if arguments.output and len(sizes) < 2:
        raise InputError("a chart needs at least two sizes: name them with --sites")
    each = list(primitives())
    terminal.show(_primitives_table(each))
    grown = []
    with terminal.progress("systems", len(sizes)) as meter:
        for size, measured in zip(sizes, growth(sizes), strict=True):
            grown.append(measured)
            meter.advance(done=f"{size} sites")
    if grown:
        terminal.show(_growth_table(grown))
    if arguments.output:
        write_whole(arguments.output, growth_chart(grown))
        terminal.say(f"The growth is drawn in {arguments.output}.")
    fields = {"primitives": [one.as_json() for one in each], "growth": [one.as_json() for one in grown]}
    return Outcome(exit=Exit.HOLDS, fields=fields)


def growth_chart(grown: list[Growth]) -> str:
    """Returns the chart of these systems, as SVG."""
    latency_ms = grown[0].latency_ms
    return chart(
        "Cost by the number of sites",
        "sites",
        [one.sites for one in grown],
        [
            Panel(title="messages between sites per multicast", values=tuple(one.messages for one in grown)),
            Panel(title="bytes per multicast", values=tuple(one.bytes for one in grown)),
            Panel(title="bytes of ordering information per copy", values=tuple(one.ordering_bytes for one in grown)),
            Panel(title="messages of a change of a group", values=tuple(float(one.change_messages) for one in grown)),
            Panel(title="messages of a view change", values=tuple(float(one.view_messages) for one in grown)),
            Panel(
                title=f"a view change, in ms (a packet takes {latency_ms})",
                values=tuple(float(one.view_ms) for one in grown),
            ),
        ],
    )


def _primitives_table(each: list[PrimitiveCost]) -> Table:
    table = Table(title=f"One multicast to {each[0].destinations} other sites")
    table.add_column("primitive")
    table.add_column("state")
    for title in ("delays", "messages", "for stability", "latency"):
        table.add_column(title, justify="right")
    for one in each:
        table.add_row(
            one.kind.upper() if one.kind != "uniform" else "uniform ABCAST",
            "after a crash" if one.crash else "no crash",
            str(one.before),
            str(one.messages),
            str(one.afterwards),
            f"{one.latency:g}",
        )
    return table


def _growth_table(grown: list[Growth]) -> Table:
    table = Table(title="Growth: groups of eight that overlap, back-to-back multicasts")
    for title in (
        "sites", "messages", "for stability", "bytes", "ordering bytes", "carried", "group change",
        "view: messages", "view: ms", "heartbeats",
    ):  # fmt: skip
        table.add_column(title, justify="right")
    for one in grown:
        table.add_row(
            str(one.sites),
            f"{one.messages:.1f}",
            f"{one.stability_messages:.1f}",
            f"{one.bytes:,.0f}",
            f"{one.ordering_bytes:.0f}",
            f"{one.carried:.2f}",
            str(one.change_messages),
            str(one.view_messages),
            str(one.view_ms),
            f"{one.heartbeats:.0f}",
        )
    return table


def _table1(terminal: Terminal) -> Outcome:
    costs, table = table1(), Table("call", "the paper", "measured", "why they differ", title="Table I, three members")
    for each in costs:
        table.add_row(each.call, each.paper, each.measured, each.why)
    terminal.show(table)
    return Outcome(exit=Exit.HOLDS, fields={"table1": [attrs.asdict(each) for each in costs]})
