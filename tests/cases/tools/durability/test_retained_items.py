"""Items without a tool, as members hand them on. ``test_logged_states`` has the same with whole clusters."""

from types import SimpleNamespace

import pytest

from support.virtual_time import virtual
from vsync.node.values.bodies import decoder_of, encoded
from vsync.tools.durability.retained import RETAINED, RetainedItems, items_of, load_item
from vsync.tools.logs.log import Batch
from vsync.tools.members.member import Member as RealMember
from vsync.tools.members.replica import APPLIED, CHECKPOINT, Replica

durable = pytest.mark.guarantee("DurableInv")


class History(list):
    def update(self, number: int) -> None:
        self.append(number)

    def begin_era(self, era: int) -> None:
        self.append(f"era {era}")

    def checkpoint(self):
        return map(encoded, self)

    def restore(self, chunks) -> None:
        chunks = list(chunks)
        assert not any(chunk.startswith(APPLIED) for chunk in chunks), "it has got a change as a chunk"
        self[:] = map(decoder_of(int | str), chunks)


class Member(RealMember):
    """It never joins. It has these tools, which are pending until the test enables them."""

    def __init__(self, *tools: str) -> None:
        super().__init__(SimpleNamespace(name="s", node=SimpleNamespace(address="a")))
        self.states.logged["own"] = Replica(self, "own", History)
        self.service.states = {"other": None} | {f"item {name}": Replica(self, name, History) for name in tools}
        self.rollout.pending = set(self.service.states)
        self.retained = RetainedItems(self)

    async def joined_by(self, *tools: str) -> "Member":
        await (joiner := Member(*tools)).retained.load(self.retained.save())
        return joiner


def restarted() -> Member:
    """Item a has 1 in its checkpoint, and the change 2. Item b has 3 in its checkpoint."""
    member = Member()
    member.retained.keep("a", [CHECKPOINT, b"\x01"], [APPLIED + b"\x02"])
    member.retained.keep("b", [CHECKPOINT, b"\x03"], [])
    return member


async def after_a_restart(member: Member, name: str) -> list:
    """What a tool loads from a checkpoint of this member."""
    assert name in member.states.replicas
    chunks, _ = await member.states.replicas[name].checkpoint()
    await load_item(tool := Member(name).states.replicas[name], [chunk async for chunk in chunks], [])
    return tool.data


@durable
@pytest.mark.parametrize("tools", ["", "a", "ab"])
@virtual
async def test_a_member_hands_on_and_logs_each_item_with_the_eras_since(tools):
    member = await restarted().joined_by(*tools)
    for era in (7, 8):
        member.hooks.on_era[-1](era)
    for each in (member, await member.joined_by(), await member.joined_by("a", "b")):
        assert await after_a_restart(each, "a") == [1, 2, "era 7", "era 8"]
        assert await after_a_restart(each, "b") == [3, "era 7", "era 8"]


@virtual
async def test_an_item_is_stored_as_it_was_and_is_retained_until_its_tool_is_enabled():
    first = restarted()
    assert [chunk async for chunk in (await first.states.replicas["b"].checkpoint())[0]] == [CHECKPOINT, b"\x03"]
    member = await first.joined_by("a", "b")
    assert (member.states.transient[RETAINED].save(), member.states.replicas["a"].data) == (
        first.retained.save(),
        [1, 2],
    )
    member.hooks.on_era[-1](7)
    assert member.service.states["item a"].data == [1, 2, "era 7"]
    member.rollout.pending.clear()
    assert not member.retained


def test_all_retained_items_are_forgotten_before_another_state_is_loaded():
    member = restarted()
    member.states.logged["later"] = Replica(member, "later", History)
    member.retained.clear()
    assert (bool(member.retained), list(member.states.logged)) == (False, ["own", "later"])


def test_each_item_of_a_log_has_all_its_changes_and_an_optional_one_needs_no_checkpoint():
    stored = Batch(checkpoint={"a": [CHECKPOINT, b"0"]}, changes=[("a", b"1"), ("b", b"2"), ("a", b"3")])
    assert sorted(items_of(stored)) == [("a", [CHECKPOINT, b"0"], [b"1", b"3"]), ("b", [CHECKPOINT], [b"2"])]
