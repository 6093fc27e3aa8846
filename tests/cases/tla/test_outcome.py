"""A test passes only if it has checked the code, and a test that cannot go on says why."""

import threading

import pytest
from hypothesis import HealthCheck, assume
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from cases.tla.machines import failure_of, run_plainly, run_test_case
from vsync.errors import InputError
from vsync.testing import Undecided
from vsync.tla import SpecificationMachine

pytestmark = pytest.mark.java

JOBS = r"""VARIABLES job, done
Init == job = "none" /\ done \in {0, 1}
Begin == job = "none" /\ UNCHANGED done /\ \E kind \in {"read", "write"} : job' = kind
Read == job = "read" /\ job' = "none" /\ UNCHANGED done
Write == job = "write" /\ job' = "none" /\ UNCHANGED done
Count(n) == job = "none" /\ done' = done + n /\ UNCHANGED job
Next == Begin \/ Read \/ Write \/ \E n \in 1..3 : Count(n)
"""
BOTH_WAYS = pytest.mark.parametrize(("run", "error"), [(run_test_case, Undecided), (run_plainly, AssertionError)])


@pytest.fixture(scope="module")
def jobs(keep):
    return keep("Jobs", JOBS)


@pytest.fixture
def blind(jobs):
    """A machine that takes all actions, and looks at nothing."""

    class Worker(SpecificationMachine):
        specification = jobs

        def Init(self, done):
            self.done = done

        def Begin(self, kind):
            pass

        def Read(self):
            pass

        Write = Read

        def Count(self, n):
            self.done += n

    return Worker


@pytest.fixture
def worker(blind):
    class Worker(blind):
        def variables(self):
            return {"done": self.done}

    return Worker


@BOTH_WAYS
def test_a_test_that_compares_nothing_is_undecided(blind, run, error):
    with pytest.raises(error, match="neither overrides `variables` nor calls `step`"):
        run(blind)


def test_a_test_has_checked_something_if_it_tells_a_step_or_returns_no_variables(blind):
    class Asserts(blind):
        def variables(self):
            return {}

    class Tells(blind):
        def Read(self):
            self.step("Count", n=1)

    run_test_case(Asserts)
    run_test_case(Tells)


@BOTH_WAYS
def test_runs_that_are_stuck_between_states_name_the_variable(worker, run, error):
    class Unsure(worker):
        def Begin(self):
            pass

    with pytest.raises(
        error, match="Read was enabled in only some of the possible states, which differ in job"
    ) as caught:
        run(Unsure)
    assert "Add a method" not in str(caught.value)
    assert "of 15 runs got stuck" in str(caught.value)


def test_a_pass_warns_of_that_too_although_a_rule_can_always_be_called(worker):
    class Excused(worker):
        untested = ("Read", "Write")

        def Begin(self):
            pass

        @rule()
        def wait(self):
            pass

    with pytest.warns(match="runs got stuck. Most often, Read was enabled in only some"):
        run_test_case(Excused)


@BOTH_WAYS
def test_a_test_that_drops_nearly_all_runs_is_undecided_and_names_its_untaken_actions(jobs, run, error):
    class Picky(SpecificationMachine):
        specification = jobs

        @rule()
        def count(self):
            self.step("Count", n=1)
            assume(False)

    with pytest.raises(error, match=r"(?s)no example took Begin.*dropped 200 of 200 runs"):
        run(Picky, suppress_health_check=list(HealthCheck))


def test_a_pasted_run_must_call_the_initializers_after_which_it_compares(worker):
    class Lit(worker):
        @initialize()
        def light(self):
            pass

    with pytest.raises(InputError, match=r"compared no variables.*call light first"), Lit() as state:
        state.take_step("Count", n=1)
    with Lit() as state:
        state.light()
        state.take_step("Count", n=1)


def test_a_run_ends_once_and_then_takes_no_step(worker):
    with worker() as state:
        state.teardown()
    with pytest.raises(InputError, match="the run has ended"):
        state.step("Count", n=1)


def test_threads_may_tell_their_steps(worker):
    with worker() as state:
        state.take_step("Init", done=0)
        threads = [threading.Thread(target=state.step, args=["Count"], kwargs={"n": 1}) for _ in range(20)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        state.done = 20


def test_the_debugger_finds_the_machine_of_a_failure(worker):
    class Miscounts(worker):
        def Count(self, n):
            self.done -= n

    with pytest.raises(AssertionError) as caught:
        run_test_case(Miscounts)
    assert caught.traceback[-1].locals["state"].done <= 0


# -- Preconditions


@pytest.fixture
def choosy(worker):
    class Choosy(worker):
        @precondition(lambda self, done: done == 1)
        def Init(self, done):
            assert done == 1
            self.done = done

        @precondition(lambda self: self.done < 9)
        @precondition(lambda self, n: n != self.done)
        def Count(self, n):
            assert self.done < 9
            assert n != self.done
            self.done += n

    return Choosy


def test_a_step_that_a_precondition_declines_is_not_offered(choosy):
    run_test_case(choosy)


def test_a_further_precondition_keeps_those_of_the_base(choosy):
    class Choosier(choosy):
        Count = precondition(lambda self, n: n != 3)(choosy.Count)

    run_test_case(Choosier)


def test_take_step_obeys_a_precondition(choosy):
    with pytest.raises(InputError, match=r"declines the step Count\(n=1\)"), choosy() as state:
        state.take_step("Count", n=1)
    with pytest.raises(InputError, match=r"declines the step Init\(done=0\)"), choosy() as state:
        state.take_step("Init", done=0)


def test_shrinking_obeys_a_precondition(worker):
    class Late(worker):
        has_read = False

        def Read(self):
            self.has_read = True

        @precondition(lambda self: self.has_read)
        def Count(self, n):
            pass

    _, calls = failure_of(Late)
    assert [call.split("'")[1] for call in calls] == ["Init", "Begin", "Read", "Count"]


def test_an_action_that_is_always_declined_is_told_with_that_cause(worker):
    class Refuses(worker):
        @precondition(lambda self: False)
        def Count(self, n):
            pass

    with pytest.raises(Undecided, match=r"no example took Count\. Count was declined by its precondition"):
        run_test_case(Refuses)


def test_a_mistake_in_a_precondition_is_told_at_once(worker):
    class Misnamed(worker):
        @precondition(lambda self, m: True)
        def Count(self, n):
            pass

    class NoAction(worker):
        @precondition(lambda self: True)
        def count(self):
            pass

    class Raises(worker):
        @precondition(lambda self, n: 1 / (n - 3))
        def Count(self, n):
            self.done += n

    class Undrawable(worker):
        @rule(n=st.builds(lambda: 1 / 0))
        def count(self, n):
            pass

    with pytest.raises(InputError, match="has the parameter m, which the method lacks"):
        run_test_case(Misnamed)
    with pytest.raises(InputError, match="count has a precondition, but is no action"):
        run_test_case(NoAction)
    for machine in (Raises, Undrawable):
        with pytest.raises(ZeroDivisionError):
            run_test_case(machine)
