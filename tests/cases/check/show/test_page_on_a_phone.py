"""The page of a run on a narrow screen, in Chromium."""

import pytest

from support.student import student_at
from vsync.check.show.mechanism import Mechanism, Move
from vsync.check.show.model import Model
from vsync.check.show.page import Sheet, as_page
from vsync.traces.format import Installed, View
from vsync.traces.record import Record

pytestmark = [pytest.mark.browser, pytest.mark.sockets]


def test_the_link_in_the_verdict_shows_its_step_with_the_whole_caption(tmp_path):
    record = Record([Installed(line=2, process="p", view=View(id=1, members=("p",)))])
    long_caption = "p does something that takes many words. " * 8 + "THE BUG."
    moves = [Move(end=1, caption=caption) for caption in ("At first.", long_caption, "At last.")]
    model = Model(record, record.events, mechanism=Mechanism(entries=[2], moves=moves), has_trace=False)
    sheet = Sheet(name="run", model=model, opens_at_end=True, linked_step=2)
    path = tmp_path / "run.html"
    path.write_text(as_page([sheet], "run", "The planted bug first acts in step 2."), encoding="utf-8")
    with student_at(path.as_uri(), by_keys=True) as student:
        student.page.click("header a")
        student.sees("THE BUG", ".caption")
        assert student.page.locator(".caption").evaluate("caption => caption.scrollHeight <= caption.clientHeight")
