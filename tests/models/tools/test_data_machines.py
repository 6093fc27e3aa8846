"""``Map`` and ``Queue`` agree with their models on whole nodes, and do not once a fix is taken out."""

import hypothesis
import pytest

from support import effort
from support.data_machines import MapMachine, QueueMachine
from vsync import tools
from vsync.testing.failures import without_warnings
from vsync.tools.data import map_watches, maps, queue_claims, queue_data, queue_outcomes
from vsync.tools.data.values import decoded
from vsync.tools.members import service_clock, sessions


@pytest.mark.long
@pytest.mark.parametrize("machine", [MapMachine, QueueMachine])
def test_random_runs_agree_with_the_model(machine) -> None:
    machine.search(hypothesis.settings(max_examples=effort.runs(2, 8), stateful_step_count=8))


def members_check_types(patch: pytest.MonkeyPatch) -> None:
    create = tools.Map.__init__

    def checking(self: tools.Map, *given, **named) -> None:
        create(self, *given, **named)
        self._hosted.check_updates(lambda put: getattr(put, "value", None) and decoded("it", put.value, self._decode))

    patch.setattr(tools.Map, "__init__", checking)


def a_cancelled_job_has_failed(patch: pytest.MonkeyPatch) -> None:
    end = queue_claims.WorkerClaim.end

    def failing(self, change):
        return end(self, queue_data.Fail(self.ticket, 0) if isinstance(change, queue_data.GiveBack) else change)

    patch.setattr(queue_claims.WorkerClaim, "end", failing)


def setting(owner: object, name: str, value: object):
    return lambda patch: patch.setattr(owner, name, value)


TASK, JOB = (1, "a"), ("put", 1, (1, "a"), 0, 2, "k", 0)
WITHOUT_FIX = {
    "the caller's == decides": (
        setting(maps, "reads_as", lambda stored, expected, decode: decode(stored) == decode(expected)),
        MapMachine,
        [("put", 1, "a/1", TASK, False), ("compare_and_set", 1, "a/1", (1, "b"), None)],
    ),
    "a record stands for its edited value": (
        setting(tools.Record, "_stored", property(lambda self: None, lambda self, data: None)),
        MapMachine,
        [("put", 1, "a/1", TASK, False), ("edit", 1, 0)],
    ),
    "members check types": (members_check_types, MapMachine, [("put", 3, "a/1", "text", False)]),
    "each change ends a transaction": (
        setting(map_watches, "_are_apart", lambda *_: True),
        MapMachine,
        [("transact", 1, {}, {"a/1": TASK, "a/2": TASK}, False)],
    ),
    "time counts while a member hangs": (
        setting(service_clock, "PATIENCE_SECONDS", 1000),
        MapMachine,
        [("renew_while_a_member_hangs", 1, 2)],
    ),
    "a key ends with its process": (
        setting(sessions, "TIMEOUT_SECONDS", 0),
        MapMachine,
        [("put", 1, "a/1", TASK, True), ("interrupt", 1, "partition", False)],
    ),
    "an owner is not told": (
        setting(sessions.NodeSessions, "_report", lambda *_: None),
        MapMachine,
        [("put", 1, "a/1", TASK, True), ("interrupt", 1, "partition", True)],
    ),
    "a job ends with its process": (
        setting(sessions, "TIMEOUT_SECONDS", 0),
        QueueMachine,
        [JOB, ("take", 1), ("interrupt", 1, "partition", False)],
    ),
    "a cancelled job has failed": (a_cancelled_job_has_failed, QueueMachine, [JOB, ("take", 1, "cancel"), ("take", 1)]),
    "no backoff": (setting(queue_outcomes, "backoff_after", lambda *_: 0), QueueMachine, [JOB, ("take", 1, "raise")]),
    "a key is forgotten with its job": (
        setting(queue_data.QueueData, "_remember", lambda *_: None),
        QueueMachine,
        [JOB, ("take", 1, "done"), JOB],
    ),
}


def play(machine: type, program: list[tuple]) -> None:
    with without_warnings(), machine() as state:
        for rule, *arguments in program:
            getattr(state, rule)(*arguments)
            state.agrees_with_the_model()
            state.only_faults_exclude_members()


@pytest.mark.parametrize("name", effort.one_in(2, WITHOUT_FIX))
def test_a_machine_fails_when_a_fix_is_taken_out(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The same short program passes with the fix."""
    plant, machine, program = WITHOUT_FIX[name]
    play(machine, program)
    plant(monkeypatch)
    with pytest.raises((AssertionError, tools.Compacted, tools.EntryFailed)):
        play(machine, program)
