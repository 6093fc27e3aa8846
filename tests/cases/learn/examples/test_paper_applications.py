"""The two applications of the paper, twenty questions and the factory, as users start them."""

from __future__ import annotations

import io
import json
import re
import subprocess
import sys
import urllib.request

import pytest

from support.effort import one_in
from vsync.cli import main
from vsync.files.locate import examples_directory


@pytest.mark.parametrize(("question", "answers"), one_in(2, [
    ("*price >9000", "no, sometimes, sometimes, sometimes, yes"),
    ("*color =red", "sometimes, no, no, no, no"),
    ("*make =Ford", "no, sometimes, no, no, sometimes"),
    ("price >9000", "sometimes"),
]))  # fmt: skip
def test_twenty_questions_answers_as_in_the_paper(question: str, answers: str, capsys) -> None:
    """The replies are in the order of the ranks."""
    assert main(["demo", "twenty", "--step", "2", "--ask", question, "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["answers"] == answers.split(", ")


def test_the_game_ends_after_twenty_questions(capsys, monkeypatch) -> None:
    """A wrong question does not count."""
    monkeypatch.setattr("sys.stdin", io.StringIO("colour =red\n" + "price >1\n" * 21))
    assert main(["demo", "twenty", "--step", "1"]) == 0
    assert re.search(r"(?s)'colour'.*\n20. yes Now guess.\nNo: ", capsys.readouterr().out)
    assert main(["demo", "twenty", "--ask", "colour =red"]) == main(["demo", "fab", "--step", "1"]) == 2


def test_twenty_questions_is_shorter_than_the_paper_s() -> None:
    """That has 450 lines for steps 1 to 5, and 150 for the front end."""
    lines = {path.stem: len(path.read_text().splitlines()) for path in (examples_directory() / "twenty").glob("*.py")}
    assert lines["relation"] + sum(lines[f"step{k}"] for k in range(1, 6)) <= 450
    assert lines["front_end"] <= 150


@pytest.mark.long
@pytest.mark.sockets
def test_the_page_of_the_floor_is_live() -> None:
    """Real processes ship the wafers, and the page comes to show that."""
    code = "from vsync.cli import main\nfrom vsync.cli.start import demo_applications as d\nd.MOTION_SECONDS = 0.1\n"
    code += "exit(main(['demo', 'fab', '--live']))"
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with subprocess.Popen([sys.executable, "-uc", code], stdout=subprocess.PIPE, text=True) as demo:
        address = next(word for line in demo.stdout for word in line.split() if word.startswith("http://"))
        while b'id="done"' not in (page := direct.open(address, timeout=30).read()):
            pass
        assert b"<td><td><td><td>wafer 1" in page
        assert "6 wafers are shipped" in demo.stdout.read()
    assert demo.returncode == 0
