"""A simulated cluster that ordinary, synchronous code drives step by step. Between two steps, time stands still."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from typing import Any, Self, TypeVar, overload

from vsync.errors import InputError
from vsync.node.running import Main
from vsync.testing.cluster import Cluster
from vsync.testing.failed_runs import FailedRun, report_failure
from vsync.testing.failures import OwnFrames, kinds
from vsync.testing.simulation import Simulated, Simulation

T = TypeVar("T")


class SteppedCluster:
    """Runs an application on simulated nodes as ``simulate`` does, but only while one of its methods is called.

    The nodes start with the first step. Use it in a ``with`` block, or call ``close``. An exception that ends the
    block gets a timeline of the run, whose trace is saved, as in ``simulate``.

    The end of the block checks the run against vsync's guarantees.

    Args:
        main: The application, an ``async`` function that takes a ``Node``.
        nodes: The number of nodes.
        seed: The seed for message delays, and for ``Cluster.chance``.
        delay_seconds: The least and the greatest one-way delay of the network.
        directories: Give each node a data directory, which survives its crashes.
        daemons: Run each node as a daemon, with the application attached from a process of its own.
        restart: Whether ``main`` is called again after an exclusion, as for ``vsync.run``.
        **settings: Settings of the nodes, as for ``Node``.

    Attributes:
        cluster: The cluster, to look at between steps. Change it only inside ``step``.
    """

    def __init__(
        self,
        main: Main[Any],
        *,
        nodes: int = 3,
        seed: int = 0,
        delay_seconds: tuple[float, float] = (0.0002, 0.005),
        directories: bool = False,
        daemons: bool = False,
        restart: bool | None = None,
        **settings: Any,
    ) -> None:
        self._simulation = Simulation(main, nodes, seed, delay_seconds, directories, daemons, settings, restart)
        self.cluster: Cluster = self._simulation.cluster
        self._has_started = self._is_closed = False
        self._on_failure: Callable[[FailedRun], object] = lambda run: report_failure(run, main)

    @overload
    def step(self, action: Callable[[Cluster], Awaitable[T]], *, seconds: float = 60) -> T: ...
    @overload
    def step(self, action: Callable[[Cluster], T], *, seconds: float = 60) -> T: ...
    def step(self, action: Callable[[Cluster], Any], *, seconds: float = 60) -> Any:
        """Call a function with the ``Cluster``. If its result is awaitable, run the nodes until that is done.

        An exception of ``main`` at any node is raised by the step in which it occurs, and by all later ones.
        ``Excluded`` restarts ``main`` instead, if ``vsync.run`` would.

        Args:
            action: The function, such as ``lambda cluster: cluster.crash(1)`` or ``Cluster.ready``.
            seconds: The limit in virtual time.

        Returns:
            The result of the function, awaited.

        Raises:
            TimeoutError: The limit was reached. The step is cancelled, and the cluster can still be used.
            InputError: The cluster is closed, or a setting is wrong.
        """
        __tracebackhide__ = True
        if self._is_closed:
            raise InputError("this SteppedCluster is closed: make a new one")
        with OwnFrames():
            return self._simulation.step(lambda: self._step(action, seconds))

    def wait(self, seconds: float) -> None:
        """Run the nodes for so many seconds of virtual time."""
        __tracebackhide__ = True
        self.step(lambda cluster: asyncio.sleep(seconds), seconds=seconds + 1)

    def close(self) -> Simulated:
        """Kill all nodes, and check the run against the guarantees of virtual synchrony.

        Returns:
            The results of ``main``, and the traces.

        Raises:
            GuaranteeViolated: The run violates a guarantee. That is a bug in vsync.
            InputError: The cluster is closed already.
        """
        self.cluster._timeline.stop()
        try:
            self.step(lambda cluster: cluster.crash(*cluster.numbers))
            return self._simulation.checked()
        except kinds() as error:
            self._discard(error)
            raise
        finally:
            self._discard()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: type[BaseException] | None, error: Any = None, *_: object) -> None:
        """Close the cluster. After an exception, nothing is checked, so that no other error hides it."""
        if error_type:
            self._discard(error)
        elif not self._is_closed:
            self.close()

    def _discard(self, error: BaseException | None = None) -> None:
        """Close the cluster without checking the run, and report the error that has ended it, if any."""
        if not self._is_closed:
            self._is_closed = True
            with self._simulation:
                if error and (run := self._simulation.failed_run(error)):
                    self._on_failure(run)

    async def _step(self, action: Callable[[Cluster], Any], seconds: float) -> Any:
        if not self._has_started:
            self._has_started = True
            self.cluster.start(*self.cluster.numbers)
        result = action(self.cluster)
        if not inspect.isawaitable(result):
            return result
        running = asyncio.ensure_future(result)
        await asyncio.wait([running], timeout=seconds)
        if running.cancel():
            raise TimeoutError(f"the step has not ended after {seconds:g} s: raise seconds=, unless it hangs")
        if running.cancelled():
            raise InputError("the step was cancelled, perhaps with a node that crashed: do not await a task of it")
        return running.result()
