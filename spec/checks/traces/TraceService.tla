----------------------------- MODULE TraceService -----------------------------
(****************************************************************************)
(* Checks recorded traces of service events by the formulas of VSProperties *)
(* themselves, many traces in one run.                                      *)
(*                                                                          *)
(* A trace is read event by event, and the histories grow by the operators  *)
(* of VSProperties, which no system that wrote a trace could influence.     *)
(* Then each formula is evaluated: those about messages alone on all groups *)
(* together, those about views on the projection onto each group. As a      *)
(* formula that is false stays false, the first event that breaks it is     *)
(* found by bisection. Only Delivery Integrity is evaluated again and       *)
(* again: whenever something is delivered that nobody has multicast so far, *)
(* for nothing else can break it but a delivery that is Misdelivered. The   *)
(* verdict is printed: for each formula that becomes false the event by     *)
(* which it does, and how many they are, so that it can be told whether a   *)
(* verdict is complete. The formulas of Survivors are evaluated once, on    *)
(* the whole trace.                                                         *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/service.py, which merges the     *)
(* traces by causality (src/vsync/traces/merge.py) and writes them down, in *)
(* place of the module RecordedTraces, as Traces: a trace is a record of    *)
(*   groups     the groups, as numbers that are not those of processes      *)
(*   unsent     the messages whose multicasts may be in a gap of a log      *)
(*   crashed, complete, unpromised   the arguments of Survivors!End         *)
(*   unchecked  the formulas for which it lacks a kind of events            *)
(*   views      the views, as a sequence                                    *)
(*   addresses  a sequence of <<group or NoGroup, primitive, destinations>> *)
(*   events     a sequence of the events, which name views and addresses by *)
(*              their places in these:                                      *)
(*     <<"install", p, group, view, told>>    <<"leave", p, group>>         *)
(*     <<"multicast", p, address, m>>         <<"safe", p, address, m>>     *)
(*     <<"deliver", p, address, m, sender, or Untold>>                      *)
(*     <<"state", p, group, number of a view, state>>         <<"crash", p, leaving>> *)
(* Views and addresses come again and again, and what costs most with many  *)
(* traces is to parse them.                                                 *)
(****************************************************************************)
EXTENDS Survivors, RecordedTraces, TLC

VARIABLES
    trace,         \* the number of the trace that is checked
    sent,          \* the messages that have been multicast so far, or in a gap
    scopes,        \* its groups, and NoGroup for all of them together
    scope,         \* the one that is checked now
    phase,         \* "read", "evaluate", "search" or "done"
    length,        \* how many of its events have been read
    astray,        \* how far it is read when Delivery Integrity is first false
    first          \* for each formula that is false: <<i, j>> if it is true
                   \* after event i and false after event j

vars == <<history, log, trace, sent, scopes, scope, phase, length, astray, first>>

(* What distinguishes the states; all else follows from it.                 *)
Position == <<trace, scope, phase, length, astray, first>>

(* About messages alone.                                                    *)
AcrossGroups ==
    {"NoDuplication", "SenderIntegrity", "FIFO", "Causal", "CausalAcrossPrimitives",
     "ABCASTOrder", "StrongTotalOrder", "FailureOrder", "CleanFailureAcrossGroups"}

(* About the views of a group.                                              *)
InOneGroup ==
    {"SelfInclusion", "LocalMonotonicity", "InitialViewEvent",
     "PrimaryComponentMembership", "AgreementOnSuccessors", "RankAgreement",
     "RankByAge", "StateAtJoin", "SendingViewDelivery", "SameViewDelivery",
     "VirtualSynchrony", "TransitionalSet", "CleanFailure", "Atomicity",
     "UniformAgreement", "SafeIndication", "ReliableFIFO", "ReliableCausal",
     "WeakTotalOrder", "ReliableTotalOrder", "GBCASTOrder"}

