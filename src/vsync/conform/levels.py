"""The levels of conformance, and the settings of a test: what happens in its runs, and what is checked."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import attrs

from vsync.check.profiles import PRIMARY, PROFILES
from vsync.check.results import refuse_unknown
from vsync.conform.protocol import LOG_FEATURES, LOG_VERSION, VERSION
from vsync.errors import InputError
from vsync.traces.format import PRIMITIVES

LEVELS: Final = {
    "fifo": "reliable FIFO multicast",
    "causal": "causal multicast",
    "total": "total order",
    "views": "virtual synchrony, with the views given",
    "membership": "membership by majority",
    "state": "joins with state transfer",
}
"""The levels of group communication, each of which includes those before it."""
LOG: Final = "log"
ALL_LEVELS: Final = LEVELS | {LOG: "a replicated log"}
LOG_RULES: Final = {
    "Agreement": "All nodes have the same entry at an index, at all times.",
    "Validity": "Every entry of the log was proposed, and not refused.",
    "AtMostOnce": "A proposal takes one index at most, unless the network has duplicated a packet.",
    "Durability": "An acknowledged entry is in the log, ahead of all that are proposed later.",
    "FreshReads": "A read returns every entry that was acknowledged or read before it began.",
    "Progress": "Once the faults have ended, a new proposal is acknowledged and reaches all, and a read is answered.",
}
"""What the level `log` checks."""
_OPTIONAL_RULES: Final = ("AtMostOnce", "FreshReads", "Progress")
_RANK: Final = {level: rank for rank, level in enumerate(LEVELS)}

NETWORK_FAULTS: Final = ("delay", "reorder", "duplicate", "loss", "partition")
FAULTS: Final = (*NETWORK_FAULTS, "crash", "suspicion")
NODES_MAX: Final = 9
JOINS_MAX: Final = 3

_FIFO: Final = ("DeliveryIntegrity", "NoDuplication", "SenderIntegrity", "FIFO")
_WITHOUT_VIEWS: Final = {
    "fifo": _FIFO,
    "causal": (*_FIFO, "Causal"),
    "total": (*_FIFO, "Causal", "WeakTotalOrder", "StrongTotalOrder"),
}
_WITHOUT_GAPS: Final = {
    "fifo": ("ReliableFIFO",),
    "causal": ("ReliableFIFO", "ReliableCausal"),
    "total": ("ReliableFIFO", "ReliableCausal", "ReliableTotalOrder"),
}
"""The additional guarantees that a group without view changes must give, by level.

