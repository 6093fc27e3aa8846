"""`vsync inspect ADDRESS [SERVICE [KIND [NAME]]]`: shows what a service holds.

JSON: `not_shown`, the reasons for what is missing. For the cluster, `services`, each with `name` and `members`. For a
service, `is_logged`, `members` (each with `process`, `node` and `pid`) and `tools` (each with `kind`, `name`, and its
counts, `revision` or `value`). For a map, `keys` (each with `key`, `value`, `revision`, `ttl` and `holder`) and
`revision`, after which a watch misses no change. A watch first prints one line for each change, with the fields of a
key and `ends_transaction`; the `value` of a deletion is null. Its last line has the `revision` after which another
watch can continue. For a store or board, `keys`, each with `key` and `value`, and for a board the id of the `posting`.
For a queue, `counts` (`waiting`, `delayed`, `taken`, `failed` and `idle_workers`) and `jobs` (each with `id`, `state`,
`value`, `attempts`, `attempts_max`, `priority`, `key`, `interruptions`, which are counted up to five, `error`,
`holder`, and `delay`, the seconds that are left). For locks,
`grace_period` (whether a restarted service grants none yet) and `locks`, each with `name`, `holder` and `state`
("held", "waiting" or "abandoned"). A semaphore also has `token` and `permits`, and the lock of a transaction has
`store` and `mode` ("read", "write" or "scan"). A `holder` has `process`, `node`, `pid`, `session`, the session's
`timeout`, and `is_away`. What does not apply, or is unknown, is null. A `pid` is known if the command can reach the
node of the process, and at a daemon only on Linux. In a `value`, whatever JSON lacks becomes a string: bytes in Base64,
and a time in ISO 8601.
"""

import argparse
import asyncio
import contextlib
from collections.abc import Callable
from functools import partial
from typing import Any, Final

from vsync.cli.cluster import inspect_text as text
from vsync.cli.cluster import status
from vsync.cli.options import at_least, positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.node.net.network import Network
from vsync.node.net.requests import status_of
from vsync.tools.data.listings import Row
from vsync.tools.data.queue_listing import STATES
from vsync.tools.inspection import Inspector, Pages, inspecting, services_in
from vsync.tools.logs.file_thread import off_loop
from vsync.tools.rpc.replies import EntryFailed

