"""A site: the protocols composed, with the indexes, batching, delivery queues and links that make them fast."""

from vsync.site.site import Site

__all__ = ["Site"]
