"""The page of a counterexample says nothing false about its run, and leads to the planted step."""

import json
import re

import pytest

from support.pictures import playbacks_in, steps_in

pytestmark = pytest.mark.java


def test_a_message_is_not_called_that_of_another_process_and_the_planted_step_is_a_link(vsync, tmp_path):
    """In this model, a process gives the final number to a message that it has not sent."""
    assert vsync("models", "MCAbcast_AnyoneOrders", "--cores", "1", "--counterexamples", tmp_path) == 0
    page = tmp_path / "MCAbcast_AnyoneOrders.html"
    link = re.search(r'first acts in <a [^>]*data-step-index="(\d+)">step', page.read_text(encoding="utf-8"))
    caption = steps_in(playbacks_in(page)[0])[int(link[1])]["caption"]
    assert "THE BUG" in caption
    assert "gives the message m1 the final number" in caption


@pytest.mark.long
def test_a_message_waits_only_at_its_destinations(vsync, tmp_path):
    """In this model, a process also holds messages that are only for others."""
    assert vsync("models", "MCAbcastLive_BeginsAhead", "--cores", "1", "--counterexamples", tmp_path) == 0
    lines = map(json.loads, (tmp_path / "MCAbcastLive_BeginsAhead.jsonl").read_text().splitlines())
    sent = [line for line in lines if line.get("event") == "multicast"]
    assert any("to" in line for line in sent)
    waiting = set()
    for step in steps_in(playbacks_in(tmp_path / "MCAbcastLive_BeginsAhead.html")[0]):
        for process, _, _, messages, _ in step["changes"]["rows"].values():
            waiting |= {(process, message) for message in re.findall(r"m\d+", messages)}
    assert waiting
    for line in sent:
        waits_at = {process for process, message in waiting if message == line["message"]}
        assert waits_at <= {*line.get("to", waits_at)}
