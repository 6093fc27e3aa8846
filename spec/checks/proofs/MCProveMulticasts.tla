-------------------------- MODULE MCProveMulticasts --------------------------
(****************************************************************************)
(* The tie between Abcast, with CbcastLists and Flush below it, and what is *)
(* proved of them for any size: on small instances, each step of Abcast is  *)
(* a step of PRMulticasts. All links of `vsync dev prove` from `flush` on   *)
(* are about projections of that system. This module defines each of its    *)
(* relations in terms of Abcast.                                            *)
(*                                                                          *)
(* In PRMulticasts the views, the attributes of messages and their numbers  *)
(* are constants. Here `fixed` collects them as they come about, and never  *)
(* changes an entry. A step is compared under the values that are fixed     *)
(* when it ends.                                                            *)
(****************************************************************************)
EXTENDS MCAbcast_Bugs, TLC

VARIABLES
    fixed,             \* the constants of the proof, as far as the run has fixed them
    shown              \* its variables

tied == <<all, fixed, shown>>

(* The pairs of each process and the elements of its set.                   *)
Each(Of(_)) == UNION {{p} \X Of(p) : p \in Process}

Ids(messages)    == {m.id : m \in messages}
Copies(messages) == {m.id : m \in {x \in messages : x.time.number > 0}}
Told(messages)   == Copies(messages) \cup {y.id : y \in UNION {{z \in x.time.after : z.number > 0} : x \in messages}}

(****************************************************************************)
(* The constants                                                            *)
(****************************************************************************)

(* The attributes of the message m, in the step in which p multicasts it.   *)
Attributes(p, m) ==
    LET packet == {m} \cup Carried(p, m.to)
    IN  [view  |-> m.view, to |-> m.to, kind |-> m.time.kind, stamp |-> m.time.clock,
         past  |-> CausalPast(p),
         after |-> UNION {{x.id} \X x.to : x \in m.time.after},
         along |-> Ids(packet), copies |-> Copies(packet), tells |-> Told(packet)]

FixedFirst == [views |-> views, messages |-> <<>>, numbers |-> {}, proposals |-> {}]

