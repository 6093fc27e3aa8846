"""Nothing that a student has done is lost: not by a restart, a reload, a turned page or a slip of the hand."""

import contextlib
import sqlite3
import stat
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from support.lessons import ALL, SOLUTIONS, solution_of
from support.student import Student, served_lessons, serving, student_at
from vsync.errors import InputError
from vsync.learn.server import Server
from vsync.learn.student_work import StudentWork

MOVES = ["A multicasts m1", "arrive A>B", "B multicasts m2", "arrive A>C"]


def in_chromium(test):
    return pytest.mark.browser(pytest.mark.sockets(test))


def test_each_course_has_its_own_work_in_a_private_file(tmp_path):
    path = tmp_path / "new" / "lessons.sqlite"
    StudentWork(path=path).updated({"code fifo": "π = '\ud800'", "won 1": True})
    assert StudentWork("other", path).updated({}) == {}
    assert StudentWork(path=path).updated({"won 2": True}) == {
        "code fifo": "π = '\ud800'",
        "won 1": True,
        "won 2": True,
    }
    assert stat.S_IMODE(path.stat().st_mode) == 0o600


def test_a_file_that_cannot_be_read_is_refused_and_stays(tmp_path):
    (damaged := tmp_path / "damaged").write_text("my notes, and no database")
    with pytest.raises(InputError, match="move a damaged file away"):
        StudentWork(path=damaged).updated({"won 1": True})
    assert damaged.read_text() == "my notes, and no database"


@pytest.mark.parametrize(
    ("change", "error"),
    [
        ("UPDATE format SET version = 3", "later release"),
        ("UPDATE format SET name = 'log of a vsync service'", "something other than work"),
        ("DROP TABLE format", "move a damaged file away"),
        ("UPDATE work SET value = '{'", "move a damaged file away"),
    ],
)
def test_a_database_of_another_version_or_format_is_refused_and_stays(tmp_path, change, error):
    work = StudentWork(path=tmp_path / "work")
    work.updated({"dark": True})
    with contextlib.closing(sqlite3.connect(work.path)) as database:
        database.executescript(change)
    before = work.path.read_bytes()
    with pytest.raises(InputError, match=error):
        work.updated({"large": True})
    assert work.path.read_bytes() == before


def test_several_servers_create_and_write_one_file_at_once(tmp_path):
    work, keys = StudentWork(path=tmp_path / "work"), [f"code {number}" for number in range(8)]
    with ThreadPoolExecutor(4) as servers:
        list(servers.map(work.updated, [{key: "text"} for key in keys]))
    assert work.updated({}) == dict.fromkeys(keys, "text")


@pytest.mark.long
@in_chromium
def test_all_work_is_there_after_a_restart_of_the_server(tmp_path):
    """That is so in another browser, too. The tab of the old server says that it cannot save."""
    work, rule = StudentWork(path=tmp_path / "work"), "Deliverable(m, rank, delivered) == FALSE"
    with contextlib.ExitStack() as running, student_at(running.enter_context(serving(Server(ALL, work))).address) as s:
        s.goes_to("1.8", "Lab")
        s.makes(*solution_of(ALL[0]))
        s.goes_to("3.6", "Exercise")
        s.writes(SOLUTIONS["fifo"])
        s.makes("Grade")
        s.goes_to("4.7", "delivering")
        s.writes(rule)
        s.goes_to("3.6", "Exercise")
        s.sees("Solved.")
        s.goes_to("free", "Free play")
        s.makes(*MOVES[:2], "Fork", *MOVES[2:], "Back")
        s.press("#dark")
        running.close()
        s.page.click("#large")
        s.sees("not saved", "#unsaved")
        s.sees("open the address that it prints", "#unsaved")
    with serving(Server(ALL, work)) as server, student_at(server.address) as s:
        s.sees("lab won")
        s.sees("exercise solved")
        expect(s.page.locator("#dark")).to_have_attribute("aria-pressed", "true")
        s.goes_to("3.6", "Exercise")
        assert s.has_written() == SOLUTIONS["fifo"]
        s.goes_to("4.7", "delivering")
        assert s.has_written() == rule
        s.goes_to("1.8", "Lab")
        s.sees("You win")
        s.goes_to("free", "Free play")
        s.makes("Forward")
        assert s.has_made() == MOVES
        s.makes("To fork 1")
        assert s.has_made() == MOVES[:2]
        assert "whenever vsync learn starts" in s.page.request.get(f"http://{server.hosts[0]}/old/").text()


