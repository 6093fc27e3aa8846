"""What the reference models of all tools share."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools

import vsync
from vsync import tools

from .history import NEVER, SESSION_SECONDS, Span, Work

# The kinds of calls. docs/concepts/consistency.md has their promises.
WRITE = "write"  # takes effect at one instant before it returns
SEND = "send"  # a write that does not wait
READ = "read"  # is linearizable
PLAIN = "plain read"  # may show a write in progress, which a later read elsewhere misses
STEPS = "steps"  # makes several calls
STANDING = "standing"  # goes on until the end of the run

BUSY_SECONDS = 0.15  # from `Tool.get_busy` to the fault
ARRIVAL_SECONDS = 0.18  # without a fault, a request is in line by then
SECONDS = [0.02, 0.7, 2.5]  # how long a lock or a leadership is held
GAP = "earlier multicasts may be lost"
BOTH = (False, True)


async def _through_gather(entering):
    return (await asyncio.gather(entering))[0]


async def _through_wait(entering):
    task = asyncio.create_task(entering)
    try:
        await asyncio.wait([task], timeout=3600)
    finally:
        task.cancel()
        await asyncio.wait([task])
    return task.result()


ENTRANCES = {None: lambda entering: entering, "gather": _through_gather, "wait": _through_wait}


def rule(kind=STEPS, /, *, weight=1, **choices):
    """Declare something that a program can do with a tool, and the values of its arguments. The first is the default.

    The method gets its `Call`, the program's handle of the tool, and the arguments. Hypothesis chooses among the rules
    of a tool by their weights. With 0, only the model itself uses the rule.
    """

    def declare(method):
        method.kind, method.weight, method.choices = kind, weight, choices
        return method

    return declare


class Mistake(Exception):
    """What the application raises on purpose."""


class Tool:
    """The rules and the reference model of one tool, in one service, for one run.

    Two rules are special. Each member makes ``look`` after each fault. At rest, the youngest makes ``probe``, which
    uses the tool so that whatever was left over would show.
    """

    name: str
    weight = 1  # for the choice of the tools of a run
    is_repeated = True  # whether a session repeats its calls
    has_service = True  # else neither an outage nor a filter concerns it

    def __init__(self, history, design, service):
        self.history, self.design, self.service = history, design, service

    @classmethod
    def rules(cls):
        return {name: getattr(cls, name) for name in dir(cls) if hasattr(getattr(cls, name), "choices")}

    def attach(self, life, client):
        """Add the tool to a `Service` or a `Client`, and return its handle."""
        return client

    def greet(self, life):
        """A program has begun to run."""

    def get_busy(self, lives):
        """A fault is near. Begin what it would hurt most. There is one of these programs at each node."""

    def follow(self, call):
        """A call has ended."""

    def check(self):
        """Assert the tool's promises of the whole run, which is at rest."""

    def relies_on_the_state(self, call):
        """Whether the caller has yet to be told, if the service has lost its state."""
        return call.kind == WRITE and call.has_returned and call.life.session and call.life.is_running

    def allows(self, call, error):
        """Whether the manual lets a call end with this error. Each needs its cause."""
        life = call.life
        if isinstance(error, tools.EntryFailed):
            return is_refusal(error) and self.was_closed(life, call)
        if life.killed < call.ended or (life.ended < call.ended and isinstance(error, vsync.Excluded)):
            return True
        if life.session and self.is_repeated:
            return isinstance(error, tools.LockLost) and life.may_lose_session(call)
        return self.allows_without_a_session(call, error)

    def allows_without_a_session(self, call, error):
        if self.tells_of_an_exclusion(call, error):
            return True
        if isinstance(error, tools.Unanswered):
            return self.has_outage(call)
        return isinstance(error, vsync.Excluded) and call.life.is_hit(call)

    def tells_of_an_exclusion(self, call, error):
        """Outside a session, the first request after an exclusion may raise, however much later it is made."""
        isolations = call.life.isolations(Span(began=call.life.created, ended=call.ended))
        if not (isolations and GAP in str(error)):
            return False
        told = [each for each in self.history.calls if each.life is call.life and GAP in str(each.error)]
        return not any(isolations[-1].ended < each.began and each.ended < call.began for each in told)

    def has_outage(self, span):
        """Whether its own service has had no members at some time."""
        return self.has_service and self.history.has_outage(span, self.service) and not self.witnesses(span)

    def was_closed(self, life, span):
        """Whether the service may have refused a program. Until a member has rejoined, it is a client."""
        if not self.has_service:
            return False
        closures = [each for each in self.history.closures if each.service == self.service and each.overlaps(span)]
        return any(each.to == "all" or not self.is_member(life) or life.is_hit(span) for each in closures)

    def calls(self, *names):
        return [call for call in self.history.calls if call.tool == self.name and (call.name in names or not names)]

    def work(self, call=None):
        return [each for each in self.history.work if each.call.tool == self.name and call in (None, each.call)]

    def is_member(self, life):
        return life.serves == self.service

    def witnesses(self, span):
        """The members that have served throughout a span of time, unharmed."""
        members = [life for life in self.history.lives if self.is_member(life) and not life.is_hit(span)]
        return [life for life in members if life.began < span.began and span.ended <= min(life.stopped, life.ended)]

    def until_settled(self, span):
        """Extend a span until all that was sent in it has arrived."""
        return Span(began=span.began, ended=self.history.deadline(span.ended, 0.3))

    def is_sure(self, call):
        """Whether a call that does not wait has to take effect."""
        span = self.until_settled(call)
        may_be_lost = call.life.is_hit(span) or self.has_outage(span) or self.was_closed(call.life, span)
        return call.has_returned and not may_be_lost

    @contextlib.asynccontextmanager
    async def entered(self, call, block):
        """Run a block. If the program has a way to that, a task enters it which ends at once."""
        async with contextlib.AsyncExitStack() as stack:
            entering = stack.enter_async_context(block)
            yield await ENTRANCES[call.life.program.entrance](entering)

    @contextlib.contextmanager
    def working(self, life, call, subject=None, token=0):
        work = Work(began=self.history.now(), life=life, call=call, subject=subject, token=token)
        self.history.work.append(work)
        try:
            yield work
        except BaseException as error:
            work.error = error
            raise
        finally:
            work.ended = self.history.now()


