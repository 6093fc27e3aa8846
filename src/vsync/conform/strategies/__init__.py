"""How the search chooses the moves of a run, while it watches the program.

Begin with `turns`, which is the same for logs and groups. It is built on `faults`, the single faults; on `watching`,
which knows the nodes and notes what is new; and on `choices`, which draws at random. What the search knows of earlier
runs is in `novelty`. `floods` tells when it has made a run too long.

The other modules are for groups. In `episodes`, the `Adversary` composes a run from a draw of Hypothesis. `group_turns`
says what a turn means for a group, and `sustained` keeps one under many small faults. `actions` has the requests and
changes that episodes share, and `aiming` chooses their steps, nodes and lengths. Their counterparts for replicated logs
are in `vsync.conform.log`.
"""

from vsync.conform.strategies.episodes import BLOCK_BYTES, EPISODES, Adversary
from vsync.conform.strategies.watching import Draw

__all__ = ["BLOCK_BYTES", "EPISODES", "Adversary", "Draw"]
