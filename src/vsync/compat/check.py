"""Old names of traces, checkers, pictures and engines."""

MODULES: dict[str, str] = {
    "check.groups": "traces.groups",
    "check.merge": "traces.merge",
    "check.names": "traces.names",
    "check.record": "traces.record",
    "check.writer": "traces.writer",
    "check.agreement": "engines.agreement",
    "check.apalache": "engines.apalache",
    "check.distributed": "engines.distributed",
    "check.engine_process": "engines.engine_process",
    "check.exercised": "engines.exercised",
    "check.itf": "engines.itf",
    "check.models": "engines.models",
    "check.pins": "engines.pins",
    "check.protocol": "engines.protocol",
    "check.recorded": "engines.recorded",
    "check.service": "engines.service",
    "check.symbolic_models": "engines.symbolic_models",
    "check.tlc": "engines.tlc",
    "check.tlc_output": "engines.tlc_output",
    "check.trace": "traces.format",
    "check.judge": "check.checker",
    "check.judgement": "check.results",
    "show.under_way": "show.in_flight",
}

NAMES: dict[str, dict[str, object]] = {
    "check.checker": {
        "Judge": "TraceChecker",
        "TraceChecker.judgement": "result",
        "judge_file": "check_file",
        "judge_events": "check_events",
        "judge_without": "check_without",
    },
    "show.notebook": {"Trace.judgement": "check_result"},
    "check.results": {"Judgement": "CheckResult", "TlcJudgement": "TlcCheckResult"},
}
