"""`vsync models NAME --constant N=7` checks one model with other constants, as the user's own."""

import shlex

import pytest

from support.command_line import unwrapped
from support.effort import one_in
from support.paths import ROOT


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def add_to_the_first_table(spec, lines):
    table = spec / "models.toml"
    table.write_text(table.read_text().replace('note = "up to 2"', f'note = "up to 2"\n{lines}'))


def define(spec, lines):
    module = spec / "Counter.tla"
    module.write_text(module.read_text().replace("====", f"{lines}\n===="))


@pytest.mark.java
@pytest.mark.parametrize(
    ("name", "limit", "code", "verdict"),
    one_in(
        4,
        [
            ("CounterSmall", 3, 1, "violates Small"),
            ("CounterLarge", 4, 1, "violates Small"),
            ("CounterLarge", 1, 0, "holds in all 2 states"),
            ("Counter.tla CounterSmall.cfg", 3, 1, "violates Small"),
        ],
    ),
)
def test_the_exit_code_is_the_verdict_whatever_the_table_expects(vsync, spec, monkeypatch, name, limit, code, verdict):
    """No file changes, and the report has the new bound."""
    monkeypatch.chdir(spec)
    before = contents(spec)
    assert vsync("models", *name.split(), "--spec-directory", spec, "--constant", f"Limit={limit}") == code
    assert verdict in vsync.out
    assert f"Bounds: Limit = {limit}" in unwrapped(vsync.out)
    assert "expected" not in (vsync.out + vsync.err).lower()
    assert contents(spec) == before


@pytest.mark.long
@pytest.mark.java
def test_a_bundled_model_becomes_the_users_own_and_the_suggested_command_repeats_it(vsync):
    constants = ("--constant", "MaxCrashes=2", "--constant", "Talkers = {p1, p2}")
    assert vsync("models", "MCFlush_ForwardsNothing", *constants, "--cores", "1") == 1
    assert "Talkers = {p1, p2}; MaxViews = 2; MaxMulticasts = 1; MaxCrashes = 2" in unwrapped(vsync.out)
    assert "Checked by" in vsync.out
    assert "THE BUG" in unwrapped(vsync.out)
    assert shlex.join(("MCFlush_ForwardsNothing", *constants, "--variables")) in unwrapped(vsync.out)


@pytest.mark.java
@pytest.mark.parametrize(("limit", "note"), [(2, "may have had no effect"), (1, "CounterSmall has 3 states.")])
def test_a_pin_gives_only_a_note(vsync, spec, limit, note):
    add_to_the_first_table(spec, "states = 3\ndepth = 3")
    assert vsync("models", "CounterSmall", "--spec-directory", spec, "--constant", f"Limit={limit}", "--json") == 0
    [found] = vsync.json["notes"]
    assert note in found
    assert vsync.json["models"][0]["as_expected"]


@pytest.mark.long
@pytest.mark.java
def test_random_runs_are_kept_and_missed_cases_and_premises_give_only_notes(vsync, spec):
    define(spec, "NeverTwoInv == x # 2")
    add_to_the_first_table(spec, 'runs = 7\nreaches = ["NeverTwoInv"]')
    (spec / "premises.toml").write_text('[Counter]\nguarantees.Small = ["AtTwo"]\npremises.AtTwo = "x = 2"\n')
    assert vsync("models", "CounterSmall", "--spec-directory", spec, "--constant", "Limit=1") == 0
    assert "holds in 7 random runs" in vsync.out
    assert "Note: No run reaches AtTwo, so Small may hold only trivially." in vsync.out
    assert "Note: No run reaches the case NeverTwoInv." in vsync.out


@pytest.mark.long
@pytest.mark.java
def test_a_constant_may_replace_what_the_fix_of_a_bug_names(vsync, spec):
    table = spec / "models.toml"
    table.write_text(table.read_text().replace('by = "Small"', 'by = "Small"\nfix = { "Limit = 5" = "Limit = 2" }'))
    assert vsync("models", "CounterLarge", "--spec-directory", spec, "--constant", "Limit=4") == 1
    assert "Small is violated" in vsync.out


@pytest.mark.java
def test_a_false_assumption_is_no_verdict(vsync, spec):
    define(spec, "ASSUME Limit >= 2")
    assert vsync("models", "CounterSmall", "--spec-directory", spec, "--constant", "Limit=1") == 2
    assert "assumption" in vsync.err.lower()


