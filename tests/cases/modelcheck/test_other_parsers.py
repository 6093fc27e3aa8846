"""All TLA+ that we write parses, with the bundled TLC and with today's.

Until November 2026, `SUBSET`, `UNION` and `DOMAIN` bound more tightly than the operators on sets. Now `SUBSET S \\ T`
is an error of precedence, and `SUBSET 1..3` means something else. With parentheses, all parsers read the same.
"""

import re
from collections.abc import Iterator

import pytest

from support.effort import sample
from support.paths import ROOT
from vsync.files.locate import spec_directory
from vsync.modelcheck.proofs.proofs import PROOFS
from vsync.modelcheck.proofs.tla import write
from vsync.modelcheck.proofs.wrappers import proof_models
from vsync.modelcheck.tla.tla_source import read_module, without_comments
from vsync.modelcheck.tlc.tlc import sany

TOKEN = re.compile(r'"(?:[^"\\\n]|\\.)*"|\w+|<<|>>|\\/|/\\|\.\.\.?|\\[A-Za-z]+|\S')
PREFIXES = ("SUBSET", "UNION", "DOMAIN")
OF_SETS = ("\\", "\\cup", "\\cap", "\\union", "\\intersect", "\\X", "\\times")
OPENS, CLOSES = ("(", "[", "{", "<<"), (")", "]", "}", ">>")

MODULES = sorted([*spec_directory().rglob("*.tla"), *(ROOT / "src").rglob("*.tla")])


def after_brackets(tokens: list[str], start: int) -> int:
    depth = 0
    for place in range(start, len(tokens)):
        depth += (tokens[place] in OPENS) - (tokens[place] in CLOSES)
        if depth == 0:
            return place + 1
    return len(tokens) - 1  # an excerpt may end within brackets


def after_operand(tokens: list[str], place: int) -> int:
    """Return the place behind a name or brackets, with all arguments, fields and primes."""
    while tokens[place] in PREFIXES:
        place += 1
    place = after_brackets(tokens, place)
    while tokens[place] in ("(", "[", "'", ".", "!"):
        place = place + 2 if tokens[place] in (".", "!") else after_brackets(tokens, place)
    return place


def ambiguous_in(text: str) -> Iterator[str]:
    """Yield each use of the three prefixes that is followed by an operator with which the parsers differ."""
    tokens = [*TOKEN.findall(text), "", ""]
    for place, token in enumerate(tokens):
        if token in PREFIXES:
            end = after_operand(tokens, place + 1)
            if tokens[end] == ".." or (token != "DOMAIN" and tokens[end] in OF_SETS):
                yield " ".join(tokens[place : end + 1])


def written_texts() -> Iterator[tuple[str, str]]:
    """Yield the modules, and the TLA+ in the manual and the lessons."""
    for path in (*MODULES, *(ROOT / "tests" / "cases").rglob("*.tla")):
        yield str(path), read_module(path).plain
    pages = [ROOT / "README.md", *(path for top in ("docs", "spec", "src") for path in (ROOT / top).rglob("*.md"))]
    for path in pages:
        for block in re.findall(r"^ *```+ ?tla\b(.*?)^ *```", path.read_text("utf-8"), re.DOTALL | re.MULTILINE):
            yield str(path), without_comments(block)


@pytest.mark.parametrize(
    ("text", "is_ambiguous"),
    [
        (r"x \in SUBSET S \ {{}}", True),
        (r"UNION {f[k] : k \in K}" + "\n  \\cup T", True),
        (r"SUBSET I!Members(views[1])[2].of' \cap T", True),
        (r"SUBSET DOMAIN f \ {{}}", True),
        ("SUBSET 1..3", True),
        (r"(SUBSET S) \ {{}}", False),
        (r"SUBSET (S \ T)", False),
        (r"T \cup UNION S", False),
        (r"DOMAIN f \ {1}", False),
        (r"x \in SUBSET S \/ y \in UNION S", False),
    ],
)
def test_the_form_on_which_the_parsers_differ_is_recognized(text: str, is_ambiguous: bool) -> None:
    assert any(ambiguous_in(text)) == is_ambiguous


@pytest.mark.long
def test_no_text_has_that_form() -> None:
    """Write `(SUBSET S) \\ T`."""
    assert [(place, form) for place, text in written_texts() for form in ambiguous_in(text)] == []


@pytest.mark.parametrize("name", sample(PROOFS, "directories"))
def test_nor_have_the_modules_that_a_proof_generates(name: str) -> None:
    models = proof_models(spec_directory() / "checks" / "apalache" / "apalache.toml")
    wrappers = [text for model in models if model.proof == name for text in model.generated.values()]
    assert wrappers
    assert [form for text in (write(PROOFS[name]), *wrappers) for form in ambiguous_in(without_comments(text))] == []


@pytest.mark.long
@pytest.mark.java
def test_each_module_parses() -> None:
    """The parser reaches all modules from those that no other uses. A trace module of a user needs its log."""
    used = {name for path in MODULES for name in read_module(path).uses}
    outermost = [path for path in MODULES if path.stem not in used and "VsyncGiven" not in read_module(path).uses]
    parsed = sany(*outermost, library=sorted({path.parent for path in MODULES}), timeout_seconds=None)
    assert parsed.ok, parsed.message
