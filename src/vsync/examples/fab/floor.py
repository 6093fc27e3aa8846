"""The floor: what each node runs, and an observer who sees how things stand."""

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
HEAD = """<!doctype html><html lang="en"><meta charset="utf-8"><title>The floor</title>
<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<style>body { font: 18px system-ui; margin: 2em auto; max-width: 45em } table { width: 100%; table-layout: fixed }
td { border: 1px solid gray; padding: .5em; height: 9em; vertical-align: top }</style>
<script>setInterval(async () => { document.body.innerHTML =
new DOMParser().parseFromString(await (await fetch("/")).text(), "text/html").body.innerHTML }, 300)</script>"""


def launcher(plant: Plant, node: vsync.Node) -> Launcher:
    """It keeps a process of each service running."""
    return Launcher(node, {name: partial(main, plant) for name, main in SERVICES.items()}, always=SERVICES)


class Floor:
    """What the observer has seen last."""

    def __init__(self) -> None:
        self.stages = dict.fromkeys((*WAFERS, "shipped"), 0)
        self.riding: dict[str, str] = {}
        self.members: dict[str, str] = {}
        self.news: deque[str] = deque(maxlen=12)

    async def observe(self, node: vsync.Node) -> None:
        """Look again and again, until all wafers are shipped."""
        failures = watching(node, failed=lambda site: self.news.append(f"node {site.site} has failed"))
        async with failures, News(node, "floor", str).subscribe() as postings:
            while any(self.stages[wafer] < len(STAGES) - 1 for wafer in WAFERS):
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
        return (
            f"{HEAD}<h1>The floor</h1><table><tr><th>{'<th>'.join(STAGES)}<tr><td>{'<td>'.join(cells)}</table>"
            f"<h2>Processes</h2>{'<br>'.join(services)}<h2>News</h2>{'<br>'.join(map(escape, reversed(self.news)))}"
        )
