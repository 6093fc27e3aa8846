"""A tool tells why a member has refused by a code, and by the text only if an old journal has no code."""

import pytest
from msgspec.msgpack import decode

import vsync
from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import tools
from vsync.node.values.bodies import decoder_of, encoded
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.envelopes import Answer, ErrorAnswer, raw
from vsync.tools.rpc.refusal_codes import Code, refused
from vsync.tools.rpc.replies import CallMachine, codes_of
from vsync.types import Address

one_node = cluster_test(1, worlds=("virtual",))
MEMBER = Address(1, 1)
STORED_TEXTS = {
    "unknown entry 'vsync.admit'. The entries are: none": Code.UNKNOWN_OWN_ENTRY,
    "unknown entry 'update x'. The entries are: none": Code.OTHER,
    "'add' requires abcast, not cbcast": Code.WRONG_MULTICAST,
    '"it\'s" requires cbcast or abcast, not reply': Code.WRONG_MULTICAST,
    "the disk is nearly full at a, so 's' takes only deletions": Code.NO_SPACE,
    "the launcher has reached its limit of 2 programs": Code.LAUNCHER_FULL,
    "the launcher is stopping: start the program at another node": Code.LAUNCHER_STOPPING,
    "not all members are known to remember the results of sessions": Code.RESULTS_UNCONFIRMED,
    "the members do not remember the earlier writes of this session": Code.FORGOTTEN,
    "an earlier write of this session has not arrived": Code.OUT_OF_ORDER,
    "the session has withdrawn this write": Code.WITHDRAWN,
    "the service refuses 'use locks': 1.1 is not trusted": Code.FILTERED,
    "'order' requires a customer": Code.OTHER,
    "'put' of 's' is refused: the disk is nearly full": Code.OTHER,
}


def code_after(sent: Answer) -> Code:
    """The code that a caller finds when it gets the bytes of this error."""
    call = CallMachine(1, int)
    call.delivered([MEMBER])
    call.answered(MEMBER, decoder_of(ErrorAnswer)(encoded(sent)))
    return codes_of(call.replies)[MEMBER]


@pytest.mark.parametrize(("text", "code"), STORED_TEXTS.items())
def test_an_error_without_a_code_is_known_by_its_text(text, code):
    assert code_after(Answer(MEMBER, 1, "error", raw(text))) is code


def test_a_code_of_a_later_release_is_an_ordinary_error():
    assert code_after(ErrorAnswer(MEMBER, 1, "error", raw("the disk is nearly full"), code="new")) is Code.OTHER


def test_the_code_follows_the_fields_of_a_plain_answer():
    plain = Answer(MEMBER, 1, "error", raw("no"))
    sent = encoded(ErrorAnswer(MEMBER, 1, "error", raw("no"), code=Code.NO_SPACE.value))
    assert decode(sent) == [*decode(encoded(plain)), "no space"]
    assert decoder_of(Answer)(sent) == plain


def refusing(service: tools.Service) -> None:
    @service.entry
    def as_application(request: tools.Request[str]) -> None:
        raise vsync.Refused(request.body)

    @service.entry(requires="abcast")
    def as_tool(request: tools.Request[None]) -> None:
        raise refused(Code.NO_SPACE)


@one_node
async def test_no_error_of_the_application_is_taken_for_that_of_a_tool(live: Live) -> None:
    """`NoSpace` would tell the caller that nothing has changed."""
    _, client = await services(live, refusing, 1)
    for caller in (client, tools.Destinations(client.node, ["s"])):
        with pytest.raises(tools.NoSpace):
            await caller.call("as_tool", by="abcast")
        for text in STORED_TEXTS:
            with pytest.raises(tools.EntryFailed) as failed:
                await caller.call("as_application", text)
            assert type(failed.value) is tools.EntryFailed
            assert list(codes_of(failed.value.replies).values()) == [Code.OTHER]


@one_node
async def test_a_request_that_fits_no_entry_gets_a_code_and_its_text(live: Live) -> None:
    (member,), client = await services(live, refusing, 1)
    caller = Caller.of(await client.node._running())
    watch = await caller.watches.of("s")
    for entry, code, text in (
        ("vsync.admit", Code.UNKNOWN_OWN_ENTRY, "unknown entry 'vsync.admit'"),
        ("missing", Code.OTHER, "unknown entry 'missing'"),
        ("as_tool", Code.WRONG_MULTICAST, "'as_tool' requires "),
    ):
        with pytest.raises(tools.EntryFailed) as failed:
            await caller.ask(watch, entry, None, "cbcast", 1)
        assert failed.value.replies._codes == {member.me: code}
        assert failed.value.replies.errors[member.me].startswith(text)
