"""State transfer never endangers the state: streams, slow saves and loads, and donors that fail."""

import asyncio
import contextlib
import hashlib
from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st

import vsync
from support.effort import one_in, sample
from support.node_clusters import Live, Log, Member, cluster_test, until
from vsync import tools
from vsync.errors import InputError
from vsync.node.client import state as client_state
from vsync.node.client.state import run_synchronously, transferable
from vsync.node.operations.operator_commands import evict
from vsync.node.site.transfers import PIECE_BYTES, WINDOW
from vsync.node.values.calls import Stalled
from vsync.testing import block, simulate
from vsync.testing.virtual_network import Plug
from vsync.types import Address

BOTH = ("virtual", "virtual daemons")


class Chunked(list):
    """A state that streams its items, and counts how far it has got."""

    saved = loaded = 0
    pause = 0

    def save(self):
        for chunk in self:
            self.saved += 1
            yield chunk

    async def load(self, chunks):
        self.clear()
        async for chunk in chunks:
            self.loaded += 1
            self.append(chunk)
            await asyncio.sleep(self.pause)


def slowly(pause):
    state = Chunked()
    state.pause = pause
    return state


@given(st.lists(st.binary(max_size=300) | st.sampled_from([b"", b"\\"]), max_size=8), st.booleans())
def test_chunks_arrive_as_they_were_saved(chunks, in_a_service):
    """However pieces cut them, and even if they look like the marks between the states of a service."""

    async def main(node):
        state = Chunked(chunks)
        async with node.spawn() as other:
            if not in_a_service:
                donor = Member(node, log=state)
                await until(lambda: donor.size)
                async with other.join("g", state=(copy := Chunked([b"old"]))):
                    return copy
            async with tools.Service(node, "s", state=state), tools.Service(other, "s", state=(copy := Chunked())):
                return copy

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(client_state, "PIECE_BYTES", 100)
        assert simulate(main, nodes=1).results[1] == chunks


@cluster_test()
async def test_only_the_donor_saves_and_it_stays_within_the_window(live: Live):
    """The joiner is slow. Other groups of both processes continue meanwhile, and the status names the missing state."""
    one, two, three = await live.start()
    a = Member(one, log=Chunked(bytes([k]) * PIECE_BYTES for k in range(3 * WINDOW)))
    await until(lambda: a.size)
    b = Member(two, log=Chunked())
    others = [Member(node, "other") for node in (one, three)]
    await until(lambda: b.size and all(each.size == 2 for each in others))
    a.log.saved = 0
    c = Member(three, log=slowly(0.05))
    await until(lambda: c.log.loaded)
    await others[0].group.abcast(1)
    await until(lambda: others[0].log == others[1].log == [1])
    assert not c.size
    status = live.supervisor(3).status()
    assert (status["ready"], status["has_majority"], status["lacks_states"]) == (False, True, ["g"])
    while not c.size:
        assert a.log.saved <= c.log.loaded + WINDOW + 3
        await asyncio.sleep(0.01)
    assert c.log == a.log
    assert b.log.saved == 0
    await until(lambda: live.supervisor(3).status()["ready"])


@cluster_test(worlds=BOTH)
async def test_save_and_load_may_be_async(live: Live):
    """The donor gets no event until it has saved, and a read that is cancelled meanwhile loses none."""

    class Slow(Log):
        async def save(self):
            await asyncio.sleep(3)
            return super().save()

        async def load(self, data):
            await asyncio.sleep(3)
            super().load(data)

    one, two, three = await live.start()
    async with one.join("g", state=(log := Slow([1]))) as group:
        b = Member(two, log=Slow())
        await asyncio.sleep(1)
        await three.abcast("g", 2)
        while len(b.log) < 2:
            try:
                event = await asyncio.wait_for(anext(group), 0.5)
                log.extend([event.body] if isinstance(event, vsync.Message) else [])
            except TimeoutError:
                pass
    assert b.log == log == [1, 2]


