"""The floor: what each node runs, and an observer that shows the state of the factory."""

import asyncio
import contextlib
from collections import deque
from functools import partial
from html import escape

import vsync
from vsync.tools import Client, Launcher, News, Unanswered, watching

from . import emulsion, scheduler, transport
from .plant import STAGES, WAFERS, Plant

SERVICES = {"emulsion": emulsion.main, "transport": transport.main, "scheduler": scheduler.main}
HEAD = """<!doctype html><html lang="en"><meta charset="utf-8"><title>The factory floor</title>
<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<style>body { font: 18px system-ui; margin: 2em auto; max-width: 45em } table { width: 100%; table-layout: fixed }
td { border: 1px solid gray; padding: .5em; height: 9em; vertical-align: top }</style>
<script>async function refresh() {
  try {
    const page = new DOMParser().parseFromString(await (await fetch("/")).text(), "text/html");
    document.body.innerHTML = page.body.innerHTML;
    if (!document.getElementById("done")) setTimeout(refresh, 300);
  } catch {
    document.querySelector("h1").after("The demo has ended.");
  }
}
setTimeout(refresh, 300)</script>"""
INTRODUCTION = """<p>A chip factory moves six wafers from the store to a bath, coats them, and ships them. Three
replicated services do that: the <b>scheduler</b> records the stage of each wafer in transactions, <b>transport</b>
drives two carts (&rarr;), and <b>emulsion</b> runs the bath.
<p>Kill a node with the <code>kill -9</code> command that the terminal prints. The other nodes take over, and each wafer
must still get exactly one coat."""


def launcher(plant: Plant, node: vsync.Node) -> Launcher:
    """Return a launcher that keeps a process of each service running."""
    return Launcher(node, {name: partial(main, plant) for name, main in SERVICES.items()}, always=SERVICES)


class Floor:
    """What the observer has seen last."""

    def __init__(self) -> None:
        self.stages = dict.fromkeys((*WAFERS, "shipped"), 0)
        self.riding: dict[str, str] = {}
        self.members: dict[str, str] = {}
        self.news: deque[str] = deque(maxlen=12)

    @property
    def is_done(self) -> bool:
        """Whether all wafers are shipped."""
        return all(self.stages[wafer] == len(STAGES) - 1 for wafer in WAFERS)

    async def observe(self, node: vsync.Node) -> None:
        """Poll the services until all wafers are shipped."""
        failures = watching(node, failed=lambda site: self.news.append(f"node {site.site} has failed"))
        async with failures, News(node, "floor", str).subscribe() as postings:
            while not self.is_done:
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(0.25):
                        async for posting in postings:
                            self.news.append(getattr(posting, "body", "?"))
                self.members = {name: ", ".join(map(str, await node.lookup(name))) for name in SERVICES}
                with contextlib.suppress(Unanswered):
                    self.stages = await Client(node, "scheduler").call("stages")
                    self.riding = await Client(node, "transport").call("riding")

    def page(self) -> str:
        """The floor in HTML."""
        shown = {wafer: wafer + " &rarr;" * (wafer in self.riding) for wafer in WAFERS}
        cells = ["<br>".join(shown[each] for each in WAFERS if self.stages[each] == at) for at in range(len(STAGES))]
        services = [f"{name}: {members or 'none'}" for name, members in self.members.items()]
        done = '<p id="done"><b>All wafers are shipped.</b></p>' * self.is_done
        return (
            f"{HEAD}<h1>The factory floor</h1>{INTRODUCTION}{done}"
            f"<table><tr><th>{'<th>'.join(STAGES)}<tr><td>{'<td>'.join(cells)}</table>"
            "<h2>Members of the services</h2><p>An address is node.incarnation.process, oldest member first.<p>"
            f"{'<br>'.join(services)}<h2>News</h2>{'<br>'.join(map(escape, reversed(self.news)))}"
        )