Holds(formula) ==
    CASE formula = "SelfInclusion"              -> SelfInclusion
      [] formula = "LocalMonotonicity"          -> LocalMonotonicity
      [] formula = "InitialViewEvent"           -> InitialViewEvent
      [] formula = "PrimaryComponentMembership" -> PrimaryComponentMembership
      [] formula = "AgreementOnSuccessors"      -> AgreementOnSuccessors
      [] formula = "RankAgreement"              -> RankAgreement
      [] formula = "RankByAge"                  -> RankByAge
      [] formula = "StateAtJoin"                -> StateAtJoin
      [] formula = "DeliveryIntegrity"          -> DeliveryIntegrity
      [] formula = "NoDuplication"              -> NoDuplication
      [] formula = "SenderIntegrity"            -> SenderIntegrity
      [] formula = "SendingViewDelivery"        -> SendingViewDelivery
      [] formula = "SameViewDelivery"           -> SameViewDelivery
      [] formula = "VirtualSynchrony"           -> VirtualSynchrony
      [] formula = "TransitionalSet"            -> TransitionalSet
      [] formula = "CleanFailure"               -> CleanFailure
      [] formula = "Atomicity"                  -> Atomicity
      [] formula = "UniformAgreement"           -> UniformAgreement
      [] formula = "SafeIndication"             -> SafeIndication
      [] formula = "FIFO"                       -> FIFO
      [] formula = "ReliableFIFO"               -> ReliableFIFO
      [] formula = "Causal"                     -> Causal
      [] formula = "CausalAcrossPrimitives"     -> CausalAcrossPrimitives
      [] formula = "ReliableCausal"             -> ReliableCausal
      [] formula = "WeakTotalOrder"             -> WeakTotalOrder
      [] formula = "ABCASTOrder"                -> ABCASTOrder
      [] formula = "StrongTotalOrder"           -> StrongTotalOrder
      [] formula = "ReliableTotalOrder"         -> ReliableTotalOrder
      [] formula = "GBCASTOrder"                -> GBCASTOrder
      [] formula = "FailureOrder"               -> FailureOrder
      [] formula = "CleanFailureAcrossGroups"   -> CleanFailureAcrossGroups

(* The guarantees whose formulas of Survivors are false, in a group or in   *)
(* all together.                                                            *)
Conflicts(end, g) ==
    LET unless(holds, name) == IF holds THEN {} ELSE {name}
    IN  IF g = NoGroup
        THEN unless(ABCASTOrderAtEnd(end), "ABCASTOrder")
            \cup unless(StrongTotalOrderAtEnd(end), "StrongTotalOrder")
            \cup unless(CausalAtEnd(end), "Causal")
            \cup unless(CausalAcrossPrimitivesAtEnd(end), "CausalAcrossPrimitives")
        ELSE unless(PrimaryComponentMembershipAtEnd(end, g), "PrimaryComponentMembership")
            \cup unless(VirtualSynchronyAtEnd(end, g), "VirtualSynchrony")
            \cup unless(AtomicityAtEnd(end, g), "Atomicity")
            \cup unless(ReliableFIFOAtEnd(end, g), "ReliableFIFO")
            \cup unless(ReliableCausalAtEnd(end, g), "ReliableCausal")
            \cup unless(WeakTotalOrderAtEnd(end, g), "WeakTotalOrder")
            \cup unless(GBCASTOrderAtEnd(end, g), "GBCASTOrder")

(* The sender of a message whose receiver is not told it.                   *)
Untold == 0

(* The event e of a trace, with its view or address in it; the sender is a  *)
(* set:                                                                     *)
(*     <<"install", p, group, view, told>>                                  *)
(*     <<"multicast", p, group, m, primitive, to>>        and so "safe"     *)
(*     <<"deliver", p, group, m, primitive, to, sender>>                    *)
(*     <<"crash", p, NoGroup>>                            others as above   *)
Unfolded(traced, e) ==
    CASE e[1] = "install" -> <<e[1], e[2], e[3], traced.views[e[4]], e[5]>>
      [] e[1] \in {"multicast", "deliver", "safe"} ->
            <<e[1], e[2], traced.addresses[e[3]][1], e[4],
              traced.addresses[e[3]][2], traced.addresses[e[3]][3]>>
            \o (IF e[1] # "deliver" THEN <<>>
                ELSE IF e[5] = Untold THEN <<{}>> ELSE <<{e[5]}>>)
      [] e[1] = "crash" -> <<e[1], e[2], NoGroup, e[3]>>
      [] OTHER -> e

(* The events of the trace that is checked. (They are not part of the       *)
(* state, because TLC would traverse them in each state.)                   *)
Events == Traces[trace].events

(* The history of the process of an event, grown by that event.             *)
Grown(e) ==
    CASE e[1] = "install"   -> [Installed(e[2], e[4]) EXCEPT ![Len(history[e[2]]) + 1].sender = e[5]]
      [] e[1] = "multicast" -> MulticastedAs(e[2], e[4], e[5])
      [] e[1] = "deliver"   -> DeliveredFrom(e[2], e[4], e[5], e[7])
      [] e[1] = "safe"      -> ToldSafe(e[2], e[4])
      [] e[1] = "state"     -> Stated(e[2], e[4], e[5])
      [] e[1] = "leave"     -> Left(e[2])
      [] e[1] = "crash"     -> Crashed(e[2])

(* A crash has, in their place, the groups that the process was leaving.    *)
Destinations(e) ==
    IF e[1] \in {"multicast", "deliver", "safe"} THEN e[6]
    ELSE IF e[1] = "crash" THEN e[4] ELSE {}

(* How many of the first n events are of p.                                 *)
OwnEvents(p, n) ==
    IF n = length THEN Len(log[p])
    ELSE Cardinality({i \in 1..n : Events[i][2] = p})

