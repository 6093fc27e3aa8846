"""Derives the evidence for each behaviour of the shipped system, as the table in `spec/checks/README.md`.

`spec/checks/behaviours.toml` only says where to look. What is found there comes from the lists of models, the trace
modules, `spec/checks/traces/coverage.toml`, the proofs, and for the core modules the steps that TLC has recorded.
A model counts only while `results.toml` has its result for its present text.
"""

import re
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, cached_property
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.catalog.digests import model_digests, premise_digests
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.proofs.language import Proof
from vsync.modelcheck.proofs.proofs import PROOFS
from vsync.modelcheck.tla.tla_source import Module, modules_used, resolve
from vsync_dev.taken_steps import NEXT, taken_steps

COMPOSED: Final = "System"
"""The module that composes the others."""
WITH_OWN_TEST: Final = (
    "TraceTools",
    "TraceLease",
    "TraceWatermarks",
    "TraceLifecycle",
    "TraceGroupRpc",
    "TraceReplicatedData",
    "TraceDurability",
    "TraceCbcast",
)
"""The trace modules for which a test has TLC check every action that they name."""

Row = tuple[str, ...]


@attrs.frozen(kw_only=True)
class Behaviour:
    """A table of `behaviours.toml`, whose head describes the fields."""

    name: str
    module: str = ""
    actions: Sequence[str] = ()
    steps: Sequence[str] = ()
    traced: str = ""
    machine: str = ""
    composes: bool = False
    models: str = ""
    proofs: Sequence[str] = ()
    proved: str = ""
    leaves_out: str = ""


