"""Computes a digest of the text of a model, which shows whether a recorded result still applies.

The digest covers only what can affect the result. It leaves out comments, unnamed theorems, definitions that the model
does not use, and modules that only such definitions instantiate. A definition counts as used if its name occurs in any
used text, in whichever module.

The digest also covers the `tla2tools.jar` that checks the model, whether TLC's own cache is on, and the theorem that
the model checks, if any. vsync repairs some bugs of the bundled TLC (see `tlc.repairs`). The repaired jar counts as a
different jar, so a result from before the repairs is checked again.
"""

import hashlib
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import EngineError, InputError
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.theorems import refuse_other_theorem, theorems_in
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import UNNAMED_THEOREM, Module, hides_a_unit, reading_once, without_comments
from vsync.modelcheck.tlc.reached import HISTORY_PREMISES, watched_modules
from vsync.modelcheck.tlc.repairs.class_path import BUNDLED_JAR, REPAIRED_JAR, jar_digest
from vsync.modelcheck.tlc.tlc import find_jar

_WITHOUT_REPAIRS: Final = ""
"""What identifies the unrepaired bundled jar in a digest. It is empty, so that jar adds nothing to the digest."""

_WORD: Final = re.compile(r"\w+")
_SUBSCRIPT: Final = re.compile(r"^(?:[WS]F)?_")
"""What precedes a name in a subscript, as in `WF_vars` and `[Next]_vars`."""
_INSTANCE: Final = re.compile(r"\bINSTANCE\s+(\w+)")


def model_digests(models: Sequence[Model], library: Sequence[Path]) -> dict[str, str]:
    """Returns the digest of each model by name. Raises InputError if a module is missing or ambiguous."""
    jar = _jar_in_use()
    return {model.name: _digest(model, source, jar) for model, source in _with_sources(_as_checked(models), library)}


def text_digests(models: Sequence[Model], library: Sequence[Path]) -> dict[str, str]:
    """Returns a digest of each model by name. Unlike `model_digests`, it does not depend on which TLC is in use."""
    return {model.name: _digest(model, source, _WITHOUT_REPAIRS) for model, source in _with_sources(models, library)}


@reading_once()
def edited_since(record: Mapping[str, object], models: Sequence[Model], library: Sequence[Path]) -> list[Model]:
    """Returns the models that have been edited since their digests were recorded.

    `record` maps the name of each model to its recorded digest.

    Some changes alter a digest, but do not count as edits. These are a switch from the bundled jar to another one, the
    repairs of the bundled jar, and a different setting of TLC's cache. Nor does it count if the model now checks for
    deadlocks by default, and did not when its digest was recorded.

    A model that lacks one of its modules counts as edited. The missing module is reported when the model is checked.
    """
    jars = dict.fromkeys([_WITHOUT_REPAIRS, REPAIRED_JAR, _jar_in_use()])
    by_module: dict[Path, list[Model]] = defaultdict(list)
    for model in models:
        by_module[model.module].append(model)
    same = set()
    for own in by_module.values():
        with suppress(InputError):
            for model, source in _with_sources(own, library):
                as_pinned = attrs.evolve(model, tlc_cache=model.pinned_with_cache)
                digests = {_digest(as_pinned, source, jar) for jar in jars}
                if model.deadlock and model.configuration.checks_deadlock is None:
                    digests.add(_digest(attrs.evolve(as_pinned, deadlock=False), source, _WITHOUT_REPAIRS))
                if record.get(model.name) in digests:
                    same.add(model.name)
    return [model for model in models if model.name not in same]


def differing_parts(one: Module, other: Module) -> set[str]:
    """Returns the names of the definitions in which two versions of a module differ, ignoring comments.

    The result contains the empty string if the versions differ outside their definitions, such as in a declaration.
    """
    first, second = ({(name, part.text) for name, part in _parts_of(each).items()} for each in (one, other))
    return {name for name, _ in first ^ second}


def premise_digests(models: Sequence[Model], library: Sequence[Path]) -> dict[str, str]:
    """Returns, by model name, a digest of all that decides whether a model reaches the premises of its guarantees.

    The digest covers the premises and whatever determines the model's runs, but not the invariants and properties that
    the model checks. Models that need not reach any premise are left out.
    """
    digests = {}
    claiming = _as_checked([model for model in models if model.claimed])
    for model, source in _with_sources(claiming, library, HISTORY_PREMISES):
        settings = sorted(map(" ".join, model.configuration.settings.items()))
        options = _search_options(model)
        digests[model.name] = _hash(source, *settings, *options, *(each.formula for each in model.claimed))
    return digests


@reading_once()
def _with_sources(models: Sequence[Model], library: Sequence[Path], *more: str) -> list[tuple[Model, "_Source"]]:
    """Pairs each model with a `_Source` that contains all the TLA+ modules that the model needs.

    `more` names optional modules. The first of them that exists is added to each source.
    """
    paths = {each: each.search_path(library) for each in {model.sources for model in models}}
    added = {
        each: [path for folder in folders for name in more if (path := folder / f"{name}.tla").is_file()][:1]
        for each, folders in paths.items()
    }

    @cache
    def watched(module: Path, case: str, sources: Sources) -> Path:
        return watched_modules(module, [case], paths[sources])[-1]

    keys = []
    for model in models:
        roots = dict.fromkeys([model.module, *(watched(model.module, case, model.sources) for case in model.reaches)])
        keys.append(((*roots, *added[model.sources]), model.sources))
    sources = {key: _Source(*key, library) for key in set(keys)}
    return [(model, sources[key]) for model, key in zip(models, keys, strict=True)]


