"""Describes one step of a counterexample in sentences.

A description has up to four parts, in this order: the packet that arrives, what the action's comment says, the events
that processes see, and the packets that are sent. The comment on a bundled action is left out where the other parts say
the same, as for `Deliver` and `ReceiveFlush`. The comment on a user's action is never left out.

If a step has none of these parts, the story shows its action and the variables that it changes.

Spec: any; packets are those in a variable of the shape that Network describes.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Any, Final

import attrs

from vsync.check.narration import listed, merged, sentence_of
from vsync.errors import InputError
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.behaviours import named
from vsync.modelcheck.tla.comments import choices_in, filled, sentence_for_case, sentence_for_step, sentences_on
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import Definition, Module
from vsync.modelcheck.tla.values import Function, read_value
from vsync.modelcheck.tlc.counterexample import Taken

State = Mapping[str, Any]
Event = Mapping[str, Any]
InFlight = Counter[tuple[str, str, Function]]
"""The packets that are in flight in a state, each as `(sender, receiver, packet)`, with the number of its copies."""

IN_FLIGHT_MAX: Final = 4
"""The most packets that are listed as still in flight at the end of a run. If there are more, we only count them."""
_PLACE_IN_SCRIPT: Final = {"played", "taken"}
"""The variables in which a model that follows a fixed script of steps stores its position in that script."""
_RECEIVES: Final = "Receive"
_FAULT: Final = "Fault"
_NOUNS: Final = {"p": "Process ", "s": "Site "}


@attrs.frozen
class StepTeller:
    """Describes the steps of one counterexample in English sentences."""

    modules: Mapping[str, Module]
    words: ValueWords

    def events(self, events: Sequence[Event]) -> list[str]:
        """Returns sentences that describe some multicasts, deliveries, installed views or other service events."""
        return [f"{each}." for each in merged(sentence_of(event, self.words.names) for event in events)]

    def beginning(self, state: State, used: Collection[Definition]) -> str:
        """Returns a sentence that describes the initial state, taken from the comment on the initial predicate.

        We look for a sentence that begins with "At first," on a definition in `used` whose name ends with `Init`, and
        fill in the values of `state`. Returns an empty string if there is no such sentence.
        """
        for module in self.modules.values():
            for predicate in (
                each for name, each in module.definitions.items() if name.endswith("Init") and each in used
            ):
                for sentence in sentences_on(predicate, module):
                    if sentence.startswith("At first, ") and "`" not in (told := self._filled(sentence, {}, state, {})):
                        return told
        return ""

    def step(self, taken: Taken, before: State, after: State, events: Sequence[Event]) -> list[str]:
        """Returns the sentences that describe a step from the state `before` to the state `after`.

        `taken` identifies the step's action, and `events` are the events that processes see in the step. The list is
        empty if there is no packet, event or comment to describe.
        """
        if {"script", "played"} <= before.keys() and all(
            before[name] == after[name] for name in before.keys() - _PLACE_IN_SCRIPT
        ):
            return ["The script moves on to its next step."]
        action, _, arguments = taken.label.partition("(")
        actor = "".join(re.findall(r"^(?:<<.*?>>|[^,)]*)", arguments))
        own = (actor, *re.findall(r"^<<(\w+)", actor))  # the incarnation <<s1, 2>> has the channels of s1
        earlier, later = _in_flight(before), _in_flight(after)
        crashed = {event["process"] for event in events if event["event"] == "crash"}
        # A crash drops all packets to the process. They are not worth a sentence.
        gone = [each for each in (earlier - later).elements() if each[1] not in crashed]
        arrivals = [f"{to} receives {self.words.of_packet(what)} from {by}." for by, to, what in gone if to in own]
        # Only in the bundled modules is the receiver of a packet known to be the first argument of the action.
        is_own = any(call.module not in bundled_modules() for call in taken.calls)
        is_loss = action.startswith(("Lose", _FAULT)) or (taken.calls and not is_own)
        fate = "is lost" if is_loss else "leaves its channel"
        losses = [f"{self.words.of_packet(what)} from {by} to {to} {fate}." for by, to, what in gone if to not in own]
        is_event = any(action.lower().startswith(each["event"]) and actor in ("", each["process"]) for each in events)
        copies = Counter({each: 1 for each in later - earlier if each in earlier and each[0] not in own})
        doubled = [f"{self.words.of_packet(what)} from {by} to {to} is duplicated." for by, to, what in copies]
        is_told = is_event or (action.startswith(_RECEIVES) and arrivals) or (action == _FAULT and (losses or doubled))
        comment = [*self._comment(taken, before, after), *self._asides(taken, before, after)]
        if is_told and not is_own:
            comment = []
        seen = [each for each in self.events(events) if not (is_own and _begins_with(comment, each))]
        sent = self._sent(later - earlier - copies)
        sentences = _with_pronouns([*arrivals, *comment, *seen, *losses, *doubled, *sent], actor)
        # Where processes are numbers, "2 joins" would run into the number of the step.
        subject = self._subject(taken) if actor.isdecimal() else ""
        return [subject + each if re.match(rf"{re.escape(actor)}\b(?! and )", each) else each for each in sentences]

    def _subject(self, taken: Taken) -> str:
        """Returns "Process " or "Site " as the noun for whoever takes an action, or an empty string if that is unknown.

        We infer the noun from the name of the action's first parameter, `p` or `s`.
        """
        parameters = (self.modules[call.module].definitions[call.name].parameters for call in taken.calls)
        return next((_NOUNS[each[0]] for each in parameters if each and each[0] in _NOUNS), "")

    def in_flight(self, state: State) -> str:
        """Returns a sentence on the packets that have not arrived in a state; empty if there are none."""
        packets = sorted(
            f"{self.words.of_packet(what)} from {by} to {to}" for by, to, what in _in_flight(state).elements()
        )
        if len(packets) > IN_FLIGHT_MAX:
            return f"{len(packets)} packets are still in flight."
        return f"Still in flight: {'; '.join(packets)}." if packets else ""

    def _comment(self, taken: Taken, before: State, after: State) -> list[str]:
        """Returns the sentence from an action's comment that describes a step, with the step's values filled in.

        The result is a list with that sentence, or an empty list if there is no suitable comment.
        """
        for call in taken.calls:
            module = self.modules[call.module]
            action = module.definitions[call.name]
            comment = sentence_for_case(action, module, call.arguments) or sentence_for_step(action, module)
            # A replacement of the action need not make the same choices, so their names would stay in the sentence.
            if comment and choices_in(comment, action) <= call.names.keys():
                return [self._filled(comment, call.names, before, after)]
        return []

    def _asides(self, taken: Taken, before: State, after: State) -> Iterator[str]:
        """Yields additional sentences about a step, from the comments on the callers of the step's action.

        Only the sentences that begin with "Here," or "Now" are used.
        """
        for call in taken.chosen_by:
            module = self.modules[call.module]
            for sentence in sentences_on(module.definitions[call.name], module):
                if sentence.startswith(("Here, ", "Now ")):
                    yield self._filled(sentence, call.names, before, after)

    def _filled(self, sentence: str, names: Mapping[str, str], before: State, after: State) -> str:
        """Substitutes values into a sentence from a comment.

        The sentence may refer to the arguments in `names`, and to paths such as `log'[n].view`. A path with a prime is
        looked up in the state `after`, and any other path in `before`.
        """
        words = self.words.for_comment(names)
        for path in set(re.findall(r"`([^` ]+)`", sentence)) - words.keys():
            with suppress(LookupError, TypeError, ValueError, InputError):
                words |= self.words.with_fields(path, _value_at(path, names, after if "'" in path else before))
        return filled(sentence, words)

    def _sent(self, packets: InFlight) -> Iterator[str]:
        receivers: dict[tuple[str, str], list[str]] = defaultdict(list)
        for sender, receiver, packet in packets:
            receivers[sender, self.words.of_packet(packet)].append("itself" if receiver == sender else receiver)
        for (sender, words), names in receivers.items():
            yield f"{sender} sends {words} to {listed(sorted(names))}."


def _begins_with(comment: Sequence[str], sentence: str) -> bool:
    """Returns whether one of the sentences in `comment` begins with `sentence`, which is then redundant.

    For example, "p1 delivers m1 out of turn." begins with "p1 delivers m1."
    """
    return any(re.match(rf"{re.escape(sentence.removesuffix('.'))}[ .,:;]", each) for each in comment)


def _value_at(path: str, names: Mapping[str, str], state: State) -> Any:
    """Evaluates a path such as `log[n].view`. Each name is an argument in `names`, or else a variable of `state`.

    Raises LookupError or TypeError if the path does not exist.
    """
    first, *keys = re.findall(r"[.[]?\w+", path)
    value = read_value(names[first]) if first in names else state[first]
    for key in keys:
        index = key[1:] if key[0] == "." else read_value(names.get(key[1:], key[1:]))
        value = value[index - 1 if isinstance(value, tuple) else index]
    return value


def _with_pronouns(sentences: Sequence[str], actor: str) -> list[str]:
    """Replaces the name `actor` at the start of a sentence by "It", where the name would be repeated.

    The name is replaced only if `actor` is the sole subject of both this sentence and the previous one.
    """
    subject = re.compile(rf"{re.escape(actor)} (?!and )")
    result = list(sentences[:1])
    for previous, sentence in pairwise(sentences):
        is_repeated = subject.match(previous) and subject.match(sentence)
        result.append(f"It{sentence.removeprefix(actor)}" if is_repeated else sentence)
    return result


def _in_flight(state: State) -> InFlight:
    """Returns the packets that are in flight in a state, each with its sender and receiver.

    We search all variables that have the shape of a network: a sequence of packets for each sender and receiver.
    """
    return Counter(
        (named(sender), named(receiver), packet)
        for name, network in state.items()
        for sender, channels in _pairs(network)
        if isinstance(channels, Function) or name == "net"  # other nested sequences are no channels
        for receiver, channel in _pairs(channels)
        if isinstance(channel, tuple)
        for packet in channel
        if isinstance(packet, Function) and (_has_type(packet) if "type" in packet else name == "net")
    )


def _has_type(packet: Function) -> bool:
    return isinstance(packet["type"], str) and bool(packet["type"])


def _pairs(value: Any) -> list[tuple[Any, Any]]:
    if isinstance(value, tuple):  # a function of the processes 1..n
        return list(enumerate(value, 1))
    return list(value.items()) if isinstance(value, Function) else []
