"""`search` compares two members where they had last read the same events, and suggests only causes that fit."""

import asyncio
import json
import pickle

import pytest
from hypothesis import given
from hypothesis import strategies as st

import vsync
from support.effort import one_in
from vsync import tools
from vsync.testing import ReplicasDiffer, Undecided, search
from vsync.testing.divergence import trails
from vsync.testing.divergence.at_end import Ending, last_meetings
from vsync.testing.divergence.trails import Step, Trail
from vsync.testing.states import Read
from vsync.types import Address

pytestmark = pytest.mark.filterwarnings("error::UserWarning")
NO_FAULTS = {"schedule": [], "seconds": 1}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


class Numbers(list):
    def save(self):
        return json.dumps(self).encode()

    def load(self, data):
        self[:] = json.loads(data)


def program(kind, handle, *, turns=1, stays=True):
    """Each node sends its number for so many turns. If `handle` returns True, the member leaves its loop."""

    async def send(node, group):
        for turn in range(turns):
            await asyncio.sleep(0.3 + turn / 50 - asyncio.get_running_loop().time())
            await getattr(group, kind)(node.number)

    async def main(node):
        async with node.join("g", state=(numbers := Numbers())) as group, asyncio.TaskGroup() as tasks:
            sending = tasks.create_task(send(node, group))
            async for event in group:
                if isinstance(event, vsync.Message) and await handle(node, numbers, event.body):
                    break
            await asyncio.sleep(60 * stays)
            sending.cancel()

    return main


async def slowly(node, numbers, number):
    numbers.append(number)
    await asyncio.sleep(0.01 * node.number)
    numbers.append(0)


async def until_four(node, numbers, number):
    numbers.append(number)
    return len(numbers) == 4


async def until_its_own_count(node, numbers, number):
    """Node 3 reads on, and the others drop the event at which they stop."""
    if len(numbers) == 2 + node.number < 5:
        return True
    numbers.append(number)


@pytest.mark.parametrize("stays", [True, False])
@pytest.mark.parametrize("handle", one_in(2, [slowly, until_four, until_its_own_count]))
def test_members_are_compared_whatever_they_do_at_the_end(handle, stays):
    """An event that is half applied, or dropped, is not held against a correct program."""
    search(program("abcast", handle, turns=60, stays=stays), **NO_FAULTS)
    with pytest.raises(ReplicasDiffer):
        search(program("cbcast", handle, turns=60, stays=stays), **NO_FAULTS)


@pytest.mark.parametrize("stopping", [{1, 2, 3}, {1}])
def test_a_difference_after_an_unfinished_event_is_undecided(stopping):
    async def handle(node, numbers, number):
        numbers.append(node.number if len(numbers) == 2 and node.number in stopping else 0)
        return len(numbers) == 3 and node.number in stopping

    with pytest.raises(Undecided, match=r"whether both have applied their last event.* seed=0, schedule=\[\]"):
        search(program("abcast", handle), **NO_FAULTS)


def test_a_member_that_was_excluded_is_not_compared():
    """It may have delivered its last ABCASTs in another order. This one never notices, since it reads no more."""

    async def handle(node, numbers, number):
        numbers.append(node.number == 3)
        return len(numbers) == 2

    with pytest.raises(ReplicasDiffer):
        search(program("abcast", handle), **NO_FAULTS)
    search(program("abcast", handle), schedule=[("partition", 3, 0.5, 5)], seconds=1)


def test_a_search_with_a_member_that_nobody_is_compared_with_is_undecided():
    with pytest.raises(Undecided, match="compared no states"):
        search(program("abcast", until_four), nodes=1, **NO_FAULTS)


def ending(steps):
    trail = Trail("p")
    for step in steps:
        trail.add(step)
    return Ending(group=Address.parse("g1.1.1"), trails={1: trail})


@st.composite
def batches(draw):
    order = draw(st.permutations(range(5)))
    ends = sorted(draw(st.sets(st.integers(1, 5))))
    return [order[begin:end] for begin, end in zip([0, *ends], ends, strict=False)]