class _Part:
    """A piece of a TLA+ module, with the names and modules that its text mentions.

    A piece is either one definition, or all of the module's text outside its definitions.
    """

    def __init__(self, text: str, extends: Sequence[str] = (), heading: str = "") -> None:
        words = set(_WORD.findall(text))
        self.text = heading + text
        self.names = words | {_SUBSCRIPT.sub("", word) for word in words}
        self.modules = {*extends, *_INSTANCE.findall(text)}


class _Source:
    """The text of some root modules and of all the modules that they use.

    The text is split into definitions, so that a digest can leave out the unused ones.
    """

    def __init__(self, roots: Sequence[Path], sources: Sources, library: Sequence[Path]) -> None:
        modules = {name: module for root in roots for name, module in sources.modules(root, library).items()}
        self._roots = [root.stem for root in roots]
        self.modules = modules
        self._uses = {name: module.uses for name, module in modules.items()}
        self._parts = {name: _parts_of(module) for name, module in modules.items()}
        self.used_by = lru_cache(maxsize=1)(self._used_by)  # a model is digested with each jar in turn

    def _used_by(self, text: str) -> str:
        """Returns the concatenated source of all definitions that `text` uses, directly or indirectly.

        The result also has the declarations and assumptions of the modules that are used.
        """
        used: set[tuple[str, str]] = set()
        names, modules = {"", *_Part(text).names}, set(self._roots)
        while found := {(each, name) for each in modules for name in self._parts.get(each, {}).keys() & names} - used:
            used |= found
            for module, name in found:
                names |= self._parts[module][name].names
                modules |= self._parts[module][name].modules
        order = self._in_order(modules & self._parts.keys())
        in_order = sorted(used, key=lambda part: (part[1], order.index(part[0])))
        return "".join(self._parts[module][name].text for module, name in in_order)

    def _in_order(self, modules: set[str]) -> list[str]:
        """Returns the given module names in breadth-first order from each root module.

        The search passes only through the given modules, so that an unused module cannot change the order, and thus a
        digest.
        """
        order: list[str] = []
        for root in self._roots:
            for name in (reached := [root]):
                reached += [each for each in self._uses[name] if each in modules and each not in reached]
            order += reached
        return order


@lru_cache(maxsize=512)
def _parts_of(module: Module) -> dict[str, _Part]:
    """Splits a module into its definitions, by name.

    The text outside the definitions has the empty string as its key.
    """
    text, parts, rest, done = module.plain, {}, "", 0
    for each in sorted(module.definitions.values(), key=lambda each: each.start):
        begins = text.rfind("\n", 0, each.start) + 1
        rest += _without_theorems(text[done:begins])
        # A named assumption, whose name is on the line after the keyword.
        is_assumed = re.search(r"\b(?:ASSUME|ASSUMPTION|AXIOM)\s*$", text[done:begins])
        done = each.start + len(each.body)
        parts[each.name] = _Part(_compact(text[begins:done]), heading=f"{each.module}\n")
        # Any model may depend on an assumption, or on a declaration that we have mistaken for a part of this body.
        if is_assumed or hides_a_unit(each.body):
            rest += _compact(each.body)
    return parts | {"": _Part(rest + _without_theorems(text[done:]), module.extends)}


def _without_theorems(text: str) -> str:
    return UNNAMED_THEOREM.sub(lambda theorem: theorem[0] if hides_a_unit(theorem[0]) else "", _compact(text))


def _jar_in_use() -> str:
    """Returns the text that identifies the current TLC jar in a digest.

    If no jar is found, this assumes the repaired bundled jar, so that recorded results can be read without any jar.
    """
    try:
        digest = jar_digest(find_jar())
    except EngineError:
        return REPAIRED_JAR
    return REPAIRED_JAR if digest == BUNDLED_JAR else digest


def _as_checked(models: Sequence[Model]) -> Sequence[Model]:
    """Returns the models with the `tlc_cache` setting that will really apply when they are checked.

    The repaired bundled TLC ignores that setting, so it is set to False when that TLC is in use.
    """
    if _jar_in_use() != REPAIRED_JAR:
        return models
    return [attrs.evolve(model, tlc_cache=False) if model.tlc_cache else model for model in models]


def _digest(model: Model, source: _Source, jar: str) -> str:
    config = _compact(without_comments(model.config_text))
    options = _search_options(model)
    if model.reaching_runs > 1:
        options = (*options, str(model.reaching_runs))
    if model.theorem and model.checks in source.modules:
        options = (*options, *theorems_in(source.modules[model.checks]))
    if model.theorem:
        try:
            refuse_other_theorem(model, source.modules)
        except InputError:  # a result from before the table named this theorem says nothing about it
            options = (*options, "unchecked theorem")
    return _hash(source, config, model.verdict, str(model.by), str(model.deadlock), *model.reaches, *options, jar=jar)


def _search_options(model: Model) -> tuple[str, ...]:
    """Returns the settings, other than the configuration, that decide which states TLC explores."""
    options = model.random.options if model.random else ()
    return (*options, "--tlc-cache") if model.tlc_cache else options


def _hash(source: _Source, *texts: str, jar: str = "") -> str:
    asked = " ".join(texts)
    with_jar = f"{asked} {jar}" if jar else asked
    return hashlib.blake2b((with_jar + source.used_by(asked)).encode(), digest_size=8).hexdigest()


def _compact(text: str) -> str:
    """Returns the text without blank lines. Columns are kept, because they have a meaning in TLA+."""
    return "".join(f"{line.rstrip()}\n" for line in text.splitlines() if line.strip())
