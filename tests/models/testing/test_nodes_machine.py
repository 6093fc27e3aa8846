"""A subclass of `NodesMachine` finds the mistake of an application, and prints a short program that repeats it."""

import copy
import dataclasses
import datetime
import decimal
import http
import itertools
import random
import textwrap
import threading

import attrs
import pytest
from hypothesis import Phase, assume, note, settings
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, consumes, initialize, invariant, multiple, precondition, rule

from vsync import InputError, tools
from vsync.testing import Verdict
from vsync.testing.nodes_machine import NodesMachine

RUNS = settings(max_examples=50, stateful_step_count=6, derandomize=True)


class Till(NodesMachine):
    """A counter that must never fall below what was acknowledged. Without a log, it does."""

    nodes = 2
    faults = ("fail_all",)
    is_logged = False

    def __init__(self) -> None:
        super().__init__()
        self.counter, self.acknowledged = None, 0

    async def main(self, node) -> None:
        counter = tools.Counter(service := tools.Service(node, "till", in_memory=True), "total")
        if self.is_logged:
            tools.Recovery(service)
        async with service:
            if node.number == 1:
                self.counter = counter
            try:
                await service.serve()
            finally:
                if self.counter is counter:
                    self.counter = None

    @rule()
    def sell(self) -> None:
        async def add() -> None:
            if self.counter:
                total = await self.counter.add(1)
                assert total > self.acknowledged, "a sale is lost"
                self.acknowledged = total

        self.call(1, add, seconds=1)

    def at_end(self) -> None:
        self.start([1, 2])
        self.sell()


def program_of(error: BaseException) -> list[str]:
    heading, _, program = error.__notes__[-1].partition("\n")
    assert heading == "The run, to paste into a test:"
    return textwrap.dedent(program).splitlines()


def test_a_failure_shrinks_to_a_program_that_fails_when_pasted() -> None:
    with pytest.raises(AssertionError, match="a sale is lost") as caught:
        Till.search(RUNS)
    program = program_of(caught.value)
    assert program == ["with Till() as state:", "    state.sell()", "    state.fail_all()"]
    with pytest.raises(AssertionError, match="a sale is lost"):
        exec("\n".join(program), {"Till": Till})


class Idle(NodesMachine):
    """The rules of its subclasses need no application."""

    nodes = 1
    faults = ()

    async def main(self, node) -> None:
        pass


class Guarded(Idle):
    is_open = is_wrong = False
    keys = Bundle("keys")

    @rule(target=keys)
    def make_key(self) -> str:
        return "key"

    @rule(key=keys)
    def open(self, key: str) -> None:
        self.is_open = True

    @precondition(lambda self: self.is_open)
    @rule()
    def enter(self) -> None:
        self.is_wrong = True

    @invariant()
    def nobody_enters(self) -> None:
        assert not self.is_wrong


def test_shrinking_keeps_preconditions_bundles_and_the_invariant_that_fails() -> None:
    """Entering alone would fail too, but is no run of this machine."""
    with pytest.raises(AssertionError) as caught:
        Guarded.search(settings(RUNS, stateful_step_count=12))
    calls = [line.partition("state.")[2].partition("(")[0] for line in program_of(caught.value)[1:]]
    assert calls == ["make_key", "open", "enter", "nobody_enters"]


def test_a_search_without_the_phase_shrink_keeps_the_steps_that_do_not_matter() -> None:
    class Late(Idle):
        steps = 0

        @rule()
        def count(self) -> None:
            self.steps += 1
            assert self.steps < 4

    with pytest.raises(AssertionError) as caught:
        Late.search(settings(RUNS, phases=[Phase.generate]))
    assert any("reseed" in line for line in program_of(caught.value))
    assert "The run was not shrunk, because the settings lack the phase shrink." in caught.value.__notes__