@given(batches(), batches())
def test_the_last_meeting_is_the_largest_set_that_both_have_read(one, other):
    """However each has ordered the messages, and divided them into steps."""

    def steps(member):
        return [Step("", b"", tuple(Read(None, str(each), 1) for each in batch)) for batch in member]

    def prefixes(member):
        return {frozenset(each for batch in member[: end + 1] for each in batch) for end in range(len(member))}

    common = prefixes(one) & prefixes(other)
    meetings = last_meetings([ending(steps(one)), ending(steps(other))])
    found = [{int(read.text) for step in trail.steps for read in step.reads} for *both, _ in meetings for trail in both]
    assert found == ([max(common, key=len)] * 2 if common else [])


def test_busy_members_with_large_states_are_compared_near_their_ends(monkeypatch):
    monkeypatch.setattr(trails, "KEPT_BYTES_MAX", 0)
    steps = [Step(str(number), b"state") for number in range(2 * trails.KEPT_MIN)]
    (meeting,) = last_meetings([ending(steps), ending(steps[:-10])])
    assert meeting.one.steps[-1] == steps[-11]


def report_of(main, **options):
    with pytest.raises(ReplicasDiffer) as caught:
        search(main, **options)
    return "\n".join(caught.value.__notes__)


@pytest.mark.parametrize("delay", [0.01, 1.5], ids=["before the join", "after the join"])
def test_a_late_write_is_named_and_a_correct_load_is_not_blamed(delay):
    """Node 3 joins late, and is the only sender after that."""

    async def main(node):
        async def write(number):
            await asyncio.sleep(delay)
            numbers.append(number)

        await asyncio.sleep(node.number == 3)
        async with node.join("g", state=(numbers := Numbers())) as group, asyncio.TaskGroup() as tasks:
            if node.number > 1:
                await asyncio.sleep(0.2 if node.number == 2 else 1)
                await group.abcast(node.number)
            async for event in group:
                if isinstance(event, vsync.Message):
                    tasks.create_task(write(event.body))

    report = report_of(main, schedule=[], seconds=3)
    assert "leaves its write to another task" in report
    assert "load()" not in report
    assert "on chance" not in report


def test_a_wrong_load_is_not_taken_for_a_late_write():
    class Forgetful(Numbers):
        def load(self, data):
            self.append("loaded")

    async def main(node):
        async with node.join("g", state=Forgetful()) as group:
            async for _ in group:
                pass

    report = report_of(main, **NO_FAULTS)
    assert "load()" in report
    assert "between two events" not in report


def test_a_late_write_is_suggested_for_a_service_where_it_cannot_be_seen():
    class Late(Numbers):
        def update(self, number: int):
            asyncio.get_running_loop().call_later(0.01, self.append, number)

        def checkpoint(self):
            return [self.save()]

        def restore(self, chunks):
            self.load(chunks[0])

    async def main(node):
        item = tools.Replicated(service := tools.Service(node, "s"), "late", Late)
        await asyncio.sleep(node.number / 4)
        async with service:
            await item.update(node.number)
            await service.serve()

    assert "leaves its write to another task" in report_of(main, **NO_FAULTS)


def test_the_order_of_a_pickled_dict_is_part_of_the_state():
    """A program can depend on it. The report says what to do if this one does not."""

    class Votes(dict):
        def save(self):
            return pickle.dumps(dict(self))

        def load(self, data):
            self.update(pickle.loads(data))

    async def main(node):
        async with node.join("g", state=(votes := Votes())) as group:
            async for event in group:
                if isinstance(event, vsync.Message):
                    votes[event.body] = 1
                elif len(event.members) == 3:
                    await group.cbcast(node.number)

    assert "sort them when you save" in report_of(main, faults=0)


def test_busy_members_that_apply_their_own_updates_early_are_undecided():
    """Their sets agree once all is delivered. Until then, each is ahead of what it has read."""

    class Seen(set):
        def save(self):
            return json.dumps(sorted(self)).encode()

        def load(self, data):
            self.update(json.loads(data))

    async def main(node):
        async def send():
            await asyncio.sleep(0.4)
            for turn in range(100):
                seen.add(number := 10 * turn + node.number)
                await group.cbcast(number)
                await asyncio.sleep(0.05)

        async with node.join("g", state=(seen := Seen())) as group, asyncio.TaskGroup() as tasks:
            tasks.create_task(send())
            async for event in group:
                if isinstance(event, vsync.Message):
                    seen.add(event.body)
                    await asyncio.sleep(0.03)

    with pytest.raises(Undecided, match="changes between events"):
        search(main, **NO_FAULTS)
