"""What one member makes of tools that its log does not have as enabled, while the test plays the others.

``test_new_releases`` has the same with whole clusters.

Spec: Rollout (Restart).
"""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from support.scripted_member import GROUP, NODES, A, B, C, replies, scripted
from vsync.node.durability.marks import Content, position
from vsync.node.values.watermark_names import STARTS, VIEW
from vsync.tools.durability.new_tools import JOIN_SECONDS, OWN_TOOLS
from vsync.tools.durability.retained import retained_name
from vsync.tools.logs.log import Batch
from vsync.tools.logs.log_copies import write_log
from vsync.tools.members.replica import CHECKPOINT, Replica

LATEST = replace(GROUP, starts=91, era=90, nodes=NODES)


class Chunks(list):
    restore = list.extend

    def update(self, chunk: bytes) -> None:
        self.append(chunk)

    def checkpoint(self):
        return list(self)

    def begin_era(self, era: int) -> None:
        self.append(b"era %d" % era)


def before_a_restart(world, content: Content, *, logged: str, own: str, others: str) -> None:
    """Each letter is an item: of this member's log, of its release, and of the release of the others."""
    world.items.clear()
    for name in own:
        world.items[name] = world.service.states[name] = Replica(world.member, name, Chunks)
    world.member.rollout.restarted = world.member.rollout.pending.update
    world.is_running, world.waiting = False, dict.fromkeys((B, C), replace(LATEST, updates=1))
    world.watermarks = {VIEW + "s": position(LATEST), STARTS + "s": LATEST.starts}
    world.answers[OWN_TOOLS] = lambda tools: replies({A: tools, B: [*others], C: [*others]})
    write_log(world.path, Batch(replace(LATEST, content=content), {name: [CHECKPOINT, b"logged"] for name in logged}))


@pytest.mark.parametrize("enabled", ["", "pq"])
@scripted
async def test_tools_that_others_lack_stay_pending_and_the_log_calls_their_items_unused(world, enabled):
    before_a_restart(
        world, Content((*enabled,), unused=("x",)), logged=enabled + "x", own=enabled + "xy", others=enabled
    )
    world.service.states["locks"] = SimpleNamespace(name="locks")  # a tool that logs nothing
    await world.start()
    assert world.member.rollout.pending == {"locks", "x", "y"}
    assert world.log().mark.content == Content((*enabled,), unused=("x", "y"))


@scripted
async def test_a_tool_that_all_have_now_begins_in_the_era_without_its_unused_data(world):
    before_a_restart(world, Content(("p", "q"), unused=("x",)), logged="pqx", own="pqx", others="pqx")
    await world.start()
    assert [item.data for item in world.items.values()] == [[b"logged"], [b"logged"], [b"era 90"]]
    assert world.log().mark.content == Content(("p", "q", "x"))


@scripted
async def test_a_pending_tool_hears_of_the_era_when_it_is_enabled(world):
    before_a_restart(world, Content(("p",)), logged="p", own="px", others="p")
    await world.start()
    assert ("x" in world.member.rollout.starts, world.items["x"].data) == (True, [])
    world.member.rollout.starts["x"].apply(90)
    assert world.items["x"].data == [b"era 90"]


@scripted
async def test_an_item_stays_retained_while_its_tool_is_pending_but_not_if_it_is_discarded(world):
    before_a_restart(world, Content((retained_name("x"), retained_name("y"))), logged="xy", own="x", others="")
    await world.start(discard="y")
    assert (world.log().mark.content, world.items["x"].data) == (Content((retained_name("x"),)), [b"logged"])


@scripted
async def test_a_member_with_a_new_tool_waits_a_while_for_enough_others_to_enable_it(world):
    before_a_restart(world, Content(("p",)), logged="p", own="px", others="px")
    world.waiting, world.status["sites"] = {}, {0: "a"}
    await world.start()
    await world.settle(JOIN_SECONDS - 1)
    assert not world.calls["join"]
    await world.settle(2)
    assert world.calls["join"] == [(True,)]
