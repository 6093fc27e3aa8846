"""Hosts: network namespaces at one switch, with no way out. They have no names, and end with this process.

Spec: Network.
"""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterable
from typing import Final, Self

from vsync.errors import EngineError
from vsync.testing.local import LocalCluster

SWITCH: Final = 0
PORT: Final = 7000
NEEDS: Final = "network namespaces need Linux, root, and the packages util-linux, iproute2 and nftables"


def ip_of(number: int) -> str:
    """The address of a host; it is of a range that no real network uses (RFC 5737)."""
    return f"192.0.2.{number}"


class Hosts:
    """So many hosts, numbered from 1, while the block lasts. Raises EngineError if they cannot be made."""

    def __init__(self, count: int) -> None:
        self.numbers = range(1, count + 1)
        self._keepers: list[int] = []  # a process in each namespace
        self._open = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as opened:
            try:
                self._keepers = [_keeper(opened) for _ in (SWITCH, *self.numbers)]
                self._connect(opened)
            except OSError as error:
                raise EngineError(f"cannot run {error.filename} ({error.strerror}): {NEEDS}") from None
            self._open = opened.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._open.close()

    def place(self, cluster: LocalCluster, port: int = PORT) -> None:
        """Give each node of a cluster its host, before it starts."""
        for number in cluster.addresses:
            cluster.addresses[number] = f"{ip_of(number)}:{port}"
            cluster.commands[number] = [*self._at(number), *cluster.commands[number]]

    def lose(self, number: int, senders: Iterable[int], percent: int = 100) -> None:
        """Let a host lose packets that come from these others, until it is healed. No sender is told."""
        which = f"ip saddr {{ {', '.join(map(ip_of, senders))} }} numgen random mod 100 <= {percent - 1}"
        self._run(number, "nft", f"add rule ip faults coming {which} drop")

    def heal(self) -> None:
        """Let all packets pass again."""
        for number in self.numbers:
            self._run(number, "nft", "flush chain ip faults coming")

    def _connect(self, opened: contextlib.ExitStack) -> None:
        self._ip(SWITCH, "link add name switch up type bridge")
        for number in self.numbers:
            self._ip(SWITCH, f"link add name port{number} type veth peer name wire netns {self._keepers[number]}")
            self._ip(SWITCH, f"link set port{number} master switch up")
            self._ip(number, f"address add {ip_of(number)}/24 dev wire", "link set wire up", "link set lo up")
            chain = "add chain ip faults coming { type filter hook input priority 0; }"
            self._run(number, "nft", f"add table ip faults; {chain}")

    def _at(self, number: int) -> list[str]:
        return ["nsenter", "--net", f"--target={self._keepers[number]}"]

    def _ip(self, number: int, *commands: str) -> None:
        for command in commands:
            self._run(number, "ip", *command.split())

    def _run(self, number: int, *command: str) -> None:
        done = subprocess.run([*self._at(number), *command], capture_output=True, text=True)
        if done.returncode:
            raise EngineError(f"{command[0]} failed ({done.stderr.strip()}): {NEEDS}")


def _keeper(opened: contextlib.ExitStack) -> int:
    """Start a process in a new namespace that ends with its input, and wait until it is there."""
    command, pipe = ["unshare", "--net", "sh", "-c", "echo there; read line"], subprocess.PIPE
    keeper = opened.enter_context(subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT))
    assert keeper.stdout is not None
    if (said := keeper.stdout.readline().decode(errors="replace").strip()) != "there":
        raise EngineError(f"cannot create a network namespace ({said}): {NEEDS}")
    return keeper.pid