@pytest.mark.long
@in_chromium
@pytest.mark.parametrize("size", [(1280, 800), (375, 660)], ids=["laptop", "phone"])
def test_a_slip_of_the_hand_does_no_harm(size):
    """The buttons stay under the pointer, the focus stays on its button, and Reset can be undone."""
    with served_lessons() as server, student_at(f"{server.address}#free") as student:
        page = student.page
        page.set_viewport_size({"width": size[0], "height": size[1]})
        student.makes(*MOVES)
        for name, count in (("Back", 1), ("Forward", 4)):
            page.locator(f"button[name={name}]").scroll_into_view_if_needed()
            box = page.locator(f"button[name={name}]").bounding_box()
            for _ in range(3):
                page.mouse.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
                student.waits()
            assert student.has_made() == MOVES[:count]
        student.makes("Reset", "Reset")
        page.reload()
        student.makes("Undo")
        assert student.has_made() == MOVES
        page.focus("button[name=step]")
        for _ in range(12):
            page.keyboard.press("Enter")
            student.waits()
        assert {*student.has_made()[4:]} == {"step"}
        expect(page.locator("button[name=step]")).to_be_focused()
        expect(page.locator("button[name=step]")).to_be_disabled()


@pytest.mark.long
@in_chromium
def test_a_link_does_not_destroy_a_run_and_its_impossible_move_is_named():
    with served_lessons() as server, student_at(f"{server.address}#free") as student:
        student.makes(*MOVES[:2])
        student.goes_to("free?moves=crash B,junk", "Free play")
        student.sees("Move 2 of this run, “junk”, is not possible", "#notice")
        student.page.click("#earlier summary")
        student.page.click("#earlier button")
        assert student.has_made() == MOVES[:2]


@pytest.mark.long
@in_chromium
def test_a_verdict_goes_with_its_text_and_replaced_text_comes_back():
    with served_lessons() as server, student_at(f"{server.address}#4.7") as student:
        page, held = student.page, []
        student.writes("my rule")
        student.makes("Try")
        student.sees("Violated.")
        student.makes("Start over")
        assert "Violated." not in page.inner_text("main")
        student.makes("Back to your text")
        assert student.has_written() == "my rule"

        is_check = '"do":"check"'
        page.route(
            "**/ask", lambda route: held.append(route) if is_check in route.request.post_data else route.fallback()
        )
        student.makes("Check with TLC")
        student.writes("another rule")
        held[0].fulfill(json={"verdict": "holds", "sentence": "This is about the first rule."})
        page.evaluate("[...Workbench.checks.values()][0].done")
        assert "It holds." not in page.inner_text("main")


@pytest.mark.long
@in_chromium
def test_shrinking_leaves_the_moves_of_the_lab_alone():
    with served_lessons() as server, student_at(f"{server.address}#9.5") as student:
        student.makes("hold D>C", "settle", "crash D", "settle")
        student.sees("You win, with 4 moves")
        student.page.click("button[name='Shrink the run']")
        student.sees("No move can be left out.", "#notice")


@pytest.mark.long
@in_chromium
def test_the_plain_editor_indents_and_numbers_its_lines():
    with served_lessons() as server, student_at(f"{server.address}#1.1") as student:
        page = student.page
        student.sees("Three copies")
        page.evaluate("DATA.course.editor = []")
        student.goes_to("3.6", "Exercise")
        page.fill("textarea", "if x:\n")
        for key in ("Tab", "Tab", "y", "Shift+Tab", "Escape", "Tab"):
            page.keyboard.press(key)
        assert page.input_value("textarea") == "if x:\n    y"
        assert page.inner_text(".numbered pre") == "1\n2"
        expect(page.locator("button[name=Grade]")).to_be_focused()
        student.looks("plain-editor")


@in_chromium
def test_a_tab_goes_on_from_what_was_done_in_another():
    with served_lessons() as server, student_at(f"{server.address}#3.6") as first:
        first.has_written()
        second = Student(first.page.context.browser.new_page(), by_keys=False)
        second.page.goto(f"{server.address}#3.6")
        second.writes("an hour of work")
        first.page.evaluate("dispatchEvent(new Event('focus'))")  # without a screen, all tabs have the focus
        first.waits()
        assert first.has_written() == "an hour of work"


@pytest.mark.long
@in_chromium
def test_on_a_full_disk_a_reload_shows_the_saved_and_the_unsaved_work(tmp_path):
    """Another course at the same port gets none of it."""
    work = StudentWork(path=tmp_path / "work")
    work.updated({"code fifo": "saved"})
    with contextlib.closing(sqlite3.connect(work.path)) as database:
        database.execute("CREATE TRIGGER no_room BEFORE INSERT ON work BEGIN SELECT RAISE(ABORT, 'disk is full'); END")
    with contextlib.ExitStack() as running, student_at(running.enter_context(serving(Server(ALL, work))).address) as s:
        s.page.on("dialog", lambda dialog: dialog.accept())
        s.goes_to("4.7", "delivering")
        s.writes("unsaved")
        s.page.reload()
        s.sees("disk is full", "#unsaved")
        assert s.has_written() == "unsaved"
        s.goes_to("3.6", "Exercise")
        assert s.has_written() == "saved"
        running.close()
        other = StudentWork("other", tmp_path / "other")
        with serving(Server(ALL, other, urlsplit(s.page.url).port)) as server:
            s.page.goto(server.address)
            s.sees("Virtual synchrony", "h1")
        assert other.updated({}) == {}


