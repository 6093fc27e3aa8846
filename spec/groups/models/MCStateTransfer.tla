--------------------------- MODULE MCStateTransfer ---------------------------
(****************************************************************************)
(* Bounds for model checking StateTransfer: how many views and updates the  *)
(* service orders, who joins, how many crash, are excluded although         *)
(* they are running, or leave; how often a bulk channel breaks, and how     *)
(* often one who has left fails before it has handed over its state.        *)
(****************************************************************************)
EXTENDS StateTransfer

CONSTANTS
    p1, p2, p3, p4,    \* processes
    Joiners,           \* those who may join
    MaxJoin,           \* how many join in one view at most
    MaxViews,          \* how many views there are at most
    MaxUpdates,        \* how many updates at most
    MaxCrashes,        \* how many processes crash at most
    MaxExclusions,     \* how many are excluded at most although they are running
    MaxLeaves,         \* how many leave at most
    MaxForfeits,       \* how many times the state of one who left is lost
    MaxBreaks          \* how many times a bulk channel breaks at most

VARIABLES
    breaks,            \* how many times one broke
    forfeits           \* how many times a state was lost

Single  == <<p1>>
Pair    == <<p1, p2>>
One     == <<1>>
Two     == <<1, 2>>

all == <<vars, breaks, forfeits>>

Init == TransferInit /\ breaks = 0 /\ forfeits = 0

(* One block for each update; at least one, so there is something to send.  *)
Blocks(s)         == IF s = <<>> THEN <<<<>>>> ELSE [i \in DOMAIN s |-> <<s[i]>>]
CutByUpdate(p, s) == Blocks(s.state)

(* Members split their states differently: p2 puts all into its first       *)
(* block.                                                                   *)
CutByMember(p, s) == IF p = p2 THEN <<s.state, <<>>>> ELSE Blocks(s.state)

(* Those who were members, and are none any more.                           *)
Gone == {p \in Process : \E i \in DOMAIN events : p \in Members(events[i].view)} \ Members(LastView)

(* The next view loses one member, or gains some joiners, or both. A        *)
(* process that has crashed, or is believed to have, has failed for all.    *)
OrderView ==
    LET new(p)  == p \notin crashed /\ \A i \in DOMAIN events : p \notin Members(events[i].view)
        excluded == Cardinality(failed \ crashed) < MaxExclusions
        left     == Cardinality(Gone \ failed) < MaxLeaves
    IN  /\ LastView.id < MaxViews
        /\ \E gone \in SUBSET Members(LastView), joiners \in SUBSET Joiners, down \in BOOLEAN :
            /\ Cardinality(gone) <= 1 /\ Cardinality(joiners) <= MaxJoin
            /\ gone \cup joiners # {}
            /\ gone # Members(LastView)
            /\ gone = {} => ~ down
            /\ \A p \in gone : IF down THEN p \in crashed \/ excluded ELSE p \notin crashed /\ left
            /\ \A p \in joiners : new(p)
            /\ \E order \in Orders(joiners) :
                Order(Changed(View(LastView.id + 1, Without(LastView.members, gone) \o order)),
                      IF down THEN gone ELSE {})

(* Updates are numbered on from the initial state.                          *)
OrderUpdate ==
    LET n == Len(Updates(events))
    IN  n < MaxUpdates /\ Order(Updated(Len(Initial) + n + 1), {})

CrashSome ==
    \E p \in Process :
        /\ Cardinality(crashed) < MaxCrashes
        /\ heard[p] > 0
        /\ Crash(p)

Environment ==
    \/ OrderView \/ OrderUpdate \/ CrashSome
    \/ \E p \in Process : Notice(p)
    \/ \E p, q \in Process : Lose(p, q)

Next ==
    \/ (Environment \/ \E p \in Process : React(p)) /\ UNCHANGED <<breaks, forfeits>>
    \/ /\ breaks < MaxBreaks
       /\ breaks' = breaks + 1
       /\ \E p \in Process, kept \in BOOLEAN : Break(p, kept)
       /\ UNCHANGED forfeits
    \/ /\ forfeits < MaxForfeits
       /\ forfeits' = forfeits + 1
       /\ \E p \in Process : \E k \in 2..MaxViews : Forfeit(p, k)
       /\ UNCHANGED breaks

Spec == Init /\ [][Next]_all

(* A constraint: both joiners enter together, and then the two oldest       *)
(* members go, in either order. Only these two may crash.                   *)
TwoOldestGo ==
    /\ LastView.id > 1 => p3 \in Members(LastView) /\ events[2].view.members = <<p1, p2, p3>>
    /\ p3 \notin crashed

(* Kept While There. No new state is started while a running process, in    *)
(* the group or not, had the state when the joiner joined. For the initial  *)
(* members, that is known without looking at the protocol.                  *)
KeptWhileThereProp ==
    [][\A p \in Process :
        Found(p) => \A e \in Range(Founders) : Elder(e, p) => e \in crashed \cup failed]_all

(****************************************************************************)
(* Liveness: each process eventually takes its enabled steps.               *)
(****************************************************************************)
Fairness == \A p \in Process : WF_all(React(p) /\ UNCHANGED <<breaks, forfeits>>)

LiveSpec == Spec /\ Fairness

(* The premise concerns only crashes: eventually all know who has crashed.  *)
(* Whoever leaves, and when, is left open.                                  *)
Precise == <>[](crashed \subseteq failed /\ Members(LastView) \cap failed = {})

(* If all crashes are eventually noticed, all members of the last view      *)
(* eventually have their state.                                             *)
CompletionProp == Precise => <>[](\A p \in Members(LastView) : complete[p])
NothingLeftBehindProp == Precise => <>[]AtRest

(* All running members eventually have their state, even if a crash is      *)
(* never noticed. This must be violated: a donor that is never excluded is  *)
(* waited for.                                                              *)
CompletionWithoutPremise == <>[](\A p \in Members(LastView) \ crashed : complete[p])

(* State at Join, as VSProperties has it: all who keep the state of the     *)
(* group in a view keep the same.                                           *)
Recorded ==
    [p \in Process |->
        CHOOSE told \in Orders({[event |-> "state", state |-> <<s.view, s.state>>] : s \in snapshots[p]}) : TRUE]
Told == INSTANCE VSProperties WITH history <- Recorded
StatesAgreeInv == Told!StateAtJoin
=============================================================================