class Linearizable(Tool):
    """A tool that behaves like a single copy. Its reference model is that copy: an ``initial`` state, and ``step``."""

    initial: object

    def step(self, state, call):
        """Return the next state, which is immutable, and the result of the call."""
        raise NotImplementedError

    def meanwhile(self, state, call):
        """The states into which this one may have turned by itself when a call takes effect."""
        return [state]

    def may_take_effect(self, call):
        """Whether a call that has raised, or was given up, has an unknown outcome."""
        return call.kind not in (READ, PLAIN) and not isinstance(call.error, tools.EntryFailed)

    def follow(self, call):
        """A replica lags for only a moment, so look at once."""
        if self.design.looks and call.has_returned and call.kind != PLAIN:
            for life in self.history.members(self.service):
                life.begin(self, "look")

    def check(self):
        """Search for an order of the calls in which the copy gives their results (Wing and Gong 1993)."""
        calls = [c for c in self.calls() if c.kind != STANDING and (c.has_returned or self.may_take_effect(c))]
        earlier = {b: {a for a in calls if a.id < b.id and self._precedes(a, b)} for b in calls}
        optional = {c for c in calls if not (self._has_waited(c) or self.is_sure(c))}
        dead_ends = []

        @functools.cache
        def can_finish(state, left):
            ready = [call for call in calls if call in left and earlier[call].isdisjoint(left)]
            moves = []
            for call in ready:
                for before in self.meanwhile(state, call):
                    after, result = self.step(before, call)
                    if call.error or result == call.result:
                        if call.kind in (READ, PLAIN) and after == state:  # nothing is gained by putting it off
                            return can_finish(state, left - {call})
                        moves.append((after, call))
            moves += [(state, call) for call in ready if call in optional]
            if not moves:
                dead_ends.append((len(left), state, ready))
            return not left or any(can_finish(after, left - {call}) for after, call in moves)

        if not can_finish(self.initial, frozenset(calls)):
            _, state, (call, *_) = min(dead_ends, key=lambda each: each[0])
            expected = self.step(self.meanwhile(state, call)[0], call)[1]
            raise AssertionError(f"no order explains that {call} returns {call.result}; the best gives {expected}")

    def _has_waited(self, call):
        """An open session waits for a write of the kind SEND, but only logs its refusal."""
        life = call.life
        is_in_session = life.session and call.ended < life.ended
        return call.has_returned and (call.kind != SEND or (is_in_session and not self.was_closed(life, call)))

    def _precedes(self, a, b):
        """Whether a call has to take effect before a later one, if at all."""
        is_same = a.life is b.life
        if is_same and a.life.session and a.kind == b.kind == WRITE and a.has_returned:
            return True
        if a.kind == PLAIN and b.kind in (READ, PLAIN) and not (is_same and self.is_member(a.life)):
            return self.until_settled(a).ended < b.began
        if self._has_waited(a) or (is_same and self.is_sure(a)):
            return a.ended < b.began
        return a.ended < NEVER and self.history.deadline(a.ended, 1) < b.began


