"""Groups: processes join, leave, add others and kill, while processes and sites start and crash.

The system's model runs Groups on top of the real protocols, and sees only what applications do. It cannot tell in which
order a site has delivered and applied what, and few of its moves are steps of Groups. This machine runs
``GroupsMachine`` alone, and checks each of its effects (`group_rules`, `group_multicasts`).

Spec: Groups.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from itertools import count

from hypothesis import strategies as st
from hypothesis.stateful import initialize

from vsync import messages
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import AddMember, Configure, EnrolProcess, FailProcess, GroupChanges, JoinRefused, LeaveGroup
from vsync.protocols import groups
from vsync.protocols.groups.request_queue import REQUESTS_BYTES_MIN, REQUESTS_MAX
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, Request
from vsync.symbol_table import as_message
from vsync.types import Address, MessageId, View
from vsync_dev.machines.groups.calls import Process
from vsync_dev.machines.groups.multicasts import Site
from vsync_dev.machines.groups.step_rules import GroupRules
from vsync_dev.machines.stepping import SPEEDS, STOPS, Step, move

CALLS = ("join", "create", "leave", "add", "configure", "multicast", "flush", "kill")

#: The calls that the processes of a run keep making between the rules.
MIXES: tuple[tuple[str, ...], ...] = (
    ("join", "join", "join", "leave", "add", "multicast"),
    ("join", "join", "leave", "multicast", "multicast", *CALLS),
    ("join", "join", "add", "add", "add", "leave", "kill"),
    ("join", "join", "join", "leave"),
)

#: The calls that race with each other: who makes them, and their kind.
RACES = (
    *[("it", "join"), ("a member", "add")] * 3,
    ("it", "leave"),
    ("a member", "leave"),
    ("a member", "multicast"),
    ("a member", "kill"),
)

PROCESSES_MIN = 4
SITES_MAX = 4


class GroupsSearch(GroupRules):
    """The calls of processes, and the faults."""

    protocols = ("Groups",)
    steps = 20
    runs, runs_in_verify, long_runs = 220, 100, 800
    hard_situations = (
        "a join is undone",
        "a joiner asks a further site",
        "a site leaves a welcome to others",
        "the directory is lost",
        f"refused: {groups.HAS_FAILED}",
        f"refused: {groups.IS_NOT_REACHED}",
        f"refused: {groups.NAME_IN_USE}",
        f"refused: {groups.WRONG_CREDENTIALS}",
    )

    def __init__(self) -> None:
        super().__init__()
        self.names, self.mix, self.stride = "g", MIXES[0], 1
        self.nodes = count(1)
        self.has_flooded = False

    @initialize(
        sites=st.integers(2, 4),
        names=st.sampled_from(("g", "gh")),
        mix=st.sampled_from(MIXES),
        stride=st.sampled_from((1, 3)),
        older_nodes=st.booleans(),
        speeds=SPEEDS,
        stop=STOPS,
    )
    def bootstrap(
        self, sites: int, names: str, mix: tuple[str, ...], stride: int, older_nodes: bool, speeds: bytes, stop: int
    ) -> None:
        """The first sites start with a process each. The numbers of the processes are ``stride`` apart."""
        self.names, self.mix, self.stride, self.has_older_nodes = names, mix, stride, older_nodes
        self.set_speeds(speeds, stop)
        self.view = View(id=1, members=tuple(self.add_site() for _ in range(sites)))
        for s, site in self.sites.items():
            site.machine.bootstrap(self.view)
            site.is_informed, site.reached = True, set(self.sites)
            self.start_at(s)

    def add_site(self) -> Address:
        s = Address.of_site(next(self.nodes))
        self.sites[s] = Site(s)
        self.sites[s].machine.has_older_peers = self.has_older_nodes
        return s

    def start_at(self, s: Address) -> Address:
        self.started.append(p := s.process(self.stride * (len(self.started) + 1)))
        self.processes[p] = Process()
        self.sites[s].machine.start(p)
        return p

    # -- The steps of the sites and the processes -----------------------------------------------

    def enabled(self) -> Iterator[Step]:
        is_closing = self.view.members != (*self.sites,)
        for s, site in self.sites.items():
            is_closing |= site.is_closing
            if site.inbox:
                yield self.deliver, s
            if not site.is_closing and not site.is_idle:
                yield self.begin, s
        calls = 0
        for p, process in self.processes.items():
            calls += bool(process.calls)
            if process.is_killed and not process.held:
                yield self.end, p
            if None in process.held:
                yield self.resume, p
        if self.has_older_nodes and any(site.owes_departed for site in self.sites.values()):
            yield (self.upgrade,)
        if is_closing:
            yield (self.close,)
        if not self.is_calm and calls < 3:
            yield (self.keep_calling,)

    def keep_calling(self) -> None:
        if len(self.processes) < PROCESSES_MIN:
            self.start_at(self.pick([*self.sites]))
        self.make_call(self.pick(self.mix))

    def upgrade(self) -> None:
        """The last node of an older release goes, which could not be told who has departed."""
        self.has_older_nodes = False
        for site in self.sites.values():
            site.machine.has_older_peers = site.is_idle = False

    def resume(self, p: Address) -> None:
        """A process may get the state that it has waited for."""
        if self.is_calm or self.one_in(3):
            self.processes[p].proceeds(None)
            self.sites[p.at].is_idle = False

    def end(self, p: Address) -> None:
        """A process is told that it is killed. It may have made a call before, which must not begin."""
        if self.one_in(2):
            self.sites[p.at].machine.request(Flushing(process=p, ticket=0))
            self.require(self.sites[p.at].machine.next_request() != Flushing(process=p, ticket=0), "it is ignored", p)
        del self.processes[p]
        self.carry_out(p.at, self.sites[p.at].machine.stopped(p))

    def make_call(self, kind: str) -> None:
        """A process makes a call: most often one for which that makes sense."""
        if not (listening := self.listening()):
            return
        if not self.known_groups:
            kind = "create" if kind == "create" else "join"
        g = self.pick([*self.directory.groups, *self.known_groups[-1:]] or [listening[0]])
        members = [p for p in listening if p in self.directory.members(g)]
        apt = [p for p in listening if p not in members] if kind in ("join", "create") else members
        p = self.pick([p for p in apt if not self.processes[p].calls] * 8 + listening)
        other = self.pick([*self.processes, *self.started[-6:]]) if kind in ("add", "multicast") else p
        self.request(self.request_for(kind, p, g, self.pick(self.names), other))

    def request(self, request: Request) -> None:
        p = request.process
        self.note(" ", request)
        self.processes[p].calls.append((next(self.numbers), request))
        if isinstance(request, Joining | Creating):
            self.may_be_member.add(p)
        self.carry_out(p.at, self.sites[p.at].machine.request(request))

    def request_for(self, kind: str, p: Address, g: Address, name: str, other: Address) -> Request:
        """A call of p that is about the group g, or that of this name, and perhaps about another process."""
        pick, number = self.pick, next(self.numbers)
        match kind:
            case "join":
                with_state = pick((True, False))
                credentials, create = pick([("key", True)] * 5 + [("other", True), ("key", False)])
                return Joining(process=p, name=name, credentials=credentials, create=create, with_state=with_state)
            case "create":
                return Creating(process=p, name=name, credentials=pick(("key", "other")))
            case "leave":
                return Changing(process=p, change=LeaveGroup(group=g, process=p))
            case "add":
                return Changing(process=p, change=EnrolProcess(group=g, process=other, by=p))
            case "configure":
                return Changing(process=p, change=Configure(group=g, process=p, key=pick("ab"), value=str(number)))
            case "multicast":
                to = tuple(dict.fromkeys(pick([(g,), (g, other), (other,), (g, *self.known_groups[-2:])])))
                cached = pick(((), ((g, self.directory.view(g).id),), ((g, 1),)))
                kinds: tuple[messages.Primitive, ...] = ("cbcast", "abcast", "uniform", "gbcast")
                return Multicasting(process=p, to=to, kind=pick(kinds), payload=as_message(str(number)), cached=cached)
            case "flush":
                return Flushing(process=p, ticket=number)
            case _:
                return Killing(process=p, group=g, credentials=pick(("key", "other")))

    # -- Rules: calls ---------------------------------------------------------------------------

    @move(kind=st.sampled_from(CALLS), times=st.integers(1, 3))
    def call(self, kind: str, times: int) -> None:
        """Processes make calls of one kind at once."""
        for _ in range(times):
            self.make_call(kind)

    @move(
        calls=st.lists(st.sampled_from(RACES), min_size=2, max_size=5),
        who=st.sampled_from(("a new process", "a new process", "a member", "a process at a new site")),
        fault=st.sampled_from(("none", "none", "it crashes", "the elders crash", "the elders wait")),
    )
    def race(self, calls: list[tuple[str, str]], who: str, fault: str) -> None:
        """Several calls about one process and one group are made at once, and a fault may strike among them."""
        groups = [g for g in self.directory.groups if {*self.directory.members(g)} & {*self.listening()}]
        if not groups:
            self.race_to_create(crashes=fault != "none")
            return
        g = self.pick(groups)
        name, elders = self.directory.groups[g].name, [p for p in self.directory.members(g) if p in self.listening()]
        if who == "a process at a new site" and len(self.sites) < SITES_MAX:
            self.join_site()
            p = self.started[-1]
        else:
            p = elders[-1] if who == "a member" else self.start_at(self.pick([*self.sites]))
        for caller, kind in [("it", "leave")] * (p in elders) + calls:
            if (q := p if caller == "it" else self.pick(elders)) in self.listening():
                self.request(self.request_for(kind, q, g, name, p))
        if fault == "the elders wait":
            for q in [q for q in elders if q != p and q in self.processes]:
                self.processes[q].sees(None)
        elif fault == "it crashes":
            self.proceed(until=lambda: self.one_in(4))
            self.crash_processes([p])
        elif fault == "the elders crash":
            self.proceed(until=lambda: (g, p) in self.directory.unwelcomed)
            self.crash_processes([q for q in elders if q != p])
            sender = self.start_at(self.pick([*self.sites]))  # the newcomers get messages before the group ends
            for _ in range(3):
                self.request(self.request_for("multicast", sender, g, name, p))
                if not self.sites[sender.at].is_closing:
                    self.begin(sender.at)

    @move(crashes=st.booleans())
    def create_at_once(self, crashes: bool) -> None:
        """Processes create a group of the same name, or join it, and one of them may crash."""
        if len(self.directory.groups) < 3:
            self.race_to_create(crashes=crashes)

    def race_to_create(self, *, crashes: bool) -> None:
        name = next(name for name in "ghijklmnopqrstuvwxyz" if not self.directory.named(name))
        rivals = [self.start_at(self.pick([*self.sites])) for _ in range(2)]
        for p in rivals:
            self.request(self.request_for(self.pick(("join", "join", "create")), p, p, name, p))
        if crashes:
            self.proceed(until=lambda: rivals[0] in self.sites[rivals[0].at].machine.calling)
            self.crash_processes(rivals[:1])

    @move()
    def stall(self) -> None:
        """A process, most often an old member, waits for a state. Meanwhile it is told nothing."""
        oldest = [group.view.members[0] for group in self.directory.groups.values()]
        if processes := [p for p in oldest * 3 if p in self.processes] + [*self.processes]:
            self.processes[self.pick(processes)].sees(None)

    # -- Rules: faults --------------------------------------------------------------------------

    def victims(self, whom: str) -> list[Address]:
        """Choose the running processes that a fault strikes."""
        if whom == "the elders":
            self.proceed(until=lambda: any(site.unwelcomed for site in self.sites.values()))
        directory, busy = self.directory, [p for p, process in self.processes.items() if process.calls]
        if whom == "the elders" and directory.groups:
            g = self.pick(sorted(g for g, _ in directory.unwelcomed) or [*directory.groups])
            return [p for p in directory.members(g) if (g, p) not in directory.unwelcomed and p in self.processes]
        oldest = [group.view.members[0] for group in directory.groups.values()]
        processes = [p for p in {"a caller": busy, "the oldest": oldest}.get(whom, []) if p in self.processes]
        return [self.pick(processes or [*self.processes])] if self.processes else []

    @move(whom=st.sampled_from(("any", "a caller", "the oldest", "the elders")))
    def crash(self, whom: str) -> None:
        """Processes crash.  Spec: Groups!ProcessFails."""
        self.crash_processes(self.victims(whom))

    def crash_processes(self, processes: list[Address]) -> None:
        for p in [p for p in processes if p in self.processes]:
            del self.processes[p]
            self.carry_out(p.at, self.sites[p.at].machine.process_crashed(p))

    @move(whom=st.sampled_from(("any", "a caller", "the oldest", "the elders")))
    def crash_site(self, whom: str) -> None:
        """A site crashes. Its last multicasts may be lost, if no other has delivered them."""
        if len(self.sites) == 1:
            self.join_site()
        s = [*(p.at for p in self.victims(whom)), *self.sites][0]
        del self.sites[s]
        self.processes = {p: process for p, process in self.processes.items() if p.at != s}
        for m in [m for m in self.log[::-1] if m.id.sender == s]:
            if m.id in self.delivered or self.one_in(3):
                break
            self.log.remove(m)
        for site in self.sites.values():
            site.inbox = deque(m for m in site.inbox if m in self.log)

    @move()
    def start_site(self) -> None:
        """A site joins, with a process."""
        if len(self.sites) < SITES_MAX:
            self.join_site()

    def join_site(self) -> None:
        s = self.add_site()
        self.close()
        self.start_at(s)

    @move(speeds=SPEEDS, stop=STOPS)
    def change_speeds(self, speeds: bytes, stop: int) -> None:
        """What was slow may now be fast."""
        self.set_speeds(speeds, stop)

    @move()
    def give_invalid_input(self) -> None:
        """A site refuses wrong calls and packets, and ignores what no correct site multicasts."""
        s, stranger = self.pick([*self.sites]), Address.of_site(99)
        machine, everybody, outsider = self.sites[s].machine, frozenset(self.sites), stranger.process(1)
        for p in (outsider, s, *self.listening(s)[:1]):
            self.must_refuse(LocalProtocolError, machine.start, p)
        self.must_refuse(LocalProtocolError, machine.request, Flushing(process=outsider, ticket=1))
        self.must_refuse(LocalProtocolError, machine.process_crashed, outsider)
        foreign = messages.ProcessMessage(id=MessageId(outsider, 1), kind="cbcast", to=(), payload=as_message("m"))
        for content in (foreign, GroupChanges(changes=(FailProcess(process=outsider),))):
            packet = messages.Data(view=1, message=self.message(s, "cbcast", everybody, content))
            self.must_refuse(RemoteProtocolError, machine.check, packet)
        for g, group in self.directory.groups.items() if self.sites[s].is_informed else ():
            other = self.pick([site for site in (*self.view.members, stranger) if site != group.view.members[0].at])
            changes = (
                AddMember(group=g, process=outsider, with_state=False),
                JoinRefused(group=g, process=outsider, credentials="", reason=""),
                EnrolProcess(group=g, process=outsider, by=other.process(9999)),
                Configure(group=g, process=other.process(9999), key="a", value=""),
            )
            invalid: list[tuple[Address, messages.Content]] = [
                (other, GroupChanges(changes=changes)),
                (stranger, messages.KillGroup(group=g, process=outsider, credentials="")),
                ([*self.view.members, stranger][1], messages.DirectoryShown(groups=(), unwelcomed=(), beginning=99)),
            ]
            for p in [p for of, p in self.sites[s].unwelcomed if of == g]:
                is_alone = [q for q in group.view.members if q.at == p.at] == [p]
                invalid.append((p.at if is_alone else stranger, messages.Welcome(newcomers=((g, p),))))
            for sender, said in invalid:
                taken = machine.delivered(self.message(sender, "cbcast", everybody, said))
                is_ignored = not taken and not machine.agreed and machine.beginning != 99
                self.require(is_ignored, "what no correct site sends is ignored", sender, said)
            self.check_directory_at(s)
        if not self.has_flooded and self.one_in(8):
            self.flood(s)

    def flood(self, s: Address) -> None:
        """A process queues many multicasts, and crashes. Beyond a limit, only small ones are accepted."""
        self.has_flooded, is_large = True, self.one_in(2)
        p, machine = self.start_at(s), self.sites[s].machine
        payload = as_message("." * (2 * REQUESTS_BYTES_MIN // REQUESTS_MAX if is_large else 1))
        request = Multicasting(process=p, to=(p,), kind="cbcast", payload=payload, cached=())
        for _ in range(REQUESTS_MAX + (not is_large)):
            machine.request(request)
        if is_large:
            self.must_refuse(LocalProtocolError, machine.request, request)
        machine.request(Flushing(process=p, ticket=1))
        del self.processes[p]
        self.carry_out(s, machine.process_crashed(p))