def shrunk(machine: type[NodesMachine], message: str = "planted") -> list[str]:
    """Return the program of a search, which must fail when it is pasted where only the machine is known."""
    with pytest.raises(AssertionError, match=message) as caught:
        machine.search(settings(RUNS, stateful_step_count=12))
    assert "not shrunk" not in str(caught.value.__notes__)
    program = program_of(caught.value)
    with pytest.raises(AssertionError, match=message):
        exec("\n".join(program), {machine.__name__: machine})
    return [line.strip() for line in program]


@pytest.mark.parametrize(
    ("value", "imports"),
    [
        (decimal.Decimal("1.5"), ["from decimal import Decimal"]),
        ({"on": [datetime.date(2020, 1, 2)]}, ["import datetime"]),
        ((http.HTTPStatus.OK, float("nan")), ["from http import HTTPStatus", "from math import nan"]),
    ],
)
def test_a_program_has_the_imports_of_its_arguments(value: object, imports: list[str]) -> None:
    class Selling(Idle):
        @rule(price=st.just(value))
        def sell(self, price: object) -> None:
            raise AssertionError("planted")

    assert shrunk(Selling)[:-2] == imports


def test_arguments_and_draws_are_recorded_as_they_were_before_the_rule_changed_them() -> None:
    class Emptying(Idle):
        @rule(items=st.builds(lambda: [1]), data=st.data())
        def empty(self, items: list[int], data: st.DataObject) -> None:
            assert items.pop() + data.draw(st.builds(lambda: [2])).pop() != 3, "planted"

    *_, call = shrunk(Emptying)
    assert ("items=[1]" in call, "data=Draws([2])" in call) == (True, True)


def test_a_result_in_a_bundle_is_that_of_the_run_at_hand() -> None:
    class Tickets(Idle):
        tickets = Bundle("tickets")

        @initialize(target=tickets)
        def issue(self):
            self.issued = object(), object()
            return multiple(*self.issued)

        @rule(used=st.lists(consumes(tickets), min_size=1, max_size=1))
        def use(self, used: list[object]) -> None:
            assert used[0] is not self.issued[1], "planted"

    assert shrunk(Tickets)[1:] == ["[tickets_0, tickets_1] = state.issue()", "state.use(used=[tickets_1])"]


@dataclasses.dataclass(frozen=True)
class Order:
    job: object


@attrs.frozen
class SlottedOrder:
    job: object


@attrs.frozen
class UrgentOrder(SlottedOrder):
    """Its slot is that of its base."""


@dataclasses.dataclass
class LockedOrder:
    """It can be copied, but not pickled."""

    job: object

    def __post_init__(self) -> None:
        self.lock = threading.Lock()

    def __deepcopy__(self, memo):
        return LockedOrder(copy.deepcopy(self.job, memo))


def cancelling(new_job, argument_of, job_in) -> type[NodesMachine]:
    """Return a machine that fails for a job of its own run, but not for one of an earlier run."""
    numbers = itertools.count(1000)

    class Jobs(Idle):
        jobs, submitted = Bundle("jobs"), None

        @initialize(target=jobs)
        def submit(self):
            self.submitted = new_job(next(numbers))
            return self.submitted

        @rule(order=argument_of(jobs))
        def cancel(self, order) -> None:
            assert job_in(order) != self.submitted, "planted"

    return Jobs


