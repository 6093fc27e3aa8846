"""The stored results of the mutants made by rule, and the explanations of those that survive.

The records are in ``tests/mutants`` of the checkout. Each protocol has two files, with a section for each side
(``spec`` and ``code``) and in it one line for each mutant, under its key:

- ``results/PROTOCOL.json`` is written by the search. It has no timings, so it changes only with the results.
- ``explained/PROTOCOL.json`` says in one sentence why no check can tell a mutant from the original. For a weakened
  guard that only a rule kills, it says why no guarantee does. These sentences are model-written; nothing checks them,
  except that no result may contradict them.

Version 1 of the format had a file for each side, ``KIND/SIDE/PROTOCOL.json``. Such files are still read for a protocol
that has no file of the present version, and are never changed.
"""

from __future__ import annotations

import enum
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, get_args

import msgspec
from msgspec import Struct

from vsync.errors import InputError
from vsync.files.whole_files import write_whole
from vsync_dev.checkout import checkout_tests
from vsync_dev.mutants.by_rule.mutant import RuleMutant, Side

VERSION: Final = 2
LIVENESS: Final = "liveness"
"""Stands for the violated property if a model has several temporal ones: TLC does not say which it is."""
STEP_PROPERTY: Final = "an action property"
"""Stands for a part of one of several properties, which TLC names only by its place in the file."""


class Outcome(enum.StrEnum):
    """What became of a mutant, from the least to the most that a check can find."""

    NO_EFFECT = "no effect"
    """In no run did it change a step of the specification, or a value in the code."""
    SURVIVED = "survived"
    """It changed something, and all properties and assertions held."""
    TIMEOUT = "timeout"
    """A check did not end within its CPU time. This is no kill."""
    ERROR = "error"
    """TLC could not evaluate it, the code raised an exception, or a scenario could not be followed. This is no kill."""
    KILLED = "killed"
    """It violated a property, or failed an assertion about behaviour."""


class Finding(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """An outcome, the model or test (``check``) that showed it, and the property or assertion (``by``) that failed."""

    outcome: Outcome
    check: str = ""
    by: str = ""

    def or_stronger(self, other: Finding) -> Finding:
        """The finding that says more; this one if both say as much."""
        return max(self, other, key=lambda finding: list(Outcome).index(finding.outcome))


class Result(Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The finding for a mutant whose definition had this ``digest``, after a search with this ``effort``.

    ``after`` is the last model that was tried, while there are more to try.
    """

    finding: Finding
    digest: str
    effort: int = 1
    after: str = ""


class Store:
    """The results and explanations in a directory, by default that of the checkout.

    Raises InputError if the checkout's records are missing, and for a file that it cannot read.
    """

    def __init__(self, directory: Path | None = None) -> None:
        self.directory = directory or _checkout_records()
        self._results: dict[tuple[Side, str], dict[str, Result]] = {}
        self._explanations: dict[tuple[Side, str], dict[str, str]] = {}
        self._changed: set[tuple[Side, str]] = set()

    def results(self, side: Side, protocol: str) -> dict[str, Result]:
        """The results of a protocol by key, including stale ones."""
        if (side, protocol) not in self._results:
            self._results[side, protocol] = self._read("results", side, protocol, dict[str, Result])
        return self._results[side, protocol]

    def explanations(self, side: Side, protocol: str) -> dict[str, str]:
        """The explanations of a protocol by key."""
        if (side, protocol) not in self._explanations:
            self._explanations[side, protocol] = self._read("explained", side, protocol, dict[str, str])
        return self._explanations[side, protocol]

    def result(self, mutant: RuleMutant) -> Result | None:
        """The result of a mutant; None if there is none, or if its definition has changed since."""
        result = self.results(mutant.side, mutant.protocol).get(mutant.key)
        return result if result and result.digest == mutant.digest else None

    def explanation(self, mutant: RuleMutant) -> str:
        """Why no check can kill the mutant; empty if that is not known."""
        return self.explanations(mutant.side, mutant.protocol).get(mutant.key, "")

    def put(self, mutant: RuleMutant, result: Result) -> None:
        """Note a result; ``save`` writes it."""
        self.results(mutant.side, mutant.protocol)[mutant.key] = result
        self._changed.add((mutant.side, mutant.protocol))

    def forget(self, side: Side, protocol: str, key: str) -> None:
        """Remove a result; ``save`` writes the change."""
        del self.results(side, protocol)[key]
        self._changed.add((side, protocol))

    def save(self) -> None:
        """Write the results that have changed."""
        while self._changed:
            side, protocol = self._changed.pop()
            self.write("results", side, protocol, msgspec.to_builtins(self._results[side, protocol]))

    def write(self, kind: str, side: Side, protocol: str, entries: Mapping[str, object]) -> None:
        """Replace one side in a file of this kind, ``results`` or ``explained``. The other side stays as it is."""
        parts = [f'"format": "vsync mutants {kind}", "version": {VERSION}']
        for each in get_args(Side):
            section = entries if each == side else self._read(kind, each, protocol, dict[str, Any])
            lines = ",\n".join(f"{json.dumps(key)}: {json.dumps(section[key])}" for key in sorted(section))
            parts.append(f'"{each}": {{\n{lines}\n}}' if lines else f'"{each}": {{}}')
        path = self.directory / kind / f"{protocol}.json"
        path.parent.mkdir(parents=True, exist_ok=True)
        write_whole(path, "{" + ",\n".join(parts) + "}\n")

    def _read(self, kind: str, side: Side, protocol: str, shape: Any) -> Any:
        if (path := self.directory / kind / f"{protocol}.json").is_file():
            return _read_section(path, kind, VERSION, side, shape)
        if (path := self.directory / kind / side / f"{protocol}.json").is_file():
            return _read_section(path, kind, 1, "mutants", shape)
        return {}


def _checkout_records() -> Path:
    """Return the folder of the project's records. Without them, every mutant would seem never to have been tried."""
    directory = checkout_tests() / "mutants"
    for kind in ("results", "explained"):
        if not any((directory / kind).glob("*.json")):
            raise InputError(
                f"the records of the mutants are missing from {directory / kind}: "
                "run this at the root of a checkout of vsync, or restore them with `git restore tests/mutants`"
            )
    return directory


def _read_section(path: Path, kind: str, version: int, section: str, shape: Any) -> Any:
    try:
        content = msgspec.json.decode(path.read_bytes(), type=dict[str, Any])
        if (content.get("format"), content.get("version")) != (f"vsync mutants {kind}", version):
            raise msgspec.DecodeError(f"it is not version {version} of the format 'vsync mutants {kind}'")
        return msgspec.convert(content.get(section), shape)
    except msgspec.DecodeError as error:
        raise InputError(f"cannot read {path} ({error}): correct it, or restore it from git") from error
