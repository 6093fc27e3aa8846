"""A pytest plugin that divides the suite into three tiers. The first two are the gate, `.ci/run`.

- *main*, which plain `pytest` runs: the tests with the marker `main`, which are the state machines of the protocols and
  of the system, and one test for each use; and the quick tests of the core.
- *rest*, for `pytest --rest`: all others of the gate. Among them are the tests with the marker `record`, which fail
  after any edit of a protocol until `.ci/renew` has run.
- *long*, for `pytest --long`: the tests with the marker `long`. It is for sweeps and slow variants, of which the gate
  keeps a case.

A test is *quick* if it needs only Python, and is a Hypothesis property, takes little time or has not been measured yet.

The tier main and the gate each have a budget. Whoever exceeds one gets a warning, and `.ci/long durations` fails.

`pytest -m versions` is what `.ci/long` repeats with other versions of Python and of the dependencies. This plugin gives
that marker to the tier main, to all quick tests, and to the tests of `vsync.tla`.

Nothing is left out of a run that makes a choice of its own: with a path, `-m`, `-k` or `--last-failed`.
"""

from __future__ import annotations

import warnings
from collections import Counter
from itertools import islice
from typing import NamedTuple

import pytest
from hypothesis import is_hypothesis_test

from support.durations import record_name, stored_durations

NEEDS = frozenset({"java", "go", "browser", "pyodide", "sockets"})
"""The markers of tests that need more than Python."""

PROTOCOLS = "tests/models/protocols/"

CORE = ("tests/cases/protocols/", "tests/cases/site/", "tests/properties/")
"""The folders whose quick tests are in the tier main."""

TLA = ("tests/cases/tla/", "tests/properties/tla/")
"""The tests of `vsync.tla`, which depends on the versions of Hypothesis and JPype."""

QUICK_SECONDS = 0.15
SLOW_SECONDS = 15
CASE_SECONDS_MAX = 60


class Budget(NamedTuple):
    """The processor time that some tiers may take together, by the stored durations."""

    title: str
    tiers: tuple[str, ...]
    seconds: int


BUDGETS = {"main": Budget("The tier main", ("main",), 200), "rest": Budget("The gate", ("main", "rest"), 2200)}
"""The budget that a run of each tier warns of."""

Suite = list[tuple[str, str, float | None]]
"""The record's name, the tier and the stored seconds of each test."""

COLLECTED = pytest.StashKey[Suite]()
"""The suite, if all of it was collected."""

_LEFT_OUT = pytest.StashKey[int]()


def tier(item: pytest.Item, seconds: float | None) -> str:
    """Return the tier of a test with this stored duration."""
    if item.get_closest_marker("long"):
        return "long"
    if item.get_closest_marker("main"):
        return "main"
    return "main" if item.nodeid.startswith(CORE) and _is_quick(item, seconds) else "rest"


def _is_quick(item: pytest.Item, seconds: float | None) -> bool:
    markers = {marker.name for marker in item.iter_markers()}
    if markers & NEEDS or markers & {"record", "long"}:
        return False
    return is_hypothesis_test(item.obj) or (seconds or 0) < QUICK_SECONDS


def excess(suite: Suite, budget: Budget) -> str | None:
    """Return a complaint that names the longest tests, if the suite exceeds the budget."""
    seconds = Counter()
    for name, its_tier, stored in suite:
        if its_tier in budget.tiers and stored:
            seconds[name] += stored
    if seconds.total() <= budget.seconds:
        return None
    longest = "".join(f"\n{each:4.0f} s  {name}" for name, each in seconds.most_common(10))
    problem = f"{budget.title} takes {seconds.total():.0f} s, and its budget is {budget.seconds} s."
    return f"{problem} Make a test cheaper, or mark a sweep as long. The longest:{longest}"


def _warn_of_budgets(suite: Suite, wanted: str | None) -> None:
    for name_of_tier, budget in BUDGETS.items():
        if wanted not in (name_of_tier, None):
            continue
        for name, its_tier, stored in suite:
            if its_tier == name_of_tier and (stored or 0) > CASE_SECONDS_MAX:
                warnings.warn(f"{name} holds a worker for {stored:.0f} s. Split it.", stacklevel=1)
        if complaint := excess(suite, budget):
            warnings.warn(complaint, stacklevel=1)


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
    for item in items:
        if tiers[item] == "main" or _is_quick(item, seconds[item]) or item.nodeid.startswith(TLA):
            item.add_marker("versions")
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
        terminalreporter.write_line(f"{count} further tests were left out. Run them with --rest and --long.")
