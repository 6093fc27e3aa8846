"""`vsync node`: runs a node as a daemon for the processes of this host, until Ctrl-C or SIGTERM.

JSON: as for `vsync status`, at shutdown.

Paper: Birman and Joseph 1987, section 4.
"""

import argparse
import asyncio
import contextlib
import json
import logging
import signal
from typing import Any, Final

from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.node.daemon import Daemon
from vsync.node.host.environment import settings_of
from vsync.node.host.forks import on_signals
from vsync.node.values.settings import Settings

_VALUES: Final = {
    "config": ("FILE", "a TOML file with settings"),
    "socket": ("PATH", "the Unix socket that processes connect to"),
    "address": ("HOST:PORT", "the address at which the other nodes reach this one"),
    "cluster": (
        "LIST",
        "instead of --join: the addresses of all nodes; without --directory, they need no 'vsync member init'",
    ),
    "join": ("LIST", "nodes of the cluster to join, separated by commas; 'vsync member init' creates the cluster"),
    "listen": ("HOST:PORT", "the address to bind, if it differs from --address"),
    "keys": ("FILES", "the key of the cluster, or several separated by commas"),
    "directory": ("DIR", "the data directory, for the node's persistent state"),
    "trace": ("FILE", "record views, multicasts and deliveries in this file"),
    "record": ("DIR", "record all inputs in this folder, for vsync replay"),
    "metrics": ("HOST:PORT", "serve /metrics, /ready and /live at this address"),
    "services": ("NAMES", "be ready only while these services, separated by commas, have a member at this node"),
}
_SWITCHES: Final = {
    "steps": "also record protocol steps in the trace",
    "new": "for the first start only: form the cluster as soon as a majority of its nodes run with --new",
    "insecure": "use no key, so that whoever can connect has full access",
}
_WITHOUT_OPTION: Final = [
    name
    for name in Settings.__struct_fields__
    if name not in (*_VALUES, *_SWITCHES, "journal")  # an application's
]

DESCRIPTION = (
    "Run a node as a daemon. The processes of this host connect to it by a Unix socket. Options take precedence over "
    "environment variables (VSYNC_ADDRESS and so on), and these over the configuration file. These settings have no "
    f"option, and need the file or the environment: {', '.join(_WITHOUT_OPTION)}. The log goes to standard error."
)
EXIT_CODES = {
    0: "the node was shut down by Ctrl-C or SIGTERM",
    2: "invalid settings, or the node failed or was removed",
}
EXAMPLES = (
    "vsync node --config node.toml",
    "vsync node --socket vsync.sock --address 127.0.0.1:7001 --cluster 127.0.0.1:7001",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    for name, (metavar, help) in _VALUES.items():
        parser.add_argument(f"--{name}", metavar=metavar, help=help)
    for name, help in _SWITCHES.items():
        parser.add_argument(f"--{name}", action="store_true", default=None, help=help)
    parser.add_argument("--log", choices=("text", "json"), default="text", help="the log format (default: text)")
    parser.add_argument(
        "--log-level",
        choices=("info", "warning", "error"),
        default="info",
        help="the least severe records that are logged (default: info)",
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    settings = settings_of({name: getattr(arguments, name) for name in (*_VALUES, *_SWITCHES)})
    settings.check_site()
    if not settings.socket:
        raise InputError("no socket for the processes of this host: pass --socket PATH or set VSYNC_SOCKET")
    handler = logging.StreamHandler()
    handler.setFormatter(_JsonFormatter() if arguments.log == "json" else logging.Formatter("%(asctime)s %(message)s"))
    logging.basicConfig(level=logging.getLevelNamesMapping()[arguments.log_level.upper()], handlers=[handler])
    return Outcome(exit=Exit.HOLDS, fields=asyncio.run(_serve(settings)))


async def _serve(settings: Settings) -> dict[str, Any]:
    stop, daemon = asyncio.Event(), Daemon(settings)
    daemon.site.owns_unit = True
    async with daemon:
        with on_signals(stop.set, signal.SIGINT, signal.SIGTERM):
            daemon.site.supervisor.log.info("serves", socket=settings.socket)
            while not stop.is_set():
                if failure := daemon.site.supervisor.failure:
                    raise InputError(failure)
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(stop.wait(), 1)
        return daemon.site.status()


class _JsonFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        event = getattr(record, "event", None) or super().format(record)
        head = {"time": record.created, "level": record.levelname.lower(), "event": event}
        return json.dumps(head | getattr(record, "fields", {}))
