"""Plays a step's problem, or a race, against this copy of the steps: `python -m twenty.play 3`."""

import argparse

from . import races, step1, step2, step3, step4, step5, step6, step7
from .problems import PROBLEMS

STEPS = dict(enumerate((step1, step2, step3, step4, step5, step6, step7), start=1))
RACES = {"crash": (races.CRASH, step2.Server), "update": (races.UPDATE, step5.Server)}


def play_problem(step: int) -> None:
    print(PROBLEMS[step].story)
    for number in (step - 1, step):
        print(f"  step {number}: {PROBLEMS[step].play(STEPS[number].Server)}")


def play_race(name: str) -> None:
    race, server = RACES[name]
    print(race.story)
    observations, result = races.observe(race, server)
    for each in observations:
        print(f"  {each.member} takes share {each.share} of {each.rows} rows: {each.answer}")
    print(f"The client gets: {result}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=[*map(str, PROBLEMS), *RACES], help="the number of a step, or a race")
    what = parser.parse_args().what
    if what in RACES:
        play_race(what)
    else:
        play_problem(int(what))