@pytest.mark.parametrize("error", [OSError, asyncio.CancelledError])
@pytest.mark.parametrize("streams", [False, True])
def test_a_joiner_asks_again_when_a_save_has_failed(error, streams, caplog):
    """The donor catches the error, and reads on. A stray cancellation is not raised there, but logged."""
    errors = [error()]

    class Failing(Log):
        async def save(self):
            if errors:
                raise errors.pop()
            return b"[1]"

    class FailingMidway(Chunked):
        async def save(self):
            yield bytes(2 * PIECE_BYTES)
            if errors:
                raise errors.pop()

    async def main(node):
        await asyncio.sleep(node.number)
        async with node.join("g", state=(state := FailingMidway() if streams else Failing())) as group:
            while node.number == 1:
                with contextlib.suppress(OSError):
                    await anext(group)
            return state

    assert simulate(main, nodes=2, seconds=5).results[2] == [bytes(2 * PIECE_BYTES) if streams else 1]
    assert not errors
    assert caplog.text.count("save raised CancelledError") == (error is asyncio.CancelledError)


@cluster_test(worlds=BOTH, unread_seconds_max=3)
async def test_a_save_that_trickles_does_not_hang(live: Live):
    """All its chunks fit into one piece, and another member has the state, too."""

    class Trickling(Chunked):
        async def save(self):
            for chunk in self:
                await asyncio.sleep(0.5)
                yield chunk

    members = []
    for node in await live.start():
        members.append(Member(node, log=Trickling([b"x"] * 16)))
        await until(lambda: all(each.size == len(members) for each in members))
    assert not any(each.task.done() for each in members)


@cluster_test(worlds=BOTH)
async def test_the_next_member_donates_the_state_when_the_donor_fails_midway(live: Live):
    """The joiner begins again, and keeps nothing of the first attempt."""
    one, two, three = await live.start()
    a = Member(one, log=Chunked(bytes([k]) * PIECE_BYTES for k in range(3 * WINDOW)))
    await until(lambda: a.size)
    b = Member(two, log=Chunked())
    await until(lambda: b.size)
    c = Member(three, log=slowly(0.05))
    await until(lambda: c.log.loaded)
    live.crash(1)
    await until(lambda: c.size == 2)
    assert c.log == b.log
    assert c.log.loaded > len(c.log)


@cluster_test(worlds=BOTH)
async def test_a_part_of_a_lost_state_is_never_taken_for_a_state(live: Live):
    """The only holder fails while the joiner loads."""
    one, two, _ = await live.start()
    a = Member(one, log=Chunked(bytes(PIECE_BYTES) for _ in range(3 * WINDOW)))
    await until(lambda: a.size)
    b = Member(two, log=slowly(0.05))
    await until(lambda: b.log.loaded)
    live.crash(1)
    with pytest.raises(vsync.StateIncomplete):
        await b.task
    assert not await two.lookup("g")


@cluster_test(worlds=BOTH)
async def test_a_donor_that_leaves_finishes_what_it_has_begun(live: Live):
    """It is the last holder."""
    one, two, _ = await live.start()
    a = Member(one, log=Chunked(bytes(PIECE_BYTES) for _ in range(3 * WINDOW)))
    await until(lambda: a.size)
    b = Member(two, log=slowly(0.05))
    await until(lambda: b.log.loaded)
    a.task.cancel()
    await until(lambda: b.size == 1)
    assert b.log == a.log


def with_slow_transfers(faults, save=0, load=0, **options):
    """Run members whose save and load block this long. Return their final states, and how often `main` began."""
    logs, starts = {}, count()

    class Slow(Log):
        def save(self):
            block(save if slow else 0)
            return super().save()

        def load(self, data):
            block(load if slow else 0)
            super().load(data)

    async def main(node):
        next(starts)
        await asyncio.sleep(1 if slow else 0)  # all nodes that restart are admitted before a save blocks the cluster
        async with node.join("g", state=(log := Slow())) as group:
            logs[node.number] = log
            async for event in group:
                log.extend([event.body] if isinstance(event, vsync.Message) else [])

    async def direct(cluster):
        await asyncio.sleep(1)
        await cluster.nodes[1].abcast("g", "precious", uniform=True)
        await asyncio.sleep(1)
        slow.append(True)
        await faults(cluster)
        await asyncio.sleep(2 * (save + load) + 5)
        seen.update(logs)
        cluster.crash(*cluster.numbers)

    slow, seen = [], {}
    simulate(main, faults=direct, directories=True, seconds=300, **options)
    return list(seen.values()), next(starts)