class Evidence:
    """The evidence in the specification at `directory`. Bold marks what CI runs, which includes all proofs."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._library = module_folders(directory)
        self._modules = cache(lambda path: modules_used(path, self._library))
        self.models = load_models(directory)
        self.behaviours = tuple(
            Behaviour(name=name, leaves_out=table.pop("except", ""), **table)
            for name, table in tomllib.loads(
                (directory / "checks" / "behaviours.toml").read_text(encoding="utf-8")
            ).items()
        )
        self.specified = [behaviour for behaviour in self.behaviours if behaviour.module]
        for behaviour in self.specified:
            self._check(behaviour)

    def overview(self) -> Iterator[Row]:
        """Yields for each behaviour: its name, module, refinements, composition, traces and proofs."""
        for each in self.specified:
            holding = self._holding(each, each.module)
            refining = [model for model in holding if model.kind == "refinement"]
            composed = self._holding(each, COMPOSED)
            if each.module in NEXT:
                takers = self._taking(each, each.module)
                refining = [*refining, *takers] if takers else []
            if each.module == "Groups":  # its calls are actions of the composed system, too
                takers = self._taking(each, COMPOSED)
                composed = [*composed, *takers] if takers else []
            refined = dict.fromkeys(name for model in refining for name in self._refined_by(model))
            module = f"[`{each.module}`](../../spec/{self._file_of(each).relative_to(self._directory).as_posix()})"
            ties = self._traces(each), each.machine and f"**`{each.machine}`**"
            yield (
                each.name,
                f"{module}, except {each.leaves_out}" if each.leaves_out else module,
                _marked(", ".join(refined) or "yes", _any_in_ci(refining)) if refining else "no",
                _marked("yes", _any_in_ci(composed)) if composed else "no",
                ", ".join(filter(None, ties)) or ("no, it only composes other modules" if each.composes else "no"),
                ", ".join(f"**`{proof.name}`**" for proof in self._proofs(each)) or "no",
            )

    @cached_property
    def outdated(self) -> dict[str, Model]:
        """The models for whose present text no result is recorded, or not that they reach their premises."""
        texts, claims = model_digests(self.models, self._library), premise_digests(self.models, self._library)
        return {
            model.name: model
            for model in self.models
            if model.recorded != texts[model.name] or (model.claimed and model.witnessed != claims[model.name])
        }

    # ------------------------------------------------------------------------------------------- the columns

    def _holding(self, behaviour: Behaviour, checks: str) -> list[Model]:
        models = self._models_of(behaviour, checks)
        return [model for model in models if model.verdict == "holds" and model.name not in self.outdated]

    def _file_of(self, behaviour: Behaviour) -> Path:
        return next(self._directory.glob(f"*/{behaviour.module}.tla"), self._directory / f"{behaviour.module}.tla")

    def _check(self, behaviour: Behaviour) -> None:
        """Raises InputError if a behaviour names what the specification lacks."""
        path = self._file_of(behaviour)
        modules = self._modules(path) if path.is_file() else {}
        if missing := [name for name in behaviour.actions if not resolve(modules, behaviour.module, name)]:
            raise InputError(f"{behaviour.module} has no {missing[0]}: correct {behaviour.name} in behaviours.toml")

    def _models_of(self, behaviour: Behaviour, checks: str) -> list[Model]:
        """Returns the models of the module `checks` that exercise a behaviour."""
        return [
            model
            for model in self.models
            if model.checks == checks
            and (checks == behaviour.module or behaviour.module in self._modules(model.module))
            and re.search(behaviour.models, f"{model.name} {model.note} {model.config_text}")
        ]

    def _taking(self, behaviour: Behaviour, module: str) -> list[Model]:
        """Returns the models that take the steps of a behaviour in `module`; none unless each step is taken."""
        takers = [self._taken.get((module, step), []) for step in behaviour.steps or behaviour.actions]
        return [model for models in takers for model in models] if all(takers) else []

    @cached_property
    def _taken(self) -> dict[tuple[str, str], list[Model]]:
        return taken_steps(model for model in self.models if model.name not in self.outdated)

    def _refined_by(self, model: Model) -> Iterator[str]:
        """Yields the modules of whose instances the properties of a model speak."""
        modules = self._modules(model.module)
        for name in model.configuration.listed.properties:
            if definition := resolve(modules, model.module.stem, name):
                for used in re.findall(r"\w+(?:\([^()]*\))?!\w+", definition.body):
                    if found := resolve(modules, definition.module, re.sub(r"\(.*\)", "", used)):
                        yield f"`{found.module.removesuffix('Mapping')}`"

    def _traces(self, behaviour: Behaviour) -> str:
        """Returns which trace module has all actions of a behaviour, and whether the tests give it such steps."""
        coverage = tomllib.loads((self._directory / "checks" / "traces" / "coverage.toml").read_text(encoding="utf-8"))
        untaken = {each["action"] for each in coverage.get("untaken", ())}
        steps = {f"{behaviour.module}!{action}" for action in behaviour.actions}
        names = [name for name, modules in self._trace_modules.items() if _validates(modules, behaviour)]
        if not names:
            return ""
        name = min(names, key=lambda name: (COMPOSED not in name, behaviour.module not in name))
        return _marked(
            f"`{name}`", name in WITH_OWN_TEST or (behaviour.module in coverage["modules"] and not steps & untaken)
        )

    @cached_property
    def _trace_modules(self) -> dict[str, dict[str, Module]]:
        return {
            path.stem: self._modules(path)
            for path in sorted((self._directory / "checks" / "traces").glob("Trace*.tla"))
        }

    def _proofs(self, behaviour: Behaviour) -> Iterator[Proof]:
        named = (PROOFS[name] for name in behaviour.proofs)
        return (proof for proof in named if any(re.search(behaviour.proved, each.name) for each in proof.actions))


def _validates(modules: dict[str, Module], behaviour: Behaviour) -> bool:
    """Whether a trace module uses the module of a behaviour, and takes each of its actions by name."""
    module = behaviour.traced or behaviour.module
    text = "\n".join(module.plain for name, module in modules.items() if name.startswith("Trace"))
    named = (re.search(rf'"(?:{module}!)?{action}"', text) for action in behaviour.actions)
    return module in modules and all(named)


def _any_in_ci(models: Iterable[Model]) -> bool:
    return any(model.in_ci for model in models)


def _marked(text: str, in_ci: bool) -> str:
    return f"**{text}**" if in_ci else text
