"""The pages are correct: their links, their commands, and the results of their examples.

Blocks of code are told apart by their language: `python` is run, `sh` is parsed by the command that it names, and
what follows a line `$ vsync ...` is what the command prints.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest
from hypothesis import settings

from support.paths import ROOT
from vsync.check.checker import check_file
from vsync.check.properties import GUARANTEES
from vsync.cli import main
from vsync.cli.commands import BEFORE_DEV, DEV, EVERYDAY, module_of
from vsync.cli.running import parser_of
from vsync.dev.nodes.premises import VIEW_SECONDS
from vsync.dev.nodes.progress import PROGRESS
from vsync.testing import ReplicasDiffer, SimulatedGroup

FOLDERS = ("docs", "spec", "src", "tests", "traces")
PAGES = sorted([*ROOT.glob("*.md"), *(page for folder in FOLDERS for page in (ROOT / folder).rglob("*.md"))])

each_page = pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))


def text_of(name: str) -> str:
    return (ROOT / name).read_text(encoding="utf-8")


def blocks(text: str, language: str) -> list[str]:
    """The code blocks of a page in a language."""
    found = re.findall(r"^```(\w*)\n(.*?)^```$", text, re.DOTALL | re.MULTILINE)
    return [block for its_language, block in found if its_language == language]


def anchors(page: Path) -> set[str]:
    """The possible targets of links in a page: its headings, as GitHub names them, and explicit anchors."""
    text = re.sub(r"^```.*?^```$", "", page.read_text(encoding="utf-8"), flags=re.DOTALL | re.MULTILINE)
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    made = {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}
    return made | set(re.findall(r'<a id="([^"]+)">', text))


@each_page
def test_links_lead_somewhere(page: Path) -> None:
    """Each link in a page leads to an existing file and heading."""
    text = re.sub(r"^```.*?^```$", "", page.read_text(encoding="utf-8"), flags=re.DOTALL | re.MULTILINE)
    for link in re.findall(r"\]\(([^)\s]+)\)", text):
        if link.startswith(("http:", "https:")):
            continue
        path, _, anchor = link.partition("#")
        target = (page.parent / path).resolve() if path else page
        assert target.exists(), link
        assert not anchor or anchor in anchors(target), link


def commands(text: str) -> Iterator[tuple[list[str], bool]]:
    """The commands in a page: each with its arguments, and whether it is complete."""
    for block in blocks(text, "sh"):
        for line in block.replace("\\\n", " ").splitlines():
            for part in re.split(r"&&|[|;]", line.partition(" #")[0]):
                words = shlex.split(part)
                if words[:1] == ["vsync"]:
                    yield words[1:], True
    for code in re.findall(r"`vsync ([^`]+)`", re.sub(r"^```.*?^```$", "", text, flags=re.DOTALL | re.MULTILINE)):
        yield shlex.split(code), False


@each_page
def test_commands_exist(page: Path) -> None:
    """Each command in a page exists, with its options; those in code blocks can be typed as they are."""
    for words, complete in commands(page.read_text(encoding="utf-8")):
        name, *arguments = words[1:] if words[0] == "dev" and len(words) > 1 else words
        if name in ("dev", "completion") or name.startswith("-"):
            continue
        assert name in (DEV if words[0] == "dev" else {*EVERYDAY, *BEFORE_DEV}), words
        parser = parser_of(name, import_module(module_of(name)))
        if complete:
            parser.parse_args(arguments)
        known = {flag for action in parser._actions for flag in action.option_strings}
        assert {word for word in arguments if word.startswith("-") and word != "-"} <= known, words


@each_page
def test_commands_print_what_the_page_says(
    page: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The output below a command is what it prints at 80 columns. If not, copy the new output into the page."""
    monkeypatch.chdir(ROOT)
    monkeypatch.setenv("COLUMNS", "80")
    for block in blocks(page.read_text(encoding="utf-8"), ""):
        if block.startswith("$ vsync "):
            command, _, printed = block.partition("\n")
            main(shlex.split(command)[2:])
            assert capsys.readouterr().out.rstrip() == printed.rstrip(), command


