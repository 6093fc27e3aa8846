"""Steps of `SessionWrites`, of the marks of `GracePeriod`, and of the fencing tokens of `Watermarks`."""

import asyncio
import functools
from itertools import product
from random import Random
from types import SimpleNamespace

import pytest

from support.scripted_member import Request
from support.tool_inputs.machines import PROCESSES
from vsync import tools
from vsync.testing import simulate
from vsync.tools.locking import fencing, grace_period
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.locking.lowering import Lowering
from vsync.tools.members import results, session_calls
from vsync.tools.members.presence import name_of
from vsync.tools.rpc.envelopes import raw
from vsync.tools.rpc.refusal_codes import Code
from vsync.tools.rpc.replies import ALL, EntryFailed, codes_of

PENDING, UNKNOWN, REFUSED, WITHDRAWN = 0, -1, -2, -3
WINDOW = 3
"""As in `TraceTools`."""


def at_a_node(steps):
    """Run an asynchronous generator of steps at a simulated node, with limits that a few steps reach."""

    @functools.wraps(steps)
    def run(random: Random) -> list:
        async def main(node) -> None:
            taken.extend([step async for step in steps(random, node)])

        taken = []
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(results, "WINDOW", WINDOW)
            patch.setattr(session_calls, "WINDOW", WINDOW)
            patch.setattr(fencing, "TOKENS_AT_ONCE", 4)
            simulate(main, nodes=1)
        return taken

    return run


# -- Writes in a session ------------------------------------------------------------------------


def _writes(**variables) -> dict:
    return {"outcomes": [], "attempts": [], "answers": [], "applied": {"results": []}} | variables


@at_a_node
async def holders_of_sessions(random: Random, node):
    """A holder numbers its writes, and sends those that fit its window."""
    for _ in range(8):
        window, outcomes = session_calls._Window(), []
        for _ in range(12):
            before = _writes(outcomes=[*outcomes])
            waiting = [n for n, outcome in enumerate(outcomes, 1) if outcome == PENDING]
            if waiting and random.random() < 0.4:
                n = random.choice(waiting)
                window.end(n)
                outcomes[n - 1] = UNKNOWN
                continue
            n = window.begin()
            outcomes.append(PENDING)
            called = _writes(outcomes=[*outcomes])
            yield "SessionWrites!Call", {"n": n}, before, called
            try:
                await asyncio.wait_for(window.wait_for_turn(n), 0.001)
                attempts = [{"number": n, "floor": window.floor, "withdraws": False}]
            except TimeoutError:
                attempts = []
            window.note_sent(n)
            yield "SessionWrites!Send", {"n": n}, called, called | {"attempts": attempts}


