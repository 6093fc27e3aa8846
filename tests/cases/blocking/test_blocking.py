"""The blocking client: threads, timeouts, and daemons that go away."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import math
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

import vsync
from support.node_clusters import until
from vsync import blocking, tools
from vsync.errors import InputError
from vsync.node.client import attached
from vsync.node.daemon import Daemon
from vsync.testing.local import free_addresses
from vsync.tools.data.queue_claims import WorkerClaim

pytestmark = pytest.mark.sockets


class Counter:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value

    def read(self, query: None) -> int:
        return self.value


@contextlib.contextmanager
def serving(socket: str, address: str = ""):
    """Run a daemon with a service in a thread."""
    address, started, stop = address or free_addresses(1)[0], threading.Event(), threading.Event()

    async def serve() -> None:
        # The daemon shares the interpreter with the test, so a garbage collection could outlast the usual lease.
        settings = vsync.Settings(address=address, cluster=(address,), socket=socket, lease_seconds=30)
        async with Daemon(settings), vsync.Node(socket=socket) as node:
            service = tools.Service(node, "s")
            tools.Replicated(service, "n", Counter, updates="abcast")
            service.entry(lambda request: request.body, name="echo")
            tools.Map(service, "m", int), tools.Counter(service, "c"), tools.Queue(service, "q", str)
            tools.Semaphores(service)
            async with service:
                started.set()
                await asyncio.to_thread(stop.wait)

    with ThreadPoolExecutor(1) as thread:
        served = thread.submit(asyncio.run, serve())
        try:
            assert started.wait(30)
            yield
        finally:
            stop.set()
        served.result()


@pytest.fixture
def socket():
    with tempfile.TemporaryDirectory() as short:
        yield f"{short}/s"


def test_a_thread_holds_a_lock_and_leads_in_a_session(socket: str) -> None:
    """Both end with the session."""
    with serving(socket), blocking.Node(socket=socket) as node:
        locks = blocking.Semaphores(blocking.Client(node, "s"))
        election, blocks = blocking.Election(locks, "e", str), contextlib.ExitStack()
        with blocking.Session(node, timeout=60) as session:
            _, lock_lost = blocks.enter_context(locks.hold("x", session=session))
            token, lead_lost = blocks.enter_context(election.lead("me", session=session))
            assert election.leader()[:2] == next(election.observe())[:2] == ("me", token)
            with pytest.raises(tools.Deadlock), election.lead(session=session):
                pass
        assert (lock_lost.wait(30), lead_lost.wait(30)) == (True, True)
        assert repr(lock_lost) == "<Flag: set>"
        with pytest.raises(tools.LockLost):
            blocks.close()


@pytest.mark.parametrize("is_member", [False, True])
def test_a_write_of_a_thread_in_a_session_takes_effect_once(socket: str, is_member: bool) -> None:
    """The calling process is excluded when its write has been applied. After the block, it hears of that as before."""
    excluded: list[vsync.Node] = []

    def with_exclusion(service: tools.Service) -> None:
        @service.filter
        def exclude(request: tools.Request) -> None:
            if excluded and request.entry == "update counter c":
                excluded.pop()._process.line.fail("excluded")

    with serving(socket), blocking.Node(socket=socket) as node:
        blocking.Counter(other := blocking.Service(node, "b"), "c")
        other.add(with_exclusion)
        client = (blocking.Service if is_member else blocking.Client)(node, "b")
        counter, callers = blocking.Counter(client, "c"), []
        if is_member:
            client.add(lambda service: callers.append(service.node))
        with other, client if is_member else contextlib.nullcontext():
            caller = callers[0] if is_member else node.run(partial(asyncio.sleep, 0))
            with blocking.Session(node, timeout=60):
                excluded.append(caller)
                assert (counter.add(), counter.get(), excluded) == (1, 1, [])
            excluded.append(caller)
            with pytest.raises(vsync.Excluded):
                counter.add()


def test_threads_use_a_session_that_is_open_elsewhere_until_it_is_lost(socket: str) -> None:
    """Opening it puts no call in it. Each kind of wait then raises LockLost, in whichever way it is in the session."""
    with serving(socket), blocking.Node(socket=socket) as node, ThreadPoolExecutor(5) as threads:
        client, session = blocking.Client(node, "s"), blocking.Session(node, timeout=60)
        counter, queue, locks = blocking.Counter(client, "c"), blocking.Queue(client, "q"), blocking.Semaphores(client)

        def using(call):
            with session.use():
                return call()

        async def lose(_) -> None:
            await until(lambda: len(session._session._calls._limits) >= len(waits))
            session._session._keeper.end("it has expired")

        with pytest.raises(vsync.Refused, match="not open"):
            session.use()
        session.open()
        assert sorted(threads.map(using, [counter.add] * 20)) == list(range(1, 21))
        with locks.hold("x"):
            calling = threads.submit(using, partial(blocking.Client(node, "missing", wait=True).call, "entry"))
            node.run(lambda _: until(lambda: session._session._calls._limits))  # if begun after the loss, it would wait
            waits = [
                threads.submit(queue.take(session=session).__enter__),
                threads.submit(using, lambda: locks.hold("x").__enter__()),
                threads.submit(using, blocking.Map(client, "m").watch().__next__),
                calling,
            ]
            node.run(lose)
            assert [type(each.exception(30)) for each in waits] == [tools.LockLost] * 4
        assert session.lost.wait(30)
        with pytest.raises(tools.LockLost):
            using(counter.add)
        assert counter.add() == 21


def test_a_member_at_a_daemon_is_told_that_it_needs_a_directory_itself(socket: str) -> None:
    with serving(socket), blocking.Node(socket=socket) as node:
        (service := blocking.Service(node, "logged")).add(tools.Recovery)
        with pytest.raises(vsync.Refused, match="this program a directory of its own"), service:
            pass


def test_threads_share_one_node(socket: str) -> None:
    """Each update counts once, and errors reach the thread that has called."""
    with serving(socket), blocking.Node(socket=socket) as node, ThreadPoolExecutor(8) as threads:
        client = blocking.Client(node, "s")
        counter = blocking.Item(client, "n")
        assert sorted(threads.map(counter.update, 80 * [1])) == list(range(1, 81))
        client.send("update n", 20)
        assert counter.read(linearizable=True) == 100
        assert (client.call("echo", [1], returns=tuple[int]), list(client.ask("echo", 2).bodies)) == ((1,), [2])
        assert len(node.status()["processes"]) == 2
        with pytest.raises(vsync.Refused, match="unknown entry"):
            client.call("missing")
        with pytest.raises(vsync.Refused, match="node's own thread"):
            node.run(lambda _: client.call("echo", 1))
    assert "vsync node" not in [thread.name for thread in threading.enumerate()]


def test_a_call_fails_without_a_daemon_and_the_next_one_connects(socket: str, monkeypatch) -> None:
    """Before the first daemon, and between two."""
    monkeypatch.setattr(attached, "OPEN_SECONDS", 0.1)
    with blocking.Node(socket=socket, timeout=2) as node:
        client = blocking.Client(node, "s")
        with pytest.raises(vsync.InputError, match="no daemon at"):
            client.call("echo", 1)
        monkeypatch.undo()
        with serving(socket):
            assert client.call("echo", 2) == 2
        node._timeout = 0.1
        with pytest.raises((TimeoutError, vsync.Excluded)):
            client.call("echo", 3)
        node._timeout = 30
        with serving(socket):
            with contextlib.suppress(vsync.Excluded):  # it is told once that its last requests may be lost
                client.call("echo", 4)
            assert client.call("echo", 5) == 5


def test_an_idle_client_does_not_notice_a_restart_of_its_daemon(socket: str) -> None:
    """Its earlier calls have been confirmed by then."""

    async def is_flushed(node: vsync.Node) -> None:
        await until(lambda: node._process.is_flushed, 10)

    with blocking.Node(socket=socket) as node:
        for word in ("before", "after"):
            with serving(socket):
                assert blocking.Client(node, "s").call("echo", word) == word
                node.run(is_flushed)


def test_a_timeout_cancels_the_work_and_closing_ends_it(socket: str) -> None:
    """No thread is left waiting."""
    began, cancelled = threading.Event(), threading.Event()

    async def hang(_: vsync.Node) -> None:
        began.set()
        try:
            await asyncio.sleep(60)
        finally:
            cancelled.set()

    with serving(socket), blocking.Node(socket=socket) as node, ThreadPoolExecutor(1) as thread:
        node.status()
        node._timeout = 0.2
        with pytest.raises(TimeoutError, match="outcome is unknown"):
            node.run(hang)
        assert cancelled.wait(30)
        node._timeout = 30
        began.clear()
        call = thread.submit(node.run, hang)
        assert began.wait(30)
        node.close()
        assert isinstance(call.exception(30), vsync.Excluded)


def test_maps_and_counters_block(socket: str) -> None:
    """A watch that has timed out loses nothing, and an ephemeral key ends with its session."""
    with serving(socket), blocking.Node(socket=socket) as node:
        client = blocking.Client(node, "s")
        map, counter = blocking.Map(client, "m", int), blocking.Counter(client, "c")
        assert (counter.add(2), counter.compare_and_set(2, 5), counter.get()) == (2, True, 5)
        with pytest.raises(TimeoutError):
            next(impatient := map.watch(after=0, timeout=0.05))
        with blocking.Node(socket=socket) as owner, blocking.Session(owner) as session:
            blocking.Map(blocking.Client(owner, "s"), "m").put("k", 1, ephemeral=session)
            assert (map.get("k"), map.scan(), map.compare_and_set("k", None, 2)) == (1, {"k": 1}, False)
        assert next(map.watch(after=1)) == ("k", None, 2)
        assert (next(impatient), map.record("k"), map.delete("k")) == (("k", 1, 1), None, False)
        with blocking.Session(node, timeout=60) as session:
            assert map.transact({"k": None}, {"a": 1, "b": 2}, ephemeral=session)
            assert (map.delete_prefix("a"), impatient.revision, session.lost.is_set()) == (1, 1, False)
        assert map.scan() == {}


def test_a_thread_works_on_jobs_and_is_told_when_it_no_longer_leads(socket: str) -> None:
    """A wait that times out takes nothing, and a block that raises gives its job back."""
    with contextlib.ExitStack() as daemon, blocking.Node(socket=socket) as node:
        daemon.enter_context(serving(socket))
        queue, election = blocking.Queue(blocking.Client(node, "s"), "q", str), blocking.Election(node, "e", str)
        with pytest.raises(TimeoutError), queue.take(timeout=0.05):
            pass
        ids = [queue.put("bad", attempts=1), queue.put("good")]
        with pytest.raises(InputError, match="not a number"), queue.take(timeout="1"):
            pass
        with pytest.raises(KeyError), queue.take(timeout=1e18) as (job, _):
            raise KeyError(job.body)
        assert queue.counts() == (1, 0, 1)
        with queue.take(timeout=math.inf) as (job, lost):
            assert (job, lost.is_set()) == (("good", ids[1], 1), False)
        assert (queue.counts(), queue.failed(), queue.discard(ids[0])) == ((0, 0, 1), [("bad", ids[0], 1)], True)
        leading = election.lead("me")
        token, lost = leading.__enter__()
        assert election.leader()[:2] == next(election.observe())[:2] == ("me", token)
        daemon.close()
        assert lost.wait(30)
        with pytest.raises(tools.LockLost):
            leading.__exit__(None, None, None)


def test_a_watch_notices_that_the_map_of_its_scan_was_lost(socket: str) -> None:
    """Even if the node was closed in between."""
    node = blocking.Node(socket=socket)
    map = blocking.Map(blocking.Client(node, "s"), "m", int)
    with serving(socket), node:
        map.put("old", 1)
        scan = map.scan()
    with serving(socket), node:
        for key in "ab":
            map.put(key, 1)
        with pytest.raises(tools.Compacted, match="lost"):
            next(map.watch(after=scan.revision))


def test_threads_share_the_changes_of_a_watch(socket: str) -> None:
    """Each change goes to one of them."""
    with serving(socket), ThreadPoolExecutor(2) as threads, blocking.Node(socket=socket) as node:
        map = blocking.Map(blocking.Client(node, "s"), "m", int)
        records = threads.map(next, [map.watch(after=0, timeout=30)] * 2)
        assert [map.put(key, 1) for key in "ab"] == sorted(each.revision for each in records)


def test_a_thread_does_not_wait_for_itself_to_stop_leading(socket: str) -> None:
    """With any handle of that election."""
    with serving(socket), blocking.Node(socket=socket) as node:
        for _ in range(2):
            with blocking.Election(node, "e").lead(), pytest.raises(vsync.Refused, match="already leads"):
                blocking.Election(node, "e").lead(timeout=1).__enter__()


def test_a_handle_refuses_a_wrong_first_argument(socket: str) -> None:
    """The message names the right one."""
    client = blocking.Client(node := blocking.Node(socket=socket), "s")
    for handle in (blocking.Map, blocking.Counter, blocking.Queue, blocking.Item):
        with pytest.raises(vsync.Refused, match=r"pass a vsync\.blocking\.Client"):
            handle(node, "x")
    for handle in (blocking.Client, blocking.Election):
        with pytest.raises(vsync.Refused, match=r"pass a vsync\.blocking\.Node"):
            handle(client, "x")


def test_a_blocking_member_keeps_the_replicas_when_the_first_one_leaves(socket: str) -> None:
    """Its tools work only inside its block, and can be added only outside."""

    def member():
        service = blocking.Service(node, "b")
        service.add(lambda service: service.entry(lambda request: request.rank, name="rank"))
        return service, blocking.Map(service, "m", int), blocking.Queue(service, "q", str)

    with serving(socket), blocking.Node(socket=socket) as node, contextlib.ExitStack() as later:
        (first, first_map, first_queue), (second, map, queue) = member(), member()
        with first, blocking.Session(node) as session:
            first_map.put("kept", 1), first_map.put("own", 2, ephemeral=session), first_queue.put("job")
            with pytest.raises(vsync.Refused, match="map m"), blocking.Service(node, "b"):
                pass
            assert list(later.enter_context(second).ask("rank").bodies) == [0, 1]
        assert (next(map.watch(after=2, timeout=30)), map.scan()) == (("own", None, 3), {"kept": 1})
        with queue.take(timeout=30) as (job, _):
            assert job.body == "job"
        for call, message in (
            (first_map.scan, "inside `with service`"),
            (lambda: blocking.Counter(second, "c"), "before `with service`"),
            (second.__enter__, "already"),
        ):
            with pytest.raises(vsync.Refused, match=message):
                call()


def test_a_blocking_member_joins_again_when_its_daemon_is_back(socket: str, tmp_path: Path) -> None:
    """It has its data from its log."""
    with blocking.Node(socket=socket) as node, ThreadPoolExecutor(1) as thread:
        service, views = blocking.Service(node, "b"), threading.Semaphore(0)
        counter, (address,) = blocking.Counter(service, "c"), free_addresses(1)
        service.add(lambda service: (tools.Recovery(service, tmp_path), service.on_view(lambda _: views.release())))
        try:
            for count in (1, 2):
                with serving(socket, address):
                    if count == 1:
                        served = thread.submit(service.serve)
                    assert views.acquire(timeout=30)
                    assert counter.add() == count
        finally:
            service.stop()
        served.result(30)


def test_an_error_ends_a_blocking_member(socket: str) -> None:
    """Its calls say why, and its block raises the error."""
    with serving(socket), blocking.Node(socket=socket) as node:
        service, other = blocking.Service(node, "b"), blocking.Service(node, "b")
        counter, _ = blocking.Counter(service, "c"), blocking.Counter(other, "c")
        service.add(lambda service: service.on_view(lambda view: 1 / (3 - view.number)))
        service.__enter__()
        with other:
            pass
        service.serve()
        with pytest.raises(vsync.Excluded, match="ZeroDivisionError"):
            counter.get()
        with pytest.raises(ZeroDivisionError):
            service.__exit__(None, None, None)


def test_the_child_of_a_blocking_member_is_a_client(socket: str) -> None:
    """The end of its copy of the block does not end the member."""
    program = f"""if True:
        import os
        from vsync import blocking
        service = blocking.Service(node := blocking.Node(socket={socket!r}), "b")
        counter = blocking.Counter(service, "c")
        with node, service:
            assert not os.fork() or os.wait()[1] == 0
            print(counter.add(), flush=True)
    """
    with serving(socket):
        assert subprocess.check_output([sys.executable, "-c", program], timeout=60).split() == [b"1", b"2"]


def test_a_blocking_member_stops_waiting_for_its_cluster() -> None:
    """At its timeout, or when it is stopped."""
    cluster = free_addresses(3)
    with blocking.Node(address=cluster[0], cluster=cluster) as node:
        with pytest.raises(TimeoutError, match="cannot join 'b'"):
            blocking.Service(node, "b", timeout=0.05).serve()
        service = blocking.Service(node, "b", timeout=30)
        threading.Timer(0.1, service.stop).start()
        service.serve()
        service.stop()
        with pytest.raises(vsync.Excluded, match="before the join"), service:
            pass


@pytest.mark.parametrize("by_its_entry", [False, True])
def test_a_stopped_blocking_member_gives_up_on_a_task(socket: str, by_its_entry: bool, monkeypatch, caplog) -> None:
    """The entry stops the underlying service."""
    monkeypatch.setattr("vsync.blocking.service.SECONDS", 0.05)

    def build(inner: tools.Service) -> None:
        @tools.coordinated(inner, seconds=None)
        async def endless(request: tools.Request) -> None:
            (inner if by_its_entry else service).stop()
            await asyncio.Event().wait()

    with serving(socket), blocking.Node(socket=socket) as node, ThreadPoolExecutor(1) as thread:
        service = blocking.Service(node, "b")
        service.add(build)
        with service:
            service.send("endless")
            thread.submit(service.serve).result(10)
    assert caplog.text.count("no longer waits") == 1


@pytest.mark.parametrize("fails", [False, True])
def test_the_call_of_another_thread_outlasts_the_block_of_its_member(socket: str, fails: bool) -> None:
    """The member's process makes that call, and another member answers it. The member's keys do not stay for it."""
    begun, released = threading.Event(), asyncio.Event()

    def build(inner: tools.Service) -> None:
        inner.entry(lambda request: begun.set() or released.wait(), name="slow")
        inner.entry(lambda request: released.set(), name="release")

    with serving(socket), blocking.Node(socket=socket) as node, ThreadPoolExecutor(1) as thread:
        staying, leaving = blocking.Service(node, "b"), blocking.Service(node, "b")
        seen, own = blocking.Map(staying, "m", int), blocking.Map(leaving, "m", int)
        staying.add(build)
        leaving.add(build)
        with staying:
            with contextlib.suppress(KeyError), leaving, blocking.Session(node) as session:
                own.put("k", 1, ephemeral=session)
                call = thread.submit(leaving.call, "slow")
                assert begun.wait(30)
                if fails:
                    raise KeyError
            left = seen.get("k")
            staying.send("release")
            assert (call.result(30), left) == (True, None)


def test_a_stopped_blocking_member_finishes_its_tasks_and_serves_its_own_calls(socket: str) -> None:
    """As one for asyncio does."""
    finished = []

    async def work(request: tools.Request[int]) -> int:
        service.stop()
        await asyncio.sleep(0.05)
        finished.append(request.body)
        return request.body

    with serving(socket), blocking.Node(socket=socket) as node:
        service = blocking.Service(node, "b")
        service.add(lambda inner: inner.entry(work))
        with service:
            service.send("work", 1)
            service.serve()
            assert finished == [1]
            assert service.call("work", 2) == 2
            service.send("work", 3)
    assert finished == [1, 2, 3]


@pytest.mark.parametrize("rejoins", [False, True])
def test_the_last_task_of_a_stopped_member_can_use_its_blocking_tools(socket: str, rejoins: bool) -> None:
    """The end of the block waits for it, also if the member has joined again since `serve` returned."""
    added, views = [], threading.Semaphore(0)

    def work() -> None:
        assert service._is_over.wait(30)
        added.append(counter.add())

    with serving(socket), blocking.Node(socket=socket) as node:
        service = blocking.Service(node, "b")
        counter = blocking.Counter(service, "c")
        service.add(lambda inner: inner.entry(lambda request: asyncio.to_thread(work), name="work"))
        service.add(lambda inner: inner.on_view(lambda view: views.release()))
        with service:
            service.stop()
            service.serve()
            if rejoins:
                node.run(lambda node: node.kill("b"))
                assert all(views.acquire(timeout=30) for _ in range(2))
            service.send("work")
    assert added == [1]


@pytest.mark.parametrize("is_logged", [False, True])
def test_a_watch_continues_when_its_member_has_joined_again(socket: str, tmp_path: Path, is_logged: bool) -> None:
    """If the map was lost meanwhile, it says so."""
    with serving(socket), blocking.Node(socket=socket) as node:
        service, views = blocking.Service(node, "b"), threading.Semaphore(0)
        map = blocking.Map(service, "m", int)
        service.add(lambda inner: is_logged and tools.Recovery(inner, tmp_path))
        service.add(lambda inner: inner.on_view(lambda view: views.release()))
        with service:
            changes = map.watch(after=0, timeout=30)
            map.put("before", 1)
            assert next(changes).key == "before"
            node.run(lambda node: node.kill("b"))
            assert all(views.acquire(timeout=30) for _ in range(2))
            map.put("after", 2)
            with contextlib.nullcontext() if is_logged else pytest.raises(tools.Compacted):
                assert next(changes).key == "after"


def test_a_watch_of_a_blocking_member_ends_with_its_block(socket: str) -> None:
    """The read that waits and a later one both say so."""
    with serving(socket), blocking.Node(socket=socket) as node:
        service = blocking.Service(node, "b")
        changes = blocking.Map(service, "m").watch(timeout=0.2)
        with service, pytest.raises(TimeoutError):
            next(changes)
        changes._timeout = 30
        for _ in range(2):
            with pytest.raises(vsync.Excluded, match="its block is over"):
                next(changes)


def test_a_wrong_setup_is_reported_and_leaves_the_node_usable(socket: str) -> None:
    """So is an async tool on a blocking service."""
    with serving(socket), blocking.Node(socket=socket) as node:
        for setup, message in (
            (lambda _: sys.exit(3), "sys.exit"),
            (lambda _: asyncio.sleep(0), "plain def"),
            (lambda _: tools.Recovery(blocking.Service(node, "b")), "service.add"),
        ):
            service = blocking.Service(node, "b", timeout=30)
            service.add(setup)
            with pytest.raises(vsync.VsyncError, match=message), service:
                pass
        assert blocking.Client(node, "s").call("echo", 1) == 1


def test_threads_hold_locks(socket: str) -> None:
    """They exclude each other, a wait that times out leaves the queue, and a thread does not wait for itself."""
    with serving(socket), blocking.Node(socket=socket) as node, ThreadPoolExecutor(4) as threads:
        locks, tokens = blocking.Semaphores(blocking.Client(node, "s")), []

        def enter(timeout: float = 30) -> None:
            with locks.hold("door", timeout=timeout) as (token, _):
                tokens.append(token)
                node.status()
                tokens.append(token)

        with locks.hold("door"):
            assert isinstance(threads.submit(enter, 0.05).exception(), TimeoutError)
            with pytest.raises(tools.Deadlock):
                enter()
        list(threads.map(enter, [30] * 12))
        assert tokens == sorted([*set(tokens)] * 2)
        with pytest.raises(tools.LockLost), locks.hold("door") as (token, lost):  # noqa: PT012
            assert not lost.is_set()
            assert locks.revoke("door", token)
            assert lost.wait(30)
        service = blocking.Service(node, "b")
        own = blocking.Semaphores(service)
        with service, own.hold("door", permits=2) as (first, _), own.hold("door", permits=2) as (second, _):
            assert first < second


def test_a_forked_child_is_told_that_it_holds_nothing(socket: str) -> None:
    """It does not wait for its parent's thread, and takes nothing away from the parent."""
    program = f"""if True:
        import contextlib, os, pytest, vsync
        from vsync import blocking, tools
        client = blocking.Client(node := blocking.Node(socket={socket!r}, timeout=None), "s")
        election, queue = blocking.Election(node, "e"), blocking.Queue(client, "q")
        queue.put("job")
        with pytest.raises(TimeoutError):
            next(changes := blocking.Map(client, "m").watch(timeout=0.05))
        blocks = [election.lead(), queue.take(), blocking.Semaphores(client).hold("door")]
        session = blocking.Session(node).open()
        with blocking.Service(node, "b") as service:
            events = [block.__enter__()[1] for block in blocks]
            if not os.fork():
                assert all(lost.is_set() and lost.wait() for lost in events)
                with pytest.raises(TimeoutError), election.lead(timeout=0.05):
                    pass
                for block in blocks:
                    with pytest.raises(tools.LockLost, match="fork"):
                        block.__exit__(None, None, None)
                for call in (
                    changes.__next__,
                    service.serve,
                    session.use,
                    queue.take(session=session, timeout=5).__enter__,
                    blocking.Semaphores(client).hold("gate", session=session, timeout=5).__enter__,
                    lambda: blocking.Map(client, "m").put("key", 1, ephemeral=session),
                ):
                    with pytest.raises(vsync.Excluded, match="fork"):
                        call()
                raise SystemExit
            assert os.wait()[1] == 0 and queue.counts()[:2] == (0, 1)
            assert not any(lost.is_set() for lost in events)
            for block in blocks:
                block.__exit__(None, None, None)
    """
    with serving(socket):
        subprocess.run([sys.executable, "-c", program], timeout=60, check=True)