def run_blocks(name: str) -> Iterator[dict[str, Any]]:
    """Runs the Python blocks of a page in order; yields after each one the names defined so far."""
    names: dict[str, Any] = {}
    for number, block in enumerate(blocks(text_of(name), "python"), start=1):
        exec(compile(block, f"{name}, block {number}", "exec"), names)
        yield names


@pytest.fixture
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty directory to work in."""
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_the_page_on_testing(elsewhere: Path) -> None:
    """The examples run; the first test fails with the error on the page, and the others pass."""
    *_, names = run_blocks("src/vsync/testing/README.md")
    assert check_file(elsewhere / "story.jsonl").accepted
    machine, chosen = names["CounterMachine"], names["TestCounter"].settings
    with pytest.raises(ReplicasDiffer):
        machine.search(settings(chosen, derandomize=True, database=None))
    names["test_two_additions"](SimulatedGroup)
    names["test_additions_commute"]()


def test_the_page_on_traces(elsewhere: Path) -> None:
    """The recorder on the page writes a valid trace, which can be judged as the page says."""
    page = run_blocks("traces/README.md")
    next(page)["alpha"].log.close()
    assert main(["check", "--merge", "logs/", "-o", str(elsewhere / "run.jsonl")]) == 0
    *_, names = page
    assert names["judgement"].counts.events == 3


DOCS = [f"docs/{topic}.md" for topic in ("consistency", "partitions", "recovery", "state")]


@pytest.mark.parametrize("name", ["README.md", "src/vsync/sim/README.md", "src/vsync/node/README.md", *DOCS])
def test_the_python_of_other_pages(name: str, elsewhere: Path) -> None:
    """The Python examples run, and their assertions hold."""
    assert [*run_blocks(name)]


def test_the_table_of_guarantees_is_that_of_the_judge() -> None:
    """traces/README.md has each guarantee with its rule and the events that it needs."""
    rows = re.findall(r"^\| (\w+) \| ([^|]+) \| ([^|]*) \| [^|]+ \|$", text_of("traces/README.md"), re.MULTILINE)
    rules = {name: " ".join((g.__doc__ or "").partition("\n\n")[0].split()) for name, g in GUARANTEES.items()}
    assert [row for row in rows if row[0] in GUARANTEES] == [
        (name, rules[name], ", ".join(guarantee.needs)) for name, guarantee in GUARANTEES.items()
    ]


def test_the_table_of_progress_is_that_of_the_judge() -> None:
    """traces/PROGRESS.md has each guarantee of progress with its rule and its condition."""
    page = text_of("traces/PROGRESS.md")
    rows = [f"| {name} | {promise.says} | {promise.holds_if} |" for name, promise in PROGRESS.items()]
    assert "\n".join(rows) in page
    assert f"**Time for a new view** is {VIEW_SECONDS} seconds" in page


def test_the_story_of_the_manual_holds(tmp_path: Path) -> None:
    """The example in traces/scenarios/README.md can be played, and holds."""
    (story,) = (block for block in blocks(text_of("traces/scenarios/README.md"), "") if "\n---\n" in block)
    path = tmp_path / "example.story"
    path.write_text(story, encoding="utf-8")
    assert main(["scenario", str(path)]) == 0


def test_the_picture_is_that_of_the_trace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The picture in the pages is what `vsync show` draws. If not, draw it again."""
    folder = ROOT / "traces" / "good" / "service"
    monkeypatch.chdir(folder)
    assert main(["show", "virtual_synchrony.jsonl", "-o", str(tmp_path / "again.svg")]) == 0
    assert (tmp_path / "again.svg").read_bytes() == (folder / "virtual_synchrony.svg").read_bytes()
