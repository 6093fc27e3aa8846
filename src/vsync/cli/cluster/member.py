"""`vsync member init | list | add | remove | replace`: creates, shows or changes the list of nodes of a cluster.

JSON: `nodes`, each with `number`, `address`, `machine`, `role` and `running`. After list, remove and replace,
`keep_directory` says whether the data directories of removed nodes must be kept.

Spec: SiteViewsNodes.
"""

import argparse
import asyncio
from typing import Any, Final

import attrs
from rich.text import Text

from vsync.cli.cluster import status
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.node.creation import create_cluster
from vsync.node.net.network import Network
from vsync.node.operations.admin import KEEP_UNTIL, Admin, ChangeUnconfirmed, NodeInfo, described
from vsync.node.operations.initialization import initialize
from vsync.node.operations.kept_directories import has_only_grown, reason_to_keep
from vsync.node.values.settings import normalized, split

DESCRIPTION = (
    "Create a cluster, or list, add, remove or replace its nodes. ADDRESS can be any node. 'add' takes the address of "
    "the new node, 'remove' takes the address or number of a node, and 'replace' takes the old node and the new "
    "address. A change is refused if it would leave the cluster without a majority.\n\n"
    "Run 'init' once, to create the cluster. The cluster then consists of the node at ADDRESS, the nodes in its "
    "setting 'join' or 'cluster', and the nodes with restored data. All these nodes must be running, with empty or "
    "restored data directories.\n\n"
    "A new node is at first a learner, and votes only once it has a data directory and its applications have received "
    "their states. If a fourth node voted at once, the cluster would need three of four from then on, even if that "
    "node turned out to be misconfigured.\n\n"
    "A removed node cannot rejoin until you 'add' it, even if you empty its data directory. Do not delete that "
    "directory straight away, since it may have updates that too few other nodes have. 'remove', 'replace' and 'list' "
    "print a warning until it is safe to delete. In a script, poll 'list' with --json until keep_directory is "
    "false.\n\n"
    "The warning ends when, for every logged service, a majority of the service's remaining nodes run a member that "
    "has the latest log. A replacement node counts towards the total immediately, before it has any data, unless the "
    "service's nodes= argument excludes it. Until the missing members run, 'vsync status' warns of too few copies. "
    "vsync cannot distinguish a service that you have retired from one that is down, so the warning may name a retired "
    "service too.\n\n"
    "When the cluster's list of nodes is full, a new node displaces an absent non-voter that has no log. A non-voter "
    "counts as absent if it has stopped cleanly, or has been gone for an hour. If the displaced node starts again, it "
    "adds itself like any new node. A non-voter that you have once removed and added again is never displaced. A node "
    "that starts at a listed address takes over that entry, with its role. So before you give a non-voter's address to "
    "a new voter, 'remove' the non-voter, and 'add' the new node."
)
EXIT_CODES = {
    0: "the cluster is created, the nodes are listed, or all running nodes have stored the change",
    1: "the change was not confirmed in time, and may still take effect",
    2: "the change is refused, or no node answers",
}
EXAMPLES = (
    "vsync member init 127.0.0.1:7001",
    "vsync member list 127.0.0.1:7001",
    "vsync member add 127.0.0.1:7001 127.0.0.1:7004",
    "vsync member replace 127.0.0.1:7001 127.0.0.1:7003 127.0.0.1:7005",
    "vsync member remove 127.0.0.1:7001 4",
)
_OPERANDS: Final = {"init": (), "list": (), "add": ("NEW",), "remove": ("NODE",), "replace": ("OLD", "NEW")}
_STATES: Final = {True: "running", False: "down", None: "unknown"}
_EMPTY: Final = "Creating a new, empty cluster."


