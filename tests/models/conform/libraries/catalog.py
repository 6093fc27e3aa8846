"""Reads the table of real bugs, and installs each library from its registry into a scratch folder."""

import os
import shutil
import subprocess
import sys
import tomllib
from functools import cache
from pathlib import Path

import attrs
import msgspec

from vsync.conform import Scenario, Settings

SOURCE = Path(__file__).parent
SETTINGS = Settings(level="log")

_ADAPTERS = {
    "pysyncobj": "pysyncobj_node.py",
    "consensual": "consensual_node.py",
    "@markwylde/liferaft": "liferaft_node.js",
    "etcd": "etcd_node.go",
}

# These releases of etcd are older than Go's modules, so they name no versions of what they import.
_GO_MOD = """module libraries

go 1.26

require (
    github.com/coreos/etcd v{release}+incompatible
    github.com/gogo/protobuf v1.1.1
    github.com/golang/protobuf v1.2.0
    golang.org/x/net v0.65.0
)
"""


class NotInstalled(Exception):
    """A library could not be fetched or built."""


@attrs.frozen(kw_only=True)
class Bug:
    """A bug in a release of a library. README.md describes the fields."""

    library: str
    release: str
    breaks: str
    run: dict[str, object]
    arguments: list[str] = attrs.field(factory=list)
    fixed_in: str = ""
    script: str = ""

    @property
    def scenario(self) -> Scenario:
        return msgspec.convert(self.run, Scenario)

    def adapter(self, folder: Path, release: str = "") -> list[str]:
        """Return the command of the adapter, with the faulty release or another."""
        return [*_command(folder, self.library, release or self.release, _ADAPTERS[self.library]), *self.arguments]

    def is_shown_by_script(self, folder: Path) -> bool:
        """Run the script that needs no vsync."""
        ended = subprocess.run(_command(folder, self.library, self.release, self.script), capture_output=True)
        return ended.returncode == 1 and not ended.stderr  # an exception gives that code, too


BUGS = {name: Bug(**fields) for name, fields in tomllib.loads((SOURCE / "bugs.toml").read_text()).items()}


@cache
def _command(folder: Path, library: str, release: str, source: str) -> list[str]:
    """Return the command that runs one of our source files with a release of a library."""
    target = _installed(folder, library, release)
    if source.endswith(".py"):
        return ["env", f"PYTHONPATH={target}", sys.executable, str(SOURCE / source)]
    if source.endswith(".js"):
        return ["env", f"NODE_PATH={target / 'node_modules'}", "node", str(SOURCE / source)]
    shutil.copy(SOURCE / source, target)
    _run(target, "go", "build", "-mod=mod", "-buildvcs=false", "-ldflags=-s -w", source)
    return [str(target / Path(source).stem)]


@cache
def _installed(folder: Path, library: str, release: str) -> Path:
    target = folder / f"{Path(library).name}-{release}"
    target.mkdir(exist_ok=True)
    if _ADAPTERS[library].endswith(".py"):
        pip = [sys.executable, "-m", "pip", "install", "--disable-pip-version-check"]
        _run(target, *pip, "--target", ".", f"{library}=={release}")
    elif library == "etcd":  # Go fetches it when it builds
        shutil.copytree(SOURCE.parent / "designs" / "harness", target / "harness")
        (target / "go.mod").write_text(_GO_MOD.format(release=release))
    else:
        npm = ["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", "."]
        _run(target, *npm, f"{library}@{release}", "memdown@6.1.1")
    return target


def _run(folder: Path, *command: str) -> None:
    # pip passes this on when it installs the tools that build a package. Compiling those would take most of the time.
    environment = os.environ | {"PIP_COMPILE": "false"}
    ended = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    if ended.returncode:
        raise NotInstalled(f"{folder.name} cannot be installed: {ended.stderr.strip()}")
