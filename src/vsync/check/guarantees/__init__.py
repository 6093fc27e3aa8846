"""Registers the checkers of all guarantees, in the order in which results list them.

Spec: VSProperties, VSGroups. Paper: 2.4, 3.1, 3.2.
"""

from vsync.check.guarantees import membership, multicasts, no_loss, order, failure_order, clean_failure, total_order  # noqa: I001
from vsync.check.guarantees.properties import GUARANTEES

__all__ = [
    "GUARANTEES",
    "clean_failure",
    "failure_order",
    "membership",
    "multicasts",
    "no_loss",
    "order",
    "total_order",
]
