"""`vsync backup` and `vsync restore` with real processes under load, which are killed at many steps."""

import asyncio
import json
import os

import pytest

from support import effort, killed_commands, logged_numbers
from vsync.cli import main
from vsync.testing.local import PYTHON, LocalCluster

STRIDE = 1 if effort.runs(0, 1) else 5
KILLS = range(4, 1000 // STRIDE - 1)


async def python(*arguments: object) -> str:
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(*PYTHON, *map(str, arguments), stdout=pipe, stderr=pipe)
    out, errors = await process.communicate()
    assert process.returncode == 0, errors.decode()
    return out.decode()


class Nodes(LocalCluster):
    """Three nodes with a key. ``printed`` has the last number after each word, by node."""

    def __init__(self, folder, name: str) -> None:
        directory, key = f"{folder}/{name}{{number}}", str(folder / "key")
        super().__init__([logged_numbers.__file__], directory=directory, keys=key, failure_seconds="3")
        self.printed: dict[tuple[int, str], int] = {}

    async def until(self, is_so) -> None:
        """Read all lines so far, and more until a condition holds."""
        while not self._lines.empty() or not is_so(self.printed):
            number, line = await self.line()
            word, count = line.split()
            self.printed[number, word] = int(count)

    async def have(self) -> int:
        """Start the nodes, and return how many numbers the one that adds them has found."""
        await self.start()
        await self.until(lambda printed: len(printed) == 4)
        return self.printed[1, "has"]


@pytest.mark.long
@pytest.mark.sockets
@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork and SIGKILL")
def test_killed_commands_leave_nothing_half_written_and_no_acknowledged_update_is_lost(tmp_path) -> None:
    """The backup goes to new addresses. Then one host of that cluster is replaced, and the other two are restored."""
    key, backup = tmp_path / "key", tmp_path / "backup"
    assert main(["key", str(key)]) == 0

    async def run() -> None:
        async with Nodes(tmp_path, "a") as old:
            await old.have()
            command = "backup", "--key", key, old.addresses[2], backup
            assert int(await python(killed_commands.__file__, STRIDE, *command)) in KILLS
            await old.until(lambda printed: True)
            before = old.printed[1, "acknowledged"]
            assert json.loads(await python("-m", "vsync", *command, "--json"))["services"]["numbers"] >= before > 0
        assert backup.stat().st_mode & 0o077 == 0
        assert int(await python(killed_commands.__file__, STRIDE, "restore", backup, tmp_path / "b3")) in KILLS
        async with Nodes(tmp_path, "b") as new:
            assert await new.have() >= before
            await new.kill(1, 2, 3)
            await new.until(lambda printed: True)
        await python("-m", "vsync", "restore", tmp_path / "b2", tmp_path / "b3", tmp_path / "c1")
        async with Nodes(tmp_path, "c") as third:
            assert await third.have() >= new.printed[1, "acknowledged"]

    asyncio.run(asyncio.wait_for(run(), 600))
