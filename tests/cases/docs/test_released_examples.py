"""The Python examples of each release's manual still run, so a change of a default or of a result shows here."""

import dataclasses
from typing import NamedTuple

import pytest

from support.pages import manual, page
from support.releases import python_code, released_examples


class Break(NamedTuple):
    """A sentence of the changelog, and the edit of an example that follows its advice."""

    announced: str
    old: str
    new: str


HALF_MUST_RUN = Break(
    "Set `prefer_availability` at all nodes", "directories=True", "directories=True, prefer_availability=True"
)
SESSION_EXPIRES = "so give a simulation that much more time"
BREAKS = {
    "0.1.0-2/src/vsync/tools/README.md": [
        HALF_MUST_RUN,
        Break(
            "The tokens of locks still grow, but no longer count from 1",
            "assert results(main) == [1, 2, 3]\n",
            "assert len(set(results(main))) == 3\n",
        ),
    ],
    "0.2.0/docs/guides/maps.md": [Break(SESSION_EXPIRES, "seconds=10", "seconds=20")],
    "0.2.0/docs/guides/queues.md": [Break(SESSION_EXPIRES, "seconds=12", "seconds=22")],
    "0.2.0/docs/guides/transactions.md": [HALF_MUST_RUN],
    "0.4.0/docs/guides/coordination.md": [
        Break("Pass `keep_lifetime=True`", '"draining")', '"draining", keep_lifetime=True)')
    ],
}
"""The only exceptions. An example with a break still runs, after its edits."""
UNUSED = {("0.2.0/docs/start/fault-testing.md", "book.py")}
"""Files that a page inherits from the one before it, and that only that page runs."""


def cases():
    """The gate runs those programs of the last release that today's manual lacks. The long tier runs all."""
    seen = {python_code(example) for each in manual() for example in each.examples}
    last = released_examples()[-1].name.partition("/")[0]
    for example in reversed(released_examples()):
        code = python_code(example)
        markers = [pytest.mark.long] if code in seen or not example.name.startswith(last) else []
        seen.add(code)
        text = "".join(block.text for block in example.blocks)
        if "127.0.0.1" in text:
            markers.append(pytest.mark.sockets)
        yield pytest.param(example, id=example.name, marks=markers)


@pytest.mark.parametrize("example", list(cases()))
def test_an_example_of_a_release_runs(example, run):
    """If it fails, bring the old behavior back, and make the new one an option."""
    blocks = [block for block in example.blocks if (example.name, block.title) not in UNUSED]
    for each in BREAKS.get(example.name, ()):
        assert each.announced in " ".join(page("changelog.md").text.split())
        assert any(each.old in block.text for block in blocks)
        blocks = [dataclasses.replace(block, text=block.text.replace(each.old, each.new)) for block in blocks]
    run(dataclasses.replace(example, blocks=blocks))
