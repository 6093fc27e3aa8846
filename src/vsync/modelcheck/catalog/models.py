"""Reads the models from `models.toml`, and selects among them.

Each folder with models has a `models.toml`. Each of its tables is one model, named after a configuration beside it:

    [MCFlush]                        # MCFlush.cfg
    module = "MCFlush"               # the module with the bounds; that of the same name if left out
    checks = "Flush"                 # the module under test
    kind = "safety"                  # safety, refinement, liveness, planted bug, reached
    tier = "quick"                   # quick: in every run; full: in thorough runs only
    verdict = "holds"                # holds, violated
    states = 12345                   # distinct states, pinned; only where the verdict is "holds"
    depth = 23                       # depth of the state graph, pinned likewise
    reaches = ["SometimesJoinedInv"] # cases that some run must reach: see `vsync.modelcheck.tlc.reached`
    verify = true                    # whether `vsync verify` runs it; false if left out
    ci = true                        # whether the tests run it, as they do those of `verify`; false if left out
    deadlock = false                 # whether a state without successors is an error; false if left out
    note = "3 processes, 1 crash"    # the bounds, in words
    length = "brief"                 # brief (up to 15 s), medium, long (a minute or more); for scheduling
    heap_mb = 1024                   # bound on the Java heap, in megabytes; 1024 if left out

    [MCSystemRandom]                 # too large to explore: TLC makes random runs, and no count is pinned
    ...
    runs = 20                        # how many
    steps = 3000                     # the most steps in each; 100 if left out
    seed = 1                         # the same seed gives the same runs; 1 if left out

    [MCFlush_NoForward]
    checks = "Flush"
    kind = "planted bug"
    tier = "quick"
    verdict = "violated"
    by = "VirtualSynchronyInv"       # the invariant or property that must be named, or "Deadlock"
    note = "as MCFlush, without forwarding"
    fix = { "Forward <- Keep" = "" } # how to get the same model without the bug: see `vsync.modelcheck.catalog.twins`

A "planted bug" model shows that a property can fail. A "reached" model claims that an interesting case never occurs.
Both are as expected only if TLC finds a violation of exactly the named property.

Spec: each `models.toml` below `spec/`, and the configurations beside it.
"""

import difflib
import tomllib
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import attrs

from vsync.errors import InputError
from vsync.modelcheck.tla.configurations import read_config
from vsync.modelcheck.tlc.reached import kind_of
from vsync.modelcheck.tlc.tlc import (
    RandomRuns,
)

KINDS = ("safety", "refinement", "liveness", "planted bug", "reached")
TWIN = "twin"
"""The kind of a model that is derived from a planted bug, and has no table of its own."""
TIERS = ("quick", "full")
VERDICTS = ("holds", "violated")
DEADLOCK = "Deadlock"
LIST = "models.toml"

LENGTHS = ("brief", "medium", "long")
"""A brief model runs without the JVM's optimizing compiler. A long one of the full tier runs alone on all cores."""

REMOVED_MODELS: dict[str, str] = {
    f"{prefix}{name}": f"Apalache cannot finish bounded models of whole protocols. Use {instead}"
    for prefix in ("AP", "MCAP")
    for name, instead in {
        "Flush": "vsync models MCFlushCascade",
        "Flush_InstallsAfterFlush": "vsync models MCFlush_InstallsAfterFlush",
        "SiteViews": "vsync models MCSiteViews",
        "SiteViews_MinorityCommits": "vsync models MCSiteViews_MinorityCommits",
    }.items()
}
"""The released models that no longer exist, each with the reason and what replaces it."""


@attrs.frozen(kw_only=True)
class Model:
    """One model: its files, and the result that TLC must give."""

    name: str
    module: Path
    config: Path
    checks: str
    kind: str
    tier: str
    verdict: str
    by: str | None
    states: int | None
    depth: int | None
    reaches: tuple[str, ...] = ()
    fix: tuple[tuple[str, str], ...] = ()
    deadlock: bool
    verify: bool
    ci: bool = False
    note: str
    length: str
    heap_mb: int
    random: RandomRuns | None = None

    @property
    def in_ci(self) -> bool:
        """Whether the tests run it."""
        return self.verify or self.ci

    @property
    def runs_alone(self) -> bool:
        """Whether the model is long enough to run alone, and can use all cores."""
        return self.tier == "full" and self.kind != "liveness" and self.length == "long" and not self.random

    @property
    def brief(self) -> bool:
        """Whether it takes a few seconds at most."""
        return self.length == "brief"


