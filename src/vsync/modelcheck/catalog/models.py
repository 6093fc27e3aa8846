"""Reads the models from `models.toml`, and selects among them.

Each folder with models has a `models.toml`, and each of its tables is one model. The model's configuration is the
`.cfg` file of the same name beside it, or is generated from that of a `base`: see `vsync.modelcheck.catalog.bases`.

    [MCFlush]                        # MCFlush.cfg
    module = "MCFlush"               # the module with the bounds; that of the same name if left out
    checks = "Flush"                 # the module under test
    kind = "safety"                  # safety, refinement, liveness, planted bug, reached
    tier = "quick"                   # quick: in every run; full: in thorough runs only
    verdict = "holds"                # holds, violated
    reaches = ["SometimesJoinedInv"] # cases that some run must reach: see `vsync.modelcheck.tlc.reached`
    unreached = ["CausalPair"]       # premises that it need not reach: see `vsync.modelcheck.catalog.premises`
    verify = true                    # whether `vsync verify` may run it; false if left out
    ci = true                        # whether the tests run it, as they do those of `verify`; false if left out
    spans = "channels that reorder"  # a case that the module claims, for which each quick check of an edit runs it
    theorem = 1                      # which THEOREM of it is checked: see `vsync.modelcheck.catalog.theorems`
    deadlock = false                 # whether a state without successors is an error; if left out, see `deadlocks`
    note = "3 processes, 1 crash"    # the bounds, in words
    length = "brief"                 # brief (up to 15 s), medium, long (a minute or more); for scheduling
    heap_mb = 1024                   # bound on the Java heap, in megabytes; 1024 if left out
    tlc_cache = false                # for another jar: whether TLC's own cache is on; false if left out

    [MCSystemRandom]                 # too large to explore: TLC makes random runs, and no count is pinned
    ...
    runs = 20                        # how many
    steps = 3000                     # the most steps in each; 100 if left out
    seed = 1                         # the same seed gives the same runs; 1 if left out
    reaching_runs = 10               # how many of them must reach each case under `reaches`; 1 if left out

    [MCFlush_NoForward]
    module = "MCFlush_Bugs"
    checks = "Flush"
    kind = "planted bug"
    tier = "quick"
    verdict = "violated"
    by = "VirtualSynchronyInv"       # the invariant or property that must be named, or "Deadlock"
    note = "as MCFlush, without forwarding"
    base = "MCFlush"
    CONSTANTS = ["Forward <- Keep"]
    fix = { "Forward <- Keep" = "" } # how to get the same model without the bug: see `vsync.modelcheck.catalog.twins`

A "planted bug" model shows that a property can fail. A "reached" model claims that an interesting case never occurs.
Both are as expected only if TLC finds a violation of exactly the named property.

A model that holds also has pinned counts: its distinct `states`, and the `depth` of its state graph. They are in
`results.toml` (see `vsync.modelcheck.catalog.results`), unless its table has keys of these names.

Spec: each `models.toml` below `spec/`, and the configurations beside it.
"""

import difflib
from collections.abc import Iterable, Mapping, Sequence
from functools import cache, cached_property
from pathlib import Path
from typing import Any

import attrs

from vsync.errors import InputError
from vsync.files.folders import files_below, is_environment
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog import bases
from vsync.modelcheck.catalog.bases import Configurations, GeneratedConfig
from vsync.modelcheck.catalog.deadlocks import checks_deadlock
from vsync.modelcheck.catalog.results import DEFERRED, MODELS, PREMISES, WITH_CACHE, find_results, read_results
from vsync.modelcheck.catalog.table_keys import TableKeys, one_of
from vsync.modelcheck.catalog.toml_files import tables_in
from vsync.modelcheck.tla.configurations import Configuration, Listed, text_of
from vsync.modelcheck.tla.settable import refuse_unsettable
from vsync.modelcheck.tla.sources import Sources, bundled_modules
from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tlc.reached import Premise, kind_of
from vsync.modelcheck.tlc.tlc import RandomRuns

