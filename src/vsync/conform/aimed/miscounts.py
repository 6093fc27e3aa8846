"""A search for programs that count wrongly, and so let a minority act as if it were a quorum.

Almost every protocol has rounds in which one node, the *asker*, sends a question and counts the answers. The count can
be wrong in three ways, and none of them does harm in a healthy group:

- The size of the quorum is wrong, because it already reflects a leave or a join that nobody has agreed to.
- An answer counts twice, because the network has duplicated it.
- An old answer counts, because it arrives just after the asker has asked again.

So these runs combine such a fault with a minority. They split the group in the middle of a round, or hold back the
answers while a rival decides in secret, or let only a few nodes have a message while the group changes.

The search does not know what a packet means. An *answer* is a packet that a node sends back to the sender of its input,
and that input is the *question*. A node *asks again* if it sends a packet of the same kind with different content.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from typing import Final

from vsync.conform.aimed.secrets import Secrets
from vsync.conform.levels import Settings
from vsync.conform.moves import Crash, Duplicate, Flush, Join, Leave, Move, Partition, Redeliver, Settle, Suspect
from vsync.conform.protocol import Packet, kind_of
from vsync.conform.run import Run, Step
from vsync.conform.strategies.novelty import Knowledge, Signature
from vsync.conform.strategies.watching import Draw

REPLAYS_MAX: Final = 2
"""How often old answers of one kind are replayed to a node, until the next fault begins.

Without a limit, a token or a heartbeat would fill the run with moves.
"""
MOVES_WITH_ANSWERS_MAX: Final = 300
"""Once a run has this many moves, no further answers are duplicated or replayed.

