"""Async methods and rules run as tasks, on a loop whose time stands still."""

import asyncio
import threading
from contextlib import suppress

import pytest
from hypothesis import HealthCheck, assume
from hypothesis.stateful import Bundle, invariant, precondition, rule

from cases.tla.machines import failure_of, run_plainly, run_test_case
from vsync.errors import InputError
from vsync.testing import Undecided
from vsync.tla import SpecificationMachine

pytestmark = pytest.mark.java

DOOR = r"""VARIABLES queue, inside
Init == queue = <<>> /\ inside = {}
Waits(p) == \E i \in DOMAIN queue : queue[i] = p
Request(p) == ~Waits(p) /\ p \notin inside /\ queue' = Append(queue, p) /\ UNCHANGED inside
Enter(p) == Waits(p) /\ p = Head(queue) /\ inside = {} /\ inside' = {p} /\ queue' = Tail(queue)
GiveUp(p) == Waits(p) /\ queue' = SelectSeq(queue, LAMBDA q : q # p) /\ UNCHANGED inside
Leave(p) == p \in inside /\ inside' = {} /\ UNCHANGED queue
Next == \E p \in 1..3 : Request(p) \/ Enter(p) \/ GiveUp(p) \/ Leave(p)
"""


@pytest.fixture(scope="module")
def specification(keep):
    return keep("Door", DOOR)


@pytest.fixture
def door(specification):
    class Door(SpecificationMachine):
        def __init__(self):
            super().__init__()
            self.lock, self.inside = asyncio.Lock(), set()

        def variables(self):
            return {"inside": self.inside}

        @precondition(lambda self, p: p > 0)
        async def Request(self, p):
            try:
                async with asyncio.timeout(10):
                    await self.lock.acquire()
            except TimeoutError:
                self.step("GiveUp", p=p)
            else:
                self.inside.add(p)
                self.step("Enter", p=p)

        def Leave(self, p):
            self.inside.remove(p)
            self.lock.release()

        @rule()
        def wait(self):
            self.advance_time(6)

    Door.specification = specification
    return Door


def with_body(door, body):
    """Return a machine whose rule `act` awaits `body(machine)`."""

    class Acts(door):
        @rule()
        async def act(self):
            await body(self)

    return Acts


def test_a_lock_of_asyncio_follows_its_specification(door):
    run_test_case(door)


def test_a_step_that_a_waiting_task_tells_later_is_checked_and_shrunk(door):
    class Leaky(door):
        def __init__(self):
            super().__init__()
            self.lock = asyncio.Semaphore(1)

        def Leave(self, p):
            super().Leave(p)
            self.lock.release()

    told, calls = failure_of(Leaky)
    assert "does not allow the step Enter" in told
    assert len(calls) == 4


def test_a_timeout_fires_only_when_its_time_has_passed(door):
    with door() as state:
        state.take_step("Request", p=1)
        state.take_step("Request", p=2)
        for _ in range(99):
            state.advance_time(0.1)
        assert len(state._example.steps) == 3
        state.advance_time(0.1)
        assert state._example.steps[-1] == ("GiveUp", (("p", 2),))


def test_a_timer_fires_after_years_too_and_an_invariant_may_let_time_pass(door):
    class Ticks(door):
        @invariant()
        def tick(self):
            self.advance_time(10)

    with Ticks() as state:
        state.advance_time(1e9)
        state.take_step("Request", p=1)
        state.take_step("Request", p=2)
        state.tick()
        assert state._example.steps[-1] == ("GiveUp", (("p", 2),))


def test_no_time_passes_while_callbacks_run_and_a_task_may_let_it_pass(door):
    times = []

    async def body(machine):
        loop = asyncio.get_running_loop()
        loop.call_later(1e-6, lambda: times.append(loop.time()))
        for _ in range(100):
            await asyncio.sleep(0)
        times.append(loop.time())
        machine.advance_time(3)
        await asyncio.sleep(2)
        times.append(loop.time())

    with with_body(door, body)() as state:
        state.act()
        assert times == [0, 1e-6, 2]


def test_code_that_sleeps_for_the_rest_of_a_period_is_not_held_up_by_rounding(door):
    grants = []

    async def limit_rate(machine):
        loop, tokens, last = asyncio.get_running_loop(), 0, 0
        while True:
            while (tokens := tokens + (loop.time() - last) * 10) < 1:
                last = loop.time()
                await asyncio.sleep((1 - tokens) / 10)
            tokens, last = tokens - 1, loop.time()
            grants.append(last)

    with with_body(door, limit_rate)() as state:
        state.act()
        for _ in range(30):
            state.advance_time(0.1)
    assert len(grants) == 30


def test_all_functions_of_the_test_see_the_clock_of_the_loop(door):
    def is_virtual(machine):
        return asyncio.get_running_loop().time() % 6 == 0

    class Timed(door):
        Leave = precondition(is_virtual)(door.Leave)

        def variables(self):
            assert is_virtual(self)
            return super().variables()

        @precondition(is_virtual)
        @invariant()
        def has_clock(self):
            assert is_virtual(self)

    run_test_case(Timed)


