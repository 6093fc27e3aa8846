"""Each step of twenty questions solves a problem of the step before it, and no later step brings that back."""

import asyncio

import pytest

from support import effort
from vsync import tools
from vsync.learn.examples.nodes import STEPS
from vsync.learn.examples.twenty import races
from vsync.learn.examples.twenty.front_end import ask, play
from vsync.learn.examples.twenty.problems import PINK, PINK_CAR, PROBLEMS, Problem, add_a_row, crash_two_nodes
from vsync.learn.examples.twenty.relation import COLUMNS, NAME, Query

SOLVED = {
    2: "5 members share the work",
    3: "*price >9000? no, sometimes, sometimes, sometimes, yes",
    4: "5 of 5 answers come at the first try",
    5: "color =pink? sometimes",
    6: "color =pink? sometimes",
    7: "another member answers the next one",
}
PAIRS = [(problem, step) for problem in SOLVED for step in STEPS if step >= problem]


@pytest.mark.parametrize(("problem", "step"), effort.sample(PAIRS, (3, 6), (6, 7)))
def test_a_problem_stays_solved(problem, step):
    """The tutorial plays each problem against its own step and the one before."""
    assert PROBLEMS[problem].play(STEPS[step], effort.seed()) == SOLVED[problem]


@pytest.mark.parametrize("step", effort.sample([5, 6, 7], 7))
def test_four_nodes_answer_for_each_column_and_take_updates_only_from_the_trusted(step):
    async def client(node, cluster):
        await crash_two_nodes(node, cluster)
        assert [await ask(node, Query(f"{column} =1")) for column in COLUMNS] == [["no"]] * 6
        number = (await node.lookup(NAME))[0].site
        assert await cluster.run_at(number, is_rejected(cluster.nodes[number]))
        assert await ask(node, PINK) == ["no"]
        return await add_a_row(node, cluster)

    async def is_rejected(node):
        async with node.spawn() as stranger:
            try:
                await tools.Item(tools.Client(stranger, NAME), "relation").update(PINK_CAR)
            except tools.EntryFailed:
                return True

    assert Problem("", client).play(STEPS[step]) == SOLVED[5]


@pytest.mark.parametrize("step", effort.sample(range(3, 8), 7))
def test_killed_members_are_replaced(step):
    async def client(node, cluster):
        killed = await node.lookup(NAME)
        await node.kill(NAME, credentials="twenty" if step >= 5 else "")
        await asyncio.sleep(3)
        return len(set(await node.lookup(NAME)) - set(killed))

    assert Problem("", client).play(STEPS[step]) == STEPS[step].nodes


@pytest.mark.parametrize("step", effort.sample(STEPS, 1, 2))
def test_a_member_replies_to_a_query_with_one_answer(step):
    """The front ends of earlier releases expect that."""

    async def client(node, cluster):
        return await tools.Client(node, NAME).call("query", PINK, returns=tuple[int, int, str])

    assert Problem("", client).play(STEPS[step])[1:] == (1, "no")


def test_a_doubled_equals_sign_is_no_part_of_the_value():
    assert Query("color ==red").parts() == Query("color =red").parts()


@pytest.mark.parametrize("text", ["color =red", "*price >9000"])
@pytest.mark.parametrize("end", ["?", " ?", ".", "?!"])
def test_punctuation_is_no_part_of_the_value(text, end):
    assert Query(text + end).parts() == Query(text).parts()


def test_quotes_are_no_part_of_the_value():
    assert Query('color ="red"?').parts() == Query("color ='red'").parts() == Query("color =red").parts()


def test_help_is_no_guess():
    lines, said = iter(["help", "Car?"]), []
    asyncio.run(play(None, 0, lambda: asyncio.sleep(0, next(lines)), said.append))
    assert said == [said[0], said[0], "Right."]


@pytest.mark.parametrize("step", effort.sample([5, 6, 7], 5, 7))
def test_all_members_answer_from_the_same_rows_while_the_table_changes(step):
    """The tutorial shows that this fails with updates by CBCAST."""
    observations, _ = races.observe(races.UPDATE, STEPS[step], effort.seed())
    assert [each.rows for each in observations] == [observations[0].rows] * 5


@pytest.mark.parametrize("step", effort.sample(range(2, 8), 2, 7))
def test_each_share_is_answered_once_while_a_member_fails(step):
    """The tutorial shows that this fails with the ranks of a later view."""
    observations, result = races.observe(races.CRASH, STEPS[step], effort.seed())
    assert ([each.share for each in observations], result) == ([0, 1, 2, 3, 4], "no, no, sometimes, no, no")
