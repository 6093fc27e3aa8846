"""Runs in which datagrams are lost, repeated and late, and mistakes of Link.

Spec: TraceLink.
"""

from __future__ import annotations

from typing import Any, Final

from models.runs.recorded.draft import Draft, Line, module
from models.runs.recorded.recipes import Part, made_wrongly, recorded, tampered
from models.runs.recorded.scripted import ScriptedRun
from vsync.actions import ActionTaken
from vsync.protocols.link import QUEUE_MAX, WINDOW, Links
from vsync.sim.environment import moves
from vsync.sim.world import action_line
from vsync.types import Address, Kind
from vsync.wire.link_format import FRAGMENT_BYTES_MAX

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
FIRST, SECOND, THIRD = (site.process(1) for site in (ONE, TWO, THREE))
GROUP: Final = Address(1, 1, 1, Kind.GROUP)
ALL_STEPS: Final[dict[str, Any]] = {"all_steps": True, "detector": False, "links": True}


def _of_links(line: Line) -> bool:
    return module(line) == "Link" or line.get("move") in ("found", "start_site") or line.get("event") == "crash"


LINKS: Final = Part(words="; of its lines those of Link, and those by which sites begin and crash", keeps=_of_links)


# -- Runs -----------------------------------------------------------------------------------------


@recorded(
    "link/fragment_is_lost",
    "vsync.sim.world: of a message in two fragments the first is lost, and the second comes twice",
    **ALL_STEPS,
)
def fragment_is_lost() -> list[Line]:
    """Another message follows before the first fragment is sent again."""
    run = ScriptedRun(2, ALL_STEPS)
    run.start(FIRST, SECOND)
    run.make(moves.CreateGroup(process=FIRST, name="g"))
    run.run_until(100)
    before = run.world.datagrams.sent
    run.multicast(FIRST, SECOND, payload="m" * FRAGMENT_BYTES_MAX)
    between = {"source": ONE, "destination": TWO}
    run.make(moves.LoseDatagram(datagram=before + 1, **between))
    run.make(moves.DuplicateDatagram(datagram=before + 2, **between))
    run.run_until(110)
    run.multicast(FIRST, SECOND, payload="m2")
    run.run_until(1500)
    return run.lines


@recorded(
    "link/lossy_network",
    "vsync.sim.world: two processes exchange messages while datagrams are lost, duplicated, corrupted and reordered",
    **ALL_STEPS,
)
def lossy_network() -> list[Line]:
    """For 300 ms, the number of a datagram decides its fate."""
    run = ScriptedRun(2, ALL_STEPS)
    run.start(FIRST, SECOND)
    run.make(moves.CreateGroup(process=FIRST, name="g"))
    run.run_until(100)
    in_flight, handled = run.world.datagrams.in_flight, run.world.datagrams.sent
    for now_ms in range(100, 400):
        if now_ms % 40 == 20:
            run.multicast(FIRST, SECOND, payload="m" * FRAGMENT_BYTES_MAX)
            run.multicast(SECOND, FIRST, payload="m")
        for number in range(run.world.datagrams.sent, handled, -1):  # the youngest first, so that it overtakes
            if datagram := in_flight.get(number):
                this: dict[str, Any] = {"source": datagram.source, "destination": datagram.destination}
                fates = (
                    moves.LoseDatagram(datagram=number, **this),
                    moves.DuplicateDatagram(datagram=number, **this),
                    moves.DamageDatagram(datagram=number, left=len(datagram.data), bit=number, **this),
                )
                handled = max(handled, number)
                run.make(fates[number % 6] if number % 6 < 3 else moves.ArriveDatagram(datagram=number, **this))
        run.run_until(now_ms + 1)
    run.run_until(2000)
    return run.lines


@recorded(
    "link/site_returns",
    "vsync.sim.world: a site crashes, and comes back together with a new one; datagrams of its former incarnation are "
    "late",
    **ALL_STEPS,
)
def site_returns() -> list[Line]:
    """The last datagram to the first site takes 300 ms."""
    run = ScriptedRun(3, ALL_STEPS)
    run.start(FIRST, SECOND, THIRD)
    run.make(moves.CreateGroup(process=FIRST, name="g"))
    run.run_until(100)
    run.agenda.clogged[THREE, ONE] = 300
    run.multicast(THIRD, FIRST, payload="m1")
    run.crash(THREE)
    for again in (Address.of_site(3, 2), Address.of_site(4)):
        run.make(moves.StartSite(site=again, contacts=(ONE,)))
    run.run_until(450)
    return run.lines


