"""All fixed runs, by name."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from models.runs.fixed_runs import on_nodes, scripted
from models.runs.recorded.catalogue import recipes
from models.runs.recorded.draft import Line
from models.runs.recorded.recipes import Run
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import run_scenario
from vsync.traces.format import Header
from vsync.traces.writer import encoded, header_fields

MakeTraces = Callable[[], Sequence[bytes]]
"""Makes a run, and returns its traces as JSON Lines."""

SCENARIOS: Final = (
    "abcast/flush_keeps_a_number",
    "abcast/sender_crashes_with_causes",
    "cbcast_lists/reply_through_a_third_process",
    "flush/message_arrives_before_its_view",
    "gbcast/configuration_with_pending_multicasts",
    "groups/a_member_adds_others",
    "groups/a_successor_is_taken_in",
    "groups/newcomer_outlives_all_others",
    "groups/refused_while_the_group_grows",
    "groups/stale_cache",
    "groups/two_create_one_name",
    "groups/who_is_no_member_may_not",
    "groups/wrong_credentials",
    "site_views/coordinator_crashes_before_it_tells_the_excluded",
    "site_views/majority_lost_and_restored",
    "site_views/takeover_finds_two_proposals",
    "state_transfer/all_who_have_the_state_fail",
    "state_transfer/donor_has_not_taken_its_state",
)
"""Those that take a rare action, or a common one in a rare state, such as with messages of a view that is yet to come.
All scenarios would take TLC twice as long."""
SPARED: Final = frozenset(
    {"groups/site_crashes_and_returns", "state_transfer/join_by_messages", "gbcast/crash_after_the_first_view"}
)
"""The recipes of good sample traces are fixed runs too, except for these, which add little to the others."""


def fixed_runs() -> dict[str, MakeTraces]:
    """Return the function that makes each run."""
    files = bundled_scenarios()
    runs: dict[str, MakeTraces] = {name: partial(_of_scenario, files[name]) for name in SCENARIOS}
    for recipe in recipes().values():
        if isinstance(recipe, Run) and recipe.name not in SPARED:
            runs[f"recorded/{recipe.name}"] = partial(_of_script, recipe.header, recipe.make)
    for make in (scripted.coordinator_is_refused, scripted.coordinator_reconsiders, scripted.connection_is_replaced):
        header = Header(source=f"vsync_dev.fixed_runs.scripted.{make.__name__}")
        runs[f"scripted/{make.__name__}"] = partial(_of_script, header, make)
    return runs | {"nodes/watermarks": on_nodes.watermarks, "nodes/leases": on_nodes.leases}


def _of_scenario(file: Path) -> list[bytes]:
    """The steps of a scenario count even if it does not hold: TLC may then find the first wrong one."""
    result = run_scenario(read_scenario(file))
    return [_trace(result.header, result.lines)]


def _of_script(header: Header, make: Callable[[], list[Line]]) -> list[bytes]:
    return [_trace(header, make())]


def _trace(header: Header, lines: Iterable[Line]) -> bytes:
    return b"".join(map(encoded, (header_fields(header), *lines)))
