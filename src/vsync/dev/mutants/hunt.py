"""The hunt for a mutant: judges check runs of the broken implementation until one finds the bug.

The judges take turns in the order of ``JUDGES``:

- ``guarantees``: the streaming judge checks all guarantees during seeded runs;
- ``specification``: TLC replays the recorded steps of such runs on the specification's actions; being slow, it is asked
  only if the seeded runs have shown nothing;
- ``assertions``: an assertion of a state machine or of the simulator fails;
- ``settling``: a run does not settle, or a step never ends;
- ``state machine``: a Hypothesis state machine of the tests finds a violation of the rule that the mutant names;
- ``fuzzer``: a decoder fails on malformed input.

The runs are those of ``vsync dev campaign``, where each seed draws its own mix of faults, without the rare faults.
Mutants of links always run with links, and those of the failure detector with detectors. CBCAST to the whole view,
which no site runs, has separate runs. A run that killed a mutant kills it again, as the seed decides everything; the
tests rely on this. A finding counts only if the same run without the mutant is clean.

Spec: VSProperties, the Trace modules, and the invariants of each module.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import nullcontext
from typing import Any, Final

import attrs
from attrs import field, frozen

from vsync.check.live import LiveChecker
from vsync.check.results import CheckResult, Status
from vsync.dev.mutants.planting import Mutant
from vsync.dev.mutants.whole_view import WholeViewRun
from vsync.engines.protocol import check_protocol_with_tlc
from vsync.errors import InputError
from vsync.jobs.time_limit import TimedOut, time_limit
from vsync.sim.campaign import checked_run, header_of, rough_configuration_for
from vsync.sim.configuration import Configuration
from vsync.sim.replay import in_words
from vsync.sim.world import Line

GUARANTEES: Final = "guarantees"
SPECIFICATION: Final = "specification"
ASSERTIONS: Final = "assertions"
SETTLING: Final = "settling"
STATE_MACHINE: Final = "state machine"
FUZZER: Final = "fuzzer"
JUDGES: Final = (GUARANTEES, SPECIFICATION, ASSERTIONS, SETTLING, STATE_MACHINE, FUZZER)

RUNS: Final = 60
"""How many seeded runs a mutant may survive before the next judge is asked; no killed mutant needed 30."""
KILLS: Final = 10
"""The hunt stops after this many runs that break a guarantee: more would show nothing new."""
RECORDED: Final = 8
"""How many runs of a mutant TLC replays on the specification."""
INPUTS: Final = 20_000
"""How many inputs the fuzzer gives to a broken decoder."""
HANG_SECONDS: Final = 8.0
"""The processor time after which a run counts as endless; a normal one takes a second at most."""


@frozen(kw_only=True)
class Sighting:
    """The finding of one judge about a mutant.

    ``by`` names what is broken: guarantees, an action of the specification, or a rule. ``run`` is the number or the
    seed of the run, ``runs`` the number of runs up to it, ``seconds`` their duration, and ``sentence`` the reason.
    """

    judge: str
    by: tuple[str, ...]
    run: int
    runs: int
    seconds: float
    sentence: str


@frozen(kw_only=True)
class Row:
    """The result of a hunt: the first finding of each judge that noticed the mutant, in the order of ``JUDGES``.

    ``runs`` counts the runs that the streaming judge has checked, and ``guarantees`` those that violate each guarantee.
    Violations that follow from another one are left out.
    """

    mutant: str
    runs: int = 0
    guarantees: dict[str, int] = field(factory=dict)
    sightings: tuple[Sighting, ...] = ()

    @property
    def killed(self) -> Sighting | None:
        """The finding of the first judge that noticed the mutant; None if it survived."""
        return self.sightings[0] if self.sightings else None

    def by(self, judge: str) -> Sighting | None:
        """The finding of this judge, if any."""
        return next((sighting for sighting in self.sightings if sighting.judge == judge), None)


@frozen(kw_only=True)
class Trial:
    """One run of a broken implementation: the judgement, and what went wrong at the end, if anything."""

    check_result: CheckResult
    error: str = ""
    unsettled: str = ""

    @property
    def violated(self) -> tuple[str, ...]:
        """The violated guarantees, without those whose violation follows from another one."""
        return self.check_result.with_status(Status.VIOLATED)


# -- One run ----------------------------------------------------------------------------------------------


def configuration_of(mutant: Mutant, seed: int) -> Configuration:
    """The configuration of a campaign's run with this seed, plus what the mutant's state machine needs."""
    drawn = rough_configuration_for(seed)
    match mutant.machine:
        case "Link":
            return attrs.evolve(drawn, links=True, storm_ms=3 * drawn.storm_ms if not drawn.links else drawn.storm_ms)
        case "FailureDetector":
            return attrs.evolve(drawn, links=True, detector=True)
        case "StateTransfer":
            return attrs.evolve(drawn, with_state=100, joins=drawn.joins + 3, migrations=2, bulk_bytes_min=20)
        case _:
            return drawn


def tried(mutant: Mutant, seed: int, lines: list[Line] | None = None, *, planted: bool = True) -> Trial:
    """Run the broken implementation once, and judge what happens.

    Arguments: the mutant; the seed; a list that receives the trace lines with all protocol steps. With ``planted``
    false, the same run is made without the bug.
    """
    with mutant.applied() if planted else nullcontext():
        if mutant.machine == "Cbcast":
            return _whole_view(seed, lines)
        configuration = configuration_of(mutant, seed)
        keep = (lambda line: None) if lines is None else lines.append
        try:
            with time_limit(HANG_SECONDS, of_processor=True):
                run = checked_run(configuration, seed, recording=lines is not None, on_line=keep)
        except TimedOut:
            judge = LiveChecker(header_of(configuration, seed))
            return Trial(check_result=judge.result(), unsettled="a step never ends")
    outcome = run.outcome
    unsettled = outcome.unsettled if outcome is not None and not (run.settled or run.blocked) else ""
    return Trial(check_result=run.check_result, error=run.error, unsettled=unsettled)


def _whole_view(seed: int, lines: list[Line] | None) -> Trial:
    judge = LiveChecker(header_of(rough_configuration_for(seed), seed))

    def observe(line: Line) -> None:
        if lines is not None:
            lines.append(line)
        judge.observe(line)

    unsettled, error = "", ""
    try:
        with time_limit(HANG_SECONDS, of_processor=True):
            unsettled = WholeViewRun(seed, observe).run()
    except TimedOut:
        unsettled = "a step never ends"
    except MemoryError:
        raise
    except Exception as raised:
        error = in_words(raised)
    return Trial(check_result=judge.result(), error=error, unsettled=unsettled)


# -- The judges -------------------------------------------------------------------------------------------


def hunt(
    mutant: Mutant,
    *,
    runs: int = RUNS,
    first: int = 1,
    judges: Collection[str] = JUDGES,
    everyone: bool = False,
    known: Row | None = None,
    on_run: Callable[[int], None] = lambda run: None,
) -> Row:
    """Ask one judge after the other until one notices the mutant, or ask all of them.

    The state machine that a mutant names is always asked, because the tests repeat its run.

    Arguments: the number of seeded runs, and the first seed; the judges that take part; ``everyone``, to ask all judges
    even after one has noticed the mutant; ``known``, the result of an earlier hunt; ``on_run``, called with the number
    of each run.
    Errors: ``EngineError`` if TLC or a state machine of the tests is needed and missing.
    """
    row = Row(mutant=mutant.name)
    if mutant.machine == "Codec":
        return attrs.evolve(row, sightings=_of(_fuzzed(mutant))) if FUZZER in judges else row
    row, suspect = _judged(mutant, row, range(first, first + runs), judges, on_run)
    if SPECIFICATION in judges and _judged_by_tlc(mutant) and (everyone or row.killed is None):
        row = _with(row, _replayed_by_tlc(mutant, (*suspect, *range(first, first + runs))))
    if STATE_MACHINE in judges and mutant.search:
        row = _with(row, searched(mutant, known.by(STATE_MACHINE) if known else None))
    return row


def _with(row: Row, sighting: Sighting | None) -> Row:
    known = sorted((*row.sightings, *_of(sighting)), key=lambda each: JUDGES.index(each.judge))
    return attrs.evolve(row, sightings=tuple(known))


def _of(sighting: Sighting | None) -> tuple[Sighting, ...]:
    return (sighting,) if sighting is not None else ()


def _judged(
    mutant: Mutant, row: Row, seeds: Sequence[int], judges: Collection[str], on_run: Callable[[int], None]
) -> tuple[Row, list[int]]:
    """Make seeded runs; returns the findings, and the seeds of runs that failed without violating a guarantee."""
    began = time.monotonic()
    found: dict[str, Sighting] = {}
    violated: Counter[str] = Counter()
    suspect: list[int] = []
    kills = count = 0
    for count, seed in enumerate(seeds, start=1):
        trial = tried(mutant, seed)
        on_run(count)
        violated.update(trial.violated)
        kills += bool(trial.violated)
        for judge, by, sentence in _seen(trial):
            if judge in judges and judge not in found and not any(_seen(tried(mutant, seed, planted=False))):
                seconds = round(time.monotonic() - began, 1)
                found.setdefault(
                    judge,
                    Sighting(judge=judge, by=by, run=seed, runs=count, seconds=seconds, sentence=sentence),
                )
        if (trial.error or trial.unsettled) and not trial.violated:
            suspect.append(seed)
        if kills == KILLS or (len(suspect) == KILLS and not kills):
            break
    sightings = tuple(found[judge] for judge in JUDGES if judge in found)
    guarantees = dict(sorted(violated.items()))
    return attrs.evolve(row, runs=count, guarantees=guarantees, sightings=sightings), suspect


def _seen(trial: Trial) -> Iterator[tuple[str, tuple[str, ...], str]]:
    """Yields the findings in one run: the judge, what is broken, and why."""
    if trial.violated:
        yield GUARANTEES, trial.violated, trial.check_result.violations[0].sentence
    if trial.error:
        yield ASSERTIONS, (_kind(trial.error),), trial.error
    if trial.unsettled:
        yield SETTLING, ("Settling",), trial.unsettled


def _kind(error: str) -> str:
    """The kind of rule that an error is about, in a word or two."""
    if "two primary components" in error:
        return "one primary component"
    return "assertion" if error.startswith("AssertionError") else "error"


def _judged_by_tlc(mutant: Mutant) -> bool:
    """Whether TLC replays the recorded steps of this mutant's state machine."""
    return mutant.machine not in ("Cbcast", "Link", "FailureDetector", "Codec")


