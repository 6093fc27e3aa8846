"""The steps that earlier releases took, and that a replay takes again if its journal is of such a release.

``vsync.testing.players.switches`` says when a step belongs here. The list is in this package because the tools cannot
import that one.
"""

from __future__ import annotations

from contextvars import ContextVar
from enum import Enum
from typing import Final, Self


class OldStep(Enum):
    """What vsync used to do. The release beside each step is the first that does something else."""

    changed_in: str

    def __new__(cls, changed_in: str) -> Self:
        step = object.__new__(cls)
        step._value_ = len(cls.__members__)  # with the release as their value, its steps would be aliases
        step.changed_in = changed_in
        return step

    SESSIONS_AND_SICK_MEMBERS_JOIN_OTHER_GROUPS = "0.5.0"
    SESSION_HAS_ANOTHER_NAME_AND_TIMEOUT = "0.5.0"
    BARRIERS_ARE_IN_OTHER_PLACES = "0.5.0"
    SESSION_IGNORES_EARLIER_CALLS_OF_ITS_CLIENT = "0.7.0"
    FAILING_MAIN_DOES_NOT_FLUSH = "0.8.0"
    HAS_MAJORITY_STARTS_NO_PROCESS = "0.8.0"
    CALLS_IN_FLIGHT_ARE_UNLIMITED = "0.8.0"
    SESSION_DOES_NOT_ASK_FOR_A_NEW_LOG = "0.8.0"
    SESSION_WAITS_FOR_ITS_VISITS = "0.8.0"
    JOIN_DOES_NOT_WAIT_FOR_A_WITHDRAWAL = "0.9.0"
    MEMBER_TELLS_THE_TIME_BEFORE_IT_IS_CORRECTED = "0.9.0"
    SERVICE_RESTARTS_FROM_A_LOG_THAT_WAS_NOT_SURVEYED = "0.9.0"
    EACH_BLOCK_JOINS_THE_GROUP_OF_ITS_STATUS = "0.9.0"
    JOINER_TRIES_ONLY_ITS_OWN_CREDENTIALS = "0.9.0"
    MEMBER_DOES_NOT_REPEAT_A_REFUSED_REQUEST = "0.9.0"
    FAILED_JOB_DOES_NOT_WAIT_FOR_THE_MEMBERS = "0.9.0"
    LAST_HOLDER_WAITS_AFTER_EACH_FAILED_ACTION = "0.9.0"
    WATCH_SENDS_NO_REMINDER = "0.9.0"
    DEFAULT_SESSION_IGNORES_NEW_ERAS = "0.9.0"
    FORMER_MEMBER_ANSWERS_AND_COHORTS_MISS_REFUSALS = "0.9.0"
    UNSENT_RESULT_FAILS_ITS_UPDATE = "0.9.0"
    DRAIN_DOES_NOT_WAIT_FOR_CALLS_AND_ANSWERS = "0.9.0"
    JOINER_DOES_NOT_COMPARE_ITS_ENTRIES = "0.9.0"
    SIGNAL_REPLIES_WITH_ITS_RESULT = "0.10.0"
    DEADLINE_OF_A_PERMIT_RELEASES_THOSE_INSIDE = "0.10.0"
    ONLY_ASYNC_ENTRIES_REPORT_LOST_ASSERTIONS = "0.10.0"


REPLAYED_STEPS: Final = ContextVar[tuple[OldStep, ...]]("replayed steps", default=())
"""In a replay, the old steps that the release of the journal took."""


def replays(step: OldStep) -> bool:
    """Whether the running code is replayed from a journal of a release that took this step."""
    return step in REPLAYED_STEPS.get()
