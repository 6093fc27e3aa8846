"""`vsync demo twenty` and `vsync demo fab`: two larger applications, on simulated nodes or on real processes.

Paper: Birman and Joseph 1987, sections 1 and 5.
"""

import argparse
import asyncio
import concurrent.futures
import contextlib
import secrets
import sys
import tempfile
import threading
from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

from rich.console import RenderableType
from rich.table import Table
from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.learn.examples.demo_cluster import EXAMPLE, crash_nodes, real_cluster, simulated_cluster, without_warnings
from vsync.learn.examples.fab.floor import Floor, launcher
from vsync.learn.examples.fab.plant import WAFERS, Plant
from vsync.learn.examples.nodes import STEPS
from vsync.learn.examples.twenty import front_end
from vsync.learn.examples.twenty.problems import PROBLEMS
from vsync.learn.examples.twenty.relation import CATEGORIES, COLUMNS, NAME, NMEMBERS, Query, Row, read_file
from vsync.node import Node, Refused
from vsync.node.host.metrics import HttpResponder
from vsync.node.net.network import Network
from vsync.testing import Cluster
from vsync.testing.local import free_addresses
from vsync.tools import watching
from vsync.tools.rpc.background import in_background
from vsync.types import Address

RESTART_SECONDS: Final = 2
MOTION_SECONDS = 5.0
"""How long a cart or the bath takes with `--live`."""
LAST_FETCH_SECONDS: Final = 2
"""How long the finished page is still served, so that an open browser fetches it and stops polling."""
FAB_INTRODUCTION: Final = (
    f"A chip factory (Birman and Joseph 1987, section 1). Three services, each replicated on three nodes, take "
    f"{len(WAFERS)} wafers from the store to a coating bath, and ship them: a scheduler, a transport service with two "
    "carts, and an emulsion service. A second coat spoils a wafer, so each must get exactly one, even if nodes crash."
)


