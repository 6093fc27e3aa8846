"""Chooses the moves of a random run, while watching the program.

Begin with `turns`, which is the same for logs and groups. It is built on three modules: `faults` makes single faults,
`watching` tracks the nodes and records new behaviour, and `choices` draws at random. `novelty` holds what the search
has learned from earlier runs. `floods` detects when the search itself has made a run too long.

The other modules are for groups. In `episodes`, the `Adversary` composes a run from a draw of Hypothesis. `group_turns`
adapts turns to a group, and `sustained` keeps a group under many small faults. `actions` has the requests and faults
that episodes share, and `aiming` chooses their steps, nodes and durations. The counterparts for replicated logs are in
`vsync.conform.log`.

These modules use the following terms:

- An *episode* is a series of requests and faults, after which the nodes get time to recover.
- The search can *pause* a run at a step, before the step's outputs take effect. The next faults hit those outputs.
- A *turn* pauses at one step, lets only some nodes (the *witnesses*) receive its packets, and then loses some nodes.
- To *lose* a node, the *victim*, is to crash it, restart it or cut it off, so that the others must manage without it.
- A *point* is the kind of step at which a turn pauses. A *round* is a new kind of step that sends to several nodes. In
  a *takeover*, a node has won its votes and acts as leader. In a *decision*, a node delivers or installs something.
- A *pursuit* is an episode in which every turn loses the node that has got furthest.
- A step's *signature* is the kind of its input and the kinds of its outputs.
- A *behaviour* is a signature, or the outputs of two consecutive steps of one node.
- A *prefix* is a scenario that leads up to a rare behaviour, so that a later run can continue from there.
- An *expense* is one of two costly kinds of run: one with a large burst of multicasts, or one with a very long fault.
"""

from vsync.conform.strategies.episodes import BLOCK_BYTES, EPISODES, Adversary
from vsync.conform.strategies.watching import Draw

__all__ = ["BLOCK_BYTES", "EPISODES", "Adversary", "Draw"]
