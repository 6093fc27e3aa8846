"""Traces and modules are found by one walk, which follows links and skips no folder in silence."""

import errno
import os
from pathlib import Path

import pytest

from vsync.check import check_file
from vsync.check.many_files import open_files
from vsync.errors import InputError
from vsync.files.folders import files_below
from vsync.files.locate import module_folders


def _create(top: Path, *names: str) -> None:
    for name in names:
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).touch()


def _deny(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    """Make the folders of this name unreadable, which `chmod` cannot do for root."""
    scandir = os.scandir

    def denying(path: str) -> object:
        if isinstance(path, str) and Path(path).name == name:
            raise PermissionError(errno.EACCES, "Permission denied", path)
        return scandir(path)

    monkeypatch.setattr(os, "scandir", denying)


def test_links_are_followed_and_each_folder_is_listed_once(tmp_path: Path) -> None:
    """A folder keeps its own name, and a link upwards does not bring in what lies beside the named folder."""
    _create(tmp_path, "my/own/A.tla", "shared/B.tla", "beside/C.tla")
    for link, target in {"alias": "own", "linked": "../shared", "up": "..", "own/loop": ".."}.items():
        (tmp_path / "my" / link).symlink_to(target)
    top = tmp_path / "my"
    assert files_below(top, "*.tla") == [top / "linked/B.tla", top / "own/A.tla"]


def test_modules_are_also_found_through_a_link_upwards(tmp_path: Path) -> None:
    """That is how models in a folder of their own get at the modules above it."""
    _create(tmp_path, "Shared.tla", "more/B.tla", "my/A.tla")
    top = tmp_path / "my"
    (top / "lib").symlink_to("..")
    assert module_folders(top) == (top, top / "lib", top / "lib/more")


def test_hidden_files_are_listed_only_on_request(tmp_path: Path) -> None:
    """Only the names below the named folder count as hidden."""
    top = tmp_path / ".work"
    _create(top, "A.tla", "A.cfg", "._A.tla", ".old/B.tla")
    assert files_below(top, "*.tla") == [top / "A.tla"]
    assert files_below(top, "*.tla", hidden=True) == [top / "._A.tla", top / ".old/B.tla", top / "A.tla"]
    assert files_below(top / "missing") == files_below(top / "A.tla") == []


def test_an_unreadable_folder_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the rest would hold, whatever that folder has."""
    _create(tmp_path, "first/t.jsonl", "second/t.jsonl")
    _deny(monkeypatch, "second")
    for search in (check_file, module_folders):
        with pytest.raises(InputError, match="second: cannot read this folder: Permission denied"):
            search(tmp_path)


@pytest.mark.parametrize("pattern", ["**/*.jsonl", "**", "*/t*", "*/**/*.jsonl"])
def test_a_pattern_skips_no_unreadable_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, pattern: str) -> None:
    """It may have matches. A folder in which the pattern does not look is of no concern."""
    _create(tmp_path, "first/t.jsonl", "second/t.jsonl")
    _deny(monkeypatch, "second")
    with pytest.raises(InputError, match="second: cannot read this folder"), open_files([f"{tmp_path}/{pattern}"]):
        pass
    with open_files([f"{tmp_path}/f*/{Path(pattern).name}"]) as files:
        assert len(files) == 1


def test_the_top_of_a_volume_can_be_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only root can read its `lost+found`, and for root it is a folder like any other."""
    _create(tmp_path, "t.jsonl", "lost+found/1")
    assert tmp_path / "lost+found/1" in files_below(tmp_path)
    _deny(monkeypatch, "lost+found")
    assert files_below(tmp_path) == [tmp_path / "t.jsonl"]
