"""The configuration of a simulation: the size of the system, and how often each event and fault happens.

The header of a run's trace contains the configuration and the seed. Together they determine the run.

Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

import attrs
from attrs import field, frozen, validators

from vsync.errors import InputError
from vsync.protocols.state_transfer import BULK_BYTES_MIN, Limits

Validator = Callable[[Any, Any, Any], None]


def _between(least: int, most: int) -> Validator:
    """Return a validator for integers in a range. Only invalid values reach the slower validators of attrs."""
    refuse: Validator = validators.and_(validators.instance_of(int), validators.ge(least), validators.le(most))
    return lambda of, field, value: None if type(value) is int and least <= value <= most else refuse(of, field, value)


#: The validator of a field that counts something.
COUNT = _between(0, 1_000_000)
_PERCENT = _between(0, 90)
_SOME = _between(1, 1000)


@frozen(kw_only=True)
class Configuration:
    """The size of a simulated system, and how often each request and fault happens in the fault phase of a run.

    Attributes:
        sites: Sites in the first view.
        processes: Processes that join groups at the start, spread over the sites.
        clients: Processes that are in no group.
        groups: Number of groups.
        memberships: How many groups each process joins.
        multicasts: Number of CBCASTs.
        abcasts: Number of ABCASTs.
        uniform: Number of uniform ABCASTs.
        gbcasts: Number of GBCASTs.
        configurations: How often a group is configured.
        flushes: Calls of ``flush``.
        process_crashes: How many processes crash.
        site_crashes: How many sites crash.
        wrong_suspicions: How often a running site is suspected.
        joins: How often a new or running process joins a group later.
        additions: How often a member adds another process to its group.
        leaves: How often a process leaves a group.
        kills: How often a group is killed.
        recoveries: How often a crashed site restarts, or a new one starts.
        delays: How often the packets in a channel are delayed.
        storm_ms: Length of the fault phase, in virtual milliseconds.
        latency_ms_max: Highest latency of a packet, in virtual milliseconds.
        with_state: Percentage of joiners that ask for the group's state.
        bulk_bytes_min: States of at least this size use a bulk channel.
        migrations: How often a member moves to another site: a new process joins there, then the old one leaves.
        detector: Whether sites detect failures by heartbeats. Otherwise the simulator decides who is suspected.
        cuts: How often some sites are partitioned from others for a while.
        isolations: How often one site is partitioned from all others for a while.
        clogs: How often a channel is slow for a while.
        pauses: How often a site is paused for a while.
        overloads: How often a site is slow for a while.
        flush_crashes: How many sites crash in the middle of a flush.
        transfer_crashes: How many sites crash in the middle of a state transfer.
        links: Whether packets travel over links, as datagrams.
        loss: Percentage of datagrams that are lost.
        duplication: Percentage of datagrams that are duplicated.
        reordering: Percentage of datagrams that may overtake others.
        corruption: Percentage of datagrams that are corrupted.
        all_steps: Whether the steps of links and failure detectors are recorded, too. Traces get much longer.
        burst_max: The most multicasts that a process makes in a row, which its site may batch.
        wide_links: Whether links use large datagrams and fewer acknowledgements, as those of nodes do.

    Raises:
        TypeError: If a value has the wrong type.
        ValueError: If a number is out of range.
    """

    sites: int = field(default=4, validator=_SOME)
    processes: int = field(default=4, validator=_SOME)
    clients: int = field(default=1, validator=COUNT)
    groups: int = field(default=2, validator=_SOME)
    memberships: int = field(default=1, validator=_SOME)
    multicasts: int = field(default=12, validator=COUNT)
    abcasts: int = field(default=4, validator=COUNT)
    uniform: int = field(default=1, validator=COUNT)
    gbcasts: int = field(default=1, validator=COUNT)
    configurations: int = field(default=1, validator=COUNT)
    flushes: int = field(default=2, validator=COUNT)
    process_crashes: int = field(default=1, validator=COUNT)
    site_crashes: int = field(default=1, validator=COUNT)
    wrong_suspicions: int = field(default=1, validator=COUNT)
    joins: int = field(default=1, validator=COUNT)
    additions: int = field(default=0, validator=COUNT)
    leaves: int = field(default=1, validator=COUNT)
    kills: int = field(default=0, validator=COUNT)
    recoveries: int = field(default=1, validator=COUNT)
    delays: int = field(default=3, validator=COUNT)
    storm_ms: int = field(default=1500, validator=validators.and_(COUNT, validators.ge(1)))
    latency_ms_max: int = field(default=20, validator=_SOME)
    with_state: int = field(default=50, validator=validators.and_(COUNT, validators.le(100)))
    bulk_bytes_min: int = field(default=60, validator=COUNT)
    migrations: int = field(default=1, validator=COUNT)
    detector: bool = field(default=False, validator=validators.instance_of(bool))
    cuts: int = field(default=0, validator=COUNT)
    isolations: int = field(default=0, validator=COUNT)
    clogs: int = field(default=0, validator=COUNT)
    pauses: int = field(default=0, validator=COUNT)
    overloads: int = field(default=0, validator=COUNT)
    flush_crashes: int = field(default=0, validator=COUNT)
    transfer_crashes: int = field(default=0, validator=COUNT)
    links: bool = field(default=False, validator=validators.instance_of(bool))
    loss: int = field(default=5, validator=_PERCENT)
    duplication: int = field(default=2, validator=_PERCENT)
    reordering: int = field(default=10, validator=_PERCENT)
    corruption: int = field(default=1, validator=_PERCENT)
    all_steps: bool = field(default=False, validator=validators.instance_of(bool))
    burst_max: int = field(default=4, validator=_SOME)
    wide_links: bool = field(default=True, validator=validators.instance_of(bool))

    @classmethod
    def from_json(cls, given: dict[str, Any]) -> Configuration:
        """Make a configuration from a JSON object, such as the one in the header of a trace.

        Args:
            given: Values by field name. Missing fields get their defaults.

        Returns:
            The configuration.

        Raises:
            InputError: If a field is unknown, or its value is invalid.
        """
        known = {each.name for each in attrs.fields(cls)}
        if unknown := sorted(set(given) - known):
            raise InputError(f"unknown configuration field {unknown[0]!r}; the fields are {', '.join(sorted(known))}")
        try:
            return cls(**given)
        except (TypeError, ValueError) as error:
            raise InputError(f"invalid configuration: {error.args[0]}") from error


def limits_of(configuration: Mapping[str, Any]) -> Limits:
    """Return the limits of state transfers for a configuration, given as in the header of a trace."""
    return Limits(window=2, bulk_bytes_min=int(configuration.get("bulk_bytes_min", BULK_BYTES_MIN)))
