"""Reads the table of searches, and installs each library from its registry into a scratch folder."""

import os
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import NamedTuple

import msgspec

from support.programs import require_program, skip_unless_in_ci
from vsync.conform import Scenario
from vsync.conform.starters import write_log_starter

SOURCE = Path(__file__).parent

# These releases of etcd are older than Go's modules, so they name no versions of what they import.
_ETCD_MODULE = """module libraries

go 1.26

require (
    {}+incompatible
    github.com/gogo/protobuf v1.1.1
    github.com/golang/protobuf v1.2.0
    golang.org/x/net v0.65.0
)
"""


def _pip(folder: Path, source: Path, packages: list[str]) -> list[str]:
    _fetch(folder, sys.executable, "-m", "pip", "install", "--disable-pip-version-check", "--target", ".", *packages)
    return ["env", f"PYTHONPATH={folder}", sys.executable, str(source)]


def _npm(folder: Path, source: Path, packages: list[str]) -> list[str]:
    _fetch(folder, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", ".", *packages)
    return ["env", f"NODE_PATH={folder / 'node_modules'}", "node", str(source)]


def _etcd(folder: Path, source: Path, packages: list[str]) -> list[str]:
    shutil.copytree(SOURCE.parent / "designs" / "harness", folder / "harness")
    shutil.copy(source, folder)
    (folder / "go.mod").write_text(_ETCD_MODULE.format(*packages))
    _fetch(folder, "go", "mod", "download")
    _build(folder, "go", "build", "-mod=mod", "-buildvcs=false", "-ldflags=-s -w", source.name)
    return [str(folder / source.stem)]


def _go(folder: Path, source: Path, packages: list[str]) -> list[str]:
    write_log_starter("go", folder)
    shutil.copy(source, folder / "adapter.go")
    if source.stem.endswith("_script"):
        (folder / "harness.go").unlink()
    _fetch(folder, "go", "get", *packages)
    _build(folder, "go", "build", "-mod=mod", "-buildvcs=false", "-ldflags=-s -w", "-o", "adapter", ".")
    return [str(folder / "adapter")]


def _cargo(folder: Path, source: Path, packages: list[str]) -> list[str]:
    write_log_starter("rust", folder)
    shutil.copy(source, folder / "src/main.rs")
    for package in packages:
        _fetch(folder, "cargo", "add", *package.split())
    shared = folder.parent / "target"  # so that each dependency is compiled once
    _build(folder, "cargo", "build", "--config", "profile.dev.debug=false", "--target-dir", str(shared))
    return [shutil.copy(shared / "debug/adapter", folder)]


def _maven(folder: Path, source: Path, packages: list[str]) -> list[str]:
    for package in [*packages, "com.google.code.gson:gson:2.11.0"]:
        _fetch(folder, "mvn", "-q", "-B", "dependency:copy", f"-Dartifact={package}", "-DoutputDirectory=.")
    _build(folder, "javac", "-cp", "*", "-d", ".", str(SOURCE / "Harness.java"), str(source))
    quick_start = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
    return ["java", *quick_start, "-cp", f"{folder}{os.pathsep}{folder / '*'}", source.stem]


class Library(NamedTuple):
    """How to run a library. `install` returns the command of a source file; `{}` in a package is the release."""

    adapter: str
    install: Callable[[Path, Path, list[str]], list[str]]
    packages: list[str]


LIBRARIES = {
    "PySyncObj": Library("pysyncobj_node.py", _pip, ["pysyncobj=={}"]),
    "consensual": Library("consensual_node.py", _pip, ["consensual=={}"]),
    "liferaft": Library("liferaft_node.js", _npm, ["@markwylde/liferaft@{}", "memdown@6.1.1"]),
    "etcd": Library("etcd_node.go", _etcd, ["github.com/coreos/etcd v{}"]),
    "hashicorp/raft": Library("hashicorp_node.go", _go, ["github.com/hashicorp/raft@v{}"]),
    "OmniPaxos": Library("omnipaxos_node.rs", _cargo, ["omnipaxos@={} --features serde", "omnipaxos_storage@={}"]),
    "raft-rs": Library(
        "raftrs_node.rs",
        _cargo,
        ["raft@={} --no-default-features --features protobuf-codec", "protobuf@2 slog@2 rand@0.8 hex@0.4"],
    ),
    "MicroRaft": Library(
        "MicroRaftNode.java",
        _maven,
        ["io.microraft:microraft:{}", "org.slf4j:slf4j-api:1.7.36", "org.slf4j:slf4j-simple:1.7.36"],
    ),
    "JGroups": Library("JGroupsNode.java", _maven, ["org.jgroups:jgroups:{}.Final"]),
}


class Search(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A search in a release of a library. README.md describes the fields."""

    library: str
    release: str
    arguments: list[str] = []
    settings: dict[str, object] = msgspec.field(default_factory=lambda: {"level": "log"})
    runs: int | None = None
    seed: int = 0
    breaks: str = ""
    run: Scenario | None = None
    fixed_in: str = ""
    script: list[str] = []

    def adapter(self, folder: Path, release: str = "") -> list[str]:
        """Return the command of the adapter, with this release or another."""
        source = LIBRARIES[self.library].adapter
        return [*_command(folder, self.library, release or self.release, source), *self.arguments]

    def is_shown_by_script(self, folder: Path) -> bool:
        """Run the script that needs no vsync."""
        source, *arguments = self.script
        command = [*_command(folder, self.library, self.release, source), *arguments]
        ended = subprocess.run(command, capture_output=True, timeout=300)
        return ended.returncode == 1 and not ended.stderr  # an exception gives that code, too


SEARCHES = msgspec.convert(tomllib.loads((SOURCE / "searches.toml").read_text()), dict[str, Search])


@cache
def _command(folder: Path, library: str, release: str, source: str) -> list[str]:
    """Return the command that runs one of our source files with a release of a library."""
    _, install, packages = LIBRARIES[library]
    target = folder / f"{Path(source).stem}-{release}"
    shutil.rmtree(target, ignore_errors=True)  # left by an attempt that has failed
    target.mkdir()
    return install(target, SOURCE / source, [package.format(release) for package in packages])


def _fetch(folder: Path, *command: str) -> None:
    """Run a package manager. Without it or its registry, the test is skipped."""
    require_program(command[0])
    # pip passes this on when it installs the tools that build a package. Compiling those would take most of the time.
    environment = os.environ | {"PIP_COMPILE": "false"}
    ended = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    if ended.returncode:
        skip_unless_in_ci(f"{folder.name} cannot be installed: {ended.stderr.strip() or ended.stdout.strip()}")


def _build(folder: Path, *command: str) -> None:
    """Run a compiler. If our source does not compile, the test fails."""
    require_program(command[0])
    subprocess.run(command, cwd=folder, check=True)
