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
from vsync.node.client.old_steps import OldStep
from vsync.testing import replay
from vsync.testing.players.switches import old_steps_of
from vsync.testing.players.timer_callbacks import timer_callback_of


def test_the_source_asks_for_each_old_step():
    """And no two steps are aliases, although they have one release."""
    sources = (path.read_text() for path in Path(vsync.__file__).parent.rglob("*.py"))
    asked = {name for text in sources for name in re.findall(r"replays\(\s*OldStep\.(\w+)", text)}
    assert asked == {step.name for step in OldStep}


def test_a_switch_applies_to_all_journals_before_its_release_and_to_no_other():
    assert old_steps_of(None) == tuple(OldStep)
    assert not old_steps_of(vsync.__version__)
    assert not any(step in old_steps_of(step.changed_in) for step in OldStep)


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
