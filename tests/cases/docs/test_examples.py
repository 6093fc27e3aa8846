"""Every code block of the README and the manual runs, and gives the result that its page shows."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Callable
from pathlib import Path

import pytest

from support.lessons import ALL
from support.page_runner import markers_of, matches
from support.pages import Block, Example, Page, manual
from support.paths import ROOT
from vsync.learn.rules import Rule

NOT_RUN = {
    "docs/reference/models.md": 1,
    "docs/reference/trace-modules.md": 4,
    "README.md": 1,
    "docs/contributing/index.md": 4,
    "docs/guides/histories.md": 1,
    "docs/operations/deploy.md": 3,
    "docs/start/model-checking.md": 1,
}
"""How many blocks of each page cannot run in a test. Each of them gives its reason."""
TUTORIALS = [page for page in manual() if page.path.parent.name == "start"]
IN_GATE = (
    "README.md",
    "docs/index.md",
    "docs/concepts/",
    "docs/guides/groups",
    "docs/guides/isis-tools",
    "docs/guides/maps-and-queues",
    "docs/guides/sessions-and-locks",
    "docs/guides/tools",
    "docs/reference/daemon-protocol",
    "docs/reference/trace-format",
    "docs/start/check-a-log",
    "traces/",
)
"""The other pages are left to the long tier. They search, run TLC or start clusters, as the commands' own tests do."""


def with_markers(example: Example) -> object:
    tier = [] if example.name.startswith(IN_GATE) else [pytest.mark.long]
    return pytest.param(example, id=example.name, marks=[*markers_of(example), *tier])


@pytest.mark.parametrize("example", [with_markers(each) for page in manual() for each in page.examples])
def test_a_page_runs(example: Example, run: Callable[[Example], None]) -> None:
    """If the output of a command has changed, copy it from the error into the page."""
    run(example)


def rows_about_traces() -> dict[str, Example]:
    """Return the command of each row in the table of `traces/README.md`, by its folder."""
    text = (ROOT / "traces" / "README.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| `(\w+)` \|.*\| `(vsync .*)` \| (\d) \|$", text, re.MULTILINE)
    return {
        folder: Example(f"traces/{folder}", [Block(f"exit codes: {code}", "sh", "", line)])
        for folder, line, code in rows
    }


def test_each_folder_of_traces_has_a_row_with_a_command_for_it() -> None:
    rows = rows_about_traces()
    assert set(rows) == {path.name for path in (ROOT / "traces").glob("[!._]*") if path.is_dir()} | {"forbidden"}
    assert [folder for folder, row in rows.items() if f" traces/{folder}/" not in row.blocks[0].text] == []


@pytest.mark.long
@pytest.mark.parametrize("example", [with_markers(each) for each in rows_about_traces().values()])
def test_the_command_for_a_folder_of_traces_works(example: Example, run: Callable[[Example], None]) -> None:
    run(example)
    # An exit code of 2 could also mean that the file is missing.
    assert Path(re.search(r"traces/\S+", example.blocks[0].text)[0]).exists()


@pytest.mark.long
@pytest.mark.parametrize("example", [with_markers(each) for page in TUTORIALS for each in page.examples])
def test_a_tutorial_is_true_for_a_reader_who_repeats_each_step(
    example: Example, run: Callable[[Example], None]
) -> None:
    """Steps that start, stop or create something are left out. The two `init` commands refuse, and say why."""
    blocks = []
    for block in example.blocks:
        is_repeated = block.language in ("sh", "console") and not re.search(r" &\n|\b(kill|init) ", block.text)
        # The file that the first call writes is no solution yet.
        again = dataclasses.replace(block, comment="exit codes: 0 1") if "next time, grade it" in block.text else block
        blocks += [block, again] if is_repeated else [block]
    run(Example(example.name, blocks))


@pytest.mark.main
def test_pages_and_lessons_quote_the_present_rules() -> None:
    """Plain `pytest` runs no page, but it has to name a quotation that an edit has outdated."""
    for page in [*manual(), Page(ROOT / "tests" / "models" / "README.md")]:
        for block in page.blocks:
            if path := block.directives.get("excerpt"):
                assert block.text in (ROOT / path).read_text(encoding="utf-8"), f"{page} no longer quotes {path}"
    for step in (step for lesson in ALL for step in lesson.steps if "rule" in step.keys):
        Rule.of(step)  # it refuses a quoted line that the definition lacks


