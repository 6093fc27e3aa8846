"""The examples of the last release's manual still run, so a change of a name, a default or a result shows here."""

import tomllib

import pytest

from support.page_runner import markers_of
from support.pages import Block, Example, manual, page
from support.released_examples import BROKEN, is_part_of, promised, released_examples

RELEASED = {example.name: example for example in released_examples()}
UPGRADE_STEPS = tomllib.loads(BROKEN.read_text(encoding="utf-8"))


def cases():
    """Yield the examples that `test_examples.py` does not run already, as part of today's manual."""
    today = [example for each in manual() for example in each.examples]
    for name, example in RELEASED.items():
        markers = markers_of(example)
        is_run = any(is_part_of(example, each) for each in today if markers_of(each) == markers)
        # One example always runs, so that this test has a case while the manual is unchanged.
        if not is_run or name in UPGRADE_STEPS or name == "docs/guides/transactions.md":
            yield pytest.param(name, id=name, marks=markers)


@pytest.mark.parametrize("name", list(cases()))
def test_an_example_of_the_last_release_runs_unless_it_is_listed_as_broken(name, run):
    """If users gain by your change, put its upgrade step into the changelog, and list it in `broken_examples.toml`."""
    example = Example(f"released/{name}", promised(RELEASED[name]))
    if name in UPGRADE_STEPS:
        with pytest.raises((Exception, SystemExit)):
            run(example)
    else:
        run(example)


@pytest.mark.main
def test_the_changelog_has_the_upgrade_step_of_each_broken_example():
    newest_section = page("changelog.md").text.split("\n## ")[1]
    for name, step in UPGRADE_STEPS.items():
        assert name in RELEASED, f"the last release's manual has no example {name}"
        assert step.strip(), f"{name} needs its upgrade step"
        assert step in newest_section, f"the changelog lacks the upgrade step of {name}"


def example_of(python, console):
    return Example("page", [Block("", "python", "", python), Block("", "console", "", console)])


@pytest.mark.parametrize(
    ("python", "console", "is_the_same"),
    [
        ("f( 1 )  # why\n", "$ vsync check t\nIt holds.\n$ python app.py\n7\n", True),
        ("f(1)\n", "$ vsync check t\nOther words.\n$ python app.py\n7\n", True),
        ("f(2)\n", "$ vsync check t\nIt holds.\n$ python app.py\n7\n", False),
        ("f(1)\n", "$ vsync check t --all\nIt holds.\n$ python app.py\n7\n", False),
        ("f(1)\n", "$ vsync check t\nIt holds.\n$ python app.py\n8\n", False),
    ],
)
def test_a_page_stands_for_an_old_example_only_if_it_differs_in_comments_or_our_wording(python, console, is_the_same):
    old = example_of("f(1)\n", "$ vsync check t\nIt holds.\n$ python app.py\n7\n")
    assert is_part_of(old, example_of(python, console)) == is_the_same
