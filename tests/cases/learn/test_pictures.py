"""The pictures of the lessons say why each thing happens."""

import json
from functools import cache

import pytest

from support.lessons import ALL, solution_of
from support.pictures import all_words, cards_at, having, history_in, overlapping, place_of, stage_at, tip_of, words
from vsync.check.show.legend import protocol_rules
from vsync.check.show.playback import playback_of
from vsync.errors import InputError
from vsync.learn.answers import answer
from vsync.learn.mistakes import right
from vsync.learn.pages import live_group, steps_of
from vsync.learn.pictures import model_of, step_with
from vsync.learn.run import Setting
from vsync.learn.schedules import played


@cache
def steps(number):
    return steps_of(ALL[number - 1])


def words_in(frame):
    return all_words(frame["playback"])


@pytest.mark.parametrize(("lesson", "step", "present", "absent"), [
    (4, -1, ["answer [1,1,0]", "C holds back answer (waits for question)", "clock [1,1,0] for A, B, C"], []),
    (5, 4, ["propose 2 for add", "gives add the final number max(1,2)=2", "double final 2 waits behind add",
             "add (number 2; tie: A before B)", "account 220"], []),
    (5, -1, ["double final 2", "add final 3", "account 210"], ["propose 2"]),
    (5, 5, ["abcast add"], ["uniform"]),
    (8, 1, ["Take-over", "Promise", "Vote", "Commit"], ["view agreed"]),
    (8, -1, ["update (lost)", "view agreed", "flushes for view 2 (stops sending)", "Flush for view 2: update",
             "has every Flush", "view 2 (B, C): has every Ready", "stock 4"], []),
    (9, 2, ["slow link to C"], ["Vote", "has every Ready"]),
    (9, 3, ["Flush for view 3: update"], ["empty"]),
    (10, 3, ["starts again"], ["Flush"]),
    (10, -1, ["asks to join", "State", "state {old}"], ["Close"]),
    (13, 3, ["slow link to B, C", "Commit", "A stops (it is excluded)", "has stopped"], ["crash", "lost", "disk"]),
    (13, -1, ["x, token 1", "y, token 2", "accepts x", "accepts y (highest 2)", "refuses z (1 < 2)", "accepted x, y"],
     []),
])  # fmt: skip
def test_a_picture_shows_the_mechanism_and_nothing_that_distracts(lesson, step, present, absent):
    shown = steps(lesson)[step]
    said = words_in(shown.get("then", shown["frame"]))
    assert [each for each in present if each not in said] == []
    assert [each for each in absent if each in said] == []


@pytest.mark.parametrize(("lesson", "step", "process", "ending"), [
    (4, 3, "C", "clock [0,0,0] for A, B, C delivered nothing waiting answer [1,1,0] waits for question"),
    (5, 4, "A", "add proposed 1 proposals: A 1, B ? double proposed 2 waits for B's final number"),
    (5, 5, "B", "waiting add proposed 2 waits for A's final number double final 2 waits behind add"),
    (6, 3, "A", "suspects C Vote from A B ? C ?"),
    (8, 4, "B", "for view 2 stock 4 delivered update keeps copy of update Flush from B C ? Ready from B ? C ?"),
    (8, 4, "C", "Flush from B C Ready from B ? C"),
    (8, 5, "C", "view 2: B, C stock 4 delivered update"),
    (12, 3, "C", "interest waits until all have settled Close from A B ? C Settled A ? B ? C ?"),
])  # fmt: skip
def test_a_card_says_what_its_process_waits_for(lesson, step, process, ending):
    """An answer that has not come has a question mark."""
    assert cards_at(steps(lesson)[step - 1]["frame"]["playback"])[process].endswith(ending)


def test_a_packet_that_has_not_left_its_computer_does_not_get_far():
    history = history_in(steps(1)[3]["frame"]["playback"])
    (lost,), (arrived,) = having(history, "lost"), having(history, "arrived")
    assert place_of(lost)[1] < tip_of(lost)[1] < tip_of(arrived)[1]


@pytest.mark.parametrize("lesson", [2, 5, 6, 9, 12, 13])
def test_no_card_packet_or_label_hides_another(lesson):
    """These lessons have the most packets in flight."""
    for number, step in enumerate(steps(lesson), start=1):
        playback = step["frame"]["playback"]
        for picture in (stage_at(playback), stage_at(playback, layout="narrow"), history_in(playback)):
            assert overlapping(picture) == [], number


def model_after(moves):
    return model_of(played(Setting(shows=("packets", "flushes")), right, moves.split(", "), recording=True))[0]


TWO_ABCASTS = "A abcasts x, B abcasts y, arrive A>B, arrive A>C, arrive B>C, arrive B>A, arrive A>B, arrive C>B"
A_LOSS = "A multicasts x, arrive A>B, crash A, lose A>C, B suspects A, settle"


def test_a_packet_is_named_once_where_it_is_sent():
    """The arrows say who sends it to whom."""
    history = history_in(playback_of(model_after("A multicasts x, B gbcasts y, settle")))
    assert sorted(words(each) for each in having(history, "sending") if "Settled" in words(each)) == ["Settled"] * 3
    assert sum("Settled" in arrow[0].text for arrow in having(history, "arrow")) == 6
    assert "→" not in words(history)


def test_the_voting_on_a_view_is_one_mark_unless_it_is_the_subject():
    def history_after(moves, shows):
        run = played(Setting(shows=shows), right, moves.split(", "), recording=True)
        history = history_in(playback_of(model_of(run)[0]))
        return len(having(history, "agreement")), {"Take-over", "Commit"}.intersection(words(history).split())

    assert history_after(A_LOSS, ("flushes",)) == (1, set())
    assert history_after(A_LOSS, ("packets",)) == (0, {"Take-over", "Commit"})
    assert history_after("A multicasts x, crash A, B suspects A", ("flushes",)) == (0, {"Take-over"}), "no result yet"


