"""Runs in which sites multicast in all orders while their views change, and mistakes of Gbcast and Abcast.

Spec: TraceGbcast.
"""

from __future__ import annotations

from models.runs.recorded.draft import Draft, Line, actor
from models.runs.recorded.multicasts import Multicasts
from models.runs.recorded.recipes import BEGINNING, recorded, tampered
from vsync.types import Address

ONE, TWO, THREE, FOUR, FIVE, SIX = (Address.of_site(number) for number in range(1, 7))


# -- Runs -----------------------------------------------------------------------------------------


@recorded(
    "gbcast/crash_join_exclusion",
    "vsync_dev.recorded.multicasts: a site crashes after a GBCAST, another one joins, and is excluded though it works",
    sites=3,
)
def crash_join_exclusion() -> list[Line]:
    """In each view there are multicasts of other kinds."""
    run = Multicasts(3)
    run.multicast(THREE, "cbcast", TWO, THREE)
    run.multicast(THREE, "gbcast")
    run.arrive(THREE, TWO)
    run.arrive(THREE, TWO)
    run.crash(THREE)
    run.lose(THREE, ONE)
    run.agree(ONE, TWO)
    run.settle()
    run.multicast(ONE, "uniform", ONE, TWO)
    run.multicast(ONE, "gbcast", ONE, TWO)
    run.multicast(ONE, "cbcast", ONE, TWO)
    run.multicast(TWO, "uniform", ONE, TWO)
    run.multicast(TWO, "abcast", TWO)
    run.settle()
    run.multicast(TWO, "gbcast", ONE, TWO)
    run.settle()
    run.agree(ONE, TWO, FOUR)
    run.settle()
    run.agree(ONE, TWO)
    run.tell(ONE)
    run.tell(TWO)
    run.multicast(FOUR, "uniform", ONE, TWO)
    run.settle()
    run.multicast(ONE, "uniform", ONE, TWO)
    run.settle()
    return run.lines


@recorded(
    "gbcast/crash_after_the_first_view",
    "vsync_dev.recorded.multicasts: two sites crash, one of them during the flush, and another one joins",
    sites=3,
)
def crash_after_the_first_view() -> list[Line]:
    """The first site crashes at once; the second one has a GBCAST in flight when it crashes."""
    run = Multicasts(3)
    run.crash(ONE)
    run.multicast(THREE, "cbcast", ONE, THREE)
    run.multicast(TWO, "gbcast")
    run.arrive(TWO, THREE)
    run.agree(TWO, THREE)
    run.agree(TWO, THREE, FOUR)
    run.tell(THREE)
    run.tell(TWO)
    run.crash(TWO)
    run.arrive(TWO, THREE)
    run.agree(THREE, FOUR)
    run.settle()
    run.multicast(THREE, "abcast", THREE)
    run.multicast(THREE, "abcast", FOUR)
    run.multicast(FOUR, "gbcast")
    run.multicast(FOUR, "uniform")
    run.settle()
    return run.lines


@recorded(
    "gbcast/three_joins",
    "vsync_dev.recorded.multicasts: three sites join one after the other, while the first two are excluded",
    sites=3,
)
def three_joins() -> list[Line]:
    """The order of an ABCAST is late at one site, and comes there with the answer to the ABCAST."""
    run = Multicasts(3)
    run.multicast(ONE, "abcast")
    for other in (TWO, THREE):
        run.arrive(ONE, other)
        run.arrive(other, ONE)
    run.arrive(ONE, TWO)
    run.multicast(TWO, "cbcast")
    run.arrive(TWO, THREE)
    run.settle()
    run.multicast(TWO, "abcast", ONE, THREE)
    run.multicast(THREE, "gbcast")
    run.multicast(ONE, "gbcast")
    run.agree(ONE, THREE, FOUR)
    run.settle()
    run.multicast(THREE, "cbcast")
    run.agree(THREE, FOUR, FIVE)
    run.agree(THREE, FOUR, FIVE, SIX)
    run.settle()
    run.multicast(SIX, "uniform")
    run.settle()
    return run.lines


@recorded(
    "gbcast/large_view",
    "vsync_dev.recorded.multicasts: among nine sites, the notice that a message is stable follows its copies",
    sites=9,
)
def large_view() -> list[Line]:
    """The second site carries a message of the first to the third and the fourth."""
    run = Multicasts(9)
    run.multicast(ONE, "cbcast", ONE, TWO)
    run.arrive(ONE, TWO)
    run.multicast(TWO, "abcast", THREE, FOUR)
    run.settle()
    return run.lines


