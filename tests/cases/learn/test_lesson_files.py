"""A teacher's files: errors in lessons, copies and slides."""

from pathlib import Path
from xml.etree import ElementTree

import pytest

from vsync.learn.lesson import LESSONS, Lesson
from vsync.learn.pages import steps_of, written_run
from vsync.learn.pictures import mechanism_of
from vsync.learn.run import FIRST_LINE, Setting


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(("correct", "wrong"), [
    ("do: arrive A>B", "do: arrive B>A"), ("> minutes", "> minuets"), ("lab: Virtual", "lab: Real"),
    ("protocol: forwards_nothing", "protocol: none"), ("choices: B, C", "choices: A, B"), ("who lacks", "who wants"),
    ("Flush!Forward", "Flush!Backward"), ("allow: crash", "allow: fire"), ("send: A multicasts", "send: A says"),
    ("value: stock 5", "value: stock five"), ("controls: undo", "controls: redo"), ("controls: undo", "look: up"),
])  # fmt: skip
@pytest.mark.parametrize("newline", ["\n", "\r"])
def test_a_wrong_lesson_is_refused_with_its_line(vsync, correct, wrong, newline):
    text = (LESSONS / "01-groups" / "lesson.md").read_text(encoding="utf-8")
    Path("lesson.md").write_text(text.replace(correct, wrong, 1), encoding="utf-8", newline=newline)
    assert vsync("learn", "--lessons", ".", "--check") == 2
    assert f"lesson.md: line {len(text[: text.index(correct) + 1].splitlines())}: " in vsync.err


def test_a_teacher_copies_and_changes_the_lessons(vsync):
    """A changed copy is not overwritten."""
    assert vsync("learn", "--copy", "course") == 0
    assert "](../" not in Path("course/README.md").read_text(encoding="utf-8")  # the manual is not beside it
    Path("course/03-fifo/teacher.md").write_text("# Mine\n> win: settle\n")
    assert vsync("learn", "--copy", "course") == 2
    assert vsync("learn", "--lessons", "course/03-fifo", "--check") == 1
    assert vsync("learn", "--lessons", "course/03-fifo", "--slides", "slides") == 0
    assert len([*map(ElementTree.parse, Path("slides").iterdir())]) > 3
    assert vsync("learn", "--export", "other", "--pyodide", "course") == 2
    assert not Path("other").exists()


def test_the_check_prints_the_answers(vsync):
    """So an author sees that A, which has crashed, is right too."""
    question = "> ask: Who delivers it?\n> choices: C, B, A\n> fact: who delivers x\n> why: So.\n"
    Path("lesson.md").write_text(f"# Title\n## Step\n> do: A multicasts x, arrive A>B, crash A\n{question}")
    assert vsync("learn", "--lessons", ".", "--check") == 0
    assert "Who delivers it? Answer: B, A." in vsync.out


@pytest.mark.parametrize(("lost", "explained"), [("lose B>A, lose B>C", "B"), ("lose B>C", "ABC")])
def test_a_final_number_explains_a_delivery_only_where_it_is_known(lost, explained):
    """If one survivor has the number, the flush brings it to the other."""
    moves = f"B abcasts x, arrive B>A, arrive B>C, arrive A>B, arrive C>B, crash B, {lost}, settle"
    run, _ = written_run(Setting(shows=("packets",)), "right", [("", move) for move in moves.split(", ")])
    lines = [line for line, details in mechanism_of(run).details.items() if details == ("number 2",)]
    assert "".join(sorted(run.events[line - FIRST_LINE]["process"] for line in lines)) == explained


def test_stars_in_code_make_nothing_bold():
    Path("lesson.md").write_text("# Title\n## Step\n`2**n` is **below `3**n`**\n")
    prose = steps_of(Lesson.of(Path()))[0]["prose"]
    assert prose == "<p><code>2**n</code> is <strong>below <code>3**n</code></strong></p>\n"


def test_html_links_and_backslashes_in_prose_stay_text():
    """A lesson may come from anybody, and may quote TLA+."""
    Path("lesson.md").write_text("# Title\n## Step\n<i onclick=x>[a](b)</i> p \\/ q\n")
    prose = steps_of(Lesson.of(Path()))[0]["prose"]
    assert prose == "<p>&lt;i onclick=x&gt;[a](b)&lt;/i&gt; p \\/ q</p>\n"


def test_the_text_of_a_message_may_have_the_sign_of_a_link(vsync, tmp_path):
    (tmp_path / "lesson.md").write_text("# Title\n## Step\n> do: A multicasts x->1, arrive A>B, B writes x->2\n")
    assert vsync("learn", "--lessons", tmp_path, "--check") == 0