def _replayed_by_tlc(mutant: Mutant, seeds: Sequence[int]) -> Sighting | None:
    """Record some runs, suspicious ones first, and have TLC replay their steps."""
    began = time.monotonic()
    chosen = list(dict.fromkeys(seeds))[:RECORDED]
    traces: list[list[Line]] = []
    for seed in chosen:
        lines: list[Line] = []
        tried(mutant, seed, lines)
        traces.append(lines)
    for number, judged in enumerate(_rejected(traces)):
        if judged is not None:
            action, sentence = judged
            return Sighting(
                judge=SPECIFICATION,
                by=(action,),
                run=chosen[number],
                runs=len(chosen),
                seconds=round(time.monotonic() - began, 1),
                sentence=sentence,
            )
    return None


def _rejected(traces: Sequence[list[Line]]) -> list[tuple[str, str] | None]:
    """For each trace, the first action that the specification forbids, and why; None if it allows all."""
    try:
        judgements = check_protocol_with_tlc(traces)
    except InputError as error:
        if len(traces) == 1:
            return [("no step at all", str(error))]
        return [each for trace in traces for each in _rejected([trace])]
    rejected: list[tuple[str, str] | None] = []
    for trace, check_result in zip(traces, judgements, strict=True):
        if check_result.accepted or check_result.line is None:
            rejected.append(None)
        else:
            line: dict[str, Any] = trace[check_result.line - 2]
            rejected.append(
                (str(line.get("action", check_result.module)), f"{check_result.module}: {check_result.reason}")
            )
    return rejected


