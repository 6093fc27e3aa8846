"""Small asyncio programs, as source text, and the verdict that the rule for a failed assertion gives each run.

A program is a list of parts. It tells a `Diary` what becomes of each of its errors, and the verdict follows from that
diary alone. The diary is kept in a twin run, in which the errors are `KeyError`s. The simulator has no rule for those,
so a wrong verdict cannot end that run early, and thus make itself true.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import sys
from contextvars import ContextVar
from dataclasses import dataclass
from itertools import count
from textwrap import indent

from hypothesis import strategies as st

MOMENT = 0.002
"""A cancellation needs some iterations of the loop to arrive."""

_SLEEPS = st.tuples(st.just("sleep"), st.sampled_from([0.1, 0.2, 9]))
_STEPS = st.one_of(st.just(("fail",)), _SLEEPS, st.just(("call",)))
_KINDS = ("finally", "block", "task", "group", "gather", "gather results", "timeout", "retry", "catch", "send", "ask")
_CLEANUPS = st.lists(_STEPS, min_size=1, max_size=2)


@st.composite
def _bodies(draw, depth: int) -> list:
    """Draw one or two parts, nested up to this depth."""

    def inner() -> list:
        return draw(_bodies(max(0, depth - draw(st.sampled_from([1, 1, 2, 3])))))

    def part() -> tuple:
        match kind := draw(st.sampled_from(_KINDS)):
            case "finally" | "block":
                return kind, inner(), draw(_CLEANUPS)
            case "task":
                return kind, inner(), inner(), draw(st.sampled_from(["keep", "await", "cancel", "cancel and await"]))
            case "group" | "gather" | "gather results":
                return kind, [inner() for _ in range(draw(st.integers(2, 3)))]
            case "timeout":
                return kind, inner(), draw(st.sampled_from([0.05, 0.15]))
            case "retry":
                return kind, inner(), draw(st.sampled_from(["Exception", "BaseException"]))
        return kind, inner()

    steps = draw(st.lists(_STEPS, min_size=0 if depth else 1, max_size=1 if depth else 2))
    return [part(), *steps] if depth else steps


PROGRAMS = st.integers(1, 4).flatmap(_bodies)

_MAIN = """\
import asyncio, contextlib, sys
from vsync import Refused, tools

class Block:
    def __init__(self, cleanup):
        self.cleanup = cleanup
    async def __aenter__(self):
        pass
    async def __aexit__(self, kind, error, traceback):
        await self.cleanup()

async def main(node):
    service, kept, is_serving = tools.Service(node, "s"), [], True
    service.entry(lambda request: "pong", name="ping")
    if {replaces_hooks}:
        plain = lambda loop, work, **options: asyncio.Task(work, loop=loop, **options)
        asyncio.get_running_loop().set_task_factory(getattr(asyncio, "eager_task_factory", plain))
        asyncio.get_running_loop().set_exception_handler(lambda loop, context: None)

    async def call(method, entry):
        if not is_serving:
            return await asyncio.sleep(0.1)
        with contextlib.suppress(Refused, tools.CallFailed):
            await method(entry)

{functions}
    async with service:
        try:
            await {first}()
        finally:
            is_serving = False
