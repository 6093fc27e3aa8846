"""The names that vsync takes from outside the public interface of Hypothesis, and what is lost without each.

Any release of Hypothesis may move them. So no other module imports one: it asks `private`, and has a way to go on if
that returns None.
"""

from __future__ import annotations

import functools
import inspect
import pkgutil
import warnings
from typing import Any, Final

_UNSTABLE_SEEDS: Final = "a seed may give other runs each time, though saved runs still replay"
_OTHER_RUNS: Final = "the models make other runs than usual"
_CACHE: Final = "a search may leave a folder .hypothesis"
_NOT_SHRUNK: Final = "the failing runs of a NodesMachine are not shrunk"
_NOT_PRINTED: Final = f"{_NOT_SHRUNK}, nor printed as programs"
_NO_NOTES: Final = "outside a search, rules cannot call note(), event() or assume()"
_NOISE: Final = "a NodesMachine may print a seed that does not repeat its run"
_UNLIMITED: Final = "the failing runs of the protocols' models are not shrunk"

PROVIDERS: Final = "hypothesis.internal.conjecture.providers"

NAMES: Final = {
    "_get_local_constants": (PROVIDERS, _UNSTABLE_SEEDS),
    "CONSTANTS_CACHE": (PROVIDERS, _UNSTABLE_SEEDS),
    "Constants": ("hypothesis.internal.constants_ast", _UNSTABLE_SEEDS),
    "LRUCache": ("hypothesis.internal.cache", _UNSTABLE_SEEDS),
    "AVAILABLE_PROVIDERS": (PROVIDERS, _OTHER_RUNS),
    "PrimitiveProvider": (PROVIDERS, _OTHER_RUNS),
    "storage_directory": ("hypothesis.configuration", _CACHE),
    "set_hypothesis_home_dir": ("hypothesis.configuration", _CACHE),
    "ConjectureData": ("hypothesis.internal.conjecture.data", _NOT_SHRUNK),
    "StopTest": ("hypothesis.errors", _NOT_SHRUNK),
    "current_build_context": ("hypothesis.control", _NOT_SHRUNK),
    "RuleBasedStateMachine._add_results_to_targets": ("hypothesis.stateful", _NOT_SHRUNK),
    "ConjectureData.draw": ("hypothesis.internal.conjecture.data", _NOT_SHRUNK),
    "ConjectureData.for_choices": ("hypothesis.internal.conjecture.data", _NO_NOTES),
    "RuleBasedStateMachine": ("hypothesis.stateful", _NOT_SHRUNK),
    "ChoiceNode": ("hypothesis.internal.conjecture.choice", _NOT_SHRUNK),
    "RuleBasedStateMachine.setup_state": ("hypothesis.stateful", _NOT_PRINTED),
    "_SetupState": ("hypothesis.stateful", _NOT_PRINTED),
    "Rule": ("hypothesis.stateful", _NOT_PRINTED),
    "Invariant": ("hypothesis.stateful", _NOT_PRINTED),
    "MultipleResults": ("hypothesis.stateful", _NOT_PRINTED),
    "BuildContext": ("hypothesis.control", f"{_NOT_SHRUNK}, and {_NO_NOTES}"),
    "current_reporter": ("hypothesis.reporting", _NOISE),
    "with_reporter": ("hypothesis.reporting", _NOISE),
    "engine": ("hypothesis.internal.conjecture", _UNLIMITED),
    "engine.MAX_SHRINKING_SECONDS": ("hypothesis.internal.conjecture", _UNLIMITED),
    "pretty": ("hypothesis.vendor.pretty", "the arguments of rules are printed with repr()"),
}
"""For each name: its module, and the consequence if it is gone."""

FIELDS: Final = {
    "ConjectureData": {"random", "prefix", "nodes", "hypothesis_runner", "_shared_strategy_draws"},
    "ChoiceNode": {"value"},
    "BuildContext": {"data", "wrapped_test"},
    "RuleBasedStateMachine": {"bundles"},
    "_SetupState": {"initializers", "rules", "invariants"},
    "Rule": {"function", "preconditions", "targets", "arguments", "arguments_strategies"},
    "Invariant": {"function", "preconditions"},
    "MultipleResults": {"values"},
}
"""The attributes and the constructor's arguments that vsync uses of a class. Without one, the class counts as gone."""

_noticed: set[str] = set()  # Hypothesis resets the memory by which Python shows a warning only once


def private(name: str) -> Any:
    """Return what Hypothesis has under one of the `NAMES`; or None if it is gone, with one warning."""
    module, consequence = NAMES[name]
    try:
        found = pkgutil.resolve_name(f"{module}:{name}")
        missing = [f"{name}.{field}" for field in sorted(FIELDS.get(name, ())) if not _has_field(found, field)]
    except (ImportError, AttributeError):
        missing = [name]
    if not missing:
        return found
    if consequence not in _noticed:
        _noticed.add(consequence)
        notice = f"{consequence}, because this version of Hypothesis has no {module}.{missing[0]}"
        warnings.warn(f"{notice}. Upgrade vsync, or install an older Hypothesis", RuntimeWarning, stacklevel=2)
    return None


@functools.cache
def _has_field(cls: type, field: str) -> bool:
    """An attribute of instances is not in the class, so look for it in the annotations and in the methods too."""
    if hasattr(cls, field) or field in inspect.get_annotations(cls):
        return True
    codes = [each.__code__ for each in vars(cls).values() if inspect.isfunction(each)]
    return any(field in code.co_names for code in codes) or field in inspect.signature(cls).parameters


def has(*names: str) -> bool:
    """Return whether Hypothesis has all these names."""
    return all(private(name) is not None for name in names)