def test_the_changed_model_is_exported(vsync, spec, tmp_path):
    folder = tmp_path / "plain"
    assert vsync("models", "CounterSmall", "--spec-directory", spec, "--constant", "Limit=7", "--export", folder) == 0
    assert unwrapped((folder / "CounterSmall.cfg").read_text()).startswith("CONSTANTS Limit = 7 SPECIFICATION Spec")


@pytest.mark.parametrize("name", ["CounterSmall", "Counter.tla CounterSmall.cfg"])
def test_a_misspelt_constant_is_not_exported(vsync, spec, monkeypatch, name):
    """Plain TLC would ignore it, and check the stored bounds."""
    monkeypatch.chdir(spec)
    assert vsync("models", *name.split(), "--spec-directory", spec, "--constant", "limit=7", "--export", "plain") == 2
    assert "did you mean Limit?" in unwrapped(vsync.err)
    assert not (spec / "plain").exists()


@pytest.mark.long
def test_the_name_of_a_module_is_refused(vsync, tmp_path):
    options = ("--constant", "MaxMulticasts=1", "--export", tmp_path)
    assert vsync("models", "Service", *options) == 2
    assert "Service is a module" in unwrapped(vsync.err)
    assert vsync("models", "MCGbcastService", *options) == 0


@pytest.mark.long
def test_the_module_of_an_exported_model_is_named(vsync, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert vsync("models", "MCFlushService", "--export", "plain") == 0
    assert vsync("models", "plain/MCFlushService.cfg") == 2
    assert "vsync models plain/MCFlush.tla plain/MCFlushService.cfg" in unwrapped(vsync.err)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "none is named"),
        (["CounterSmall", "CounterLarge"], "one model, not 2"),
        (["Counter.tla", "CounterSmall.cfg", "CounterLarge.cfg"], "one model, not 2"),
        (["Counter"], "Counter is a module"),
        (["CounterSmal"], "did you mean CounterSmall"),
        (["CounterSmall", "--engine", "apalache"], "--constant requires --engine tlc"),
        *(
            (["CounterSmall", *option.split()], f"cannot be combined with {option.split()[0]}")
            for option in ("--pin", "--full", "--changed", "--all", "--list", "--distributed", "--resume")
        ),
        (["CounterSmall", "--time-limit", "5"], "cannot be combined with --time-limit"),
        (["CounterSmall", "--dask", "tcp://127.0.0.1:1"], "cannot be combined with --dask"),
        (["CounterSmall", "--constant", "Limit"], "write `Name = value`"),
        (["CounterSmall", "--constant", "Limit=4 INVARIANT Small"], "write `Name = value`"),
        (["CounterSmall", "--constant", "Limit=4"], "both Limit = 4 and Limit = 1"),
        pytest.param(["CounterSmall", "--constant", "limit=4"], "did you mean Limit?", marks=pytest.mark.java),
        pytest.param(
            ["Counter.tla", "CounterSmall.cfg", "--constant", "limit=4"], "did you mean Limit?", marks=pytest.mark.java
        ),
    ],
)
def test_what_does_not_change_exactly_one_model_is_refused(vsync, spec, monkeypatch, words, message):
    monkeypatch.chdir(spec)
    assert vsync("models", *words, "--spec-directory", spec, "--constant", "Limit=1") == 2
    assert message in unwrapped(vsync.err)


@pytest.mark.long
@pytest.mark.java
def test_a_counterexample_shows_its_bounds_also_in_its_files(vsync, tmp_path):
    assert vsync("models", "MCFlush_ForwardsNothing", "--counterexamples", tmp_path) == 0
    assert "Checked:" not in vsync.out
    assert "Bounds: Process = {p1, p2, p3}" in unwrapped(vsync.out)
    for suffix in (".txt", ".html"):
        assert "Bounds: Process = {p1, p2, p3}" in (tmp_path / f"MCFlush_ForwardsNothing{suffix}").read_text()


@pytest.mark.java
@pytest.mark.long
def test_seven_sites_give_the_verdict_that_the_tutorial_shows(vsync):
    assert vsync("models", "MCFlushAnySize", "--constant", "N=7") == 0
    verdict = vsync.out.splitlines()[0]
    assert f"--constant N=7\n{verdict}\n" in (ROOT / "docs/start/model-checking.md").read_text()
