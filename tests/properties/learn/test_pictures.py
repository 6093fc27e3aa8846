"""The pictures of the lessons say why each thing happens."""

import json
from functools import cache
from xml.etree import ElementTree

import pytest

from support.lessons import ALL, solution_of
from vsync.learn.answers import answer
from vsync.learn.pages import steps_of

pytestmark = pytest.mark.slow


@cache
def steps(number):
    return steps_of(ALL[number - 1])


def words_in(frame):
    texts = ElementTree.fromstring(frame["picture"]).iter("{http://www.w3.org/2000/svg}text")
    return " ".join(text.text or "" for text in texts)


@pytest.mark.parametrize(("lesson", "step", "present", "absent"), [
    (4, -1, ["stamp [1,1,0]", "holds back answer needs [1,0,0] waits for question", "clock [1,1,0]"], []),
    (5, 4, ["propose 2 for add", "add gets max(1,2)=2", "holds back double final 2 waits for add",
             "deliver add number 2 tie: A before B account 110"], []),
    (5, -1, ["add gets max(1,2,3)=3", "final 3 waits for double", "deliver double number 2"], ["tie"]),
    (5, 5, ["abcast add"], ["uniform"]),
    (8, -1, ["update: lost", "Vote", "flushes for view 2 stops sending", "Flush 2: update", "has every Flush",
             "view 2 B, C has every Ready stock 4"], []),
    (9, 2, ["slow link to C"], ["Vote", "has every Ready"]),
    (10, 3, ["starts again"], ["Flush"]),
    (10, -1, ["asks to join", "State", "state {old}"], ["Close"]),
    (13, 3, ["slow link to B, C", "Commit", "is excluded, so it stops", "update (+2 more)"], []),
    (13, -1, ["x, token 1", "y, token 2", "accepts x", "accepts y highest 2", "refuses z 1 < 2"], []),
])  # fmt: skip
def test_a_picture_shows_the_mechanism_and_nothing_that_distracts(lesson, step, present, absent):
    shown = steps(lesson)[step]
    words = words_in(shown.get("then", shown["frame"]))
    assert [each for each in present if each not in words] == []
    assert [each for each in absent if each in words] == []


def lab_after(lesson, moves):
    step = next(step for step in steps(lesson) if "lab" in step)
    request = {"setting": step["setting"], "protocol": step["protocol"], "moves": step["frame"]["moves"] + moves}
    return json.loads(answer(json.dumps(request | {"do": "play"})))


def test_the_wrong_decision_of_a_broken_protocol_is_drawn():
    words = words_in(lab_after(5, solution_of(ALL[4])))
    assert "propose 3 for add" in words
    assert words.count("add gets 2") == 1


def test_a_multicast_that_has_to_wait_says_so():
    assert "update must wait" in words_in(lab_after(10, ["join A", "A multicasts update"]))
    assert "must wait" not in words_in(lab_after(10, ["join B", "A multicasts update"]))


def test_coordinators_that_outbid_each_other_are_stopped_early():
    def after(*moves):
        request = {"do": "play", "setting": {"sites": 4}, "protocol": "takes_half_for_a_majority", "moves": moves}
        return json.loads(answer(json.dumps(request)))

    suspicions = ["A suspects C", "A suspects D", "C suspects A", "C suspects B", "settle"]
    partition = [f"hold {link}" for p in "AB" for q in "CD" for link in (f"{p}>{q}", f"{q}>{p}")]
    duel = after(*suspicions)
    assert duel["is_livelocked"]
    assert duel["rows"] < 100
    assert not after(*partition, *suspicions)["is_livelocked"]


def test_a_state_in_flight_is_drawn_to_the_joiner_and_travels_on_the_link_of_its_site():
    request = {"do": "play", "setting": steps(10)[0]["setting"], "protocol": "right", "moves": ["join B"]}
    packets = []
    while not (states := [each for each in packets if each["text"] == "State"]):
        assert len(request["moves"]) < 40
        request["moves"].append("step")
        packets = json.loads(answer(json.dumps(request)))["packets"]
    assert [(each["to"], each["link"]) for each in states] == [("B2", "A>B")]


@pytest.mark.parametrize("lesson", [9, 11])
def test_ticking_nothing_does_not_answer_every_question(lesson):
    assert any(step.get("answer") for step in steps(lesson))
