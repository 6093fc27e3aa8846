"""Keeps the generated sample traces of a checkout up to date.

`traces/forbidden` and the recorded part of `traces/good` follow from the code, so they are not in git. The command
`vsync dev recorded --write` makes them. The build, the test session and `vsync examples` run it through this module. A
wheel contains the finished files.
"""

from __future__ import annotations

import hashlib
import json
import os
import sys
from pathlib import Path
from typing import Final

from vsync.errors import EngineError
from vsync.files.locate import PACKAGE, source_files, traces_directory

MANIFEST: Final = ".generated.json"
"""The file in `traces/` that lists the generated traces, with a digest of the code that made them."""
UNRELATED: Final = frozenset({"blocking", "check", "cli", "conform", "learn", "node", "testing", "tools"})
"""The packages whose code has no effect on the generated traces."""


def update_generated_traces() -> Path:
    """Generate the sample traces of a checkout if they are missing or out of date. Do nothing in an installed wheel.

    Returns:
        The directory of the traces.

    Raises:
        EngineError: If the traces cannot be generated.
    """
    directory = traces_directory()
    if directory.is_relative_to(PACKAGE):
        return directory
    digest = _digest_of_sources()
    old_digest, old_files = _read_manifest(directory / MANIFEST)
    if digest != old_digest or not all((directory / name).is_file() for name in old_files):
        files = _generate()
        for name in set(old_files) - set(files):
            (directory / name).unlink(missing_ok=True)
        (directory / MANIFEST).write_text(json.dumps({"digest": digest, "files": files}), encoding="utf-8")
    return directory


def _digest_of_sources() -> str:
    digest = hashlib.sha256()
    for name, path in source_files().items():
        if name.split("/")[1] not in UNRELATED:
            digest.update(path.read_bytes())
    return digest.hexdigest()


def _read_manifest(path: Path) -> tuple[str, list[str]]:
    try:
        manifest = json.loads(path.read_bytes())
        return manifest["digest"], manifest["files"]
    except (OSError, ValueError, KeyError):
        return "", []


def _generate() -> list[str]:
    """Write the traces, and return their paths inside `traces/`."""
    import subprocess  # a browser has none, and imports this package

    search_path = os.pathsep.join(filter(None, [str(PACKAGE.parent), os.environ.get("PYTHONPATH")]))
    done = subprocess.run(
        [sys.executable, "-P", "-m", "vsync", "dev", "recorded", "--write", "--json"],
        env=os.environ | {"PYTHONPATH": search_path},
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    if done.returncode:
        reason = (done.stderr or done.stdout).strip()
        raise EngineError(f"cannot generate the sample traces; `vsync dev recorded --write` failed: {reason}")
    return [entry["trace"] for entry in json.loads(done.stdout)["traces"]]
