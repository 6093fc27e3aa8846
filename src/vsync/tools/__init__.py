"""The tools of the ISIS toolkit, for applications on nodes. ``README.md`` in this folder is the manual."""

from vsync.node.database import StorageError
from vsync.tools.boards import Board
from vsync.tools.client import Client
from vsync.tools.clocks import Clock, Reading, Sensors
from vsync.tools.cohorts import coordinated, external
from vsync.tools.configuration import Configuration
from vsync.tools.departure import LockLost
from vsync.tools.envelopes import Answer
from vsync.tools.launcher import Launcher, launch
from vsync.tools.migration import Migration
from vsync.tools.monitors import watching
from vsync.tools.news import News
from vsync.tools.protection import check_joins, check_senders
from vsync.tools.recovery import Recovery, force_recovery
from vsync.tools.replicated import Item, Replicated
from vsync.tools.replies import ALL, QUORUM, CallFailed, EntryFailed, Replies, Reply, Unanswered
from vsync.tools.request import Request
from vsync.tools.semaphores import Abandoned, Deadlock, Semaphores
from vsync.tools.service import Service
from vsync.tools.transactions import Store, Transaction

__all__ = [
    "ALL",
    "QUORUM",
    "Abandoned",
    "Answer",
    "Board",
    "CallFailed",
    "Client",
    "Clock",
    "Configuration",
    "Deadlock",
    "EntryFailed",
    "Item",
    "Launcher",
    "LockLost",
    "Migration",
    "News",
    "Reading",
    "Recovery",
    "Replicated",
    "Replies",
    "Reply",
    "Request",
    "Semaphores",
    "Sensors",
    "Service",
    "StorageError",
    "Store",
    "Transaction",
    "Unanswered",
    "check_joins",
    "check_senders",
    "coordinated",
    "external",
    "force_recovery",
    "launch",
    "watching",
]
