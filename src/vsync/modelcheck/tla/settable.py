"""Finds the names that a TLC configuration can set. TLC ignores a value for any other name, and does not say so.

Models, trace modules and tests therefore all pass their constants through `refuse_unsettable`.

`Limit = 5` applies to the module that TLC runs, and to those that it extends. A module that is only instantiated keeps
its own `Limit`, unless the configuration names that module: `Limit = [Counter] 5`.
"""

import difflib
import re
from collections.abc import Iterable, Mapping
from functools import cache, lru_cache, partial
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.tla.configurations import Configuration, names_a_module
from vsync.modelcheck.tla.library import may_be_missing
from vsync.modelcheck.tla.tla_source import Module, resolve, up_to_end, without_lets

_STANDARD: Final = ("Nat", "Int", "Real", "Seq", "IsFiniteSet", "Print", "PrintT", "Assert", "JavaTime", "TLCSet")
"""What a model may set in the standard modules, as in `Nat = {0, 1, 2}`. Those are part of TLC, and are not read."""


def refuse_unsettable(
    configuration: Configuration, modules: Mapping[str, Module], root: str, valued: Iterable[str] | None = None
) -> None:
    """Raises InputError if TLC would ignore what a configuration gives to a name.

    After a spelling mistake, for example, it would check other bounds, and report that they hold. Of the names that get
    a value, only the `valued` ones are examined, by default all.
    """
    given = configuration.constants
    settable = cache(partial(settable_names, modules))
    # TLC itself refuses to replace a name that the module cannot see.
    replaced = [key for key in given if given[key].startswith("<-") and "!" not in key and resolve(modules, root, key)]
    for key in (*(configuration.valued if valued is None else valued), *replaced):
        scope, _, name = key.partition("(")[0].rpartition("!")
        is_of_instance = scope and not names_a_module(given[key]) and resolve(modules, root, f"{scope}!{name}")
        if is_of_instance or name in settable(scope or root):
            continue
        owner = next((each for each, module in modules.items() if name in declared_in(module.plain)), None)
        if owner is None:
            raise InputError(f"CONSTANTS sets {name}, but {no_such_constant(name, modules, scope or root)}")
        if not any(other != key and other.endswith(f"!{name}") for other in given):
            sign = "<-" if key in replaced else "="
            is_defined = name in modules[owner].definitions
            hint = (
                f"write `{name} {sign} [{owner}] ...`" if is_defined else f"set it in `INSTANCE {owner} WITH` instead"
            )
            raise InputError(f"CONSTANTS sets {name}, but TLC would not apply that inside the module {owner}: {hint}")


def no_such_constant(name: str, modules: Mapping[str, Module], root: str) -> str:
    """Returns the end of the error for a name that cannot be set, with the remedy."""
    near = difflib.get_close_matches(name, settable_names(modules, root), n=1)
    hint = f"did you mean {near[0]}?" if near else "correct or remove it"
    if missing := sorted(may_be_missing(modules)):
        return f"{root} has no such constant, unless it is from the module {missing[0]}, which was not found: {hint}"
    return f"{root} has no such constant: {hint}"


def settable_names(modules: Mapping[str, Module], root: str) -> set[str]:
    """Returns the names whose value in a configuration applies wherever the module `root` uses them."""
    extended = _extended(modules, root)
    names = set[str](_STANDARD)
    for name, module in modules.items():
        declared = declared_in(module.plain)
        if name == root:
            names |= declared
        elif name in extended:
            names |= declared - set(re.findall(r"\bLOCAL\s+(\w+)", module.plain))
        else:
            names |= {each for each in declared if _is_shared(modules, root, name, each)}
    return names


@lru_cache(maxsize=512)
def declared_in(plain: str) -> frozenset[str]:
    """Returns the constants and definitions in the text of a module, without those of a LET."""
    text = without_lets(up_to_end(plain))
    constant = r"\w+(?:\s*\([\s_,]*\))?|_\s*\S+?\s*_"
    declared = re.findall(rf"\bCONSTANTS?\s+((?:(?:{constant})\s*,\s*)*\w+)", text)
    parameters = r"\((?:[^()]|\([^()]*\))*\)|\[(?:[^\[\]]|\[[^\[\]]*\])*\]|\[[^=\n]*\]"
    defined = re.findall(rf"\b(\w+)\s*(?:(?:{parameters})\s*)?==(?!=)", text)
    return frozenset([*re.findall(r"\w+", " ".join(declared)), *defined])


def _is_shared(modules: Mapping[str, Module], root: str, owner: str, name: str) -> bool:
    """Whether a value applies to all uses of a definition that `root` has through an INSTANCE without a name.

    If its `owner` has constants or variables, `root` gets a copy, and the instantiated modules use the original.
    """
    definition = resolve(modules, root, name)
    if definition is None or definition.module != owner:
        return False
    if not any(re.search(r"\b(?:CONSTANT|VARIABLE)S?\b", modules[each].plain) for each in _extended(modules, owner)):
        return True
    users = [module for each, module in modules.items() if owner in _extended(modules, each)]
    return sum(len(re.findall(rf"\b{name}\b", module.plain)) for module in users) == 1


def _extended(modules: Mapping[str, Module], root: str) -> list[str]:
    extended = [root] if root in modules else []
    for name in extended:
        extended += [other for other in modules[name].extends if other in modules and other not in extended]
    return extended