def history_of_messages(moves):
    return history_in(playback_of(model_of(played(Setting(shows=()), right, moves.split(", "), recording=True))[0]))


def test_the_history_labels_a_suspicion_only_if_it_is_a_move():
    assert words(history_of_messages("crash A, settle")).count("suspects A") == 0
    assert words(history_of_messages("crash A, B suspects A, settle")).count("suspects A") == 1


@pytest.mark.parametrize(("moves", "arrows"), [
    ("A gbcasts x, settle", ["Close: x from A to B: arrived", "Close: x from A to C: arrived"]),
    ("hold A>C, A suspects C, settle, crash C", []),
    ("hold A>C, A suspects C, arrive A>C, crash C, crash B", ["Propose A, B from A to C: arrived"]),
])  # fmt: skip
def test_a_picture_of_messages_has_no_packet_that_tells_nothing_new_or_was_held_in_vain(moves, arrows):
    drawn = [arrow[0].text for arrow in having(history_of_messages(moves), "arrow")]
    assert [each for each in drawn if not each.endswith("in flight")] == arrows


@pytest.mark.parametrize("moves", [TWO_ABCASTS, "A multicasts x, crash A, lose A>B, lose A>C, settle"])
def test_a_history_is_the_same_however_its_shapes_are_stored(moves, monkeypatch):
    """That of a long run stores them many times, and in many strips. Two losses in a row still share their label."""
    expected = playback_of(model_after(moves))
    monkeypatch.setattr("vsync.check.show.history._LOOSE_SHAPES_MAX", 0)
    monkeypatch.setattr("vsync.check.show.shapes.STRIP_WIDTH", 50)
    assert playback_of(model_after(moves)) == expected


def test_a_delivery_names_a_tie_only_if_there_is_one():
    said = all_words(playback_of(model_after("A abcasts x, B abcasts y, arrive B>C, arrive A>C, settle")))
    assert [each in said for each in ("max(1,2,3)=3", "y (number 2)", "tie")] == [True, True, False]


@pytest.mark.parametrize(("moves", "label"), [
    (A_LOSS, "lost (to C)"), ("A multicasts x, crash A, lose A>B, lose A>C", "lost (to B, C)"),
])  # fmt: skip
def test_a_loss_names_its_destination_and_touches_no_label(moves, label):
    history = history_in(playback_of(model_after(moves)))
    assert (label in words(history), words(history).count("lost")) == (True, 1)
    assert overlapping(history) == []


def test_a_process_is_drawn_on_the_computer_that_it_shares():
    playback = steps(10)[2]["frame"]["playback"]
    assert "runs on B's computer" in cards_at(playback)["B2"]
    assert len(having(stage_at(playback), "host")) == 1


def test_a_question_about_writes_shows_them_and_the_disk_but_not_the_answer():
    playback = steps(13)[2]["frame"]["playback"]
    writes = [words(each) for each in having(stage_at(playback), "packet") if each.get("data-link").endswith(">disk")]
    assert writes == ["x, token 1", "z, token 1", "y, token 2"]
    assert cards_at(playback)["disk"].endswith("accepted nothing")


def test_the_stage_of_the_opening_group_keeps_its_size_through_the_handover():
    live = live_group()
    assert live["frame"]["playback"]["stages"] == live["recorded"]["playback"]["stages"]


def test_each_message_that_waits_has_one_stripe_of_its_own():
    """At B, the final number of y puts it behind x."""
    stripes = having(history_in(playback_of(model_after(TWO_ABCASTS))), "hold")
    assert sorted(stripe[0].text for stripe in stripes) == ["x is held back"] * 3 + ["y is held back"] * 3
    assert len({stripe.get("y") for stripe in stripes}) == 6


def test_a_packet_counts_those_behind_it_that_find_no_room():
    stage = stage_at(playback_of(model_after(", ".join(f"A multicasts m{number}" for number in range(5)))))
    on_link = [words(packet) for packet in having(stage, "packet") if packet.get("data-link") == "A>B"]
    assert on_link[-1].endswith(f" {5 - len(on_link)} more")


def test_a_page_gives_the_rules_of_only_the_protocols_that_it_shows():
    of_abcast, of_flush = (protocol_rules([model_after(moves)]) for moves in (TWO_ABCASTS, A_LOSS))
    assert ("lowest number" in of_abcast, "every Ready" in of_abcast) == (True, False)
    assert ("lowest number" in of_flush, "every Ready" in of_flush) == (False, True)


def test_look_names_an_event_or_a_note():
    run = played(Setting(), right, ["A abcasts x", "crash C", "A suspects C", "settle"], recording=True)
    model = model_of(run)[0]
    order = [step_with(label, model) for label in ("view 1", "abcast x", "crash", "suspects C", "deliver x", "view 2")]
    assert order == sorted(order)
    with pytest.raises(InputError, match="choose from abcast x; "):
        step_with("multicast x", model)


def lab_after(lesson, moves):
    step = next(step for step in steps(lesson) if "lab" in step)
    request = {"setting": step["setting"], "protocol": step["protocol"], "moves": step["frame"]["moves"] + moves}
    return json.loads(answer(json.dumps(request | {"do": "play"})))


def test_the_wrong_decision_of_a_broken_protocol_is_drawn():
    said = words_in(lab_after(5, solution_of(ALL[4])))
    assert "propose 3 for add" in said
    assert said.count("gives add the final number 2") == 1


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
    assert duel["playback"]["count"] < 100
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
