"""Coverage: the parts of the specification that no trace exercises, and the parts of the code that no run reaches.

``spec/checks/traces/coverage.toml`` explains each part that is not covered. An uncovered part without an explanation is
a gap.

The *scripted* runs come first: the scenarios, the recipes of the recorded traces, and the fixed runs. Then rounds of
*seeded* runs follow until no gap is left, so no verdict depends on what one seed does. For the same reason, only the
scripted runs can make an explanation outdated: a seeded run may reach a rare statement by luck.

Spec: the Trace modules.
"""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeAlias

import attrs
from attrs import frozen

from vsync.actions import ACTIONS
from vsync.files.locate import model_module, traces_directory
from vsync.messages import DirectReply
from vsync.sim.campaign import base_configuration_for, configuration_for
from vsync.sim.replaying.replay import replay
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import record_bundled_scenarios, run_scenario
from vsync.sim.simulation import Simulation
from vsync.sim.world import ENVIRONMENT_ACTIONS, Line
from vsync.site import Site
from vsync.symbol_table import SymbolTable
from vsync.testing.campaign.configuration import LARGE
from vsync.testing.campaign.run import run_nodes
from vsync.traces.format import open_trace
from vsync.wire.parts import PART_BYTES
from vsync_dev.exercised import Exercised, Expression
from vsync_dev.statements import Statement, StatementCoverage

EXPLANATIONS: Final = "spec/checks/traces/coverage.toml"
RUNS_PER_ROUND: Final = 10
"""A round has this many runs of sites and of the textbook CBCAST, one with a large view, and one on whole nodes."""
ROUNDS_MAX: Final = 60

Part = str | Expression | Statement
"""An action, an expression of the specification, or a statement of the code."""
Explanation: TypeAlias = Any
Explained: TypeAlias = Any
"""The classes of `models.runs.explanations`."""

_recipes = model_module("models.runs.recorded.recipes")
_driven = model_module("models.runs.driven")


@frozen(kw_only=True)
class Gaps:
    """Uncovered parts without an explanation, and outdated explanations."""

    unexplained: tuple[Part, ...]
    outdated: tuple[Explanation, ...]

    def sentences(self) -> Iterator[str]:
        """Yield a sentence for each, with what to do."""
        for part in self.unexplained:
            kinds = {str: "no run takes this action", Expression: "TLC evaluates this expression for no trace"}
            problem = kinds.get(type(part), "no run reaches this statement")
            yield f"{part}: {problem}: add a scenario, or explain it in {EXPLANATIONS}"
        for explanation in self.outdated:
            yield f"{explanation}: what this explains is covered or gone: remove it from {EXPLANATIONS}"


def released_traces() -> list[Path]:
    """The runs that an earlier release recorded with ``vsync simulate --nodes``."""
    return sorted((traces_directory() / "released").glob("*.jsonl.gz"))


def write_traces_for_tlc(explained: Explained, directory: Path) -> list[Path]:
    """Write the traces on which TLC's coverage is measured into a directory, and return their paths."""
    for name in explained.traces:
        _recipes.write(directory, model_module("models.runs.recorded.catalogue").recipes()[name])
    return [*record_bundled_scenarios(directory), *(directory / name for name in explained.traces)]


def all_actions() -> list[str]:
    """The actions of all state machines and of the environment."""
    return sorted({*ACTIONS, *ENVIRONMENT_ACTIONS})


def gaps_of_traces(exercised: Exercised, explained: Explained) -> Gaps:
    """The gaps in the expressions that TLC evaluates for traces."""
    missing = exercised.missing(explained.modules)
    explanations = [each for each in explained.explanations if each.kind == "unevaluated"]
    outdated = tuple(each for each in explanations if not any(map(each.matches, missing)))
    return Gaps(unexplained=_unexplained(missing, explanations), outdated=outdated)


