"""`without_local_constants` replaces internals of Hypothesis, and fails silently if a release moves them."""

import json
import subprocess
import sys
from pathlib import Path

PROGRAM = """
import json

from hypothesis import Phase, given, settings, strategies as st

import shop
from vsync.conform.isolation import without_local_constants


def draws_the_literal(derandomize):
    drawn = set()

    @settings(max_examples=60, database=None, derandomize=derandomize, phases=[Phase.generate], deadline=None)
    @given(st.lists(st.integers(), min_size=50, max_size=50))
    def search(numbers):
        drawn.update(numbers)

    search()
    return shop.PRICE in drawn


with without_local_constants():
    isolated = [draws_the_literal(False), draws_the_literal(True)]
print(json.dumps({"isolated": isolated, "plain": draws_the_literal(True)}))
"""


def test_no_literal_of_the_project_is_drawn_with_or_without_derandomize(tmp_path: Path) -> None:
    """The program has a process of its own, because our `conftest.py` isolates all searches of this one."""
    (tmp_path / "shop.py").write_text("PRICE = 731_904_286\n")
    (tmp_path / "program.py").write_text(PROGRAM)
    result = subprocess.run([sys.executable, "program.py"], cwd=tmp_path, stdout=subprocess.PIPE, check=True)
    drawn = json.loads(result.stdout)
    assert drawn["plain"], "Hypothesis no longer draws the literal at all, so this test shows nothing"
    assert drawn["isolated"] == [False, False]
