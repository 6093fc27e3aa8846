"""Writes the report on a step that TLC has rejected, for all commands and tests. Here is an example::

    the specification does not allow the step at logs/n3.jsonl:85
    According to the trace, n3 learns the number of a message (id: m2, number: 3, q: n1).
    But its `number` is wrong: the trace has 3, where the specification has 4.
    The next packet from n1 to n3 was sent at logs/n1.jsonl:92: n1 gives the message m2 the final number: ...
    This is false in ... TraceGbcastSteps!AbcastStep (TraceGbcastSteps.tla, line 78):
    ...
    Python: vsync.protocols.abcast.AbcastMachine.receive_order

TLC only says that a trace stops. So the piece that has the line is replayed once more in TLC's evaluator, where
`vsync.modelcheck.tlc.embedded.obstacles` finds the false condition. `step_words` then says what the site did, and
`condition_words` what the specification has instead. Both take their words from the comments in the specification, as
the story of a counterexample does. Nothing here knows a guard of any module, so the report also fits a specification
that has just been edited. If the line is about what a process gets, `mismatches` has the sentence. None of this has a
part in the verdict.

Spec: the Trace modules.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Sequence
from itertools import chain

import attrs

from vsync.errors import EngineError, EngineStopped
from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.evaluator.wording import SHOWN_MAX, compared, false_condition, other_terms
from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tlc.asking import ask_process
from vsync.modelcheck.tlc.engine_process import scratch_directory
from vsync.modelcheck.tlc.facts import Obstacle, StuckTraces
from vsync.modelcheck.validation.by_value import line_in_original
from vsync.modelcheck.validation.condition_words import RECIPIENTS, ConditionTeller, MissingPacket
from vsync.modelcheck.validation.methods import OTHER_METHODS, methods_of, senders_for
from vsync.modelcheck.validation.mismatches import QUEUES, in_words
from vsync.modelcheck.validation.piece_modules import Piece, write_modules
from vsync.modelcheck.validation.recorded.writing import Line
from vsync.modelcheck.validation.run_names import RunNames
from vsync.modelcheck.validation.step_values import StepValues
from vsync.modelcheck.validation.step_words import Related, related_step, step_sentence

__all__ = ["OTHER_METHODS", "Rejection", "described", "explanations", "rejections"]


@attrs.frozen(kw_only=True)
class Rejection:
    """The report on a recorded step that the specification rejects.

    Its texts contain raw addresses and line numbers, which `lines` replaces by readable names and locations.

    Attributes:
        sentences: What the site did, and what the specification demands instead.
        related: An earlier step that helps to explain the rejection, if there is one.
        legend: What the specification's comments say about the names in the sentences.
        details: The false condition with its values, and the Python methods that take the step.
        names: The readable names of the run's sites and messages, such as n2 and m1.
        missing: The packet that the step receives although it is not in the channel, if that is the reason.
    """

    sentences: tuple[str, ...]
    related: Related | None
    legend: tuple[str, ...]
    details: tuple[str, ...]
    names: RunNames
    missing: MissingPacket | None = None

    @property
    def remark(self) -> str:
        """A clause to append to the report's headline, which names the sender of a missing packet.

        The mistake may be that sender's. The clause is empty if no packet is missing, or if its sender is unknown.
        """
        sender = self.missing.sender if self.missing else ""
        return self.names.substituted([f", which lacks a packet from {sender}"])[0] if sender else ""

    def lines(self, place: Callable[[int], str] = "line {}".format) -> tuple[str, ...]:
        """Returns the report as lines of text, without its headline.

        `place` turns a line number of the trace into a location, such as `n1.jsonl:92`.
        """
        related = self.related
        causes = [*([related.sentence] if related else []), *([self.missing.suspicion] if self.missing else [])]
        texts = [*self.sentences, *causes, *self.legend, *self.details]
        lines = self.names.substituted(texts)
        if related and related.line:  # only now, since the name of a file may look like an address
            lines[len(self.sentences)] = lines[len(self.sentences)].replace(related.PLACE, place(related.line))
        return tuple(lines)


def rejections(
    pieces: Sequence[Piece], traces: Sequence[Sequence[Line]], stop: threading.Event | None = None
) -> list[Rejection]:
    """Returns the report for each piece that TLC has rejected.

    Args:
        pieces: Pieces that fit into one run of TLC.
        traces: For each, the lines of its trace after the header.
        stop: Ends the search when another thread sets it.
    """
    return [_rejection(*each) for each in zip(pieces, traces, _obstacles_of_each(pieces, stop), strict=True)]


def explanations(
    pieces: Sequence[Piece], actions: Sequence[str], stop: threading.Event | None = None
) -> list[tuple[str, ...]]:
    """Returns a short report for each piece that TLC has rejected: the false condition and the Python methods.

    Unlike `rejections`, this does not need the lines of the traces. `actions` has the rejected action of each piece.
    """
    return [tuple(_details(*each)) for each in zip(pieces, actions, _obstacles_of_each(pieces, stop), strict=True)]


def _obstacles_of_each(pieces: Sequence[Piece], stop: threading.Event | None) -> list[list[Obstacle]]:
    try:
        found = _obstacles(pieces, stop)
    except EngineStopped:
        raise
    except (EngineError, OSError):
        found = {}
    return [found.get(trace, []) for trace in range(1, len(pieces) + 1)]


def _obstacles(pieces: Sequence[Piece], stop: threading.Event | None) -> dict[int, list[Obstacle]]:
    with scratch_directory("vsync-") as scratch:
        root, _ = write_modules(pieces, scratch, telling=False)
        folders = [str(folder.resolve()) for folder in (scratch, *module_folders())]
        writer = pieces[0].recorded.writer
        queues = QUEUES.get(writer.module, ())
        question = StuckTraces(root=root.stem, folders=folders, counter=writer.counter, variables=queues)
        found = ask_process("obstacles_process", question, dict[int, list[Obstacle]], root, scratch, stop)
        for obstacle in chain.from_iterable(found.values()):
            obstacle.line = line_in_original(scratch / f"{obstacle.module}.tla", obstacle.line)
    return found


def _rejection(piece: Piece, trace: Sequence[Line], obstacles: Sequence[Obstacle]) -> Rejection:
    recorded = piece.recorded
    index = recorded.lines[recorded.rejected_step] - 2
    line, action = trace[index], str(trace[index].get("action", ""))
    modules = modules_used(spec_file(f"{recorded.module}.tla"), module_folders())
    details = list(_details(piece, action, obstacles))
    related: Related | None = None
    missing: MissingPacket | None = None
    legend: list[str] = []
    if obstacles and (sentence := in_words(recorded.steps, recorded.rejected_step, obstacles[0])):
        sentences = [sentence]
    else:
        actors = {str(line[key]) for key in ("process", "site", "node") if key in line}
        names_sender = "q" in (line.get("arguments") or ())
        teller = ConditionTeller(modules, StepValues(recorded.steps), action, actors, names_sender)
        instead = teller.sentences(obstacles[:SHOWN_MAX])
        sentences = [f"According to the trace, {step_sentence(line, modules)}", *instead]
        legend = [f"  {each}" for each in teller.legend(obstacles[:SHOWN_MAX], " ".join(instead))]
        related = related_step(trace, index, modules, obstacles)
        if obstacles and not (related and related.is_repeated):  # then the packet was there, and is used up
            missing = teller.missing_packet(obstacles[0])
    if missing:
        details += (f"Python: {method} (sends such a packet)" for method in senders_for(action, modules))
    if related and related.sender_action:
        role = "sends the next packet" if missing else "sends the packet"
        details += (f"Python: {method} ({role})" for method in methods_of(related.sender_action))
    return Rejection(
        sentences=tuple(sentences),
        related=related,
        legend=tuple(legend),
        details=tuple(details),
        names=RunNames.of_lines(trace),
        missing=missing,
    )


# -- The details: the condition as it is written, and its values in TLC's notation -----------------


def _details(piece: Piece, action: str, obstacles: Sequence[Obstacle]) -> Iterator[str]:
    values = StepValues(piece.recorded.steps)
    lines = [values.renamed(line, obstacle) for obstacle in obstacles[:SHOWN_MAX] for line in described(obstacle)]
    yield from lines or ["TLC's evaluator could not find the condition that is false."]
    definitions = (name for obstacle in obstacles for name in obstacle.within)
    yield from (f"Python: {method}" for method in methods_of(action, definitions))


def described(obstacle: Obstacle) -> Iterator[str]:
    """Yields the lines of a report that show the false condition `obstacle`, with its location and its values.

    If a variable differs from its recorded value, the lines show both values.
    """
    if not (obstacle.variable and obstacle.sides):
        yield from false_condition(obstacle)
        return
    place = f"{obstacle.module}.tla, line {obstacle.line}"
    if obstacle.variable == RECIPIENTS:
        yield f"The recipients of the step differ ({place}):"
    else:
        yield f"The variable {obstacle.variable} differs after the step ({place}):"
    yield from compared("the specification", obstacle.sides[0].value, "the trace", obstacle.sides[1].value)
    yield from other_terms(obstacle)
