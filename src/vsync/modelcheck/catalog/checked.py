"""Records on which text TLC has given each model its expected result.

Most models take too long for CI. So `results.toml` has a digest of each model's input, and a test fails when that input
has changed since. The digest covers only what can affect the result: no comments, no unnamed theorems, no definition
that the model does not use, and no module that only such a definition instantiates. A definition counts as used if its
name occurs in anything that is used, in whichever module.

Earlier releases kept the digests in `checked.toml`. That file is still used in a directory without a `results.toml`.

Spec: `spec/results.toml`.
"""

import hashlib
import re
import tomllib
from collections.abc import Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.catalog import results
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.running import ModelResult, differences_from
from vsync.modelcheck.catalog.toml_files import update_tables
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import UNNAMED_THEOREM, Module, without_comments
from vsync.modelcheck.tlc.reached import watched_modules

FILE: Final = "checked.toml"
"""The record of earlier releases."""
_TABLE: Final = "digests"
_WORD: Final = re.compile(r"\w+")
_SUBSCRIPT: Final = re.compile(r"^(?:[WS]F)?_")
"""What precedes a name in a subscript, as in `WF_vars` and `[Next]_vars`."""
_INSTANCE: Final = re.compile(r"\bINSTANCE\s+(\w+)")


class CheckedModels:
    """The record in a directory, for some models as they are now. A later edit does not count as checked."""

    def __init__(self, directory: Path, models: Sequence[Model], library: Sequence[Path]) -> None:
        self._directory = directory
        self._results = results.find_results(directory)
        self._models = models
        self._library = library
        self.digests = _digests(models, library)

    def changed(self) -> tuple[Model, ...]:
        """Returns the models that TLC has not checked in their present form. Raises InputError without a record."""
        digests = self._recorded()
        return tuple(model for model in self._models if digests.get(model.name) != self.digests[model.name])

    def record(self, result: ModelResult) -> None:
        """Records a result if it is as expected, apart from the counts, which are pinned with it."""
        if result.tlc is None or differences_from(attrs.evolve(result.model, states=None, depth=None), result.tlc):
            return
        name = result.model.name
        if _digests([result.model], self._library)[name] != self.digests[name]:
            return  # it was edited before its turn, so TLC has seen another text
        if self._results:
            results.update_results(self._results, results.MODELS, {name: {"digest": self.digests[name]}})
        elif (self._directory / FILE).exists():
            update_tables(self._directory / FILE, {_TABLE: {name: self.digests[name]}})

    def _recorded(self) -> Mapping[str, object]:
        if self._results:
            entries = results.read_results(self._results)[results.MODELS]
            return {name: entry.get("digest") for name, entry in entries.items()}
        path = self._directory / FILE
        if not path.exists():
            raise InputError(f"there is no {results.FILE} in {self._directory}: to begin a record, create it empty")
        try:
            return dict(tomllib.loads(path.read_text(encoding="utf-8")).get(_TABLE, {}))
        except (OSError, ValueError) as error:
            raise InputError(f"cannot read {path} ({error}): correct it") from error


def forget_removed(directory: Path) -> None:
    """Removes the results of models that no longer exist from the `results.toml` that serves a directory."""
    if path := results.find_results(directory):
        present = {model.name for model in including_twins(load_models(path.parent))}
        removed = results.read_results(path)[results.MODELS].keys() - present
        results.update_results(path, results.MODELS, dict.fromkeys(removed))


class _Part:
    """A definition, or the rest of a module: its text, and the names and modules that it mentions."""

    def __init__(self, text: str, extends: Sequence[str] = (), heading: str = "") -> None:
        words = set(_WORD.findall(text))
        self.text = heading + text
        self.names = words | {_SUBSCRIPT.sub("", word) for word in words}
        self.modules = {*extends, *_INSTANCE.findall(text)}


class _Source:
    """Some modules and all that they use."""

    def __init__(self, roots: Sequence[Path], sources: Sources, library: Sequence[Path]) -> None:
        modules = {name: module for root in roots for name, module in sources.modules(root, library).items()}
        self._roots = [root.stem for root in roots]
        self._uses = {name: module.uses for name, module in modules.items()}
        self._parts = {name: _parts_of(module) for name, module in modules.items()}

    def used_by(self, text: str) -> str:
        """Returns all that this text uses, directly or not."""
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
        """Returns these modules breadth-first from each root, so that their order depends on no other module."""
        order: list[str] = []
        for root in self._roots:
            for name in (reached := [root]):
                reached += [each for each in self._uses[name] if each in modules and each not in reached]
            order += reached
        return order


@lru_cache(maxsize=512)
def _parts_of(module: Module) -> dict[str, _Part]:
    """Returns the definitions of a module by name, and the rest under the empty name."""
    text, parts, rest, done = module.plain, {}, "", 0
    for each in sorted(module.definitions.values(), key=lambda each: each.start):
        begins = text.rfind("\n", 0, each.start) + 1
        rest += UNNAMED_THEOREM.sub("", _compact(text[done:begins]))
        done = each.start + len(each.body)
        parts[each.name] = _Part(_compact(text[begins:done]), heading=f"{each.module}\n")
        if "==" in each.body.partition("LET")[0]:  # an indented definition follows, which any model may use
            rest += _compact(each.body)
    return parts | {"": _Part(rest + UNNAMED_THEOREM.sub("", _compact(text[done:])), module.extends)}


def _digests(models: Sequence[Model], library: Sequence[Path]) -> dict[str, str]:
    paths = {each: each.search_path(library) for each in {model.sources for model in models}}
    roots = {model: watched_modules(model.module, model.reaches, paths[model.sources]) for model in models}
    texts = {each: _Source(*each, library) for each in {(roots[model], model.sources) for model in models}}
    return {model.name: _digest(model, texts[roots[model], model.sources]) for model in models}


def _digest(model: Model, source: _Source) -> str:
    config = _compact(without_comments(model.config_text))
    options = model.random.options if model.random else ()
    asked = " ".join((config, model.verdict, str(model.by), str(model.deadlock), *model.reaches, *options))
    return hashlib.blake2b((asked + source.used_by(asked)).encode(), digest_size=8).hexdigest()


def _compact(text: str) -> str:
    """Returns the text without blank lines. Columns are kept, because they have a meaning in TLA+."""
    return "".join(f"{line.rstrip()}\n" for line in text.splitlines() if line.strip())
