"""The event loop of a run whose test has `async def` methods. It runs only when the test does something.

The test calls a function on the loop, such as one that starts a task. The loop then runs until it is *idle*, which
means that no callback is ready. So the code is at rest when its variables are compared. Tasks that wait stay pending.
The clock stands still, except for the time that the test lets pass.

For steps to overlap, the loop can also be *paused* after some iterations. An iteration runs all callbacks that were
ready at its start. The next step then comes before the callbacks that are left. On asyncio's own loop, a task gets the
same turn if it calls `await asyncio.sleep(0)` once for each of those iterations, so no order is made up. A pause
within an iteration would not be safe: nothing can come between two callbacks that were scheduled together.
"""

from __future__ import annotations

import asyncio
import inspect
import math
import sys
import threading
from collections import deque
from collections.abc import Callable, Coroutine, Generator
from contextlib import suppress
from contextvars import Context
from functools import partial
from typing import Any, Final, NoReturn, TypeVar

from vsync.errors import InputError
from vsync.testing.endings.assertions import note_handled_assertion
from vsync.testing.endings.crashes import park
from vsync.testing.virtual_loop import CLEANUPS_MAX, RESOLUTION_SECONDS, VirtualLoop
from vsync.tla.tasks import ErrorsInFlight, Tasks

ITERATIONS_MAX: Final = 100_000
"""How often callbacks may be ready again while no time passes."""
FUTILE_AWAITS_MAX: Final = 10_000
"""How often the code may await a cancelled future in one iteration. Such an await raises, and does not suspend."""
LAST_TIMERS_MAX: Final = 1_000
"""How often the clock may jump to the next timer at the end of a run, for the tasks that are handling an exception."""
LEAPS_MAX: Final = 100
"""How often it may then jump to the last timer. A task that polls every millisecond must not hide a long sleep."""

T = TypeVar("T")


def _refusing(what: str, remedy: str) -> Any:
    def refuse(loop: SteppedLoop, *arguments: Any, **options: Any) -> NoReturn:
        loop.refuse(what, remedy)

    return refuse


def _refusal(what: str, remedy: str) -> InputError:
    return InputError(f"a test with async has no {what}, since its runs could not be repeated: {remedy}")


def _refusal_of_thread() -> InputError:
    return _refusal("threads", "use a task in its place, or write the test without async")


def _ignore(error: BaseException) -> None:
    pass


def _as_failure(error: BaseException) -> BaseException:
    """Wraps a `CancelledError` in an `AssertionError`, since Hypothesis would not report it. Other errors stay."""
    if not isinstance(error, asyncio.CancelledError):
        return error
    failure = AssertionError(
        "A method or a callback has ended with CancelledError, although nobody has cancelled it. Usually it has asked "
        "for the result of a future or task that was cancelled. If that is expected, catch the CancelledError there."
    )
    failure.__cause__ = error
    return failure.with_traceback(error.__traceback__)


