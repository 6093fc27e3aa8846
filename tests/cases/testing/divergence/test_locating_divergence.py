"""Of the events that two members have read in different orders, those are blamed that have made them differ."""

import json
import pickle
from collections import OrderedDict, deque
from types import SimpleNamespace

import msgspec
import pytest

from vsync.testing.divergence import trails
from vsync.testing.divergence.fields import are_equal
from vsync.testing.divergence.locating import locate
from vsync.testing.divergence.trails import Step, Trail

FORMATS = {
    "json": lambda state: json.dumps(state).encode(),
    "pickle": lambda state: pickle.dumps(SimpleNamespace(**state)),
    "msgpack": msgspec.msgpack.encode,
    "own": lambda state: ";".join(map(str, state.values())).encode(),
}


def blamed(one: str, other: str, save=FORMATS["json"]) -> set[str]:
    """Each word is an event, and a statement that changes the state."""
    both = []
    for events in (one, other):
        state = dict.fromkeys("nxy", 0)
        both.append(trail := Trail("p", [Step("view", save(state))]))
        for event in events.split():
            exec(event, {}, state)
            trail.add(Step(event, save(state)))
    location = locate(*both)
    return {both[0].steps[place].what for place, _ in (*location.culprits, *location.partners[:1])}


@pytest.mark.parametrize("save", FORMATS.values(), ids=FORMATS)
@pytest.mark.parametrize(
    ("one", "other", "expected"),
    [
        pytest.param("n+=1 n+=2 x=1 x=2", "n+=2 n+=1 x=2 x=1", "x=1 x=2", id="after a harmless crossing"),
        pytest.param("n+=1 x=1 n+=2 x=2", "n+=2 x=2 x=1 n+=1", "x=1 x=2", id="amid one"),
        pytest.param("n+=1 x+=1 x+=2 x*=2 x+=3", "x+=2 x+=1 x+=3 x*=2 n+=1", "x*=2 x+=3", id="in the same field"),
        pytest.param("n+=1 n+=2 y=1 x=y", "n+=1 x=y n+=2 y=1", "y=1 x=y", id="one only reads"),
        pytest.param("y=1 y=2 x=1 x=2 y=3", "y=2 y=1 x=2 x=1 y=3", "x=1 x=2", id="an earlier race is overwritten"),
        pytest.param("y=1 y=2 x=y y=3", "y=2 y=1 x=y y=3", "y=1 y=2", id="an earlier race has spread"),
    ],
)
def test_only_the_harmful_crossing_is_blamed(one, other, expected, save):
    assert blamed(one, other, save) == {*expected.split()}


def test_a_race_is_found_among_states_that_were_not_kept(monkeypatch):
    monkeypatch.setattr(trails, "KEPT_BYTES_MAX", 0)
    start = "n+=1 " * (trails.KEPT_MIN + 10)
    end = "n+=1 " * trails.KEPT_LAST
    assert blamed(f"{start} x=1 x=2 {end}", f"{start} x=2 x=1 {end}") == {"x=1", "x=2"}


@pytest.mark.parametrize("wrap", [list, deque, lambda words: OrderedDict(enumerate(words))])
def test_pickles_are_compared_by_their_content(wrap):
    """Also as the checkpoint of a service's item, and with a cycle."""

    def saved(*words):
        state = SimpleNamespace(words=wrap(words))
        state.itself = state
        return msgspec.msgpack.encode({"item": [pickle.dumps(state)]})

    shared, copied = saved("car", "car"), saved("car", "CAR".lower())
    assert shared != copied
    assert are_equal(shared, copied)
    assert not are_equal(saved("car", "van"), saved("van", "car"))


class User:
    def __init__(self, name):
        self.name = name


@pytest.mark.parametrize("collection", [list, set])
def test_objects_that_refer_to_each_other_are_not_visited_along_every_path(collection):
    def saved(state, name="ann"):
        users = [User(each) for each in ("ann", name, *range(15))]
        for user in users:
            user.friends = collection(users)
        return pickle.dumps([state, users[0]])

    assert are_equal(saved(0), saved(0, "ANN".lower()))
    assert not are_equal(saved(0), saved(0, "bob"))
    assert blamed("n+=1 x=1 x=2", "x=2 x=1 n+=1", saved) == {"x=1", "x=2"}