"""


def source_of(program, kind: str, *, replaces_hooks: bool) -> str:
    """Return a module with a `main`, whose errors are of this kind. It needs the global `diary`."""
    writer = _Writer(kind)
    first = writer.task(program, "main")
    functions = indent("\n".join(writer.functions), "    ")
    return _MAIN.format(functions=functions, first=first, replaces_hooks=replaces_hooks)


def _under(head: str, body: str) -> str:
    return f"{head}:\n{indent(body, '    ')}"


class _Writer:
    def __init__(self, kind: str) -> None:
        self.functions, self._kind, self._numbers = [], kind, count()

    def task(self, body, role: str) -> str:
        name = f"task_{next(self._numbers)}"
        head = f"async def {name}()"
        if role in ("send", "ask"):
            head = f"@service.entry\nasync def {name}(request)"
        self.functions.append(_under(head, _under(f"with diary.task({role!r})", self.text(body))))
        return name

    def text(self, body) -> str:
        return "".join(self._part(*part) for part in body)

    def _part(self, *part) -> str:
        name = f"each_{next(self._numbers)}"
        match part:
            case ("fail",):
                return f"diary.fail({self._kind})\n"
            case ("sleep", seconds):
                return f"await asyncio.sleep({seconds})\n"
            case ("call",):
                return "await call(service.call, 'ping')\n"
            case ("send" | "ask" as role, body):
                return f"await call(service.{'send' if role == 'send' else 'call'}, {self.task(body, role)!r})\n"
            case ("finally", body, cleanup):
                return _under("try", self.text(body)) + _under("finally", self._cleanup(cleanup))
            case ("block", body, cleanup):
                function = _under(f"async def {name}()", self._cleanup(cleanup))
                return function + _under(f"async with Block({name})", self.text(body))
            case ("catch", body):
                watched = _under("try", _under("with diary.handler()", self.text(body)))
                return watched + _under(f"except* {self._kind} as error", "diary.retrieved(error)\n")
            case ("retry", body, caught):
                work = self.text([("call",), ("sleep", 0.1), *body])
                watched = _under("try", _under("with diary.handler()", work))
                return _under("while True", watched + _under(f"except {caught} as error", "diary.retrieved(error)\n"))
            case ("timeout", body, seconds):
                limited = _under(f"async with asyncio.timeout({seconds})", self.text(body))
                return _under("with contextlib.suppress(TimeoutError)", limited)
            case ("group", [body, *children]):
                starts = "".join(f"{name}.create_task({self.task(each, 'in group')}())\n" for each in children)
                return _under(f"async with asyncio.TaskGroup() as {name}", starts + self.text(body))
            case ("gather", children):
                return _under("with diary.awaiting()", f"await asyncio.gather({self._calls(children)})\n")
            case ("gather results", children):
                return f"await asyncio.gather({self._calls(children)}, return_exceptions=True)\n"
            case ("task", child, body, end):
                start = f"kept.append({name} := asyncio.create_task({self.task(child, 'background')}()))\n"
                wait = _under("with diary.awaiting()", f"await {name}\n")
                if end in ("keep", "await"):
                    return start + self.text(body) + (wait if end == "await" else "")
                cleanup = f"{name}.cancel()\n"
                if end == "cancel and await":
                    cleanup += f"await asyncio.gather({name}, return_exceptions=True)\n"
                cleanup = _under("with diary.cleanup()", cleanup)
                return start + _under("try", self.text(body)) + _under("finally", cleanup)
        raise ValueError(part)

    def _cleanup(self, steps) -> str:
        return _under("with diary.cleanup()", self.text(steps))

    def _calls(self, children) -> str:
        return ", ".join(f"{self.task(each, 'gathered')}()" for each in children)


@dataclass
class _Handler:
    """A `try` block that catches the errors, in its task and in the tasks that it awaits."""

    left_at: float = math.inf


@dataclass
class _Fate:
    state: str  # "in flight", "replaced" by a cancellation, "ended" a task, or "retrieved"
    handlers: tuple[_Handler, ...] = ()
    replaced_at: float = math.inf


_HANDLERS = ContextVar[tuple[_Handler, ...]]("handlers", default=())


def _leaves(error):
    if isinstance(error, BaseExceptionGroup):
        for each in error.exceptions:
            yield from _leaves(each)
    else:
        yield error


def _now() -> float:
    return asyncio.get_running_loop().time()


class Diary:
    """What has become of each error of a program while its process `is_alive`."""

    def __init__(self, is_alive=lambda: False) -> None:
        self._is_alive, self._fates = is_alive, {}

    def fails_run(self) -> bool:
        """An error does, unless the program has retrieved it, or it was interrupted on its way to a handler."""
        for fate in self._fates.values():
            had_handler = any(each.left_at >= fate.replaced_at - MOMENT for each in fate.handlers)
            if fate.state == "ended" or (fate.state != "retrieved" and not had_handler):
                return True
        return False

    def fail(self, kind) -> None:
        """Raise an error, unless it would replace another one."""
        handled = sys.exception()
        while handled is not None:
            if any(isinstance(each, kind) for each in _leaves(handled)):
                return
            handled = handled.__context__
        error = kind("planted")
        if self._is_alive():
            self._fates[error] = _Fate("in flight", _HANDLERS.get())
        raise error

    def retrieved(self, error) -> None:
        self._note(error, _Fate("retrieved"))

    @contextlib.contextmanager
    def handler(self):
        handler, outer = _Handler(), _HANDLERS.get()
        _HANDLERS.set((*outer, handler))
        try:
            yield
        finally:
            _HANDLERS.set(outer)
            if self._is_alive():
                handler.left_at = _now()

    @contextlib.contextmanager
    def task(self, role: str):
        if role in ("background", "send", "ask"):
            _HANDLERS.set(())
        try:
            # The caller gets the error as a reply, but not that of a task which outlasts the entry.
            with self.handler() if role == "ask" else contextlib.nullcontext():
                yield
        except Exception as error:
            if role != "in group":  # which raises it at the end of its block
                self._note(error, _Fate("retrieved" if role == "ask" else "ended"))
            raise

    @contextlib.contextmanager
    def awaiting(self):
        try:
            yield
        except Exception as error:
            self._note(error, _Fate("in flight", _HANDLERS.get()))
            raise

    @contextlib.contextmanager
    def cleanup(self):
        pending = sys.exception()
        try:
            yield
        except asyncio.CancelledError:
            self._note(pending, _Fate("replaced", _HANDLERS.get(), _now()))
            raise

    def _note(self, error, fate: _Fate) -> None:
        if self._is_alive():
            self._fates.update({each: fate for each in _leaves(error) if each in self._fates})