@recorded(
    "link/heartbeats",
    "vsync.sim.world: two sites send each other heartbeats over their links, and one of them a message",
    **ALL_STEPS | {"detector": True},
)
def heartbeats() -> list[Line]:
    """A heartbeat is an acknowledgement that nobody answers."""
    run = ScriptedRun(2, ALL_STEPS | {"detector": True})
    run.start(FIRST, SECOND)
    run.run_until(250)
    run.multicast(FIRST, SECOND, payload="m1")
    run.run_until(650)
    return run.lines


def _sent(links: Links, payload: bytes) -> list[Line]:
    """The steps by which a site takes a message for the second site."""
    return [action_line(effect) for effect in links.send(TWO, payload, 0) if isinstance(effect, ActionTaken)]


def _alone(links: Links, *payloads: bytes) -> list[Line]:
    """The steps of one site that sends messages, and gets no answer."""
    steps = [line for payload in payloads for line in _sent(links, payload)]
    return [moves.move_as_json(moves.Bootstrap(sites=(ONE, TWO))), *steps]


# -- Mistakes -------------------------------------------------------------------------------------


@made_wrongly(
    "link/accepts_when_it_is_full",
    f"vsync.protocols.link: a message is accepted although {QUEUE_MAX} fragments are not acknowledged",
)
def accepts_when_it_is_full() -> tuple[list[Line], Line]:
    """The queue of the link has room for one more message."""
    links = Links(ONE, window=0, queue_max=QUEUE_MAX + 1)
    lines = _alone(links, bytes(QUEUE_MAX * FRAGMENT_BYTES_MAX), b"one")
    return lines, lines[-1]


@made_wrongly(
    "link/sends_more_than_the_window",
    f"vsync.protocols.link: of a message in {WINDOW + 1} fragments all are sent at once, though the window is {WINDOW}",
)
def sends_more_than_the_window() -> tuple[list[Line], Line]:
    """The window of the link is larger by one."""
    lines = _alone(Links(ONE, window=WINDOW + 1), bytes((WINDOW + 1) * FRAGMENT_BYTES_MAX))
    return lines, lines[-1]


@tampered(
    "link/acknowledges_unasked",
    fragment_is_lost,
    "a site acknowledges although nothing has come since it did so last",
    LINKS,
)
def acknowledges_unasked(trace: Draft) -> Line:
    """The first acknowledgement is sent twice."""
    step = trace.first("Link!Acknowledge")
    trace.insert({**step}, before=step)
    return step


@tampered(
    "link/believes_what_was_never_said",
    fragment_is_lost,
    "an acknowledgement is believed that no datagram said, of fragments that were never sent",
    LINKS,
)
def believes_what_was_never_said(trace: Draft) -> Line:
    """The first acknowledgement that comes is of four fragments more."""
    step = trace.first("Link!Receive", where=lambda line: line["arguments"]["packet"]["acknowledgement"] > 0)
    sender = step["variables"]["sender"]
    step["arguments"]["packet"]["acknowledgement"] = sender["acknowledged"] = sender["sent"] + 4
    sender["queue"] = []
    return step


def _assembled(trace: Draft, received: Line, **receiver: Any) -> Line:
    """Insert a step after one that receives a fragment, by which the receiver takes that at once."""
    following = trace.lines[trace.place(received) + 1]
    variables = received["variables"] | {"receiver": received["variables"]["receiver"] | receiver}
    step = {**received, "action": "Link!Assemble", "arguments": {"q": received["arguments"]["q"]}}
    return trace.insert({**step, "variables": variables}, before=following)


