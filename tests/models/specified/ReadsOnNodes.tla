---------------------------- MODULE ReadsOnNodes -----------------------------
(****************************************************************************)
(* Reads, in a service that runs at all nodes until members fail. Calls go  *)
(* by their ids, since test_reads.py does not know the records of reads.    *)
(****************************************************************************)
EXTENDS Reads

Init ==
    LET each(value) == [n \in Node |-> value]
        now == [NoMark EXCEPT !.starts = 1, !.view = 1, !.nodes = [n \in Node |-> n], !.holders = Node]
        at  == PositionOf(now)
    IN  /\ phase = each("serving") /\ fate = each("contained") /\ replied = each(0)
        /\ replica = each(now) /\ log = each([now EXCEPT !.covered = at]) /\ writing = each(NoMark)
        /\ surveyed = each(NoPosition) /\ raising = surveyed /\ covered = each(at) /\ knownHolders = each(NoKnownHolders)
        /\ group = Node /\ inbox = each(<<>>) /\ sent = {} /\ answers = {}
        /\ data = inbox /\ stored = inbox /\ inherited = replied /\ backup = NoBackup
        /\ known = [NothingKnown EXCEPT !.view = at, !.starts = 1] /\ list = Voting(Node) /\ relisting = {}
        /\ history = << <<>> >> /\ served = Node /\ holders = Node /\ forcedFrom = 0
        /\ remaining = {} /\ lost = {} /\ rolledBack = {}
        /\ reads = {} /\ everywhere = each(-1) /\ durable = everywhere
        /\ calls = <<>> /\ replies = <<>> /\ seen = each(1) /\ watched = seen

TheRead(c) == CHOOSE r \in reads : r.id = c

AnswersUpdates(n, k) == Answer(n, k)

Answers(n, k, c) == AnswerBarrier(n, k, TheRead(c))
Passes(c)        == PassBarrier(TheRead(c))
PassesAtOnce(c)  == calls[c].kind = "plain" /\ PassGate(TheRead(c))
PassesChecked(c) == calls[c].kind = "linearizable" /\ PassGate(TheRead(c))
Returns(c)       == ReturnCurrent(TheRead(c))

(* The call c has returned this version.                                    *)
Shows(c, version) == replies[c] = version /\ UNCHANGED readsVars

(* Whether member p takes its replica to be durable. It may know less than  *)
(* Reads does, but not less than its barriers have shown.                   *)
Knows(p, isDurable) ==
    /\ IF isDurable THEN IsDurable(p, Len(data[p])) ELSE ~ IsEverywhere(p, Len(data[p]))
    /\ UNCHANGED readsVars

Running ==
    \/ \E n \in Node : Deliver(n) \/ StartWrite(n) \/ FinishWrite(n) \/ StartRaise(n) \/ FinishRaise(n)
    \/ \E n \in Node, k \in Nat : AnswersUpdates(n, k)
    \/ \E Q \in SUBSET Node : Shrink(Q)

Next ==
    \/ Running /\ GateFollows
    \/ \E p \in Node, c \in CallId : Update(p, c) \/ \E kind \in {"plain", "linearizable"} : Read(p, c, kind)
    \/ \E p \in Node : (\E k \in Nat : StandStill(p, k)) \/ \E isDurable \in BOOLEAN : Knows(p, isDurable)
    \/ \E c \in CallId :
        \/ \E a \in answers : ReturnUpdate(c, a)
        \/ \E n \in Node, k \in Nat : Answers(n, k, c)
        \/ Passes(c) \/ PassesAtOnce(c) \/ PassesChecked(c) \/ Returns(c)
        \/ \E version \in Seq(CallId) : Shows(c, version)

Logged == [n \in Node |-> Len(stored[n])]

(* What Store asks of results: each is confirmed, and is not too old.       *)
ResultsInv ==
    \A c \in DOMAIN replies : IsPrefix(replies[c], Latest) /\ IsPrefix(history[calls[c].oldest], replies[c])
=============================================================================
