"""This project's own site as a program for `vsync conform`, at every level: `python -m vsync.conform.reference`.

A node is a `LinkedSite`, whose datagrams are its packets, with one process in the group. A second process stays outside
the group, as most processes of a real site do; nothing may be delivered to it. Where the views are given, they reach
the site as the commitments that its own agreement would have produced.
"""

from __future__ import annotations

import base64
import functools
import pickle
import sys
from collections import deque
from collections.abc import Callable, Iterable
from typing import Any, Final

import msgspec

from vsync import effects
from vsync.conform.protocol import FEATURES, HARNESS
from vsync.messages import Commitment, ProcessMessage, StateBlock
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.symbol_table import TEXT
from vsync.types import Address, SiteView
from vsync.wire.codec import decode, encode

GROUP: Final = "conform"
MEMBER, BYSTANDER = 1, 2
REVIEW: Final = "review suspicions"
REVIEW_MS: Final = 100
BULK: Final = "bulk"
BULK_MS: Final = 50

Line = dict[str, Any]


class Speaker:
    """The base class of nodes, written in Python, that speak the protocol of `vsync conform`.

    It collects the output lines of each step, and adds the line that ends the step. A subclass implements `step`.
    """

    def __init__(self, init: Line) -> None:
        self.name: str = init["node_id"]
        self.now_ms = 0
        self._out: list[Line] = []

    def handle(self, source: str, body: Line, now_ms: int) -> list[Line]:
        """Process one input, and return all lines that the node writes in response."""
        self._out, self.now_ms = [], now_ms
        self.step(source, body)
        self.tell("init_ok" if source == HARNESS and body["type"] == "init" else "done")
        return self._out

    def step(self, source: str, body: Line) -> None:
        """Handle one input from ``source``, which is the harness or another node.

        Write outputs with `tell` and `send`.
        """
        raise NotImplementedError

    def tell(self, kind: str, **fields: object) -> None:
        """Write a line to the harness."""
        self.send(HARNESS, kind, **fields)

    def send(self, dest: str, kind: str, **fields: object) -> None:
        """Write a message of the type ``kind`` to ``dest``, with ``fields`` as the rest of its body."""
        self._out.append({"src": self.name, "dest": dest, "body": {"type": kind, **fields}})


