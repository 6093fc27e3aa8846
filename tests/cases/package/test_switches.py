"""A replay takes a changed step of a tool as the release of its journal did."""

import asyncio
import re
import tarfile
from pathlib import Path

import pytest

import vsync
from support.paths import DATA
from vsync import tools
from vsync.node.client.inputs import LoopHooks
from vsync.testing import replay
from vsync.testing.players.switches import SWITCHES, switches_of
from vsync.testing.players.timer_callbacks import timer_callback_of


def test_the_source_asks_for_exactly_the_switches_that_are_listed():
    sources = (path.read_text() for path in Path(vsync.__file__).parent.rglob("*.py"))
    assert {name for text in sources for name in re.findall(r'replays_before\(\s*"(.*?)"', text)} == set(SWITCHES)


def test_a_switch_applies_to_all_journals_before_its_release_and_to_no_other():
    assert all(switches_of(None).values())
    assert not any(switches_of(vsync.__version__).values())
    assert not any(switches_of(first)[change] for change, first in SWITCHES.items())


def test_the_timer_of_a_sleep_is_known_whatever_asyncio_calls_its_callback():
    """And if a wait has no timer at all, the replay says so."""

    def renamed(future):
        future.set_result(None)

    async def other_sleep():
        loop = asyncio.get_running_loop()
        loop.call_later(1, renamed, future := loop.create_future())
        await future

    async def main():
        LoopHooks.acquire()
        assert timer_callback_of(other_sleep()) is renamed
        assert timer_callback_of(asyncio.sleep(1)) is timer_callback_of(asyncio.sleep(2))
        with pytest.raises(RuntimeError, match="unknown way"):
            timer_callback_of(asyncio.sleep(0))

    asyncio.run(main())


@pytest.mark.parametrize("second_join", ["1.02", "1.1"])
def test_a_session_of_0_7_0_looks_at_each_joiner_when_it_did(second_join, tmp_path):
    """Each look at the members put off its later ones. The first member joined at 0.3 s."""

    async def main(node):
        locks = tools.Semaphores(service := tools.Service(node, "s"))
        async with service:
            for seconds in (2, 0):
                async with tools.Session(node) as session, locks.hold("x", session=session):
                    await asyncio.sleep(seconds)
            return "done"

    with tarfile.open(DATA / "0.7.0/switches/session-0.7.0.tar.xz") as archive:
        (tmp_path / "journal").write_bytes(archive.extractfile(f"{second_join}.journal").read())
    assert replay(main, tmp_path / "journal") == "done"
