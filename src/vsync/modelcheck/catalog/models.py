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
    spans = "channels that reorder"  # a situation that the module claims to handle; quick checks prefer such models
    theorem = 1                      # the number of the THEOREM to check: see `vsync.modelcheck.catalog.theorems`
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
    """One TLC model: its files, its settings, and the result that TLC must give.

    Most attributes are the keys of the model's table, which the docstring of this module describes.

    Attributes:
        premises: The situations without which the model's guarantees hold vacuously. See `claimed` and `unclaimed`.
        witnessed: The recorded digest of the version in which the model last reached its premises.
        recorded: The recorded digest of the version in which the model last gave its expected result.
        tlc_cache: Whether to turn on TLC's own cache. It applies only to a TLC other than the bundled one.
        pinned_with_cache: Whether that cache was on when the result was pinned.
        planted: For a planted bug, the definitions that its configuration replaces and its base does not.
        changed_constants: The entries that `with_constants` has added.
        changed_runs: The settings that `with_runs` has applied.
        listed_in: The `models.toml` with the model's table. It is None for a model that is given as a `.cfg` file.
        pinned_in: The file with the model's expected state count and depth. It is None if `listed_in` is.
        sources: Where to find the modules that the model uses.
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
        """Returns a copy of the model that is not affected by later edits of its `.cfg` file.

        Use the copy for one check and its report. Suppose that the author adds an invariant to the file while TLC runs.
        The report must not say that this invariant holds.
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
        """Returns a copy of the model with different settings for its random runs: `runs`, `steps` or `seed`.

        Raises InputError if neither the model nor `settings` gives the number of runs.
        """
        stored = attrs.asdict(self.random) if self.random else {}
        if "runs" not in (*stored, *settings):
            raise InputError(f"--{next(iter(settings))} is for random runs, and {self.name} has none: add --runs")
        random = random_runs(self.name, {**stored, **settings})
        return attrs.evolve(self, random=random, changed_runs=tuple(settings.items()))

    @property
    def is_changed(self) -> bool:
        """Whether `with_constants` or `with_runs` has overridden the settings in the model's files."""
        return bool(self.changed_constants or self.changed_runs)

    @property
    def checked_config(self) -> Path:
        """The `.cfg` file to give to TLC: the copy that `with_snapshot` has taken if there is one, or else `config`."""
        return self._snapshot.path() if self._snapshot and isinstance(self._config, Path) else self.config

    @property
    def config(self) -> Path:
        """The `.cfg` file for TLC. A generated one is written into a temporary directory when it is first needed."""
        return self._config if isinstance(self._config, Path) else self._config.path()

    @property
    def config_text(self) -> str:
        """The text of the model's configuration. After `with_snapshot`, later edits of the file do not change it."""
        if not isinstance(self._config, Path):
            return self._config.text
        return self._snapshot.text if self._snapshot else text_of(self._config)

    @property
    def configuration(self) -> Configuration:
        """The model's configuration, parsed from `config_text`."""
        return Configuration.parse(self.config_text)

    @property
    def configured_in(self) -> Path:
        """The file that states the model's configuration: its own `.cfg` file, or `models.toml` if it has a base."""
        return self._config if isinstance(self._config, Path) else self.listed_in or self.config

    @property
    def folder(self) -> Path:
        """The folder with the model's `models.toml`, or with its `.cfg` file if the model was given as a file."""
        return (self.listed_in or self.config).parent

    @property
    def claimed(self) -> tuple[Premise, ...]:
        """The premises that the model must reach: all except those that its table lists under `unreached`."""
        return tuple(each for each in self.premises if each.name not in self.unreached)

    @property
    def unclaimed(self) -> dict[str, tuple[str, ...]]:
        """The premises that the model's table lists under `unreached`, each with the guarantees that depend on it.

        Those guarantees may hold vacuously in this model, in whole or in part.
        """
        return {each.name: each.guarantees for each in self.premises if each.name in self.unreached}

    @property
    def ties_a_proof(self) -> bool:
        """Whether the model compares a module with the abstraction that a proof is about (a `PR...` module).

        Even a harmless edit of the specification may violate such a model.
        """
        return self.checks.startswith("PR")

    @property
    def in_ci(self) -> bool:
        """Whether the test suite runs this model."""
        return self.verify or self.ci

    @property
    def runs_alone(self) -> bool:
        """Whether the model should run on all cores with no other model beside it, because it takes long."""
        is_long = self.length == "long" and (self.tier == "full" or bool(self.changed_constants))
        return is_long and self.kind != "liveness" and not self.random

    @property
    def brief(self) -> bool:
        """Whether the model's check is expected to take at most about 15 seconds."""
        return self.length == "brief"


def load_models(path: Path) -> tuple[Model, ...]:
    """Reads the models of a `models.toml` file, or of all such files below a directory.

    The models of one file are returned in the file's order. The models of several files are ordered by the module that
    they check.

    A model's `base` and `module` may be anywhere in the directory, or in a directory above it that has the
    `results.toml`. If they are not there, the bundled ones are used, unless the directory is a copy of the
    specification.

    Raises InputError with the name of the model if a table is not as described at the top of this module.
    """
    lists = _lists_below(path) if path.is_dir() else [path]
    if not lists:
        raise InputError(f"there is no {LIST} in {path} or below it: name another directory")
    catalog = _Catalog(path if path.is_dir() else path.parent, lists)
    models = [catalog.model(name) for name, (file, _) in catalog.tables.items() if file in lists]
    catalog.refuse_unused_premises()
    return tuple(sorted(models, key=lambda model: model.checks) if len(lists) > 1 else models)


