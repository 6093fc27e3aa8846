"""Tells the bundled TLC from a newer one. Lets it check files that were written for that, or says why it cannot.

It would take a keyword that it does not know, such as CHECK_DEADLOCK, for the name of one more invariant.
"""

import os
import re
from collections.abc import Collection
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.tla.configurations import Configuration, without_sections
from vsync.modelcheck.tla.library import NEWER_TLC, original_of
from vsync.modelcheck.tla.tla_source import Module
from vsync.modelcheck.tlc.installation import find_jar
from vsync.modelcheck.tlc.repairs.class_path import is_repaired

_NEWER_TLC: Final = f"The bundled TLC is version 2.15, of January 2020. For a newer one, {NEWER_TLC}."
AT_THE_END: Final = ("POSTCONDITION", "POSTCONDITIONS", "_POSSIBLE")
"""The sections with formulas that TLC evaluates once, about its whole search."""
_SECTIONS: Final = (*AT_THE_END, "_PERIODIC", "_RL_REWARD")


def for_tlc(configuration: str) -> str:
    """Returns the text of a configuration as TLC gets it. Raises InputError if TLC cannot check a section.

    An option of TLC stands for CHECK_DEADLOCK. ALIAS only changes how states are printed, and a story needs them whole.
    """
    for section in Configuration.parse(configuration).sections:
        if section in _SECTIONS and is_bundled():
            raise InputError(f"the configuration has a section {section}, which needs a newer TLC. {_NEWER_TLC}")
    return without_sections(configuration, "CHECK_DEADLOCK", "ALIAS")


def advice_on(failure: str, modules: Collection[Module]) -> str:
    """Returns what to do if TLC's output of a failed run may be due to its age, after a space; else nothing."""
    newer = f" {_NEWER_TLC}" if is_bundled() else ""
    if newer and "Lexical error" in failure and not all(module.plain.isascii() for module in modules):
        return f" Unicode symbols need a newer TLC.{newer}"
    if newer and re.search(r"TLC[GS]et(?!\(-D)|TLC cannot handle|Temporal formulas containing", failure):
        return f" A newer TLC may accept this.{newer}"
    for name in re.findall(r"non-enumerable quantifier bound\n.*\n.* of module (\w+)", failure) if newer else ():
        if any(module.path.stem == name and original_of(module.path) != module.path for module in modules):
            return f" The bundled TLC has only the text of {name}, and a newer one may have Java for this.{newer}"
    return ""


def name_of_tlc(version: str) -> str:
    """Returns the words for the TLC in use, which has introduced itself with this line."""
    name = " ".join(["TLC", *re.findall(r"Version (\S+)", version)])
    repairs = ", with vsync's repairs" if is_repaired(find_jar()) else ""
    if is_bundled():
        return f"the bundled {name}{repairs}"
    revision = "".join(re.findall(r" \(rev: \w+\)", version))
    return f"{name}{revision}, from {os.environ['VSYNC_TLA2TOOLS']}{repairs}"


def is_bundled() -> bool:
    """Whether models are checked with the TLC that comes with vsync."""
    return not os.environ.get("VSYNC_TLA2TOOLS")