@pytest.mark.parametrize("daemons", sample([False, True], True))
def test_the_last_holder_is_never_excluded_for_being_slow(daemons):
    """Two of three crash. Its save may take much longer than anybody waits for a reader."""

    async def restart_two(cluster):
        cluster.crash(2, 3)
        cluster.start(2, 3)

    async def restart_one_of_two(cluster):
        cluster.cut(1)  # both fall silent together, so no view with just one of them is proposed
        cluster.crash(2, 3)
        await asyncio.sleep(2)
        cluster.heal()
        cluster.start(2)

    assert with_slow_transfers(restart_two, save=5, daemons=daemons) == ([["precious"]] * 3, 5)
    slowest = with_slow_transfers(restart_one_of_two, save=20, daemons=daemons, unread_seconds_max=3)
    assert slowest == ([["precious"]] * 3, 4)


def test_a_join_waits_for_a_slow_donor_although_another_joiner_waits_behind_it():
    """From outside, this looks like a deadlock. To refuse the join would end the outer block, and lose its state."""
    copies = {}

    async def main(node):
        if node.number == 1:
            async with node.join("a", state=Log(["a"])) as a:
                await asyncio.sleep(10)
                async for _ in a:
                    pass
        elif node.number == 2:
            async with node.join("b", state=Log(["b"])) as b:
                await asyncio.sleep(1)
                async with node.join("a", state=copies.setdefault("a", Log())):
                    async for _ in b:
                        pass
        else:
            await asyncio.sleep(2)
            async with node.join("b", state=copies.setdefault("b", Log())):
                pass

    simulate(main, unread_seconds_max=2, seconds=12)
    assert copies == {"a": ["a"], "b": ["b"]}


@pytest.mark.long
def test_neither_donor_nor_joiner_is_excluded_for_blocking_its_node():
    """Otherwise each join would cause the next."""

    async def restart_one(cluster):
        cluster.crash(5)
        cluster.start(5)

    assert with_slow_transfers(restart_one, save=5, load=5, nodes=5) == ([["precious"]] * 5, 6)


@pytest.mark.parametrize("fault", one_in(3, ["power", "cut", "evicted"]))
def test_a_last_holder_that_is_gone_does_not_stop_the_cluster(fault):
    """Either its host accepts no connection, so it is not merely slow, or it hangs and an operator evicts it."""

    async def inject(cluster):
        cluster.crash(2, 3)
        cluster.start(2, 3)
        await asyncio.sleep(4)
        if fault == "cut":
            cluster.cut(1)
        elif fault == "evicted":
            cluster.pause(1)
            await asyncio.sleep(40)
            status = cluster.nodes[2].status()
            assert status["spared"] == [status["cluster"][0]]
            holder = Address.parse(status["groups"]["g"]["members"][0])
            network = Plug(cluster._wires, "an operator")
            with pytest.raises(InputError, match="no group has a member"):
                await evict(status["address"], holder.at.process(99), network)
            assert await evict(status["address"], holder, network) == (status["cluster"][0], True)
        else:
            cluster.crash(1, power=False)
        await asyncio.sleep(3.2)  # the keepalive of the probe
        assert len(cluster.nodes[2].status()["sites"]) == 2
        await asyncio.sleep(10)  # one of the two now blocks in its own save, for the other
        assert [cluster.nodes[number].status()["ready"] for number in (2, 3)] == [True, True]

    with_slow_transfers(inject, save=5, nodes=3)


@cluster_test(worlds=("real",), remember=True)
async def test_a_large_item_is_streamed_logged_and_reloaded(live: Live):
    """Its checkpoint is large enough for the log to use a thread."""

    class Blob(Chunked):
        checkpoint, restore = Chunked.save, Chunked.load

        def update(self, size: int):
            self.extend(hashlib.shake_128(bytes([k])).digest(size) for k in range(20))

    def member(node):
        item = tools.Replicated(service := tools.Service(node, "s"), "blob", Blob)
        tools.Recovery(service, nodes=node.cluster[:2])
        return service, item

    async def serve(service):
        async with service:
            await service.serve()

    one, two, _ = await live.start()
    for size in (300_000, 0):
        (a, first), (b, second) = member(one), member(two)
        tasks = [asyncio.create_task(serve(each)) for each in (a, b)]
        await until(lambda a=a, b=b: len(a.members) == len(b.members) == 2)
        await first.update(size)
        assert first.data == second.data
        assert sum(map(len, first.data)) == 20 * 300_000
        a.stop(), b.stop()
        await asyncio.gather(*tasks)


