"""The generated parts of the pages are up to date, and the site builds without a warning."""

from __future__ import annotations

import json
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

import vsync
from support.pages import DOCS, manual

pytestmark = pytest.mark.slow


def test_generated_parts_are_up_to_date() -> None:
    """If not, run `python docs/tooling/generate.py`."""
    updated = runpy.run_path(str(DOCS / "tooling" / "generate.py"))["updated"]
    stale = [str(page) for page in manual() if updated(page.text) != page.text]
    assert stale == [], "run: python docs/tooling/generate.py"


def test_the_site_builds(tmp_path: Path) -> None:
    """It has all pages and the API, can be searched for the field's terms, and loads nothing from other hosts."""
    command = [sys.executable, "-m", "mkdocs", "build", "--strict", "-f", DOCS / "tooling/mkdocs.yml", "-d", tmp_path]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stderr

    api = (tmp_path / "reference/api/nodes.html").read_text(encoding="utf-8")
    assert [name for name in (*vsync.__all__, "Node.join", "Group.abcast") if f'id="vsync.{name}"' not in api] == []

    index = json.loads((tmp_path / "search/search_index.json").read_text(encoding="utf-8"))
    text = " ".join(entry["text"] for entry in index["docs"]).lower()
    terms = ("latency", "throughput", "backpressure", "split brain", "linearizable", "fencing", "timeout", "batch")
    assert [term for term in terms if term not in text] == []

    external = re.compile(r'<(?:script|link|img)[^>]+(?:src|href)="(?:https?:)?//')
    assert [path.name for path in tmp_path.rglob("*.html") if external.search(path.read_text(encoding="utf-8"))] == []