@pytest.mark.versions
@pytest.mark.parametrize(
    ("new_job", "argument_of", "job_in", "printed"),
    [
        *((kind, lambda jobs: jobs, lambda job: job, "jobs_0") for kind in (str, int, float, b"%d".__mod__)),
        (int, st.tuples, min, "(jobs_0,)"),
        (str, lambda jobs: jobs.map(lambda job: {job: 1}), min, "{jobs_0: 1}"),
        (str, lambda jobs: jobs.map(Order), lambda order: order.job, "Order(job=jobs_0)"),
        (Order, lambda jobs: jobs.map(LockedOrder), lambda order: order.job, "LockedOrder(job=jobs_0)"),
        (lambda _: "job", lambda jobs: jobs.map(Order), lambda order: order.job, "Order(job='job')"),
        (str, lambda jobs: jobs.map(SlottedOrder), lambda order: order.job, "SlottedOrder(job=jobs_0)"),
        (lambda _: "job", lambda jobs: jobs.map(UrgentOrder), lambda order: order.job, "UrgentOrder(job='job')"),
    ],
)
def test_a_string_or_number_from_a_bundle_is_that_of_the_run_at_hand(new_job, argument_of, job_in, printed) -> None:
    """Also inside an argument. The name of an attribute is no such string."""
    with pytest.raises(AssertionError, match="planted") as caught:
        (machine := cancelling(new_job, argument_of, job_in)).search(RUNS)
    program = program_of(caught.value)
    assert program[-1] == f"    state.cancel(order={printed})"
    with pytest.raises(AssertionError, match="planted"):
        exec("\n".join(program), globals() | {"Jobs": machine})


class Connection:
    """It must not be copied, since the end of a copy would close it."""

    closed = 0

    def __deepcopy__(self, memo):
        return self

    def __del__(self) -> None:
        __class__.closed += 1  # at the exit, the name Connection is gone before its instances

    def __repr__(self) -> str:
        return "Connection()"


@dataclasses.dataclass(repr=False)
class ComparableConnection(Connection):
    """A copy would be equal to it."""


@pytest.mark.parametrize("connection", [Connection(), ComparableConnection()], ids=["plain", "comparable"])
def test_an_object_that_forbids_copies_gets_none(connection: Connection) -> None:
    closed = Connection.closed
    with pytest.raises(AssertionError, match="planted") as caught:
        cancelling(Order, lambda jobs: st.tuples(jobs, st.just(connection)), lambda order: order[0]).search(RUNS)
    assert program_of(caught.value)[-1] == f"    state.cancel(order=(jobs_0, {type(connection).__name__}()))"
    assert Connection.closed == closed


def test_shrinking_makes_only_runs_that_hypothesis_could_have_made() -> None:
    """Without `prepare`, or without the `add` of the key that it draws, `pick` would fail too."""

    class Picking(Idle):
        is_prepared, keys = False, ("a",)

        @initialize()
        def prepare(self) -> None:
            self.is_prepared = True

        @rule()
        def add(self) -> None:
            self.keys = ("a", "b")

        @rule(data=st.data())
        def pick(self, data: st.DataObject) -> None:
            assert (data.draw(st.sampled_from(self.keys)), self.is_prepared) == ("a", True), "planted"

    assert shrunk(Picking)[2:] == ["state.prepare()", "state.add()", "state.pick(data=Draws('b'))"]


def test_rules_that_use_hypothesis_or_random_numbers_shrink() -> None:
    class Noting(Idle):
        @rule(number=st.integers(0, 1))
        def sell(self, number: int) -> None:
            assume(number)
            note("selling")
            assert random.random() != random.Random(0).random(), "planted"

    assert shrunk(Noting)[-2:] == ["with Noting() as state:", "state.sell(number=1)"]


class Account(Idle):
    balance = 0

    @rule()
    def deposit(self) -> None:
        self.balance += 10


def amounts(account: Account) -> st.SearchStrategy[int]:
    return st.integers(0, account.balance)


@pytest.mark.parametrize("way", ["data", "runner", "default"])
def test_a_shrunk_run_has_only_values_of_its_strategies(way: str) -> None:
    """Without a deposit, the recorded amount would fail too, and so would the default."""

    class Paying(Account):
        @rule(amount=st.data() if way == "data" else st.runner().flatmap(amounts))
        def pay(self, amount=999 if way == "default" else 0) -> None:
            assert not (amount.draw(amounts(self)) if way == "data" else amount), "planted"

    *_, deposit, payment = shrunk(Paying)
    assert deposit == "state.deposit()"
    assert 0 < int("".join(filter(str.isdigit, payment))) <= 10


