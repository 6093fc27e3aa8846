"""The generated parts of the pages are up to date, and the site builds without a warning."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

import vsync
from support.pages import DOCS, Page, manual
from vsync.errors import InputError
from vsync.learn.export import exported
from vsync.learn.lesson import lessons_in
from vsync_dev.manual.__main__ import outdated_pages, write_pages
from vsync_dev.manual.filling import PART, PARTS
from vsync_dev.renewal import RENEW


@pytest.mark.record
def test_the_generated_parts_are_up_to_date(monkeypatch: pytest.MonkeyPatch) -> None:
    """What a reader of the repository sees is what the source says."""
    monkeypatch.chdir(DOCS.parent)  # where an installed vsync looks for the tests
    outdated = [path.relative_to(DOCS.parent).as_posix() for path in outdated_pages(DOCS)]
    assert not outdated, RENEW


def test_each_part_is_shown_and_none_is_empty() -> None:
    """A function of `PARTS` that no page names would be dead code."""
    parts = [part for page in manual() for part in PART.finditer(page.text)]
    assert {part["words"].split()[0] for part in parts} == PARTS.keys()
    assert [part["words"] for part in parts if len(part[0]) < 100] == []


def test_writing_renews_the_parts_and_keeps_the_written_text(tmp_path: Path) -> None:
    table = "<!-- generated: {} -->\n| old |\n<!-- end -->\n"
    (page := tmp_path / "a.md").write_text(f"one\n{table.format('metrics')}two\n{table.format('settings')}three\n")
    assert [*outdated_pages(tmp_path)] == [page]
    write_pages(tmp_path)
    text = page.read_text()
    assert PART.sub("", text) == "one\ntwo\nthree\n"
    assert "| old |" not in text
    assert "| `address` |" in text
    assert outdated_pages(tmp_path) == {}


def test_a_part_without_an_end_is_refused(tmp_path: Path) -> None:
    """Otherwise the written text up to the end of the next part would be replaced."""
    text = "<!-- generated: settings -->\n\nmine\n\n<!-- generated: metrics -->\n<!-- end -->\n"
    (page := tmp_path / "a.md").write_text(text)
    with pytest.raises(InputError, match=r"a\.md: the part after `<!-- generated: settings -->` has no end"):
        write_pages(tmp_path)
    assert page.read_text() == text


def test_the_small_installation_prints_a_page_as_it_is_stored() -> None:
    """It has no solver, without which this page's table cannot be generated."""
    program = "import sys; sys.modules['z3'] = None; from vsync_dev.manual.__main__ import main; main()"
    command = [sys.executable, "-c", program, "concepts/verification.md"]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=True)
    assert done.stdout == Page(DOCS / "concepts/verification.md").text


def test_the_command_prints_a_page() -> None:
    """It refuses a path that is no page."""
    command = [sys.executable, "-m", "vsync_dev.manual"]
    done = subprocess.run([*command, "reference/settings.md"], capture_output=True, encoding="utf-8", check=True)
    assert done.stdout == Page(DOCS / "reference/settings.md").text
    done = subprocess.run([*command, "settings"], capture_output=True, encoding="utf-8", check=False)
    assert (done.returncode, "is not a page of the manual" in done.stderr) == (2, True)


def test_each_page_is_in_the_navigation() -> None:
    """The generator builds a page that is missing there without a warning."""
    navigation = (DOCS / "tooling/site.yml").read_text(encoding="utf-8").partition("\nnav:\n")[2]
    pages = {path.relative_to(DOCS).as_posix() for path in DOCS.rglob("*.md")}
    assert set(re.findall(r"\S+\.md", navigation)) == pages


def test_the_first_page_links_to_each_other_page() -> None:
    """Its table of tutorials is not generated."""
    linked = set(re.findall(r"\]\(([^)#]+\.md)\)", Page(DOCS / "index.md").text))
    assert linked == {path.relative_to(DOCS).as_posix() for path in DOCS.rglob("*.md")} - {"index.md"}


def test_former_addresses_lead_to_headings() -> None:
    """If you rename a heading, change `redirect_maps` too."""
    configuration = (DOCS / "tooling/site.yml").read_text(encoding="utf-8")
    targets = re.findall(r"\.md: (\S+)#(\S+)", configuration)
    assert targets
    assert [(name, anchor) for name, anchor in targets if anchor not in Page(DOCS / name).anchors] == []


@pytest.mark.long
def test_the_site_builds(tmp_path: Path) -> None:
    """It has all pages, lessons and the API, can be searched for the field's terms, and no page names
    another host.
    """
    command = [sys.executable, "-m", "vsync_dev.manual.site", "--folder", tmp_path]
    done = subprocess.run(command, cwd=DOCS.parent, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    site = tmp_path / "site"
    assert "recovery.html#5-force-a-recovery" in (site / "operations/lost-logs.html").read_text(encoding="utf-8")

    assert 'learn/index.html"' in (site / "index.html").read_text(encoding="utf-8")
    lessons = {path.name for path in (site / "learn").iterdir()}
    assert lessons == exported(lessons_in(), None).keys()
    assert '"manual": "../index.html"' in (site / "learn/course.js").read_text(encoding="utf-8")
    assert "viewer.js" in (site / "learn/index.html").read_text(encoding="utf-8")

    api = (site / "reference/api/nodes.html").read_text(encoding="utf-8")
    assert [name for name in (*vsync.__all__, "Node.join", "Group.abcast") if f'id="vsync.{name}"' not in api] == []
    assert 'href="api/nodes.html#vsync.Node"' in (site / "reference/api.html").read_text(encoding="utf-8")
    assert [path.name for path in (site / "reference").rglob("*.html") if path.stat().st_size > 500_000] == []

    assert "<td><code>address</code></td>" in (site / "reference/settings.html").read_text(encoding="utf-8")

    assert "<th>Specified by</th>" in (site / "concepts/verification.html").read_text(encoding="utf-8")

    index = json.loads((site / "search.json").read_text(encoding="utf-8"))
    text = " ".join(entry["text"] for entry in index["items"]).lower()
    terms = ("latency", "throughput", "backpressure", "split brain", "linearizable", "fencing", "timeout", "batch")
    assert [term for term in terms if term not in text] == []
    # The search wants every word of a query, knows no stems, and ranks a section higher if it begins with the word.
    sections = {entry["location"]: entry["text"] for entry in index["items"]}
    assert " my code " in sections["start/test-against-tla.html"]
    assert "Upgrading" in sections["operations/change-nodes.html#upgrade-vsync"]
    assert sections["index.html#install"].startswith("<p>Install ")
    assert [entry["location"] for entry in index["items"] if re.search(r"\bteacher\.", entry["location"])] == []

    external = re.compile(r'<(?:script|link|img)[^>]+(?:src|href)="(?:https?:)?//')
    assert [path.name for path in site.rglob("*.html") if external.search(path.read_text(encoding="utf-8"))] == []