@contextlib.contextmanager
def raising(kind):
    """Unlike `pytest.raises`, this fails with an `AssertionError`, as all checks of the model do."""
    with contextlib.suppress(kind):
        yield
        raise AssertionError(f"{kind.__name__} is not raised")


def member_or_client(call):
    """Return the member that makes a probe in half the runs, and else a client."""
    return call.life if call.id % 2 else call.life.system.programs[4].life


def begin_one_of(tool, probe, *rules):
    """At rest, each result is known exactly. The runs take turns with the rules that need this."""
    member_or_client(probe).begin(tool, rules[probe.id // 2 % len(rules)])


def may_lose_lease(tool, call, error):
    """Whether a lock without a session may end, or be refused, with this error."""
    if tool.has_outage(call) and isinstance(error, tools.LockLost | tools.Unanswered):
        return True
    return (isinstance(error, vsync.Excluded) and call.life.is_hit(call)) or tool.tells_of_an_exclusion(call, error)


def check_own_sessions(holds):
    """A job, or the leadership in a service, always has a session. So a brief fault does not take it from a client."""
    for hold in holds:
        call, life = hold.call, hold.life
        if hold.error and isinstance(call.error, tools.LockLost) and not life.serves:
            assert life.ended < call.ended or life.may_lose_session(call), f"{hold} is cut off"


def is_refusal(error):
    return "a filter " in str(error) or "is not trusted with" in str(error)


def check_one_order(sequences):
    """Nobody has seen anything twice, and any two have seen what they share in the same order."""
    for who, seen in sequences.items():
        assert len(set(seen)) == len(seen), f"{who} has seen something twice: {seen}"
        for other, theirs in sequences.items():
            shared = [each for each in seen if each in theirs]
            assert shared == [each for each in theirs if each in seen], f"{who} has seen {seen}, and {other} {theirs}"


def check_holders(holds, permits=1):
    """There are never too many holders, and their fencing tokens grow. A frozen holder cannot be stopped in time."""
    for index, hold in enumerate(holds):
        if hold.life.is_frozen(Span(began=hold.call.began, ended=hold.began)):
            continue  # it may learn of its grant when that is already lost
        others = [each for each in holds[:index] if each.ended > hold.began and not each.life.is_frozen(each)]
        assert len(others) < permits, f"{hold} begins beside {others}"
        for each in holds[:index]:
            if permits == 1 or each.began < hold.call.began:
                assert each.token < hold.token, f"{hold} has the token {hold.token}, after {each.token}"


def check_first_come_first_served(tool, holds, has_session):
    """A waiter's place in line lasts as long as its session. Without one, it ends with an exclusion."""
    for first, second in itertools.combinations(holds, 2):
        waiting = Span(began=second.call.began - SESSION_SECONDS, ended=second.began)
        may_lose_place = second.life.is_hit(second.call) and not has_session(second.call)
        may_lose_line = tool.has_service and tool.history.has_outage(waiting, tool.service)
        if not (may_lose_place or may_lose_line):
            arrived = tool.history.deadline(second.call.began, ARRIVAL_SECONDS)
            assert first.call.began < arrived, f"{first.call} overtakes {second.call}"
