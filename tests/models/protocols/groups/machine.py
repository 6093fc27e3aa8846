"""Groups: processes join, leave, add others and kill, while processes and sites start and crash.

The system's model runs Groups on top of the real protocols, and few of its moves are steps of Groups. This machine runs
``GroupsMachine`` alone, and aims its faults at the joins that are in progress. In some runs the sites have
``IndexedGroups`` instead, and in some both, which must then answer each input and each query alike.

Spec: Groups.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator

from hypothesis import strategies as st
from hypothesis.stateful import initialize

from models.protocols.groups.epochs import Epochs
from models.protocols.groups.world import STATE, Process
from models.search.stepping import SPEEDS, STOPS, Step, move
from vsync import messages
from vsync.effects import GroupsEffect
from vsync.messages import (
    AddMember,
    Configure,
    EnrolProcess,
    FailProcess,
    GroupChange,
    GroupChanges,
    JoinRefused,
    LeaveGroup,
)
from vsync.protocols import groups
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, Request, sealed
from vsync.symbol_table import SymbolTable, as_message
from vsync.types import Address, MessageId, View

CALLS = ("join", "create", "leave", "add", "configure", "multicast", "flush", "kill")

#: The calls that the processes of a run keep making between the rules.
MIXES = {
    "usual": ("join", "join", "join", "leave", "add", "multicast"),
    "all": ("join", "join", "leave", "multicast", "multicast", *CALLS),
    "adding": ("join", "join", "add", "add", "add", "leave", "kill"),
    "churn": ("join", "join", "join", "leave"),
    "traffic": ("join", "join", "multicast", "multicast", "multicast", "configure"),
}

#: The calls that race for one process: its own, and those of the members.
RACES = (*["it: join", "a member: add"] * 3, "it: leave", "a member: leave", "a member: multicast", "a member: kill")
VICTIMS = st.sampled_from(("any", "a caller", "the oldest", "the elders"))

PROCESSES_MIN = 4
SITES_MAX = 5


class Text(SymbolTable):
    """A payload that takes few words in a report."""

    def __str__(self) -> str:
        return self.text


class GroupsSearch(Epochs):
    """The calls of processes, and the faults. The *elders* of a group are its members that have been welcomed."""

    protocols = ("Groups",)
    steps = 14
    runs, runs_in_verify, long_runs = 250, 82, 800
    hard_situations = (
        "a join is undone",
        "a joiner asks a further site",
        "a view of the sites changes no group",
        "the directory is lost",
        f"refused: {groups.HAS_FAILED}",
        f"refused: {groups.IS_NOT_REACHED}",
        f"refused: {groups.NAME_IN_USE}",
        f"refused: {groups.WRONG_CREDENTIALS}",
    )

    def __init__(self) -> None:
        super().__init__()
        self.names, self.mix, self.stride = "g", "usual", 1  # the stride is that of the numbers of processes

    @initialize(
        sites=st.integers(2, 4),
        joins=st.sampled_from((0, 4, 6)),
        classes=st.sampled_from(("plain", "plain", "indexed", "both")),
        names=st.sampled_from(("g", "gh")),
        mix=st.sampled_from([*MIXES]),
        stride=st.sampled_from((1, 3)),
        busy=st.sampled_from((8, 2)),
        older=st.booleans(),
        speeds=SPEEDS,
        stop=STOPS,
    )
    def bootstrap(
        self,
        sites: int,
        joins: int,
        speeds: bytes,
        stop: int,
        older: bool,
        classes: str,
        names: str,
        mix: str,
        stride: int,
        busy: int,
    ) -> None:
        """The first sites start, perhaps beside ``older`` nodes, and some processes join groups."""
        self.classes, self.names, self.mix, self.stride, self.busy = classes, names, mix, stride, busy
        self.set_speeds(speeds, stop)
        self.world.has_older_nodes = older
        self.world.view = View(id=1, members=tuple(self.add_site() for _ in range(sites)))
        self.attempt(lambda: self.set_up(joins))

    def set_up(self, joins: int) -> None:
        world = self.world
        for s, site in world.sites.items():
            site.machine.bootstrap(world.view)
            site.informed = {*world.sites}
            self.start_at(s)
        for number in range(joins):
            p = self.start_at(world.view.members[-number % len(world.sites)])
            name = self.names[number % len(self.names)]
            self.request(Joining(process=p, name=name, credentials="key", create=True, with_state=number != 2))
        self.settle()

    def next_process(self, s: Address) -> Address:
        return s.process(self.stride * len(self.world.started) + 1 if s.process(1) in self.world.started else 1)

    def start_at(self, s: Address | None = None) -> Address:
        world = self.world
        p = self.next_process(s or self.pick([*world.sites]))
        self.history.add("{} starts", p)
        world.processes[p] = world.started[p] = Process()
        world.sites[p.at].machine.start(p)
        self.look_up(p.at)
        return p

    # -- The steps of the sites and the processes -----------------------------------------------

    def enabled(self) -> Iterator[Step]:
        world, steps = self.world, self.steps_of_sites()
        if not self.is_calm and sum(bool(each.calls and not each.held) for each in world.processes.values()) < 3:
            steps.append((self.keep_calling,))
        if not steps:  # in the end the states come, but last, so that a needless wait for one is noticed
            steps += [(self.resume, p) for p, each in world.processes.items() if STATE in each.held]
        return iter(steps)

    def steps_of_sites(self) -> list[Step]:
        world = self.world
        steps: list[Step] = [(self.deliver, s) for s, site in world.sites.items() if site.inbox]
        steps += [(self.begin, s) for s, site in world.sites.items() if not site.is_closing and not site.is_idle]
        steps += [(self.stop, p) for p, each in world.processes.items() if each.is_killed and not each.is_waiting]
        if world.view.members != (*world.sites,) or any(site.is_closing for site in world.sites.values()):
            steps.append((self.close,))
        if not steps:
            self.guarantees.when_quiet()
        return steps

    def settle(self) -> None:
        """Let the sites do all that they can, without further calls or states."""
        for _ in range(self.rounds_max):
            if not (steps := self.steps_of_sites()):
                return
            method, *arguments = self.pick(steps)
            method(*arguments)

    def at_rest(self) -> None:
        self.guarantees.at_rest()
        if self.world.has_older_nodes and len(self.world.sites) > 1:  # a rolling upgrade ends with the oldest site
            self.remove_site(self.world.view.members[0])
            self.upgrade()
            self.calm_down()

    def keep_calling(self) -> None:
        if len(self.world.processes) < PROCESSES_MIN:
            self.start_at()
        self.make_call(self.pick(MIXES[self.mix]))

    def resume(self, p: Address) -> None:
        self.history.add("{} gets the state that it has waited for", p)
        self.release(p, STATE)
        self.world.sites[p.at].is_idle = False

    def stop(self, p: Address) -> None:
        """A process is told that it is killed. It may have made a call before, which must not begin."""
        site = self.world.sites[p.at]
        if not site.is_closing and self.one_in(2):
            self.history.add("{} calls flush before it learns that it is killed", p)
            self.carry_out(p.at, site.machine.request(Flushing(process=p, ticket=0)))
            self.begin(p.at)
        self.end_process(p, "stops, as it is killed", site.machine.stopped)

    def end_process(self, p: Address, how: str, tell_site: Callable[[Address], list[GroupsEffect]]) -> None:
        self.history.add("{} {}", p, how)
        del self.world.processes[p]
        self.carry_out(p.at, tell_site(p))
        self.look_up(p.at)
        if rules := self.step_rules.get(p.at):
            rules.process_stops(p)

    def make_call(self, kind: str) -> None:
        """A process makes a call: most often one for which that makes sense."""
        world = self.world
        if not (listening := world.listening()):
            return
        if not world.created:
            kind = "create" if kind == "create" else "join"
        g = self.pick([*world.groups, *world.created[-1:]] or [*listening])
        members = [p for p in listening if p in world.members(g)]
        apt = [p for p in listening if p not in members] if kind in ("join", "create") else members
        p = self.pick([p for p in apt if not listening[p].calls] * 8 + [*listening])
        departed = sorted(world.sites[p.at].departed)
        others = [[*world.processes], [*world.started][-1:], departed or [*world.started][-6:]]
        other = self.pick(self.pick(others)) if kind in ("add", "multicast") else p
        self.request(self.request_for(kind, p, g, self.pick(self.names), other))

    def request(self, request: Request) -> None:
        p = request.process
        self.history.add("{} calls {}", p, request.change if isinstance(request, Changing) else request)
        self.world.processes[p].calls.append((next(self.numbers), request))
        self.carry_out(p.at, self.world.sites[p.at].machine.request(request))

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
                to = tuple(dict.fromkeys(pick([(g,), (g, other), (other,), (other,), (g, *self.world.created[-2:])])))
                cached = pick(((), ((g, self.world.view_of(g).id),), ((g, 1),)))
                kinds: tuple[messages.Primitive, ...] = ("cbcast", "abcast", "uniform", "gbcast")
                payload = Text(as_message(f"m{number}").fields)
                return Multicasting(process=p, to=to, kind=pick(kinds), payload=payload, cached=cached)
            case "flush":
                return Flushing(process=p, ticket=number)
            case _:
                return Killing(process=p, group=g, credentials=pick(("key", "other")))

    # -- Rules: calls ---------------------------------------------------------------------------

    @move(kind=st.sampled_from(CALLS), times=st.integers(1, 6))
    def call(self, kind: str, times: int) -> None:
        """Processes make calls of one kind at once."""
        for _ in range(times):
            self.make_call(kind)

    @move(
        calls=st.lists(st.sampled_from(RACES), min_size=2, max_size=5),
        who=st.sampled_from(("a new process", "any process", "a member", "a process at a new site")),
        fault=st.sampled_from(("none", "it crashes", "the elders crash", "the elders wait", "the oldest waits")),
    )
    def race(self, calls: list[str], who: str, fault: str) -> None:
        """Several calls about one process and one group are made at once, and a fault may strike among them."""
        world = self.world
        if who == "a process at a new site":
            self.join_site()
        if not (groups := [g for g in world.groups if world.listening().keys() & world.members(g)]):
            self.race_to_create(crashes=fault != "none")
            return
        g = self.pick(groups)
        name, elders = world.groups[g].name, [p for p in world.members(g) if p in world.listening()]
        known = {"a member": elders[-1:], "any process": [*world.listening()]}.get(who)
        p = self.pick(known) if known else self.start_at(None if who == "a new process" else [*world.sites][-1])
        for call in ["it: leave"] * (p in elders) + calls:
            caller, kind = call.split(": ")
            self.request(self.request_for(kind, p if caller == "it" else self.pick(elders), g, name, p))
        if fault in ("the elders wait", "the oldest waits"):
            self.stall_processes([q for q in elders if q != p][: 1 if fault == "the oldest waits" else None])
            self.settle()
        elif fault == "it crashes":
            self.proceed(until=lambda: self.one_in(4))
            self.crash_processes([p])
        elif fault == "the elders crash":
            self.proceed(until=lambda: g in world.started[p].held)
            self.crash_processes([q for q in elders if q != p])
            sender = self.start_at()  # the newcomers get messages before the group ends
            for _ in range(3):
                self.request(self.request_for("multicast", sender, g, name, p))
                if not world.sites[sender.at].is_closing:
                    self.begin(sender.at)

    @move()
    def mingle(self) -> None:
        """The members of each group join the next one at once, so that they are elders and newcomers together."""
        groups = [*self.world.groups.values()]
        for group, other in zip(groups, groups[1:] + groups[:1], strict=True):
            for p in [p for p in group.view.members if p in self.world.listening() and p not in other.view.members]:
                self.request(self.request_for("join", p, other.address, other.name, p))

    @move(crashes=st.booleans())
    def create_at_once(self, crashes: bool) -> None:
        """Processes create a group of the same name, or join it, and one of them may crash."""
        if len(self.world.groups) < 3:
            self.race_to_create(crashes=crashes)

    def race_to_create(self, *, crashes: bool) -> None:
        name = min({*"ghijklmnopqrstuvwxyz"} - {group.name for group in self.world.groups.values()})
        rivals = [self.start_at() for _ in range(2)]
        for p in rivals:
            self.request(self.request_for(self.pick(("join", "join", "create")), p, p, name, p))
        if crashes:
            self.proceed(until=lambda: self.world.started[rivals[0]].begun)
            self.crash_processes(rivals[:1])

    @move(whom=VICTIMS)
    def stall(self, whom: str) -> None:
        """Processes wait for the state of some other group. Meanwhile they are told nothing."""
        self.stall_processes(self.victims(whom))

    def stall_processes(self, processes: list[Address]) -> None:
        for p in [p for p in processes if p in self.world.listening()]:
            self.history.add("{} waits for a state", p)
            self.hold(p, STATE)

    @move(settles=st.booleans())
    def give_states(self, settles: bool) -> None:
        """The processes that wait for a state get it, perhaps when all else is done."""
        if settles:
            self.settle()
        for p in [p for p, process in self.world.processes.items() if STATE in process.held]:
            self.resume(p)

    @move(speeds=SPEEDS, stop=STOPS)
    def change_speeds(self, speeds: bytes, stop: int) -> None:
        """What was slow may now be fast."""
        self.set_speeds(speeds, stop)

    # -- Rules: faults --------------------------------------------------------------------------

    def victims(self, whom: str) -> list[Address]:
        """Choose the running processes that a fault strikes. It strikes the elders when they have a newcomer."""
        world, processes = self.world, self.world.processes

        def awaited() -> list[Address]:
            return [g for process in processes.values() for g in process.held if isinstance(g, Address)]

        if whom == "the elders":
            self.proceed(until=awaited)
            g = self.pick(awaited() or [*world.groups, None])
            return [p for p in world.members(g) if p in processes and g not in processes[p].held]
        oldest = [group.view.members[0] for group in world.groups.values()]
        aimed = {"a caller": [p for p in processes if processes[p].calls], "the oldest": oldest}.get(whom, [])
        return [self.pick([p for p in aimed if p in processes] or [*processes])] if processes else []

    @move(whom=VICTIMS)
    def crash(self, whom: str) -> None:
        """Processes crash.  Spec: Groups!ProcessFails."""
        self.crash_processes(self.victims(whom))

    def crash_processes(self, processes: list[Address]) -> None:
        for p in [p for p in processes if p in self.world.processes]:
            self.end_process(p, "crashes", self.world.sites[p.at].machine.process_crashed)

    @move(whom=VICTIMS)
    def crash_site(self, whom: str) -> None:
        """A site crashes. Its last multicasts may be lost, if no other has delivered them.  Spec: Groups!Lose."""
        world = self.world
        if len(world.sites) == 1:
            self.join_site()
        s = [*(p.at for p in self.victims(whom)), *world.sites][0]
        self.remove_site(s)

    def remove_site(self, s: Address) -> None:
        world = self.world
        self.history.add("site {} crashes", s)
        del world.sites[s]
        world.processes = {p: process for p, process in world.processes.items() if p.at != s}
        for m in [m for m in self.log[::-1] if m.id.sender == s]:
            if m.id in self.delivered or self.one_in(3):
                break
            self.history.add("its {} is lost", m.payload)
            self.log.remove(m)
        for site in world.sites.values():
            site.inbox = deque(m for m in site.inbox if m in self.log)

    @move(upgrade=st.booleans())
    def start_site(self, upgrade: bool) -> None:
        """A site joins amid calls. Then the last older node may go, which cannot read who has departed."""
        self.join_site()
        for _ in range(3):
            self.make_call(self.pick(("multicast", "multicast", "add", "join")))
        if upgrade and self.world.has_older_nodes:
            self.settle()
            self.upgrade()

    def upgrade(self) -> None:
        self.history.add("the last older node goes")
        self.world.has_older_nodes = False
        for site in self.world.sites.values():
            site.is_idle = False
            for machine in site.classes:
                machine.has_older_peers = False

    def join_site(self) -> None:
        if len(self.world.sites) < SITES_MAX:
            s = self.add_site()
            self.close()
            self.start_at(s)

    @move()
    def answer_late(self) -> None:
        """A site answers requests to join that have had their answer. The specification allows that."""
        world = self.world
        for g in [g for g in world.groups if world.members(g)[0].at in world.sites]:
            s, added = world.members(g)[0].at, AddMember(group=g, process=self.pick(world.members(g)), with_state=True)
            joiners = [p for p, process in world.processes.items() if g in process.asked]
            changes: list[GroupChange] = [JoinRefused(group=g, process=p, credentials="x", reason="") for p in joiners]
            late = GroupChanges(changes=(added, *changes))
            self.history.add("{} sends {}, too late", s, late)
            self.log.append(self.message(s, "gbcast", frozenset(world.sites), late))
            world.sites[s].is_closing = True

    # -- Rules: invalid inputs ------------------------------------------------------------------

    @move()
    def give_invalid_input(self) -> None:
        """A site is given wrong calls and packets, and what no correct site multicasts."""
        world, stranger = self.world, Address.of_site(99)
        s, everybody, outsider = self.pick([*world.sites]), frozenset(world.sites), stranger.process(1)
        rules, machine = self.step_rules.get(s), world.sites[s].machine
        if rules:
            foreign = messages.ProcessMessage(id=MessageId(outsider, 1), kind="cbcast", to=(), payload=as_message("m"))
            forged = (foreign, GroupChanges(changes=(FailProcess(process=outsider),)))
            rules.refuses_invalid_input(outsider, [self.message(s, "cbcast", everybody, each) for each in forged])
        for g in world.groups if world.sites[s].informed else ():
            for sender, content in self.forgeries(g, stranger):
                m = self.message(sender, "cbcast", everybody, content)
                is_ignored = not [*machine.delivered(m), *machine.epoch_over()] and machine.directory == world.groups
                sentence = "{} acts on {} from {}, which may not send that"
                self.demand("GenuineInv", is_ignored and machine.beginning != 99, sentence, s, content, sender)
        if rules and self.one_in(8):
            p = self.start_at(s)
            rules.limits_queue(p, is_large=self.one_in(2))
            self.crash_processes([p])

    def forgeries(self, g: Address, stranger: Address) -> Iterator[tuple[Address, messages.Content]]:
        """Sites, each with something about a group that it may not say.  Spec: Groups!Genuine, Groups!GenuineChange."""
        world, members = self.world, self.world.members(g)
        other = next(s for s in (*world.view.members, stranger) if s != members[0].at)
        joiner, nobody = other.process(9998), other.process(9999)
        changes: list[GroupChange] = [
            AddMember(group=g, process=joiner),
            EnrolProcess(group=g, process=joiner, by=nobody),
            Configure(group=g, process=nobody, key="a", value=""),
        ]
        for p, process in world.listening().items():
            if isinstance(call := process.begun, Joining):
                changes.append(JoinRefused(group=g, process=p, credentials=sealed(call.credentials, g), reason=""))
            if g in process.held:
                is_alone = [q for q in members if q.at == p.at] == [p]
                yield p.at if is_alone else stranger, messages.Welcome(newcomers=((g, p),))
        yield other, GroupChanges(changes=(*changes,))
        yield other, messages.KillGroup(group=g, process=nobody, credentials="")
        yield [*world.view.members, stranger][1], messages.DirectoryShown(groups=(), unwelcomed=(), beginning=99)