def test_a_call_blocks_only_its_greenlet(socket: str) -> None:
    """No event loop seems to run in the application, each greenlet is a holder, and closed nodes leave nothing."""
    program = f"""if True:
        from vsync import blocking  # before the patches, as under gunicorn --preload
        from gevent import monkey
        monkey.patch_all()
        import asyncio, os, time, gevent
        client = blocking.Client(node := blocking.Node(socket={socket!r}), "s")
        counter, locks, inside = blocking.Counter(client, "c"), blocking.Semaphores(client), []

        def visit():
            with locks.hold("door") as (_, lost):
                inside.append(1)
                assert not lost.wait(0.001) and inside.pop() and not inside
            return counter.add()

        visits = gevent.joinall([gevent.spawn(visit) for _ in range(30)], raise_error=True)
        assert sorted(each.value for each in visits) == list(range(1, 31))
        asyncio.run(asyncio.sleep(0))
        before, deadline = len(os.listdir("/dev/fd")), time.monotonic() + 30
        for _ in range(5):
            node.close(), node.status()
        while len(os.listdir("/dev/fd")) > before:
            assert time.monotonic() < deadline
            time.sleep(0.01)
    """
    with serving(socket):
        done = subprocess.run([sys.executable, "-c", program], timeout=60, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.long
def test_a_node_that_is_dropped_closes_itself(socket: str) -> None:
    """But not while a handle or a block still uses it."""
    with serving(socket), blocking.Node(socket=socket) as node:
        node.status()
        before = set(threading.enumerate())
        with blocking.Election(blocking.Node(socket=socket), "e").lead() as (token, lost):
            assert blocking.Election(node, "e").leader().token == token  # by now, the leader knows its whole lease
            gc.collect()
            assert not lost.wait(0.05)
            assert repr(lost) == "<Flag: unset>"
        blocking.Client(blocking.Node(socket=socket), "s").call("echo", 1)
        gc.collect()
        for thread in set(threading.enumerate()) - before:
            thread.join(30)
            assert not thread.is_alive()
        node.run(lambda node: until(lambda: len(node.status()["processes"]) == 2, 30))


def test_the_next_call_starts_a_thread_that_could_not_start(socket: str, monkeypatch) -> None:
    """The first one gets the error."""

    def no_descriptors() -> None:
        raise OSError("too many open files")

    with serving(socket), blocking.Node(socket=socket) as node:
        with monkeypatch.context() as patch, pytest.raises(OSError, match="too many"):  # noqa: PT012
            patch.setattr(asyncio, "new_event_loop", no_descriptors)
            node.status()
        assert node.status()["ready"]


def test_a_worker_that_exits_has_given_its_job_back(socket: str, monkeypatch) -> None:
    """The node's thread does not survive the interpreter, so the end of the block waits for it."""

    async def slowly(self, change, send=WorkerClaim._send) -> None:
        await asyncio.sleep(0.2)
        await send(self, change)

    monkeypatch.setattr(WorkerClaim, "_send", slowly)
    with serving(socket), blocking.Node(socket=socket) as node, blocking.Node(socket=socket) as other:
        worker, producer = (blocking.Queue(blocking.Client(each, "s", wait=True), "q") for each in (node, other))
        producer.put("job", attempts=1)
        with pytest.raises(SystemExit), worker.take():
            sys.exit()
        assert producer.counts() == (1, 0, 0)
        for counts, errors in ((False, []), (True, ["BaseException: too slow"])):
            with pytest.raises(BaseException, match="too slow"), worker.take(count_interruptions=counts):
                raise BaseException("too slow")  # as gevent.Timeout is no Exception
            assert [job.error for job in worker.failed()] == errors
        assert (id := producer.put("later", key="k", delay=60)).added
        assert producer.cancel(id)


def test_a_blocking_member_keeps_its_session_when_it_joins_again(socket: str, tmp_path: Path) -> None:
    """The program does not restart, so nothing would put its keys again."""
    with serving(socket), blocking.Node(socket=socket) as node:
        service, views = blocking.Service(node, "b"), threading.Semaphore(0)
        map = blocking.Map(service, "m")
        service.add(lambda service: (tools.Recovery(service, tmp_path), service.on_view(lambda _: views.release())))
        with service, blocking.Session(node, timeout=60) as session:
            map.put("k", 1, ephemeral=session)
            with blocking.Node(socket=socket) as other:
                other.run(lambda node: node.kill("b"))
            assert all(views.acquire(timeout=30) for _ in range(2))
            assert map.get("k") == 1
            assert not session.lost.is_set()


def test_a_blocking_program_needs_a_session_for_an_ephemeral_key(socket: str) -> None:
    """Nothing would restart it when the key is lost. A member is restarted, but not the code that uses it."""
    with serving(socket), blocking.Node(socket=socket) as node:
        own = blocking.Map(service := blocking.Service(node, "b"), "m")
        with service:
            for map in (own, blocking.Map(blocking.Client(node, "b"), "m")):
                with pytest.raises(vsync.Refused, match="pass ephemeral=session"):
                    map.put("k", 1, ephemeral=True)
            assert own.scan() == {}


def test_no_thread_is_in_gevent_when_the_interpreter_ends(socket: str) -> None:
    """That would be a segmentation fault. One node is closed, and one is left open."""
    program = f"""if True:
        import atexit, time
        sleep, destroyed = time.sleep, []
        atexit.register(lambda: print(len(destroyed)))
        from gevent import hub, monkey
        monkey.patch_all()
        from vsync import blocking
        destroy = hub.Hub.destroy
        hub.Hub.destroy = lambda self, **named: (sleep(0.1), destroy(self, **named), destroyed.append(1))
        with blocking.Node(socket={socket!r}) as closed:
            closed.status(), (left := blocking.Node(socket={socket!r})).status()
        print(len(destroyed))
    """
    with serving(socket):
        done = subprocess.run([sys.executable, "-c", program], timeout=60, capture_output=True, text=True)
    assert (done.returncode, done.stdout.split(), done.stderr) == (0, ["1", "2"], "")


def test_gevent_has_its_first_hub_before_a_thread_starts() -> None:
    """Two threads that make it at once can deadlock."""
    program = """if True:
        from gevent import hub, monkey
        monkey.patch_all()
        from vsync.blocking.threads import start_thread
        monkey.saved["_thread"]["start_new_thread"] = lambda *_: print(hub._get_hub() is not None)
        start_thread("t", print, print)
    """
    done = subprocess.run([sys.executable, "-c", program], timeout=60, capture_output=True, text=True)
    assert (done.stdout, done.stderr) == ("True\n", "")


def test_in_a_session_only_a_client_that_has_reached_its_service_waits_for_members(socket):
    with serving(socket), blocking.Node(socket=socket) as node, ThreadPoolExecutor(1) as thread:
        used, unused = (blocking.Counter(blocking.Client(node, "other"), "c") for _ in range(2))
        blocking.Counter(service := blocking.Service(node, "other"), "c")
        with service:
            used.add()

        def read(counter: blocking.Counter) -> int:
            with blocking.Session(node):
                return counter.get()

        with pytest.raises(tools.Unanswered):
            read(unused)
        reading = thread.submit(read, used)
        with pytest.raises(TimeoutError):
            reading.result(0.3)
        with service:
            assert reading.result() == 0


def test_a_member_that_an_error_has_ended_calls_as_a_client(socket: str) -> None:
    """Its handler of views raises when the second member joins."""
    with serving(socket), blocking.Node(socket=socket) as node:
        ended, other = blocking.Service(node, "b"), blocking.Service(node, "b")
        for each in (ended, other):
            each.add(lambda inner: inner.entry(lambda request: 1, name="one"))
        ended.add(lambda inner: inner.on_view(lambda view: 1 / (2 - len(view.members))))
        with contextlib.suppress(ZeroDivisionError), ended, other:
            ended.serve()
            assert ended.call("one") == 1


def test_a_member_calls_its_service_as_a_member(socket: str) -> None:
    """So ``check_senders`` trusts it, unlike a client at its node."""
    with serving(socket), blocking.Node(socket=socket) as node:
        service = blocking.Service(node, "closed", credentials="sesame")
        service.add(lambda inner: tools.Replicated(inner, "n", Counter))
        service.add(lambda inner: tools.check_senders(inner, lambda request: False))
        with service:
            assert (blocking.Item(service, "n").update(2), service.call("read n")) == (2, 2)
            with pytest.raises(tools.EntryFailed, match="not trusted"):
                blocking.Client(node, "closed").call("read n")


def test_a_join_waits_for_the_doubt_of_its_donor_and_starts_over_if_that_has_diverged(socket: str) -> None:
    """The update raises at the donor, and the witness is slow to apply it."""
    has_raised, may_apply, has_loaded = (threading.Event() for _ in range(3))

    class AtDonor(Counter):
        def update(self, amount: int) -> int:
            if has_raised.is_set():  # it has joined again
                return super().update(amount)
            has_raised.set()
            raise MemoryError

    class AtWitness(Counter):
        def update(self, amount: int) -> int:
            assert may_apply.wait(30)
            return super().update(amount)

    class AtJoiner(Counter):
        def update(self, amount: int) -> int:
            has_loaded.set()  # data without a checkpoint is loaded by applying its updates again
            return super().update(amount)

    with serving(socket), contextlib.ExitStack() as stack, ThreadPoolExecutor(1) as thread:
        services, items = [], []
        for data in (AtDonor, AtWitness, AtJoiner):
            services.append(blocking.Service(stack.enter_context(blocking.Node(socket=socket)), "b"))
            services[-1].add(partial(tools.Replicated, name="n", new=data))
            items.append(blocking.Item(services[-1], "n"))
        stack.enter_context(services[0])
        stack.enter_context(services[1])
        services[0].send("update n", 5)
        assert has_raised.wait(30)
        joining = thread.submit(stack.enter_context, services[2])
        assert has_loaded.wait(30)
        assert not joining.done()
        may_apply.set()
        joining.result(30)
        assert items[2].read() == 5
