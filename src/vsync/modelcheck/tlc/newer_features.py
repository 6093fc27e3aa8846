"""Handles the differences between the bundled TLC and newer versions.

A file that was written for a newer TLC is adapted where possible. Otherwise the user learns why it cannot be checked.
Without that, the bundled TLC would take an unknown keyword, such as CHECK_DEADLOCK, for the name of an invariant.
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
"""The sections of a configuration whose formulas TLC evaluates once, at the end of its search."""
_SECTIONS: Final = (*AT_THE_END, "_PERIODIC", "_RL_REWARD")


def for_tlc(configuration: str) -> str:
    """Returns the text of a configuration without the sections CHECK_DEADLOCK and ALIAS, ready to be given to TLC.

    vsync passes CHECK_DEADLOCK as a command-line option instead. ALIAS only changes how states are printed, and vsync
    needs whole states to explain a counterexample.

    Raises InputError if the bundled TLC is in use, and is too old for one of the sections.
    """
    for section in Configuration.parse(configuration).sections:
        if section in _SECTIONS and is_bundled():
            raise InputError(f"the configuration has a section {section}, which needs a newer TLC. {_NEWER_TLC}")
    return without_sections(configuration, "CHECK_DEADLOCK", "ALIAS")


def advice_on(failure: str, modules: Collection[Module]) -> str:
    """Returns advice to try a newer TLC if the error output `failure` may be due to the age of the bundled TLC.

    The advice begins with a space, so that it can be appended to a message. Without advice, the result is empty.
    """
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
    """Returns a description of the TLC in use, such as "the bundled TLC 2.15, with vsync's repairs".

    `version` is the line in which TLC has printed its version.
    """
    name = " ".join(["TLC", *re.findall(r"Version (\S+)", version)])
    repairs = ", with vsync's repairs" if is_repaired(find_jar()) else ""
    if is_bundled():
        return f"the bundled {name}{repairs}"
    revision = "".join(re.findall(r" \(rev: \w+\)", version))
    return f"{name}{revision}, from {os.environ['VSYNC_TLA2TOOLS']}{repairs}"


def is_bundled() -> bool:
    """Whether models are checked with the TLC that comes with vsync."""
    return not os.environ.get("VSYNC_TLA2TOOLS")