KINDS = ("safety", "refinement", "liveness", "planted bug", "reached")
TWIN = "twin"
"""The kind of a model that is derived from a planted bug, and has no table of its own."""
TIERS = ("quick", "full")
VERDICTS = ("holds", "violated")
DEADLOCK = "Deadlock"
LIST = "models.toml"
HEAP_MB = 1024
STEPS, SEED = 100, 1
"""The defaults for random runs."""
_LARGEST = {"runs": 2**63 - 1, "steps": 2**31 - 1, "seed": 2**63 - 1}  # TLC reads them as integers of Java

LENGTHS = ("brief", "medium", "long")
"""A brief model runs without the JVM's optimizing compiler. A long one of the full tier runs alone on all cores."""


@attrs.frozen(kw_only=True)
class Model:
    """One model: its files, and the result that TLC must give.

    `listed_in` is the `models.toml` with its table, and `pinned_in` the file that has its counts. A model that is given
    as a `.cfg` file has neither. `sources` says where the modules that it uses are.

    `premises` are those of its guarantees, and `witnessed` is the recorded digest of the text on which it reached them.
    `recorded` is that of the text on which it last gave its expected result. For a planted bug, `planted` has the
    definitions that it replaces, and its base does not. `tlc_cache` turns on the cache of a TLC other than the bundled
    one, and `pinned_with_cache` says that it was on for the pinned result. `changed_constants` has the entries that
    `with_constants` has added, and `changed_runs` the settings of `with_runs`.
    """

    name: str
    module: Path
    _config: Path | GeneratedConfig
    checks: str
    kind: str
    tier: str
    verdict: str
    by: str | None
    states: int | None
    depth: int | None
    reaches: tuple[str, ...] = ()
    premises: tuple[Premise, ...] = ()
    unreached: tuple[str, ...] = ()
    witnessed: str | None = None
    recorded: str | None = None
    fix: tuple[tuple[str, str], ...] = ()
    deadlock: bool
    verify: bool
    ci: bool = False
    spans: str = ""
    theorem: int | None = None
    note: str
    length: str
    heap_mb: int
    tlc_cache: bool = False
    pinned_with_cache: bool = False
    random: RandomRuns | None = None
    reaching_runs: int = 1
    base: str | None = None
    planted: tuple[str, ...] = ()
    new_constants: tuple[str, ...] = ()
    changed_constants: tuple[str, ...] = ()
    changed_runs: tuple[tuple[str, int], ...] = ()
    listed_in: Path | None = None
    pinned_in: Path | None = None
    sources: Sources = attrs.field(factory=Sources, eq=False, repr=False)
    _snapshot: GeneratedConfig | None = attrs.field(default=None, eq=False, repr=False)

    def with_snapshot(self) -> "Model":
        """Returns the model with a copy of its present `.cfg` file, for one check and the report on it.

        The author may add an invariant to the file while TLC runs, and the report must not say that it holds.
        """
        if not isinstance(self._config, Path) or self.changed_constants:
            return self
        return attrs.evolve(self, snapshot=GeneratedConfig(name=self.name, text=text_of(self._config)))

    def with_constants(self, entries: Sequence[str]) -> "Model":
        """Returns the model with entries such as `N = 7` added to its CONSTANTS. No file changes.

        Raises InputError for an entry that TLC would not read.
        """
        added = Configuration(constants=bases.constants_in(entries, "--constant"), sections={})
        own = self.configuration
        text = attrs.evolve(own, constants={**own.constants, **added.constants}).text()
        config = GeneratedConfig(name=self.name, text=text)
        return attrs.evolve(
            self,
            config=self._config if isinstance(self._config, Path) else config,
            snapshot=config,
            new_constants=(*self.new_constants, *added.valued),
            changed_constants=tuple(entries),
        )

    def with_runs(self, settings: Mapping[str, int]) -> "Model":
        """Returns the model with other `runs`, `steps` or `seed`. Raises InputError if it then has no `runs`."""
        stored = attrs.asdict(self.random) if self.random else {}
        if "runs" not in (*stored, *settings):
            raise InputError(f"--{next(iter(settings))} is for random runs, and {self.name} has none: add --runs")
        random = random_runs(self.name, {**stored, **settings})
        return attrs.evolve(self, random=random, changed_runs=tuple(settings.items()))

    @property
    def is_changed(self) -> bool:
        """Whether it has other constants or random runs than its files state."""
        return bool(self.changed_constants or self.changed_runs)

    @property
    def checked_config(self) -> Path:
        """A file with `config_text`: the snapshot if there is one, or else `config`."""
        return self._snapshot.path() if self._snapshot and isinstance(self._config, Path) else self.config

    @property
    def config(self) -> Path:
        """The `.cfg` file for TLC. A generated one is written into a temporary directory when it is first needed."""
        return self._config if isinstance(self._config, Path) else self._config.path()

    @property
    def config_text(self) -> str:
        """The text of that file, or of its snapshot."""
        if not isinstance(self._config, Path):
            return self._config.text
        return self._snapshot.text if self._snapshot else text_of(self._config)

    @property
    def configuration(self) -> Configuration:
        """The content of that file."""
        return Configuration.parse(self.config_text)

    @property
    def configured_in(self) -> Path:
        """The model's own `.cfg` file, or the list with the table from which its configuration is generated."""
        return self._config if isinstance(self._config, Path) else self.listed_in or self.config

    @property
    def folder(self) -> Path:
        """The folder in which the model is stated."""
        return (self.listed_in or self.config).parent

    @property
    def claimed(self) -> tuple[Premise, ...]:
        """The premises that it must reach."""
        return tuple(each for each in self.premises if each.name not in self.unreached)

    @property
    def unclaimed(self) -> dict[str, tuple[str, ...]]:
        """The other premises, each with the guarantees that may therefore hold trivially, in whole or in part."""
        return {each.name: each.guarantees for each in self.premises if each.name in self.unreached}

    @property
    def ties_a_proof(self) -> bool:
        """Whether it compares a module with the system of a proof. A harmless edit may violate such a model."""
        return self.checks.startswith("PR")

    @property
    def in_ci(self) -> bool:
        """Whether the tests run it."""
        return self.verify or self.ci

    @property
    def runs_alone(self) -> bool:
        """Whether the model is long enough to run alone, and can use all cores."""
        is_long = self.length == "long" and (self.tier == "full" or bool(self.changed_constants))
        return is_long and self.kind != "liveness" and not self.random

    @property
    def brief(self) -> bool:
        """Whether it takes a few seconds at most."""
        return self.length == "brief"