@tampered(
    "link/delivers_out_of_order",
    fragment_is_lost,
    "a fragment is taken although the one before it has not come",
    LINKS,
)
def delivers_out_of_order(trace: Draft) -> Line:
    """The second fragment of the message is taken first."""

    def leaves_a_gap(line: Line) -> bool:
        receiver = line["variables"]["receiver"]
        return any(number > receiver["taken"] + 1 for number, _ in receiver["early"])

    received = trace.first("Link!Receive", where=leaves_a_gap)
    return _assembled(trace, received, early=[], taken=received["arguments"]["packet"]["number"])


@tampered("link/delivers_twice", lossy_network, "a fragment that comes again is taken again", LINKS)
def delivers_twice(trace: Draft) -> Line:
    """The first fragment that comes again is one that was taken before."""

    def comes_again(line: Line) -> bool:
        return bool(0 < line["arguments"]["packet"]["number"] <= line["variables"]["receiver"]["taken"])

    return _assembled(trace, trace.first("Link!Receive", where=comes_again))


@tampered(
    "link/sends_again_what_is_acknowledged",
    fragment_is_lost,
    "a fragment is sent again that the other end has acknowledged",
    LINKS,
)
def sends_again_what_is_acknowledged(trace: Draft) -> Line:
    """The fragment before the lost one is sent again."""
    step = trace.first("Link!Retransmit")
    step["arguments"]["n"] = step["variables"]["sender"]["acknowledged"]
    return step


def _ends(trace: Draft, site: Address, before: Line) -> dict[str, Any]:
    """The links of a site before a step, and the incarnations that it ignores."""
    steps = [
        *trace.all("Link!Meet", by=str(site), before=before),
        *trace.all("Link!Forget", by=str(site), before=before),
    ]
    return dict(max(steps, key=trace.place)["variables"])


@tampered(
    "link/drops_what_is_for_it",
    site_returns,
    "a datagram is dropped as if it were of an incarnation that has ended",
    LINKS,
)
def drops_what_is_for_it(trace: Draft) -> Line:
    """The first datagram of the third site is dropped."""
    step = trace.first("Link!Receive", by=str(ONE), q=str(THREE))
    step["action"] = "Link!Discard"
    step["arguments"] = {"packet": step["arguments"]["packet"], "s": THREE.site}
    step["variables"] = _ends(trace, ONE, before=step)
    return step


@tampered("link/meets_the_old_again", site_returns, "a link is reopened with an incarnation that has ended", LINKS)
def meets_the_old_again(trace: Draft) -> Line:
    """The first site has met the new incarnation, and meets the old one."""
    again = str(Address.of_site(3, 2))
    met = trace.first("Link!Meet", by=str(ONE), q=again)
    linked = sorted(str(THREE) if site == again else site for site in met["variables"]["linked"])
    variables = {"linked": linked, "oldest": met["variables"]["oldest"] | {"3": 1}}
    step = {**met, "arguments": {"q": str(THREE)}, "variables": variables}
    return trace.insert(step, before=trace.lines[trace.place(met) + 1])


@tampered("link/listens_to_the_old", site_returns, "a datagram of an incarnation before the newest is taken", LINKS)
def listens_to_the_old(trace: Draft) -> Line:
    """The late datagram is taken as if the link were still there."""
    step = trace.first("Link!Discard", by=str(ONE), s=THREE.site)
    packet = step["arguments"]["packet"]
    last = trace.all("Link!Receive", by=str(ONE), q=str(THREE), before=step)[-1]["variables"]
    early = [[packet["number"], fragment] for fragment in packet["fragments"]]
    step["action"] = "Link!Receive"
    step["arguments"] = {"packet": packet, "q": str(THREE)}
    step["variables"] = last | {"receiver": last["receiver"] | {"early": early, "owing": True}}
    return step


@tampered(
    "link/forgets_its_own_past",
    site_returns,
    "a site that has come back forgets its former incarnation as if that were the end of a link",
    LINKS,
)
def forgets_its_own_past(trace: Draft) -> Line:
    """It does so as soon as it has met all other members."""
    again = str(Address.of_site(3, 2))
    met = trace.all("Link!Meet", by=again)[-1]
    variables = {**met["variables"], "oldest": met["variables"]["oldest"] | {"3": 2}}
    step = {**met, "action": "Link!Forget", "arguments": {"q": str(THREE)}, "variables": variables}
    return trace.insert(step, before=trace.lines[trace.place(met) + 1])
