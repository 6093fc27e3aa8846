"""Earlier releases, from the history of this clone."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.paths import ROOT


def command_of_previous_release(folder: Path, script: str, release: str = "a663a14") -> list[str]:
    """Unpack a release into a folder, and return the command that runs a script on it. Skip without history."""
    command = ["git", "archive", release, "src"]
    archive = shutil.which("git") and subprocess.run(command, cwd=ROOT, capture_output=True)
    if not archive or archive.returncode:
        pytest.skip("needs git, and a clone with the history")
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
    start = f"import runpy, sys; sys.path.insert(0, {str(folder / 'src')!r}); "
    return [sys.executable, "-u", "-c", start + f"runpy.run_path({script!r}, run_name='__main__')"]
