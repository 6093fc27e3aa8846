"""The event loop of a run whose test has `async def` methods. It runs only when the test does something.

The test calls a function on the loop, such as one that starts a task. The loop then runs until no callback is ready, so
the code is at rest when its variables are compared. Tasks that wait stay pending. The clock stands still, except for
the time that the test lets pass.
"""

from __future__ import annotations

import asyncio
import math
import threading
from collections.abc import Callable, Coroutine
from typing import Any, Final, NoReturn, TypeVar

from vsync.errors import InputError
from vsync.testing.virtual_loop import CLEANUPS_MAX, RESOLUTION_SECONDS, VirtualLoop

ITERATIONS_MAX: Final = 100_000
"""How often callbacks may be ready again while no time passes."""

T = TypeVar("T")


def _refusing(what: str, remedy: str) -> Any:
    def refuse(loop: SteppedLoop, *arguments: Any, **options: Any) -> NoReturn:
        loop.refuse(what, remedy)

    return refuse


class SteppedLoop(VirtualLoop):
    """Tells `on_failure` the error of a task that it has started, of a callback, or of a task that nobody awaits."""

    iteration_seconds = 0.0

    def __init__(self, on_failure: Callable[[BaseException], None]) -> None:
        super().__init__()
        if asyncio._get_running_loop() is not None:
            self.close()
            raise InputError("a test with async has an event loop of its own: run it from a plain def")
        self._on_failure = self.assertions.on_failure = on_failure
        self._thread = threading.current_thread()
        self._tasks: list[asyncio.Task[Any]] = []  # so that the garbage collector has no say in a run
        self._function: Callable[[], object] = lambda: None
        self._until = 0.0
        self._is_in_callback = False

    @property
    def has_waited_in_vain(self) -> bool:
        """Whether a timer is set, although the test has never let time pass."""
        return self._until == 0 and any(not timer.cancelled() for _, _, timer in self._timers)

    def run(self, function: Callable[[], T]) -> T:
        """Calls a function on the loop, runs all that has become ready, and returns the function's result."""
        __tracebackhide__ = True
        results: list[T] = []
        self._function = lambda: results.append(function())
        self.run_forever()
        return results[0]

    def start(self, coroutine: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Returns a new task, whose error is a failure at once."""
        task = self.create_task(coroutine)
        task.add_done_callback(self._check)
        return task

    def advance(self, seconds: float) -> None:
        """Lets time pass: at once, or if a task asks for it, as soon as no callback is ready."""
        __tracebackhide__ = True
        self._until += seconds
        if not self._is_in_callback:
            self._run_until_idle()

    def end(self) -> None:
        """Cancels the pending tasks, and closes the loop. A task that keeps catching that is left behind.

        Errors from then on do not count, since the specification need not allow a cancellation.
        """
        __tracebackhide__ = True
        self.report_unretrieved()
        self._on_failure = self.assertions.on_failure = lambda error: None
        try:
            for _ in range(CLEANUPS_MAX):
                if not self.run(lambda: [task.cancel() for task in self._tasks if not task.done()]):
                    break
            self.run(lambda: self.start(self.shutdown_asyncgens()))
        finally:
            self.close()

    def require_own_thread(self) -> None:
        """Raises InputError in any other thread."""
        if threading.current_thread() is not self._thread:
            self.refuse("threads", "use a task in its place, or write the test without async")

    def refuse(self, what: str, remedy: str) -> NoReturn:
        """Fails the run, even if the code catches the error."""
        error = InputError(f"a test with async has no {what}, since its runs could not be repeated: {remedy}")
        self._on_failure(error)
        raise error

    def call_later(self, delay: float, *arguments: Any, **options: Any) -> asyncio.TimerHandle:  # type: ignore[override]
        """Code that sleeps for the rest of a period, such as 1e-17 seconds, needs the clock to move by that too."""
        return super().call_later(max(delay, math.ulp(self.time())) if delay > 0 else delay, *arguments, **options)

    def call_soon_threadsafe(self, *arguments: Any, **options: Any) -> asyncio.Handle:  # type: ignore[override]
        self.require_own_thread()
        return self.call_soon(*arguments, **options)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        is_of_code = "handle" in context or isinstance(context.get("future"), asyncio.Task)
        if is_of_code and "exception" in context and not self.is_closed():
            self._on_failure(context["exception"])
        else:
            super().call_exception_handler(context)

    run_in_executor = _refusing("threads", "call the function directly")
    _make_subprocess_transport = _refusing("subprocesses", "use an async function in place of the command")
    getaddrinfo = getnameinfo = add_reader = add_writer = connect_read_pipe = connect_write_pipe = _refusing(
        "sockets or pipes", "give the code a stand-in, such as an asyncio.Queue"
    )
    create_connection = create_server = create_datagram_endpoint = connect_accepted_socket = getaddrinfo
    create_unix_connection = create_unix_server = sock_connect = sock_accept = sock_sendall = sock_sendto = getaddrinfo
    sock_recv = sock_recv_into = sock_recvfrom = sock_recvfrom_into = sock_sendfile = getaddrinfo

    def _new_task(self, *arguments: Any, **options: Any) -> asyncio.Task[Any]:
        task: Any = super()._new_task(*arguments, **options)
        cancel = task.cancel
        # Otherwise asyncio would forget the error of a task that is cancelled after its end, as by a `close`.
        task.cancel = lambda msg=None: not task.done() and cancel(msg)
        self._tasks.append(task)
        return self._tasks[-1]

    def _check(self, task: asyncio.Task[Any]) -> None:
        error = None if task.cancelled() else task.exception()
        if error is not None:
            self.assertions.retrieved(error)
            self._on_failure(error)

    def _run_once(self) -> None:
        """All that `run_forever` does. It also keeps the clock of a `VirtualLoop` from jumping to the next timer."""
        __tracebackhide__ = True
        self.stop()
        self._function()
        self._run_until_idle()

    def _run_until_idle(self) -> None:
        __tracebackhide__ = True
        self._is_in_callback = True
        try:
            self._run_due()
            while self._next_timer <= self._until + RESOLUTION_SECONDS:
                self.set_time(self._next_timer)
                self._run_due()
            self.set_time(max(self.time(), self._until))
        finally:
            self._is_in_callback = False

    @property
    def _next_timer(self) -> float:
        return self._timers[0][0] if self._timers else math.inf

    def _run_due(self) -> None:
        """Runs callbacks until none is ready, with the timers that differ from now only by rounding."""
        __tracebackhide__ = True
        for _ in range(ITERATIONS_MAX):
            if self._next_timer <= self.time() + RESOLUTION_SECONDS:
                self.set_time(max(self.time(), self._next_timer))
            elif not self._ready:
                return
            super()._run_once()
        raise InputError(
            "some task never waits, as in a loop around `await asyncio.sleep(0)`, so the variables cannot be compared: "
            "let it wait for an event, or sleep for a time"
        )
