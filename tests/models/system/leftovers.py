"""What a site at rest must have forgotten.

A leak breaks no promise in a run of a thousand moves, but ends a node after a month. So this check, unlike the oracles,
looks inside the site.
"""

from __future__ import annotations

from vsync.site import Site


def leftovers(site: Site) -> dict[str, object]:
    """Return the entries of a site's tables that concern finished work or stopped processes, by what they are."""
    layers, index, running = site._layers, site.multicasts._index, set(site.processes)
    messages = index.cbcasts, index.abcasts, index.numbered, index.unplaced, index.unordered, index.agreeing, index.own
    return {
        "indexed messages": [id for table in (*messages, index.naming_numbers) for id in table],
        "bytes of its own messages": index.own_bytes,
        "kills in flight": layers.requests.kills,
        "held notifications": layers.deliveries.held,
        "questions about a flush": layers.flush_calls.asked,
        "destinations of stopped processes": layers.flush_calls.reached.keys() - running,
        "older copies of groups": [*layers.deliveries.shown, *layers.deliveries.configurations],
        "monitors of stopped processes": set(layers.monitors.owners.values()) - running,
        "empty lists of monitors": [key for key, tickets in layers.monitors._tickets.items() if not tickets],
    }