@recorded(
    "gbcast/gathered_epoch",
    "vsync_dev.recorded.multicasts: among nine sites, the oldest ends an epoch when all handovers are taken",
    sites=9,
)
def gathered_epoch() -> list[Line]:
    """The channel from the third site to the fourth is slow, and the epoch waits for the ABCAST in it."""
    run = Multicasts(9)
    run.multicast(THREE, "abcast", TWO, FOUR)
    run.multicast(TWO, "gbcast")
    run.arrive_except(THREE, FOUR)
    run.settle()
    return run.lines


@recorded(
    "gbcast/own_message_comes_back",
    "vsync_dev.recorded.multicasts: among nine sites, a flush brings one its own message of an epoch that it has ended",
    sites=9,
)
def own_message_comes_back() -> list[Line]:
    """The fourth site is told of a view before the end of the epoch. The third need not hand its message over again."""
    run = Multicasts(9)
    run.multicast(THREE, "cbcast", FOUR, FIVE)
    run.multicast(ONE, "gbcast")
    while not run.machines[ONE].epoch:
        run.arrive(*run.network.arriving()[0])
    *others, last = run.machines
    run.crash(last)
    run.agree(*others)
    run.tell(FOUR)
    run.arrive_except(ONE, FOUR)
    run.multicast(TWO, "gbcast")
    run.arrive(TWO, THREE)
    run.settle()
    return run.lines


# -- Places ---------------------------------------------------------------------------------------


def _before(trace: Draft, step: Line) -> Line:
    """The step that the same site takes before this one."""
    return next(line for line in reversed(trace.lines[: trace.place(step)]) if actor(line) == step["site"])


def _follows(trace: Draft, action: str, earlier: str) -> Line:
    """The first step with this action that a site takes right after one with the other action."""
    return trace.first(action, where=lambda line: _before(trace, line)["action"] == earlier)


# -- Mistakes of Gbcast ---------------------------------------------------------------------------


@tampered(
    "gbcast/begins_while_closing",
    crash_join_exclusion,
    "a multicast begins in an epoch that is being closed",
    BEGINNING,
)
def begins_while_closing(trace: Draft) -> Line:
    """The multicast that waits for the end of the epoch begins just before it."""
    step = _follows(trace, "Abcast!MulticastAtOnce", "Gbcast!End")
    trace.move(step, before=_before(trace, step))
    return step


@tampered(
    "gbcast/settles_before_all_close",
    crash_join_exclusion,
    "a member settles though another one has not told what it holds",
    BEGINNING,
)
def settles_before_all_close(trace: Draft) -> Line:
    """The last message about what others hold is missing."""
    step = _follows(trace, "Gbcast!Settle", "Gbcast!ReceiveClose")
    trace.remove(_before(trace, step))
    return step


@tampered(
    "gbcast/ends_before_all_settle",
    crash_join_exclusion,
    "an epoch ends though a member has not said that it knows all of it",
    BEGINNING,
)
def ends_before_all_settle(trace: Draft) -> Line:
    """The message in which the other member says so is missing."""
    step = _follows(trace, "Gbcast!End", "Gbcast!ReceiveSettle")
    trace.remove(_before(trace, step))
    return step


@tampered(
    "gbcast/ends_with_something_left",
    crash_join_exclusion,
    "an epoch ends with an ABCAST that is not delivered",
    BEGINNING,
)
def ends_with_something_left(trace: Draft) -> Line:
    """The last delivery of the epoch is missing."""
    step = _follows(trace, "Gbcast!End", "Gbcast!DeliverRest")
    trace.remove(_before(trace, step))
    return step


@tampered(
    "gbcast/delivers_out_of_order",
    crash_join_exclusion,
    "of the rest of an epoch a later ABCAST is delivered first",
    BEGINNING,
)
def delivers_out_of_order(trace: Draft) -> Line:
    """The first ABCAST of the rest is skipped."""
    later = _follows(trace, "Gbcast!DeliverRest", "Gbcast!DeliverRest")
    step = _before(trace, later)
    step["arguments"]["m"] = later["arguments"]["m"]
    return step


@tampered(
    "gbcast/installs_with_a_gbcast_left",
    crash_join_exclusion,
    "a view is installed with a GBCAST of the last one not delivered",
    BEGINNING,
)
def installs_with_a_gbcast_left(trace: Draft) -> Line:
    """The epoch of the GBCAST does not end before the view."""
    step = _follows(trace, "Gbcast!InstallNext", "Gbcast!End")
    trace.remove(_before(trace, step))
    return step


# -- Mistakes of Flush and CbcastLists ------------------------------------------------------------


