"""`vsync node`: runs a daemon, the site for all processes of this machine, until Ctrl-C or SIGTERM.

JSON: the fields of `Node.status`, at its end.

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
from vsync.node.settings import Settings, settings_of

DESCRIPTION = (
    "Run a site to which the processes of this machine connect by a Unix socket. Flags go before the environment "
    "(VSYNC_ADDRESS, and so on), and that before the file. The log goes to standard error."
)
EXAMPLES = (
    "vsync node --config node.toml",
    "vsync node --socket vsync.sock --address 127.0.0.1:7001 --cluster 127.0.0.1:7001",
)

_VALUES: Final = {
    "config": ("FILE", "a TOML file with settings"),
    "socket": ("PATH", "the socket for processes"),
    "address": ("HOST:PORT", "where the other nodes reach this one"),
    "cluster": ("LIST", "the addresses of all nodes, with commas"),
    "listen": ("HOST:PORT", "where to listen, if not at the address"),
    "keys": ("FILES", "the key of the cluster; several with commas"),
    "directory": ("DIR", "where to keep what the site has promised"),
    "trace": ("FILE", "record views, multicasts and deliveries"),
    "metrics": ("HOST:PORT", "where to answer /metrics and /ready"),
}
_SWITCHES: Final = {
    "steps": "record the steps of the protocols in the trace, too",
    "new": "the cluster has never run: more than half of it may begin",
    "insecure": "do without a key, although not all addresses are loopback",
}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    for name, (metavar, help) in _VALUES.items():
        command.add_argument(f"--{name}", metavar=metavar, help=help)
    for name, help in _SWITCHES.items():
        command.add_argument(f"--{name}", action="store_true", default=None, help=help)
    command.add_argument("--log", choices=("text", "json"), default="text", help="the form of the log")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    settings = settings_of({name: getattr(arguments, name) for name in (*_VALUES, *_SWITCHES)})
    settings.check_site()
    if not settings.socket:
        raise InputError("expected a socket for the processes of this machine; none came: give --socket PATH")
    handler = logging.StreamHandler()
    handler.setFormatter(_AsJson() if arguments.log == "json" else logging.Formatter("%(asctime)s %(message)s"))
    logging.basicConfig(level=logging.INFO, handlers=[handler])
    return Outcome(exit=Exit.HOLDS, fields=asyncio.run(_serve(settings)))


async def _serve(settings: Settings) -> dict[str, Any]:
    told = asyncio.Event()
    async with Daemon(settings) as daemon:
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, told.set)
        lives = daemon.site.lives
        lives.log.info("serves", socket=settings.socket)
        while not told.is_set():
            if lives.failure:
                raise InputError(lives.failure)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(told.wait(), 1)
        return daemon.site.status()


class _AsJson(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        event = getattr(record, "event", None) or super().format(record)
        head = {"time": record.created, "level": record.levelname.lower(), "event": event}
        return json.dumps(head | getattr(record, "fields", {}))