FixedNext ==
    [views     |-> views',
     messages  |-> fixed.messages @@
        [id \in {l.id : l \in lists' \ lists} |-> Attributes(id[1], CHOOSE m \in received'[id[1]] : m.id = id)],
     numbers   |-> fixed.numbers \cup
        UNION {{<<m.id, m.time.number>> : m \in {x \in received'[p] : x.time.number > 0}}
               \cup {<<y.id, y.number>> : y \in UNION {{z \in x.time.after : z.number > 0} : x \in received'[p]}} :
                    p \in Process},
     proposals |-> fixed.proposals \cup UNION {{<<<<x.by, x.id>>, x.number>> : x \in proposals'[p]} : p \in Process}]

(* All copies of a message agree on its number, and on each proposal.       *)
OneValueInv ==
    /\ \A a, b \in fixed.numbers   : a[1] = b[1] => a = b
    /\ \A a, b \in fixed.proposals : a[1] = b[1] => a = b

Value(pairs, key) == Max({0} \cup {c[2] : c \in {d \in pairs : d[1] = key}})

(* Ranks compare alike in all views: by first view, and by rank in it.      *)
Age(F, p) ==
    LET k == CHOOSE k \in DOMAIN F.views : p \in Members(F.views[k]) /\ \A j \in 1..(k - 1) : p \notin Members(F.views[j])
    IN  k * Cardinality(Process) + Rank(F.views[k], p)

(****************************************************************************)
(* The variables                                                            *)
(****************************************************************************)
ShownFirst ==
    [part \in {"left", "sent", "received", "carried", "flushes", "confirmed", "readies", "delivered", "first", "seen",
               "context", "proposed", "numbered", "copy", "knows", "learned", "carried_copy", "carried_number",
               "noted", "released"} |-> {}]
    @@ [known |-> Range(Founders) \X {1}, at |-> Range(Founders) \X {1}, clock |-> Process \X {0}]

(* <<p, k, id>> for the Flush(k) that p sends in this step.                 *)
Flushing(Part(_)) ==
    UNION {{p} \X {known'[p]} \X Part({m \in received[p] : m.view < known'[p]}) :
            p \in {q \in Process : known'[q] # known[q] /\ q \in Continuing(known'[q])}}

Marks(marks) == UNION {{<<p, x[1], x[2]>> : x \in marks[p]} : p \in Process}

DeliveredFirst ==
    UNION {{<<p, history[p][c[1]].message, history[p][c[2]].message>> :
                c \in {d \in Places(p, "deliver") \X Places(p, "deliver") : d[1] < d[2]}} : p \in Process}

ShownNext ==
    LET knows    == Each(LAMBDA p : {id \in DOMAIN fixed'.messages : Number(p, id)' > 0})
        own      == UNION {{id \in released'[p] : id[1] = p} : p \in Process}
        events   == history' # history
    IN  [known          |-> Each(LAMBDA p : 1..known'[p]),
         at             |-> Each(LAMBDA p : {current'[p]} \ {0}),
         left           |-> Each(LAMBDA p : 1..(current'[p] - 1)),
         sent           |-> {l.id : l \in lists'},
         received       |-> Each(LAMBDA p : Ids(received'[p])),
         carried        |-> shown.carried \cup Flushing(Ids),
         carried_copy   |-> shown.carried_copy \cup Flushing(Copies),
         carried_number |-> shown.carried_number \cup Flushing(Told),
         flushes        |-> shown.flushes \cup Marks(flushes'),
         readies        |-> shown.readies \cup Marks(readies'),
         confirmed      |-> shown.confirmed \cup Each(LAMBDA p : {x[2] : x \in {y \in readies'[p] : y[1] = p}}),
         delivered      |-> IF events THEN {<<e[1], At(e).message>> : e \in Happened("deliver")}' ELSE shown.delivered,
         first          |-> IF events THEN DeliveredFirst' ELSE shown.first,
         seen           |-> IF events THEN Each(CausalPast)' ELSE shown.seen,
         context        |-> UNION {UNION {{p} \X {x.id} \X x.to : x \in context'[p]} : p \in Process},
         clock          |-> Each(LAMBDA p : 0..clock'[p]),
         proposed       |-> {x[1] : x \in fixed'.proposals},
         numbered       |-> {x[1] : x \in fixed'.numbers},
         copy           |-> Each(LAMBDA p : Copies(received'[p])),
         knows          |-> knows,
         learned        |-> shown.learned \cup knows,
         noted          |-> shown.noted \cup Each(LAMBDA p : {x[1] : x \in {y \in noted'[p] : y[2] = p}})
                                \cup {<<id[1], id>> : id \in {x \in own : x[1] \in For(x)}},
         released       |-> shown.released \cup own]

TiedInit == Init /\ fixed = FixedFirst /\ shown = ShownFirst
Tied     == fixed' = FixedNext /\ shown' = ShownNext
TiedSpec == TiedInit /\ [][Next /\ Tied]_tied

(* The same with fewer interleavings, which leaves room for more views and  *)
(* messages: multicasts, crashes and view changes occur at any point, but   *)
(* of the processes that can react, only the first in `Turns` does.         *)
Turns == SelectSeq(<<p1, p2, p3, p4>>, LAMBDA p : p \in Process)

RECURSIVE FirstToReact(_)
FirstToReact(turns) ==
    /\ turns # <<>>
    /\ IF ENABLED Reaction(Head(turns)) THEN Reaction(Head(turns)) ELSE FirstToReact(Tail(turns))

NextInTurn ==
    \/ (Environment /\ UNCHANGED <<ordering, numbering, lists>>)
    \/ (FirstToReact(Turns) /\ UNCHANGED lists)
    \/ \E p \in Process : MulticastSome(p)

InTurnSpec == TiedInit /\ [][NextInTurn /\ Tied]_tied

(* In place of AgreeOnNext: the second view adds all joiners at once, and   *)
(* later ones lose any members, each after a multicast.                     *)
AgreeOnAny ==
    /\ Len(views) < MaxViews /\ Cardinality(Happened("multicast")) >= Len(views)
    /\ \E next \in SUBSET Process : \E order \in Orders(next \ Members(LastView)) :
        /\ next \cap Members(LastView) # {} /\ (Len(views) = 1 => next = Process)
        /\ \A k \in DOMAIN views : Members(views[k]) \cap next \subseteq Members(LastView)
        /\ Agree(View(Len(views) + 1, Without(LastView.members, Process \ next) \o order))

(* A process has installed a view that adds two members, or loses two.      *)
TwoMore(j, k) == Cardinality(Members(views[k]) \ Members(views[j])) > 1
SometimesTwoJoinInv  == \A p \in Process : current[p] > 1 => ~ TwoMore(current[p] - 1, current[p])
SometimesTwoLeaveInv == \A p \in Process : current[p] > 1 => ~ TwoMore(current[p], current[p] - 1)

(****************************************************************************)
(* Refinement                                                               *)
(****************************************************************************)
Before(j, k) == j < k

Proved(F, top) == INSTANCE PRMulticasts WITH
    ProcessSort <- Process, ViewSort <- DOMAIN F.views, MessageSort <- DOMAIN F.messages, NumberSort <- 0..top,
    view_one <- 1, zero <- 0, before <- Before, number_before <- Before,
    tie_before     <- LAMBDA m, x : IF m[1] = x[1] THEN m[2] < x[2] ELSE Age(F, m[1]) < Age(F, x[1]),
    member         <- LAMBDA k, p : p \in Members(F.views[k]),
    senior         <- LAMBDA k, p : \E j \in 1..(k - 1) : p \in Members(F.views[j]),
    listed         <- LAMBDA p, k, q : q \in Members(F.views[k]),
    to             <- LAMBDA m, p : p \in F.messages[m].to,
    ordered        <- LAMBDA m : F.messages[m].kind \in Abcasts,
    uniform        <- LAMBDA m : F.messages[m].kind = "uniform",
    past           <- LAMBDA m, x : x \in F.messages[m].past,
    after          <- LAMBDA m, x, p : <<x, p>> \in F.messages[m].after,
    along          <- LAMBDA m, x : x \in F.messages[m].along,
    along_numbered <- LAMBDA m, x : x \in F.messages[m].copies,
    tells          <- LAMBDA m, x : x \in F.messages[m].tells,
    view           <- LAMBDA m : F.messages[m].view,
    sender         <- LAMBDA m : m[1],
    stamp          <- LAMBDA m : F.messages[m].stamp,
    number         <- LAMBDA m : Value(F.numbers, m),
    proposal       <- LAMBDA p, m : Value(F.proposals, <<p, m>>),
    known <- shown.known, at <- shown.at, left <- shown.left, sent <- shown.sent, received <- shown.received,
    carried <- shown.carried, flushes <- shown.flushes, confirmed <- shown.confirmed, readies <- shown.readies,
    delivered <- shown.delivered, first <- shown.first, seen <- shown.seen, context <- shown.context,
    clock <- shown.clock, proposed <- shown.proposed, numbered <- shown.numbered, copy <- shown.copy,
    knows <- shown.knows, learned <- shown.learned, carried_copy <- shown.carried_copy,
    carried_number <- shown.carried_number, noted <- shown.noted, released <- shown.released

(* The initial state and each step are those of the proof. Its axioms are   *)
(* checked whenever a constant is fixed.                                    *)
ProvedInit == \E F \in {fixed} : Proved(F, 0)!Init /\ Proved(F, 0)!Axioms
ProvedStep ==
    \E F \in {fixed'}, top \in {Max({clock'[p] : p \in Process})} :
        /\ IF UNCHANGED <<shown, crashed>> THEN TRUE ELSE Proved(F, top)!Next
        /\ IF UNCHANGED fixed THEN TRUE ELSE Proved(F, top)!Axioms

(* The initial state and each step of the protocol are those of the proof.  *)
ProvedProp == ProvedInit /\ [][ProvedStep]_tied

(****************************************************************************)
(* What must be reached                                                     *)
(****************************************************************************)

(* A process holds a message that is not for it, and later forgets it.      *)
SometimesForgetsPiggybackedStep ==
    ~ \E p \in Process : current'[p] = current[p] /\ \E m \in received[p] :
        p \notin m.to \cup {m.id[1]} /\ m.id \notin Ids(received'[p])

(* An ABCAST without a number is delivered in a flush.                      *)
SometimesDeliversUnnumberedInv == \A c \in shown.delivered : fixed.messages[c[2]].kind \in Abcasts => c \in shown.learned

(* A uniform ABCAST is released, and its view is left.                      *)
SometimesReleasedInv == shown.released = {} \/ shown.left = {}

(* Planted bug: a process installs a view without waiting for Ready.        *)
InstallsAfterFlush(p) == \E k \in (current[p] + 1)..known[p] : p \in Members(views[k]) /\ HasFlushes(p, k)
=============================================================================