def test_a_failure_beside_a_sleeping_task_names_advance_time(door):
    class Slow(door):
        async def Leave(self, p):
            await asyncio.sleep(0.01)
            super().Leave(p)

    with pytest.raises(AssertionError) as caught:
        run_test_case(Slow)
    assert "call advance_time" in caught.value.__notes__[0]


def test_a_run_within_another_loop_is_refused(door):
    async def paste():
        with door() as state:
            state.take_step("Request", p=1)

    with pytest.raises(InputError, match="run it from a plain def"):
        asyncio.run(paste())


def test_a_test_whose_assertions_are_never_reached_is_undecided(door):
    class Sleeps(SpecificationMachine):
        specification, untested = door.specification, ("Enter", "GiveUp", "Leave")

        def variables(self):
            return {}

        async def Request(self, p):
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(0.001)
            await fail()

    with pytest.raises(Undecided, match="Request has never returned"):
        run_test_case(Sleeps)


@pytest.mark.long
def test_a_run_that_is_dropped_within_a_task_group_is_no_failure(door):
    async def reject():
        assume(False)

    async def body(machine):
        async with asyncio.TaskGroup() as group:
            group.create_task(reject())

    with pytest.raises(AssertionError, match="no example took Leave"):
        run_plainly(type("Stays", (with_body(door, body),), {"Leave": None}), suppress_health_check=list(HealthCheck))


async def fail():
    raise KeyError("lost")


async def fail_later(machine):
    await asyncio.sleep(1)
    await fail()


async def fail_in_background(machine):
    machine.task = asyncio.create_task(fail())


async def fail_in_callback(machine):
    asyncio.get_running_loop().call_soon({}.pop, "lost")


async def fail_before_close(machine):
    task = asyncio.create_task(fail())
    await asyncio.sleep(0)
    task.cancel()


@pytest.mark.parametrize("body", [fail_later, fail_in_background, fail_in_callback, fail_before_close])
def test_an_error_of_a_task_or_a_callback_fails_the_run(door, body):
    _, calls = failure_of(with_body(door, body), KeyError)
    assert calls == ["act()", *["wait()"] * (body is fail_later)]


def test_an_error_that_the_code_retrieves_in_a_later_step_is_none_of_the_run(door):
    class Retrieves(with_body(door, fail_in_background)):
        @rule()
        async def retrieve(self):
            with suppress(KeyError):
                await self.task

    with Retrieves() as state:
        state.act()
        state.retrieve()


def test_pending_tasks_are_cancelled_after_the_teardown_and_what_they_then_do_does_not_count(door):
    events = []

    async def body(machine):
        try:
            await asyncio.Future()
        finally:
            events.append("cancelled")
            machine.step("Leave", p=1)
            await fail()

    class Ends(with_body(door, body)):
        async def teardown(self):
            await asyncio.sleep(0)
            events.append("torn down")

    with Ends() as state:
        state.act()
    assert events == ["torn down", "cancelled"]


def test_an_async_teardown_must_run_to_its_end(door):
    class Fails(door):
        async def teardown(self):
            await fail()

    class Waits(door):
        async def teardown(self):
            await asyncio.sleep(1)

    failure_of(Fails, KeyError)
    with pytest.raises(InputError, match="teardown still waits"):
        run_test_case(Waits)


async def step_in_thread(machine):
    def tell():
        with suppress(InputError):
            machine.step("Request", p=1)

    thread = threading.Thread(target=tell)
    thread.start()
    thread.join()


async def spin(machine):
    while True:
        await asyncio.sleep(0)


@pytest.mark.parametrize(
    ("body", "cause"),
    [
        (lambda machine: asyncio.to_thread(print), "has no threads"),
        (step_in_thread, "has no threads"),
        (lambda machine: asyncio.open_connection("127.0.0.1", 1), "has no sockets"),
        (lambda machine: asyncio.start_server(print, "127.0.0.1", 0), "has no sockets"),
        (spin, "never waits"),
    ],
)
def test_what_cannot_be_repeated_is_refused_although_the_code_catches_that(door, body, cause, monkeypatch):
    monkeypatch.setattr("vsync.tla.loop.ITERATIONS_MAX", 100)

    async def catching(machine):
        with suppress(Exception):
            await body(machine)

    with pytest.raises(InputError, match=cause), with_body(door, catching)() as state:
        state.act()


def test_an_async_rule_fills_a_bundle_only_if_it_returns_at_once(door):
    class Tickets(door):
        tickets = Bundle("tickets")

        @rule(target=tickets)
        async def draw(self):
            async with self.lock:
                return "ticket"

    with Tickets() as state:
        assert state.draw() == "ticket"
        state.take_step("Request", p=1)
        with pytest.raises(InputError, match="draw still waits"):
            state.draw()


def test_a_test_whose_only_async_function_is_a_helper_may_run_a_loop_of_its_own(door):
    class Plain(door):
        async def enter(self, p):
            self.inside.add(p)
            self.step("Enter", p=p)

        def Request(self, p):
            asyncio.run(self.enter(p))

    with Plain() as state:
        state.take_step("Request", p=1)
        with pytest.raises(InputError, match="without async has no clock"):
            state.advance_time(1)
