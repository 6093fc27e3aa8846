"""Earlier releases, from the history of this clone."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.paths import ROOT


def release_commits() -> dict[str, str]:
    """Return the commit of each release, the oldest first."""
    _heading, *lines = Path(__file__).with_name("release_commits.txt").read_text(encoding="utf-8").splitlines()
    return dict(line.split() for line in lines)


def _commit(release: str) -> str:
    commits = release_commits()
    assert release in commits, f"unknown release {release}: name one of {', '.join(commits)}"
    return commits[release]


def _git(*arguments: str) -> bytes:
    result = shutil.which("git") and subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True)
    if not result or result.returncode:
        pytest.skip("needs git, and a clone with the history")
    return result.stdout


def unpack(folder: Path, commit: str, *paths: str) -> Path:
    """Put these files and folders of a commit into a folder, and return it. Skip without history."""
    subprocess.run(["tar", "-x", "-C", folder], input=_git("archive", commit, *paths), check=True)
    return folder


def spec_of_previous_release(folder: Path, release: str) -> Path:
    """Unpack the specification of a release into a folder, and return its directory. Skip without history."""
    return unpack(folder, _commit(release), "spec") / "spec"


def command_of_previous_release(folder: Path, script: str, release: str = "") -> list[str]:
    """Unpack a release, by default the last, and return the command that runs a script on it. Skip without history."""
    release = release or list(release_commits())[-1]
    subprocess.run(["tar", "-x", "-C", folder], input=_git("archive", _commit(release), "src"), check=True)
    start = f"import runpy, sys; sys.path.insert(0, {str(folder / 'src')!r}); "
    return [sys.executable, "-u", "-c", start + f"runpy.run_path({script!r}, run_name='__main__')"]
