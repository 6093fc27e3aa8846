"""A run that another has replaced can be opened again, whichever tab or server has made it."""

import json

import pytest
from playwright.sync_api import expect

from support.lessons import ALL, solution_of
from support.student import Student, served_lessons, serving, student_at
from vsync.learn.server import Server
from vsync.learn.student_work import StudentWork

pytestmark = [pytest.mark.browser, pytest.mark.sockets]

OWN, OTHER = ["A multicasts m1", "arrive A>B"], ["crash B", "crash C"]


def second_tab(student, address):
    """It shares the browser's storage, as a real tab does."""
    with student.page.expect_popup() as opened:
        student.page.evaluate("address => { open(address, '_blank', 'noopener'); }", address)
    return Student(opened.value, by_keys=False)


@pytest.mark.long
def test_two_servers_keep_the_runs_of_both_and_a_tab_undoes_its_own_reset(tmp_path):
    work = StudentWork(path=tmp_path / "work")
    with serving(Server(ALL, work)) as one, serving(Server(ALL, work)) as other, student_at(one.address) as first:
        first.goes_to("free", "Free play")
        second = second_tab(first, f"{other.address}#free")
        second.sees("Free play", "h1")
        first.makes(*OWN)
        second.makes(*OTHER)
        first.makes("Reset")
        second.makes("Reset")
        first.makes("Undo")
        assert first.has_made() == OWN
        second.page.close()

        first.page.reload()
        first.makes("Back", "arrive A>C")
        assert first.has_earlier_runs() == [OWN, OTHER]
        first.opens_earlier_run(OTHER)
        assert first.has_made() == OTHER


@pytest.mark.long
def test_links_replace_no_run_for_good_and_twenty_runs_are_kept():
    runs = [[f"A multicasts m{number}"] for number in range(23)]
    with served_lessons() as server, student_at(f"{server.address}#free") as student:
        student.makes(*OWN)
        for moves in runs[:2]:
            student.goes_to(f"free?moves={moves[0]}", "Free play")
            student.sees(moves[0], "#spoken")
        assert student.has_earlier_runs() == [runs[0], OWN]
        student.page.evaluate("runs => runs.forEach(moves => Run.shown.go(() => ({ moves })))", runs[2:])
        assert student.has_earlier_runs() == runs[-2:1:-1]
        assert len([key for key in server.work.updated({}) if key.startswith("run free: ")]) == 21


def test_an_exported_site_keeps_the_runs_of_each_tab_and_those_of_0_13_0():
    """The server plays the moves here, in place of Pyodide. The work is in the browser."""
    with served_lessons() as server:
        course = server.files["course.js"]() + b"DATA.course.backend.pyodide = 'none';"
        backend = server.files["backend.js"]().replace(b"? new Pyodide() : null", b"? null : null")
        server.files |= {"course.js": lambda: course, "backend.js": lambda: backend}
        with student_at(f"{server.address}#1.1") as first:
            current = {"protocol": "right", "moves": OWN[:1], "ahead": []}
            replaced = {"protocol": "right", "moves": ["crash A"], "ahead": [], "isReset": True}
            for key, value in {"run free": current, "run free replaced": replaced}.items():
                first.page.evaluate("item => localStorage.setItem(...item)", [f"vsync {key}", json.dumps(value)])
            first.goes_to("free", "Free play")
            first.makes(OWN[1])
            second = second_tab(first, f"{server.address}#free")
            second.makes("Reset", *OTHER)
            first.makes("Reset", "Undo")
            assert first.has_made() == OWN
            assert first.has_earlier_runs() == [OTHER, ["crash A"]]
            assert first.page.evaluate("Object.keys(localStorage).length") == 5
        assert server.work.updated({}) == {}


@pytest.mark.long
def test_an_open_list_of_lessons_tells_what_has_become_of_the_work():
    """Another tab wins a lab, and then the file is damaged."""
    with served_lessons() as server, student_at(server.address) as student:
        student.makes("running")
        second_tab(student, f"{server.address}#1.8").makes(*solution_of(ALL[0]))
        student.sees("lab won", ".course li >> nth=0")
        server.work.path.write_text("no database")
        student.page.reload()
        student.sees("move a damaged file away", "#unsaved")


