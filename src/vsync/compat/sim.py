"""Old names of the simulator."""

MODULES: dict[str, str] = {
    "sim.outset": "sim.initial_world",
    "sim.midst": "sim.crash_points",
    "sim.storm": "sim.fault_phase",
}

NAMES: dict[str, dict[str, object]] = {
    "sim.simulation": {"Outcome.judgement": "check_result"},
}
