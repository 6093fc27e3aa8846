"""Measures the page of a long run: how long `vsync show` writes it, and how soon Chromium opens it and makes a step."""

import json
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from itertools import count, islice
from pathlib import Path
from statistics import median
from typing import Any, Final

import attrs

from vsync.errors import EngineError
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter

BROWSERS: Final = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
MEMBERS: Final = 5
ROUNDS_PER_VIEW: Final = 200
STEPS: Final = 300
"""Enough single steps to cross from one chunk of the page to the next."""
JUMPS: Final = 30
_TIMED: Final = """async ([steps, jumps]) => {
  // The second frame begins when the first has been painted.
  const painted = async () => { for (const _ of [1, 2]) await new Promise(requestAnimationFrame); };
  const timed = async action => {
    const began = performance.now();
    await action();
    await painted();
    return (performance.now() - began) / 1000;
  };
  while (!viewer.chunk) await painted();
  await painted();
  const opened = performance.now() / 1000, stepped = [], jumped = [];
  for (let k = 0; k < steps; k++) stepped.push(await timed(() => viewer.step(+1)));
  for (let k = jumps; k > 0; k--) jumped.push(await timed(() => viewer.go(Math.floor((viewer.last * k) / jumps))));
  return [opened, stepped, jumped];
}"""


@attrs.frozen(kw_only=True)
class ViewerSpeed:
    """The size of a page, and times by the clock. Those in the browser end when the picture has been painted."""

    events: int
    page_bytes: int
    write_seconds: float
    open_seconds: float
    step_seconds: float
    slowest_step_seconds: float
    slowest_jump_seconds: float


def measure_viewer(events: int, trace: Path | None = None) -> ViewerSpeed:
    """Measures the page of this trace, or of a generated one. Raises EngineError without Playwright and Chromium."""
    try:
        from playwright.sync_api import sync_playwright
    except ImportError:
        raise EngineError('Playwright is not installed: pip install ".[test]"') from None
    if (program := next(filter(None, map(shutil.which, BROWSERS)), None)) is None:
        raise EngineError(f"no browser is on the path: install one of {', '.join(BROWSERS)}")
    with tempfile.TemporaryDirectory(prefix="vsync-") as folder, sync_playwright() as driver:
        if trace is None:
            with TraceWriter(trace := Path(folder, "run.jsonl"), Header(source="vsync bench")) as writer:
                for fields in islice(_one_group(), events):
                    writer.write(fields)
        path, began = Path(folder, "run.html"), time.perf_counter()
        command = [sys.executable, "-m", "vsync.cli", "show", str(trace), "-o", str(path), "--json"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        written = time.perf_counter() - began
        if not path.exists():
            raise EngineError(f"vsync show has written no page: {done.stderr or done.stdout}")
        page = driver.chromium.launch(executable_path=program).new_page(viewport={"width": 1366, "height": 768})
        page.goto(path.as_uri())
        opened, steps, jumps = page.evaluate(_TIMED, [STEPS, JUMPS])
        return ViewerSpeed(
            events=json.loads(done.stdout)["events"],
            page_bytes=path.stat().st_size,
            write_seconds=written,
            open_seconds=opened,
            step_seconds=median(steps),
            slowest_step_seconds=max(steps),
            slowest_jump_seconds=max(jumps),
        )


def _one_group() -> Iterator[dict[str, Any]]:
    """Yields an endless legal run. Two members multicast at a time; now and then the oldest crashes, and one joins."""
    messages = (f"m{number}" for number in count(1))
    for view in count(1):
        members = [f"p{view + rank}" for rank in range(MEMBERS)]
        yield from ({"event": "install", "process": p, "view": {"id": view, "members": members}} for p in members)
        for turn in range(ROUNDS_PER_VIEW):
            sent = {members[(turn + offset) % MEMBERS]: next(messages) for offset in (0, 2)}
            yield from ({"event": "multicast", "process": p, "message": m} for p, m in sent.items())
            yield from ({"event": "deliver", "process": p, "message": m} for m in sent.values() for p in members)
        yield {"event": "crash", "process": members[0]}
