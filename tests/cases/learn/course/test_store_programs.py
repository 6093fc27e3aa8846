"""A store that would work in real processes also works in the simulated ones of the grader."""

import pytest

from support.effort import one_in
from support.solutions import write_solution

HELPER = """
from __future__ import annotations
from dataclasses import dataclass

Text = str
users = []

@dataclass
class Entry:
    text: Text
"""
IMPORT = ("import json", "import json, pickle, typing\nfrom lib import helper")
COUNT = "helper.users.append(1); assert helper.users == [1]; "
SERVER, CLIENT = "service = tools", "self.node, self.name, self.number ="
CHANGES = {
    "a folder without __init__.py": [IMPORT, (SERVER, COUNT + SERVER), (CLIENT, COUNT + CLIENT)],
    "an import in a function": [(SERVER, f"import lib.helper as helper; {COUNT}{SERVER}")],
    "a folder on sys.path": [
        ("import json", "import json, sys\nsys.path.append(__file__.replace('store.py', 'lib'))\nimport helper"),
        (SERVER, COUNT + SERVER),
    ],
    "importlib": [
        ("import json", "import json, importlib\nhelper = importlib.import_module('lib.helper')"),
        (SERVER, COUNT + SERVER),
    ],
    "annotations as text": [IMPORT, (SERVER, f"typing.get_type_hints(helper.Entry); {SERVER}")],
    "pickled objects": [
        IMPORT,
        ("key, text)))", "key, pickle.dumps(helper.Entry(text)).hex())))"),
        ("= change", "= change; e = pickle.loads(bytes.fromhex(text)); assert type(e) is helper.Entry; text = e.text"),
    ],
}


def assert_passes(changes, vsync, tmp_path):
    write_solution("store", tmp_path / "ada", changes)
    (tmp_path / "ada/lib").mkdir()
    (tmp_path / "ada/lib/helper.py").write_text(HELPER)
    assert vsync("grade", "store", tmp_path / "ada", "--stage", 1, "-o", tmp_path / "report", "--unconfined") == 0, (
        vsync.out
    )


@pytest.mark.parametrize("case", one_in(6, CHANGES))
def test_each_process_has_its_own_modules_under_their_real_names(case, vsync, tmp_path):
    assert_passes(CHANGES[case], vsync, tmp_path)


@pytest.mark.long
def test_the_time_limit_is_for_each_call(vsync, tmp_path):
    """The 22 calls of the first stage may take longer together."""
    assert_passes([("while True:", "while True:\n            await asyncio.sleep(1)")], vsync, tmp_path)


@pytest.mark.long
@pytest.mark.parametrize("name", ["mine.py", "Ada L. v2.py", "msgspec.py"])
def test_a_store_may_have_any_name(name, vsync, tmp_path):
    """That need not be one that `import` accepts, and it hides no installed module."""
    write_solution("store", tmp_path / "ada", [("import json", "import json\nfrom msgspec import Struct")])
    (tmp_path / "ada/store.py").rename(tmp_path / "ada" / name)
    assert vsync("grade", "store", tmp_path / "ada", "--stage", 1, "-o", tmp_path / "report", "--unconfined") == 0, (
        vsync.out
    )


def test_a_helper_gets_the_same_module_by_the_usual_name(vsync, tmp_path):
    """A second module would have other variables."""
    write_solution("store", tmp_path / "ada", [(SERVER, f"import helper; assert helper.Client is Client; {SERVER}")])
    (tmp_path / "ada/store.py").rename(tmp_path / "ada/mine.py")
    (tmp_path / "ada/helper.py").write_text("from store import Client")
    assert vsync("grade", "store", tmp_path / "ada", "--stage", 1, "-o", tmp_path / "report", "--unconfined") == 0, (
        vsync.out
    )
