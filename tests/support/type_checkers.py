"""Runs mypy and pyright on programs that use vsync, as a user would."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import vsync

SOURCE = Path(vsync.__file__).parents[1]

Errors = dict[tuple[str, int], str]
"""The messages of a type checker, by file name and line number."""


def mypy_errors(folder: Path) -> Errors:
    """Check the Python files in a folder with `mypy --strict`."""
    output = _run(folder, "mypy", "--strict", "--cache-dir", os.devnull)
    return {(name, int(line)): text for name, line, text in re.findall(r"(?m)^(\S+):(\d+): error: (.*)", output)}


def pyright_errors(folder: Path) -> Errors:
    """Check the Python files in a folder with pyright."""
    (folder / "pyrightconfig.json").write_text(json.dumps({"extraPaths": [str(SOURCE)]}))
    found = json.loads(_run(folder, "pyright", "--outputjson", "--pythonpath", sys.executable))["generalDiagnostics"]
    return {(Path(each["file"]).name, each["range"]["start"]["line"] + 1): each["message"] for each in found}


def surprises(folder: Path, errors: Errors) -> dict[str, str]:
    """Return the lines that end with `# error` but were not reported, and those that were reported but do not."""
    lines = {
        (file.name, number): line
        for file in folder.glob("*.py")
        for number, line in enumerate(file.read_text(encoding="utf-8").splitlines(), 1)
    }
    marked = {place for place, line in lines.items() if line.endswith("# error")}
    return {lines.get(place, str(place)): errors.get(place, "not reported") for place in marked ^ errors.keys()}


def _run(folder: Path, *arguments: str) -> str:
    command = [sys.executable, "-m", *arguments, *sorted(file.name for file in folder.glob("*.py"))]
    environment = os.environ | {"PYTHONPATH": str(SOURCE)}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode in (0, 1), done.stdout + done.stderr
    return done.stdout
