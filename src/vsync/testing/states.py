"""The error for members whose states differ. ``divergence/`` compares them."""

from __future__ import annotations

from typing import Final, NamedTuple

from attrs import frozen

from vsync.types import Address

SHOWN_BYTES: Final = 60


class Read(NamedTuple):
    """A message that a member has read, identified by its sender and its description in ``text``.

    ``copy`` counts the equal messages from that sender in the view, from 1.
    """

    sender: Address
    text: str
    copy: int


@frozen(kw_only=True)
class Cause:
    """What has made two ``members`` differ, in a ``view`` of a ``group``.

    Attributes:
        reads: The messages that are to blame. They ``have_crossed`` if the members have read them in different orders.
        partners: Otherwise, the messages that have crossed with those, the likeliest to matter first.
        event: The first event that is to blame, in words.
        update: The caller and the number of the request, if only its results are known to differ.
        joiner: The member that differs as soon as it has joined, if one does.
        changed_between: The names of the members that have changed what differs between two events.
        shows_changes_between: Whether such a change would have been seen.
        is_only_order: Whether the states differ only in the order of their keys.
        fields: The first fields that differ after those events, each with its value at both members.
    """

    members: tuple[Address, Address]
    group: str = ""
    view: int = 0
    reads: tuple[Read, ...] = ()
    have_crossed: bool = False
    partners: tuple[Read, ...] = ()
    event: str = ""
    update: tuple[Address, int] | None = None
    joiner: Address | None = None
    changed_between: tuple[str, ...] = ()
    shows_changes_between: bool = False
    is_only_order: bool = False
    fields: tuple[tuple[str, str, str], ...] = ()


class ReplicasDiffer(AssertionError):
    """Two members have different states at the same view, or where they had last read the same events.

    Also raised if an update of a ``tools.Replicated`` item gives different results at two members.

    ``search`` saves the state of a member whenever that asks for its next event. States are compared as bytes, except
    that pickles are compared by their content, which includes the order of a dict. ``simulate`` compares no states.

    The report names the first divergence, and so does ``vsync explain`` on the saved trace. That is two orders of some
    messages, a message or view that had different effects, or a member that differed as soon as it had joined. Besides
    the order, these are the usual causes:

    - An update depends on the time, on chance, or on a field that is not saved.
    - The state transfer is wrong, as when ``load`` leaves out a field.
    - A handler starts a task, which changes the state after an ``await``. A member that joins in between never gets
      that change.
    - A sender applies its own update before that is delivered.

    If the order is to blame, the report names the field that differs, with both values, and leaves out the messages
    that do not change it. The page of the run opens at the first divergence.

    A member that has stopped reading or has left is still compared at the last events that it read. But if it leaves
    its loop with ``break``, it may still be handling its last event. A difference that only this event shows leaves the
    search undecided, unless both members end their ``join`` blocks there. The search is also undecided if members
    differ that are still busy at the end, and their state has been seen to change between events, since one may just be
    ahead.

    Attributes:
        table: Rows of two cells, one for each member: first their names, then each event with the resulting state.
    """

    def __init__(self, sentence: str = "", table: tuple[tuple[str, str], ...] = ()) -> None:
        width = max((len(left) for left, _ in table), default=0)
        super().__init__("\n".join([sentence, *(f"  {left:{width}} | {right}".rstrip() for left, right in table)]))
        self.table = table
        self._cause: Cause | None = None


def brief(value: object, length: int = SHOWN_BYTES) -> str:
    """A short ``repr`` of a message or a call."""
    text = repr(value)
    return text if len(text) <= length else text[: length - 3] + "..."