@pytest.mark.parametrize("seed", range(4))
def test_a_successor_whose_state_is_lost_sees_no_place_of_its_own(seed):
    """All members crash after its join, and before the state has come."""
    places = []

    async def main(node):
        migration = tools.Migration(service := tools.Service(node, "s", state=Chunked()))
        if node.number == 1:
            service.states["the application"].extend(bytes(PIECE_BYTES) for _ in range(seed * WINDOW))
            await service.serve()
        elif node.number == 2:
            await asyncio.sleep(1)
            service.on_view(lambda view: places.extend(view.members))
            with pytest.raises(vsync.StateLost):
                async with migration.replacing((await node.lookup("s"))[0]):
                    pass
            return service

    async def crash_the_donor(cluster):
        while len(cluster.nodes[2].status()["groups"].get("s", {"members": ()})["members"]) < 2:
            await asyncio.sleep(0.0005)
        cluster.crash(1)

    assert simulate(main, seed=seed, faults=crash_the_donor, seconds=10).results[2].me not in places


@pytest.mark.parametrize(
    ("blocks", "daemons", "stalls"),
    one_in(4, [(False, False, 2), (False, False, 3), (True, True, 3), (True, False, 3)]),
)
def test_a_join_raises_if_its_load_stalls_three_times(blocks: bool, daemons: bool, stalls: int) -> None:
    """Each stall gets the process excluded, and the application is restarted. After two, it still joins."""
    loads, outcomes = count(1), []

    class Slow(Log):
        async def load(self, data: bytes) -> None:
            if next(loads) <= stalls:
                block(4) if blocks else await asyncio.sleep(4)

    async def main(node: vsync.Node) -> None:
        if node.number == 1:
            await Member(node).task
        elif node.number == 2:
            await asyncio.sleep(0.1)
            try:
                async with node.join("g", state=Slow()):
                    outcomes.append("joined")
            except vsync.Refused as error:
                outcomes.append(str(error))

    simulate(main, nodes=2 if daemons or not blocks else 3, daemons=daemons, unread_seconds_max=2, seconds=22)
    assert (next(loads), len(outcomes)) == (4, 1)
    assert ("joined" if stalls < 3 else "raise unread_seconds_max") in outcomes[0]


@pytest.mark.parametrize("blocks", [False, True])
def test_a_service_raises_if_its_checkpoint_stalls_after_three_joins(blocks: bool) -> None:
    """Each stall holds up the service until the joiner is excluded, and the application is restarted."""
    starts, outcomes = count(1), []

    async def main(node: vsync.Node) -> None:
        class Data:
            def update(self, change: int) -> None:
                pass

            async def checkpoint(self):
                if node.number == 3 and service.is_open:
                    block(4) if blocks else await asyncio.Event().wait()
                yield b"data"

            def restore(self, chunks) -> None:
                pass

        if node.number == 3:
            next(starts)
            await asyncio.sleep(1)
        tools.Recovery(service := tools.Service(node, "s"))
        tools.Replicated(service, "data", Data)
        try:
            await service.serve()
        except vsync.Refused as error:
            outcomes.append(str(error))

    simulate(main, daemons=blocks, directories=True, unread_seconds_max=2, seconds=26)
    assert (next(starts), len(outcomes)) == (4, 1)
    assert "checkpoint() of its state took too long" in outcomes[0]


def test_a_member_whose_later_checkpoints_stall_keeps_coming_back() -> None:
    """Each of its joins succeeds, so it has no reason to give up."""
    starts = count(1)

    async def main(node: vsync.Node) -> None:
        checkpoints = count(1)

        class Data:
            def update(self, change: bytes) -> None:
                pass

            async def checkpoint(self):
                if node.number == 3 and service.is_open and next(checkpoints) > 1:
                    await asyncio.Event().wait()
                yield b"data"

            def restore(self, chunks) -> None:
                pass

        if node.number == 3:
            next(starts)
            await asyncio.sleep(1)
        tools.Recovery(service := tools.Service(node, "s"), log_bytes=1000)
        data = tools.Replicated(service, "data", Data)
        async with service:
            if node.number == 3:
                await data.update(bytes(2000))
            await service.serve()

    simulate(main, directories=True, unread_seconds_max=2, seconds=22)
    assert next(starts) > 4


