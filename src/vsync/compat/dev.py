"""Old names of campaigns."""

NAMES: dict[str, dict[str, object]] = {
    "sim.campaign": {
        "Verdict": "GuaranteeVerdict",
        "Report.broken_off": "aborted",
        "Report.struck": "runs_with_fault",
        "Run.judgement": "check_result",
        "rough_configuration_for": "base_configuration_for",
    },
}