def table_beside(config: Path) -> Mapping[str, Any]:
    """Returns the table for a `.cfg` file from the `models.toml` in the same folder.

    The result is empty if there is no such table. Raises InputError if the table is malformed.
    """
    listed = config.with_name(LIST)
    table = tables_in(listed).get(config.stem, {}) if listed.is_file() else {}
    if table:
        _KEYS.check(config.stem, table)
    return table


def select(models: Sequence[Model], names: Iterable[str] = (), tier: str | None = None) -> tuple[Model, ...]:
    """Returns the models that the user has asked for by name and tier, in the order of `models`.

    A name is that of a model or of a module. A module's name selects the models that check the module, and no name at
    all selects every model. The tier "quick" leaves out the models of the full tier, except those that are named
    explicitly.

    Raises InputError for an unknown name, and for a module that has no model in the tier.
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
    """Raises InputError if a model's configuration sets a name that TLC would silently ignore, such as a typo."""
    modules = modules_used(model.module, library)
    refuse_unsettable(model.configuration, modules, model.module.stem, model.new_constants)


def models_to_verify(models: Sequence[Model]) -> tuple[Model, ...]:
    """Returns the models from which `vsync verify` chooses.

    These are the models with `verify = true`. If there are none, they are all models of the quick tier.
    """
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
    """Builds `Model` objects from some `models.toml` files, and finds the bases, modules and results that they need."""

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
        """Builds the model with this name from its table. Raises InputError if the table is inconsistent."""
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
        """Raises InputError if `premises.toml` or `steps.toml` has an entry that applies to no model.

        A copy of the specification is not checked, because it may lack some models.
        """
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
        """Returns the path of the TLA+ module that a model runs.

        The module is looked for beside the model's `models.toml`, then in the rest of the directory, and last among the
        bundled modules.
        """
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
    """Returns the paths of all `models.toml` files below a directory.

    Files below a folder named `checks` come last, because their models supplement those of the other files.
    """
    # A `models.toml` counts even in a hidden folder. Most hidden folders belong to other programs, so we search them
    # with `rglob`, which follows no link and skips what it cannot read.
    hidden = [
        file
        for file in directory.rglob(LIST)
        if not any(is_environment(directory / folder) for folder in file.relative_to(directory).parents[:-1])
    ]
    lists = {file.parent.resolve(): file for file in (*files_below(directory, LIST), *hidden)}.values()
    return sorted(lists, key=lambda file: ("checks" in file.relative_to(directory).parts, file))


def _read_tables(path: Path) -> dict[str, dict[str, Any]]:
    """Returns the tables of one `models.toml`, by model name. Raises InputError for a wrong or missing key."""
    tables = tables_in(path)
    for name, table in tables.items():
        _KEYS.check(name, table)
    return tables


def _fix(name: str, table: dict[str, Any]) -> tuple[tuple[str, str], ...]:
    """Returns the replacements that remove a planted bug from its configuration, from the table's key `fix`.

    Each replacement is a pair of the text with the bug and the correct text.
    """
    fix = tuple(table.get("fix", {}).items())
    if fix and (table["kind"] != "planted bug" or not all(isinstance(right, str) for _, right in fix)):
        raise InputError(f"{name}: `fix` is only for planted bugs, and maps texts to texts: correct or remove it")
    return fix


def random_runs(name: str, table: Mapping[str, Any]) -> RandomRuns | None:
    """Returns the settings for random runs in a model's table, or None if the model is to be explored exhaustively.

    Raises InputError if the keys contradict each other. `name` is the model's name, for the message.
    """
    if "reaching_runs" in table and not table.get("reaches"):
        raise InputError(f"{name}: `reaching_runs` counts the runs that reach a case: add `reaches`, or remove it")
    if "runs" not in table:
        if stray := sorted({"steps", "seed", "reaching_runs"} & table.keys()):
            raise InputError(f"{name}: `{stray[0]}` is for random runs: add `runs`, or remove it")
        return None
    if {"states", "depth"} & table.keys() or table.get("kind") == "liveness":
        raise InputError(
            f"{name}: random runs have no counts to pin, and show no liveness: remove `runs`, or else "
            "remove `states` and `depth` and choose a kind other than liveness"
        )
    for key, largest in _LARGEST.items():
        if table.get(key, 0) > largest:
            raise InputError(f"{name}: {key} is {table[key]}, but must be at most {largest}")
    return RandomRuns(runs=table["runs"], steps=table.get("steps", STEPS), seed=table.get("seed", SEED))


def _length(name: str, table: dict[str, Any]) -> str:
    """Returns how long a model is expected to take: "brief", "medium" or "long".

    Normally this is the table's key `length`. Release 0.1.0 wrote `seconds` instead, which is converted. Without either
    key, the length is guessed from the tier and the expected verdict.
    """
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
    """Raises InputError if a model's key `reaches` is invalid.

    Each entry must name a formula that ends with `Inv` or `Step`. The model must also be expected to hold, because TLC
    stops at a violation, possibly before it has reached the listed cases.
    """
    for name in model.reaches:
        if not isinstance(name, str) or kind_of(name) is None:
            raise InputError(f"{model.name}: {name!r} in `reaches` must end with Inv or Step")
    if model.reaches and model.verdict != "holds":
        raise InputError(f"{model.name}: `reaches` is allowed only where the verdict is 'holds': remove it")


def _check_verdict(model: Model, listed: Listed) -> None:
    """Raises InputError if a model's kind, expected verdict, key `by` and stored state count contradict each other."""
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
