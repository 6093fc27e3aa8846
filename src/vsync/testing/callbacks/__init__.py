"""The callback interface for testing applications. It is frozen: it keeps working, and gets no new features.

An ``Application`` reacts to messages and views in callbacks, and runs only in a ``SimulatedGroup``, never on a real
node. Write new applications as ``async def main(node)``, and test them with ``vsync.testing.search``.

Derive a class such as ``Counter`` from ``Application``. The test then chooses the multicasts and the faults::

    group = SimulatedGroup(Counter, sites=3)
    one, two, three = group.members()
    group.call(one, Call(payload="add", kind="abcast"))
    group.crash_site(three.at)
    group.settle()  # delivers everything, and raises ReplicasDiffer if the states differ

- ``machine``: ``ApplicationMachine``, a Hypothesis state machine that searches for a failing run.
- ``faults``: the steps of such a run, and strategies that draw them.
- ``fixtures``: a pytest plugin.
- ``cars``: an example, with two typical mistakes.

``View`` is the protocols' view, with ``id`` and ``members``; applications on nodes get ``vsync.View`` instead.

Unlike the rest of ``vsync.testing``, this package runs on the protocol simulator, ``vsync.sim``, and has no nodes or
event loop. Begin reading with ``application``, the base class, and then ``group``, in which nothing happens until the
test says which member multicasts, which packets arrive, or which site crashes. ``replicas`` connects the two: it calls
the applications, validates what they return, and compares their states at each view.

A failing run is shrunk by leaving out steps, so every step has to make sense without those before it. If a process
joins and later crashes, and the join is left out, a step that named that process would have nobody to crash. So steps
name members by numbers that wrap around, and do nothing if there is no member at all.
"""

from vsync.symbol_table import SymbolTable
from vsync.testing.callbacks.application import Application, Call
from vsync.testing.callbacks.group import SimulatedGroup
from vsync.types import Address, View

__all__ = ["Address", "Application", "Call", "SimulatedGroup", "SymbolTable", "View"]
