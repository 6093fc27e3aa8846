"""Coverage: the parts of the specification that no trace exercises, and the parts of the code that no run reaches.

The runs are those of the scenarios, repeated from their golden traces, and seeded runs of campaigns, some of them on
whole nodes. The traces are the golden ones and those listed in ``spec/traces/coverage.toml``. That file also
explains each part that is not covered. An uncovered part without an explanation is a gap; an explanation of a covered
part is outdated. Both are reported.

Spec: the Trace modules, ``spec/traces/coverage.toml``.
"""

from __future__ import annotations

import tomllib
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import attrs
import msgspec
from attrs import field, frozen

import vsync.protocols.cbcast
import vsync.protocols.witness  # noqa: F401 (the same)
from vsync.actions import ACTIONS
from vsync.dev.nodes import run as on_nodes
from vsync.dev.nodes.configuration import LARGE, NodeConfiguration
from vsync.dev.reached import Reached, Statement
from vsync.engines.exercised import Exercised, Expression
from vsync.errors import InputError
from vsync.locate import spec_file, traces_directory
from vsync.sim.campaign import configuration_for, rough_configuration_for
from vsync.sim.replay import replay
from vsync.sim.simulation import Simulation
from vsync.sim.world import ENVIRONMENT_ACTIONS, Line
from vsync.traces.format import open_trace

LIST = "spec/traces/coverage.toml"
"""The file with the explanations."""


@frozen(kw_only=True)
class Explanation:
    """The reason why some actions, expressions or statements are not covered.

    The name may be a pattern. The text stands for all expressions or statements that begin with it; without a text, the
    whole place is meant. ``kind`` is the name of the list in the file.
    """

    kind: str
    reason: str
    action: str = ""
    module: str = "*"
    where: str = "*"
    text: str = ""

    def fits(self, thing: str | Expression | Statement) -> bool:
        """Whether the explanation is about this thing."""
        if isinstance(thing, str):
            return self.kind == "untaken" and fnmatchcase(thing, self.action)
        kind, where = ("unevaluated", thing.definition) if isinstance(thing, Expression) else ("unreached", "")
        where = thing.where if isinstance(thing, Statement) else where
        return (
            self.kind == kind
            and fnmatchcase(thing.module, self.module)
            and fnmatchcase(where, self.where)
            and thing.text.startswith(self.text)
        )

    def __str__(self) -> str:
        place = self.action or f"{self.module} {self.where}"
        return f"[[{self.kind}]] {place}{': ' if self.text else ''}{self.text}"


@frozen(kw_only=True)
class Explained:
    """The contents of ``spec/traces/coverage.toml``.

    Coverage is measured for these ``modules`` of the specification and ``machines`` of the code. ``traces`` are judged
    by TLC besides the golden ones; ``seeds`` are run besides the scenarios, ``large`` with nine sites, and
    ``nodes`` are runs on whole nodes.
    """

    modules: tuple[str, ...]
    machines: tuple[str, ...]
    traces: tuple[str, ...]
    seeds: tuple[int, ...]
    large: tuple[int, ...]
    nodes: tuple[NodeConfiguration, ...]
    explanations: tuple[Explanation, ...] = field(default=())


@frozen(kw_only=True)
class Gaps:
    """Uncovered parts without an explanation, and outdated explanations."""

    unexplained: tuple[str | Expression | Statement, ...]
    outdated: tuple[Explanation, ...]

    def __bool__(self) -> bool:
        return bool(self.unexplained or self.outdated)

    def sentences(self) -> Iterator[str]:
        """Yields a sentence for each, with what to do."""
        for thing in self.unexplained:
            kind = {str: "action is taken in no run", Expression: "expression is evaluated for no trace"}
            told = kind.get(type(thing), "statement is reached by no run")
            yield f"{thing}: this {told}: find a scenario or a seed, or say in {LIST} why there is none"
        for explanation in self.outdated:
            yield f"{explanation}: this explanation is outdated, as its subject is covered: remove it from {LIST}"


def load_explained(path: Path | None = None) -> Explained:
    """Read the file of explanations. Raises ``InputError`` if it is not valid."""
    path = path or spec_file("coverage.toml")
    try:
        given = tomllib.loads(path.read_text(encoding="utf-8"))
        explanations = [
            Explanation(kind=kind, **each)
            for kind in ("untaken", "unevaluated", "unreached")
            for each in given.get(kind, ())
        ]
        lists = {name: tuple(given[name]) for name in ("modules", "machines", "traces", "seeds", "large")}
        nodes = tuple(msgspec.convert(each, NodeConfiguration) for each in given["nodes"])
    except (OSError, tomllib.TOMLDecodeError, msgspec.ValidationError, TypeError, KeyError) as error:
        raise InputError(
            f"{path}: expected explanations of coverage, came: {error}; see the comment at its top"
        ) from error
    return Explained(**lists, nodes=nodes, explanations=tuple(explanations))


