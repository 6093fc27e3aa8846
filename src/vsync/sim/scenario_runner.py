"""Runs scenarios, without random numbers and without a clock.

Packets that no step names arrive in a fixed order: one from each channel in turn, the channels sorted by their sites.
So the same scenario gives the same trace, byte for byte. The trace contains the moves, and can be replayed without the
scenario.

An expectation that is not met does not stop the scenario. A step that cannot be made does.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import assert_never

from attrs import evolve, field, frozen

from vsync.check.live import LiveChecker
from vsync.check.results import CheckResult
from vsync.errors import VsyncError
from vsync.files.whole_files import folders_for
from vsync.sim import scenario_steps as steps
from vsync.sim.configuration import limits_of
from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.environment.network import Channel
from vsync.sim.observations import Observations, kind_of
from vsync.sim.replaying.golden import service_events
from vsync.sim.replaying.replay import describe_error
from vsync.sim.scenario import PRIMITIVES, NumberedStep, Scenario, bundled_scenarios, read_scenario
from vsync.sim.scenario_steps import EVERYTHING, Expect, Fact, Hold
from vsync.sim.world import Line, Sent, World
from vsync.traces.format import NAMES, PROMISED, SETUP_MOVES, Header
from vsync.traces.writer import TraceWriter
from vsync.types import Address, Kind

SOURCE = "vsync scenario"

#: A step with more moves than this is assumed never to end.
MOVES_MAX = 20_000


class StepFailed(VsyncError):
    """A step cannot be made, because a process, group or packet that it names does not exist."""


@frozen(kw_only=True)
class Unmet:
    """An expectation that was not met: the line and text of its step, and what happened instead."""

    line: int
    text: str
    reason: str

    def __str__(self) -> str:
        return f"line {self.line}: {self.text}: {self.reason}"


@frozen(kw_only=True)
class ScenarioResult:
    """The result of running a scenario.

    Attributes:
        scenario: The scenario.
        lines: The trace, without its header.
        met: How many expectations were met.
        unmet: The other expectations.
        check_result: The verdicts on the guarantees.
        stopped: The step that could not be made or raised an exception, if there was one.
        begun: For each step that was started, how many lines of the trace precede it.
        groups: The names of the groups, by address.
    """

    scenario: Scenario
    lines: tuple[Line, ...] = field(repr=False)
    met: int
    unmet: tuple[Unmet, ...]
    check_result: CheckResult
    stopped: Unmet | None = None
    begun: tuple[int, ...] = ()
    groups: Mapping[str, str] = field(factory=dict)

    @property
    def holds(self) -> bool:
        """Whether the scenario was run to its end, all expectations were met, and no guarantee is violated or open."""
        return not self.failures

    @property
    def failures(self) -> tuple[str, ...]:
        """The reasons why the scenario does not hold."""
        stopped = (f"it stops in {self.stopped}",) if self.stopped else ()
        violations = (f"{broken.guarantee} is violated: {broken.sentence}" for broken in self.check_result.violations)
        conflicts = (
            f"{each.guarantee} is violated unless {each.unless}: {each.sentence}. Let the scenario continue"
            for each in self.check_result.conflicts
        )
        return (*map(str, self.unmet), *stopped, *violations, *conflicts)

    @property
    def header(self) -> Header:
        """The first line of the trace."""
        header = header_of(self.scenario)
        for_replays = {NAMES: self.scenario.names, SETUP_MOVES: sum("move" in line for line in self.setup)}
        given = {key: value for key, value in for_replays.items() if value}
        return evolve(header, configuration={**header.configuration, **given})

    @property
    def setup(self) -> tuple[Line, ...]:
        """The lines before the step `the scenario begins`; none if there is no such step."""
        for numbered, begun in zip(self.scenario.steps, self.begun, strict=False):
            if isinstance(numbered.step, steps.EndOfSetup):
                return self.lines[:begun]
        return ()

    def write(self, path: Path, *, service_only: bool = False) -> Path:
        """Write the trace of the run, or only its service events, to a file; return its path."""
        with folders_for(path), TraceWriter(path, self.header) as writer:
            for line in service_events(self.lines) if service_only else self.lines:
                writer.write(line)
        return path


def header_of(scenario: Scenario) -> Header:
    """Return the first line of the trace of a scenario."""
    return Header(source=SOURCE, configuration={"scenario": scenario.title}, promises=PROMISED)


def run_scenario(scenario: Scenario) -> ScenarioResult:
    """Run a scenario.

    Args:
        scenario: The scenario, from `vsync.sim.scenario.read_scenario`.

    Returns:
        The trace, and which expectations were met. An exception in a step is part of the result.
    """
    runner = ScenarioRunner(scenario)
    stopped = None
    numbered = None
    try:
        for numbered in scenario.steps:
            runner.make(numbered)
    except MemoryError:
        raise
    except Exception as raised:  # a step that cannot be made, or a failed assertion: the scenario does not hold
        assert numbered is not None
        stopped = Unmet(line=numbered.line, text=numbered.text, reason=describe_error(raised))
    if stopped is None:
        runner.end()
    return ScenarioResult(
        scenario=scenario,
        lines=tuple(runner.lines),
        met=runner.met,
        unmet=tuple(runner.unmet),
        check_result=runner.checker.result(),
        stopped=stopped,
        begun=tuple(runner.begun),
        groups=runner.groups,
    )


def record_bundled_scenarios(directory: Path) -> list[Path]:
    """Run every scenario that comes with vsync, write the full traces into a directory, and return their paths."""
    scenarios = bundled_scenarios().items()
    return [run_scenario(read_scenario(file)).write(directory / f"{name}.jsonl") for name, file in scenarios]


class ScenarioRunner:
    """Runs one scenario, step by step: call ``make`` with each step, and then ``end``.

    Args:
        scenario: The scenario.

    Attributes:
        world: The simulated sites.
        lines: The trace so far.
        checker: Checks the guarantees on the trace.
        met: How many expectations were met.
        unmet: The other expectations.
    """

    def __init__(self, scenario: Scenario) -> None:
        self.lines: list[Line] = []
        self.begun: list[int] = []
        self.groups: dict[str, str] = {}
        self.checker = LiveChecker(header_of(scenario), name=scenario.title)
        self.world = World(on_line=self._line, limits=limits_of(header_of(scenario).configuration))
        self.observed = Observations(self.world, names=self.groups)
        self.holds: dict[NumberedStep, int] = {}  # the active `hold` steps, and how often each has matched a packet
        self.unused_holds: list[NumberedStep] = []  # the released `hold` steps that have held no packet
        self.never: list[NumberedStep] = []  # the facts that must not become true
        self._awaited: Fact | None = None  # the fact of `run until`, as long as it has not held
        self.tickets = 0
        self.met = 0
        self.unmet: list[Unmet] = []

    def make(self, numbered: NumberedStep) -> None:
        """Make one step of the scenario.

        Args:
            numbered: One of the scenario's ``steps``.

        Raises:
            StepFailed: If the step names a process, group or packet that does not exist.
        """
        self.begun.append(len(self.lines))
        match numbered.step:
            case Expect():
                self._expect(numbered, numbered.step)
            case steps.Run(fact=fact, timers=timers):
                self._run(fact, with_timers=bool(timers))
            case Hold():
                self.holds[numbered] = 0
            case steps.Release():
                self._release()
            case steps.IsCalled():
                pass  # it concerns only how the run is told
            case steps.EndOfSetup():
                self.observed.forget_setup()
            case steps.LookUp(process=process, group=group):
                self._require_running(process)
                self.world.look_up(process, self._group(process, group))
            case steps.ArriveAt(kind=kind, site=source, sites=sites):
                for destination in sites:
                    self._arrive_up_to(kind, source, destination)
            case step:
                for move in self._moves(step):
                    self._make(move)

    def end(self) -> None:
        """Finish the scenario: count the `never` facts that stayed false, and report `hold` steps that held nothing."""
        self.met += len(self.never)
        self.never = []
        self._release()
        for hold in self.unused_holds:
            self.unmet.append(Unmet(line=hold.line, text=hold.text, reason="it has not held back any packet"))

    # -- Moves --------------------------------------------------------------------------------------

    def _moves(
        self,
        step: steps.Begin | steps.Start | steps.StartSite | steps.Create | steps.Join
        | steps.Add | steps.Leave | steps.Kill | steps.Configure | steps.Multicast
        | steps.CallFlush
        | steps.Crash | steps.CrashSite | steps.Suspect | steps.Trust | steps.FireTimer,
    ) -> Iterator[Move]:  # fmt: skip
        """Return the moves that make up a step."""
        match step:
            case steps.Begin(sites=sites):
                yield moves.Bootstrap(sites=sites)
            case steps.Start(processes=processes):
                yield from (moves.StartProcess(process=process) for process in processes)
            case steps.StartSite(site=site):
                yield moves.StartSite(site=site, contacts=tuple(self.world.operational()))
            case steps.Join(processes=processes, group=name, word=word, state=state):
                for p in processes:
                    self._require_running(p)
                    yield moves.JoinGroup(process=p, name=name, credentials=word, create=False, with_state=bool(state))
            case steps.Crash(processes=processes):
                yield from (moves.CrashProcess(process=process) for process in processes)
            case steps.CrashSite(site=site, kind=kind, sites=sites):
                lost = tuple((to, self._tail(kind, site, to)) for to in sites)
                yield moves.CrashSite(site=site, lost=lost)
            case steps.Suspect(sites=sites, site=site):
                yield from (moves.Suspect(site=who, suspected=site) for who in sites)
            case steps.Trust(sites=sites, site=site):
                yield from (moves.Trust(site=who, suspected=site) for who in sites)
            case steps.FireTimer(timer=timer, site=site):
                if (site, timer) not in self.world.timers:
                    raise StepFailed(f"the timer {timer} of {site} is not set")
                yield moves.Fire(owner=site, timer=timer)
            case _:
                yield self._request(step)

    def _request(
        self,
        step: steps.Create | steps.Add | steps.Leave | steps.Kill | steps.Configure
        | steps.Multicast | steps.CallFlush,
    ) -> Move:  # fmt: skip
        """Return the move by which a process makes a request."""
        p = step.process
        self._require_running(p)
        match step:
            case steps.Create(group=name, word=word):
                return moves.CreateGroup(process=p, name=name, credentials=word)
            case steps.Add(other=other, group=name):
                self._require_running(other)
                return moves.AddMember(process=p, other=other, group=self._group(p, name))
            case steps.Leave(group=name):
                return moves.LeaveGroup(process=p, group=self._group(p, name))
            case steps.Kill(group=name):
                return moves.KillGroup(process=p, group=self._group(p, name))
            case steps.Configure(group=name, setting=setting):
                key, _, value = setting.partition("=")
                return moves.ConfigureGroup(process=p, group=self._group(p, name), key=key, value=value)
            case steps.Multicast(message=message, targets=targets, primitive=primitive):
                to = tuple(Address.parse(each) if each[0].isdigit() else self._group(p, each) for each in targets)
                cached = tuple((g, self.world.caches[p, g]) for g in to if (p, g) in self.world.caches)
                kind = PRIMITIVES[primitive]
                return moves.Multicast(process=p, to=to, payload=message, kind=kind, cached=cached)
            case steps.CallFlush():
                self.tickets += 1
                return moves.CallFlush(process=p, ticket=self.tickets)
            case _:
                assert_never(step)

    def _make(self, move: Move) -> None:
        """Make a move, and record its consequences."""
        self._count_held()
        if isinstance(move, moves.Arrive):
            arriving = self.world.network.channels[move.source, move.destination][0]
            self.observed.arrived(move.source, move.destination, arriving)
        news = [each for each in self.world.make(move) if isinstance(each, Sent)]
        left = Counter((sent.source, sent.destination) for sent in news)
        for sent in news:
            channel = (sent.source, sent.destination)
            packets = self.world.network.channels.get(channel, ())
            if len(packets) >= left[channel]:  # otherwise a crash in the middle of the move has lost it
                self.observed.sent.append((kind_of(packets[-left[channel]]), *channel))
            left[channel] -= 1
        self._watch()

    # -- Packets ------------------------------------------------------------------------------------

    def _run(self, fact: Fact | None, *, with_timers: bool) -> None:
        """Let packets arrive until a fact holds, or until no packet is left that may arrive."""
        made = 0
        moving = True
        self._awaited = fact
        self._watch()
        while moving and (fact is None or self._awaited):
            moving = False
            for move in self._due(with_timers):
                self._make(move)
                moving = True
                made += 1
                if made > MOVES_MAX:
                    raise StepFailed(f"the run has not ended after {made} moves. Use 'run until'")
                if fact and not self._awaited:
                    return
        if fact and self._awaited:
            raise StepFailed(f"this never happens, and no packet is left to arrive: {self.observed.instead(fact)}")

    def _due(self, with_timers: bool) -> Iterator[Move]:
        """Yield the moves of one round: the next packet of each channel that is not held, or else the timers."""
        silent = True
        for source, destination in self.world.network.arriving():
            if self.world.network.waiting(source, destination) and not self._is_held((source, destination)):
                silent = False
                yield moves.Arrive(source=source, destination=destination)
        if silent and with_timers:
            for owner, timer in sorted(self.world.timers):
                if timer != "join":
                    yield moves.Fire(owner=owner, timer=timer)

    def _is_held(self, channel: Channel) -> bool:
        """Return whether a `hold` step holds the next packet of a channel."""
        kind = kind_of(self.world.network.channels[channel][0])
        return any(_hold(numbered).matches(kind, *channel) for numbered in self.holds)

    def _count_held(self) -> None:
        """Count the packets in flight that each `hold` step matches, before they arrive or are lost."""
        for numbered in self.holds:
            for channel, packets in self.world.network.channels.items():
                self.holds[numbered] += sum(_hold(numbered).matches(kind_of(each), *channel) for each in packets)

    def _arrive_up_to(self, kind: str, source: Address, destination: Address) -> None:
        """Let the packets of a channel arrive, up to the first of a kind, or all that are in flight."""
        tail = self._tail(kind, source, destination)
        packets = self.world.network.waiting(source, destination)
        for _ in range(packets if kind == EVERYTHING else packets - tail + 1):
            if self.world.network.waiting(source, destination):
                self._make(moves.Arrive(source=source, destination=destination))

    def _tail(self, kind: str, source: Address, destination: Address) -> int:
        """Return the number of packets in a channel, counted from the first of a kind."""
        kinds = [kind_of(packet) for packet in self.world.network.channels.get((source, destination), ())]
        if not kinds or kind not in (*kinds, EVERYTHING):
            there = ", ".join(kinds) or "nothing"
            raise StepFailed(f"no {kind} is in flight from {source} to {destination}; the channel has {there}")
        return len(kinds) - (0 if kind == EVERYTHING else kinds.index(kind))

    def _release(self) -> None:
        self._count_held()
        self.unused_holds += [numbered for numbered, times in self.holds.items() if not times]
        self.holds = {}

    # -- Expectations -------------------------------------------------------------------------------

    def _expect(self, numbered: NumberedStep, step: Expect) -> None:
        held = self.observed.holds(step.fact)
        if misspelling := self.observed.misspelling(step.fact):
            self.unmet.append(Unmet(line=numbered.line, text=numbered.text, reason=misspelling))
        elif step.manner == "never" and not held:
            self.never.append(numbered)
        elif held == (step.manner == ""):
            self.met += 1
        else:
            reason = self.observed.instead(step.fact) if step.manner == "" else "but it does"
            self.unmet.append(Unmet(line=numbered.line, text=numbered.text, reason=reason))

    def _watch(self) -> None:
        """Report the `never` facts that have become true, and note whether the awaited one has."""
        self._learn_groups()
        if self._awaited and self.observed.holds(self._awaited):
            self._awaited = None
        for numbered in list(self.never):
            assert isinstance(numbered.step, Expect)
            if self.observed.holds(numbered.step.fact):
                self.never.remove(numbered)
                at = f"it does, at line {len(self.lines) + 1} of the trace"
                self.unmet.append(Unmet(line=numbered.line, text=numbered.text, reason=at))

    # -- Helpers ------------------------------------------------------------------------------------

    def _line(self, line: Line) -> None:
        self.lines.append(line)
        self.observed.line(line)
        self.checker.observe(line)
        if line.get("event") == "install":  # the same move may install the next view, too
            self._watch()

    def _learn_groups(self) -> None:
        """Store the addresses of the groups that sites know; keep those of former groups."""
        for _, site in sorted(self.world.sites.items()):
            for group in sorted(site.all_groups(), key=lambda group: group.address):
                self.observed.groups[group.name] = str(group.address)
                self.groups[str(group.address)] = group.name

    def _group(self, process: Address, name: str) -> Address:
        """Return the group with this name that the process's site knows, or else the last one with this name."""
        known = self.world.sites[process.at].lookup(name)
        if known:
            return known.address
        if name not in self.observed.groups:
            raise StepFailed(f"there is no group named {name}. Let a process create it first")
        return Address.parse(self.observed.groups[name])

    def _require_running(self, process: Address) -> None:
        if process.kind is not Kind.PROCESS or process not in self.world.processes():
            raise StepFailed(f"process {process} is not running. Let it start first")


def _hold(numbered: NumberedStep) -> Hold:
    assert isinstance(numbered.step, Hold)
    return numbered.step