@tampered(
    "gbcast/listens_to_the_excluded", crash_join_exclusion, "a message of a site that is excluded is taken", BEGINNING
)
def listens_to_the_excluded(trace: Draft) -> Line:
    """The last multicast of the excluded site is received instead of dropped."""
    step = trace.first("Flush!Discard", q=str(FOUR))
    sent = trace.all("Abcast!MulticastInOrder", by=str(FOUR), before=step)[-1]
    message = f"{FOUR}:{sent['arguments']['n']}"
    step["action"] = "Flush!Receive"
    step["arguments"] = {"carried": [], "message": message, "q": str(FOUR)}
    step["variables"]["received"][message] = 0
    return step


@tampered(
    "gbcast/uses_a_number_twice", crash_join_exclusion, "two multicasts of a site have the same number", BEGINNING
)
def uses_a_number_twice(trace: Draft) -> Line:
    """A later multicast has the number of the one before."""
    step = trace.first("Abcast!MulticastAtOnce", where=lambda line: line["arguments"]["n"] > 1)
    step["arguments"]["n"] -= 1
    return step


# -- Mistakes of Abcast ---------------------------------------------------------------------------


@tampered(
    "gbcast/a_proposal_overtakes",
    crash_join_exclusion,
    "a proposal arrives before the message that was sent before it",
    BEGINNING,
)
def a_proposal_overtakes(trace: Draft) -> Line:
    """Both come from the same site."""

    def follows_a_message(line: Line) -> bool:
        earlier = _before(trace, line)
        return earlier["action"] == "Flush!Receive" and bool(earlier["arguments"]["q"] == line["arguments"]["q"])

    step = trace.first("Abcast!ReceiveProposal", where=follows_a_message)
    trace.move(step, before=_before(trace, step))
    return step


@tampered(
    "gbcast/orders_before_all_propose",
    crash_join_exclusion,
    "a destination's proposal never came, and yet the ABCAST has its number",
    BEGINNING,
)
def orders_before_all_propose(trace: Draft) -> Line:
    """The last proposal is missing."""
    step = _follows(trace, "Abcast!Order", "Abcast!ReceiveProposal")
    trace.remove(_before(trace, step))
    return step


@tampered(
    "gbcast/releases_before_all_know",
    crash_join_exclusion,
    "a uniform ABCAST is released though a destination has not said that it knows the number",
    BEGINNING,
)
def releases_before_all_know(trace: Draft) -> Line:
    """The message in which the destination says so is missing."""
    step = _follows(trace, "Abcast!Release", "Abcast!ReceiveNoted")
    trace.remove(_before(trace, step))
    return step


@tampered(
    "gbcast/delivers_before_the_release",
    crash_join_exclusion,
    "a uniform ABCAST is delivered before its release",
    BEGINNING,
)
def delivers_before_the_release(trace: Draft) -> Line:
    """The message with the release never comes."""
    step = _follows(trace, "Abcast!DeliverInOrder", "Abcast!ReceiveRelease")
    trace.remove(_before(trace, step))
    return step


@tampered(
    "gbcast/delivers_by_hearsay",
    three_joins,
    "an ABCAST is delivered whose number is known only by what waits for it, and which the flush would not tell to "
    "others",
    BEGINNING,
)
def delivers_by_hearsay(trace: Draft) -> Line:
    """The site has received the answer to the ABCAST, and not yet its number."""
    order = trace.first("Abcast!ReceiveOrder", by=str(THREE))
    name = order["arguments"]["id"]
    answer = trace.all("Flush!Receive", by=str(THREE), q=str(TWO), before=order)[-1]
    step = {**answer, "action": "Abcast!DeliverInOrder", "arguments": {"m": name}}
    return trace.insert(step, before=trace.lines[trace.place(answer) + 1])


@tampered("gbcast/gatherer_ends_early", gathered_epoch, "the gatherer ends an epoch before the last member has settled")
def gatherer_ends_early(trace: Draft) -> Line:
    """The message in which the last member says so is missing."""
    step = trace.first("Gbcast!End", by=str(ONE))
    trace.remove(_before(trace, step))
    return step


@tampered("gbcast/hands_over_to_too_few", gathered_epoch, "a destination is left out of a handover")
def hands_over_to_too_few(trace: Draft) -> Line:
    """The third site leaves out the fourth, and does not wait for it."""
    step = trace.first("Gbcast!HandOver", by=str(THREE))
    step["arguments"]["Q"].remove(str(FOUR))
    step["variables"]["awaited"].remove(str(FOUR))
    return step
