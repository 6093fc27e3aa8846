"""`replay` repeats a run from its journal, and says where a changed application departs from it."""

import pytest

import vsync
from vsync.testing import Diverged, replay, simulate


async def echo(node: vsync.Node, name: str = "g") -> str:
    async with node.join(name, messages=str) as group:
        await group.abcast(f"hello from {node.address}")
        return await anext(event.body async for event in group if isinstance(event, vsync.Message))


def test_a_replay_gives_the_recorded_result_or_names_the_missing_call(tmp_path) -> None:
    """The changed application joins another group."""
    journal = tmp_path / "journal"
    recorded = simulate(echo, nodes=1, journal=journal).results[1]
    assert replay(echo, journal) == recorded == "hello from 127.0.0.1:7001"
    with pytest.raises(Diverged, match=r"the journal has the call Join.*'g'.*but the application made Join.*'other'"):
        replay(lambda node: echo(node, "other"), journal)
