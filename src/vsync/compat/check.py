"""Old names of traces, checkers, pictures and engines."""

MODULES: dict[str, str] = {
    "check.groups": "traces.groups",
    "check.merge": "traces.merge",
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
    "check.sieve.causes": "check.prefilter.causal_order",
    "check.sieve.in_views": "check.prefilter.view_delivery",
    "check.sieve.one_order": "check.prefilter.total_order",
    "check.sieve": "check.prefilter",
    "check.reading": "check.normalized",
    "check.orders": "check.order_constraints",
    "check.arguments": "check.reasoning",
    "check.seen_failures": "check.failure_order",
    "check.own": "check.custom",
    "check.examination": "check.file_check",
    "check.explain_words": "check.wording",
    "traces.saved": "traces.files",
    "traces.several": "traces.concatenated",
    "check.show.columns": "check.show.seating",
    "check.show.diagram": "check.show.model",
    "check.show.layout": "check.show.history",
    "check.show.rows": "check.show.steps",
    "learn.cluster": "learn.live_group",
    "show.choice": "show.selection",
    "traces.ledger": "traces.compact",
    "traces.stays": "traces.spans",
    "traces.names": "traces.message_numbers",
    "check.names": "traces.message_numbers",
    "engines.clocked": "engines.node_steps",
    "show.chart": "dev.bench.chart",
}

NAMES: dict[str, dict[str, object]] = {
    "check.checker": {
        "Judge": "TraceChecker",
        "TraceChecker.judgement": "result",
        "judge_file": "check_file",
        "judge_regular_file": "check_file",
        "judge_irregular_file": "check_file",
        "judge_events": "check_events",
        "judge_without": "check_without",
    },
    "check.guarantees.properties": {
        name: f"check.guarantees.{module}:{name}"
        for module, names in {
            "membership": "SelfInclusion LocalMonotonicity InitialViewEvent PrimaryComponentMembership "
            "AgreementOnSuccessors TransitionalSet RankAgreement StateAtJoin",
            "multicasts": "DeliveryIntegrity NoDuplication SenderIntegrity SendingViewDelivery SameViewDelivery "
            "CleanFailure",
            "no_loss": "VirtualSynchrony SafeIndication",
        }.items()
        for name in names.split()
    },
    "check.live": {"LiveJudge": "LiveChecker", "LiveChecker.judgement": "result"},
    "check.show.notebook": {"Trace.judgement": "check_result"},
    "check.results": {"Judgement": "CheckResult", "TlcJudgement": "TlcCheckResult", "Status.NOT_JUDGED": "NOT_CHECKED"},
}
