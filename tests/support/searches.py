"""The runs that the search of `vsync conform` makes, for tests that look at each of them."""

from vsync.conform import Scenario
from vsync.conform.batches import each_draw
from vsync.conform.log.episodes import LogAdversary
from vsync.conform.moves import Commit, Multicast
from vsync.conform.results import play
from vsync.conform.strategies import Adversary
from vsync.conform.strategies.novelty import Knowledge


def searched_runs(nodes, settings, count):
    kind, move = (LogAdversary, Commit()) if settings.level == "log" else (Adversary, Multicast("n1"))
    first = play(nodes, settings, Scenario(3, (move,)))
    knowledge, runs = Knowledge(first.steps), []

    def make(draw):
        adversary = kind(settings, first.features, knowledge, draw)
        runs.append(play(nodes, settings, adversary.beginning, adversary.continue_run))
        knowledge.learn(runs[-1].steps, adversary.observed)

    each_draw(0, count, make)
    return runs