def load_models(path: Path) -> tuple[Model, ...]:
    """Returns the models of the file `path` in its order; if it is a directory, of each `models.toml` below it.

    The models of several files are ordered by the module that they check. Bases and modules may be anywhere in the
    directory, or in a directory above it that has the `results.toml`. A `base` or `module` that is not there is the
    bundled one, unless the directory is a copy of the specification. Raises InputError with the name of the model if a
    table is not as described at the top of this module.
    """
    lists = _lists_below(path) if path.is_dir() else [path]
    if not lists:
        raise InputError(f"there is no {LIST} in {path} or below it: name another directory")
    catalog = _Catalog(path if path.is_dir() else path.parent, lists)
    models = [catalog.model(name) for name, (file, _) in catalog.tables.items() if file in lists]
    catalog.refuse_unused_premises()
    return tuple(sorted(models, key=lambda model: model.checks) if len(lists) > 1 else models)


def table_beside(config: Path) -> Mapping[str, Any]:
    """Returns the table of a `.cfg` file in the list beside it; empty if there is none. Raises InputError if wrong."""
    listed = config.with_name(LIST)
    table = tables_in(listed).get(config.stem, {}) if listed.is_file() else {}
    if table:
        _KEYS.check(config.stem, table)
    return table


def select(models: Sequence[Model], names: Iterable[str] = (), tier: str | None = None) -> tuple[Model, ...]:
    """Returns the models with these names, in their order.

    A name is that of a model or of a module; a module stands for the models that check it. The tier "quick" leaves out
    longer models, unless they are named themselves. Raises InputError for an unknown name, with similar ones, and for a
    module that has only longer models.
    """
    known = dict.fromkeys(name for model in models for name in (model.name, model.checks))
    wanted = tuple(names)
    for name in wanted:
        if name not in known:
            near = difflib.get_close_matches(name, known, n=3, cutoff=0.5)
            hint = f"did you mean {' or '.join(near)}?" if near else "see vsync models --list --full"
            raise InputError(f"unknown model or module {name!r}: {hint}")
    if tier is not None and tier not in TIERS:
        raise InputError(f"unknown tier {tier!r}: choose {one_of(TIERS)}")
    in_tier = [model for model in models if tier != "quick" or model.tier == "quick"]
    if not wanted:
        return tuple(in_tier)
    for name in wanted:
        if not any(name in (model.name, model.checks) for model in in_tier) and name not in {m.name for m in models}:
            raise InputError(f"{name} has no quick models: run vsync models {name} --full")
    return tuple(model for model in models if model.name in wanted or (model in in_tier and model.checks in wanted))