def golden_traces() -> list[Path]:
    """The golden traces of the scenarios."""
    return sorted((traces_directory() / "scenarios").rglob("*.jsonl"))


def released_traces() -> list[Path]:
    """The runs that release a663a14 recorded with ``vsync simulate --nodes``."""
    return sorted((traces_directory() / "released").glob("*.jsonl.gz"))


def checked_traces(explained: Explained) -> list[Path]:
    """The traces that TLC judges to measure coverage, the golden ones first."""
    return [*golden_traces(), *(traces_directory() / name for name in explained.traces)]


def lines_of(path: Path) -> list[Line]:
    """The lines of a trace after its header."""
    with open_trace(path) as reader:
        return [fields for _, fields in reader.objects()]


def run_again(traces: Iterable[Path], exercised: Exercised, reached: Reached) -> None:
    """Repeat the runs of traces, and count the actions they take and the statements they reach."""
    for path in traces:
        with open_trace(path) as reader, reached.watching():
            deque(replay(reader), maxlen=0)
        exercised.take(lines_of(path))


def take_recorded(explained: Explained, exercised: Exercised, reached: Reached) -> None:
    """Count the actions of the traces that TLC checks besides the golden ones; repeat those that begin with a move.

    Also repeat the runs that an earlier release has recorded.
    """
    for name in explained.traces:
        path = traces_directory() / name
        lines = lines_of(path)
        if "move" in lines[0]:
            run_again([path], exercised, reached)
        else:
            exercised.take(lines)
    run_again(released_traces(), exercised, reached)


def run_seeds(seeds: Iterable[int], exercised: Exercised, reached: Reached) -> Iterator[int]:
    """Make the runs of a campaign without its rare faults, count actions and statements, and yield each seed.

    Runs with failure detectors are not recorded: they are long, and other runs take the same actions.
    """
    for seed in seeds:
        lines: list[Line] = []
        configuration = attrs.evolve(rough_configuration_for(seed), all_steps=True)
        with reached.watching():
            Simulation(configuration, seed, recording=not configuration.detector, on_line=lines.append).run()
        exercised.take(lines)
        yield seed


def run_large(seeds: Iterable[int], reached: Reached) -> Iterator[int]:
    """Make runs with a large view over links, count the statements they reach, and yield each seed."""
    for seed in seeds:
        configuration = attrs.evolve(configuration_for(seed), sites=LARGE, links=True, detector=True)
        with reached.watching():
            Simulation(configuration, seed, recording=False).run()
        yield seed


def run_nodes(configurations: Iterable[NodeConfiguration], reached: Reached) -> Iterator[int]:
    """Make runs on whole nodes, count the statements they reach, and yield the seed of each: its place in the list."""
    for seed, configuration in enumerate(configurations):
        with reached.watching():
            on_nodes.run_nodes(configuration, seed)
        yield seed


def all_actions() -> list[str]:
    """The actions of all state machines and of the environment."""
    return sorted({*ACTIONS, *ENVIRONMENT_ACTIONS})


def gaps_of_runs(exercised: Exercised, reached: Reached, explained: Explained) -> Gaps:
    """The gaps in the actions and statements of the runs."""
    untaken = [name for name in all_actions() if not exercised.actions[name]]
    return _gaps((*untaken, *reached.missing()), ("untaken", "unreached"), explained, reached.statements())


def gaps_of_traces(exercised: Exercised, explained: Explained) -> Gaps:
    """The gaps in the expressions that TLC evaluates for traces."""
    return _gaps(exercised.missing(explained.modules), ("unevaluated",), explained)


def _gaps(
    missing: Sequence[str | Expression | Statement],
    kinds: Sequence[str],
    explained: Explained,
    statements: Sequence[Statement] = (),
) -> Gaps:
    explanations = [each for each in explained.explanations if each.kind in kinds]
    unexplained = [thing for thing in missing if not any(each.fits(thing) for each in explanations)]
    outdated = [each for each in explanations if not _in_force(each, missing, statements)]
    return Gaps(unexplained=tuple(dict.fromkeys(unexplained)), outdated=tuple(outdated))


def _in_force(each: Explanation, missing: Sequence[Any], statements: Sequence[Statement]) -> bool:
    """Whether an explanation is up to date: something that it names is uncovered, or a whole function that it names."""
    about = [thing for thing in missing if each.fits(thing)]
    whole = each.kind == "unreached" and not each.text
    return bool(about) and (not whole or len(about) == sum(each.fits(thing) for thing in statements))
