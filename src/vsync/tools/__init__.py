"""The ISIS toolkit: building blocks for replicated services on nodes.

A ``Service`` is a member of a group that serves requests, and a ``Client`` calls it. Add the same tools to the service
at every member before it joins:

- ``Map``, ``Counter`` and ``Queue`` are ready-made linearizable structures, for members and clients.
- ``Replicated``, ``Board``, ``Store`` and ``Configuration`` hold replicated data; ``Recovery`` makes all but the
  last durable. ``backup`` copies them from a running cluster, and ``restore`` starts a new one from that.
- ``coordinated`` and ``external`` let one member act, with failover.
- ``Semaphores`` are distributed locks with fencing tokens.
- ``Clock``, ``Sensors``, ``Migration``, ``check_joins`` and ``check_senders`` add time, migration and access control.

``Election``, ``News``, ``watching``, ``Launcher`` and ``launch`` need no service of yours.
The submodules are internal.
"""

from vsync.messages import Primitive
from vsync.node.database import StorageError
from vsync.tools.backups import Contents, backup
from vsync.tools.boards import Board
from vsync.tools.client import Client
from vsync.tools.clocks import Clock, Reading, Sensors
from vsync.tools.cohorts import coordinated, external
from vsync.tools.configuration import Configuration
from vsync.tools.counters import Counter
from vsync.tools.departure import LockLost
from vsync.tools.destinations import Destinations
from vsync.tools.elections import Election, Leader
from vsync.tools.entries import Handler
from vsync.tools.envelopes import Answer
from vsync.tools.filters import Arrival, filtering
from vsync.tools.launcher import Launched, Launcher, launch, start_program
from vsync.tools.maps import Compacted, Map, Record, ScanResult
from vsync.tools.migration import Migration
from vsync.tools.monitors import watching
from vsync.tools.news import News
from vsync.tools.protection import check_joins, check_senders
from vsync.tools.queues import Job, JobCounts, Queue
from vsync.tools.recovery import Recovery, force_recovery
from vsync.tools.replica import Snapshot
from vsync.tools.replicated import Data, Item, ReadableData, Replicated
from vsync.tools.replies import ALL, QUORUM, CallFailed, EntryFailed, Replies, Reply, Unanswered, Wants
from vsync.tools.request import Request
from vsync.tools.restoring import restore
from vsync.tools.scheduler import Scheduler
from vsync.tools.semaphores import Abandoned, Deadlock, Semaphores
from vsync.tools.service import Service
from vsync.tools.transactions import Store, Transaction

__all__ = [
    "ALL",
    "QUORUM",
    "Abandoned",
    "Answer",
    "Arrival",
    "Board",
    "CallFailed",
    "Client",
    "Clock",
    "Compacted",
    "Configuration",
    "Contents",
    "Counter",
    "Data",
    "Deadlock",
    "Destinations",
    "Election",
    "EntryFailed",
    "Handler",
    "Item",
    "Job",
    "JobCounts",
    "Launched",
    "Launcher",
    "Leader",
    "LockLost",
    "Map",
    "Migration",
    "News",
    "Primitive",
    "Queue",
    "ReadableData",
    "Reading",
    "Record",
    "Recovery",
    "Replicated",
    "Replies",
    "Reply",
    "Request",
    "ScanResult",
    "Scheduler",
    "Semaphores",
    "Sensors",
    "Service",
    "Snapshot",
    "StorageError",
    "Store",
    "Transaction",
    "Unanswered",
    "Wants",
    "backup",
    "check_joins",
    "check_senders",
    "coordinated",
    "external",
    "filtering",
    "force_recovery",
    "launch",
    "restore",
    "start_program",
    "watching",
]
