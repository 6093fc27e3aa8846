"""Old names of the development tools and worker processes."""

MODULES: dict[str, str] = {
    "cluster": "jobs.cluster",
    "interrupts": "jobs.interrupts",
    "workers": "jobs.workers",
    "bench": "dev.bench",
    "check.negatives": "dev.negatives",
    "mutants": "dev.mutants",
    "paths": "dev.paths",
    "sim.cost": "dev.cost",
    "sim.coverage": "dev.coverage",
    "sim.metered": "dev.metered",
    "sim.reached": "dev.statements",
    "dev.live.under_faults": "dev.live.faults_member",
    "dev.live.peers.floor": "dev.live.peers.baseline",
    "dev.recorded.alone": "dev.recorded.machine_network",
    "dev.recorded.regular": "dev.recorded.scripted",
    "cli.dev.proved": "cli.dev.proof_reports",
    "dev.mutants.abcast": "learn.mutants.abcast",
    "dev.mutants.cbcast_lists": "learn.mutants.cbcast_lists",
    "dev.mutants.examples": "learn.mutants.examples",
    "dev.mutants.flush": "learn.mutants.flush",
    "dev.mutants.gbcast": "learn.mutants.gbcast",
    "dev.mutants.groups": "learn.mutants.groups",
    "dev.mutants.planting": "learn.mutants.planting",
    "dev.paths.stage": "dev.paths.harness",
    "dev.reached": "dev.statements",
    "dev.mutants.hunt": "dev.mutants.search",
    "dev.tools.trials": "dev.tools.workloads",
    "runtime.mutations": "dev.fuzz.mutations",
    "runtime.planted": "dev.fuzz.planted",
    "runtime.samples": "dev.fuzz.samples",
    "runtime.fuzz": "dev.fuzz.fuzzer",
}

NAMES: dict[str, dict[str, object]] = {
    "sim.campaign": {
        "Report.broken_off": "aborted",
        "Report.struck": "runs_with_fault",
        "Run.judgement": "check_result",
        "rough_configuration_for": "base_configuration_for",
    },
}