def refuse_unknown_constants(model: Model, library: Sequence[Path]) -> None:
    """Raises InputError if TLC would ignore what a model gives to a name."""
    modules = modules_used(model.module, library)
    refuse_unsettable(model.configuration, modules, model.module.stem, model.new_constants)


def models_to_verify(models: Sequence[Model]) -> tuple[Model, ...]:
    """Returns the models that `vsync verify` chooses from; if no model has the key `verify`, the quick ones."""
    return tuple(model for model in models if model.verify) or select(models, tier="quick")


_TYPES: dict[str, tuple[type, ...]] = {
    **dict.fromkeys(("module", "checks", "kind", "tier", "verdict", "by", "note", "length", "base", "spans"), (str,)),
    **dict.fromkeys(("states", "depth", "heap_mb", "runs", "steps", "seed", "reaching_runs", "theorem"), (int,)),
    "seconds": (int, float),
    **dict.fromkeys(("deadlock", "verify", "ci", "tlc_cache", WITH_CACHE), (bool,)),
    **dict.fromkeys(("reaches", "unreached"), (list,)),
    "fix": (dict,),
}
_KEYS = TableKeys(
    types=_TYPES,
    required=("checks", "kind", "tier", "verdict", "note"),
    choices={"kind": KINDS, "tier": TIERS, "verdict": VERDICTS},
    checked_elsewhere=bases.KEYS,
)


