"""Explains why the constants of a model do not suit its module.

TLC reports only the position of a false ASSUME, so this module quotes the formula.

It also limits N, the number of processes, in the models that extend Draws and can be run at any size. An ASSUME would
come too late for that: TLC first computes the constant definitions, such as the set of all processes, which takes
minutes for a large N.

Spec: Draws.
"""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.tla_source import extended, modules_used
from vsync.modelcheck.tlc.tlc_output import TlcResult, TlcVerdict

N_MAX: Final = 16
"""The largest N that is allowed. To check a view change against Service, TLC lists all subsets of the members."""

_PLACE: Final = re.compile(r"Assumption line (\d+), col (\d+) to line (\d+), col (\d+) of module (\w+) is false")
_PROPERTY: Final = re.compile(r'TLCGet\("?(-D[\w.]+)')
"""Matches a read of a Java system property. A newer TLC finds such an assumption false, and the bundled TLC fails."""


def refuse_size(root: Path, configuration: Configuration, library: Sequence[Path]) -> None:
    """Raises InputError if the size N of a model is too large, or is not written as a number.

    This applies only if the module `root` extends Draws, the base of the models that can be run at any size.
    """
    sign, _, size = configuration.constants.get("N", "").partition(" ")
    if sign != "=" or (size.isdecimal() and float(size) <= N_MAX):
        return
    draws = extended(root.stem, modules_used(root, library)).get("Draws")
    if draws and "Everybody" in draws.definitions:  # and is not another module of that name
        advice = "Use a smaller N, and search longer with --runs." if size.isdecimal() else "Write it in digits."
        raise InputError(f"N is {size}, but a model of any size needs a whole number from 3 to {N_MAX}. {advice}")


def with_quoted_assumption(
    result: TlcResult, root: Path, configuration: Configuration, library: Sequence[Path]
) -> TlcResult:
    """Returns `result` with a clearer message if TLC has found an ASSUME false.

    The new message quotes the formula and the values of its constants. An error about a missing Java system property
    also gets a clearer message. Any other result is returned unchanged.
    """
    if result.verdict is TlcVerdict.EVALUATION_ERROR and (remedy := _advice_on_java_property(result.message)):
        return attrs.evolve(result, message=remedy)
    place = _PLACE.search(result.message) if result.verdict is TlcVerdict.ASSUMPTION else None
    module = modules_used(root, library).get(place[5]) if place else None
    if place is None or module is None:
        return result
    start, end = module.offset(int(place[1]), int(place[2])), module.offset(int(place[3]), int(place[4]))
    formula = " ".join(module.plain[start : end + 1].split())
    names = dict.fromkeys(re.findall(r"\w+", formula))
    given = [f"{name} {configuration.constants[name]}" for name in names if name in configuration.constants]
    values = f" with {', '.join(given)}" if given else ""
    remedy = _advice_on_java_property(formula) or "Choose constants that satisfy it."
    message = f"`{formula}`, in line {place[1]} of {module.path.name}, is false{values}. {remedy}"
    return attrs.evolve(result, message=message)


def _advice_on_java_property(text: str) -> str:
    """Returns advice for a formula or an error message that mentions a Java system property.

    Returns an empty string for any other text.
    """
    asked = _PROPERTY.search(text)
    if asked is None:
        return ""
    return f"The model needs the option {asked[1]} of Java, and vsync sets no such option: run a newer TLC yourself."