def test_no_tutorial_hides_who_does_what() -> None:
    """The text argues from the names and values in the output, so only times, steps and lines may vary."""
    for block in (block for page in TUTORIALS for block in page.blocks):
        assert "numbers vary" not in block.directives
        for masked in re.finditer(block.directives.get("varies", "$^"), block.text):
            assert re.fullmatch(r"[\d,. ]+(s|steps|│)|(line |input |jsonl:)\d+", masked[0])


def test_the_replay_tutorial_blames_the_node_and_the_lines_that_its_output_shows() -> None:
    """`test_a_page_runs` ties that output to a real run."""
    (tutorial,) = [page for page in TUTORIALS if page.path.stem == "replay"]
    output, prose = "".join(block.text for block in tutorial.blocks), " ".join(tutorial.prose.lower().split())
    [(second, first)] = re.findall(r'n(\d) delivers stock.put\("sold", 1\) from n(\d)', output)
    read, write = re.findall(rf"n{second} calls stock\..*\(shop.py:(\d+)\)", output)
    for claim in (
        f"node {second} started first",
        f"node {second} reads the count in line {read}, then waits for the lock, and writes in line {write}",
        f"node {first} sold a ticket, so node {second} wrote",
    ):
        assert claim in prose


def test_few_blocks_are_not_run() -> None:
    """Exempting a block is a decision that shows here."""
    counts = {str(page): sum(block.comment.startswith("not run") for block in page.blocks) for page in manual()}
    assert {name: count for name, count in counts.items() if count} == NOT_RUN


def test_tutorials_show_real_output() -> None:
    """They may leave out whole lines, but have no wildcard within one, and no directive in a command."""
    blocks = [block for page in TUTORIALS for block in page.blocks]
    lines = [line.strip() for block in blocks if block.language in ("sh", "console") for line in block.text.split("\n")]
    assert lines
    assert [line for line in lines if ("..." in line and line != "...") or "# exit code" in line] == []


def test_no_block_escapes_the_runner() -> None:
    """The runner would miss a fence that is indented, or has options other than a title."""
    assert [str(page) for page in manual() if re.search(r"```|~~~", page.prose)] == []


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("```python\nassert 1 == 2, 'wrong sum'\n```", "wrong sum"),
        ("```sh\nfalse\n```", "exits with 1"),
        ("<!-- exit codes: 1 -->\n```sh\ntrue\n```", "exits with 0"),
        ("<!-- exit codes: 0 1 -->\n```sh\ntrue\n```", "one exit code for each"),
        ("<!-- exit: 1 -->\n```sh\ntrue\n```", "unknown directive"),
        ("<!-- numbers vary -->\n```console\n$ echo 2 failed\n3 passed\n```", "prints"),
        ("```console\n$ echo one\ntwo\n```", "prints"),
        ("```json\n{}\n```", "not tested"),
        ('```python title="unused.py"\npass\n```', "no later block"),
        ("<!-- excerpt: README.md -->\n```python\nnot in there\n```", "lacks"),
        ('```diff title="cars.py"\n-not in there\n```\n\n```sh\ntrue\n```', "exactly one"),
    ],
)
def test_a_wrong_page_fails(text: str, error: str, run: Callable[[Example], None], tmp_path: Path) -> None:
    """Each kind of block can fail, and a block of an unknown kind does."""
    (path := tmp_path / "wrong.md").write_text(text + "\n", encoding="utf-8")
    with pytest.raises(AssertionError, match=error):
        run(*Page(path).examples)


@pytest.mark.parametrize("block", ["sh\necho trouble >&2", "python\nimport logging\nlogging.warning('trouble')"])
def test_a_tutorial_fails_if_a_success_warns(block: str, run: Callable[[Example], None], tmp_path: Path) -> None:
    (path := tmp_path / "warns.md").write_text(f"```{block}\n```\n", encoding="utf-8")
    with pytest.raises(AssertionError, match="succeeds, but warns"):
        run(Example("docs/start/warns.md", Page(path).blocks))


def test_output_is_compared_whole() -> None:
    """Only `...` leaves something out."""
    assert matches("a ... d", "a b\nc d")
    assert not matches("a ... c", "a b\nc d")
    assert not matches("", "a")


def test_only_durations_and_what_is_declared_may_vary() -> None:
    """What varies must still be there, and have the same form."""
    assert matches("2 passed in 0.5s", "2 passed in 61.25s (0:01:01)")
    assert not matches("2 passed in 0.5s", "3 passed in 0.5s")
    assert matches("led by p1", "led by p2", r"p\d")
    assert not matches("led by p1", "led by nobody", r"p\d")
