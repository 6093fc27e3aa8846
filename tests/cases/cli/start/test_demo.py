"""`vsync demo twenty` and `vsync demo fab` explain what they show."""

import io
import re

import pytest

from support.command_line import CommandLine
from support.effort import one_in
from vsync.learn.examples.twenty.relation import Query, read_file


@pytest.mark.parametrize(
    ("step", "question", "members"),
    one_in(
        3,
        [
            (1, "*price >9000", [0]),
            (2, "*price >9000", [0, 1, 2, 3, 4]),
            (4, "make =Ford", [4]),
        ],
    ),
)
def test_twenty_says_who_answered_for_which_rows(
    vsync: CommandLine, step: int, question: str, members: list[int]
) -> None:
    """The output has the question and the table. Each answer is right for the rows that are named beside it."""
    assert vsync("demo", "twenty", "--step", str(step), "--ask", question) == 0
    assert f"Question: {question}" in vsync.out
    table = {int(number): read_file()[int(number) - 1] for number in re.findall(r"(?m)^│ (\d+) +│ car", vsync.out)}
    assert len(table) == 10
    answers = re.findall(r"member (\d), (?:all rows|rows ([\d, ]+)): (\w+)", vsync.out)
    assert [int(member) for member, _, _ in answers] == members
    shares = [[int(number) for number in rows.split(",")] if rows else list(table) for _, rows, _ in answers]
    assert sorted(number for share in shares for number in share) == list(table)
    for share, (_, _, answer) in zip(shares, answers, strict=True):
        assert Query(question).answer([table[number] for number in share]) == answer


def test_the_game_shows_the_table_first(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """The player sees the rows of both categories before the first question."""
    monkeypatch.setattr("sys.stdin", io.StringIO("price >1\n"))
    assert vsync("demo", "twenty", "--step", "1") == 0
    assert re.search(r"(?s)│ car .*│ plane .*\n1\. yes", vsync.out)


def test_an_option_of_another_demo_is_refused(vsync: CommandLine) -> None:
    """The error names the demo that the option belongs to."""
    assert vsync("demo", "fab", "--step", "1") == 2
    assert vsync.err == "vsync: --step applies only to 'vsync demo twenty'\n"


@pytest.mark.long
def test_fab_explains_itself_and_counts_the_coats(vsync: CommandLine) -> None:
    """The output says what must hold before it says that it did."""
    assert vsync("demo", "fab") == 0
    assert re.search(r"(?s)each must get exactly one.*6 wafers are shipped, each with one coat", vsync.out)