@cluster_test(1, worlds=("virtual",), trace="")
async def test_a_join_raises_if_its_donor_can_never_save(live: Live) -> None:
    """The donor ignores the error, and stays a member."""
    (node,) = await live.start()

    class Broken(Log):
        def save(self) -> bytes:
            raise KeyError

    async def read(group: vsync.Group) -> None:
        while True:
            with contextlib.suppress(KeyError):
                await anext(group)

    async with node.join("g", state=Broken()) as group, node.spawn() as joiner:
        reading = asyncio.create_task(read(group))
        with pytest.raises(vsync.Refused, match="has failed 10 times"):
            await joiner.join("g", state=Log()).__aenter__()
        reading.cancel()


def test_a_save_that_returns_an_iterator_gives_load_its_chunks() -> None:
    class Lines(list):
        def save(self):
            return map(bytes, self)

        def load(self, chunks):
            self[:] = chunks

    saved = run_synchronously(transferable(Lines([b"x", b"", b"y"]), "g").save_whole())
    run_synchronously(transferable(loaded := Lines(), "g").load_whole(saved))
    assert loaded == [b"x", b"", b"y"]


@pytest.mark.parametrize("daemons", [False, True])
def test_a_process_may_leave_its_groups_unread_for_as_long_as_it_waits_for_a_state(daemons: bool) -> None:
    """It is far behind in its first group, while the only holder of the second takes four times the limit to save."""

    class Slow(Log):
        async def save(self):
            await asyncio.sleep(8)
            return super().save()

    async def main(node):
        async with node.spawn() as other, node.join("first") as group:
            holder = Member(other, "second", Slow(["kept"]))
            await until(lambda: holder.size)
            await group.abcast(bytes(20_000))
            async with node.join("second", state=(copy := Log())):
                return copy

    run = simulate(main, nodes=1, daemons=daemons, unread_seconds_max=2, unread_bytes_max=10_000, seconds=10)
    assert run.results == {1: ["kept"]}


def test_the_last_holder_stays_if_it_stalls_just_as_its_joiner_is_excluded() -> None:
    """A report to a daemon can cross the notice that the joiner has gone."""

    async def main(node):
        async with node.spawn() as other, node.join("g", state=Log()) as group:
            joiner = Member(other)
            await asyncio.sleep(1)
            other._process.line.fail("it is too slow")
            node._process.line.submit(Stalled("a joiner waits"))
            await asyncio.wait([joiner.task])
            return group.me == await node.ready()

    assert simulate(main, nodes=1).results[1]


@pytest.mark.parametrize("seconds", [4.6, 4.9])
def test_a_joiner_whose_node_has_restarted_is_not_taken_for_a_holder(seconds: float) -> None:
    """It is still in the view, but no longer says that it waits. The slow donor remains the last holder."""

    async def main(node):
        await asyncio.sleep(node.number - 1)
        if node.number < 3:
            async with node.join("g", state=Log()) as group:
                await asyncio.sleep(7)
                return group.me == await node.ready()

    async def restart(cluster):
        await asyncio.sleep(seconds)
        cluster.crash(2, power=False)
        cluster.start(2)

    assert simulate(main, faults=restart, directories=True, unread_seconds_max=2, seconds=8).results[1]


def test_a_plain_load_that_was_never_called_leaves_the_joiner_its_state() -> None:
    """It is called only when all chunks have come, and the only donor fails before that."""

    class Failing(Log):
        def save(self):
            yield bytes(2 * WINDOW * PIECE_BYTES)
            raise OSError

    async def main(node):
        await asyncio.sleep(node.number)
        with contextlib.suppress(OSError, vsync.StateIncomplete):
            async with node.join("g", state=Failing()) as group:
                while node.number == 1:
                    await anext(group)
                return group.brought_state

    assert simulate(main, nodes=2).results[2]