def test_values_that_no_random_draw_would_hit_again_are_kept() -> None:
    numbers, seen = st.integers(0, 2**60).filter(lambda number: number > 2**30), []

    class Large(Idle):
        @initialize(one=numbers, other=numbers)
        def prepare(self, one: int, other: int) -> None:
            self.prepared = one, other

        @rule(one=numbers, other=numbers, data=st.data())
        def use(self, one: int, other: int, data: st.DataObject) -> None:
            seen.append((self.prepared, one, other, data.draw(numbers)))
            raise AssertionError("planted")

    shrunk(Large)
    assert len({*seen}) == 1


def test_collections_keep_their_sizes_while_a_run_is_shrunk() -> None:
    numbers, seen = st.integers(), []

    class Collecting(Idle):
        @rule(items=st.lists(numbers, min_size=1), data=st.data())
        def use(self, items: list[int], data: st.DataObject) -> None:
            seen.append(repr((items, data.draw(st.dictionaries(numbers, numbers)))))
            raise AssertionError("planted")

    assert sum(line.startswith("state.use") for line in shrunk(Collecting)) == 1
    assert len({*seen}) == 1


def test_an_error_while_shrinking_is_named_beside_the_failure() -> None:
    sales = []

    class Once(Idle):
        def __init__(self) -> None:
            super().__init__()
            if sales:
                raise OSError("no second till")

        @rule()
        def sell(self) -> None:
            sales.append(1)
            raise AssertionError("planted")

    with pytest.raises(AssertionError, match=r"(?s)planted.*not shrunk any further.*no second till"):
        Once.search(RUNS)


def test_a_rule_or_an_invariant_that_checks_nothing_does_not_pass() -> None:
    class Awaiting(Idle):
        @rule()
        async def sell(self) -> None:
            pass

    class Returning(Idle):
        @invariant()
        def is_sound(self) -> bool:
            return False

    with pytest.raises(InputError, match="sell is async"):
        Awaiting.search(RUNS)
    with pytest.raises(AssertionError, match=r"is_sound\(\) returned False"):
        Returning.search(RUNS)


class Opaque:
    def __repr__(self) -> str:
        return "unknown_name"


class Unprintable(Idle):
    @rule(thing=st.just(Opaque()))
    def use(self, thing: Opaque) -> None:
        raise ValueError("a mistake")


def test_a_run_that_does_not_print_as_python_is_shrunk_but_not_offered_for_pasting() -> None:
    with pytest.raises(ValueError, match="a mistake") as caught:
        Unprintable.search(RUNS)
    notes = "\n".join(caught.value.__notes__)
    assert "state.use(thing=unknown_name)" in notes
    assert "to paste" not in notes
    assert "reseed" not in notes


def test_mistakes_in_the_subclass_are_explained() -> None:
    class Misspelt(Idle):
        faults = ("crashes",)

    class Empty(NodesMachine):
        faults = ()

    with pytest.raises(InputError, match="unknown fault 'crashes': choose a list from crash, "):
        Misspelt.search(RUNS)
    with pytest.raises(InputError, match="Empty has no application"):
        Empty.search(RUNS)


VIOLATED = Verdict(property="order", status="violated")


@pytest.mark.parametrize("result", [False, VIOLATED, [VIOLATED]])
def test_the_printed_program_repeats_a_failure_that_an_invariant_has_returned(result: object) -> None:
    class Unsound(Idle):
        @invariant()
        def is_sound(self) -> object:
            return result

    with pytest.raises(AssertionError) as caught:
        Unsound.search(RUNS)
    program = textwrap.dedent(caught.value.__notes__[-1].partition("\n")[2])
    with pytest.raises(AssertionError):
        exec(program, {"Unsound": Unsound})