DESCRIPTION = (
    "Show what a service holds: its tools, the keys of a map, store or board, the jobs of a queue, or who holds and "
    "awaits its locks. Without SERVICE, list the services. ADDRESS can be any node. The command needs none of the "
    "application's code, changes nothing, and is refused where a client would be.\n\n"
    "A long list is read page by page while updates go on, so it is not a consistent snapshot. A board is read in one "
    "piece, so for a large board, choose a --prefix whose keys fit into one message. A watch begins now, unless you "
    "pass --after. The kind 'locks' covers semaphores, the elections that use them, and the locks of transactions. "
    "Waiting processes are listed in the order of their requests.\n\n"
    "The access control of a service applies. The service's filter sees the same entry name as when a client reads the "
    "tool, such as 'read map stock' or 'read queue mail'. For locks and stores, the entry name is 'use locks'. Any "
    "client may list the names of the tools."
)
EXIT_CODES = {
    0: "all that was asked for is shown",
    1: "a part is not shown, because it is refused",
    2: "the service or tool does not exist, refuses, or does not answer",
}
EXAMPLES = (
    "vsync inspect 127.0.0.1:7001 shop",
    "vsync inspect 127.0.0.1:7001 shop map stock --prefix fruit/",
    "vsync inspect 127.0.0.1:7001 shop map stock --watch",
    "vsync inspect 127.0.0.1:7001 shop queue mail --state taken",
    "vsync inspect 127.0.0.1:7001 shop locks",
)
_OPTIONS_OF_KIND: Final = {
    "map": ("prefix", "limit", "watch"),
    "store": ("prefix", "limit"),
    "board": ("prefix", "limit"),
    "queue": ("state", "limit"),
    "locks": ("prefix", "limit"),
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    status.add_arguments(parser)
    parser.add_argument("service", nargs="?", metavar="SERVICE", help="the name of the service")
    parser.add_argument("kind", nargs="?", metavar="KIND", help=f"what to list: {', '.join(_OPTIONS_OF_KIND)}")
    parser.add_argument("name", nargs="?", metavar="NAME", help="the name of the map, store, board or queue")
    parser.add_argument("--prefix", default="", metavar="TEXT", help="only the keys or locks that begin with this")
    parser.add_argument("--state", choices=STATES, help="only the jobs in this state")
    parser.add_argument("--limit", type=positive, metavar="N", help="stop after so many keys, changes, jobs or locks")
    parser.add_argument("--watch", action="store_true", help="show the changes of a map as they happen, until Ctrl-C")
    parser.add_argument("--after", type=at_least(0), metavar="REVISION", help="begin the watch after this revision")
    parser.add_argument(
        "--timeout", type=positive, default=10, metavar="SECONDS", help="how long to wait for an answer (default: 10)"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    with status.network_of(arguments) as network:
        report = Report(arguments, terminal)
        try:
            asyncio.run(report.show(network))
        except KeyboardInterrupt:
            if not arguments.watch:
                raise
    return report.outcome()


class Report:
    """One run of the command. Rows are printed as they arrive; only the other ``fields`` of the JSON are kept."""

    def __init__(self, arguments: argparse.Namespace, terminal: Terminal) -> None:
        terminal.has_json_lines = arguments.watch
        _check(arguments)
        self._arguments, self._terminal = arguments, terminal
        self._fields: dict[str, Any] = {}
        self._not_shown: list[str] = []
        self._rows_left: int | None = arguments.limit

    async def show(self, network: Network) -> None:
        """Read and print what was asked for."""
        arguments = self._arguments
        if arguments.service is None:
            node = await status_of(arguments.address, network)
            if not node["view"]:
                raise InputError(f"{arguments.address} cannot list services, because it waits for {node['waits_for']}")
            services = services_in(node)
            rows = [{"name": name, "members": members} for name, members in services.items()]
            self._print("services", rows, text.service_line)
            return
        async with inspecting(arguments.address, network, arguments.service, arguments.timeout) as inspector:
            try:
                await self._show_part(inspector)
            finally:
                if inspector.revision is not None:
                    self._fields["revision"] = inspector.revision

    def outcome(self) -> Outcome:
        """Return the exit code, and the fields that have not been printed."""
        fields = self._fields | {"not_shown": self._not_shown}
        return Outcome(exit=Exit.VIOLATED if self._not_shown else Exit.HOLDS, fields=fields)

    async def _show_part(self, inspector: Inspector) -> None:
        kind, name, prefix = self._arguments.kind, self._arguments.name, self._arguments.prefix
        if kind is None:
            await self._show_tools(inspector)
        elif kind == "locks":
            await self._show_locks(inspector)
        elif (kind, name) not in inspector.tools:
            names = ", ".join(repr(name) for of, name in inspector.tools if of == kind)
            raise InputError(f"{self._arguments.service!r} has no {kind} {name!r}. It has {names or 'none'}")
        elif kind == "queue":
            await self._show_jobs(inspector, name)
        elif self._arguments.watch:
            await self._print_all("changes", inspector.changes(name, prefix, self._arguments.after), text.change_line)
        else:
            await self._print_all("keys", inspector.keys(kind, name, prefix), text.key_line)

    async def _show_tools(self, inspector: Inspector) -> None:
        tools, refusals = [], []
        for kind, name in inspector.tools:
            summary: Row = {}
            try:
                summary = await inspector.summary(kind, name)
            except EntryFailed as error:
                refusals.append(error)
            tools.append({"kind": kind, "name": name} | summary)
        if refusals and all(tool.keys() == {"kind", "name"} for tool in tools):
            raise refusals[0]
        self._fields |= {"is_logged": inspector.is_logged, "members": await inspector.members()}
        self._terminal.show_lines(text.service_lines(self._arguments.service, **self._fields))
        self._print("tools", tools, text.tool_line)
        for refusal in refusals:
            self._leave_out(str(refusal))

    async def _show_jobs(self, inspector: Inspector, name: str) -> None:
        self._fields["counts"] = counts = await inspector.summary("queue", name)
        self._terminal.show_lines(text.queue_lines(counts))
        if counts["waiting"] and counts["taken"] and not self._arguments.json:
            with contextlib.suppress(EntryFailed):  # a client may be allowed to read the queue, and not the locks
                self._terminal.show_lines(map(text.blocker_line, await inspector.blockers(name)))
        self._print("jobs", [], text.job_line)
        for state in [self._arguments.state] if self._arguments.state else STATES:
            await self._print_all("jobs", inspector.jobs(name, state), text.job_line)

    async def _show_locks(self, inspector: Inspector) -> None:
        kinds = {kind for kind, _ in inspector.tools}
        if not kinds & {"semaphores", "store"}:
            raise InputError(f"{self._arguments.service!r} has no locks, because it has neither semaphores nor a store")
        is_closed = "semaphores" in kinds and (await inspector.summary("semaphores", ""))["grace_period"]
        self._fields["grace_period"] = bool(is_closed)
        self._terminal.show_lines([text.GRACE_PERIOD] * is_closed)
        await self._print_all("locks", inspector.locks(self._arguments.prefix), text.lock_line)

    async def _print_all(self, field: str, pages: Pages, line: Callable[[Row], str]) -> None:
        self._print(field, [], line)
        async with contextlib.aclosing(pages):
            while self._rows_left != 0 and (rows := await anext(pages, None)) is not None:
                rows = rows[: self._rows_left]
                await off_loop(partial(self._print, field, rows, line))  # a node excludes a process that a pager blocks
                if self._rows_left is not None:
                    self._rows_left -= len(rows)

    def _print(self, field: str, rows: list[Row], line: Callable[[Row], str]) -> None:
        self._terminal.show_lines(map(line, rows))
        self._terminal.add_to_list(field, map(text.as_json, rows))

    def _leave_out(self, reason: str) -> None:
        if reason not in self._not_shown:
            self._not_shown.append(reason)
            self._terminal.say(f"vsync: {reason}")


def _check(arguments: argparse.Namespace) -> None:
    kind = arguments.kind
    if kind is not None and kind not in _OPTIONS_OF_KIND:
        raise InputError(f"unknown kind {kind!r}: choose one of {', '.join(_OPTIONS_OF_KIND)}")
    if kind == "locks" and arguments.name is not None:
        raise InputError("the kind 'locks' takes no NAME: select locks with --prefix")
    if kind not in (None, "locks") and arguments.name is None:
        raise InputError(f"the NAME of the {kind} is missing: leave out '{kind}' to list the tools of the service")
    for option in ("prefix", "state", "limit", "watch"):
        if getattr(arguments, option) and option not in _OPTIONS_OF_KIND.get(kind, ()):
            kinds = [each for each, options in _OPTIONS_OF_KIND.items() if option in options]
            raise InputError(f"--{option} applies only to the KIND {' or '.join(kinds)}")
    if arguments.after is not None and not arguments.watch:
        raise InputError("--after requires --watch: a map keeps no earlier states, only its recent changes")
    try:
        arguments.prefix.encode()
    except UnicodeError:
        raise InputError("the prefix is not valid UTF-8, so no key can begin with it") from None
