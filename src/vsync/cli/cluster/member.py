"""`vsync member init | list | add | remove | replace`: creates, shows or changes the list of nodes of a cluster.

JSON: `nodes`, each with `number`, `address`, `machine`, `role` and `running`.

Spec: SiteViewsNodes.
"""

import argparse
import asyncio
import contextlib
from typing import Final

import attrs
from rich.text import Text

from vsync.cli.cluster import status
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.node.creation import create_cluster
from vsync.node.net.network import Network
from vsync.node.operations.admin import Admin, ChangeUnconfirmed, NodeInfo
from vsync.node.operations.initialization import initialize
from vsync.node.operations.operator_commands import unconfirmed_services
from vsync.node.values.settings import normalized, split

DESCRIPTION = (
    "Create a cluster, or list, add, remove or replace its nodes. ADDRESS can be any node. 'init' creates a cluster of "
    "that node, those in its setting join and those with restored data, once: they must all be running, with empty or "
    "restored data directories. 'add' takes the address of the new node, 'remove' the address or number of a node, and "
    "'replace' the old node and the new address. A change that would cost the majority is refused. A new node votes "
    "only once it has a data directory and its states. A removed node comes back only by 'add'."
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
_KEEP_DIRECTORY: Final = (
    "Keep the data directory of the removed node: it may have the only copy of the latest log of {services}. "
    "If that does not start without it, add the node again."
)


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
        try:
            nodes = asyncio.run(_perform(arguments, network))
        except ChangeUnconfirmed as error:
            if terminal.json:
                terminal.say(str(error))
            terminal.show(Text(str(error), style="red"))
            _warn_after(arguments.action, [], network, terminal)
            return Outcome(exit=Exit.VIOLATED, fields={"nodes": None})
        width = max((len(node.address) for node in nodes), default=0)
        for node in nodes:
            terminal.show(Text(f"{node.number:>3}  {node.address:{width}}  {node.role:9}  {_STATES[node.running]}"))
        _warn_after(arguments.action, nodes, network, terminal)
    return Outcome(exit=Exit.HOLDS, fields={"nodes": [attrs.asdict(node) for node in nodes]})


def _write_directory(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    asyncio.run(create_cluster(arguments.address, arguments.directory, machine=arguments.machine))
    address = normalized(arguments.address)
    terminal.show(
        Text(f"Created a cluster with the node {address} in {arguments.directory}."),
        Text(f"Start it with that directory and the setting join={address}, and without the setting cluster."),
    )
    node = NodeInfo(1, address, arguments.machine or split(address)[0], "voter", running=False)
    return Outcome(exit=Exit.HOLDS, fields={"nodes": [attrs.asdict(node)]})


def _warn_after(action: str, nodes: list[NodeInfo], network: Network, terminal: Terminal) -> None:
    """After a removal, warn unless one of the remaining ``nodes`` confirms that they have all data."""
    if action not in ("remove", "replace"):
        return
    services = "a service"
    if running := [node.address for node in nodes if node.running]:
        with contextlib.suppress(InputError):
            services = " or ".join(map(repr, asyncio.run(unconfirmed_services(running[0], network))))
    if services:
        terminal.say(_KEEP_DIRECTORY.format(services=services), style="yellow")


def _check(arguments: argparse.Namespace) -> None:
    action, operands = arguments.action, _OPERANDS[arguments.action]
    if len(arguments.nodes) != len(operands):
        raise InputError(f"wrong number of arguments: write {' '.join(['vsync member', action, 'ADDRESS', *operands])}")
    if arguments.non_voting and action != "add":
        raise InputError("--non-voting applies only to add")
    if arguments.machine and action in ("list", "remove"):
        raise InputError("--machine applies only to add and replace, and to init")
    if arguments.machine and action == "init" and not arguments.directory:
        raise InputError("running nodes name their own hosts: leave out --machine, and give each the setting machines")
    if action != "init" and arguments.directory:
        raise InputError("--directory applies only to init")
    if not arguments.timeout > 0:
        raise InputError(f"a timeout of {arguments.timeout} s is not positive")


async def _perform(arguments: argparse.Namespace, network: Network) -> list[NodeInfo]:
    admin = Admin(arguments.address, timeout_seconds=arguments.timeout, network=network)
    match arguments.action, *arguments.nodes:
        case ("init",):
            return await initialize(arguments.address, network, arguments.timeout)
        case "add", address:
            return await admin.add(address, machine=arguments.machine, voting=not arguments.non_voting)
        case "remove", node:
            return await admin.remove(node)
        case "replace", old, address:
            return await admin.replace(old, address, machine=arguments.machine)
        case _:
            return await admin.nodes()
