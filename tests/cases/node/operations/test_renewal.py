"""All that an operator does in the life of a cluster, on real processes under load, with nothing lost."""

import asyncio
import itertools
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

import vsync
from support.command_line import unwrapped
from support.node_clusters import until
from support.old_programs import ledger
from support.previous_release import command_of_previous_release
from vsync.check.histories import COUNTER, History, check_linearizable
from vsync.cli import main
from vsync.node.net.network import Network
from vsync.node.net.requests import status_of
from vsync.testing.local import PYTHON, free_addresses


class Hosts:
    """Processes by address. Each start has a file for its output."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.key = folder, folder / "cluster.key"
        self.processes: dict[str, subprocess.Popen] = {}
        self.outputs: list[Path] = []

    async def start(self, command: list[str], *addresses: str, **settings: str) -> None:
        """Start nodes, and wait until each has an acknowledged update."""
        for address in addresses:
            own = {"address": address, "keys": self.key, "directory": self.folder / address.partition(":")[2]}
            environment = os.environ | {f"VSYNC_{name.upper()}": str(text) for name, text in (own | settings).items()}
            self.outputs.append(output := self.folder / f"{len(self.outputs)}.out")
            with output.open("w") as out, output.with_suffix(".log").open("w") as log:
                self.processes[address] = subprocess.Popen(command, env=environment, stdout=out, stderr=log)
        await until(lambda: all(each.read_text().count("\n") > 2 for each in self.outputs[-len(addresses) :]), 120)

    async def ended(self, address: str) -> int:
        await until(lambda: self.processes[address].poll() is not None, 60)
        return self.processes.pop(address).returncode

    async def all_have(self, field: str, is_right) -> None:
        async with asyncio.timeout(60):
            for address in self.processes:
                while not is_right((await status_of(address, Network([str(self.key)])))[field]):
                    await asyncio.sleep(0.2)

    def history(self) -> tuple[History, list[float]]:
        """The calls of all processes, in the order of the clock that they share; and when each was acknowledged."""
        # A process that is killed may leave an incomplete last line. The outcome of its call is then unknown.
        lines = [(line.split(), each.stem) for each in self.outputs for line in each.read_text().split("\n")[:-1]]
        history, calls, times = History(), {}, []
        for at, word, process in sorted((float(at), word, process) for (at, word), process in lines):
            if word == "add":
                calls[process] = history.invoke(f"{process} {at}", "add", 1)
            else:
                calls[process].ok(int(word))
                times.append(at)
        return history, times


@pytest.mark.sockets
@pytest.mark.long
def test_upgrade_grow_replace_rotate_and_shrink(tmp_path: Path, capsys) -> None:
    """The history is linearizable across a last restart from the logs. Run with -s, it prints the longest pauses."""
    old, new = command_of_previous_release(tmp_path, ledger.__file__), [*PYTHON, ledger.__file__]
    hosts, addresses, began = Hosts(tmp_path), free_addresses(10), {}
    first, added, successors = addresses[:3], addresses[3:5], addresses[5:]
    for name in ("cluster.key", "new.key"):
        assert main(["key", str(tmp_path / name)]) == 0

    async def member(*words: str, exit: int = 0) -> dict:
        capsys.readouterr()
        assert await asyncio.to_thread(main, ["member", *words, "--key", str(hosts.key), "--json"]) == exit
        output, errors = capsys.readouterr()
        messages = unwrapped(errors)
        assert "Keep the data directory" not in messages
        assert ("nothing was changed" in messages) == (exit == 1)
        return json.loads(output)

    async def all_vote() -> None:
        await hosts.all_have("nodes", lambda nodes: {each["role"] for each in nodes} == {"voter"})

    async def run() -> None:
        await hosts.start(old, *first, cluster=",".join(first), new="true")
        assert len((await member("list", first[0]))["nodes"]) == 3
        began["upgrade"] = time.monotonic()
        for address in first:
            hosts.processes[address].send_signal(signal.SIGTERM)
            await hosts.ended(address)
            await hosts.start(new, address, cluster=",".join(first))
        began["grow"] = time.monotonic()
        await hosts.start(new, *added, join=first[0])
        began["replace"] = time.monotonic()
        for address, successor in zip(first + added, successors, strict=True):
            await all_vote()
            await member("replace", address, address, successor)
            assert await hosts.ended(address) == 1
            await hosts.start(new, successor, join=",".join(hosts.processes))
        began["rotate"] = time.monotonic()
        before, after = hosts.key.read_text(), (tmp_path / "new.key").read_text()
        for keys in ((before, after), (after, before), (after,)):
            (tmp_path / "next.key").touch(0o600)
            (tmp_path / "next.key").write_text("".join(keys))
            (tmp_path / "next.key").replace(hosts.key)
            await hosts.all_have("keys", Network([str(hosts.key)]).keys.fingerprints.__eq__)
        began["shrink"] = time.monotonic()
        await all_vote()
        for address in successors[:2]:
            listed = await member("remove", successors[-1], address)
            await hosts.ended(address)
        assert sorted(each["address"] for each in listed["nodes"]) == successors[2:]
        began["restart"] = time.monotonic()
        for process in hosts.processes.values():
            process.kill()
        for address in successors[2:]:
            await hosts.ended(address)
        await hosts.start(new, *successors[2:], join=first[0])
        nodes = await vsync.Admin(successors[-1], keys=[hosts.key]).nodes()
        assert [each.running for each in nodes] == [True] * 3
        for address in successors[2:4]:
            hosts.processes[address].kill()
            await hosts.ended(address)
        await hosts.all_have("has_majority", lambda has_majority: not has_majority)
        fields = await member("replace", successors[4], successors[2], first[0], "--timeout", "0.5", exit=1)
        assert fields["keep_directory"]

    try:
        asyncio.run(run())
    finally:
        for process in hosts.processes.values():
            process.kill()
            process.wait()
    history, times = hosts.history()
    assert check_linearizable(history, COUNTER).status == "holds"
    for (step, start), (_, end) in itertools.pairwise(began.items()):
        pauses = [later - earlier for earlier, later in itertools.pairwise(times) if start < later < end]
        print(f"{step}: {len(pauses)} updates, the longest pause {max(pauses):.2f} s", file=sys.stderr)