def test_a_move_takes_neither_the_focus_nor_the_address_elsewhere():
    with served_lessons() as server, student_at(f"{server.address}#9.5") as student:
        page = student.page
        student.makes("process D")
        page.locator(".menu button[value='hold D>C']").press("Enter")
        student.waits()
        expect(page.locator("button[name='process D']")).to_be_focused()

        # The next page waits for the saved work, so the move ends first.
        page.evaluate("""() => {
          document.querySelector("button[name=settle]").click();
          sending = jobs;
          byId("next").click();
        }""")
        student.sees("6\u00a0of", "#where")


def entries(student):
    return student.page.locator("#earlier button").all_inner_texts()


@pytest.mark.long
def test_an_entry_says_how_its_run_has_ended_and_opens_at_that_end():
    """The student wins, takes two moves back, and makes another."""
    win = solution_of(ALL[2])
    with served_lessons() as server, student_at(f"{server.address}#3.5") as student:
        student.makes(*win, "Back", "Back", "arrive A>C")
        student.press("#earlier summary")
        assert entries(student)[0].startswith("4 moves · broken protocol · won · ")
        student.opens_earlier_run(win)
        assert student.has_made() == win
        student.sees("You win, with 4 moves")
        assert entries(student)[0].startswith("3 moves · broken protocol · not won · ")
        student.looks("earlier-win")


@pytest.mark.long
def test_runs_that_differ_only_in_their_last_move_can_be_told_apart():
    start = [f"A multicasts message{number}" for number in range(8)]
    ends = ["arrive A>B", "arrive A>C", "crash A"]
    with served_lessons() as server, student_at(f"{server.address}#free") as student:
        student.sees("Free play", "h1")
        runs = [[*start, end] for end in ends] + [[]]
        student.page.evaluate("runs => runs.forEach(moves => Run.shown.go(() => ({ moves })))", runs)
        student.press("#earlier summary")
        assert student.page.locator("#earlier b").all_inner_texts() == ends[::-1]
        assert entries(student)[0].startswith("9 moves · right protocol · nothing violated · ")
        is_whole = "all => all.every(each => each.scrollHeight <= each.clientHeight)"
        assert student.page.locator("#earlier span").evaluate_all(is_whole)
        student.looks("earlier-ends")


@pytest.mark.long
def test_a_protocol_that_forbids_some_moves_says_so_and_the_whole_run_stays():
    moves = [*solution_of(ALL[5]), "arrive B>A", "arrive A>B", "arrive A>B"]
    with served_lessons() as server, student_at(f"{server.address}#6.6") as student:
        student.makes(*moves)
        student.page.click("button[name='Right protocol']")
        student.sees("This protocol allows only 6 of your 7 moves. The whole run is under “Earlier runs”.", "#notice")
        student.looks("earlier-notice")
        student.makes("Broken protocol")
        student.opens_earlier_run(moves)
        assert student.has_made() == moves


@pytest.mark.long
def test_a_win_stays_a_win_when_its_moves_are_tried_with_the_right_protocol():
    win = solution_of(ALL[2])
    with served_lessons() as server, student_at(f"{server.address}#3.5") as student:
        student.makes(*win, "Now try the right protocol", "Reset")
        student.press("#earlier summary")
        assert entries(student)[0].startswith("4 moves · broken protocol · won · ")
        student.opens_earlier_run(win)
        student.sees("You win, with 4 moves")


@pytest.mark.long
def test_a_win_stays_in_the_list_when_its_moves_are_continued_with_the_right_protocol():
    win = solution_of(ALL[2])
    with served_lessons() as server, student_at(f"{server.address}#3.5") as student:
        student.makes(*win, "Now try the right protocol", "settle", "Reset")
        student.opens_earlier_run(win)
        student.sees("You win, with 4 moves")


@pytest.mark.long
def test_forward_stops_before_a_move_that_the_protocol_forbids_and_loses_no_move():
    """With the right protocol, A has not yet sent the packet of the sixth move."""
    win = [*solution_of(ALL[11])[:4], "arrive A>B", "arrive A>C", "settle"]
    with served_lessons() as server, student_at(f"{server.address}#12.5") as student:
        student.makes(*win, "Side by side", "Back", "Back", "Right protocol")
        for _ in range(2):
            student.page.click("button[name=Forward]")
            student.sees("This protocol does not allow your next move, “arrive A>C”.", "#notice")
        student.looks("forward-notice")
        student.makes("Broken protocol", "Forward", "Forward")
        assert student.has_made() == win