class _Catalog:
    """The tables of some lists of models, with all that they refer to: other tables, modules and results."""

    def __init__(self, directory: Path, lists: Sequence[Path]) -> None:
        from vsync.modelcheck.catalog.premises import Premises  # a model that is a file starts sooner without it

        self._results = find_results(directory)
        recorded = read_results(self._results) if self._results else {}
        self._counts, self._witnessed = recorded.get(MODELS, {}), recorded.get(PREMISES, {})
        self._deferred = recorded.get(DEFERRED, {})
        root = self._results.parent if self._results else directory
        own = {file.resolve() for file in lists}
        others = [file for file in _lists_below(root) if file.resolve() not in own] if self._results else []
        self.tables: dict[str, tuple[Path, dict[str, Any]]] = {}
        for file in (*lists, *others):
            for name, table in _read_tables(file).items():
                if name in self.tables:
                    raise InputError(f"the model {name} appears twice in {root}: rename one of them")
                self.tables[name] = (file, table)
        self._sources = Sources.below(root)
        self._premises = Premises(self._sources.folders)
        in_folders = {name: (file.parent, each) for name, (file, each) in self.tables.items()}
        self._configurations = Configurations(in_folders, bundled=None if self._sources.copy else _bundled)

    def model(self, name: str) -> Model:
        """Returns the model of one table, or raises InputError."""
        file, table = self.tables[name]
        random = random_runs(name, table)
        in_table = self._results is None or "states" in table or "depth" in table
        has_counts = table["verdict"] == "holds" and random is None
        counts: Mapping[str, Any] = {}
        if in_table:
            counts = table
        elif has_counts and name not in self._deferred:  # the counts of a deferred model are those of an earlier text
            counts = self._counts.get(name, {})
        config, module = self._configurations.source(name), self._module(name)
        configuration = self._configurations.content(name)
        listed = configuration.listed
        model = Model(
            name=name,
            config=config,
            module=module,
            checks=table["checks"],
            kind=table["kind"],
            tier=table["tier"],
            verdict=table["verdict"],
            by=table.get("by"),
            states=counts.get("states"),
            depth=counts.get("depth"),
            reaches=tuple(table.get("reaches", ())),
            premises=self._premises.of(table["checks"], module.stem, listed, name)
            if table["verdict"] == "holds"
            else (),
            unreached=tuple(map(str, table.get("unreached", ()))),
            witnessed=str(self._witnessed.get(name, {}).get("digest", "")) or None,
            recorded=str(self._counts.get(name, {}).get("digest", "")) or None,
            deadlock=checks_deadlock(name, table.get("deadlock"), configuration, module, self._library),
            verify=table.get("verify", False),
            ci=table.get("ci", False),
            spans=table.get("spans", ""),
            theorem=table.get("theorem"),
            note=table["note"],
            length=_length(name, table),
            heap_mb=table.get("heap_mb", HEAP_MB),
            tlc_cache=table.get("tlc_cache", False),
            pinned_with_cache=bool((self._counts.get(name, {}) | table).get(WITH_CACHE)),
            random=random,
            reaching_runs=table.get("reaching_runs", 1),
            fix=_fix(name, table),
            base=table.get("base"),
            planted=self._planted(name),
            new_constants=self._configurations.new_constants(name),
            listed_in=file,
            pinned_in=file if in_table else self._results,
            sources=self._sources,
        )
        _check_verdict(model, listed)
        _check_reaches(model)
        return model

    def refuse_unused_premises(self) -> None:
        """Raises InputError for premises that apply to no model. A copy of the specification may lack some models."""
        if self._sources.copy is None:
            self._premises.refuse_unknown_models(self.tables)
            self._premises.refuse_unused(
                [
                    (table["checks"], self._configurations.content(name).listed)
                    for name, (_, table) in self.tables.items()
                ]
            )

    def _planted(self, name: str) -> tuple[str, ...]:
        table = self.tables[name][1]
        if table["kind"] != "planted bug" or "base" not in table:
            return ()
        own, base = self._configurations.content(name).constants, self._configurations.of_base(name).constants
        return tuple(each for each, given in own.items() if given.startswith("<-") and each not in base)

    def _module(self, name: str) -> Path:
        """Returns the module of a model: beside its list, or else the first one of that name in the directory."""
        file, table = self.tables[name]
        own = file.parent / f"{table.get('module', name)}.tla"
        if found := own if own.is_file() else self._modules.get(own.name):
            return found
        if not self._sources.copy and table.get("module") in bundled_modules():
            return bundled_modules()[table["module"]]
        raise InputError(f"{name}: there is no {own.name} beside models.toml: add it or set `module`")

    @cached_property
    def _library(self) -> tuple[Path, ...]:
        return self._sources.search_path(module_folders())

    @cached_property
    def _modules(self) -> dict[str, Path]:
        return {path.name: path for folder in reversed(self._sources.folders) for path in folder.glob("*.tla")}


@cache
def _bundled() -> Configurations:
    """Returns the configurations of the bundled models."""
    lists = _lists_below(spec_directory())
    return Configurations({name: (file.parent, table) for file in lists for name, table in tables_in(file).items()})


