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
"""The names from TLC's standard modules that a model may set, as in `Nat = {0, 1, 2}`.

We list them, because those modules are built into TLC, and we do not read them.
"""


def refuse_unsettable(
    configuration: Configuration, modules: Mapping[str, Module], root: str, valued: Iterable[str] | None = None
) -> None:
    """Raises InputError if TLC would silently ignore an assignment in a configuration.

    After a spelling mistake, for example, TLC would check other bounds than intended, and report that the model holds.

    `root` names the module that TLC runs. `valued` restricts which assignments with `=` are examined, and None means
    all of them.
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
    """Returns the part of an error message which says that the module `root` has no constant `name`, and what to do."""
    near = difflib.get_close_matches(name, settable_names(modules, root), n=1)
    hint = f"did you mean {near[0]}?" if near else "correct or remove it"
    if missing := sorted(may_be_missing(modules)):
        return f"{root} has no such constant, unless it is from the module {missing[0]}, which was not found: {hint}"
    return f"{root} has no such constant: {hint}"


def settable_names(modules: Mapping[str, Module], root: str) -> set[str]:
    """Returns the constants and definitions that a configuration can set for the module `root`.

    A name is included only if TLC would apply the value to all uses of the name.
    """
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
    """Returns the names of a module's constants and definitions, except those inside a LET.

    `plain` is the module's text without comments.
    """
    text = without_lets(up_to_end(plain))
    constant = r"\w+(?:\s*\([\s_,]*\))?|_\s*\S+?\s*_"
    declared = re.findall(rf"\bCONSTANTS?\s+((?:(?:{constant})\s*,\s*)*\w+)", text)
    parameters = r"\((?:[^()]|\([^()]*\))*\)|\[(?:[^\[\]]|\[[^\[\]]*\])*\]|\[[^=\n]*\]"
    defined = re.findall(rf"\b(\w+)\s*(?:(?:{parameters})\s*)?==(?!=)", text)
    return frozenset([*re.findall(r"\w+", " ".join(declared)), *defined])


def _is_shared(modules: Mapping[str, Module], root: str, owner: str, name: str) -> bool:
    """Returns whether setting `name` in a configuration affects all its uses, when it comes from an unnamed INSTANCE.

    `owner` is the module that defines the name, and `root` is the module that TLC runs. If `owner` has constants or
    variables, `root` gets a copy of the definition, and the configuration sets only that copy. The instantiated modules
    would still use the original, so the result is then true only if they never use the name.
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
