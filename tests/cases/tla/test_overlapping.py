"""With `overlapping`, a step may be taken while callbacks are still ready, in an order that asyncio could produce."""

import asyncio
import itertools

import pytest
from hypothesis.stateful import Bundle, invariant, rule

from cases.tla.machines import failure_of, run_test_case
from vsync.errors import InputError
from vsync.tla import SpecificationMachine

pytestmark = pytest.mark.java

MUTEX = r"""VARIABLES waiting, owner
Init == waiting = {} /\ owner = 0
Ask(c) == c \notin waiting \cup {owner} /\ waiting' = waiting \cup {c} /\ UNCHANGED owner
Enter(c) == c \in waiting /\ owner = 0 /\ owner' = c /\ waiting' = waiting \ {c}
Cancel(c) == c \in waiting /\ UNCHANGED <<waiting, owner>>
Quit(c) == c \in waiting /\ waiting' = waiting \ {c} /\ UNCHANGED owner
Leave == owner # 0 /\ owner' = 0 /\ UNCHANGED waiting
Next == Leave \/ \E c \in 1..3 : Ask(c) \/ Enter(c) \/ Cancel(c) \/ Quit(c)
Stalled == ENABLED (\E c \in 1..3 : Enter(c))
"""


class ForgetfulLock:
    """A waiter that is cancelled after it has been woken does not pass the lock on."""

    def __init__(self):
        self.is_taken = False
        self.line = []

    async def acquire(self):
        if self.is_taken:
            self.line.append(asyncio.get_running_loop().create_future())
            await self.line[-1]
        self.is_taken = True

    def release(self):
        self.line = [each for each in self.line if not each.cancelled()]
        if self.line:
            self.line.pop(0).set_result(None)
        else:
            self.is_taken = False


@pytest.fixture(scope="module")
def specification(keep):
    return keep("Mutex", MUTEX)


@pytest.fixture
def locking(specification):
    class Locking(SpecificationMachine):
        overlapping = True
        new_lock = asyncio.Lock

        def Init(self):
            self.lock = self.new_lock()
            self.tasks = {}
            self.events = []

        def variables(self):
            return {"Stalled": False}

        async def Ask(self, c):
            self.tasks[c] = asyncio.current_task()
            try:
                await self.lock.acquire()
            except asyncio.CancelledError:
                self.step("Quit", c=c)
            else:
                self.step("Enter", c=c)

        def Cancel(self, c):
            self.tasks[c].cancel()

        def Leave(self):
            self.lock.release()

    Locking.specification = specification
    return Locking


def test_a_race_is_found_only_if_steps_overlap_and_its_run_keeps_one_overlap(locking):
    class Forgets(locking):
        new_lock = ForgetfulLock

    class Idles(Forgets):
        overlapping = False

    run_test_case(Idles)
    told, calls = failure_of(Forgets, max_examples=100)
    assert "Stalled differs" in told
    assert "a call of Ask is still waiting" in told
    assert "decline" not in told
    assert [call for call in calls if "pause" in call] == ["pause_loop_in_next_step(iterations=0)"]
    assert calls[calls.index("pause_loop_in_next_step(iterations=0)") + 1] == "take_step('Leave')"


def test_right_code_passes_and_its_invariants_are_checked_only_when_the_loop_is_idle(locking):
    class Checked(locking):
        @invariant()
        def nobody_waits_for_a_free_lock(self):
            assert self.lock.locked() or all(task.done() for task in self.tasks.values())

    run_test_case(Checked, max_examples=30)


def test_a_failure_that_needs_no_overlap_is_printed_without_any(locking):
    class Sticks(locking):
        def Leave(self):
            pass

    _, calls = failure_of(Sticks)
    assert len(calls) == 4
    assert all(call.startswith("take_step") for call in calls)


def test_a_run_goes_on_if_no_step_is_possible_until_the_paused_tasks_have_run(locking):
    lengths = []

    class Alone(SpecificationMachine):
        specification = locking.specification
        untested = ("Cancel", "Quit")
        overlapping = True

        async def Ask(self, c):
            await asyncio.sleep(0)
            self.step("Enter", c=c)
            self.step("Leave")

        def teardown(self):
            lengths.append(len(self._example.steps))

    run_test_case(Alone, stateful_step_count=10)
    assert min(lengths) >= 3 * 7


async def count(events, name):
    """Note each turn of a task, and of a callback that it schedules in that turn."""
    for turn in range(3):
        events.append((name, turn))
        asyncio.get_running_loop().call_soon(events.append, (name, turn, "callback"))
        await asyncio.sleep(0)


def order_on_the_loop_of_asyncio(pauses):
    """Each step is taken by a task of its own, which first waits for as many iterations as the pauses before it."""
    events = []

    async def client(name, iterations):
        for _ in range(iterations):
            await asyncio.sleep(0)
        await count(events, name)

    async def main():
        await asyncio.gather(*(client(name, sum(pauses[:name])) for name in range(len(pauses) + 1)))

    asyncio.run(main())
    return events


def test_each_order_is_one_that_the_loop_of_asyncio_produces_too(locking):
    class Counts(locking):
        @rule()
        async def count(self, name=0):
            await count(self.events, name)

    for pauses in itertools.product(range(4), repeat=2):
        with Counts() as state:
            for name, iterations in enumerate(pauses):
                state.pause_loop_in_next_step(iterations)
                state.count(name)
            state.count(len(pauses))
        assert state.events == order_on_the_loop_of_asyncio(pauses)


@pytest.mark.parametrize("wait", ["wait_plainly", "wait_in_task"])
def test_the_loop_is_not_paused_while_time_passes(locking, wait):
    class Waits(locking):
        @rule()
        async def sleep(self):
            for _ in range(3):
                await asyncio.sleep(1)
                self.events.append(asyncio.get_running_loop().time())

        @rule()
        def wait_plainly(self):
            self.advance_time(5)

        @rule()
        async def wait_in_task(self):
            self.advance_time(5)

    with Waits() as state:
        state.sleep()
        state.pause_loop_in_next_step(0)
        getattr(state, wait)()
        assert state.events == [1, 2, 3]


def test_a_run_that_ends_in_a_pause_is_still_compared(locking):
    class Forgets(locking):
        new_lock = ForgetfulLock

    state = Forgets()
    for c in (1, 2, 3):
        state.take_step("Ask", c=c)
    state.pause_loop_in_next_step(0)
    state.take_step("Leave")
    state.pause_loop_in_next_step(0)
    state.take_step("Cancel", c=2)
    with pytest.raises(AssertionError, match="Stalled differs"):
        state.teardown()


def test_a_rule_with_a_bundle_is_not_paused_before_it_has_a_result(locking):
    class Tickets(locking):
        tickets = Bundle("tickets")

        @rule(target=tickets)
        async def draw(self):
            await asyncio.sleep(0)
            return "ticket"

    with Tickets() as state:
        state.pause_loop_in_next_step(0)
        assert state.draw() == "ticket"


def test_a_pause_that_cannot_be_made_is_refused(locking):
    class Plain(locking):
        def Ask(self, c):
            pass

    with pytest.raises(InputError, match="only in a test with async"):
        run_test_case(Plain)
    with pytest.raises(InputError, match="not negative"), locking() as state:
        state.pause_loop_in_next_step(-1)
