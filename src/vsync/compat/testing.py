"""Old names of `vsync.testing`, examples and lessons."""

from importlib import import_module

_CALLBACK_MODULES = ("application", "cars", "faults", "fixtures", "group", "machine", "replicas")
CALLBACK_NAMES = ("Address", "Application", "Call", "SimulatedGroup", "SymbolTable", "View")

MODULES: dict[str, str] = {f"testing.{name}": f"testing.callbacks.{name}" for name in _CALLBACK_MODULES}
MODULES |= {"learn.group": "learn.world", "learn.runs": "learn.schedules", "learn.stage": "learn.run"}

NAMES: dict[str, dict[str, object]] = {
    "testing.callbacks.faults": {"stories": "scenarios"},
    "testing.callbacks.group": {"SimulatedGroup.story": "steps"},
    "testing.simulation": {"Simulated.judgements": "check_results"},
}


def callback_name(name: str) -> object:
    """The ``__getattr__`` of `vsync.testing`: the names of the callback interface import from there, too."""
    if name in CALLBACK_NAMES:
        return getattr(import_module("vsync.testing.callbacks"), name)
    if name in _CALLBACK_MODULES:
        return import_module(f"vsync.testing.callbacks.{name}")
    raise AttributeError(f"module 'vsync.testing' has no attribute {name!r}")
