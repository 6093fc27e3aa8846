"""The page of a run has its packets, whether it is written with the run or by `vsync show --packets`."""

import html
import re
from pathlib import Path

from support.pictures import having, history_in, playbacks_in
from vsync.conform import Scenario, Settings, run_scenario
from vsync.conform.evidence import save
from vsync.conform.moves import Crash, Delay, Duplicate, Lose, Multicast, Wait
from vsync.conform.packets import _label
from vsync.conform.slicing import sliced


def fates(page, link):
    titles = (arrow[0].text for arrow in having(history_in(playbacks_in(page)[0]), "arrow"))
    return [found[1] for title in titles if (found := re.search(rf"m1.* from {link}: ([a-z ]+)$", title))]


def test_lost_duplicated_and_late_packets_are_told_apart(vsync, program):
    faults = Lose("n1", "n3", 500), Duplicate("n1", "n2", 1), Delay("n1", "n4", 900)
    scenario = Scenario(4, (*faults, Multicast("n1"), Wait(3), Multicast("n2")))
    save(sliced(run_scenario(program(), Settings(level="causal"), scenario)), "run")
    assert vsync("show", "run/run.jsonl", "--packets", "-o", "shown.html") == 1
    for page in ("run/run.html", "shown.html"):
        assert fates(page, "n1 to n2") == ["arrived", "arrived"]
        assert fates(page, "n1 to n3") == ["lost", "lost", "arrived"], "further retransmissions are only counted"
        assert fates(page, "n1 to n4") == ["in flight", "in flight"]
    for other in ("", "no JSON"):
        Path("run/steps.jsonl").write_text(other)
        assert vsync("show", "run/run.jsonl", "--packets") == 2
        assert "does not have the steps" in vsync.err


def test_the_label_of_a_packet_begins_with_its_type():
    assert _label(b'{"message":{"Data":"%b"},"type":"install"}' % (b"A" * 2000)).startswith("install ")


def test_a_run_without_progress_does_not_look_fine(vsync, program):
    command = program(('self.tell("multicast_ok", message=message)', "return"))
    run = run_scenario(command, Settings(level="fifo"), Scenario(2, (Multicast("n1"),)))
    page = html.unescape(save(run, "run")["picture"].read_text(encoding="utf-8"))
    assert run.failure.details
    for line in run.failure.details:
        assert line in page
    assert vsync("show", "run/run.jsonl") == 1
    assert "MulticastLiveness is broken" in vsync.out


def test_a_run_is_drawn_even_if_its_profile_renumbers_the_views(program):
    request = "    def on_request(self, body):\n"
    keeps_the_number = f'{request}        "view" in body and self.tell("install", view=body["view"] | {{"id": 1}})\n'
    settings = Settings(level="views", profile="same-view")
    run = run_scenario(program((request, keeps_the_number)), settings, Scenario(3, (Crash("n3"),)))
    assert run.failure
    assert save(sliced(run), "run")["picture"].exists()


def test_the_folder_of_a_failing_run_is_one_run_and_its_pages_name_the_fault(vsync, program):
    scenario = Scenario(3, (Delay("n1", "n3", 10), Multicast("n1"), Wait(1), Multicast("n2")))
    save(sliced(run_scenario(program(), Settings(level="causal"), scenario)), "failure")
    assert vsync("show", "failure") == 1
    for page in ("failure/run.html", "failure.html"):
        assert "packets from n1 to n3 are held back for 10 ms" in Path(page).read_text(encoding="utf-8")
