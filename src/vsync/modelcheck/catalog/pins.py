"""Rewrites the state counts in `models.toml`, and the verdicts in `apalache.toml`, after a run.

These pinned counts must be the same in every later run, so they change only on request. The file is edited line by
line, to keep everything else. Before it is replaced, the new text is read as TOML, and may differ from the old one only
in the pins.

Spec: each `models.toml` below `spec/`.
"""

import json
import os
import re
import tempfile
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from vsync.errors import EngineError
from vsync.modelcheck.catalog.models import LIST, TWIN
from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.tlc.tlc import Verdict


def update_pins(results: Sequence[ModelResult]) -> tuple[str, ...]:
    """Rewrites states and depth in the `models.toml` of each model, and returns which models changed.

    States and depth are pinned if the expected and actual verdict is "holds", the depth only after a run with one
    worker. If a run with more workers changes the states, the depth is that of another model, and is removed. The file
    is replaced in one step, so a reader never sees half of it. Raises EngineError if the file cannot be written, or not
    without other changes.
    """
    results = [result for result in results if result.model.kind != TWIN]
    lists = dict.fromkeys(result.model.config.with_name(LIST) for result in results)
    pins: dict[Path, dict[str, dict[str, int | None]]] = {path: {} for path in lists}
    for result in results:
        pins[result.model.config.with_name(LIST)][result.model.name] = _pins(result)
    return tuple(name for path in lists for name in update_tables(path, pins[path]))


def update_tables(path: Path, tables: Mapping[str, Mapping[str, int | str | None]]) -> list[str]:
    """Sets keys in the tables of a TOML file, and returns which tables changed. None removes a key.

    Tables that the file lacks are added.
    """
    old = path.read_text(encoding="utf-8")
    lines = old.splitlines(keepends=True)
    changed = []
    expected = tomllib.loads(old)
    for name, pins in tables.items():
        if any(expected.get(name, {}).get(key) != value for key, value in pins.items()):
            changed.append(name)
            lines += [] if name in expected else ["\n", f"[{name}]\n"]
            expected[name] = {
                key: value for key, value in {**expected.get(name, {}), **pins}.items() if value is not None
            }
            lines = _with_pins(lines, name, pins)
    new = "".join(lines)
    if _read(new) != expected:
        raise EngineError(f"{path.name} has lines that are not plain `key = value`: pin the counts by hand")
    if changed:
        _replace(path, new)
    return changed


def _pins(result: ModelResult) -> dict[str, int | None]:
    """Returns the measured keys with the values of the result."""
    tlc, model = result.tlc, result.model
    if tlc is None:
        return {}
    pins: dict[str, int | None] = {}
    if model.verdict == "holds" and tlc.verdict is Verdict.HOLDS:
        if tlc.distinct is not None:
            pins["states"] = tlc.distinct
        if tlc.depth is not None and tlc.workers == 1:
            pins["depth"] = tlc.depth
        elif tlc.distinct not in (None, model.states):
            pins["depth"] = None
    return pins


def _with_pins(lines: list[str], name: str, pins: Mapping[str, int | str | None]) -> list[str]:
    """Returns the lines with the pins of the table `name`, new ones at its end."""
    header = re.compile(rf"\s*\[\s*[\"']?{re.escape(name)}[\"']?\s*\]")
    start = next((number for number, line in enumerate(lines) if header.match(line)), len(lines)) + 1
    end = next((number for number in range(start, len(lines)) if lines[number].lstrip().startswith("[")), len(lines))
    table, missing = lines[start:end], dict(pins)
    for number, line in enumerate(table):
        found = re.match(r'(\s*(\w+)\s*=\s*)([\d_.]+|"[^"]*")(.*)', line, re.DOTALL)
        if found and found[2] in missing:
            value = missing.pop(found[2])
            table[number] = "" if value is None else f"{found[1]}{json.dumps(value)}{found[4]}"
    last = max((number for number, line in enumerate(table) if re.match(r"\s*\w+\s*=", line)), default=-1) + 1
    if missing and last and not table[last - 1].endswith("\n"):
        table[last - 1] += "\n"
    table[last:last] = [f"{key} = {json.dumps(value)}\n" for key, value in missing.items() if value is not None]
    return [*lines[:start], *table, *lines[end:]]


def _read(text: str) -> dict[str, Any] | None:
    """Returns the tables of a TOML text; None if it is not TOML."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        return None


def _replace(path: Path, text: str) -> None:
    """Replaces the content of a file in one step."""
    try:
        with tempfile.NamedTemporaryFile(
            "w", encoding="utf-8", newline="", dir=path.parent, prefix=f".{path.name}.", delete=False
        ) as partial:
            try:
                partial.write(text)
                partial.flush()
                os.fsync(partial.fileno())
                os.chmod(partial.name, path.stat().st_mode & 0o7777)
                partial.close()  # on Windows, an open file cannot replace another one
                os.replace(partial.name, path)
            except BaseException:
                partial.close()
                os.unlink(partial.name)
                raise
    except OSError as error:
        raise EngineError(f"cannot write {path} ({error}): make its directory writable") from error