def twenty(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Show the problem that a chosen step solves. Then ask one question, or play the game."""
    step = arguments.step or max(STEPS)
    server = STEPS[step]
    query = Query(arguments.ask) if arguments.ask else None
    if query is not None:
        try:
            query.parts()
        except Refused as error:
            raise InputError(str(error)) from None

    async def hear() -> str:
        return await _read_line() if arguments.live else sys.stdin.readline()

    async def client(node: Node, *_: object) -> list[str]:
        if query is None:
            terminal.show(_table(list(enumerate(read_file()))))
            await front_end.ask(node, Query("price >0"))  # which waits until the service is up
            async with _reporting_members(node, terminal) if arguments.live else contextlib.nullcontext():
                await front_end.play(node, secrets.randbelow(100), hear, lambda text: terminal.show(Text(text)))
            return []
        answers = await front_end.ask(node, query)
        terminal.show(*_explain_answers(query, answers, members=min(server.nodes, NMEMBERS)))
        return answers

    nodes = counted(server.nodes, "real node" if arguments.live else "simulated node")
    terminal.show(
        Text("Twenty questions (Birman and Joseph 1987, section 5): a service answers questions about a table."),
        Text(f"This is step {step} of {len(STEPS)}, on {nodes}."),
        Text(),
    )
    with without_warnings():
        if arguments.live:
            answers = asyncio.run(_run_live(terminal, server.nodes, client, "twenty", str(step)))
        else:
            if arguments.step in PROBLEMS:
                terminal.show(*_before_and_after(step))
            answers = simulated_cluster(0, server.nodes, server.main, client)
    return Outcome(exit=Exit.HOLDS, fields={"step": step, "answers": answers})


def _reporting_members(node: Node, terminal: Terminal) -> contextlib.AbstractAsyncContextManager[None]:
    """Show how the ranks shift when the user kills a node."""
    members: list[Address] = []

    def report(change: Callable[[Address], None], member: Address) -> None:
        change(member)
        terminal.say(f"Members, by rank, at the nodes: {', '.join(str(each.site) for each in members) or 'none'}")

    gone = partial(report, members.remove)
    return watching(node, NAME, joined=partial(report, members.append), left=gone, failed=gone, present=True)


def _before_and_after(step: int) -> Iterator[RenderableType]:
    """Play a step's problem against the step before it and against itself, each on a cluster of its own."""
    problem = PROBLEMS[step]
    yield Text(problem.story)
    for number in (step - 1, step):
        yield Text.assemble(f"  step {number}: ", (problem.play(STEPS[number]), "bold"))
    yield Text()
    yield Text("For your own questions, a new service starts with the original table.")


def _explain_answers(query: Query, answers: Sequence[str], members: int) -> Iterator[RenderableType]:
    """Yield the question, the rows that it is about, and each answer with its member and that member's rows."""
    rows = [(index, row) for index, row in enumerate(read_file()) if row[0] == CATEGORIES[query.secret]]
    yield Text.assemble("Question: ", (query.text, "bold"))
    yield _table(rows)
    if len(answers) > 1:
        yield Text("The * asks all members at once. Each says whether its own rows match:")
        for member, answer in enumerate(answers):
            own = ", ".join(str(index + 1) for index, _ in rows if index % members == member)
            yield Text.assemble(f"  member {member}, rows {own}: ", (answer, "bold"))
    else:
        column, _, _ = query.parts()
        who = f"The member in charge of the column {COLUMNS[column]}" if members > 1 else "The only server"
        yield Text(f"{who} says whether the rows match:")
        yield Text.assemble(f"  member {column % members}, all rows: ", (answers[0], "bold"))
    yield Text("(yes: all of them match; no: none does; sometimes: some do)", style="dim")


def _table(rows: Sequence[tuple[int, Row]]) -> Table:
    table = Table("row", *COLUMNS)
    for index, row in rows:
        table.add_row(*map(str, (index + 1, *row)))
    return table


def fab(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the factory until all wafers are shipped, and count their coats."""
    floor = Floor()

    async def observe_crashes(node: Node, cluster: Cluster) -> None:
        async with in_background(lambda: crash_nodes(cluster, (1, 2, 3), 2, 4)):
            await floor.observe(node)

    async def serve_page(node: Node) -> None:
        (address,) = free_addresses(1)
        stop = await Network().listen(
            address, partial(HttpResponder, lambda request: ("200 OK", "text/html", floor.page()), [])
        )
        try:
            terminal.show(Text(f"Watch the factory at http://{address}/"))
            await floor.observe(node)
            await asyncio.sleep(LAST_FETCH_SECONDS)
        finally:
            stop()

    if arguments.live:
        how = "The nodes are real processes. Kill any of them: it is restarted, and the work continues."
    else:
        how = "The nodes are simulated, and crash at random. With --live, they are processes that you can kill."
    terminal.show(Text(FAB_INTRODUCTION), Text(), Text(how))
    with without_warnings(), tempfile.TemporaryDirectory(prefix="vsync-plant-") as scratch:
        plant = Plant(Path(scratch), 1)
        if arguments.live:
            asyncio.run(_run_live(terminal, 3, serve_page, "fab", scratch, str(MOTION_SECONDS)))
        else:
            simulated_cluster(0, 3, lambda node: launcher(plant, node).serve(), observe_crashes)
        coats = {wafer: plant.coats(wafer) for wafer in WAFERS}
    success = set(coats.values()) == {1}
    result = f"{floor.stages['shipped']} wafers are shipped, {'each with one coat' if success else f'with {coats}'}."
    terminal.show(Text(), Text("The last events that an observer saw:"), *(Text(f"  {event}") for event in floor.news))
    terminal.show(Text(), Text(result, style="green" if success else "red"))
    return Outcome(exit=Exit.HOLDS if success else Exit.VIOLATED, fields={"coats": coats})


async def _run_live(terminal: Terminal, servers: int, client: Callable[[Node], Awaitable[Any]], *words: str) -> Any:
    """Run a client against real server processes, and restart each server that the user kills."""

    async def supervise(number: int) -> None:
        while True:
            terminal.say(f"Node {number} is running. To crash it: kill -9 {cluster.processes[number].pid}")
            await cluster.processes[number].wait()
            await cluster.kill(number)
            terminal.say(f"Node {number} has exited. It restarts in {RESTART_SECONDS} s.")
            await asyncio.sleep(RESTART_SECONDS)
            await cluster.start(number)

    async with (
        real_cluster(servers, *EXAMPLE, *words) as (node, cluster),
        in_background(lambda: asyncio.gather(*map(supervise, range(1, servers + 1)))),
    ):
        return await client(node)


async def _read_line() -> str:
    """Return the next line of standard input. The thread is a daemon, so it cannot block the exit."""

    def read() -> None:
        line.set_running_or_notify_cancel()
        with open(0, "rb", buffering=0, closefd=False) as stdin:
            line.set_result(stdin.readline().decode(errors="replace"))

    line = concurrent.futures.Future[str]()
    threading.Thread(target=read, daemon=True).start()
    return await asyncio.wrap_future(line)
