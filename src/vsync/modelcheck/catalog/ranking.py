"""Ranks models by the mutants that they kill per second. `ranking.toml`, beside `results.toml`, has both numbers.

    format = "vsync-model-ranking"
    version = 1

    [seconds]     # of processor time; written by `vsync models --pin`
    MCFlushEarly = 4.1

    [kills]       # how many mutants of each definition the model has killed
    MCFlushEarly = { "Flush!Advance" = 1, "Flush!Forwarded" = 2 }

A planted bug counts as a mutant that is killed by its twin (the same model without the bug).
After an edit, the mutants of the edited definitions count most. A mistake in `Flush!Forwarded` is most likely found by
the models that have killed its mutants, even those of `Gbcast`. The ranking decides what runs first, never a verdict.

Spec: `spec/ranking.toml`.
"""

import json
import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from pathlib import Path
from statistics import median
from typing import Final

import msgspec

from vsync.errors import InputError
from vsync.files.text_files import read_text
from vsync.modelcheck.catalog.models import TWIN, Model
from vsync.modelcheck.catalog.results import find_results
from vsync.modelcheck.catalog.running import ModelResult, differences_from
from vsync.modelcheck.catalog.toml_files import parse_toml, replace_file
from vsync.modelcheck.catalog.twins import SUFFIX
from vsync.modelcheck.tlc.tlc import TlcVerdict

FILE: Final = "ranking.toml"
FORMAT: Final = "vsync-model-ranking"
VERSION: Final = 1

Edits = Mapping[str, Collection[str]]
"""The edited modules, each with the names of its edited definitions."""

PLANTED: Final = 2
"""The weight of a planted bug, relative to a generated mutant.

A planted bug weighs more because it is a mistake that people make, and fewer models notice it.
"""
GENERAL: Final = 6
"""The number of kills that is credited to a general-purpose model, which aims at no known mistake.

These are the models of theorems, the models with the key `spans`, and random runs that check a refinement.
"""
SAME_MODULE: Final = 8
SAME_DEFINITION: Final = 60
"""The factors by which a kill is multiplied if the mutant is in an edited module, or in an edited definition."""

_START_SECONDS: Final = 2.0
_STATE_SECONDS: Final = 0.0015
_STEP_SECONDS: Final = 0.004
"""The estimated time of one step of a random run. TLC computes several successors for each step."""
_LIMITS: Final = {"brief": (_START_SECONDS, 15.0), "medium": (15.0, 240.0), "long": (60.0, math.inf)}
_HEADER: Final = f"""\
# Generated: the seconds by `vsync models --pin`, the kills by `python -m vsync_dev.mutants.kills`. Do not edit.
# The module vsync.modelcheck.catalog.ranking describes the format.
format = "{FORMAT}"
version = {VERSION}
"""


class Record(msgspec.Struct, kw_only=True):
    """The content of a `ranking.toml`."""

    seconds: dict[str, float] = {}
    kills: dict[str, dict[str, int]] = {}


def find_record(directory: Path) -> Path | None:
    """Returns the `ranking.toml` beside the `results.toml` that applies to a directory, or None if there is none."""
    results = find_results(directory)
    return results.with_name(FILE) if results and results.with_name(FILE).is_file() else None


def read_record(path: Path) -> Record:
    """Reads a `ranking.toml`. Raises InputError if the file is damaged or too new."""
    try:
        content = parse_toml(read_text(path, strict=True))
        if not content or (content.get("format"), content.get("version")) == (FORMAT, VERSION):
            return msgspec.convert(content, Record)
    except (OSError, ValueError, msgspec.ValidationError) as error:
        raise InputError(f"cannot read {path} ({error}): restore or remove it") from error
    raise InputError(f"{path} is not version {VERSION} of {FORMAT}: upgrade vsync, or move the file away")


def write_record(path: Path, record: Record) -> None:
    """Writes a `ranking.toml`. Each model has a line of its own, so that git can merge changes."""
    lines = [_HEADER, "[seconds]"]
    lines += [f"{_key(name)} = {seconds:.1f}" for name, seconds in sorted(record.seconds.items())]
    lines += ["", "[kills]"]
    for name, kills in sorted(record.kills.items()):
        counts = ", ".join(f"{_key(definition)} = {count}" for definition, count in sorted(kills.items()))
        lines.append(f"{_key(name)} = {{ {counts} }}")
    replace_file(path, "\n".join([*lines, ""]))


