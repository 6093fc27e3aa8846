"""The code outside `vsync.protocols` that is mutated, and the tests that its mutants must not survive.

To add a target, give it a line in `TARGETS`, and run `vsync dev mutants --by-rule --code NAME`. If a module of the
specification has the same name, the two share their files of records.
"""

from __future__ import annotations

from typing import Final

from attrs import frozen


@frozen(kw_only=True)
class Target:
    """Some files of the code, and their only checks.

    Attributes:
        files: Patterns of paths below `src/vsync`.
        tests: Paths below `tests`. Their tests take part unless they need sockets or Java, or take over a second.
        loops: Whether loops are mutated, too. They need not be where TLC validates all that each step does.
    """

    files: tuple[str, ...]
    tests: tuple[str, ...]
    loops: bool = True


SITE: Final = "Site"
SYSTEM_TEST: Final = "models/system/test_system.py"
SITE_TESTS: Final = ("models/site", "properties/site", "cases/site")

TARGETS: Final = {
    SITE: Target(
        files=("site/*.py",),
        tests=(
            SYSTEM_TEST,
            *SITE_TESTS,
            "models/protocols/heartbeats/test_heartbeats.py",
            "cases/protocols/test_heartbeats.py",
            "cases/protocols/test_packet_validation.py",
        ),
        loops=False,
    ),
    "Lease": Target(
        files=("node/site/leases.py",),
        tests=(
            "models/protocols/lease/test_lease.py",
            "cases/protocols/test_lease.py",
            "cases/node/site/test_lease_rules.py",
        ),
        loops=False,
    ),
    "Watermarks": Target(
        files=("node/site/watermarks.py",),
        tests=("models/protocols/watermarks/test_watermarks.py", "cases/node/site/test_watermark_rules.py"),
        loops=False,
    ),
    "Lifecycle": Target(
        files=("node/lifecycle/*.py",),
        tests=(
            "models/node/test_lifecycle_model.py",
            "cases/node/lifecycle/test_lifecycle_rules.py",
            "cases/node/lifecycle/test_lifecycle_lists.py",
            "cases/node/lifecycle/test_lifecycle_records.py",
            "cases/node/lifecycle/test_giving_way_rules.py",
            "cases/node/lifecycle/test_full_list.py",
        ),
        loops=False,
    ),
    "Durability": Target(
        files=("node/durability/*.py",),
        tests=(
            "models/node/test_durability_model.py",
            "cases/node/durability/test_durability_model.py",
            "cases/node/durability/test_durability_rules.py",
            "cases/tools/durability/test_entering.py",
        ),
    ),
    "LogFile": Target(
        files=("tools/logs/log.py", "tools/logs/log_*.py"), tests=("cases/tools/logs/test_log_files.py",)
    ),
    "FileThread": Target(
        files=("tools/logs/file_thread.py", "tools/logs/streams.py"), tests=("cases/tools/logs/test_file_threads.py",)
    ),
    "Entering": Target(
        files=("tools/durability/recovery.py", "tools/durability/lobby.py"),
        tests=(
            "cases/tools/durability/test_entering.py",
            "cases/tools/durability/test_acknowledging.py",
            "cases/tools/durability/test_health.py",
            "cases/tools/durability/test_new_releases.py",
            "cases/tools/durability/test_pending_tools.py",
            "cases/tools/durability/test_restart.py",
            "cases/tools/members/test_level.py",
        ),
    ),
    "Acknowledging": Target(
        files=("tools/durability/log_writer.py", "tools/durability/coverage.py", "tools/durability/driver.py"),
        tests=(
            "cases/tools/durability/test_acknowledging.py",
            "cases/tools/durability/test_entering.py",
            "cases/tools/durability/test_new_releases.py",
            "cases/tools/durability/test_pending_tools.py",
            "cases/tools/members/test_level.py",
        ),
    ),
    "Checkpoints": Target(
        files=("tools/durability/checkpoints.py", "tools/durability/log_reuse.py"),
        tests=("cases/tools/durability/test_checkpoints.py", "cases/tools/durability/test_new_releases.py"),
    ),
    "LogSpace": Target(files=("tools/durability/log_space.py",), tests=("cases/tools/durability/test_log_space.py",)),
    "RetainedItems": Target(
        files=("tools/durability/retained.py",),
        tests=(
            "cases/tools/durability/test_retained_items.py",
            "cases/tools/durability/test_new_releases.py",
            "cases/tools/durability/test_pending_tools.py",
        ),
    ),
    "SickMembers": Target(files=("node/durability/sickness.py",), tests=("cases/node/durability/test_sickness.py",)),
    "Health": Target(
        files=("tools/durability/health.py", "tools/durability/waiting_clients.py"),
        tests=("cases/tools/durability/test_health.py",),
    ),
    "Backups": Target(
        files=("tools/durability/backups.py", "tools/durability/backup_source.py"),
        tests=("cases/tools/durability/test_backup_steps.py", "cases/tools/durability/test_new_releases.py"),
    ),
    "Restoring": Target(
        files=("tools/durability/restoring.py", "tools/logs/backup_format.py"),
        tests=("cases/tools/durability/test_restoring.py",),
    ),
    "ReadGate": Target(
        files=("tools/members/read_gate.py",),
        tests=("cases/tools/members/test_read_gate.py", "cases/tools/members/test_durable_reads.py"),
    ),
    "DataGuard": Target(
        files=("node/supervision/data_guard.py",), tests=("cases/node/supervision/test_data_guard.py",)
    ),
    "Ownership": Target(
        files=(
            "tools/members/keeping/*.py",
            "tools/members/sessions.py",
            "tools/members/session_expiry.py",
            "tools/members/presence.py",
        ),
        tests=(
            "cases/tools/members/test_session_guarantees.py",
            "cases/tools/members/test_session_rules.py",
            "cases/tools/members/test_session_services.py",
            "cases/tools/members/test_sessions.py",
            "cases/tools/locking/test_frozen_holders.py",
            "cases/tools/members/test_session_calls.py",
            "cases/tools/members/test_session_deadline.py",
            "cases/tools/members/test_being_in_a_session.py",
            "cases/tools/members/test_closed_session.py",
            "cases/tools/locking/test_lock_users.py",
            "cases/tools/locking/test_grace_period.py",
            "cases/tools/rpc/test_upkeep.py",
            "cases/tools/members/test_session_failures.py",
            "cases/tools/coordination/test_clocks.py",
            "cases/tools/locking/test_guards.py",
            "cases/tools/members/test_rollout.py",
            "cases/node/test_restarts_of_main.py",
        ),
    ),
    "SessionWrites": Target(
        files=("tools/members/results.py", "tools/members/session_calls.py"),
        tests=(
            "cases/node/operations/test_forced_quorum.py",
            "cases/tools/members/test_being_in_a_session.py",
            "cases/tools/members/test_rejoining.py",
            "cases/tools/members/test_remembered_results.py",
            "cases/tools/members/test_session_calls.py",
            "cases/tools/members/test_session_deadline.py",
            "cases/tools/locking/test_session_transactions.py",
            "cases/tools/members/test_session_waits.py",
            "cases/tools/members/test_session_services.py",
            "cases/tools/test_cancelled_tasks.py",
            "cases/tools/rpc/test_abandoned_calls.py",
            "cases/tools/members/test_session_failures.py",
        ),
    ),
    "QuorumRecovery": Target(
        files=("node/site/quorum_recovery.py",),
        tests=("cases/node/operations/test_forced_quorum.py", "cases/node/site/test_quorum_loss.py"),
    ),
    "GracePeriod": Target(
        files=("tools/locking/grace_period.py", "tools/locking/session_*.py"),
        tests=(
            "cases/tools/locking/test_session_lock_rules.py",
            "cases/tools/locking/test_session_locks.py",
            "cases/tools/locking/test_grace_period.py",
            "cases/tools/locking/test_kept_lock_rules.py",
            "cases/tools/locking/test_kept_locks.py",
            "cases/tools/members/test_session_waits.py",
            "cases/tools/members/test_session_services.py",
            "cases/tools/locking/test_lock_users.py",
            "cases/tools/rpc/test_upkeep.py",
            "cases/tools/members/test_session_failures.py",
            "cases/tools/members/test_stopping.py",
            "cases/tools/test_corrected_faults.py",
            "cases/node/test_restarts_of_main.py",
        ),
    ),
    "Access": Target(
        files=(
            "node/client/user_code.py",
            "tools/rpc/access.py",
            "tools/rpc/filter*.py",
            "tools/members/protection.py",
        ),
        tests=(
            "cases/tools/members/test_protection.py",
            "cases/tools/coordination/test_protected_migration.py",
            "cases/tools/test_callback_errors.py",
            "cases/tools/rpc/test_upkeep.py",
        ),
    ),
}