def load_models(path: Path) -> tuple[Model, ...]:
    """Returns the models of the file `path` in its order; if it is a directory, of each `models.toml` below it.

    Raises InputError with the name of the model if a table is not as described at the top of this module.
    """
    if not path.is_dir():
        return _load(path, path.parent)
    lists = sorted(path.rglob(LIST), key=lambda file: (file.parent.name, file))
    if not lists:
        raise InputError(f"there is no {LIST} in {path} or below it: name another directory")
    models = tuple(model for file in lists for model in _load(file, path))
    twice = [name for name, count in Counter(model.name for model in models).items() if count > 1]
    if twice:
        raise InputError(f"the model {twice[0]} appears twice in {path}: rename one of them")
    return models


def _load(path: Path, directory: Path) -> tuple[Model, ...]:
    """Returns the models of one file. Modules may be beside it or anywhere in `directory`."""
    try:
        tables = tomllib.loads(path.read_text(encoding="utf-8"))
    except OSError as error:
        raise InputError(f"cannot read the list of models {path} ({error}): correct the name") from error
    except (tomllib.TOMLDecodeError, UnicodeDecodeError) as error:
        raise InputError(f"{path} is not valid TOML: {error}") from error
    return tuple(_model(path.parent, directory, name, table) for name, table in tables.items())


def select(models: Sequence[Model], names: Iterable[str] = (), tier: str | None = None) -> tuple[Model, ...]:
    """Returns the models with these names, in their order.

    A name is that of a model or of a module; a module stands for the models that check it. The tier "quick" leaves out
    longer models, unless they are named themselves. Raises InputError for an unknown name, with similar ones, and for a
    module that has only longer models.
    """
    wanted = tuple(names)
    known = dict.fromkeys(name for model in models for name in (model.name, model.checks))
    for name in wanted:
        if name not in known:
            refuse_removed(name)
            near = difflib.get_close_matches(name, known, n=3, cutoff=0.5)
            hint = f"did you mean {' or '.join(near)}?" if near else f"there are {', '.join(known)}"
            raise InputError(f"unknown model or module {name!r}: {hint}")
    if tier is not None and tier not in TIERS:
        raise InputError(f"unknown tier {tier!r}: choose {_one_of(TIERS)}")
    in_tier = [model for model in models if tier != "quick" or model.tier == "quick"]
    if not wanted:
        return tuple(in_tier)
    for name in wanted:
        if not any(name in (model.name, model.checks) for model in in_tier) and name not in {m.name for m in models}:
            raise InputError(f"{name} has no quick models: run vsync models {name} --full")
    return tuple(model for model in models if model.name in wanted or (model in in_tier and model.checks in wanted))


def refuse_removed(name: str) -> None:
    """Raises InputError, with what to use instead, if a release had a model of this name that was removed."""
    if name in REMOVED_MODELS:
        raise InputError(f"the model {name} was removed: {REMOVED_MODELS[name]}")


def models_to_verify(models: Sequence[Model]) -> tuple[Model, ...]:
    """Returns the models that `vsync verify` runs; if no model has the key `verify`, the quick ones."""
    return tuple(model for model in models if model.verify) or select(models, tier="quick")


_TYPES: dict[str, tuple[type, ...]] = {
    **dict.fromkeys(("module", "checks", "kind", "tier", "verdict", "by", "note", "length"), (str,)),
    **dict.fromkeys(("states", "depth", "heap_mb", "runs", "steps", "seed"), (int,)),
    "seconds": (int, float),
    **dict.fromkeys(("deadlock", "verify", "ci"), (bool,)),
    "reaches": (list,),
    "fix": (dict,),
}
_REQUIRED = ("checks", "kind", "tier", "verdict", "note")


def _model(beside: Path, directory: Path, name: str, table: object) -> Model:
    """Returns the model of one table, or raises InputError."""
    if not isinstance(table, dict):
        raise InputError(f"the key {name} is outside the tables of models.toml: put it into a table")
    _check_keys(name, table)
    for key, allowed in (("kind", KINDS), ("tier", TIERS), ("verdict", VERDICTS)):
        if table[key] not in allowed:
            raise InputError(f"{name}: unknown {key} {table[key]!r}: choose {_one_of(allowed)}")
    model = Model(
        name=name,
        module=_module(f"{table.get('module', name)}.tla", beside, directory),
        config=beside / f"{name}.cfg",
        checks=table["checks"],
        kind=table["kind"],
        tier=table["tier"],
        verdict=table["verdict"],
        by=table.get("by"),
        states=table.get("states"),
        depth=table.get("depth"),
        reaches=tuple(table.get("reaches", ())),
        deadlock=table.get("deadlock", False),
        verify=table.get("verify", False),
        ci=table.get("ci", False),
        note=table["note"],
        length=_length(name, table),
        heap_mb=table.get("heap_mb", 1024),
        random=_random_runs(name, table),
        fix=_fix(name, table),
    )
    _check_files(model)
    _check_verdict(model)
    _check_reaches(model)
    return model