A program may have arbitrarily many kinds of packets, but a saved scenario can only have `MOVES_MAX` moves.
"""


class Miscounts(Secrets):
    """An adversary that combines a minority with a pending leave or join, with duplicate answers, or with old answers.

    It makes the moves of one run of a group. Play the scenario `beginning`, and then call `continue_run`.
    """

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw)
        # Each episode has its numbers of nodes, and the share of its runs that begin with a crash. The view change for
        # that crash leaves old answers behind, and perhaps counters that were not reset. A minority has an answer to
        # count only among four or five nodes, whereas rivals meet most often among three.
        self._episode, sizes, crash_share = self._weighted(
            {
                (self._split, (3, 4, 4, 4, 5, 5, 5, 5), 0.25): 10,
                (self._hold_answers, (3, 3, 3, 3, 4, 5), 0.1): 5,
                (self._hide_a_secret, (3, 4, 5), 0.25): 2,
                (self._change_amid_gaps, (3, 4, 4), 0.6): 3,
            }
        )
        size = self._pick(sizes)
        self._begins_with_a_crash = size < 5 and self._odds(crash_share)
        self.beginning = self._new_beginning(size + self._begins_with_a_crash)
        self._duplicates_for: Sequence[str] = ()  # the nodes whose questions are answered twice
        self._replays_answers = self._begins_with_a_crash or self._odds(0.25)
        # `_extend_faults` clears these two, so that the recovery from each fault gets its own copies of answers.
        self._duplicated = set[tuple[str, str, str]]()  # the sender, receiver and kind of each duplicated answer
        self._replays = Counter[tuple[str, str]]()  # for each asker and kind of question, the number of replays
        # For each asker, answering node and kind of question: each question, with the step that first answered it.
        self._answers = defaultdict[tuple[str, str, str], dict[bytes, int]](dict)
        self._steps_read = 0

    def continue_run(self, run: Run) -> None:
        """Make the moves of the run: start a change of the group, and disturb the counting of its answers.

        The run ends with a multicast, which reveals damage that is still hidden.
        """
        self._run = run
        if self._odds(0.9):  # what a program sends at its start would be taken for the rounds of the change
            self._wait(4 * len(run.nodes))
        if self._begins_with_a_crash:
            run.make(Crash(self._any_node()))
            run.make(Settle())
            self._wait(4 * len(run.nodes))
        self._episode()
        self._pause(self._until_ms, lambda step, signature: False)
        self._finish()

    # -- Episodes -------------------------------------------------------------------------------

    def _split(self) -> None:
        """Cut off an asker and a few other nodes in the middle of a round, and let each side continue by itself.

        Usually the asker's side has as many nodes as it can without being a majority, and the sides suspect each other.
        Otherwise nobody is suspected, and the asker's side may lack only one node. This variant is for rounds that need
        the answers of all members.
        """
        run = self._run
        if self._odds(0.15):
            self._multicast(self._any_node())
        else:
            self._change_the_group()
        asker = self._await_round(self._pick((0, 1, 1, 2, 2, 2, 3)))
        members = [member.name for member in run.application.in_group() if member.name != asker]
        half, is_suspected = (len(members) + 1) // 2, self._odds(0.8)
        size = self._pick((half, half, half, half - 1) if is_suspected else (half, len(members)))
        side = [asker, *self._some(members, max(size - 1, 0))]
        side += [joiner for joiner in self._others(asker, *members) if self._odds(0.7)]

        self._extend_faults()
        self._duplicates_for = side if self._odds(0.8) else ()
        self._separate(side, is_suspected=is_suspected)
        for node in self._some(self._nodes(), self._pick((0, 0, 1, 2))):
            self._multicast(self._pick((asker, node)))
        if self._odds(0.2):
            run.make(Flush(asker))
        if self._odds(0.3 if is_suspected else 0.6):
            self._hide_a_view()
        elif not is_suspected:
            self._pause(run.now_ms + 2 * len(run.nodes), lambda step, signature: False)
            self._lose(side[: self._most_losses()])

    def _hold_answers(self) -> None:
        """Keep the answers of a round from the asker, while a rival takes over, installs a view and is removed.

        The asker then hears from the others again. When it repeats its question, it first gets the old answers.
        """
        run = self._run
        self._change_the_group(needs_all=len(self._nodes()) <= 3)
        asker = self._await_round(self._pick((1, 1, 1, 2)))
        others = self._others(asker)
        if not others:
            return
        rival = others[0] if self._odds(0.7) else self._pick(others)
        self._extend_faults()
        self._replays_answers = True
        self._cut(asker, rival)
        for other in others:
            self._cut(other, asker)
        by = self._pick(([rival], others))
        for other in by:
            run.make(Suspect(asker, self._ms(self._until_ms - run.now_ms), other))
            self._doubted[other].insert(0, asker)
        # The rival must stay away until the asker has noticed the takeover, has backed off, and has asked again.
        self._until_ms += self._lasting_ms()
        self._hide_a_view(disturbs=self._odds(0.2))

    def _hide_a_secret(self) -> None:
        """Let a few nodes learn of a message or a view and remove them, while the group is changing."""
        self._duplicates_for = self._nodes() if self._odds(0.5) else ()
        self._change_the_group()
        self._wait(self._pick((0, 0, 1, 2)))
        if self._odds(0.5):
            self._hide_a_message()
        else:
            self._obstruct(self._head(), doubts=True)
        self._hide_a_view()

    def _change_amid_gaps(self) -> None:
        """Start a view change while the probable leader lacks messages that other nodes have.

        A leader that counts a duplicate or an old answer ends the round without having learned of those messages.
        """
        run, head = self._run, self._head()
        self._extend_faults()
        self._duplicates_for = self._nodes() if self._odds(0.5) else ()
        self._replays_answers = True
        for sender in self._some(self._others(head), self._pick((1, 1, 2))):
            for other in self._pick(([head], self._others(sender))):
                self._cut(sender, other)
            self._multicast(sender)
        self._wait(self._pick((1, 2, 2 * len(run.nodes))))
        self._change_the_group()

    # -- Rounds ---------------------------------------------------------------------------------

    def _change_the_group(self, *, needs_all: bool = False) -> None:
        """Give the group a reason for a view change: one or two leaves, a join, a wrong suspicion or a crash.

        With ``needs_all``, no node crashes, because the group could not spare it.
        """
        run, head = self._run, self._head()
        other = self._pick(self._others(head) or [head])
        leaves = [Leave(node) for node in self._some(self._nodes(), self._pick((1, 1, 2)))]
        reasons: dict[tuple[Move, ...], float] = {
            tuple(leaves): 4,
            (Join(),): 2,
            (Suspect(other, self._pick((self._any_ms(), self._ms(2 * self._lasting_ms()))), head),): 3,
            (Crash(self._any_node()),): 0 if needs_all else 1,
        }
        possible = {moves: weight for moves, weight in reasons.items() if all(map(run.allows, moves))}
        for move in self._weighted(possible):
            run.make(move)

    def _await_round(self, number: int) -> str:
        """Pause the run before the questions of a round are sent, and return the node that asks them.

        ``number`` counts the rounds from now, beginning with 1. With 0, or if the rounds end too soon, the run does not
        pause, and the result is the latest asker or else the probable leader.
        """
        asker, rounds = self._head(), set[tuple[str, str]]()

        def is_new_round(step: Step, _: Signature) -> bool:
            packets = [each for each in step.outputs if type(each) is Packet and each.dest != step.node]
            links = {(each.kind, each.dest) for each in packets}
            receivers = Counter(kind for kind, _ in links)
            # A leader of three nodes may ask only one, because it suspects the other.
            least = 1 if len(self._nodes()) <= 3 and step.node == self._head() else 2
            new = {(step.node, kind) for kind, count in receivers.items() if count >= least} - rounds
            rounds.update(new)
            return bool(new)

        end_ms = self._run.now_ms + 2 * self._timeouts_ms[-1]
        for _ in range(number):
            if step := self._pause(end_ms, is_new_round):
                asker = step.node
        return asker

    def _separate(self, side: Sequence[str], *, is_suspected: bool) -> None:
        """Block all links between the nodes in ``side`` and the other nodes, until the latest faults end."""
        run = self._run
        ms = self._ms(self._until_ms - run.now_ms)
        partition = Partition(tuple(sorted(side)), ms, is_suspected)
        if run.allows(partition):
            run.make(partition)
            return
        for node in side:
            for other in self._others(*side):
                for source, dest in ((node, other), (other, node)):
                    self._cut(source, dest)
                    if is_suspected:
                        run.make(Suspect(source, ms, dest))

    # -- Answers --------------------------------------------------------------------------------

    def _extend_faults(self) -> None:
        super()._extend_faults()
        self._duplicated.clear()
        self._replays.clear()

    def _pause(self, end_ms: int, wants: Callable[[Step, Signature], bool]) -> Step | None:
        """Let time pass until ``end_ms``, or until a step that ``wants`` accepts, and return that step.

        Meanwhile, duplicate answers and replay old ones, if this run has those faults.
        """
        is_wanted = False

        def needs_a_move(step: Step, signature: Signature) -> bool:
            nonlocal is_wanted
            is_wanted = wants(step, signature)
            return is_wanted or bool(self._answers_to_duplicate(step) or self._repeated_questions(step))

        while step := super()._pause(end_ms, needs_a_move):
            self._duplicate_answers(step)
            self._replay_old_answers(step)
            if is_wanted:
                return step
        return None

    def _may_copy_packets(self) -> bool:
        return "duplicate" in self._faults and len(self._run.made) < MOVES_WITH_ANSWERS_MAX

    def _answers_to_duplicate(self, step: Step) -> list[Packet]:
        """Return the answers that a step sends, unless answers of their kinds were just duplicated on that link."""
        if not self._may_copy_packets():
            return []
        answers = [each for each in self._answers_in(step) if each.dest in self._duplicates_for]
        is_new = any((step.node, each.dest, each.kind) not in self._duplicated for each in answers)
        return answers if is_new else []

    def _duplicate_answers(self, step: Step) -> None:
        for answer in self._answers_to_duplicate(step):
            self._duplicated.add((step.node, answer.dest, answer.kind))
            self._run.make(Duplicate(step.node, answer.dest, 1))

    def _repeated_questions(self, step: Step) -> dict[Packet, list[int]]:
        """Return the packets in which a step asks again, each with the indexes of the steps that answered before.

        A retransmission does not count, because an old answer to the very same question is still right.
        """
        if not (self._replays_answers and self._may_copy_packets()):
            return {}
        self._read_answers()
        repeated = {}
        for packet in step.outputs:
            if type(packet) is Packet and self._replays[step.node, packet.kind] < REPLAYS_MAX:
                earlier = self._answers[step.node, packet.dest, packet.kind]
                if earlier and packet.body not in earlier:
                    repeated[packet] = [*earlier.values()]
        return repeated

    def _replay_old_answers(self, step: Step) -> None:
        """If a node asks again in ``step``, make the answers to an earlier question arrive ahead of the new ones."""
        run, repeated = self._run, self._repeated_questions(step)
        self._replays.update({(step.node, question.kind) for question in repeated})
        for question, answering_steps in repeated.items():
            answering_step = self._pick(answering_steps)
            later = Counter[str]()  # a move identifies a packet by how many later ones have its name
            for sent in run.past_packets(question.dest, step.node):
                name = sent.packet.name
                if sent.step == answering_step:
                    run.make(Redeliver(question.dest, step.node, name, later[name]))
                later[name] += 1

    def _read_answers(self) -> None:
        """Add the answers of the steps since the last call to `_answers`."""
        steps = self._run.steps
        for index in range(self._steps_read, len(steps)):
            step = steps[index]
            if self._answers_in(step):
                asker, question = step.source_and_body
                self._answers[asker, step.node, kind_of(question)].setdefault(question, index)
        self._steps_read = len(steps)

    def _answers_in(self, step: Step) -> list[Packet]:
        """Return the packets that a step sends back to the node whose packet it has received."""
        if step.sent_in < 0:
            return []
        asker = self._run.steps[step.sent_in].node
        return [each for each in step.outputs if type(each) is Packet and each.dest == asker != step.node]
