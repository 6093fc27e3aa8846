"""Programs for the tests: the starter in Python, with changes."""

import sys
from pathlib import Path

import pytest

from vsync.conform.starters import write_starter


@pytest.fixture
def program(tmp_path, monkeypatch):
    """Return a function that writes the starter with some text replaced, and returns its command."""
    monkeypatch.chdir(tmp_path)
    starter = write_starter("python", tmp_path / "starter").read_text()

    def changed(*replacements):
        text = starter.replace("import json\n", "import json, os, random, subprocess, threading, time\n")
        for old, new in replacements:
            assert text.count(old) == 1, old
            text = text.replace(old, new)
        Path("node.py").write_text(text)
        return [sys.executable, "-S", "node.py"]

    return changed
