"""How the search chooses the moves of a run, while it watches the program.

Begin with `episodes`, whose `Adversary` composes a run from a draw of Hypothesis. The most common episode is in
`sustained`, and `actions` has the requests and faults that episodes share. `aiming` lets time pass up to the step that
they are to hit, and chooses their nodes and their lengths. `choices` draws at random. What the adversary knows of
earlier runs is in `vsync.conform.novelty`. Replicated logs have an adversary of their own, in
`vsync.conform.log.episodes`.
"""

from vsync.conform.strategies.episodes import BLOCK_BYTES, EPISODES, Adversary, Draw

__all__ = ["BLOCK_BYTES", "EPISODES", "Adversary", "Draw"]
