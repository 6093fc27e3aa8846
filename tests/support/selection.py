"""A pytest plugin that divides the suite into three tiers.

- *main*, which plain `pytest` runs: the tests with the marker `main`, such as the three large models; and of those that
  need only Python, each Hypothesis property and each example that is quick or has not been measured yet.
- *rest*, for `pytest --rest`: all others of the gate, `.ci/run`. Among them are the tests with the marker `record`,
  which fail after any edit of a protocol until `.ci/renew` has run.
- *long*, for `pytest --long`: the tests with the marker `long`. It is for sweeps, of which the gate keeps a case.

A tier that exceeds its budget gives a warning to whoever runs it. An error would push out the searches, for which the
project exists.

Nothing is left out of a run that makes a choice of its own: with a path, `-m`, `-k` or `--last-failed`.
"""

from __future__ import annotations

import warnings
from collections import Counter
from itertools import islice

import pytest
from hypothesis import is_hypothesis_test

from support.durations import record_name, stored_durations

NEEDS = frozenset({"java", "go", "browser", "pyodide", "sockets"})
"""The markers of tests that need more than Python."""

PROTOCOLS = "tests/models/protocols/"

QUICK_SECONDS = 0.15
SLOW_SECONDS = 15
CASE_SECONDS_MAX = 60
BUDGET_SECONDS = {"main": 430, "rest": 2400}
"""Processor time, by the stored durations."""

COLLECTED = pytest.StashKey[list[tuple[str, str, float | None]]]()
"""The record's name, the tier and the stored seconds of each test of the suite, if all of it was collected."""

_LEFT_OUT = pytest.StashKey[int]()


def tier(item: pytest.Item, seconds: float | None) -> str:
    """Return the tier of a test with this stored duration."""
    markers = {marker.name for marker in item.iter_markers()}
    if "long" in markers:
        return "long"
    if "main" in markers:
        return "main"
    if markers & NEEDS or "record" in markers:
        return "rest"
    return "main" if is_hypothesis_test(item.obj) or (seconds or 0) < QUICK_SECONDS else "rest"


def _warn_of_budgets(suite: list[tuple[str, str, float | None]], wanted: str | None) -> None:
    for name_of_tier, budget in BUDGET_SECONDS.items():
        if wanted not in (name_of_tier, None):
            continue
        seconds = Counter()
        for name, its_tier, stored in suite:
            if its_tier == name_of_tier and stored:
                seconds[name] += stored
                if stored > CASE_SECONDS_MAX:
                    warnings.warn(f"{name} holds a worker for {stored:.0f} s. Split it.", stacklevel=1)
        if seconds.total() > budget:
            longest = "".join(f"\n{each:4.0f} s  {name}" for name, each in seconds.most_common(10))
            excess = f"The tier {name_of_tier} takes {seconds.total():.0f} s, and its budget is {budget} s."
            warnings.warn(f"{excess} Mark a sweep as long. The longest:{longest}", stacklevel=1)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rest", action="store_true", help="run the tests of .ci/run that plain pytest leaves out")
    parser.addoption("--long", action="store_true", help="run the tests that .ci/run leaves out")
    parser.addoption("--all", action="store_true", help="run the tests of all three tiers")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.rest + config.option.long + config.option.all > 1:
        raise pytest.UsageError("--rest, --long and --all contradict each other: give one of them")


@pytest.hookimpl(tryfirst=True)  # before -k and -m take tests away
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    option, stored = config.option, stored_durations(config)
    seconds = {item: stored.get(record_name(item)) for item in items}
    tiers = {item: tier(item, seconds[item]) for item in items}
    sources, only_failed = pytest.Config.ArgsSource, getattr(option, "lf", False)
    has_own_choice = config.args_source is sources.ARGS or only_failed or option.markexpr or option.keyword
    # Without a path, pytest collects its testpaths in the root folder, and elsewhere the working directory.
    is_whole_suite = config.args_source is sources.TESTPATHS and not only_failed and not option.guarantees_only
    wanted = "rest" if option.rest else "long" if option.long else None if option.all or has_own_choice else "main"
    if is_whole_suite:
        config.stash[COLLECTED] = [(record_name(item), tiers[item], seconds[item]) for item in items]
        _warn_of_budgets(config.stash[COLLECTED], wanted)
    if wanted is None:
        return
    left_out = [item for item in items if tiers[item] != wanted]
    items[:] = [item for item in items if tiers[item] == wanted]
    config.hook.pytest_deselected(items=left_out)
    if wanted == "main":
        config.stash[_LEFT_OUT] = getattr(config, "workeroutput", {})["left_out"] = len(left_out)


@pytest.hookimpl(specname="pytest_collection_modifyitems", trylast=True)  # after -k and -m
def pytest_put_urgent_tests_first(config: pytest.Config, items: list[pytest.Item]) -> None:
    """The protocols' machines come first, because they name a mistake within seconds.

    Then come the slow tests, which would leave the other workers idle if they started last. The others stay with their
    module's fixtures.
    """
    stored = stored_durations(config)
    seconds = {item: stored.get(record_name(item), 0) for item in items}
    is_machine = {item: item.nodeid.startswith(PROTOCOLS) for item in items}
    is_urgent = {item: is_machine[item] or seconds[item] >= SLOW_SECONDS for item in items}
    urgent = sorted(filter(is_urgent.get, items), key=lambda item: (not is_machine[item], -seconds[item]))
    others = [item for item in items if not is_urgent[item]]
    items[:] = _dealt(urgent, others, workers=getattr(config, "workerinput", {}).get("workercount", 1))


def _dealt(urgent: list[pytest.Item], others: list[pytest.Item], *, workers: int) -> list[pytest.Item]:
    """Return a list in which the part of each worker begins with its share of the urgent tests.

    `--dist worksteal` cuts the list into one contiguous part for each worker. The last parts are the larger ones.
    """
    items, remaining = [], iter(others)
    for worker in range(workers):
        size = (len(urgent) + len(others) + worker) // workers
        share = urgent[workers - 1 - worker :: workers]
        items += [*share, *islice(remaining, size - len(share))]
    return items


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node) -> None:
    """With worker processes, only they collect the tests."""
    if count := getattr(node, "workeroutput", {}).get("left_out"):
        node.config.stash[_LEFT_OUT] = count


def pytest_terminal_summary(terminalreporter, config: pytest.Config) -> None:
    if count := config.stash.get(_LEFT_OUT, 0):
        terminalreporter.write_line(f"{count} slower tests were left out. Run them with --rest and --long.")