class RunCoverage:
    """The actions that runs take, and the statements that they reach."""

    def __init__(self, explained: Explained) -> None:
        self.explained = explained
        self.exercised = Exercised()
        self.code = StatementCoverage()
        self._missed_by_scripts = self.missing()

    def run_scripted(self) -> None:
        """Run the scenarios and the recipes, replay the traces of earlier releases, and send what they lack."""
        fixed_runs = model_module("models.runs.fixed_runs.catalogue").fixed_runs  # this also registers the recipes
        with self.code.measuring():
            for path in bundled_scenarios().values():
                self.exercised.take(run_scenario(read_scenario(path)).lines)
            for recipe in _recipes.RUNS.values():
                self.exercised.take(recipe.make())
            for path in released_traces():
                with open_trace(path) as reader:
                    deque(replay(reader), maxlen=0)
            _multicast_in_parts()
            _hold_replies()
        for make in fixed_runs().values():  # only their actions count: the seeded runs reach the code of nodes
            self.exercised.take(json.loads(line) for trace in make() for line in trace.splitlines() if line)
        self._missed_by_scripts = self.missing()

    def run_round(self, seeds: Sequence[int]) -> None:
        """Make the runs of a campaign with these seeds, and with the first one a large run and one on whole nodes."""
        large = attrs.evolve(configuration_for(seeds[0]), sites=LARGE, links=True, detector=True)
        on_nodes = self.explained.nodes[seeds[0] // RUNS_PER_ROUND % len(self.explained.nodes)]
        lines: list[Line] = []
        with self.code.measuring():
            for seed in seeds:
                small = attrs.evolve(base_configuration_for(seed), all_steps=True)
                # Runs with failure detectors are long, and other runs take the same actions.
                Simulation(small, seed, recording=not small.detector, on_line=lines.append).run()
                model_module("models.runs.whole_view").WholeViewRun(seed, lambda line: None).run()
            Simulation(large, seeds[0], recording=False).run()
            run_nodes(on_nodes, seeds[0])
        self.exercised.take(lines)

    def search(self, first: int = 0, runs: int | None = None, on_round: Callable[[int], None] = lambda _: None) -> int:
        """Make rounds of seeded runs: `runs` runs in all, or else until no gap is left. Return the number of runs."""
        seeds = range(first, first + (runs or RUNS_PER_ROUND * ROUNDS_MAX))
        for done in range(0, len(seeds), RUNS_PER_ROUND):
            if not runs and not _unexplained(self.missing(), self.explained.explanations):
                return done
            self.run_round(of_round := seeds[done : done + RUNS_PER_ROUND])
            on_round(len(of_round))
        return len(seeds)

    def missing(self) -> list[Part]:
        """The actions and statements that no run has covered so far."""
        return [*(name for name in all_actions() if not self.exercised.actions[name]), *self.code.unreached()]

    def gaps(self) -> Gaps:
        """The gaps in the actions and statements."""
        explanations = [each for each in self.explained.explanations if each.kind != "unevaluated"]
        outdated = tuple(each for each in explanations if not self._is_needed(each))
        return Gaps(unexplained=_unexplained(self.missing(), explanations), outdated=outdated)

    def _is_needed(self, explanation: Explanation) -> bool:
        """Whether scripted runs miss something that an explanation names; all of it, if it names whole functions."""
        missed = sum(map(explanation.matches, self._missed_by_scripts))
        if missed and explanation.kind == "unreached" and explanation.where != "*" and not explanation.text:
            return bool(missed == sum(map(explanation.matches, self.code.statements())))
        return bool(missed)


def _multicast_in_parts() -> None:
    """Multicast a message that is too large for one packet. No scenario has one, and few seeded runs do."""
    sites = _driven.DrivenSites(2)
    sender, receiver = (who.process(1) for who in sites.linked)
    for process in (sender, receiver):
        sites.ask(process, partial(Site.start, process=process))
        sites.ask(process, partial(Site.join_group, process=process, name="all", create=True))
        sites.run()
    group = sites.site(sender).lookup("all")
    assert group
    payload = SymbolTable.of({"bytes": bytes(PART_BYTES)})
    sites.ask(sender, lambda site: site.multicast(sender, (group.address,), payload))
    sites.run()


def _hold_replies() -> None:
    """Send a site a direct reply that has to wait for a view, and one that has to wait for a state. Few runs do."""
    sites = _driven.DrivenSites(2)
    donor, joiner = (who.process(1) for who in sites.linked)
    for process in (donor, joiner):
        sites.ask(process, partial(Site.start, process=process))
        sites.ask(process, partial(Site.join_group, process=process, name="all", create=True, with_state=True))
        sites.run()
    sites.ask(donor, lambda site: site.reply(donor, joiner, b""))
    sites.ask(joiner, lambda site: site.reply(joiner, joiner, b""))
    sites.ask(joiner, lambda site: site.received(donor.at, DirectReply(view=2, sender=donor, to=joiner, data=b"")))
    sites.ask(donor, lambda site: site.received(joiner.at, DirectReply(view=1, sender=joiner, to=donor, data=b"")))
    sites.run()


def _unexplained(missing: Sequence[Part], explanations: Sequence[Explanation]) -> tuple[Part, ...]:
    return tuple(dict.fromkeys(part for part in missing if not any(each.matches(part) for each in explanations)))
