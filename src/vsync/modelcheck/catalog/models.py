"""Runs the models of the specification with TLC, and compares the results with `models.toml`.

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

The number of distinct states of a complete run does not depend on the number of workers. The depth does, so it is
compared only after runs with one worker. Small models run in parallel with one worker each. Long ones of the full tier
run alone with all workers, but liveness is always checked with one (see `vsync.modelcheck.tlc.tlc`).

Spec: each `models.toml` below `spec/`, and the configurations beside it.
"""

import difflib
import os
import threading
import tomllib
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from functools import partial
from pathlib import Path
from typing import Any

import attrs
from rich.markup import escape
from rich.table import Table

from vsync.errors import EngineError, InputError
from vsync.jobs.interrupts import exit_on_signals
from vsync.modelcheck.tla.configurations import read_config
from vsync.modelcheck.tlc.distributed import WORKERS_MIN, can_be_distributed, run_distributed
from vsync.modelcheck.tlc.reached import kind_of, reached_in
from vsync.modelcheck.tlc.tlc import (
    Progress,
    RandomRuns,
    TlcResult,
    Verdict,
    find_jar,
    find_java,
    run_tlc,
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


@attrs.frozen(kw_only=True)
class ModelResult:
    """The result of a model.

    `reasons` lists the differences from what is expected. `tlc` is None if TLC failed. `distributed` says whether TLC's
    distributed mode checked it.
    """

    model: Model
    tlc: TlcResult | None
    reasons: tuple[str, ...]
    distributed: bool = False

    @property
    def as_expected(self) -> bool:
        """Whether the result is exactly as in `models.toml`."""
        return not self.reasons

    @property
    def pinned(self) -> bool:
        """Whether `models.toml` has all counts that can be pinned."""
        model = self.model
        has_counts = model.verdict == "holds" and model.random is None and model.kind != TWIN
        return not has_counts or None not in (model.states, model.depth)


@attrs.frozen(kw_only=True)
class ModelStarted:
    """TLC has started to check a model."""

    model: Model
    workers: int


@attrs.frozen(kw_only=True)
class ModelProgressed:
    """TLC reports its progress with a model."""

    model: Model
    progress: Progress


@attrs.frozen(kw_only=True)
class ModelFinished:
    """TLC has finished a model."""

    result: ModelResult


ModelEvent = ModelStarted | ModelProgressed | ModelFinished


# ----------------------------------------------------------------------------------------- reading the models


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


# ----------------------------------------------------------------------------------------- running the models


def run_models(
    models: Sequence[Model],
    *,
    cores: int | None = None,
    on_event: Callable[[ModelEvent], None] | None = None,
    library: Sequence[Path] = (),
    distributed: bool = False,
) -> list[ModelResult]:
    """Checks the models with TLC, several at a time, and returns the results in the order of the models.

    The longest models start first. `cores` is the number of cores to use, all if None. `on_event` is called with each
    event, from any thread but never from two at once. `library` names further directories of modules. With
    `distributed`, models that TLC's distributed mode can check run in it, one after the other. If TLC fails on a model,
    its result has the reason. On Ctrl-C and SIGTERM, every TLC is ended before this returns. Raises EngineError if TLC
    is missing.
    """
    find_java()
    find_jar()
    cores = max(1, cores or os.cpu_count() or 1)
    runner = _Runner(on_event=on_event or (lambda _: None), library=tuple(library))
    remote = {model.name for model in models if distributed and not model.random and can_be_distributed(model.config)}
    longest_first = sorted(models, key=lambda model: (-LENGTHS.index(model.length), -(model.states or 0)))
    results: dict[str, ModelResult] = {}
    with exit_on_signals():
        for model in longest_first:
            if model.name in remote:
                results[model.name] = runner.run(model, max(cores, WORKERS_MIN), distributed=True)
            elif model.runs_alone:
                results[model.name] = runner.run(model, cores)
        with ThreadPoolExecutor(max_workers=cores) as pool:
            try:
                others = [model for model in longest_first if model.name not in results]
                futures: list[Future[ModelResult]] = [pool.submit(runner.run, model, 1) for model in others]
                for future in as_completed(futures):
                    results[future.result().model.name] = future.result()
            except BaseException:
                runner.stop.set()
                pool.shutdown(cancel_futures=True)
                raise
    return [results[model.name] for model in models]


def differences_from(model: Model, tlc: TlcResult) -> tuple[str, ...]:
    """Returns how `tlc` differs from what `model` expects; empty if it does not."""
    if model.verdict == "violated":
        return _violation_differences(model, tlc)
    if tlc.verdict is not Verdict.HOLDS:
        found = f" ({_names(tlc)})" if tlc.verdict.violated and tlc.verdict is not Verdict.DEADLOCK else ""
        return (f"it should hold, but TLC reports {tlc.verdict.value}{found}: {tlc.message}",)
    reasons = []
    if model.states is not None and tlc.distinct != model.states:
        reasons.append(f"TLC found {tlc.distinct} distinct states, but {model.states} are pinned")
    if model.depth is not None and tlc.workers == 1 and tlc.depth != model.depth:
        reasons.append(f"TLC reached depth {tlc.depth}, but {model.depth} is pinned")
    missed = [name for name in model.reaches if name not in reached_in(tlc.printed)]
    reasons += [f"{name} is never false: the model does not reach that case" for name in missed]
    return tuple(reasons)


def _violation_differences(model: Model, tlc: TlcResult) -> tuple[str, ...]:
    """Returns how `tlc` differs from the violation that `model` expects."""
    if tlc.verdict is Verdict.HOLDS:
        what = {"planted bug": "the planted bug was not found", "reached": "the case was not reached"}
        return (f"{model.by} should be violated, but holds: {what.get(model.kind, 'nothing was violated')}",)
    if not tlc.verdict.violated:
        return (f"{model.by} should be violated, but TLC reports {tlc.verdict.value}: {tlc.message}",)
    if tlc.violated != model.by:
        return (f"{model.by} should be violated, but TLC reports a violation of {_names(tlc)}",)
    return ()


def _names(tlc: TlcResult) -> str:
    return tlc.violated or " or ".join(tlc.candidates) or "an unnamed property"


@attrs.frozen(kw_only=True)
class _Runner:
    """The state that the threads of one `run_models` share."""

    on_event: Callable[[ModelEvent], None]
    library: tuple[Path, ...]
    stop: threading.Event = attrs.field(factory=threading.Event)
    lock: threading.Lock = attrs.field(factory=threading.Lock)

    def report(self, event: ModelEvent) -> None:
        with self.lock:
            self.on_event(event)

    def run(self, model: Model, workers: int, *, distributed: bool = False) -> ModelResult:
        """Checks one model. If TLC fails, the result has the reason, unless TLC was stopped on purpose."""
        self.report(ModelStarted(model=model, workers=workers))
        tlc: TlcResult | None = None
        try:
            alone = partial(run_tlc, liveness=model.kind == "liveness", reaches=model.reaches, random=model.random)
            check = run_distributed if distributed else alone
            tlc = check(
                model.module,
                model.config,
                workers=workers,
                deadlock=model.deadlock,
                heap_mb=model.heap_mb,
                on_progress=lambda progress: self.report(ModelProgressed(model=model, progress=progress)),
                library=self.library,
                stop=self.stop,
                brief=model.brief,
            )
            # what a distributed run prints stays with its workers
            reasons = differences_from(attrs.evolve(model, reaches=()) if distributed else model, tlc)
        except (EngineError, InputError) as error:
            if self.stop.is_set():
                raise
            reasons = (str(error),)
        result = ModelResult(model=model, tlc=tlc, reasons=reasons, distributed=distributed)
        self.report(ModelFinished(result=result))
        return result


# ---------------------------------------------------------------------------------------reporting the results


def results_table(results: Sequence[ModelResult]) -> Table:
    """Returns the results as a table, with the reasons below each unexpected one."""
    table = Table("", "Model", "Checks", "Kind", "TLC says", "Bounds")
    for heading in ("States", "Depth", "Seconds"):
        table.add_column(heading, justify="right")
    for result in results:
        model, tlc = result.model, result.tlc
        table.add_row(
            "[green]ok[/]" if result.as_expected else "[red]NOT OK[/]",
            model.name,
            model.checks,
            model.kind,
            _summary(result),
            model.note,
            "" if tlc is None or tlc.distinct is None else f"{tlc.distinct}",
            "" if tlc is None or tlc.depth is None else f"{tlc.depth}",
            "" if tlc is None else f"{tlc.seconds:.1f}",
        )
        for reason in result.reasons:
            table.add_row("", "", "", "", f"[red]{escape(reason)}[/]")
    return table


def results_json(results: Sequence[ModelResult]) -> list[dict[str, Any]]:
    """Returns the results as JSON objects."""
    return [
        {
            "model": result.model.name,
            "checks": result.model.checks,
            "kind": result.model.kind,
            "tier": result.model.tier,
            "note": result.model.note,
            "expected": result.model.verdict,
            "by": result.model.by,
            "as_expected": result.as_expected,
            "reasons": list(result.reasons),
            "pinned": result.pinned,
            "runs": result.model.random.runs if result.model.random else None,
            "verdict": result.tlc.verdict.value if result.tlc else None,
            "violated": result.tlc.violated if result.tlc else None,
            "states": result.tlc.distinct if result.tlc else None,
            "generated": result.tlc.generated if result.tlc else None,
            "depth": result.tlc.depth if result.tlc else None,
            "counterexample_length": len(result.tlc.counterexample) if result.tlc else None,
            "seconds": round(result.tlc.seconds, 1) if result.tlc else None,
            "workers": result.tlc.workers if result.tlc else None,
            "distributed": result.distributed,
            "tlc": result.tlc.version if result.tlc else None,
        }
        for result in results
    ]


def _summary(result: ModelResult) -> str:
    """Returns TLC's verdict in a few words."""
    if result.tlc is None:
        return "failed"
    if result.tlc.violated:
        return f"violates {escape(result.tlc.violated)}"
    if result.model.random and result.tlc.verdict is Verdict.HOLDS:
        return f"holds in {result.model.random.runs} random runs"
    return result.tlc.verdict.value + ("" if result.pinned else ", not pinned")
