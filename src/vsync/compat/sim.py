"""Old names of the simulator."""

from __future__ import annotations

from vsync.compat.values import ATTRS_FIELDS, renamed_argument

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from vsync.compat.values import Method

NAMES: dict[str, dict[str, object]] = {
    "sim.environment.moves": {"Found": "Bootstrap", "StartFounder": "StartInitialSite"},
    "sim.environment.network": {"Datagram.__attrs_attrs__": ATTRS_FIELDS},
    "sim.scenario": {"Numbered": "NumberedStep"},
    "sim.simulation": {"Simulation.storm": "fault_phase"},
    "sim.scenario_runner": {
        "Performance": "ScenarioResult",
        "ScenarioResult.judgement": "check_result",
        "ScenarioRunner.judge": "checker",
        "ScenarioRunner.seen": "observed",
        "ScenarioRunner.vain": "unused_holds",
        "Stage": "ScenarioRunner",
        "Unmet.came": "reason",
        "perform": "run_scenario",
    },
    "sim.world": {f"{name}.__attrs_attrs__": ATTRS_FIELDS for name in ("Sent", "BulkOpened", "TimerSet")}
    | {"World.within": "member_views"},
}

OLD_ACTIONS = (
    "Abcast!Crash",
    "CbcastLists!Complete",
    "CbcastLists!Crash",
    "Flush!Advance",
    "Flush!Agree",
    "Flush!Disseminate",
)
"""Actions that releases had, and that stored scenarios may name. Nobody takes them any more."""


def _misspelling(method: Method, observations: Any, fact: Any) -> Any:
    return "" if getattr(fact, "action", None) in OLD_ACTIONS else method(observations, fact)


SIGNATURES = {
    "sim.campaign": {"Run.__init__": renamed_argument("judgement", "check_result")},
    "sim.observations": {"Observations.misspelling": _misspelling},
    "sim.scenario_runner": {
        "ScenarioResult.__init__": renamed_argument("judgement", "check_result"),
        "ScenarioRunner.__init__": renamed_argument("story", "scenario"),
    },
}
