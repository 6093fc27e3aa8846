"""Old names of `vsync.testing`, examples and lessons."""

_CALLBACK_MODULES = ("application", "cars", "faults", "fixtures", "group", "machine", "replicas")
CALLBACK_NAMES = ("Address", "Application", "Call", "SimulatedGroup", "SymbolTable", "View")

MODULES: dict[str, str] = {f"testing.{name}": f"testing.callbacks.{name}" for name in _CALLBACK_MODULES}
MODULES |= {"learn.group": "learn.world", "learn.runs": "learn.schedules", "learn.stage": "learn.run"}

NAMES: dict[str, dict[str, object]] = {
    "testing": {name: f"testing.callbacks:{name}" for name in CALLBACK_NAMES},
    "testing.callbacks.faults": {"stories": "scenarios"},
    "testing.callbacks.group": {"SimulatedGroup.story": "steps"},
    "testing.simulation": {"Simulated.judgements": "check_results"},
}