class ReferenceNode(Speaker):
    """A node of the reference program: one vsync site, with one process that is a member of the group under test."""

    def __init__(self, init: Line) -> None:
        super().__init__(init)
        self._who = site_of(self.name)
        self._process = self._who.process(MEMBER)
        self._suspected: list[Address] = []
        self._state: list[str] = []
        self._joined_with: Line = {}
        self._unsafe: list[ProcessMessage] = []
        # The unacknowledged transfers of state, by key: the joiner and the encoded chunks.
        self._blocks: dict[str, tuple[str, str]] = {}
        self._blocks_sent = 0
        self._blocks_had: dict[str, int] = {}  # for each donor, the number of the latest transfer received
        self._is_reviewing = False
        self._group: Address | None = None
        self._contacts = tuple(site_of(name) for name in init["node_ids"] if name != self.name)
        self._is_joining = init["view"] is None
        if self._is_joining:
            self._site = Site(self._who, recording=False)
        else:
            self._site = pickle.loads(founders(len(init["node_ids"]))[self._who])
            self._group = self._site.all_groups()[0].address
            self._given = self._site.agreed_view()
        self._linked = LinkedSite(self._site, recording=False, wide=True)

    def step(self, source: str, body: Line) -> None:
        """Pass one packet, or one input from the harness, to the site."""
        if source != HARNESS:
            self._packet(source, body)
        else:
            self._from_harness(body)
        if not self._site.ceased:
            self._catch_up()

    # -- Inputs ---------------------------------------------------------------------------------

    def _from_harness(self, body: Line) -> None:
        site, process = self._site, self._process
        match body["type"]:
            case "init":
                self.tell("features", features=[name for name in FEATURES if name != "restart"])
                self._call(site.join(self._contacts) if self._is_joining else [])
            case "multicast":
                assert self._group is not None
                cached = [(self._group, 1)]  # stale, as a client's may be
                self._call(site.multicast(process, [self._group], body["message"], body["primitive"], cached))
            case "flush":
                self._call(site.flush(process, body["msg_id"]))
            case "leave":
                assert self._group is not None
                self._call(site.leave_group(process, self._group))
            case "view":
                self._give_view(body["view"])
            case "suspect":
                self._suspected.append(site_of(body["node"]))
            case "trust":
                self._suspected.remove(site_of(body["node"]))
                self._call(site.trust(site_of(body["node"])))
            case "timer":
                self._timer(body["timer"])

    def _give_view(self, given: Line) -> None:
        before, agreed = self._given, self._site.agreed_view()
        assert before is not None
        assert agreed is not None
        self._given = view = SiteView(id=given["id"], sites=tuple(map(site_of, given["members"])))
        if agreed.id < view.id:
            coordinator = next(each for each in before.sites if each != self._who)
            self._call(self._site.received(coordinator, Commitment(views=(before, view)), self.now_ms))

    def _timer(self, timer: str) -> None:
        if timer == REVIEW:
            self._is_reviewing = False
            for adopted in [each for each in self._site.suspected() if each not in self._suspected]:
                self._call(self._site.trust(adopted))
        elif timer == BULK:
            self._send_blocks()
        else:
            self._perform(self._linked.timer_fired(timer, self.now_ms))

    def _packet(self, source: str, body: Line) -> None:
        if body["type"] == "datagram":
            self._perform(self._linked.datagram_received(base64.b64decode(body["data"]), self.now_ms))
        elif body["type"] == "block_ok":
            self._blocks.pop(body["key"], None)
        else:
            self.send(source, "block_ok", key=body["key"])
            number = int(body["key"])
            if number > self._blocks_had.get(source, 0):
                self._blocks_had[source] = number
                for data in body["blocks"].split():
                    block: Any = decode(base64.b64decode(data))
                    assert isinstance(block, StateBlock)
                    self._call(self._site.bulk_received(block))

    def _catch_up(self) -> None:
        """Do the work that had to wait until the site had a view or the directory of groups.

        A joining node joins the group once it has the directory, and the harness's suspicions are passed to the site.
        If the site suspects a node that the harness does not, a timer is set to withdraw that suspicion.
        """
        site = self._site
        if self._is_joining and site.has_directory():
            self._is_joining = False
            self._call(site.start(self._process))
            self._call(site.start(self._who.process(BYSTANDER)))
            self._call(site.join_group(self._process, GROUP, with_state=True))
        for suspect in self._suspected:
            view = site.agreed_view()
            if view and not site.ceased and suspect in view.sites and suspect not in site.suspected():
                self._call(site.suspect(suspect, self.now_ms))
        if not self._is_reviewing and not set(site.suspected()) <= set(self._suspected):
            self._is_reviewing = True
            self.tell("set_timer", timer=REVIEW, after_ms=REVIEW_MS)

    # -- Effects --------------------------------------------------------------------------------

    def _call(self, following: list[effects.SiteEffect]) -> None:
        self._perform(self._linked.outgoing(following, self.now_ms))

    def _perform(self, following: Iterable[object]) -> None:
        snapshots = []
        for effect in following:
            match effect:
                case effects.SendDatagram(to=to, data=data):
                    self.send(name_of(to), "datagram", data=_text(data))
                case effects.SetTimerFor(timer=timer):
                    self.tell("set_timer", timer=timer.timer, after_ms=max(1, timer.min_ms))
                case effects.ForProcess():
                    self._for_process(effect.effect)
                case effects.TakeState():
                    snapshots.append((effect, tuple(message.encode() for message in self._state)))
                case effects.GiveState(blocks=blocks):
                    self._state = [block.decode() for block in blocks if block]
                    self._joined_with = {"state": list(self._state)}
                case effects.StateLost():
                    self._joined_with = {"state_lost": True}
                case effects.OpenBulk(to=to, blocks=bulk):
                    self._blocks_sent += 1
                    self._blocks[str(self._blocks_sent)] = name_of(to), " ".join(_text(encode(b)) for b in bulk)
                    self._send_blocks()
                case effects.Cease():
                    self.tell("excluded")
        for asked, state in snapshots:
            self._call(self._site.state_taken(asked.process, asked.group, asked.view, state))

    def _for_process(self, effect: effects.ToProcess) -> None:
        match effect:
            case effects.RecordMulticast(message=ProcessMessage() as message):
                self._unsafe.append(message)
                self.tell("multicast_ok", message=message.payload[TEXT])
            case effects.Deliver(message=ProcessMessage() as message):
                self._state.append(str(message.payload[TEXT]))
                self.tell("deliver", message=self._state[-1], sender=name_of(message.id.sender))
            case effects.InstallView(view=view, group=group):
                assert group is not None
                self._group = group
                # The n initial members joined one by one, so the harness's view 1 is the group's view n.
                number = view.id - _founders_in(self._site) + 1
                members = [name_of(member) for member in view.members]
                self.tell("install", view={"id": number, "members": members}, **self._joined_with)
                self._joined_with = {}
            case effects.CompleteFlush(multicasts=int(multicasts)):
                while self._unsafe and self._unsafe[0].id.number <= multicasts:
                    self.tell("safe", message=self._unsafe.pop(0).payload[TEXT])
            case effects.Leave():
                self.tell("left")
            case effects.Refuse():
                self.tell("excluded")

    def _send_blocks(self) -> None:
        """Send the unacknowledged chunks of state to their joiners, and set a timer to send them again.

        This stands in for the separate stream over which real nodes transfer state. Nothing is sent to a joiner that
        the site considers to be outside the cluster.
        """
        for key, (joiner, blocks) in self._blocks.items():
            if not self._site.is_outsider(site_of(joiner)):
                self.send(joiner, "block", key=key, blocks=blocks)
                self.tell("set_timer", timer=BULK, after_ms=BULK_MS)