def _fix(name: str, table: dict[str, Any]) -> tuple[tuple[str, str], ...]:
    """Returns the replacements that remove a planted bug from its configuration."""
    fix = tuple(table.get("fix", {}).items())
    if fix and (table["kind"] != "planted bug" or not all(isinstance(right, str) for _, right in fix)):
        raise InputError(f"{name}: `fix` is only for planted bugs, and maps texts to texts: correct or remove it")
    return fix


def _random_runs(name: str, table: dict[str, Any]) -> RandomRuns | None:
    """Returns the random runs that a table asks for, if any."""
    if "runs" not in table:
        if stray := sorted({"steps", "seed"} & table.keys()):
            raise InputError(f"{name}: `{stray[0]}` is for random runs: add `runs`, or remove it")
        return None
    if {"states", "depth"} & table.keys() or table["kind"] == "liveness":
        raise InputError(f"{name}: random runs have no counts to pin, and show no liveness: remove `runs` or those")
    return RandomRuns(runs=table["runs"], steps=table.get("steps", 100), seed=table.get("seed", 1))


def _length(name: str, table: dict[str, Any]) -> str:
    """Returns a model's `length`. Without one, it follows from `seconds`, which release 0.1.0 wrote, or the verdict."""
    if "length" in table:
        if table["length"] not in LENGTHS:
            raise InputError(f"{name}: unknown length {table['length']!r}: choose {_one_of(LENGTHS)}")
        return str(table["length"])
    if "seconds" in table:
        return "brief" if table["seconds"] <= 15 else "medium" if table["seconds"] < 60 else "long"
    return "brief" if (table["tier"], table["verdict"]) == ("quick", "violated") else "medium"


def _module(name: str, beside: Path, directory: Path) -> Path:
    """Returns the path of the module: beside the list, or the first one in `directory`."""
    own = beside / name
    return own if own.is_file() else next(iter(sorted(directory.rglob(name))), own)


def _check_keys(name: str, table: dict[str, Any]) -> None:
    """Raises InputError for a key that is unknown, missing or of the wrong type."""
    for key, value in table.items():
        if key not in _TYPES:
            near = difflib.get_close_matches(key, _TYPES, n=1) or sorted(_TYPES)
            raise InputError(f"{name}: unknown key {key!r}: did you mean {_one_of(near)}?")
        if not isinstance(value, _TYPES[key]) or (isinstance(value, bool) and _TYPES[key] != (bool,)):
            wanted = _one_of([kind.__name__ for kind in _TYPES[key]])
            raise InputError(f"{name}: {key} is {value!r}, but must be of type {wanted}")
        if isinstance(value, int | float) and not isinstance(value, bool) and value <= 0:
            raise InputError(f"{name}: {key} is {value!r}, but must be above 0: correct it or leave it out")
    for key in _REQUIRED:
        if table.get(key, "") == "":
            raise InputError(f"{name}: the key {key} is missing or empty: add it")


def _check_files(model: Model) -> None:
    """Raises InputError if the configuration or the module is missing."""
    for path, remedy in (
        (model.config, "add it or rename the table"),
        (model.module, "add it or set `module`"),
    ):
        if not path.is_file():
            raise InputError(f"{model.name}: there is no {path.name} beside models.toml: {remedy}")


def _check_reaches(model: Model) -> None:
    """Raises InputError if `reaches` lists anything but names of formulas, or stands where TLC stops early."""
    for name in model.reaches:
        if not isinstance(name, str) or kind_of(name) is None:
            raise InputError(f"{model.name}: {name!r} in `reaches` must end with Inv or Step")
    if model.reaches and model.verdict != "holds":
        raise InputError(f"{model.name}: `reaches` is allowed only where the verdict is 'holds': remove it")


def _check_verdict(model: Model) -> None:
    """Raises InputError if kind, verdict, `by` and the pinned counts contradict each other."""
    must_fail = model.kind in ("planted bug", "reached")
    if must_fail and model.verdict != "violated":
        raise InputError(f"{model.name}: a model of the kind {model.kind} must have the verdict 'violated'")
    if model.verdict == "holds":
        if model.by is not None:
            raise InputError(f"{model.name}: `by` is not allowed where the verdict is 'holds': remove one of them")
        return
    if model.states is not None or model.depth is not None:
        raise InputError(f"{model.name}: states and depth are allowed only where the verdict is 'holds'")
    listed = read_config(model.config)
    nameable = (*listed.invariants, *listed.properties, *([DEADLOCK] if model.deadlock else []))
    if model.by not in nameable:
        raise InputError(
            f"{model.name}: `by` is {model.by!r}, but {model.config.name} checks "
            f"{', '.join(nameable) or 'nothing'}: correct one of them"
        )


def _one_of(words: Sequence[str]) -> str:
    return " or ".join([", ".join(words[:-1]), words[-1]]) if len(words) > 1 else words[0]
