"""Protocols, simulator, checkers and pictures run with nothing but the standard library, attrs and msgspec."""

import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

import vsync
from vsync.check.show.markup import escape, quoteattr

SOURCE = Path(vsync.__file__).parent
PROGRAM = Path(__file__).with_name("as_in_a_browser.py")
PACKAGES = ["traces", "check", "wire", "protocols", "site", "sim"]


def run_in_a_browser(*packages):
    environment = {"PYTHONPATH": str(SOURCE.parent), "PYTHONHASHSEED": "0"}
    command = [sys.executable, str(PROGRAM), *packages]
    return subprocess.run(command, env=environment, capture_output=True, encoding="utf-8", check=False)


def test_a_run_is_simulated_checked_and_drawn_as_in_a_browser():
    """All modules of these packages are imported and a picture is drawn, without threads or processes."""
    done = run_in_a_browser(*PACKAGES)
    assert done.returncode == 0, done.stderr
    assert ElementTree.fromstring(done.stdout).tag.endswith("svg")


def test_checkers_and_pictures_need_only_attrs_and_msgspec():
    """A program that only checks and draws traces loads no other package."""
    program = "import sys, vsync.check.checker, vsync.check.explanations.explain\n"
    program += "import vsync.check.show.page, vsync.check.show.svg\n"
    program += "print({name.partition('.')[0] for name in sys.modules} - sys.stdlib_module_names)"
    environment = {"PYTHONPATH": str(SOURCE.parent)}
    command = [sys.executable, "-S", "-c", f"import sys; sys.path += {sys.path!r}\n{program}"]
    done = subprocess.run(command, env=environment, capture_output=True, encoding="utf-8", check=True)
    of_python = {"__main__", "_missing_stdlib_info"}  # not in stdlib_module_names
    assert eval(done.stdout) - of_python <= {"vsync", "attr", "attrs", "msgspec", "typing_extensions"}


@pytest.mark.parametrize(
    ("package", "missing"),
    [("modelcheck.proofs", "z3"), ("cli.terminal", "rich"), ("modelcheck.tlc.engine_process", "subprocess")],
)
def test_a_package_that_needs_more_fails_to_import(package, missing):
    """This shows that the imitation of a browser can fail."""
    done = run_in_a_browser(package)
    assert f"No module named '{missing}', as in a browser" in done.stderr


def test_any_name_makes_a_picture_that_can_be_read():
    """XML forbids most control characters, and names of processes may have them."""
    name = "p\x01\x1b[2J<&>\"'\n\uffff\ud800\U0001f600"
    text = ElementTree.fromstring(f"<a b={quoteattr(name)}>{escape(name)}</a>")
    assert text.text == text.get("b") == "p\ufffd\ufffd[2J<&>\"'\n\ufffd\ufffd\U0001f600"
