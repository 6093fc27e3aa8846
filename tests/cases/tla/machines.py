"""Runs a `SpecificationMachine` briefly, and always in the same way."""

import re
import textwrap

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

BRIEF = settings(max_examples=15, stateful_step_count=20, derandomize=True, database=None)


def run_test_case(machine, **changes):
    machine.TestCase.settings = settings(BRIEF, **changes)
    machine.TestCase().runTest()


def run_plainly(machine, **changes):
    run_state_machine_as_test(machine, settings=settings(BRIEF, **changes))


def failure_of(machine, kind=AssertionError, run=run_test_case, **changes):
    """Return the error of a test, and the calls of its program. That must fail in the same way when it is pasted."""
    with pytest.raises(kind) as caught:
        run(machine, **changes)
    program = textwrap.dedent(caught.value.__notes__[-1].partition("\n")[2])
    with pytest.raises(kind) as again:
        exec(program, {machine.__name__: machine})
    assert str(again.value).partition("\n")[0] == str(caught.value).partition("\n")[0]
    return str(caught.value), re.findall(r"state\.(.*)", program)