class _Session:
    """Sends the requests of a session to a real member. Its item is the counter of the specification."""

    def __init__(self, node) -> None:
        self.service, self.name = tools.Service(node, "s"), ""
        self.writes = writes = []

        class Counter:
            def update(self, number: int) -> int:
                writes.append(number)
                return len(writes)

            read, checkpoint, restore = update, lambda self: [], lambda self, chunks: None

        tools.Replicated(self.service, "counter", Counter)
        self.memory = self.service._member.share(results.ResultMemory)

    def state(self) -> dict:
        data = self.memory.data
        outcomes = data.outcomes.get(self.name, {}).items()
        kept = [[n, WITHDRAWN if each.error else results.decoder_of(int)(each.result)] for n, each in outcomes]
        known = {"isOpen": self.name in data.floors, "floor": data.floors.get(self.name, 0), "results": kept}
        return _writes(applied={"writes": [*self.writes], **known})

    async def ask(self, entry: str, body):
        """Return the reply, or the code of the error."""
        member = self.service._member
        try:
            replies = await member.caller.ask(member.watch, entry, body, "abcast", ALL)
        except EntryFailed as error:
            (code,) = codes_of(error.replies).values()
            return await self.ask(entry, body) if code is Code.RESULTS_UNCONFIRMED else code
        return replies[0].body if replies else None

    async def write(self, number: int, floor: int, withdraws: bool):
        before = self.state() | {"attempts": [{"number": number, "floor": floor, "withdraws": withdraws}]}
        entry = results.NO_ENTRY if withdraws else "update counter"
        answer = await self.ask(results.WRITE, results.Write(self.name, number, floor, entry, raw(number)))
        if answer is Code.OUT_OF_ORDER:
            return "SessionWrites!TurnAway", {}, before, self.state()
        result = {Code.FORGOTTEN: REFUSED, Code.WITHDRAWN: WITHDRAWN}.get(answer, answer)
        return "SessionWrites!Deliver", {}, before, self.state() | {"answers": [{"number": number, "result": result}]}

    async def step(self, kind: str, floor: int, random: Random):
        before, arguments = self.state(), {}
        match kind:
            case "write":
                return await self.write(floor + random.randrange(WINDOW), floor, random.random() < 0.2)
            case "open":
                await self.ask(results.OPEN, results.Open(self.name, floor))
                action, arguments = "TraceTools!OpenSession", {"floor": floor}
            case "check":
                answer = await self.ask(results.CHECK, self.name)
                action, arguments = "TraceTools!CheckSession", {"does": answer is True}
            case "forget":
                await self.ask(results.FORGET, self.name)
                action = "SessionWrites!Forget"
            case "era":
                self.memory.data.begin_era(1)
                action = "SessionWrites!BeginEra"
            case "join":
                saved = self.memory.save()
                self.memory.clear()
                self.memory.load(saved)
                action = "TraceTools!Transfer"
        return action, arguments, before, self.state()