def _fuzzed(mutant: Mutant) -> Sighting | None:
    """Fuzz the broken decoder until it shows its known symptom.

    Other symptoms may come first: the depth of recursion, for example, depends on the version of Python.
    """
    from vsync.dev.fuzz import fuzzer as fuzz
    from vsync.dev.fuzz.planted import HANGS

    timeout_ms = 100 if mutant.killer == HANGS else fuzz.TIMEOUT_MS
    with mutant.applied():
        report = fuzz.fuzz(INPUTS, seed=1, timeout_ms=timeout_ms, wanted=mutant.killer)
    found = next((each for each in report.findings if each.symptom == mutant.killer), None)
    if found is None:
        return None
    return Sighting(
        judge=FUZZER,
        by=(found.symptom,),
        run=found.number,
        runs=report.inputs,
        seconds=round(report.seconds, 1),
        sentence=found.sentence,
    )


def searched(mutant: Mutant, known: Sighting | None = None) -> Sighting | None:
    """Search for the mutant with the state machine of the tests that it names.

    The search begins with the run that is known to show the mutant. If it still does, the recorded length of the search
    stays.
    """
    from vsync.dev.mutants.state_machines import hunted_by

    if known is not None and (again := hunted_by(mutant, max(known.run, 1), 2)) is not None:
        return attrs.evolve(known, by=(again.broken.guarantee,), sentence=str(again.broken))
    began = time.monotonic()
    kill = hunted_by(mutant)
    if kill is None:
        return None
    return Sighting(
        judge=STATE_MACHINE,
        by=(kill.broken.guarantee,),
        run=kill.run,
        runs=kill.run,
        seconds=round(time.monotonic() - began, 1),
        sentence=str(kill.broken),
    )
