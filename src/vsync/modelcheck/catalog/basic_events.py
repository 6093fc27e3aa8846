"""Watches whether a model reaches a view change, a delivery and a crash at all.

With `MaxViews = 1`, a model of the flush protocol never flushes, and holds even if the flush is broken. So "holds" is
reported together with the events that TLC has not seen in any state. Unlike premises, these need not be stated for a
model, and missing one is no error.

Spec: VSProperties (histories), VSGroups (logs).
"""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from vsync.files.locate import module_folders
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.tla.actions import Actions
from vsync.modelcheck.tla.tla_source import Module, modules_used
from vsync.modelcheck.tlc.reached import Premise, reached_in
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict

_WORDS = {
    "AnyViewChange": "a view change",
    "AnyGroupChange": "a view change in a group",
    "AnyDelivery": "a delivery",
    "AnyCrash": "a crash",
}


def basic_events(model: Model, library: Sequence[Path]) -> tuple[Premise, ...]:
    """Returns formulas with which TLC can detect a view change, a delivery or a crash in a model.

    The formulas read the variable in which the bundled specification records each process's events. The result is empty
    if the model has no such variable.
    """
    modules = modules_used(model.module, library)
    variables = _bundled_variables(modules, model.module.stem)
    if "log" in variables and "VSGroups" in modules:
        variable, entry, change = "log", ".entry", "AnyGroupChange"
    elif "history" in variables and "VSProperties" in modules:
        variable, entry, change = "history", "", "AnyViewChange"
    else:
        return ()

    def some(kind: str, name: str) -> str:
        events = f"{variable}[vsyncProcess]"
        return f'\\E {name} \\in DOMAIN {events} : {events}[{name}]{entry}.event = "{kind}"'

    first, second = (f"{variable}[vsyncProcess][{name}]" for name in ("vsyncFirst", "vsyncSecond"))
    same_group = f" /\\ {first}.group = {second}.group" if entry else ""
    at_a_process = f"\\E vsyncProcess \\in DOMAIN {variable} : "
    installs = f"{some('install', 'vsyncFirst')} /\\ {some('install', 'vsyncSecond')}"
    formulas = {change: f"{at_a_process}{installs} /\\ vsyncFirst < vsyncSecond{same_group}"}
    # The sites of SiteViews deliver nothing, and the processes of Service do not crash, whatever the bounds are.
    actions = _names_of_actions(model, modules)
    if re.search("Deliver|Receive", actions) and "Multicast" in actions:
        formulas["AnyDelivery"] = at_a_process + some("deliver", "vsyncFirst")
    if "crashed" in variables:
        formulas["AnyCrash"] = f"crashed # {{}} \\/ {at_a_process}{some('crash', 'vsyncFirst')}"
    return tuple(Premise(name=name, formula=formula, guarantees=()) for name, formula in formulas.items())


def never_reached(watched: Sequence[Premise], tlc: TlcResult) -> tuple[str, ...] | None:
    """Returns a phrase, such as "a crash", for each watched event that did not occur in a run of TLC.

    Returns None if that is unknown, because no event was watched or TLC did not finish with the verdict "holds".
    """
    if not watched or tlc.verdict is not TlcVerdict.HOLDS:
        return None
    reached = set(reached_in(tlc.printed))
    return tuple(_WORDS[each.name] for each in watched if each.label not in reached)


def _bundled_variables(modules: Mapping[str, Module], root: str) -> set[str]:
    """Returns the variables that the module `root` gets from bundled modules, by being or extending them.

    Variables of a user's own modules are left out, because a user's `history` may have any shape.
    """
    extended = [root]
    for name in extended:
        extended += [other for other in modules[name].extends if other in modules and other not in extended]
    folders = module_folders()
    bundled = [name for name in extended if any((folder / f"{name}.tla").is_file() for folder in folders)]
    return {variable for name in bundled for variable in modules[name].variables}


def _names_of_actions(model: Model, modules: Mapping[str, Module]) -> str:
    sections = model.configuration.sections
    actions = Actions(modules, model.module.stem, model.configuration.constants)
    next_state = actions.next_of("".join(sections.get("SPECIFICATION") or sections.get("NEXT", ())))
    return " ".join(actions.original(each).name for each in actions.reached(next_state))
