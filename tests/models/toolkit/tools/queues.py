"""A `Queue` gives each job to one worker at a time, in order, until it is done, cancelled or out of attempts."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

from models.toolkit.history import NEVER
from models.toolkit.reference import WRITE, Mistake, check_holders, check_own_sessions, rule
from vsync import tools

from .exercises.queues import EXERCISES
from .exercises.running import Exercised

BACKOFF_SECONDS = 0.5


class Queues(Exercised):
    name = "queue"
    weight = 2
    exercises = EXERCISES

    def attach(self, life, client):
        self.spares[life] = tools.Queue(client, "queue 2", str)
        return tools.Queue(client, "queue", int)

    def greet(self, life):
        """The first workers find something to do. A joiner knows the key of a job that a worker has."""
        super().greet(life)
        if life is self.history.lives[0]:
            for attempts in 1, 2, None:
                life.begin(self, "put", attempts=attempts)
        is_key_taken = any(each.subject.key and each.ended == NEVER for each in self.work())
        if is_key_taken or (life is self.history.lives[0] and self.design.variant % 2):
            life.begin(self, "put_with_key", remember=0)

    def get_busy(self, lives):
        lives[1].begin(self, "put", delay=4 if self.design.variant == 2 else 0)  # it ends while the probe waits
        lives[0].begin(self, "take", seconds=2.5)
        lives[2].begin(self, "take", then="give back")  # which a joiner has to know, too

    @rule(WRITE, weight=4, priority=[0, 0, 1], delay=[0, 0, 1.5], attempts=[None, 1, 2])
    async def put(self, call, queue, **options):
        return await queue.put(call.id, **options)

    @rule(WRITE, weight=2, remember=[300, 300, 0])
    async def put_with_key(self, call, queue, remember):
        return await queue.put(-1, key="key", remember=remember, priority=1)

    @rule(weight=6, seconds=[0, 0.5, 2.5], then=["done", "done", "raise", "give back"])
    async def take(self, call, queue, seconds, then):
        with contextlib.suppress(Mistake):
            async with (
                asyncio.timeout(2) as limit,
                queue.take(session=call.life.session, backoff=BACKOFF_SECONDS) as job,
            ):
                limit.reschedule(None)
                with self.working(call.life, call, job, job.token):
                    await asyncio.sleep(seconds)
                    if then == "raise":
                        raise Mistake
                    if then == "give back":
                        limit.reschedule(0)
                        await asyncio.Event().wait()

    @rule()
    async def cancel(self, call, queue):
        for put in [each for each in self.calls("put") if each.has_returned][-1:]:
            call.seen.append(put.result)
            return await queue.cancel(put.result)

    @rule(weight=0)
    async def probe(self, call, queue):
        """Empty the queue. Then retry one failed job, and discard the others."""
        self.begin_exercise(call)
        await self._drain(call, queue)
        call.seen += await queue.failed()
        for job in call.seen:
            self._check_failed(job)
            assert await (queue.retry if job is call.seen[0] else queue.discard)(job.id)
        await self._drain(call, queue)
        assert await queue.counts() == (0, 0, 0)
        if self.calls("put_with_key"):
            assert (await queue.put(-1, key="key", remember=0)).added, "the key of a job that is done stays taken"

    async def _drain(self, call, queue):
        while jobs := sum((await queue.counts())[:2]):
            with contextlib.suppress(TimeoutError):
                for _ in range(jobs):
                    await self.take(call, queue, 0, "done")

    def _attempts_at(self, id):
        return [each for each in self.work() if each.subject.id == id]

    def _is_doubtful(self, take):
        """Whether a worker may have had a job without knowing it, or has ended one without the members knowing."""
        span = self.until_settled(take)
        if take.life.session:
            return take.error and take.life.may_lose_session(span)
        return take.error and (take.life.is_hit(span) or self.has_outage(span))

    def _failures(self, id, before):
        """The least and the greatest number of attempts that a job has used up by some time."""
        attempts = [each for each in self._attempts_at(id) if each.began < before]
        doubtful = {take for take in self.calls("take") if take.began < before and self._is_doubtful(take)}
        raised = {each.call for each in attempts if isinstance(each.error, Mistake)}
        killed = {each.call for each in attempts if each.life.died < each.ended}
        return len((raised - doubtful) | killed), len(raised | doubtful)

    def _check_failed(self, job):
        limit = self.history.calls[job.body]["attempts"]
        assert (limit or NEVER) <= self._failures(job.id, NEVER)[1], f"{job} is set aside with attempts left"
        assert job.error

    def check(self):
        check_own_sessions(self.work())
        puts = [put for put in self.calls("put", "put_with_key") if put.has_returned]
        added = [put for put in puts if getattr(put.result, "added", True)]
        assert len({put.result for put in added}) == len(added), "two jobs have one id"
        jobs = {each.subject[:2] for each in self.work() if each.subject.body >= 0}
        assert len(jobs) == len(dict(jobs)), f"one put has added two jobs: {jobs}"
        for put in added:
            self._check_job(put, self._attempts_at(put.result))
        for first, second in itertools.permutations([put for put in puts if put.name == "put"], 2):
            self._check_order(first, second)
        keyed = [put for put in added if put.name == "put_with_key"]
        for first, second in itertools.pairwise(sorted(keyed, key=lambda put: put.result)):
            assert self._attempts_at(first.result)[-1].ended < second.ended, f"{second} adds a job whose key is taken"
            assert any(not put["remember"] for put in self.calls("put_with_key")), f"{second} repeats {first}"

    def _check_job(self, put, attempts):
        check_holders(attempts)
        failed = [job.id for job in self.calls("probe")[0].seen]
        cancels = [call for call in self.calls("cancel") if call.seen == [put.result] and call.result is not False]
        assert cancels or put.result in failed[1:] or any(not each.error for each in attempts), f"{put} is lost"
        if put.result in failed[:1]:
            *attempts, retried = attempts
            assert retried.subject.attempt == 1, f"{retried} lacks some of its attempts"
        for each in attempts:
            least, most = self._failures(put.result, each.began)
            most = min(most, (put.arguments.get("attempts") or NEVER) - 1)
            assert least <= each.subject.attempt - 1 <= most, f"{each} comes after {least} to {most} failures"
            assert each.began >= put.began + put.arguments.get("delay", 0), f"{each} is early"
            assert not any(call.result and call.ended < each.began for call in cancels), f"{each} was cancelled"
        for first, second in itertools.pairwise(attempts):
            if not self._is_doubtful(first.call):
                assert first.error, f"{second} repeats a job that is done"
                backoff = BACKOFF_SECONDS * 2 ** (first.subject.attempt - 1) * isinstance(first.error, Mistake)
                assert second.began >= first.ended + backoff, f"{second} comes before its backoff has passed"

    def _check_order(self, first, second):
        """If one job is ahead of another when a worker asks, that worker gets the other only if the one is taken."""
        ours, theirs = self._attempts_at(first.result), self._attempts_at(second.result)
        if not (ours and theirs) or first["delay"]:
            return
        take = theirs[0].call
        is_older = first["priority"] == second["priority"] and first.ended < second.began
        is_urgent = first["priority"] > second["priority"] and first.ended < take.began
        rivals = [each for each in self.calls("take") if each is not take and each.began < theirs[0].began]
        rivals = [each for each in rivals if each is ours[0].call or not self.work(each)]
        if not any(self._is_doubtful(each) or self.until_settled(each).ended > take.began for each in rivals):
            assert not (is_older or is_urgent) or ours[0].began < theirs[0].began, f"{second} overtakes {first}"