(* The histories, in a group or in all, when the first n events of the      *)
(* trace had been read.                                                     *)
Prefix(n, group) ==
    [p \in Process |->
        CHOOSE h \in {IF group = NoGroup THEN Whole(p, own) ELSE Projected(p, own, group) :
                        own \in {OwnEvents(p, n)}} : TRUE]

Init ==
    /\ trace \in DOMAIN Traces
    /\ scopes = {NoGroup} \cup Traces[trace].groups
    /\ sent = Traces[trace].unsent
    /\ scope = NoGroup
    /\ phase = "read"
    /\ length = 0
    /\ history = [p \in Process |-> <<>>]
    /\ log = history
    /\ astray = 0
    /\ first = <<>>

Read ==
    /\ phase = "read"
    /\ length < Len(Events)
    /\ length' = length + 1
    /\ \E e \in {Unfolded(Traces[trace], Events[length'])} : \E h \in {Grown(e)} :
        /\ history' = [history EXCEPT ![e[2]] = h]
        /\ log' = [log EXCEPT ![e[2]] =
                Logged(e[2], h[Len(h)], e[3], Destinations(e), scopes \ {NoGroup})]
        /\ sent' = IF e[1] = "multicast" THEN sent \cup {e[4]} ELSE sent
        /\ astray' =
            IF /\ e[1] = "deliver" /\ astray = 0
               /\ \/ e[4] \notin sent /\ ~ DeliveryIntegrity'
                  \/ Misdelivered(e[2], log'[e[2]][Len(h)])
            THEN length' ELSE astray
    /\ UNCHANGED <<trace, scopes, scope, phase, first>>

HasRead ==
    /\ phase = "read"
    /\ length = Len(Events)
    /\ phase' = "evaluate"
    /\ history' = Prefix(length, NoGroup)
    /\ \E end \in {End(Traces[trace].crashed, Traces[trace].complete, Traces[trace].unpromised)} :
       \E found \in {UNION {{g} \X Conflicts(end, g) : g \in scopes}} :
        /\ \A c \in found : PrintT(<<"conflict", trace, c[1], c[2]>>)
        /\ PrintT(<<"conflicts", trace, Cardinality(found)>>)
    /\ UNCHANGED <<log, trace, sent, scopes, scope, length, astray, first>>

(* Delivery Integrity is evaluated at the end too, since an edit may make   *)
(* it ask for more. With a multicast in a gap, it would be false there.     *)
Integrity == IF Traces[trace].unsent = {} THEN {"DeliveryIntegrity"} ELSE {}

(* The formulas of this scope. Even without messages, those about messages  *)
(* would take long in a large group.                                        *)
Checked == (IF scope = NoGroup THEN AcrossGroups \cup Integrity ELSE InOneGroup) \ Traces[trace].unchecked

Evaluate ==
    /\ phase = "evaluate"
    /\ phase' = "search"
    /\ first' =
        (IF scope = NoGroup /\ astray > 0
         THEN "DeliveryIntegrity" :> <<astray - 1, astray>> ELSE <<>>)
        @@ [f \in {g \in Checked : ~ Holds(g)} |-> <<0, length>>]
    /\ UNCHANGED <<history, log, trace, sent, scopes, scope, length, astray>>

Undecided == {f \in DOMAIN first : first[f][2] - first[f][1] > 1}

Search ==
    /\ phase = "search"
    /\ Undecided # {}
    /\ \E f \in {CHOOSE f \in Undecided : TRUE} :
       \E middle \in {(first[f][1] + first[f][2]) \div 2} :
        /\ UNCHANGED <<log, trace, sent, scopes, scope, phase, length, astray>>
        /\ history' = Prefix(middle, scope)
        /\ first' = [first EXCEPT ![f] =
                IF Holds(f)' THEN <<middle, @[2]>> ELSE <<@[1], middle>>]

(* What is said of this scope, and on to the next.                          *)
Report ==
    /\ phase = "search"
    /\ Undecided = {}
    /\ \A f \in DOMAIN first : PrintT(<<"false", trace, scope, f, first[f][2]>>)
    /\ PrintT(<<"checked", trace, scope, Cardinality(DOMAIN first)>>)
    /\ first' = <<>>
    /\ \E later \in {{g \in scopes : g > scope}} :
        IF later = {}
        THEN phase' = "done" /\ UNCHANGED <<history, scope>>
        ELSE \E next \in {CHOOSE g \in later : \A h \in later : g <= h} :
            /\ phase' = "evaluate"
            /\ scope' = next
            /\ history' = Prefix(length, next)
    /\ UNCHANGED <<log, trace, sent, scopes, length, astray>>

Next == Read \/ HasRead \/ Evaluate \/ Search \/ Report

Spec == Init /\ [][Next]_vars
=============================================================================
