"""Every code block of the README and the manual runs, and gives the result that its page shows."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from support.page_runner import PageRunner, Shell, matches
from support.pages import Page, manual

NOT_RUN = {
    "README.md": 1,
    "docs/contributing/benchmarks.md": 1,
    "docs/contributing/index.md": 1,
    "docs/guides/conformance.md": 1,
}
"""How many blocks of each page cannot run in a test. Each of them gives its reason."""


def with_markers(page: Page) -> object:
    code = "".join(block.text for block in page.blocks if not block.comment)
    markers = [pytest.mark.slow]
    if re.search(r"vsync models|--spec\b", code):
        markers.append(pytest.mark.java)
    if re.search(r"127\.0\.0\.1|vsync (demo|learn)", code):
        markers.append(pytest.mark.sockets)
    return pytest.param(page, id=str(page), marks=markers)


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[Page], None]]:
    """A function that runs a page in an empty folder. Afterwards, the page's processes and modules are gone."""
    (folder := tmp_path / "page").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.syspath_prepend(folder)
    shell = Shell(folder, tmp_path / "transcript")
    yield lambda page: PageRunner(page, shell).run()
    shell.close()
    for path in folder.glob("*.py"):
        sys.modules.pop(path.stem, None)


@pytest.mark.parametrize("page", [with_markers(page) for page in manual() if page.blocks])
def test_a_page_runs(page: Page, run: Callable[[Page], None]) -> None:
    """If the output of a command has changed, copy it from the error into the page."""
    run(page)


def test_few_blocks_are_not_run() -> None:
    """Exempting a block is a decision that shows here."""
    counts = {str(page): sum(block.comment.startswith("not run") for block in page.blocks) for page in manual()}
    assert {name: count for name, count in counts.items() if count} == NOT_RUN


def test_no_block_escapes_the_runner() -> None:
    """The runner would miss a fence that is indented, or has options other than a title."""
    assert [str(page) for page in manual() if re.search(r"```|~~~", page.prose)] == []


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("```python\nassert 1 == 2, 'wrong sum'\n```", "wrong sum"),
        ("```sh\nfalse\n```", "exits with 1"),
        ("```sh\ntrue  # exit code 1\n```", "exits with 0"),
        ("```console\n$ echo one\ntwo\n```", "prints"),
        ("```json\n{}\n```", "not tested"),
        ('```python title="unused.py"\npass\n```', "no later block"),
        ("<!-- excerpt: README.md -->\n```python\nnot in there\n```", "lacks"),
        ('```diff title="cars.py"\n-not in there\n```\n\n```sh\ntrue\n```', "exactly one"),
    ],
)
def test_a_wrong_page_fails(text: str, error: str, run: Callable[[Page], None], tmp_path: Path) -> None:
    """Each kind of block can fail, and a block of an unknown kind does."""
    (path := tmp_path / "wrong.md").write_text(text + "\n", encoding="utf-8")
    with pytest.raises(AssertionError, match=error):
        run(Page(path))


def test_output_is_compared_whole() -> None:
    """Only `...` leaves something out."""
    assert matches("a ... d", "a b\nc d")
    assert not matches("a ... c", "a b\nc d")
    assert not matches("", "a")
