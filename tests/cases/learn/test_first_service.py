"""The programs of the lesson "A first real service" do what it says."""

import asyncio
import subprocess
import sys

import pytest

from support.lessons import ALL
from vsync.learn.pages import steps_of
from vsync.testing.local import LocalCluster


@pytest.fixture
def folder(tmp_path):
    for block in (block for step in steps_of(ALL[13]) for block in step["code"] if block["title"].endswith(".py")):
        (tmp_path / block["title"]).write_text(block["text"], encoding="utf-8")
    return tmp_path


@pytest.mark.sockets
def test_a_restarted_process_continues_with_the_current_stock(folder):
    async def run():
        async def sales_until(number):
            while not sold or sold[-1][0] != number:
                who, line = await cluster.line()
                sold.append((who, int(line.removeprefix("left: "))))

        sold = []
        async with asyncio.timeout(120), LocalCluster([str(folder / "shop.py")]) as cluster:
            await cluster.start()
            for number in (1, 2, 3):
                await sales_until(number)
            await cluster.kill(3)
            await sales_until(1)
            await cluster.start(3)
            await sales_until(3)
        return [left for _, left in sold]

    left = asyncio.run(run())
    assert len({*left}) == len(left)
    assert left[-1] < 997


def test_the_simulation_passes_and_finds_the_planted_bug(folder):
    def run():
        return subprocess.run([sys.executable, "-B", "test_shop.py"], cwd=folder, capture_output=True, text=True)

    passed = run()
    assert (passed.returncode, passed.stderr, passed.stdout.count("\n")) == (0, "", 3)
    (folder / "shop.py").write_text((folder / "shop.py").read_text().replace("int(chunks[0])", "1000"))
    assert "ReplicasDiffer" in run().stderr
