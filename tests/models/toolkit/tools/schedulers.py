"""A `Scheduler` runs each action once, in order and never early. Only a failure of its member repeats one."""

from __future__ import annotations

import asyncio
import itertools

import vsync
from models.toolkit.history import Span
from models.toolkit.reference import WRITE, Tool, member_or_client, rule
from vsync import tools
from vsync.tools.rpc.background import REFUSED_SECONDS

from .clocks import clock_of

PERIOD_SECONDS = 2
ACTIONS = ["quick", "slow", "is set again", "raises", "repeats"]


class Schedulers(Tool):
    name = "scheduler"

    def attach(self, life, client):
        async def act(id: int):
            call = self.history.calls[id]
            with self.working(life, call, await clock.now()):
                if call["action"] == "is set again" and len(self.work(call)) == 1:
                    await asyncio.sleep(0.1)
                    life.begin(self, "set", key=_key_of(call), when=call.seen[0])
                await asyncio.sleep(0.6 * (call["action"] in ("slow", "is set again")))
            if call["action"] == "raises":
                raise tools.LockLost("on purpose")

        def note(argument: tuple[int, ...] | None):
            self.calls("plan")[0].seen.append(argument)

        clock = clock_of(life, client)
        first = tools.Scheduler(clock, "scheduler", act if self.is_member(life) else None)
        return clock, first, tools.Scheduler(clock, "second", note if self.is_member(life) else None)

    def get_busy(self, lives):
        lives[0].begin(self, "set", action="slow")
        lives[1].begin(self, "set", delay=0.5, action=["is set again", "raises"][self.design.variant % 2])
        if not any(each["action"] == "repeats" for each in self.calls("set")):
            lives[2].begin(self, "set", action="repeats")

    @rule(weight=5, delay=[0, 0.5, 2.5], action=ACTIONS, key=[None, None, "key"])
    async def set(self, call, handles, delay, action, key, when=None):
        clock, scheduler, _ = handles
        call.seen.append(when or await clock.now() + delay)
        await scheduler.set(_key_of(call), call.seen[0], call.id, every=PERIOD_SECONDS * (action == "repeats"))

    @rule(WRITE, key=["key"])
    async def cancel(self, call, handles, key):
        return await handles[1].cancel(key)

    @rule(weight=0)
    async def probe(self, call, handles):
        """Wait until the schedule is empty. An action that repeats is cancelled when it has done so."""
        member_or_client(call).begin(self, "plan")
        while pending := await handles[1].pending():
            for each in self.calls("set"):
                key = _key_of(each)
                is_current = each.seen and key in pending and round(_periods(pending[key], each), 7).is_integer()
                if each["action"] == "repeats" and len(self.work(each)) > 1 and is_current:
                    assert await handles[1].cancel(key)
                    call.seen.append(key)
                    break
            else:
                await asyncio.sleep(1)

    @rule(weight=0)
    async def plan(self, call, handles):
        """Early actions pass late ones, a key has one action, and missed repetitions are not made up for."""
        clock, _, scheduler = handles
        now = round(await clock.now())
        await scheduler.set("a", now + 100)
        await scheduler.set("a", now + 900)
        await scheduler.set("b", now - 2700, (), every=1000)
        await scheduler.set("", 0)
        while len(pending := await scheduler.pending()) > 2 or len(call.seen) < 2 or pending["b"] < now:
            await asyncio.sleep(0.2)
        assert [*pending.items()] == [("b", now + 300), ("a", now + 900)], f"at {now}, {pending} are pending"
        assert [await scheduler.cancel(key) for key in "bb"] == [True, False]
        assert call.seen in ([(), None], [None, ()]), f"the actions get {call.seen}"

    def allows(self, call, error):
        """The clock of a member raises until that has rejoined, even in a session."""
        reads_the_clock = call.name == "set" and not call.seen and self.is_member(call.life)
        if reads_the_clock and isinstance(error, vsync.Excluded) and call.life.is_hit(call):
            return True
        return super().allows(call, error)

    def check(self):
        healthy = [run for run in self.work() if not run.life.is_hit(self.until_settled(run))]
        done = [run for run in healthy if not run.life.is_hit(self._until_reported(run))]

        def repetitions_before(run):
            return sum(each.call is run.call and each.began < run.began for each in done)

        for first, second in itertools.pairwise(healthy):
            assert first.ended < second.began, f"{second} begins beside {first}"
        for first, second in itertools.combinations(healthy, 2):
            was_set = second.call.has_returned and second.call.ended < first.began
            if was_set and second is self.work(second.call)[0]:
                repetitions = repetitions_before(first)
                assert _periods(second.call.seen[0], first.call) > repetitions - 1e-9, f"{first} overtakes {second}"
        for run in self.work():
            assert run.subject >= run.call.seen[0], f"{run} is early"
        for call in self.calls("cancel"):
            self._check_cancel(call)
        for call in self.calls("set"):
            runs, repeats = self.work(call), call["action"] == "repeats"
            rivals = [each for each in self.calls("set", "cancel") if _key_of(each) == _key_of(call)]
            rivals.remove(call)
            if call.has_returned and all(each.has_returned and each.ended < call.began for each in rivals):
                assert any(not run.error for run in runs), f"{call} does not run"
                assert len(runs) > repeats, f"{call} does not repeat"
                (probe,) = self.calls("probe")
                assert not repeats or _key_of(call) in probe.seen, f"{call} stops repeating"
            for run in (run for run in runs if run in healthy):
                assert not run.error, f"{run} is cut off"
                assert _periods(run.subject, call) >= repetitions_before(run), f"{run} is early, or a repetition"
                assert repeats or run not in done or run is runs[-1], f"{call} runs again after {run}"
                for each in rivals:
                    is_replaced = call.has_returned and each.has_returned and call.ended < each.began
                    assert not is_replaced or run.began < each.ended, f"{run} begins after {each}"

    def _until_reported(self, run):
        """Extend a run until the others know that it is done. If its member fails before that, it may run again.

        A change of the view refuses the report, which is repeated after a pause. No other action begins meanwhile.
        """
        report = self.until_settled(Span(began=run.ended, ended=run.ended))
        if any(fault.overlaps(report) for fault in self.history.faults):
            report.ended = self.history.deadline(report.ended, REFUSED_SECONDS)
        later = [each.began for each in self.work() if each.life is run.life and each.began > run.began]
        return Span(began=run.began, ended=min([report.ended, *later]))

    def _check_cancel(self, cancel):
        """It finds no action that nobody has set, and misses none that has yet to run."""
        calls = [each for each in self.calls("set", "cancel") if each["key"] == "key" and each.began < cancel.ended]
        calls.remove(cancel)
        sets = [each for each in calls if each.name == "set"]
        assert sets or not cancel.result, f"{cancel} finds an action"
        if cancel.result is False and sets and sets[-1].has_returned and sets[-1].ended < cancel.began:
            last = sets[-1]
            if all(each.has_returned and each.ended < last.began for each in calls if each is not last):
                assert any(run.began < cancel.ended for run in self.work(last)), f"{cancel} misses {last}"


def _key_of(call):
    return call["key"] or str(call.id)


def _periods(time, call):
    return (time - call.seen[0]) / PERIOD_SECONDS
