"""Derives the evidence for each behaviour of the shipped system, as the tables of `docs/concepts/verification.md`.

`spec/checks/seams.toml` gives the table of `docs/reference/spec-coverage.md`. It and `spec/checks/behaviours.toml` only
say where to look. What is found there comes from the lists of models, the trace modules,
`spec/checks/traces/coverage.toml`, the proofs, and the verdicts that Apalache has given on the present modules.
"""

import re
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, cached_property
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.locate import module_folders
from vsync.modelcheck.apalache.symbolic_models import SymbolicModel
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.twins import StoredTwins
from vsync.modelcheck.proofs.language import Proof
from vsync.modelcheck.proofs.proofs import PROOFS
from vsync.modelcheck.proofs.wrappers import proof_models
from vsync.modelcheck.tla.tla_source import Module, modules_used, resolve

COMPOSED: Final = "System"
"""The module that composes the others."""
MULTICASTING = ("Flush", "Cbcast", "CbcastLists", "Abcast", "Gbcast", "Groups", COMPOSED)
WITH_OWN_TEST: Final = (
    "TraceTools",
    "TraceLease",
    "TraceWatermarks",
    "TraceLifecycle",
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
    traced: str = ""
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
            holding = [model for model in self._models_of(each, each.module) if model.verdict == "holds"]
            refining = [model for model in holding if model.kind == "refinement"]
            composed = [model for model in self._models_of(each, COMPOSED) if model.verdict == "holds"]
            refined = dict.fromkeys(name for model in refining for name in self._refined_by(model))
            module = f"[`{each.module}`](../../spec/{self._file_of(each).relative_to(self._directory).as_posix()})"
            yield (
                each.name,
                f"{module}, except {each.leaves_out}" if each.leaves_out else module,
                _marked(", ".join(refined) or "yes", _any_in_ci(refining)) if refining else "no",
                _marked("yes", _any_in_ci(composed)) if composed else "no",
                self._traces(each),
                ", ".join(f"**`{proof.name}`**" for proof in self._proofs(each)) or "no",
            )

    def counts(self) -> Iterator[Row]:
        """Yields for each behaviour: its name, and how many models hold, and how many have a planted bug."""
        for each in self.specified:
            own = self._models_of(each, each.module)
            holding = [model for model in own if model.verdict == "holds"]
            yield each.name, _count(holding), _count([model for model in own if model.kind == "planted bug"])

    def bounds(self) -> Iterator[Row]:
        """Yields for each behaviour its largest explored model that CI checks, and the largest of all."""
        for each in (*self.specified, Behaviour(name="The composed system", module=COMPOSED)):
            explored = [model for model in self._models_of(each, each.module) if model.states]
            in_ci, of_all = self._largest(model for model in explored if model.in_ci), self._largest(explored)
            if explored:
                yield each.name, in_ci, "the same" if in_ci == of_all else of_all

    def refinements(self) -> Iterator[Row]:
        """Yields for each model in which a protocol with multicasts refines the service: its bounds and search."""
        for model in self.models:
            is_listed = re.fullmatch(rf"MC{model.checks}(Service.*|Full|RefinesFull|Random|ManyRuns)", model.name)
            if is_listed and model.kind == "refinement" and model.checks in MULTICASTING:
                yield _refinement(model)

    def store(self) -> Iterator[Row]:
        """Yields for each model in which a logged service refines the store: its bounds and search."""
        holding = (model for model in self.models if model.kind == "refinement")
        return (_refinement(model) for model in holding if "StoreProp" in model.configuration.listed.properties)

    def proofs(self) -> Iterator[Row]:
        """Yields for each proof: its name, what it proves, and what it leaves out."""
        return ((f"`{proof.name}`", proof.proves, proof.abstracts) for proof in PROOFS.values())

    def ties(self) -> Iterator[Row]:
        """Yields for each model that compares the specification with a proof: its name, bounds and search."""
        for model in self.models:
            if model.folder.name == "proofs" and model.verdict == "holds":
                yield _marked(f"`{model.name}`", model.in_ci), _bounds(model), _search(model)

    def apalache(self) -> Iterator[Row]:
        """Yields for each proof: its name, the sizes, and Apalache's current verdicts on it and on its mistakes."""
        models = proof_models(self._directory / "checks" / "apalache" / "apalache.toml")
        for holds in (model for model in models if not model.planted):
            planted = next((model for model in models if model.planted and model.proof == holds.proof), None)
            found = _given(planted, f"finds all {len(planted.planted)}") if planted else "none"
            yield f"`{holds.proof}`", holds.note, _given(holds, "holds"), found

    def seams(self) -> Iterator[Row]:
        """Yields for each planted bug of an assumption: the seam, the formula, the bug, and the model without the bug.

        Raises InputError if an assumption has no planted bug, or the bug no such model.
        """
        composed = [model for model in self.models if model.checks == COMPOSED]
        twins = StoredTwins(composed)
        for name, seam in tomllib.loads(
            (self._directory / "checks" / "seams.toml").read_text(encoding="utf-8")
        ).items():
            if not (bugs := [model for model in composed if model.by == name]):
                raise InputError(f"no model of {COMPOSED} violates {name} of seams.toml: plant a bug that does")
            for bug in bugs:
                if (twin := twins.of(bug)) is None:
                    raise InputError(f"no model holds at the bounds of {bug.name}: add one")
                yield (
                    f"`{seam['module']}` of `{seam['provider']}`: {seam['assumes']}" if bug is bugs[0] else "",
                    f"`{name}`",
                    _marked(f"`{bug.name}`", bug.in_ci),
                    f"{_marked(f'`{twin.name}`', twin.in_ci)}: {twin.note}",
                )

    # ------------------------------------------------------------------------------------------- the columns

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
            return "no"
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

    def _largest(self, models: Iterable[Model]) -> str:
        model = max(models, key=lambda model: model.states or 0, default=None)
        return "none" if model is None else f"`{model.name}`, {model.states:,} states: {_bounds(model)}"


def _refinement(model: Model) -> Row:
    return f"`{model.checks}`", _marked(f"`{model.name}`", model.in_ci), model.note, _search(model)


def _search(model: Model) -> str:
    """Returns how TLC explores a model. The number of its states would change with each edit of the specification."""
    return f"{model.random.runs:,} random runs" if model.random else "exhaustive"


def _bounds(model: Model) -> str:
    """Returns the note of a model if it states bounds of its own; else the sizes and numbers in its configuration."""
    if re.search(r"\b\d+ \w", model.note) and not re.search(r"(?i)^the same\b|\bas MC", model.note):
        return model.note
    constants = re.findall(r"(\w+) *= *(?:([1-9]\d*)|\{(\w[\w, ]*)\})", model.configuration.text())
    return ", ".join(f"{name} {number or len(elements.split(','))}" for name, number, elements in constants)


def _validates(modules: dict[str, Module], behaviour: Behaviour) -> bool:
    """Whether a trace module uses the module of a behaviour, and takes each of its actions by name."""
    module = behaviour.traced or behaviour.module
    text = "\n".join(module.plain for name, module in modules.items() if name.startswith("Trace"))
    named = (re.search(rf'"(?:{module}!)?{action}"', text) for action in behaviour.actions)
    return module in modules and all(named)


def _given(model: SymbolicModel, verdict: str) -> str:
    version = model.confirmed_by()
    return f"{verdict} ({version})" if version else "not checked"


def _any_in_ci(models: Iterable[Model]) -> bool:
    return any(model.in_ci for model in models)


def _count(models: Sequence[Model]) -> str:
    in_ci = sum(model.in_ci for model in models)
    return "none" if not models else f"**{in_ci}** of {len(models)}" if in_ci else f"0 of {len(models)}"


def _marked(text: str, in_ci: bool) -> str:
    return f"**{text}**" if in_ci else text
