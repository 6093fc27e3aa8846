"""A file for each tool: what programs do with it, and what they may then see. Two are part of every run.

Those are `membership` and `holders`.
"""

from . import (
    access,
    boards,
    clocks,
    cohorts,
    configuration,
    counters,
    elections,
    holders,
    items,
    launchers,
    lifetimes,
    locks,
    maps,
    monitors,
    news,
    queues,
    rpc,
    schedulers,
    sessions,
    stores,
)

TOOLS = {
    tool.name: tool
    for tool in (
        counters.Counters,
        rpc.Rpc,
        cohorts.Cohorts,
        items.Items,
        maps.Maps,
        lifetimes.Lifetimes,
        queues.Queues,
        boards.Boards,
        configuration.Configurations,
        locks.Locks,
        elections.Elections,
        stores.Stores,
        clocks.Clocks,
        schedulers.Schedulers,
        news.News,
        monitors.Monitors,
        launchers.Launchers,
        access.Access,
        sessions.Sessions,
        holders.Holders,
    )
}
