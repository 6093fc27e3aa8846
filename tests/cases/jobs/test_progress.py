"""`SearchProgress` shows a status that suits a terminal or a log, and holds a signal back until the report is shown."""

import io
import signal
import sys

import pytest

from vsync.errors import InputError
from vsync.jobs import progress as module
from vsync.jobs.progress import SearchProgress


class Screen(io.StringIO):
    def isatty(self) -> bool:
        return True


def output_of_a_search(monkeypatch, stream: io.StringIO) -> str:
    monkeypatch.setattr(sys, "stderr", stream)
    monkeypatch.setenv("TERM", "xterm")
    with SearchProgress("shop", 3, None, is_shown=True) as progress:
        progress.count_runs()
        progress.count_runs()
        progress.found("faults: 3", "saved at here")
        progress.found("faults: 2", "saved at here")
        progress.count_shrink_run()
    return stream.getvalue()


def test_a_terminal_keeps_only_the_news(monkeypatch):
    """Each status replaces the one before, and the last is erased."""
    monkeypatch.setattr(module, "SCREEN_SECONDS", (0, 0))
    drawn = [text.partition(", 0 s")[0] for text in output_of_a_search(monkeypatch, Screen()).split("\r\x1b[K")]
    assert drawn[1].startswith("shop: 1 of 3 runs")
    assert drawn[3] == "shop: found a failure in run 2, saved at here; shrinking\n"
    assert drawn[-2].startswith("shop: shrinking (faults: 2), attempt 1")
    assert drawn[-1] == ""


def test_a_log_gets_occasional_lines_and_the_news_at_once(monkeypatch):
    monkeypatch.setattr(module, "LOG_SECONDS", (0, 3600))
    status, news = output_of_a_search(monkeypatch, io.StringIO()).splitlines()
    assert status.startswith("shop: 1 of 3 runs, ")
    assert news == "shop: found a failure in run 2, saved at here; shrinking"


def test_a_log_that_has_a_status_also_gets_the_end(monkeypatch, capsys):
    """The search would look unfinished otherwise."""
    monkeypatch.setattr(module, "LOG_SECONDS", (0, 3600))
    with SearchProgress("shop", 2, None, is_shown=True) as progress:
        progress.count_runs()
        progress.count_runs()
    progress.finish()
    assert "shop: finished after 2 runs" in capsys.readouterr().err


def test_a_handler_of_the_application_gets_its_signal_after_the_report(capsys):
    """The code under test swallows the interruption and fails, which neither goes unnoticed nor counts."""
    shown_by_then = []
    before = signal.signal(signal.SIGTERM, lambda *_: shown_by_then.append(capsys.readouterr().err))
    try:
        with SearchProgress("shop", 3, None, is_shown=True) as progress:
            with pytest.raises(KeyboardInterrupt):
                signal.raise_signal(signal.SIGTERM)
            progress.must_stop()
            shown_by_then.append("the search has continued")
        progress.finish("the report")
    finally:
        signal.signal(signal.SIGTERM, before)
    assert shown_by_then == ["shop: stopped by SIGTERM. The smallest failing run so far:\nthe report\n"]


@pytest.mark.parametrize("limit", [0, -1, float("nan"), "60"])
def test_a_time_limit_must_be_a_positive_number(limit):
    with pytest.raises(InputError, match="positive number of seconds"):
        SearchProgress("shop", 3, limit, is_shown=False)
