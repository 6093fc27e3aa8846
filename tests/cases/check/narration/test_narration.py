"""The narrator's sentences for events and packets."""

from typing import get_args

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vsync import messages
from vsync.check.narration import Names, Sentence, merged, sentence_of, words_for
from vsync.symbol_table import SymbolTable
from vsync.traces.format import Installed, View
from vsync.types import Address, MessageId

NAMES = Names({"1.1.1": "alpha", "2.1.1": "beta", "g1.1.1": "chat", "1.1.1:1": "hello"})
VIEW = {"id": 2, "members": ["1.1.1", "2.1.1"]}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"event": "install", "group": "g1.1.1", "view": VIEW}, "installs view 2 (alpha, beta) of group chat"),
        ({"event": "install", "view": {"members": ["x"]}}, "installs a view (x)"),
        ({"event": "multicast", "message": "1.1.1:1", "group": "g1.1.1"}, "multicasts hello to group chat"),
        (
            {"event": "multicast", "message": "m", "primitive": "abcast", "to": ["g1.1.1", "2.1.1"]},
            "multicasts the ABCAST m to chat and beta",
        ),
        ({"event": "deliver", "message": "1.1.1:1"}, "delivers hello"),
        ({"event": "crash"}, "crashes"),
        ({"event": "crash", "is_orderly": True}, "stops"),
        ({"event": "mark", "label": "would join", "name": "chat"}, "asks to join group chat"),
        ({"event": "mark", "label": "leads"}, "notes 'leads'"),
    ],
)
def test_an_event_is_told_with_names(fields, expected):
    assert str(sentence_of(fields | {"process": "1.1.1"}, NAMES)) == f"alpha {expected}"


def test_a_line_and_its_class_read_the_same():
    event = Installed(line=2, process="1.1.1", group="g1.1.1", view=View(id=2, members=("1.1.1", "2.1.1")))
    line = {"event": "install", "process": "1.1.1", "group": "g1.1.1", "view": VIEW}
    assert sentence_of(event, NAMES) == sentence_of(line, NAMES)


JSON = st.recursive(
    st.none() | st.integers() | st.sampled_from(["", "a", "is corrected"]),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from(["id", "members"]), inner),
    max_leaves=4,
)


@given(
    st.sampled_from(["join", "install", "multicast", "deliver", "safe", "state", "leave", "crash", "mark", "other"]),
    st.dictionaries(st.sampled_from(["group", "view", "message", "to", "primitive", "label", "sites"]), JSON),
)
def test_any_line_of_another_system_gets_a_sentence(kind, fields):
    assert str(sentence_of(fields | {"event": kind, "process": "p"})).startswith("p ")


def test_events_that_several_processes_see_share_a_sentence():
    sentences = [Sentence((p,), "delivers", m) for p in ("n10", "n2") for m in ("m1", "m2")]
    sentences += [Sentence(("n2",), "crashes"), Sentence(("n10",), "crashes")]
    assert [*map(str, merged(sentences))] == ["n2 and n10 deliver m1, m2", "n2 and n10 crash"]


@given(st.lists(st.tuples(st.sampled_from("abc"), st.sampled_from("xyz"))))
def test_merging_keeps_the_order_of_each_process(deliveries):
    result = merged(Sentence((p,), "delivers", m) for p, m in deliveries)
    for process in "abc":
        told = [m for sentence in result if process in sentence.subjects for m in sentence.rest.split(", ")]
        assert told == [m for p, m in deliveries if p == process]


def test_a_packet_says_its_kind_and_the_messages_that_it_concerns():
    """A later packet has only the identifier that sites give a message, and still names it. No body is shown."""
    inner = MessageId(sender=Address.parse("1.1.1"), number=1)
    outer = MessageId(sender=Address.parse("1.1"), number=7)
    multicast = messages.ProcessMessage(id=inner, kind="abcast", to=(), payload=SymbolTable.of_text("secret"))
    message = messages.Message(id=outer, view=1, payload=multicast)
    contents = {}
    sent = [
        messages.Data(view=1, message=message),
        messages.NumberGiven(view=1, id=outer, number=3),
        messages.Flush(view=2, unstable=(message,)),
        messages.Flush(view=2, unstable=()),
    ]
    assert [words_for(packet, NAMES, contents) for packet in sent] == [
        "Data with hello",
        "NumberGiven 3 for hello",
        "Flush for site view 2, with hello",
        "Flush for site view 2, with no messages",
    ]


@pytest.mark.parametrize("kind", get_args(messages.GroupChange))
def test_each_change_of_a_group_has_words(kind):
    process, group = Address.parse("1.1.1"), Address.parse("g1.1.1")
    values = {"process": process, "by": process, "group": group, "name": "chat", "credentials": "secret"}
    change = kind(**{name: values.get(name, "x") for name in kind.__struct_fields__})
    message = messages.Message(
        id=MessageId(sender=process.at, number=1), view=1, payload=messages.GroupChanges(changes=(change,))
    )
    words = words_for(messages.Data(view=1, message=message), NAMES, {})
    assert "alpha" in words or "chat" in words
    assert "secret" not in words
