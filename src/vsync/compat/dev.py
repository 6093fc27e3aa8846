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
    "dev.reached": "dev.statements",
    "dev.mutants.hunt": "dev.mutants.search",
    "dev.tools.trials": "dev.tools.workloads",
    "runtime.mutations": "dev.fuzz.mutations",
    "runtime.planted": "dev.fuzz.planted",
    "runtime.samples": "dev.fuzz.samples",
    "runtime.fuzz": "dev.fuzz.fuzzer",
}

NAMES: dict[str, dict[str, object]] = {}