Without crashes, they follow from the other guarantees and from progress. They are checked anyway, because a node that
has skipped a message would otherwise be reported as merely slow.
"""
_IMPLIED_BY: Final = {"ReliableFIFO": "FIFO", "ReliableCausal": "Causal", "ReliableTotalOrder": "StrongTotalOrder"}
_NEEDS: Final = {
    "WeakTotalOrder": "abcast",
    "ABCASTOrder": "abcast",
    "UniformAgreement": "uniform",
    "StrongTotalOrder": "uniform",
    "ReliableTotalOrder": "uniform",
    "GBCASTOrder": "gbcast",
    "SafeIndication": "flush",
}
_OF_SEVERAL_GROUPS: Final = ("FailureOrder", "CleanFailureAcrossGroups")


def _names(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(names.replace(",", " ").split()) if isinstance(names, str) else tuple(names)


@attrs.frozen(kw_only=True)
class Settings:
    """What a program is tested for.

    Attributes:
        level: One of `fifo`, `causal`, `total`, `views`, `membership` and `state`; or `log`, for a replicated log.
        faults: The faults that may occur. By default, all that the level has. From `fifo` to `total`, nodes crash
            only if a shorter list names `crash`, or if the program has the feature `restart`.
        primitives: The kinds of multicast that may be requested, as far as the level and the program have them.
        nodes: How many nodes a run begins with. By default, from 2 to 5; for a log, from 3 to 5.
        failures: How many nodes may crash or be wrongly suspected in one run. By default any, but not all crash
            for good; in a fixed group, only a minority does, and any node restarts.
        concurrent: Whether a node may be asked to multicast before all have delivered the messages of the others.
        profile: What the program promises, as for `vsync check`.
        without: Guarantees that are not checked.
        patience_ms: How long the group may take to make progress once the faults have ended, in virtual time.
            A log fails only if it has made none after ten times as long.
        step_seconds: How long a node may take for one step, in real time. Its start may take three times as long.
        memory_mib: How much resident memory a node may have, together with its child processes.
        real_time: Whether the program has timers of its own, and does not say when a step is done.

    Raises:
        InputError: If a name is unknown, or a number is out of range.
    """

    level: str
    faults: tuple[str, ...] = attrs.field(default=FAULTS, converter=_names)
    primitives: tuple[str, ...] = attrs.field(default=PRIMITIVES, converter=_names)
    nodes: int | None = None
    failures: int | None = None
    concurrent: bool = True
    profile: str = PRIMARY
    without: tuple[str, ...] = attrs.field(default=(), converter=_names)
    patience_ms: int = 10_000
    step_seconds: float = 10.0
    memory_mib: int = 1024
    real_time: bool = False

    def __attrs_post_init__(self) -> None:
        for kind, names, known in (
            ("level", [self.level], ALL_LEVELS),
            ("fault", self.faults, FAULTS),
            ("primitive", self.primitives, PRIMITIVES),
            ("profile", [self.profile], PROFILES),
        ):
            if unknown := [name for name in names if name not in known]:
                raise InputError(f"unknown {kind} {unknown[0]!r}: choose from {', '.join(known)}")
        if self.level == LOG:
            self._refuse_what_logs_lack()
        else:
            refuse_unknown(self.without)
            if not self.used_primitives(["uniform"]):
                needed = "cbcast, abcast or uniform" if self.reaches("total") else "cbcast"
                raise InputError(f"the primitives of the level {self.level} must include {needed}")
        if self.nodes is not None and not 2 <= self.nodes <= NODES_MAX:
            raise InputError(f"a run cannot begin with {self.nodes} nodes: give a number from 2 to {NODES_MAX}")
        if self.failures is not None and self.failures < 1:
            raise InputError(
                "at least one node must be allowed to fail. To test without failures, leave out the faults crash "
                "and suspicion"
            )
        if not (0 < self.patience_ms <= 3_600_000 and 0 < self.step_seconds <= 3_600):
            raise InputError("the patience and the step timeout must be more than 0, and at most an hour")
        if self.memory_mib < 1:
            raise InputError("the memory limit must be at least 1 MiB")

    def _refuse_what_logs_lack(self) -> None:
        if {*self.primitives} != {*PRIMITIVES} or self.profile != PRIMARY or not self.concurrent:
            raise InputError("the level log has no multicasts: leave out the primitives, the profile and `concurrent`")
        if others := [name for name in self.without if name not in _OPTIONAL_RULES]:
            raise InputError(f"a log cannot be tested without {others[0]!r}: choose from {', '.join(_OPTIONAL_RULES)}")

    @property
    def version(self) -> int:
        """The version of the protocol that the level needs."""
        return LOG_VERSION if self.level == LOG else VERSION

    def reaches(self, level: str) -> bool:
        """Return whether the test's level is ``level`` or a higher level of group communication.

        This is always False in a test of the level `log`.
        """
        return self.level != LOG and _RANK[self.level] >= _RANK[level]

    def possible_faults(self, features: Iterable[str] = ()) -> tuple[str, ...]:
        """Return the faults that can occur with these settings, for a program that declares ``features``."""
        if self.level == LOG:
            absent = ("suspicion", "reorder", "duplicate") if "connections" in features else ("suspicion",)
            return tuple(name for name in FAULTS if name in self.faults and name not in absent)
        has_crashes = self._is_narrowed() or "restart" in features
        of_level = FAULTS if self.reaches("views") else (*NETWORK_FAULTS, *["crash"] * has_crashes)
        return tuple(name for name in of_level if name in self.faults)

    def refuse_absent_faults(self, *, are_named: bool = False) -> None:
        """Raise InputError if the user has asked for the fault `suspicion` at a level that does not have it.

        The default list of all faults counts as such a request only with ``are_named``, which says that the user typed
        it.
        """
        if (are_named or self._is_narrowed()) and "suspicion" in self.faults and not self.reaches("views"):
            instead = "" if self.level == LOG else ", or test the level views"
            raise InputError(f"the level {self.level} has no fault 'suspicion': leave it out{instead}")

    def _is_narrowed(self) -> bool:
        return {*self.faults} != {*FAULTS}

    def used_features(self, declared: Iterable[str]) -> tuple[str, ...]:
        """Return the features in ``declared`` that a test with these settings uses."""
        declared = [name for name in declared if name in self.primitives or name not in PRIMITIVES]
        if self.level == LOG:
            return tuple(name for name in LOG_FEATURES if name in declared)
        since = {"reset": "fifo", "uniform": "total", "gbcast": "views", "flush": "views", "leave": "membership"}
        since |= {} if self.reaches("views") else {"restart": "fifo"}
        return tuple(name for name, level in since.items() if name in declared and self.reaches(level))

    def used_primitives(self, features: Iterable[str]) -> tuple[str, ...]:
        """Return the kinds of multicast that a program with these features is asked for."""
        if self.level == LOG:
            return ()
        optional = [name for name in self.used_features(features) if name in ("uniform", "gbcast")]
        of_level = ("cbcast", "abcast", *optional) if self.reaches("total") else ("cbcast",)
        return tuple(name for name in of_level if name in self.primitives)

    def implied_guarantees(self, features: Iterable[str]) -> tuple[str, ...]:
        """Return the guarantees that a run can only break by also breaking another guarantee or rule.

        The report of a passed test need not list them.
        """
        return () if "crash" in self.possible_faults(features) else _WITHOUT_GAPS.get(self.level, ())

    def guarantees(self, features: Iterable[str]) -> tuple[str, ...]:
        """Return the safety guarantees that are checked for a program with these features."""
        if self.level == LOG:
            return ()  # those are about multicasts and views; a log has `LOG_RULES`
        used = {"", *self.used_features(features), *self.used_primitives(features)}
        used |= {"uniform"} if self.profile != PRIMARY and "abcast" in used else set()  # as these profiles order it
        left_out = {*self.without, *_OF_SEVERAL_GROUPS, *([] if self.reaches("state") else ["StateAtJoin"])}
        left_out |= {name for name in self.implied_guarantees(features) if _IMPLIED_BY[name] in self.without}
        promised = PROFILES[self.profile]
        return tuple(
            name
            for name in (*_WITHOUT_VIEWS.get(self.level, promised), *_WITHOUT_GAPS.get(self.level, ()))
            if name in promised and name not in left_out and _NEEDS.get(name, "") in used
        )
