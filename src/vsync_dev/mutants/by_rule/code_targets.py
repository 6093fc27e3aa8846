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
SYSTEM_TEST: Final = "models/test_system.py"

TARGETS: Final = {
    SITE: Target(
        files=("site/*.py",),
        tests=(
            SYSTEM_TEST,
            "models/site",
            "models/protocols/test_heartbeats.py",
            "models/protocols/test_packet_validation.py",
        ),
        loops=False,
    ),
    "Lease": Target(
        files=("node/site/leases.py",),
        tests=("models/protocols/test_lease.py", "models/node/test_lease_rules.py"),
        loops=False,
    ),
    "Watermarks": Target(
        files=("node/site/watermarks.py",),
        tests=("models/node/test_watermark_rules.py",),
        loops=False,
    ),
    "Lifecycle": Target(
        files=("node/lifecycle/*.py",),
        tests=(
            "models/node/test_lifecycle_model.py",
            "models/node/test_lifecycle_rules.py",
            "models/node/test_lifecycle_lists.py",
            "models/node/test_lifecycle_records.py",
            "models/node/test_giving_way_rules.py",
            "models/node/test_full_list.py",
        ),
        loops=False,
    ),
    "Durability": Target(
        files=("node/durability/*.py",),
        tests=(
            "models/node/test_durability_model.py",
            "models/node/test_durability_rules.py",
            "models/tools/test_entering.py",
        ),
    ),
    "LogFile": Target(files=("tools/logs/log.py", "tools/logs/log_*.py"), tests=("models/tools/test_log_files.py",)),
    "FileThread": Target(
        files=("tools/logs/file_thread.py", "tools/logs/streams.py"), tests=("models/tools/test_file_threads.py",)
    ),
    "Entering": Target(
        files=("tools/durability/recovery.py", "tools/durability/lobby.py"),
        tests=(
            "models/tools/test_entering.py",
            "models/tools/test_acknowledging.py",
            "models/tools/test_health.py",
            "models/tools/test_new_releases.py",
            "models/tools/test_pending_tools.py",
            "models/tools/test_restart.py",
        ),
    ),
    "Acknowledging": Target(
        files=("tools/durability/log_writer.py", "tools/durability/coverage.py", "tools/durability/driver.py"),
        tests=(
            "models/tools/test_acknowledging.py",
            "models/tools/test_entering.py",
            "models/tools/test_new_releases.py",
            "models/tools/test_pending_tools.py",
        ),
    ),
    "Checkpoints": Target(
        files=("tools/durability/checkpoints.py", "tools/durability/log_reuse.py"),
        tests=("models/tools/test_checkpoints.py", "models/tools/test_new_releases.py"),
    ),
    "LogSpace": Target(files=("tools/durability/log_space.py",), tests=("models/tools/test_log_space.py",)),
    "RetainedItems": Target(
        files=("tools/durability/retained.py",),
        tests=(
            "models/tools/test_retained_items.py",
            "models/tools/test_new_releases.py",
            "models/tools/test_pending_tools.py",
        ),
    ),
    "SickMembers": Target(files=("node/durability/sickness.py",), tests=("models/tools/test_sickness.py",)),
    "Health": Target(
        files=("tools/durability/health.py", "tools/durability/waiting_clients.py"),
        tests=("models/tools/test_health.py",),
    ),
    "Backups": Target(
        files=("tools/durability/backups.py", "tools/durability/backup_source.py"),
        tests=("models/tools/test_backup_steps.py", "models/tools/test_new_releases.py"),
    ),
    "Restoring": Target(
        files=("tools/durability/restoring.py", "tools/logs/backup_format.py"),
        tests=("models/tools/test_restoring.py",),
    ),
    "ReadGate": Target(
        files=("tools/members/read_gate.py",),
        tests=("models/tools/test_read_gate.py", "models/tools/test_durable_reads.py"),
    ),
    "DataGuard": Target(files=("node/supervision/data_guard.py",), tests=("models/node/test_data_guard.py",)),
    "Ownership": Target(
        files=(
            "tools/members/keeping/*.py",
            "tools/members/sessions.py",
            "tools/members/session_expiry.py",
            "tools/members/presence.py",
        ),
        tests=(
            "models/tools/test_session_guarantees.py",
            "models/tools/test_session_rules.py",
            "models/tools/test_session_services.py",
            "models/tools/test_sessions.py",
            "models/tools/test_frozen_holders.py",
            "models/tools/test_session_calls.py",
            "models/tools/test_session_deadline.py",
            "models/tools/test_being_in_a_session.py",
            "models/tools/test_closed_session.py",
            "models/tools/test_lock_users.py",
            "models/tools/test_grace_period.py",
            "models/tools/test_upkeep.py",
            "models/tools/test_session_failures.py",
            "models/tools/test_clocks.py",
            "models/tools/test_guards.py",
        ),
    ),
    "SessionWrites": Target(
        files=("tools/members/results.py", "tools/members/session_calls.py"),
        tests=(
            "models/node/test_forced_quorum.py",
            "models/tools/test_being_in_a_session.py",
            "models/tools/test_rejoining.py",
            "models/tools/test_remembered_results.py",
            "models/tools/test_session_calls.py",
            "models/tools/test_session_deadline.py",
            "models/tools/test_session_transactions.py",
            "models/tools/test_session_waits.py",
            "models/tools/test_session_services.py",
            "models/tools/test_cancelled_tasks.py",
            "models/tools/test_abandoned_calls.py",
            "models/tools/test_session_failures.py",
        ),
    ),
    "QuorumRecovery": Target(
        files=("node/site/quorum_recovery.py",),
        tests=("models/node/test_forced_quorum.py", "models/node/test_quorum_loss.py"),
    ),
    "GracePeriod": Target(
        files=("tools/locking/grace_period.py", "tools/locking/session_*.py"),
        tests=(
            "models/tools/test_session_lock_rules.py",
            "models/tools/test_session_locks.py",
            "models/tools/test_grace_period.py",
            "models/tools/test_session_waits.py",
            "models/tools/test_session_services.py",
            "models/tools/test_lock_users.py",
            "models/tools/test_upkeep.py",
            "models/tools/test_session_failures.py",
            "models/tools/test_stopping.py",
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
            "models/tools/test_protection.py",
            "models/tools/test_protected_migration.py",
            "models/tools/test_callback_errors.py",
            "models/tools/test_upkeep.py",
        ),
    ),
}
