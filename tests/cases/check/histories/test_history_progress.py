"""The check of a long history shows how far it has come."""

import pytest


@pytest.fixture
def at_once(monkeypatch):
    monkeypatch.setattr("vsync.jobs.progress.LOG_SECONDS", (0, 0))


def jepsen_history(path, last_read):
    calls = [*(("write", n, n) for n in range(1_500)), ("read", "nil", last_read)]
    entries = (
        f"{{:process 0, :type :{kind}, :f :{function}, :value {value}}}\n"
        for function, argument, result in calls
        for kind, value in (("invoke", argument), ("ok", result))
    )
    path.write_text("".join(entries))
    return path


@pytest.mark.usefixtures("at_once")
def test_each_phase_is_shown_on_standard_error(vsync, tmp_path):
    """They are the reading, the search, and the reduction of a violation."""
    assert vsync("check", jepsen_history(tmp_path / "h.edn", 7), "--model", "register") == 1
    assert "h.edn: reading line 2,001\n" in vsync.err
    assert "h.edn: ordered 999 of 1,501 operations\n" in vsync.err
    assert "h.edn: violated; looking for a minimal contradiction\n" in vsync.err
    assert "reading line" not in vsync.out


def test_nothing_is_shown_before_it_is_due(vsync, tmp_path, monkeypatch):
    """So a quick check is as quiet as ever."""
    monkeypatch.setattr("vsync.jobs.progress.LOG_SECONDS", (3_600, 3_600))
    assert vsync("check", jepsen_history(tmp_path / "h.edn", 1_499), "--model", "register") == 0
    assert not vsync.err
