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
    """Accept a whole number within these bounds. Only one that is refused goes through the validators of attrs."""
    refuse: Validator = validators.and_(validators.instance_of(int), validators.ge(least), validators.le(most))
    return lambda of, field, value: None if type(value) is int and least <= value <= most else refuse(of, field, value)


#: What a field accepts that counts something.
COUNT = _between(0, 1_000_000)
_PERCENT = _between(0, 90)
_SOME = _between(1, 1000)


@frozen(kw_only=True)
class Configuration:
    """The size of a simulated system, and how often each event and fault happens.

    Size: ``sites``; ``groups``; ``processes``, each a member of ``memberships`` groups from the beginning; ``clients``,
    processes that are in no group.

    The following fields say how often something happens during the stormy phase, which lasts ``storm_ms`` of virtual
    time:

    - requests of processes: ``multicasts`` (CBCASTs), ``abcasts``, ``uniform`` (uniform ABCASTs), ``gbcasts``,
      ``configurations``, ``flushes``, ``joins``, ``leaves``, ``kills``; ``additions`` (a member adds another process);
      ``migrations`` (a member moves to another site: a new process joins there, then the old one leaves);
    - crashes: ``process_crashes``, ``site_crashes``, ``flush_crashes`` (in the middle of a flush), ``transfer_crashes``
      (in the middle of a state transfer); ``recoveries`` of sites;
    - sites that work but seem to have failed: ``wrong_suspicions``, ``pauses``, ``overloads`` (a site is slow);
    - the network: ``delays`` of packets, ``clogs`` (a channel is slow), ``cuts`` (some sites are cut off from others),
      ``isolations`` (a site is cut off from all others).

    ``with_state`` is the percentage of joiners that get the group's state. States of at least ``bulk_bytes_min`` bytes
    go through a separate channel. With ``detector``, sites detect failures by heartbeats; otherwise the simulator does.
    With ``links``, packets go over links and datagrams, and ``loss``, ``duplication``, ``reordering`` and
    ``corruption`` are percentages of the datagrams. With ``all_steps``, the steps of links and failure detectors are
    recorded, too, which makes traces much longer.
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

    @classmethod
    def from_json(cls, given: dict[str, Any]) -> Configuration:
        """Read what ``attrs.asdict`` gives.  Raises ``InputError`` if a field is unknown or out of range."""
        known = {each.name for each in attrs.fields(cls)}
        if unknown := sorted(set(given) - known):
            raise InputError(f"a configuration has the fields {', '.join(sorted(known))}; {unknown} came")
        try:
            return cls(**given)
        except (TypeError, ValueError) as error:
            raise InputError(f"the configuration is not usable: {error.args[0]}") from error


def limits_of(configuration: Mapping[str, Any]) -> Limits:
    """The limits of state transfers in a run with this configuration, which is given as in the header of a trace."""
    return Limits(window=2, bulk_bytes_min=int(configuration.get("bulk_bytes_min", BULK_BYTES_MIN)))
