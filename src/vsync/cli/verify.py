"""`vsync verify`: checks the most important parts of specification and code in about a minute.

- Models: TLC checks the most telling models of each module, and the results must be those in `models.toml`. With
  `--full`, it checks all models, which takes hours.
- Scenarios: each story is played, must hold, and must give its golden trace.
- A campaign: many seeded runs with crashes, joins and wrong suspicions, each judged by the streaming judge. Some are
  also replayed and judged by TLC, and both judges must agree. The traces of failing runs are kept.

JSON: `seed`, `models` (as for `vsync models`), `scenarios` (a list of `name`, `lines`, `failures`), `campaigns` (a list
of objects: `name`, `first_seed`, `runs`, `settled`, `blocked`, `events`, `views`, `installations`, `multicasts`,
`deliveries`, `joins`, `leaves`, `faults` (how often each happened), `cases` (how often each guarantee was put to the
test), `failures` (a list of `seed`, `configuration`, `guarantees`, `sentence`, `trace`), `spec`: `traces`, `accepted`,
`steps`, `disagreements` (a list of `seed`, `sentence`, `trace`), `seconds`), `seconds`, and `problems`, a list of
sentences.

Spec: all of it. Paper: all of it.
"""

import argparse
import time
from collections.abc import Iterator, Sequence
from typing import Any

from rich.text import Text

from vsync.cli import model_answers, models, scenario
from vsync.cli.dev import campaign as campaigns
from vsync.cli.dev.campaign import Campaign, add_campaign_arguments
from vsync.cli.models import add_spec_directory
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.scenario import Played
from vsync.cli.terminal import Terminal
from vsync.engines.models import ModelResult, load_models, most_telling, results_json
from vsync.engines.tlc import find_jar, find_java
from vsync.locate import spec_directory
from vsync.sim.scenario import read_scenario

DESCRIPTION = (
    "Check the most telling models with TLC, run the protocols from many seeds, judge every run, and let TLC judge "
    "some of them again. Exit code 0 means that everything holds."
)
RUNS = 60
SAMPLE = 4
PROBLEMS_MAX = 6
"""So many problems are told on a screen; the others are counted."""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    add_campaign_arguments(command, runs=RUNS, sample=SAMPLE)
    command.add_argument("--full", action="store_true", help="all models, which takes two hours")
    add_spec_directory(command)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    began = time.monotonic()
    find_java(), find_jar()
    known = load_models(arguments.spec_directory or spec_directory())
    chosen = known if arguments.full else most_telling(known)
    results = models.checked(chosen, terminal, cores=arguments.cores, each=arguments.full)
    stories = _stories(terminal)
    campaign = campaigns.held(arguments, terminal)
    problems = [*_problems(results, stories, campaign)]
    seconds = time.monotonic() - began
    terminal.show(*_told(results, stories, campaign))
    told = problems[:PROBLEMS_MAX] if terminal.is_screen else problems
    terminal.show(*(Text(problem, style="bold red") for problem in told))
    if len(problems) > len(told):
        terminal.show(Text(f"{len(problems) - len(told)} more: vsync verify --json", style="bold red"))
    terminal.show(_last_line(results, stories, campaign, problems, seconds))
    ends = [models.exit_of(results), *(each.exit for each in stories), campaign.exit]
    fields = {
        "seed": arguments.seed,
        "models": results_json(results),
        "scenarios": [_story_as_json(each) for each in stories],
        "campaigns": [campaigns.as_json(campaign)],
        "seconds": round(seconds, 1),
        "problems": problems,
    }
    return Outcome(exit=Exit.worst(ends), fields=fields)


# ------------------------------------------------------------------------------------------ the scenarios


def _stories(terminal: Terminal) -> list[Played]:
    """Returns what came of all stories, each compared with its golden trace."""
    files = scenario.meant(())
    played = []
    with terminal.progress("scenarios", len(files)) as meter:
        for name, file in files.items():
            played.append(scenario.compared(scenario.played_of(name, file, read_scenario(file))))
            meter.advance()
    return played


def _story_as_json(each: Played) -> dict[str, Any]:
    return {"name": each.name, "lines": len(each.performance.lines), "failures": list(each.failures)}


# ----------------------------------------------------------------------------------- telling the results


def _problems(results: Sequence[ModelResult], stories: Sequence[Played], campaign: Campaign) -> Iterator[str]:
    """Yields what is not as it should be, a sentence each."""
    for result in results:
        for reason in result.reasons:
            yield f"model {result.model.name}: {reason}"
    for story in stories:
        for failure in story.failures:
            yield f"scenario {story.name}: {failure}; see vsync scenario --golden {story.name}"
    yield from campaigns.problems(campaign)


def _told(results: Sequence[ModelResult], stories: Sequence[Played], campaign: Campaign) -> Iterator[Text]:
    """Yields what came of everything: a line for each module, one for the scenarios, and three for the campaign."""
    yield from model_answers.of_modules(results)
    yield Text()
    yield from model_answers.in_columns(
        (
            ("Scenarios", _of_scenarios(stories)),
            ("Simulated runs", _of_runs(campaign)),
            ("Streaming judge", _of_judge(campaign)),
            ("TLC as a judge", _of_tlc(campaign)),
        )
    )


def _of_scenarios(stories: Sequence[Played]) -> str:
    failed = [story.name for story in stories if story.exit]
    return f"do not hold: {', '.join(failed)}" if failed else f"{len(stories)} hold, and give their golden traces"


def _of_runs(campaign: Campaign) -> str:
    report = campaign.report
    if report.failures:
        return f"{len(report.failures)} of {report.runs} fail"
    waiting = f", {report.blocked} wait for a majority, as they must" if report.blocked else ""
    return f"{report.settled} of {report.runs} settle{waiting}"


def _of_judge(campaign: Campaign) -> str:
    broken = sorted({each.guarantee for run in campaign.report.failures for each in run.check_result.violations})
    tested = len([cases for cases in campaign.report.cases.values() if cases])
    return f"violated: {', '.join(broken)}" if broken else f"{tested} guarantees were put to the test, and hold"


def _of_tlc(campaign: Campaign) -> str:
    if not campaign.spec:
        return "none of the runs was given to it"
    if campaign.disagreements:
        return f"disagrees on {len(campaign.disagreements)} of {len(campaign.spec)} runs"
    return f"agrees on {len(campaign.spec)} of the runs; their {campaign.steps} steps are those of the specification"


def _last_line(
    results: Sequence[ModelResult],
    stories: Sequence[Played],
    campaign: Campaign,
    problems: Sequence[str],
    seconds: float,
) -> Text:
    if problems:
        return Text(f"NOT VERIFIED, for the reasons above: {len(problems)} ({seconds:.0f} s).", style="bold red")
    runs = f"{len(results)} models, {len(stories)} scenarios and {campaign.report.runs} runs"
    return Text(f"VERIFIED: {runs} ({seconds:.0f} s).", style="bold green")
