"""A pytest plugin that divides the suite: plain `pytest` runs the main tests, and `pytest --rest` all others.

The main tests take about eight minutes on two cores. They are all tests without a marker, many slow simulations of
the runtime, and a sample of everything else that reaches each package and each use of vsync. Nothing is left out of a
run that makes a choice of its own: with a path, `-m`, `-k` or `--last-failed`.
"""

from __future__ import annotations

import pytest

NEEDS = frozenset({"java", "browser", "pyodide", "sockets"})
"""The markers of tests that need more than Python."""

RUNTIME = tuple(f"tests/models/{name}/" for name in ("protocols", "site", "node", "tools", "testing", "sim"))
"""The folders whose slow tests are main tests, unless they need more than Python."""

SWEEPS = (
    "tests/models/node/test_broken_links.py",
    "tests/models/node/test_leases.py",
    "tests/models/node/test_many_restarts.py",
    "tests/models/node/test_network_faults.py",
    "tests/models/node/test_node_changes.py",
    "tests/models/node/test_quorum_loss.py",
    "tests/models/node/test_rotation.py",
    "tests/models/node/test_simulated_applications.py",
    "tests/models/node/test_state_streams.py",
    "tests/models/protocols/test_gbcast.py::test_all_primitives",
    "tests/models/protocols/test_large_views.py",
    "tests/models/protocols/test_lease.py::test_the_model_finds_a_planted_bug",
    "tests/models/site/test_indexed_multicast.py",
    "tests/models/site/test_monitors.py",
    "tests/models/site/test_site.py::test_every_action_is_reached",
    "tests/models/testing/test_cluster.py::test_a_seed_gives_one_run_with_task_groups_and_any_hash_seed",
    "tests/models/testing/test_exact_replay.py",
    "tests/models/testing/test_nodes_machine.py",
    "tests/models/tools/test_data_machines.py",
    "tests/models/tools/test_durability.py",
    "tests/models/tools/test_durability_mutants.py",
    "tests/models/tools/test_job_runner.py",
    "tests/models/tools/test_lock_machines.py",
    "tests/models/tools/test_lock_tables.py",
    "tests/models/tools/test_lock_users.py",
    "tests/models/tools/test_log_writer.py",
    "tests/models/tools/test_logged_states.py",
    "tests/models/tools/test_lost_logs.py",
    "tests/models/tools/test_prefetch.py",
    "tests/models/tools/test_recovery.py",
    "tests/models/tools/test_scaling.py",
    "tests/models/tools/test_sick_members.py",
    "tests/models/tools/test_space.py",
)
"""The exceptions in those folders: their slow tests go through many seeds, sizes or faults, or simulate a long time."""

SAMPLE = (
    # Model checking, and the proofs
    "tests/properties/modelcheck/test_models.py::test_models_of_ci_are_as_expected[MCFlush",
    "tests/properties/modelcheck/test_real_steps.py",
    "tests/properties/modelcheck/proofs/test_prove.py",
    # Conformance tests
    "tests/models/conform/test_reference.py::test_a_mutant_is_found_and_shrunk[forwards_nothing",
    "tests/models/conform/test_reference.py::test_the_site_passes[views]",
    "tests/properties/conform/test_command.py::test_a_failure_is_explained_drawn_and_repeated",
    "tests/properties/docs/test_examples.py::test_a_page_runs[docs/start/conform.md]",
    "tests/properties/testing/campaign/test_node_campaign.py::test_a_planted_bug_violates_its_guarantee",
    "tests/properties/testing/test_client_histories.py",
    # Checking and replaying traces
    "tests/properties/check/show/",
    "tests/properties/check/test_sample_traces.py",
    "tests/properties/cli/test_replay.py",
    "tests/properties/docs/test_examples.py::test_a_page_runs[docs/start/check-a-log.md]",
    "tests/properties/traces/test_format.py",
    # Teaching
    "tests/properties/cli/test_demo.py::test_fab_explains_itself_and_counts_the_coats",
    "tests/properties/learn/course/test_assignments.py::test_a_wrong_solution_fails_its_stage",
    "tests/properties/learn/test_exported_pages.py::test_no_solution_is_exported",
    "tests/properties/learn/test_labs.py::test_a_search_beats_the_mutant_and_not_the_right_protocol[08-flush]",
    "tests/properties/learn/test_labs.py::test_both_checkers_agree_on_each_lab",
    "tests/properties/learn/test_server.py",
    # Real nodes
    "tests/models/node/test_daemons.py",
    "tests/properties/node/test_blocking.py",
    "tests/properties/node/test_demo.py",
    "tests/properties/wire/test_link_format.py",
    # The README, the released names and the structure
    "tests/properties/docs/test_examples.py::test_a_page_runs[README.md]",
    "tests/properties/docs/test_references.py",
    "tests/properties/jobs/test_runner.py",
    "tests/properties/package/test_import_contracts.py",
    "tests/properties/package/test_old_names.py",
    "tests/properties/package/test_public_api.py",
    # The developers' tools
    "tests/properties/dev/test_bench.py",
    "tests/properties/dev/test_campaign_command.py",
    "tests/properties/dev/test_conformance.py",
    "tests/properties/dev/test_recorded.py",
)
"""The beginnings of the ids of further main tests."""

_LEFT_OUT = pytest.StashKey[int]()


def is_main(test_id: str, markers: set[str]) -> bool:
    """Return whether plain `pytest` runs a test."""
    if test_id.startswith(SAMPLE):
        return True
    is_simulation = test_id.startswith(RUNTIME) and not test_id.startswith(SWEEPS)
    return not markers & NEEDS and ("slow" not in markers or is_simulation)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rest", action="store_true", help="run only the tests that plain pytest leaves out")
    parser.addoption("--all", action="store_true", help="run all tests")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.rest and config.option.all:
        raise pytest.UsageError("--rest and --all contradict each other: give one of them")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    option = config.option
    is_whole_suite = config.args_source is pytest.Config.ArgsSource.TESTPATHS
    has_own_choice = not is_whole_suite or option.markexpr or option.keyword or getattr(option, "lf", False)
    if option.all or (has_own_choice and not option.rest):
        return
    main, rest = [], []
    for item in items:
        (main if is_main(item.nodeid, {marker.name for marker in item.iter_markers()}) else rest).append(item)
    items[:], left_out = (rest, main) if option.rest else (main, rest)
    config.hook.pytest_deselected(items=left_out)
    if not option.rest:
        config.stash[_LEFT_OUT] = getattr(config, "workeroutput", {})["left_out"] = len(left_out)


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node) -> None:
    """With worker processes, only they collect the tests."""
    if count := getattr(node, "workeroutput", {}).get("left_out"):
        node.config.stash[_LEFT_OUT] = count


def pytest_terminal_summary(terminalreporter, config: pytest.Config) -> None:
    if count := config.stash.get(_LEFT_OUT, 0):
        terminalreporter.write_line(f"{count} slower tests were left out. Run them with: pytest --rest")
