"""TEMPORARY: import these from ``vsync.protocols.site_views``."""

from vsync.protocols.site_views import EVICTED, WITNESSES, Votes, WitnessMachine, votes_of

WRITTEN_OFF = EVICTED  # TEMPORARY
__all__ = ["EVICTED", "WITNESSES", "WRITTEN_OFF", "Votes", "WitnessMachine", "votes_of"]
