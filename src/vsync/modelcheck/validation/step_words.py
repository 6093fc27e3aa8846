"""Describes what a site did in a recorded step, and finds an earlier step that helps to explain a rejection.

The description is the first sentence of the comment on the action, as in the explanation of a counterexample. But only
values from the trace are filled in, since the specification's values may be just what the site did not have.

Spec: the modules of the protocols.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, ClassVar, Final

import attrs

from vsync.check.narration import Names, listed, sentence_of, view_text
from vsync.modelcheck.tla.comments import filled, sentence_for_step
from vsync.modelcheck.tla.tla_source import Module, resolve
from vsync.modelcheck.tlc.facts import Obstacle
from vsync.modelcheck.validation.recorded.writing import Line

ARGUMENT_LENGTH_MAX: Final = 120
"""The most characters of an argument that a sentence shows. A longer one is left out, and can be read in the trace."""
#: The names in comments that a trace records under other names.
_RECORDED_AS: Final = {"u": "t", "k": "view.id", "m.asker": "m.site", "m.by": "by", "known": "groups"}
_NOT_SHOWN: Final = ("payload", "payloads", "credentials")
#: The modules whose packets share one FIFO channel from each site to each other.
_MULTICAST_MODULES: Final = ("Flush", "Cbcast", "CbcastLists", "Abcast", "Gbcast")
_ABOUT_A_PACKET: Final = re.compile(r"\bCame\(|\bnet\b")
_MESSAGE: Final = re.compile(r"[\d.]+:\d+")


@attrs.frozen(kw_only=True)
class Related:
    """An earlier step that helps to explain why a later step is rejected.

    Attributes:
        sentence: What the report says about the earlier step. `PLACE` stands for the step's location.
        line: The line number of the earlier step, if the sentence is about one particular step.
        sender_action: The earlier step's action, if that step sent the packet that the rejected step receives.
        is_repeated: Whether the rejected step is a repetition of the earlier step.
    """

    PLACE: ClassVar[str] = "<place>"

    sentence: str
    line: int | None = None
    sender_action: str = ""
    is_repeated: bool = False


def actor_of(line: Line) -> str:
    """Returns the address of the node, site or process that has taken a step."""
    return str(line.get("process") or line.get("site") or line.get("node") or "")


def step_sentence(line: Line, modules: Mapping[str, Module]) -> str:
    """Describes one line of a trace in an English sentence.

    For a protocol step, the sentence comes from the comment on its action in the TLA+ `modules`. Arguments that the
    comment does not mention follow in parentheses.
    """
    if "action" not in line:
        return f"{sentence_of(line)}." if "event" in line else f"the simulator makes the move {line.get('move')}."
    actor, action = actor_of(line), str(line["action"])
    arguments = line["arguments"] if isinstance(line.get("arguments"), Mapping) else {}
    sentence, named = f"{actor} takes the step {action}", set[str]()
    if "before" not in line:  # a tool's step is taken by each member, and not by the one that its comment is about
        sentence, named = _comment_on(action, actor, dict(_by_path(arguments)), modules) or (sentence, named)
    rest = (
        f"{name}: {words}"
        for name, value in arguments.items()
        if name not in (*named, *_NOT_SHOWN) and len(words := _words(value)) <= ARGUMENT_LENGTH_MAX
    )
    return f"{sentence} ({others})." if (others := ", ".join(rest)) else f"{sentence}."


def _comment_on(
    action: str, actor: str, values: dict[str, str | list[str]], modules: Mapping[str, Module]
) -> tuple[str, set[str]] | None:
    """Builds a sentence from the specification's comment on `action`, with `actor` and the recorded `values` filled in.

    Returns the sentence and the names of the arguments that it mentions. Returns None if the action has no suitable
    comment.
    """
    definition = resolve(modules, *action.partition("!")[::2])
    comment = sentence_for_step(definition, modules[definition.module]).removesuffix(".") if definition else ""
    if not definition or not comment or [len(each) for each in definition.parameters[:1]] != [1]:
        return None  # there is no comment, or the first parameter is not the one who acts
    subject = definition.parameters[0]
    paths = {name: name for name in values} | {name: path for name, path in _RECORDED_AS.items() if path in values}
    named = {paths[each].split(".")[0] for each in re.findall(r"(?<=`)[\w.]+(?=`)|\b\w\b", comment) if each in paths}
    for unknown in {*definition.parameters[1:]} - paths.keys():
        comment = re.sub(rf":[^:]* {unknown} [^:]*$", "", comment)
    comment = re.sub(rf"^(?:Site|Member|Node) (?=`?{subject}\b)", "", comment)
    comment = re.sub(r"^(?:The|An?)(?= [a-z])", lambda article: article[0].lower(), comment)
    sentence = _without_unknown(
        filled(comment, {name: values[path] for name, path in paths.items()} | {subject: actor})
    )
    return sentence if re.search(rf"\b{subject}\b", comment) else f"at {actor}, {sentence}", named


def related_step(
    trace: Sequence[Line], index: int, modules: Mapping[str, Module], obstacles: Sequence[Obstacle]
) -> Related | None:
    """Looks for an earlier step that helps to explain why the step at `index` is rejected.

    If the rejected step repeats an earlier step, that one is returned. If a false condition in `obstacles` is about a
    packet, the result describes the step that sent the next packet in the channel. Otherwise the result is None.
    """
    line = trace[index]
    actor, arguments = actor_of(line), line.get("arguments")
    if not isinstance(arguments, Mapping):
        return None
    if any(isinstance(value, str) and _MESSAGE.fullmatch(value) for value in arguments.values()):
        for number, earlier in enumerate(islice(trace, index), start=2):
            if all(earlier.get(key) == line.get(key) for key in ("action", "site", "process", "group", "arguments")):
                sentence = f"{actor} has already taken the same step at {Related.PLACE}."
                return Related(sentence=sentence, line=number, is_repeated=True)
    if not _takes_a_packet(line) or not any(_ABOUT_A_PACKET.search(each.text) for each in obstacles):
        return None
    in_flight = senders_of_packets(trace, index)
    if in_flight is None:
        return None
    if not in_flight:
        return Related(sentence=f"By then, {actor} has already taken all packets that {arguments['q']} has sent it.")
    sender = trace[in_flight[0]]
    return Related(
        sentence=f"The next packet from {arguments['q']} to {actor} was sent at {Related.PLACE}: "
        f"{step_sentence(sender, modules)}",
        line=in_flight[0] + 2,
        sender_action=sender["action"],
    )


def senders_of_packets(trace: Sequence[Line], index: int) -> list[int] | None:
    """Finds the packets that are in flight on the channel from which the step at `index` receives.

    Returns the index of the step that sent each packet, the oldest first. Returns None if the trace does not record the
    recipients of steps.
    """
    line = trace[index]
    receiver, sender = actor_of(line), line["arguments"]["q"]
    sent: list[int] = []
    taken = 0
    for place, earlier in enumerate(islice(trace, index)):
        if not _is_of_multicasts(earlier) or earlier.get("group") != line.get("group"):
            continue
        if actor_of(earlier) == sender:
            if "recipients" not in earlier:
                if earlier["action"] == "Flush!Crash":
                    continue
                return None
            sent += [place] * earlier["recipients"].count(receiver)
        if actor_of(earlier) == receiver and _takes_a_packet(earlier) and earlier["arguments"]["q"] == sender:
            taken += 1
    return sent[taken:]


def _is_of_multicasts(line: Line) -> bool:
    return str(line.get("action")).partition("!")[0] in _MULTICAST_MODULES


def _takes_a_packet(line: Line) -> bool:
    return _is_of_multicasts(line) and line["action"].partition("!")[2].startswith(("Receive", "Discard"))


def _by_path(arguments: Mapping[str, Any], above: str = "") -> Iterator[tuple[str, str | list[str]]]:
    """Yields the name and the readable value of each argument, and of each nested field, such as `view.id`."""
    for name, value in arguments.items():
        is_list = isinstance(value, list)
        yield above + name, [_words(each) for each in value] if is_list else _words(value)
        if isinstance(value, Mapping):
            yield from _by_path(value, f"{above}{name}.")


def _words(value: Any) -> str:
    match value:
        case {"id": int(number), "sites": list(sites)}:
            return view_text({"id": number, "members": sites}, Names())
        case {"id": int(), "members": list()}:
            return view_text(value, Names())
        case Mapping():
            fields = (f"{name}: {_words(each)}" for name, each in value.items() if name not in _NOT_SHOWN)
            return f"[{', '.join(fields)}]"
        case list() if all(isinstance(each, str) for each in value):
            return listed(value) or "none"
        case list():
            return f"[{', '.join(map(_words, value))}]"
        case bool():
            return "yes" if value else "no"
    return "none" if value in (None, "") else str(value)


def _without_unknown(sentence: str) -> str:
    """Removes the placeholders for which the trace has no value, so that "the number `number`" becomes "the number"."""
    sentence = re.sub(r"\b((?:the|its) (?:\w+ ){1,2}?)`[^`]*` ?", r"\1", sentence)
    sentence = re.sub(
        r"\b(\w+) `[^`]*`", lambda found: f"{'an' if found[1][0] in 'aeio' else 'a'} {found[1]}", sentence
    )
    return re.sub(r" (?=[.,:]|$)", "", sentence)
