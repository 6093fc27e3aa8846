"""The public API of vsync, module by module. Everything that is not listed here is internal.

A program that uses these names keeps working in the next release, unless the changelog has its upgrade step. Internal
modules, names and members may change in any release.

The members of a public class are public unless they begin with an underscore, or are listed in ``INTERNAL``.
The API reference is generated from this module, and ``tests/cases/package/test_public_api.py``
compares all members and signatures with ``public_api.txt`` beside it. After a deliberate change, update that file with

    python tests/cases/package/test_public_api.py
"""

from __future__ import annotations

from importlib import import_module
from typing import Final

ALL: Final = "*"
"""Stands for the names in the ``__all__`` of a module, or for all members of a class."""

PUBLIC: Final = {
    "vsync": ALL,
    "vsync.node": ALL,
    "vsync.node.daemon": "Daemon",
    "vsync.types": "Kind Role",
    "vsync.errors": (
        "EngineError EngineStopped EngineTimeout InputError LocalProtocolError RemoteProtocolError VsyncError"
    ),
    "vsync.tools": ALL,
    "vsync.blocking": ALL,
    "vsync.testing": ALL,
    "vsync.testing.nodes_machine": "Draws NodesMachine",
    "vsync.tla": ALL,
    "vsync.tla.specification": "Run",
    "vsync.conform": ALL,
    "vsync.conform.moves": (
        "AddNode Burst Commit Compact Crash Delay Drop Duplicate Flush Heal Join Leave Lose Moment Move Ms Multicast "
        "Partition Propose Read Redeliver RemoveNode Reorder Restart Settle Suspect Until Wait"
    ),
    "vsync.check": ALL,
    "vsync.check.checker": "GuaranteeViolated TraceChecker check_events check_file",
    "vsync.check.results": "FirstEvents",
    "vsync.traces.format": (
        "Crashed Delivered Event Header Installed JoinAsked Left Marked Moved Multicasted ServiceEvent Stated Stepped "
        "ToldSafe View open_trace"
    ),
    "vsync.traces.recorder": "Name",
    "vsync.sim.configuration": "Configuration",
    "vsync.sim.scenario": "NumberedStep Scenario",
    "vsync.sim.simulation": "Outcome Simulation",
    "vsync.sim.world": "Line",
}
"""The public names of each module, separated by spaces."""

INTERNAL: Final = {
    "vsync.tla.specification.Run": "__init__",
    "vsync.node.daemon.Daemon": "__init__.local __init__.network site",
    "vsync.conform.Failure": "is_costly needs_earlier_runs",
    "vsync.conform.RunResult": (
        "made steps actions constants lines has_actions_in_trace rejected_line "
        "__init__.made __init__.steps __init__.actions __init__.has_actions_in_trace __init__.rejected_line"
    ),
    "vsync.conform.moves.Move": ALL,
    "vsync.conform.Settings": (
        "guarantees implied_guarantees possible_faults reaches refuse_absent_faults used_features used_primitives "
        "version"
    ),
    "vsync.node.Admin": "__init__.network request",
    "vsync.node.Group": "__init__",
    "vsync.node.Node": "__init__.through",
    "vsync.sim.scenario.NumberedStep": ALL,
    "vsync.sim.scenario.Scenario": ALL,
    "vsync.testing.Cluster": "__init__ sites",
    "vsync.tools.Launched": "__init__",
    "vsync.tools.Request": "__init__",
    "vsync.tools.Transaction": "__init__",
    "vsync.node.Settings": "check_site contacts digest lease_ms machine machine_of names_nodes nodes number",
}
"""The members, and ``member.parameter`` pairs, of public classes that are internal although they have no underscore.

``ALL`` marks an opaque type, which users only pass on.
"""


def public_names() -> dict[str, list[str]]:
    """Return the public names of each module in ``PUBLIC``."""
    return {
        module: [*import_module(module).__all__] if names == ALL else names.split() for module, names in PUBLIC.items()
    }


def internal_members(cls: type) -> set[str]:
    """Return the members of a public class that are not public although they may have no underscore."""
    names: set[str] = set()
    for path, members in INTERNAL.items():
        module, _, name = path.rpartition(".")
        if getattr(import_module(module), name) in cls.__mro__:
            names.update([*_members_of(cls), "__init__"] if members == ALL else members.split())
    return names


def public_members(cls: type) -> list[str]:
    """Return the public methods, properties and declared attributes of a class, including inherited ones."""
    return sorted(name for name in _members_of(cls) - internal_members(cls) if not name.startswith("_"))


def has_public_constructor(cls: type) -> bool:
    """Return whether users may call the class. Instances of the others come from vsync."""
    return "__init__" not in internal_members(cls)


def _members_of(cls: type) -> set[str]:
    bases = [base for base in cls.__mro__ if base.__module__.startswith("vsync")]
    return {name for base in bases for name in (*vars(base), *getattr(base, "__annotations__", ()))}
