import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from support.page_runner import PageRunner, Shell
from support.pages import Example


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[Example], None]]:
    """A function that runs a page in an empty folder. Afterwards, the page's processes and modules are gone."""
    (folder := tmp_path / "page").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.syspath_prepend(folder)
    shell = Shell(folder, tmp_path / "transcript")
    yield lambda example: PageRunner(example, shell).run()
    shell.close()
    for path in folder.glob("*.py"):
        sys.modules.pop(path.stem, None)
