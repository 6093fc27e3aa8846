"""The old names of the modules that moved when the flat packages were divided into subpackages."""

from typing import Any

_SUBPACKAGES = {
    "node": {
        "values": "events calls frames bodies settings",
        "host": "log metrics forks systemd waiters",
        "lifecycle": "roster majority_restart discovery",
        "net": "resolver sockets keys network requests unix peers",
        "storage": "database atomic append_file persistent_state",
        "site": (
            "driver recorder site_services leases flow holders transfers bulk watermarks notices quorum_recovery "
            "witnesses resignation"
        ),
        "supervision": "supervisor dispatch enrolment node_changes readiness status",
        "server": "embedded client_connection tunnel process_proxy memberships",
        "operations": "admin force_quorum operator_commands",
    },
    "tools": {
        "rpc": "envelopes request replies entries batches caller client destinations filters background",
        "logs": "file_thread log log_copies restart backup_format",
        "members": ("service member states replica prefetch rollout departure divergence presence protection cohorts"),
        "data": ("replicated hosted counters boards maps map_data map_epochs map_history map_upkeep queues queue_data"),
        "durability": "recovery log_writer backup_source backups restoring",
        "locking": ("wait_graph claims sessions semaphores lock_table deadlocks locks retries stores transactions"),
        "coordination": "elections clocks scheduler configuration migration monitors news launcher",
    },
    "cli": {
        "cluster": "key node status member backup restore evict force_quorum force_recovery",
        "traces": "check check_report conflicts file_result junit explain show import_logs",
        "conformance": "conform conform_report assignment grade stage_worker",
        "simulation": "simulate node_runs replay replay_steps scenario scenario_timeline campaigns failures",
        "modelcheck": (
            "models model_report own_models apalache_models exported_models counterexamples verify verify_proofs"
        ),
        "start": "demo demo_applications examples learn completion",
    },
    "check": {
        "guarantees": (
            "histories properties custom succession membership multicasts no_loss order failure_order "
            "clean_failure total_order"
        ),
        "explanations": "explain minimise reasoning order_constraints",
    },
    "sim": {
        "environment": "moves network processes application wrong_calls crash_points",
        "seeded": "agenda fault_phase faults",
        "replaying": "replay comparison golden narrator watched_links recorded_mechanism",
    },
    "engines": {
        "tla": "tla_source configurations values actions pruned behaviours changes",
        "tlc": "engine_process tlc tlc_output unassigned reached distributed steps",
        "catalog": "models pins checked twins export findings",
        "apalache": "apalache apalache_input itf symbolic_models",
        "validation": "agreement node_steps parts protocol service recorded",
    },
}
"""For each old package, its modules by the subpackage that has them now."""

_RENAMED = {"engines": "modelcheck"}

MODULES: dict[str, str] = {
    f"{package}.{module}": f"{_RENAMED.get(package, package)}.{subpackage}.{module}"
    for package, subpackages in _SUBPACKAGES.items()
    for subpackage, modules in subpackages.items()
    for module in modules.split()
} | {
    "campaign": "testing.campaign",
    "cli.dev": "vsync_dev.commands",
    "course": "learn.course",
    "dev": "vsync_dev",
    "engines.exercised": "vsync_dev.exercised",
    "examples": "learn.examples",
    "learn.mutants": "sim.mutants",
    "node.restart_policy": "node.lifecycle.state",
    "node.roster_keeper": "node.lifecycle.machine",
    "node.local": "testing.local",
    "tools.logs.marks": "node.durability.marks",
    "tools.logs.restart": "node.durability.restarts",
    "prove": "modelcheck.proofs",
    "show": "check.show",
    "dev.paths.values": "modelcheck.tla.values",
}


def _with_twins(models: Any) -> Any:
    from contextlib import nullcontext

    from vsync.modelcheck.catalog.twins import including_twins

    return nullcontext(including_twins(models))


def _settings_of(config: Any) -> dict[str, str]:
    from vsync.modelcheck.tla.configurations import Configuration

    return Configuration.read(config).settings


def _replacements_in(config: Any) -> dict[str, str]:
    from vsync.modelcheck.tla.configurations import Configuration

    return Configuration.read(config).replacements


NAMES: dict[str, dict[str, object]] = {
    "modelcheck.tla.values": {"parse": "read_value", "Function.as_dict": dict.copy},
    "modelcheck.catalog.twins": {"with_twins": _with_twins},
    "modelcheck.tla.configurations": {"settings_of": _settings_of, "replacements_in": _replacements_in},
    "modelcheck.catalog.models": {
        name: f"modelcheck.catalog.{module}:{name}"
        for module, names in {
            "running": "ModelEvent ModelFinished ModelProgressed ModelResult ModelStarted differences_from run_models",
            "reports": "results_json results_table",
        }.items()
        for name in names.split()
    },
    "tools.rpc.batches": {
        name: f"tools.members.reply_batch:{name}" for name in ("ANSWERS_BYTES_MAX", "Held", "ReplyBatch")
    },
}