def _lists_below(directory: Path) -> list[Path]:
    """Returns the lists of models in a directory. Those in a folder `checks` come after the models that they add to."""
    # A list counts even in a hidden folder. Most of those belong to other programs, so there `rglob` does the search:
    # it follows no link, and passes over what it cannot read.
    hidden = [
        file
        for file in directory.rglob(LIST)
        if not any(is_environment(directory / folder) for folder in file.relative_to(directory).parents[:-1])
    ]
    lists = {file.parent.resolve(): file for file in (*files_below(directory, LIST), *hidden)}.values()
    return sorted(lists, key=lambda file: ("checks" in file.relative_to(directory).parts, file))


def _read_tables(path: Path) -> dict[str, dict[str, Any]]:
    """Returns the tables of one list of models. Raises InputError unless each has the keys of a model."""
    tables = tables_in(path)
    for name, table in tables.items():
        _KEYS.check(name, table)
    return tables


def _fix(name: str, table: dict[str, Any]) -> tuple[tuple[str, str], ...]:
    """Returns the replacements that remove a planted bug from its configuration."""
    fix = tuple(table.get("fix", {}).items())
    if fix and (table["kind"] != "planted bug" or not all(isinstance(right, str) for _, right in fix)):
        raise InputError(f"{name}: `fix` is only for planted bugs, and maps texts to texts: correct or remove it")
    return fix


def random_runs(name: str, table: Mapping[str, Any]) -> RandomRuns | None:
    """Returns the random runs that a table asks for, if any."""
    if "reaching_runs" in table and not table.get("reaches"):
        raise InputError(f"{name}: `reaching_runs` counts the runs that reach a case: add `reaches`, or remove it")
    if "runs" not in table:
        if stray := sorted({"steps", "seed", "reaching_runs"} & table.keys()):
            raise InputError(f"{name}: `{stray[0]}` is for random runs: add `runs`, or remove it")
        return None
    if {"states", "depth"} & table.keys() or table.get("kind") == "liveness":
        raise InputError(f"{name}: random runs have no counts to pin, and show no liveness: remove `runs` or those")
    for key, largest in _LARGEST.items():
        if table.get(key, 0) > largest:
            raise InputError(f"{name}: {key} is {table[key]}, but must be at most {largest}")
    return RandomRuns(runs=table["runs"], steps=table.get("steps", STEPS), seed=table.get("seed", SEED))


def _length(name: str, table: dict[str, Any]) -> str:
    """Returns a model's `length`. Without one, it follows from `seconds`, which release 0.1.0 wrote, or the verdict."""
    if "length" in table:
        if table["length"] not in LENGTHS:
            raise InputError(f"{name}: unknown length {table['length']!r}: choose {one_of(LENGTHS)}")
        return str(table["length"])
    if "seconds" in table:
        if table["seconds"] <= 15:
            return "brief"
        return "medium" if table["seconds"] < 60 else "long"
    return "brief" if (table["tier"], table["verdict"]) == ("quick", "violated") else "medium"


def _check_reaches(model: Model) -> None:
    """Raises InputError if `reaches` lists anything but names of formulas, or stands where TLC stops early."""
    for name in model.reaches:
        if not isinstance(name, str) or kind_of(name) is None:
            raise InputError(f"{model.name}: {name!r} in `reaches` must end with Inv or Step")
    if model.reaches and model.verdict != "holds":
        raise InputError(f"{model.name}: `reaches` is allowed only where the verdict is 'holds': remove it")


def _check_verdict(model: Model, listed: Listed) -> None:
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
    nameable = (*listed.invariants, *listed.properties, *([DEADLOCK] if model.deadlock else []))
    if model.by not in nameable:
        raise InputError(
            f"{model.name}: `by` is {model.by!r}, but its configuration checks "
            f"{', '.join(nameable) or 'nothing'}: correct one of them"
        )
