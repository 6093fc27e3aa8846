"""Old names of campaigns and of state machines."""

NAMES: dict[str, dict[str, object]] = {
    "sim.campaign": {
        "Verdict": "GuaranteeVerdict",
        "Report.broken_off": "aborted",
        "Report.struck": "runs_with_fault",
        "Run.judgement": "check_result",
        "rough_configuration_for": "base_configuration_for",
    },
    "vsync_dev.machines.durability": {
        name: f"vsync_dev.machines.durability.machine:{name}"
        for name in ("DurabilitySearch", "LISTEN_SECONDS", "PATIENCE_SECONDS", "RESTART_SECONDS", "SETTING", "Store")
    },
    "vsync_dev.machines.mutant_search": {
        name: f"vsync_dev.machines.numbered_runs:{name}" for name in ("BACKEND", "IS_NUMBERED")
    },
}
