"""What the users of leases rely on. These checks ask a site only whether it may act, and know nothing of its steps."""

from __future__ import annotations

from collections.abc import Collection

from models.protocols.lease.sites import Site
from models.search.broken import Demands
from vsync.types import Address, SiteView


class Guarantees(Demands):
    """A method for each guarantee."""

    def exclusion(self, site: Site, latest: SiteView, real_ms: int) -> None:
        """No site holds a lease once a view without it is committed."""
        if site.who not in latest.sites:
            left_ms = site.acts_for_ms(real_ms)
            sentence = "view {} is committed without {}, whose lease still lasts {} ms, but should have ended by now"
            self.demand("ExclusionInv", not left_ms, sentence, latest.id, site.who, left_ms)

    def restart(self, site: Site, recent: Collection[Address], real_ms: int) -> None:
        """No site holds a lease if too few have run during the length of one: the others could restart the cluster."""
        holds = len(recent) >= site.voters_min or not site.acts_for_ms(real_ms)
        sentence = "{} holds a lease, which needs {} voters, although only {} have run for the length of one"
        self.demand("RestartInv", holds, sentence, site.who, site.voters_min, recent)

    def availability(self, site: Site, voters: Collection[Address], real_ms: int) -> None:
        """A site holds a lease if a quorum of ``voters`` runs, and nobody is partitioned or suspected."""
        sentence = "{} holds no lease, although the voters {} run, hear it and trust it"
        self.demand("Availability", site.acts_for_ms(real_ms), sentence, site.who, voters)

    def progress(self, suspect: Address, latest: SiteView, waited_ms: int) -> None:
        """Promises only delay a view: a site that a majority suspects is excluded, although it keeps asking."""
        sentence = "a majority has suspected {} for {} ms, twice the longest lease, but still may not vote it out"
        self.demand("ProgressProp", suspect not in latest.sites, sentence, suspect, waited_ms)
