"""Lets a run read what its nodes log. A node survives most of its own errors, so only its log shows them."""

import contextlib
import logging
from collections.abc import Callable, Iterator


@contextlib.contextmanager
def listening(on_record: Callable[[logging.LogRecord], object], level: int) -> Iterator[None]:
    """Pass each record of at least this level to ``on_record`` instead of the handlers, while the block lasts."""

    def take(record: logging.LogRecord) -> bool:
        on_record(record)
        return False

    logger = logging.getLogger("vsync")
    level_before = logger.level
    logger.setLevel(level)
    logger.addFilter(take)
    try:
        yield
    finally:
        logger.removeFilter(take)
        logger.setLevel(level_before)


def has_entry_raised(record: logging.LogRecord) -> bool:
    """Whether the record says that an entry of a service has raised. That is only a warning, since some may."""
    return {"entry", "traceback"} <= set(getattr(record, "fields", ()))