class SteppedLoop(VirtualLoop):
    """The loop of one run.

    Args:
        on_failure: Gets each exception that nobody handles, and each refusal.
        on_thread: Gets the refusal if the code waits for another thread, or if such a thread calls the loop. That call
            may come after the run has ended, and `on_thread` then runs in the other thread.

    Attributes:
        is_paused: Whether the latest call of `run` has left callbacks for the next one.
    """

    iteration_seconds = 0.0

    def __init__(self, on_failure: Callable[[BaseException], None], on_thread: Callable[[InputError], None]) -> None:
        super().__init__()
        self.is_paused = False
        self._tasks = Tasks(self)
        self._on_failure: Callable[[BaseException], None] = lambda error: on_failure(_as_failure(error))
        self._on_thread = on_thread
        self.assertions.on_failure = self._fail
        self._thread = threading.current_thread()
        self._earlier_threads = set(threading.enumerate())
        self._function: Callable[[], object] = lambda: None
        self._iterations: int | None = None  # how many are left until the loop pauses, or None for no pause
        self._starts: deque[asyncio.Handle] | None = None  # the first steps of new methods; see `start`
        self._outer_error: BaseException | None = None  # the exception that the caller of `run` is handling
        self._futile_awaits = 0
        self._until = 0.0
        self._is_in_callback = self._is_cancelling = False
        if asyncio._get_running_loop() is not None:
            self.close()
            raise InputError("a test with async has an event loop of its own: run it from a plain def")

    @property
    def has_waited_in_vain(self) -> bool:
        """Whether a timer is set, although the test has never let time pass."""
        return self._until == 0 and any(not timer.cancelled() for _, _, timer in self._timers)

    @property
    def _is_idle(self) -> bool:
        """Whether no callback is ready, and no timer is due. Timers that differ from now only by rounding are due."""
        return not self._ready and self._next_timer > self.time() + RESOLUTION_SECONDS

    def run(self, function: Callable[[], T], iterations: int | None = None) -> T:
        """Calls a function on the loop, runs all that has become ready, and returns the function's result.

        With a number of `iterations`, the loop pauses after so many, unless the test lets time pass in them.
        """
        __tracebackhide__ = True
        results: list[T] = []
        self._function = lambda: results.append(function())
        self._iterations, self._outer_error = iterations, sys.exception()
        self._starts = deque() if iterations is not None or self.is_paused else None
        try:
            self.run_forever()
        except asyncio.CancelledError as error:
            raise _as_failure(error) from error
        return results[0]

    def start(self, coroutine: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Returns a new task for a method, whose error is a failure at once.

        The specification has already taken the method's step. So if steps overlap, the task runs up to its first wait
        as a part of that step, before the callbacks that were ready.
        """
        task = self.create_task(coroutine)
        is_scheduled = inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED  # an eager task has already run
        if self._starts is not None and is_scheduled:
            self._starts.append(self._ready.pop())
        task.add_done_callback(self._check)
        return task

    def advance(self, seconds: float) -> None:
        """Lets time pass: at once, or if a task asks for it, as soon as no callback is ready."""
        __tracebackhide__ = True
        self._until += seconds
        if self._is_in_callback:
            self._iterations = None
        else:
            self._run_callbacks(may_pause=False)

    def end(self) -> None:
        """Reports the exceptions that nobody has handled, cancels the pending tasks, and closes the loop.

        The errors that the cancellations cause do not count, since the specification need not allow a cancellation.
        """
        __tracebackhide__ = True
        try:
            self._refuse_waiting_for_new_threads()
            self._report_unhandled_errors()
            self._on_failure, self._is_cancelling = _ignore, True
            self._cancel_tasks()
            self._run_at_end(lambda: self.create_task(self.shutdown_asyncgens()))
            self._cancel_tasks()
        finally:
            self._on_failure = _ignore
            self.close()

    def close(self) -> None:
        """Close the loop, and park the remaining tasks: they count as cancelled, and never run again.

        If such a task were freed instead, it might catch the errors of the closed loop forever.
        """
        for task in self._tasks.pending():
            park(task)
        self._tasks.stop_watching()
        super().close()

    def require_own_thread(self) -> None:
        """Raises InputError in any other thread."""
        if threading.current_thread() is not self._thread:
            error = _refusal_of_thread()
            self._on_thread(error)
            raise error

    def refuse(self, what: str, remedy: str) -> NoReturn:
        """Fails the run, even if the code catches the error."""
        error = _refusal(what, remedy)
        self._fail(error)
        raise error

    def call_soon(  # type: ignore[override]
        self, callback: Callable[..., object], *arguments: Any, context: Context | None = None
    ) -> asyncio.Handle:
        """Schedules a callback, and notes the task that it belongs to.

        Each turn of a task passes through here. For speed, this leaves out the checks of asyncio's debug mode.
        """
        if self.is_closed():
            raise RuntimeError("Event loop is closed")
        self._tasks.note_callback(callback, arguments)
        if self._is_cancelling and _is_cancelled_wait_for_thread(callback, arguments):
            self._on_thread(_refusal_of_thread())
        handle = asyncio.Handle(callback, arguments, self, context)
        self._ready.append(handle)
        return handle

    def call_later(self, delay: float, *arguments: Any, **options: Any) -> asyncio.TimerHandle:  # type: ignore[override]
        """Set a timer, and round a tiny positive delay up so that the clock really advances.

        Code that sleeps for the rest of a period, such as 1e-17 seconds, relies on that.
        """
        self._note_handled_error()  # the task may be about to await a future that this loop has not made
        return super().call_later(max(delay, math.ulp(self.time())) if delay > 0 else delay, *arguments, **options)

    def call_soon_threadsafe(self, *arguments: Any, **options: Any) -> asyncio.Handle:  # type: ignore[override]
        self.require_own_thread()
        return self.call_soon(*arguments, **options)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if not isinstance(error, BaseException) or self.is_closed():
            super().call_exception_handler(context)
        elif "future" in context and str(context.get("message")).endswith("exception was never retrieved"):
            self._tasks.note_unretrieved(context["future"], error)
        else:
            self._fail(error)

    def begin_await(self, future: asyncio.Future[Any]) -> Generator[Any, None, Any]:
        """Stops a task that keeps catching the `CancelledError` of a future, and awaits that future again."""
        if future.cancelled():
            self._futile_awaits += 1
            if self._futile_awaits > FUTILE_AWAITS_MAX:
                problem = "some task never waits, since it awaits a cancelled future again and again"
                self._fail(InputError(f"{problem}: let it end when it gets CancelledError"))
                future = self.create_future()
        self._note_handled_error()
        note_handled_assertion()
        return asyncio.Future.__await__(future)

    def note_wait(self) -> None:
        # A task also gets here just after it has suspended its coroutine, when its exception is no longer visible.
        if sys.exception() not in (None, self._outer_error):
            self._note_handled_error()
            super().note_wait()

    run_in_executor = _refusing("threads", "call the function directly")
    _make_subprocess_transport = _refusing("subprocesses", "use an async function in place of the command")
    getaddrinfo = getnameinfo = add_reader = add_writer = connect_read_pipe = connect_write_pipe = _refusing(
        "sockets or pipes", "give the code a stand-in, such as an asyncio.Queue"
    )
    create_connection = create_server = create_datagram_endpoint = connect_accepted_socket = getaddrinfo
    create_unix_connection = create_unix_server = sock_connect = sock_accept = sock_sendall = sock_sendto = getaddrinfo
    sock_recv = sock_recv_into = sock_recvfrom = sock_recvfrom_into = sock_sendfile = getaddrinfo

    def _new_task(self, *arguments: Any, **options: Any) -> asyncio.Task[Any]:
        task = super()._new_task(*arguments, **options)
        self._tasks.add(task)
        return task

    def _wait_begins(self) -> asyncio.Task[Any] | None:
        self._note_handled_error()
        return super()._wait_begins()

    def _note_handled_error(self) -> None:
        """Notes which exception the running task handles, since nobody can see that once it waits."""
        error = sys.exception()
        is_handling = error is not None and error is not self._outer_error
        if not is_handling and not self._tasks.handled:
            return
        task = asyncio.current_task(self)
        if task is not None and error is not None and is_handling:
            self._tasks.handled[task] = error
        elif task is not None:
            self._tasks.handled.pop(task, None)

    def _fail(self, error: BaseException) -> None:
        self._on_failure(error)

    def _check(self, task: asyncio.Task[Any]) -> None:
        """Reports the error of a method that has ended."""
        if not task.cancelled():
            error = task.exception()
            if error is not None:
                self.assertions.retrieved(error)
                self._fail(error)
        elif not task.cancelling():
            try:
                task.result()
            except asyncio.CancelledError as error:
                self._fail(error)

    # -- Running callbacks

    def _run_once(self) -> None:
        """Call the test's function, run the callbacks that become ready, and stop the loop.

        `run_forever` calls this once. Overriding it also keeps the clock of `VirtualLoop` from jumping to the next
        timer.
        """
        __tracebackhide__ = True
        self.stop()
        try:
            self._function()
            self._run_callbacks(may_pause=True)
        finally:
            self._ready.extendleft(reversed(self._starts or ()))  # if the function has raised
            self._starts = None

    def _run_callbacks(self, *, may_pause: bool) -> None:
        """Runs callbacks until the loop pauses, or until it is idle and the time that the test has allowed is over."""
        __tracebackhide__ = True
        self._is_in_callback = True
        starts = self._starts
        try:
            while starts:
                starts.popleft()._run()
            self._starts = None  # a method that a later callback starts takes its turn as usual
            while may_pause and self._iterations is not None:
                if self._iterations == 0 or self._is_idle:
                    self.is_paused = not self._is_idle
                    return
                self._iterations -= 1
                self._iterate()
            self.is_paused = False
            self._run_until_idle()
            while self._next_timer <= self._until + RESOLUTION_SECONDS:
                self.set_time(self._next_timer)
                self._run_until_idle()
            self.set_time(max(self.time(), self._until))
        finally:
            self._is_in_callback, self._starts = False, starts

    @property
    def _next_timer(self) -> float:
        return self._timers[0][0] if self._timers else math.inf

    def _run_until_idle(self) -> None:
        __tracebackhide__ = True
        for _ in range(ITERATIONS_MAX):
            if self._is_idle:
                return
            self._iterate()
        raise InputError(
            "some task never waits, as in a loop around `await asyncio.sleep(0)`, so the variables cannot be compared: "
            "let it wait for an event, or sleep for a time"
        )

    def _iterate(self) -> None:
        __tracebackhide__ = True
        if not self._is_cancelling:  # each round of cancellations would otherwise let a task spin that long again
            self._futile_awaits = 0
        if self._timers and self._next_timer <= self.time() + RESOLUTION_SECONDS:
            self.set_time(max(self.time(), self._next_timer))
        super()._run_once()

    # -- The end of a run

    def _refuse_waiting_for_new_threads(self) -> None:
        """Refuses a run that ends with a waiting task, while a thread that was started in the run is still running.

        The task may be waiting for that thread. We cannot know that until the thread calls the loop, which is too late.
        """
        started = [each for each in threading.enumerate() if each not in self._earlier_threads]
        if started and self._tasks.pending():
            remedy = (
                f"a task may be waiting for the thread {started[0].name!r}, so use a task in its place. If no task "
                "waits for that thread, start it before the test, or stop and join it in teardown"
            )
            self._on_thread(_refusal("threads", remedy))

    def _report_unhandled_errors(self) -> None:
        """Lets the exceptions that are in flight arrive, and reports those that nobody has taken from a task."""
        __tracebackhide__ = True
        self.may_have_failed.update(self._tasks.find_futures())
        in_flight = ErrorsInFlight(self._tasks)
        must_wait = in_flight.are_being_handled()
        errors: list[BaseException] = []
        report, self._on_failure = self._on_failure, errors.append
        if must_wait:
            self._fire_timers_while(in_flight.are_being_handled)
            self.may_have_failed.update(self._tasks.find_futures())
        self.report_unretrieved()
        for error in [*errors, *self._tasks.lost_errors()]:
            # Any other exception comes from time that the test has not let pass, and whose steps were ignored.
            if not must_wait or in_flight.include(error):
                report(error)

    def _fire_timers_while(self, condition: Callable[[], bool]) -> None:
        for jumps in range(LAST_TIMERS_MAX + LEAPS_MAX):
            if not self._timers or not condition():
                return
            if jumps >= LAST_TIMERS_MAX:
                # All timers are then due at once, as on asyncio's own loop after its process was suspended.
                self.set_time(max(when for when, _, _ in self._timers))
            self._until = max(self._until, self._next_timer)
            if not self._run_at_end(lambda: None):
                return

    def _cancel_tasks(self) -> None:
        """Cancel the pending tasks repeatedly, since a task may wait again during its cleanup.

        A task that survives all cancellations is parked: it counts as cancelled, and never runs again.
        """
        for _ in range(CLEANUPS_MAX):
            pending = self._tasks.pending()
            if not pending or not self._run_at_end(partial(_cancel_all, pending)):
                break
        for task in self._tasks.pending():
            park(task)

    def _run_at_end(self, function: Callable[[], object]) -> bool:
        """Like `run`, but returns whether the loop has become idle, and does not raise if some task never waits."""
        with suppress(InputError):
            self.run(function)
        return self._is_idle


def _cancel_all(tasks: list[asyncio.Task[Any]]) -> None:
    for task in tasks:
        task.cancel()


def _is_cancelled_wait_for_thread(callback: object, arguments: tuple[object, ...]) -> bool:
    """Returns whether this callback passes the cancellation of a future from `asyncio.wrap_future` on to its thread."""
    if getattr(callback, "__module__", None) != asyncio.wrap_future.__module__:
        return False
    futures = [each for each in arguments if isinstance(each, asyncio.Future) and not isinstance(each, asyncio.Task)]
    return any(each.cancelled() for each in futures)
