"""`vsync scenario`: its summary of one scenario and of many."""

from pathlib import Path

from support.command_line import ROWS, Spoken, rows, unwrapped


def test_a_story_is_told_on_a_screen(screen: Spoken) -> None:
    """The answer tells what happens and what processes see, in the order of each process."""
    assert screen("scenario", "flush/join_during_a_flush") == 0
    assert rows(screen.out) <= ROWS
    told = [line.strip() for line in screen.out.splitlines()]
    places = [
        told.index(line)
        for line in (
            "3.1 crashes",
            "1.1.1 delivers m1",
            "2.1.1 joins g",
            "1.1.1 and 2.1.1 install view 4 [1.1.1, 2.1.1] of g",
            "1.1.1 and 2.1.1 deliver m2",
        )
    ]
    assert places == sorted(places)


def test_many_stories_are_answered_on_a_screen(screen: Spoken, tmp_path: Path) -> None:
    """The answer says how many stories hold, and names the others with the reasons."""
    mine = tmp_path / "mine.story"
    steps = "the system begins with 1.1\n1.1.1 starts\n1.1.1 creates g\nexpect 1.1.1 delivers m1\n"
    mine.write_text(f"Mine\n\nNothing is delivered.\n\nSource: none\n\n---\n{steps}")
    assert screen("scenario", "flush", mine) == 1
    assert rows(screen.out) <= ROWS
    assert screen.out.startswith("5 stories: 4 hold, 1 does not")
    assert "1.1.1 has delivered nothing" in unwrapped(screen.out)
