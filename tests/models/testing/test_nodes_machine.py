"""A subclass of `NodesMachine` finds the mistake of an application, and prints a short program that repeats it."""

import textwrap

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, invariant, precondition, rule

from vsync import InputError, tools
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
        counter = tools.Counter(service := tools.Service(node, "till"), "total")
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


def test_the_correct_application_passes_that_program() -> None:
    class LoggedTill(Till):
        is_logged = True

    with LoggedTill() as state:
        state.sell()
        state.fail_all()
    assert state.acknowledged == 2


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


class Opaque:
    def __repr__(self) -> str:
        return "unknown_name"


class Unprintable(Idle):
    @rule(thing=st.just(Opaque()))
    def use(self, thing: Opaque) -> None:
        raise ValueError("a mistake")


def test_a_run_that_does_not_print_as_python_is_reported_as_it_was_found() -> None:
    with pytest.raises(ValueError, match="a mistake") as caught:
        Unprintable.search(RUNS)
    notes = "\n".join(caught.value.__notes__)
    assert "state.use(thing=unknown_name)" in notes
    assert "to paste" not in notes


def test_mistakes_in_the_subclass_are_explained() -> None:
    class Misspelt(Idle):
        faults = ("crashes",)

    class Empty(NodesMachine):
        faults = ()

    with pytest.raises(InputError, match="unknown fault 'crashes': choose a list from crash, "):
        Misspelt.search(RUNS)
    with pytest.raises(InputError, match="Empty has no application"):
        Empty.search(RUNS)


class RestoredTill(Till):
    nodes, is_logged = 3, True

    def before_backup(self) -> int:
        return self.acknowledged

    def after_restore(self, saved: int) -> None:
        self.acknowledged = saved


@pytest.mark.parametrize(("daemons", "everywhere"), [(False, False), (True, True)])
def test_a_restore_goes_back_to_the_last_backup_that_succeeded(daemons: bool, everywhere: bool) -> None:
    with type("Machine", (RestoredTill,), {"daemons": daemons})() as state:
        state.sell()
        state.back_up(2, then=0)
        state.sell()
        state.add_node(voting=False, then=0)
        state.remove_node(2, then=0)
        state.crash([3], then=0)
        state.back_up(3, then=0)
        state.restore(everywhere, then=0)
        assert (state.backups, state.acknowledged, state.cluster.numbers) == (1, 1, [1, 2, 3])
    assert state.acknowledged == 2


def test_a_run_with_a_restore_does_not_depend_on_the_wall_clock() -> None:
    def watermarks() -> dict[str, int]:
        with RestoredTill() as state:
            state.back_up(then=0)
            state.restore(then=0)
            return state.cluster.nodes[1].status()["watermarks"]

    assert watermarks() == watermarks()
