"""What a node makes of the hellos that it has heard, before it asks for a removal or a promotion.

Spec: Durability (Remove, Promote).
"""

from types import SimpleNamespace

import pytest

from support.node_clusters import node_list
from vsync.errors import InputError
from vsync.node.supervision.data_guard import DataGuard
from vsync.node.values.watermark_names import VIEW
from vsync.types import Address

LATEST, BEHIND = 7, 6


class Scene:
    """Node 1 and its peers. ``logs`` has the position of each node's log of the service "s"; "a" is safe everywhere."""

    def __init__(self, logs: dict[int, int | None], members=(), down=(), logged=("a", "s")) -> None:
        self.listed = node_list(max(3, *logs))
        self.hellos = {number: self._hello(position, logged) for number, position in logs.items()}
        self.groups = {"a": self.group("a", *logs), "s": self.group("s", *members)}
        self.serving, self.steps = [], []
        addresses = {node.number: node.address for node in self.listed.nodes}
        roster = SimpleNamespace(number=1, listed=self.listed, addresses=addresses, address_of=addresses.get)
        last = {number: hello for number, hello in self.hellos.items() if number != 1}
        heard = {number: hello for number, hello in last.items() if number not in down}
        peers = SimpleNamespace(hello=self.hellos[1], heard=heard, last=last)
        site = SimpleNamespace(who=Address.of_site(1), group_named=self.groups.get, all_groups=self.groups.values)
        idle = SimpleNamespace(is_serving=lambda name: False)
        busy = SimpleNamespace(is_serving=self.serving.__contains__)
        self.driver = SimpleNamespace(site=site, clients={1: idle, 2: busy})
        self.guard = DataGuard(roster, peers, SimpleNamespace(record_step=self.steps.append))

    @staticmethod
    def _hello(position: int | None, logged) -> SimpleNamespace:
        logs = {"a": LATEST} if position is None else {"a": LATEST, "s": position}
        watermarks = {VIEW + name: LATEST for name in logged}
        return SimpleNamespace(logs=logs, watermarks=watermarks, awaiting=[], has_old_processes=False, strict=True)

    @staticmethod
    def group(name: str, *numbers: int) -> SimpleNamespace | None:
        return SimpleNamespace(name=name, sharing=list(map(Address.of_site, numbers))) if numbers else None

    def removal(self, number: int) -> str:
        """Why the removal waits or is refused."""
        try:
            return self.guard.check_removal(self.listed.nodes[number - 1], self.driver)
        except InputError as error:
            return f"refused: {error}"


ENDANGERED = {
    "only 127.0.0.1:7002 has the state of 's'": lambda: Scene({1: LATEST, 2: LATEST, 3: LATEST}, [2]),
    "only 127.0.0.1:7002 has the latest log of 's'": lambda: Scene({1: BEHIND, 2: LATEST, 3: LATEST}, down=[3]),
    "no other node has logged the state of 's' yet": lambda: Scene({1: None, 2: LATEST, 3: None}, [1, 2]),
    # Node 4 was never heard, so it may hold a log. Node 5 is known to hold none.
    "start its members at 127.0.0.1:7003, 127.0.0.1:7004$": lambda: Scene({1: LATEST, 2: LATEST, 3: BEHIND, 5: None}),
}


@pytest.mark.guarantee("SurvivesFewLossesInv")
@pytest.mark.parametrize("scene", ENDANGERED.values(), ids=["state", "log", "not logged", "too few"])
def test_a_node_is_not_removed_while_the_data_depends_on_it(scene):
    assert scene().removal(2)


@pytest.mark.parametrize("reason", ENDANGERED)
def test_the_reason_names_the_service_and_what_is_missing(reason):
    """No step is recorded, not even for the service that is safe."""
    scene = ENDANGERED[reason]()
    assert reason in scene.removal(2) + "$"
    assert scene.removal(2).startswith("refused") == reason.startswith("only")
    assert scene.steps == []


def test_a_removal_that_is_safe_is_recorded_for_each_service():
    scene = Scene({1: BEHIND, 2: LATEST, 3: LATEST}, [2, 3])
    assert scene.removal(2) == ""
    assert len(scene.steps) == 2


@pytest.mark.guarantee("SurvivesFewLossesInv")
@pytest.mark.parametrize("joiner", [1, 3])
def test_a_joiner_that_waits_for_the_state_is_no_copy_of_it(joiner):
    """That holds without logs, too."""
    scene = Scene({1: None, 2: None, 3: None}, [joiner, 2], logged=())
    assert scene.removal(2) == ""
    scene.hellos[joiner].awaiting += [("a", Address.of_site(joiner)), ("s", Address.of_site(joiner))]
    assert "has the state of 's'" in scene.removal(2)


def test_a_state_without_logs_is_kept_only_if_its_process_speaks_protocol_1():
    """Such a process may have logs without raising a watermark. Of a node that is down, nothing is known."""
    scene = Scene({1: None, 2: None, 3: None}, [2], down=[3], logged=())
    assert scene.removal(2) == scene.removal(3) == ""
    scene.hellos[2].has_old_processes = True
    assert "has the state of 's'" in scene.removal(2)
    scene.groups["s"] = scene.group("s", 1, 2)
    assert scene.removal(2) == ""


@pytest.mark.guarantee("SurvivesFewLossesInv")
def test_a_learner_gets_no_vote_while_it_serves_without_the_latest_log():
    scene = Scene({1: None, 2: LATEST, 3: LATEST})
    scene.serving += ["a", "s"]
    assert not scene.guard.may_promote(scene.driver, waited=False)


@pytest.mark.parametrize(("log", "serves", "waited"), [(LATEST, "s", False), (None, "a", False), (None, "s", True)])
def test_a_learner_votes_once_it_has_the_logs_that_it_needs_or_has_waited(log, serves, waited):
    scene = Scene({1: log, 2: LATEST, 3: LATEST})
    scene.serving.append(serves)
    assert scene.guard.may_promote(scene.driver, waited)
    assert len(scene.steps) == 2


def test_without_a_recorder_nothing_is_recorded_and_a_service_without_a_watermark_needs_no_log():
    """Node 3 has a member that waits for the state."""
    scene = Scene({1: None, 2: None, 3: None, 4: 0, 5: 0}, [1, 2, 3], down=[4, 5], logged=())
    scene.hellos[3].awaiting.append(("s", Address.of_site(3)))
    scene.guard._recorder = None
    assert scene.removal(2) == ""


def test_the_status_names_for_each_service_the_running_nodes_with_the_latest_log_and_those_with_none():
    guard = Scene({1: None, 2: LATEST, 3: BEHIND, 4: None}, down=[4]).guard
    first, second, third = (f"127.0.0.1:700{number}" for number in (1, 2, 3))
    assert guard.latest_logs() == {"a": (first, second, third), "s": (second,)}
    assert guard.no_logs() == {"a": (), "s": (first,)}