class Program:
    """The input handling of one process of the program. Each `init` creates a new node, which gets the later inputs."""

    def __init__(self, new_node: Callable[[Line], Speaker] = ReferenceNode) -> None:
        self._new_node = new_node
        self._node: Speaker | None = None

    def answer(self, text: bytes) -> bytes:
        """Handle one input line from the harness, and return the encoded output lines."""
        line = msgspec.json.decode(text)
        if line["src"] == HARNESS and line["body"]["type"] == "init":
            self._node = self._new_node(line["body"])
        assert self._node is not None, "the first input is init"
        return _ENCODER.encode_lines(self._node.handle(line["src"], line["body"], line["now_ms"]))


def main(new_node: Callable[[Line], Speaker] = ReferenceNode) -> None:
    """Speak the protocol on standard input and output."""
    program = Program(new_node)
    for text in sys.stdin.buffer:
        sys.stdout.buffer.write(program.answer(text))
        sys.stdout.buffer.flush()


_ENCODER: Final = msgspec.json.Encoder()


@functools.cache
def founders(count: int) -> dict[Address, bytes]:
    """Return the pickled sites of a new cluster of ``count`` nodes, in which every site has already joined the group.

    The harness expects the nodes to start in the first view, but sites can only form a group by exchanging packets. So
    each node simulates that whole exchange by itself, with the same result, and picks its own site.
    """
    view = SiteView(id=1, sites=tuple(Address.of_site(number) for number in range(1, count + 1)))
    sites = {who: Site(who, view, recording=False) for who in view.sites}

    def settle(who: Address, first: list[effects.SiteEffect]) -> None:
        waiting = deque((who, effect) for effect in first)
        while waiting:
            at, effect = waiting.popleft()
            if isinstance(effect, effects.SendToSite):
                waiting += ((effect.to, each) for each in sites[effect.to].received(at, effect.payload))
            elif isinstance(effect, effects.SetTimerFor):
                waiting += ((at, each) for each in sites[at].timer_fired(effect.timer.timer))
            elif isinstance(effect, effects.TakeState):
                waiting += ((at, each) for each in sites[at].state_taken(effect.process, effect.group, effect.view, ()))

    for who, first in [(who, site.bootstrap()) for who, site in sites.items()]:
        settle(who, first)
    for who, site in sites.items():
        settle(who, [*site.start(who.process(MEMBER)), *site.start(who.process(BYSTANDER))])
        settle(who, site.join_group(who.process(MEMBER), GROUP, create=True, with_state=True))
    founder = view.sites[0]
    group = sites[founder].all_groups()[0].address
    settle(founder, sites[founder].configure(founder.process(MEMBER), group, "founders", str(count)))
    return {who: pickle.dumps(site) for who, site in sites.items()}


def _founders_in(site: Site) -> int:
    group = site.group_named(GROUP)
    return int(dict(group.configuration)["founders"]) if group else 1


def site_of(name: str) -> Address:
    """Return the address of the site that a node name such as "n2" stands for."""
    return Address.of_site(int(name[1:]))


def name_of(address: Address) -> str:
    """Return the harness's name, such as "n2", for the node of a site or a process."""
    return f"n{address.site}"


def _text(data: bytes) -> str:
    return base64.b64encode(data).decode()


if __name__ == "__main__":
    main()
