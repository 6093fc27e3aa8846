"""Has Hypothesis search and shrink a machine whose runs are slow. Its defaults suit runs of a millisecond.

- Its first run makes the simplest choices, and so repeats one rule, whatever the seed. That run is skipped.
- From its tenth run on, Hypothesis spends most runs on variations of an earlier one. So the searches here are short.
- It shrinks all the choices behind a run, and needs thousands of tries for that. So it is given far fewer choices to
  shrink: which parts of the printed program to keep.

The machine needs one initializer, whose arguments have defaults. A part of a program may break a precondition, so
assert those that matter.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import logging
import traceback
from random import Random

from hypothesis import Phase, assume, find, seed, settings
from hypothesis import strategies as st
from hypothesis.control import current_build_context
from hypothesis.errors import NoSuchExample
from hypothesis.stateful import run_state_machine_as_test

RUNS_PER_SEARCH = 9
STEPS = 25


def search(machine, first_seed, runs):
    """Make about so many runs. If one fails, raise the error of a small program, which is its note."""
    __tracebackhide__ = True
    logging.disable()  # so that pytest shows only the log of that program
    try:
        found = first_failure(machine, first_seed, runs)
        program = found and shrink(machine, printed_program(found), found)
    finally:
        logging.disable(logging.NOTSET)
    if found:
        raise error_of(machine, program) or found


def first_failure(machine, first_seed, runs):
    """Return the error of the first failing run, or None."""
    brief = settings(
        max_examples=RUNS_PER_SEARCH,
        stateful_step_count=getattr(machine, "STEPS", STEPS),
        phases=[Phase.generate],
        report_multiple_bugs=False,
        derandomize=False,
    )

    def unless_simplest():
        assume(current_build_context().data.draw(st.sampled_from(range(200))))
        return machine()

    try:
        for number in range(first_seed, first_seed + runs, RUNS_PER_SEARCH):
            run_state_machine_as_test(seed(number)(unless_simplest), settings=brief)
    except Exception as error:
        return error
    return None


def printed_program(error):
    """Return the program in the notes of an error, without its call of `teardown`."""
    text = "\n".join(getattr(error, "__notes__", []))
    if "state.teardown()" not in text:  # the error is not that of a run
        raise error
    return text[text.index("state = ") : text.index("state.teardown()")]


def error_of(machine, program):
    """Run a program, and return its error, or None."""
    variables = {machine.__name__: machine}
    try:
        try:
            exec(program, variables)
        finally:
            if "state" in variables:
                variables["state"].teardown()
    except Exception as error:
        error.add_note(f"\n{program}\nstate.teardown()")
        return error
    return None


def shrink(machine, program, error):
    """Return a part of the program that fails in the same line."""

    @functools.cache
    def fails(smaller):
        again = error_of(machine, smaller)
        return again is not None and _origin(again) == _origin(error)

    keeps = st.sampled_from(range(200)).map(bool)  # mostly true, and shrinks to false
    options = settings(max_examples=30, phases=[Phase.generate, Phase.shrink], derandomize=False)
    for parts_of in (_rules, _arguments, _rules):
        choices = st.tuples(*[keeps for _ in parts_of(ast.parse(program))])
        smaller = choices.map(functools.partial(_keeping, program, parts_of))
        with contextlib.suppress(NoSuchExample):
            program = find(smaller, fails, settings=options, random=Random(0))
    return program


def _rules(tree):
    """Return the calls after the initializer, each with the list that has it."""
    return [(call, tree.body) for call in tree.body[2:]]


def _arguments(tree):
    """The same for the items of lists, and the arguments of the initializer, which have defaults."""
    lists = [node.elts for node in ast.walk(tree) if isinstance(node, ast.List)]
    return [(item, items) for items in (*lists, tree.body[1].value.keywords) for item in items]


def _keeping(program, parts_of, choices):
    tree = ast.parse(program)
    for (part, owner), keeps in zip(parts_of(tree), choices, strict=True):
        if not keeps:
            owner.remove(part)
    return ast.unparse(tree)


def _origin(error):
    frame, line = [*traceback.walk_tb(error.__traceback__)][-1]
    return type(error), frame.f_code, line