@pytest.mark.long
@in_chromium
def test_work_stays_with_its_lesson_when_a_teacher_puts_another_before_it(tmp_path):
    work = StudentWork(path=tmp_path / "work")
    with serving(Server(ALL[:1], work)) as server, student_at(f"{server.address}#1.8") as student:
        student.makes(*solution_of(ALL[0]))
        with serving(Server([ALL[2], ALL[0]], work)) as later:
            student.page.goto(later.address)
            student.sees("lab won", ".course li >> nth=1")
            assert "lab won" not in student.page.inner_text(".course li >> nth=0")
            student.goes_to("2.8", "Lab")
            student.sees("You win")


@pytest.mark.long
@in_chromium
def test_reset_can_be_undone_after_all_moves_have_been_taken_back():
    with served_lessons() as server, student_at(f"{server.address}#free") as student:
        student.makes(*MOVES[:2], "Back", "Back", "Reset")
        assert student.page.get_attribute("button[name=Undo]", "aria-disabled") == "false"
        student.makes("Undo", "Forward", "Forward")
        assert student.has_made() == MOVES[:2]


@pytest.mark.long
@in_chromium
def test_a_link_of_an_earlier_server_gives_its_run_if_the_advice_is_followed():
    with served_lessons() as server, student_at(f"{server.address}#free") as student:
        student.makes(*MOVES[:2])
        student.sees("paste it under “Open a saved run”", "#more")
        link = student.page.get_by_text("Link to this run").evaluate("link => link.href")
    with served_lessons() as server, student_at(server.address) as student:
        student.page.get_by_text("Open a saved run").click()
        field = student.page.get_by_label("Or its link")
        field.fill(link.partition("#")[0])
        field.press("Enter")
        student.sees("not the link of a run", "#notice")
        field.fill(link)
        field.press("Enter")
        student.sees("Free play", "h1")
        assert student.has_made() == MOVES[:2]


@pytest.mark.long
@in_chromium
def test_a_link_with_another_protocol_says_what_is_so():
    """Free play has only the right one. An unknown protocol is not the fault of a move."""
    with served_lessons() as server, student_at(f"{server.address}#free?protocol=junk&moves=crash B") as student:
        student.page.wait_for_selector("#notice:not(:empty)")
        student.page.evaluate("async () => { while (jobsLeft) await jobs; }")
        assert "unknown protocol 'junk'" in student.page.inner_text("#notice")
        student.goes_to("free?protocol=installs_at_once&moves=crash B", "A saved run")
        assert student.has_made() == ["crash B"]
        assert "undefined" not in student.page.inner_text("main")


@pytest.mark.long
@in_chromium
def test_a_suggested_change_does_not_wait_for_tlc_and_its_verdict_stays():
    with served_lessons() as server, student_at(f"{server.address}#4.7") as student:
        page, held, is_check = student.page, [], '"do":"check"'
        page.route(
            "**/ask", lambda route: held.append(route) if is_check in route.request.post_data else route.fallback()
        )
        student.writes("my rule")
        student.makes("Check with TLC", "Try")
        assert "Violated." in page.inner_text("#controls")
        held[0].fulfill(json={"verdict": "holds", "sentence": "This is about the first rule."})
        page.evaluate("[...Workbench.checks.values()][0].done")
        assert "Violated." in page.inner_text("#controls")


@pytest.mark.long
@in_chromium
def test_the_editor_stays_in_sight_when_a_typo_is_deleted_and_the_verdict_comes_back():
    with served_lessons() as server, student_at(f"{server.address}#4.7") as student:
        student.makes("Try", "Back to the editor")
        student.page.click(".editor")
        student.page.keyboard.press("x")
        student.sees("The text has changed")
        box = student.page.locator(".editor").bounding_box()
        student.page.keyboard.press("Backspace")
        student.sees("Violated.")
        assert student.page.locator(".editor").bounding_box() == box


@pytest.mark.long
@in_chromium
def test_the_warning_that_work_is_not_kept_covers_nothing(tmp_path):
    """It may stay for the whole lesson."""
    (tmp_path / "work").write_text("no database")
    with serving(Server(ALL, StudentWork(path=tmp_path / "work"))) as server, student_at(server.address) as student:
        student.goes_to("9.2", "The only witness")
        for look in ("dark", "large"):
            student.page.locator(f"#{look}").dispatch_event("click")
            student.sees("not saved", "#unsaved")
            warning = student.page.locator("#unsaved").bounding_box()
            for part in ("header", "#stage"):
                assert student.page.locator(part).bounding_box()["y"] >= warning["y"] + warning["height"], look
            student.looks(f"unsaved-{look}")
