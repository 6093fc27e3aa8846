"""The callback interface for testing applications. It is frozen: it keeps working, and gets no new features.

An ``Application`` reacts to messages and views in callbacks, and runs only in a ``SimulatedGroup``, never on a real
node. Write new applications as ``async def main(node)``, and test them with ``vsync.testing.search``.

- ``machine``: ``ApplicationMachine``, a Hypothesis state machine that searches for a failing run.
- ``faults``: the steps of such a run, and strategies that draw them.
- ``fixtures``: a pytest plugin.
- ``cars``: an example.

``View`` is the protocols' view, with ``id`` and ``members``; applications on nodes get ``vsync.View`` instead.
"""

from vsync.symbol_table import SymbolTable
from vsync.testing.callbacks.application import Application, Call
from vsync.testing.callbacks.group import SimulatedGroup
from vsync.types import Address, View

__all__ = ["Address", "Application", "Call", "SimulatedGroup", "SymbolTable", "View"]