def record_seconds(directory: Path, result: ModelResult) -> None:
    """Records how long a model took to reach its expected verdict, if the directory has a `ranking.toml`."""
    path, model, tlc = find_record(directory), result.model, result.tlc
    if path is None or tlc is None or result.distributed:
        return
    if tlc.verdict is not TlcVerdict.HOLDS and differences_from(model, tlc):
        return
    record = read_record(path)
    record.seconds[model.name] = max(0.1, tlc.processor_seconds or tlc.seconds * tlc.workers)
    write_record(path, record)


class Ranking:
    """Orders models by how likely they are to find a mistake, relative to the time that they take."""

    def __init__(self, record: Record, models: Sequence[Model]) -> None:
        self.record = record
        self._kills: dict[str, Counter[str]] = defaultdict(Counter)
        rates: dict[tuple[str, bool, bool], list[float]] = defaultdict(list)
        for model in models:
            self._kills[model.name].update(record.kills.get(model.name, {}))
            if model.verdict == "holds":
                is_general = model.theorem or model.spans or (model.random and model.kind == "refinement")
                self._kills[model.name][f"{model.checks}!"] += GENERAL if is_general else 1
            elif model.kind == "planted bug":
                twin = f"{model.name}{SUFFIX}" if model.fix else str(model.base)
                fixes = " ".join(wrong for wrong, _ in model.fix).split()
                for name in (each.rpartition("!")[2] for each in model.planted):
                    if name in fixes or not model.fix:
                        self._kills[twin][f"{model.checks}!{name}"] += PLANTED
            if model.name in record.seconds and _size(model) >= 100 and not model.theorem:
                rates[_timing_group(model)].append(max(0.0, record.seconds[model.name] - _START_SECONDS) / _size(model))
        self._rates = {sort: median(each) for sort, each in rates.items()}

    def seconds(self, model: Model) -> float:
        """Returns the processor time that a model takes, in seconds.

        If no time is recorded, it is estimated from the model's size and the recorded times of similar models.
        """
        if self.record.seconds.get(model.name, 0) > 0:
            return self.record.seconds[model.name]
        least, most = _LIMITS[model.length]
        if model.verdict == "holds" and not _size(model):  # e.g. a twin, which unlike its bug explores every state
            return max(least * 2, 30.0)
        rate = self._rates.get(_timing_group(model), _STEP_SECONDS if model.random else _STATE_SECONDS)
        estimate = _START_SECONDS + _size(model) * rate
        return min(most, max(least, estimate))

    def kills(self, model: Model, module: str) -> int:
        """Returns how many generated mutants of a module the model has killed. Planted bugs are not counted."""
        kills = self.record.kills.get(model.name, {})
        return sum(count for name, count in kills.items() if name.startswith(f"{module}!"))

    def in_order(self, models: Iterable[Model], edits: Edits) -> list[Model]:
        """Sorts models by how likely they are to find a mistake in the edited definitions per second, the best first.

        Models that are expected to be violated come last, because they cannot show that an edit is wrong.
        """

        def rank(model: Model) -> tuple[bool, float, float]:
            seconds = self.seconds(model)
            return model.verdict != "holds", -self._worth(model, edits) / seconds, seconds

        return sorted(models, key=rank)

    def _worth(self, model: Model, edits: Edits) -> int:
        if model.ties_a_proof:
            return 0
        worth = 0
        for name, count in self._kills[model.name].items():
            module, _, definition = name.partition("!")
            # A planted bug may be in any module that the module under test uses, so we compare only the definition's
            # name.
            if definition and any(definition in each for each in edits.values()):
                worth += count * SAME_DEFINITION
            elif model.kind == TWIN:
                continue  # it checks only the property that its own bug violates
            elif any(each.startswith(module) for each in edits):  # SiteViewsChanges is a part of SiteViews
                worth += count * SAME_MODULE
            else:
                worth += count
        return worth


def _size(model: Model) -> int:
    return model.random.runs * model.random.steps if model.random else model.states or 0


def _timing_group(model: Model) -> tuple[str, bool, bool]:
    """Returns a key that groups models which take a similar time per state, for estimating unrecorded times.

    Brief models form separate groups, because they run without the JVM's optimizing compiler.
    """
    return model.checks, model.random is not None, model.brief


def _key(name: str) -> str:
    return name if name.isascii() and name.isidentifier() else json.dumps(name, ensure_ascii=False)