@at_a_node
async def members_of_sessions(random: Random, node):
    """Attempts come twice, late, out of order, and after their session has ended."""
    session = _Session(node)
    async with session.service:
        for number, end in enumerate(["forget", "era"] * 3):
            session.name = f"{name_of(session.service._member.process)}~{number}~1000"
            session.writes.clear()
            kinds = random.choices(["write", "open", "check", "join"], [14, 1, 1, 2], k=18)
            for position, kind in enumerate(["open", *kinds, end, "write", "check"]):
                floor = max(1, position // 4 + random.choice([-1, 0, 1, 1]))
                yield await session.step(kind, floor, random)


# -- Watermarks ---------------------------------------------------------------------------------


class _Process:
    """Has one watermark, and a clock that stands still. Its lease ends while it raises, until it confirms it."""

    line, era = SimpleNamespace(version=2), 0

    def __init__(self, value: int) -> None:
        self.value, self.is_leased = value, True

    async def raise_watermark(self, name: str, value: int):
        self.is_leased &= value == 0
        self.value = max(self.value, value)
        return SimpleNamespace(value=self.value, clock=0)

    async def confirm(self) -> None:
        self.is_leased = True


@at_a_node
async def tokens(random: Random, node):
    """A service starts several times. Joiners take over, and its users get one token after the other."""
    process, issued = _Process(0), 0
    attachment = SimpleNamespace(caller=SimpleNamespace(process=process))

    def state(next: int, value: int, wanted: int, limit: int) -> dict:
        service = {"next": next, "wanted": wanted, "limit": limit, "confirmed": [1] if wanted else []}
        return {"leased": process.is_leased, "value": value, "issued": issued, "service": service}

    for _ in range(5):
        machine, handle, limit = SemaphoresMachine(), fencing.Fencing(), 0
        before = state(0, process.value, 0, 0)
        machine.tokens = await fencing.last_token_of_earlier_starts(process)
        yield "Watermarks!Begin", {}, before, state(machine.tokens + 1, process.value, 0, 0)
        for number in range(random.randint(1, 12)):
            next, value, process.is_leased = machine.tokens + 1, process.value, False
            if random.random() < 0.4:
                saved, machine = machine.save(), SemaphoresMachine()
                machine.load(saved)
            ((claim, _),) = machine.p(str(number), Claim(PROCESSES[0], number, number, 1, True))
            assert await handle.is_usable(attachment, claim.token)
            if process.value != value:
                before, after = state(next, value, limit, limit), state(next, process.value, process.value, limit)
                yield "Watermarks!Raise", {"block": process.value - next + 1}, before, after
                limit = process.value
            before = state(next, process.value, limit, limit)
            issued = claim.token
            yield "Watermarks!Issue", {}, before, state(machine.tokens + 1, process.value, limit, limit)
            if number:
                machine.v(str(number), claim.process, number)


def _mark(value: int) -> dict:
    generation, milliseconds = divmod(value, grace_period.GENERATION)
    return {"generation": generation, "ticks": milliseconds // 1000}


def _grace(mark: int, planned: int = 0, **variables) -> dict:
    service = {"mark": _mark(mark), "planned": _mark(planned), "phase": "open", "wait": 0, "holder": 0}
    return service | dict.fromkeys(("covered", "confirmed", "trust"), (0, 0, 0)) | variables


def _of(p: int, value: int) -> list[int]:
    return [value if each == p else 0 for each in (1, 2, 3)]


@at_a_node
async def grace_periods(random: Random, node):
    """All small marks and timeouts. A tick is a second, and a worker is named by its timeout."""
    for generation, seconds in product((0, 1), range(4)):
        mark = generation * grace_period.GENERATION + 1000 * seconds
        process = _Process(mark)
        begun = await grace_period.begin(process, "s")
        after = _grace(process.value, phase="grace" if begun else "open", wait=int(grace_period.seconds_of(begun)))
        yield "GracePeriod!Start", {}, _grace(mark, phase="down"), after
        for p in (1, 2, 3):
            process = _Process(mark)
            covered = await grace_period.cover(process, "s", p)
            own = _of(p, _mark(covered)["generation"])
            yield "GracePeriod!Cover", {"p": p}, _grace(mark), _grace(process.value, covered=own)
            for later in (process.value, process.value + grace_period.GENERATION):
                before = _grace(later, confirmed=own)
                after = before | {"trust": _of(p, int(grace_period.seconds_of(covered)))}
                yield "GracePeriod!Trust", {"p": p, "does": grace_period.is_current(covered, later)}, before, after
        for holder in range(seconds):
            for step in _lowering(node, mark, holder):
                yield step


def _lowering(node, mark: int, holder: int):
    machine = SemaphoresMachine()
    for p in range(1, holder + 1):  # the longest timeout counts
        machine.claim(str(p), Claim(PROCESSES[0], -p, p, 1, True, session=f"s~1~{p}"))
    lowering = Lowering(tools.Service(node, "s")._member, machine)
    lowering._upgraded = SimpleNamespace(are_all=lambda upgrade: True)
    claims = []

    def state() -> dict:
        phase = "grace" if machine.grace_mark else "lowering" if lowering.planned else "open"
        return _grace(mark, lowering.planned, phase=phase, holder=holder)

    def confirmations():
        claims.append(Request())
        lowering.hold_back(claims[-1], 7)
        for claim in [each for each in claims if each.is_deferred or each is claims[-1]]:
            yield "GracePeriod!MayConfirm", {"does": claim.answers == [7] or not claim.is_deferred}, state(), state()

    machine.grace_mark = mark
    yield "GracePeriod!Lower", {}, state(), _grace(lowering.mark_after(mark), phase="lowered", holder=holder)
    for machine.grace_mark, proposed in ((mark, mark), (0, mark), (0, mark + grace_period.GENERATION)):
        before = state()
        lowering._begin(Request(proposed))
        yield "GracePeriod!BeginLowering", {}, before, state()
        yield from confirmations()
    for spread, left in ((mark, lowering.planned), (lowering.planned, 0)):  # the first is of an earlier lowering
        before = state() | {"planned": _mark(left)}
        lowering._end(Request(spread))
        yield "GracePeriod!EndLowering", {}, before, state()
        yield from confirmations()
