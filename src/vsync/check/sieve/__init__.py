"""The sieve: it goes through a whole ledger, and picks out the few messages that break a guarantee.

It gives no verdict. Leaving out all events of a message never breaks a guarantee. So the judges get the events of the
suspects, with all installs, leaves and crashes, and whatever they find there is true of the whole trace. The sieve
must only miss nothing; tests hold it against the judges.

Spec: VSProperties, VSGroups. Paper: 2.4, 3.1.
"""

from vsync.check.reading import Reading
from vsync.check.sieve.causes import Causes
from vsync.check.sieve.in_views import InViews
from vsync.check.sieve.messages import sift_messages
from vsync.check.sieve.one_order import OneOrder
from vsync.check.sieve.suspects import Suspects


def sifted(reading: Reading) -> Suspects:
    """The suspects of a reading, and how often each guarantee about messages is put to the test."""
    found = Suspects(reading.excluded)
    causes, order = Causes(reading, found), OneOrder(reading, found)
    sift_messages(reading, found)
    causes.sift()
    order.sift()
    views = InViews(reading, found, causes, order)
    for group, stays in reading.groups.items():
        views.sift(group, stays)
    return found