class _Admin(Admin):
    """An `Admin` that stores its warning in `warning` instead of logging it, so that the command can print it."""

    warning = ""

    def _warn(self, removed: str, reason: str, remedy: str) -> None:
        self.warning = f"Keep the data directory of the removed node {removed}: {reason}. {remedy}"

    async def checked_nodes(self) -> list[NodeInfo]:
        """Return the nodes of the cluster, and set `warning` if the directories of removed nodes are still needed."""
        answer = await self._first_answer()
        nodes, asked, is_ready = described(answer), self._contacts[0], bool(answer.running)
        if is_ready and has_only_grown(answer.nodes):
            return nodes
        if reason := await reason_to_keep([asked] if is_ready else [], self._network, seconds=0):
            remedy = KEEP_UNTIL.format(address=asked)
            self.warning = f"Keep the data directory of any node that you have removed: {reason}. {remedy}"
        return nodes


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("action", choices=tuple(_OPERANDS), help="what to do")
    status.add_arguments(parser)
    parser.add_argument(
        "nodes", nargs="*", metavar="NODE", help="the node to add or remove, or the old and the new one"
    )
    parser.add_argument(
        "--directory", metavar="DIR", help="with init: contact no node, but write the directory of a one-node cluster"
    )
    parser.add_argument("--machine", default="", metavar="NAME", help="a name for the host of the new node")
    parser.add_argument("--non-voting", action="store_true", help="with add: the node never votes")
    parser.add_argument(
        "--timeout", type=float, default=30, metavar="SECONDS", help="how long to wait for a change (default: 30)"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    _check(arguments)
    if arguments.directory:
        return _write_directory(arguments, terminal)
    with status.network_of(arguments) as network:
        admin = _Admin(arguments.address, timeout_seconds=arguments.timeout, network=network)
        try:
            nodes = asyncio.run(_perform(arguments, admin, network, terminal))
        except ChangeUnconfirmed as error:
            if terminal.json:
                terminal.say(str(error))
            terminal.show(Text(str(error), style="red"))
            rows = None
        else:
            rows = [attrs.asdict(node) for node in nodes]
            width = max((len(node.address) for node in nodes), default=0)
            for node in nodes:
                terminal.show(Text(f"{node.number:>3}  {node.address:{width}}  {node.role:9}  {_STATES[node.running]}"))
        finally:
            if admin.warning:
                terminal.say(status.with_keys(admin.warning, arguments), style="yellow")
    fields: dict[str, Any] = {"nodes": rows}
    if arguments.action in ("list", "remove", "replace"):
        fields["keep_directory"] = bool(admin.warning) or rows is None  # without a majority, nobody can tell
    return Outcome(exit=Exit.VIOLATED if rows is None else Exit.HOLDS, fields=fields)


def _write_directory(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    asyncio.run(create_cluster(arguments.address, arguments.directory, machine=arguments.machine))
    address = normalized(arguments.address)
    terminal.show(
        Text(f"Created a cluster with the node {address} in {arguments.directory}."),
        Text(f"Start it with that directory and the setting join={address}."),
    )
    node = NodeInfo(1, address, arguments.machine or split(address)[0], "voter", running=False)
    return Outcome(exit=Exit.HOLDS, fields={"nodes": [attrs.asdict(node)]})


def _check(arguments: argparse.Namespace) -> None:
    action, operands = arguments.action, _OPERANDS[arguments.action]
    if len(arguments.nodes) != len(operands):
        raise InputError(f"wrong number of arguments: write {' '.join(['vsync member', action, 'ADDRESS', *operands])}")
    if arguments.non_voting and action != "add":
        raise InputError("--non-voting applies only to add")
    if arguments.machine and action in ("list", "remove"):
        raise InputError("--machine applies only to add and replace, and to init")
    if arguments.machine and action == "init" and not arguments.directory:
        raise InputError(
            "init takes --machine only with --directory: leave out --machine, and give each node the setting 'machines'"
        )
    if action != "init" and arguments.directory:
        raise InputError("--directory applies only to init")
    if not arguments.timeout > 0:
        raise InputError(f"a timeout of {arguments.timeout} s is not positive")


async def _perform(
    arguments: argparse.Namespace, admin: _Admin, network: Network, terminal: Terminal
) -> list[NodeInfo]:
    match arguments.action, *arguments.nodes:
        case ("init",):
            return await initialize(arguments.address, network, arguments.timeout, lambda: terminal.say(_EMPTY))
        case "add", address:
            return await admin.add(address, machine=arguments.machine, voting=not arguments.non_voting)
        case "remove", node:
            return await admin.remove(node)
        case "replace", old, address:
            return await admin.replace(old, address, machine=arguments.machine)
        case _:
            return await admin.checked_nodes()
