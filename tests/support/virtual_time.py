"""Runs async tests in a `VirtualLoop`."""

import asyncio
import functools
import inspect

from vsync.testing.virtual_loop import VirtualLoop


def now() -> float:
    return asyncio.get_running_loop().time()


def virtual(test):
    @functools.wraps(test)
    def run(**fixtures) -> None:
        with asyncio.Runner(loop_factory=VirtualLoop) as runner:
            runner.run(test(**fixtures))

    return run


def virtual_within(context):
    """Return a decorator for tests whose first argument comes from ``async with context(tmp_path, monkeypatch)``."""

    def decorate(test):
        _, *names = inspect.signature(test).parameters

        @functools.wraps(test)
        def run(**fixtures) -> None:
            async def main() -> None:
                async with context(fixtures["tmp_path"], fixtures["monkeypatch"]) as first:
                    await test(first, *(fixtures[name] for name in names))

            with asyncio.Runner(loop_factory=VirtualLoop) as runner:
                runner.run(main())

        wanted = dict.fromkeys([*names, "tmp_path", "monkeypatch"])
        run.__signature__ = inspect.Signature([inspect.Parameter(n, inspect.Parameter.KEYWORD_ONLY) for n in wanted])
        return run

    return decorate
