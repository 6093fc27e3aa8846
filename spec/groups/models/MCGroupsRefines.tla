--------------------------- MODULE MCGroupsRefines ---------------------------
(****************************************************************************)
(* Refinement: each group by itself is a service of virtual synchrony.      *)
(*                                                                          *)
(* The service knows one group, which is there from the beginning, and only *)
(* its members; and each of its steps is one of one process.  Therefore:    *)
(*   each process has a site of its own here;                               *)
(*   messages of clients are left out: the service has none;                *)
(*   whoever leaves a group has crashed, as far as the service can tell,    *)
(*     and does not come back;                                              *)
(*   whoever multicasts to its group is taken to deliver that itself at     *)
(*     once (here its site does so later, but in the same view; that it     *)
(*     does so at all is what AtomicityInv says).                           *)
(****************************************************************************)
EXTENDS MCGroups

VARIABLES
    decided,       \* the views that each group has had
    shown,         \* the histories in each group, as the service has them
    told           \* how many entries of each log are in them

last(x) == decided[x][Len(decided[x])]

(* A group has one more view when the first site has applied it.            *)
Decided ==
    decided' = [x \in Group |-> decided[x] \o
        (LET later == {v \in {directory'[s][x] : s \in Site} : v.id > last(x).id}
         IN  IF later = {} THEN <<>> ELSE <<CHOOSE v \in later : TRUE>>)]

(* What the service has for an event in group x.                            *)
Translated(p, x, e) ==
    CASE e.event = "install" -> <<e>>
      [] e.event \in {"leave", "crash"} ->
            IF Of(shown[x])!Places(p, "crash") # {} THEN <<>>
            ELSE <<Event("crash", Of(shown[x])!CurrentView(p), NoMessage, {})>>
      [] e.event = "multicast" ->
            <<[e EXCEPT !.past = Of(shown[x])!CausalPast(p)],
              Event("deliver", e.view, e.message, {})>>
      [] e.event = "deliver" ->
            IF e.message[1] = p \/ e.message \notin Of(shown[x])!Messages("multicast") THEN <<>>
            ELSE <<e>>

(* The next entry of the log of p is shown.  Each is a step of the service, *)
(* and comes right after the step that brought it.                          *)
Show(p) ==
    /\ told[p] < Len(log[p])
    /\ \E entry \in {log[p][told[p] + 1]} :
        shown' = [x \in Group |->
            IF ~ Belongs(p, entry, x) THEN shown[x]
            ELSE [shown[x] EXCEPT ![p] = @ \o Translated(p, x, InGroup(p, entry, x))]]
    /\ told' = [told EXCEPT ![p] = @ + 1]
    /\ UNCHANGED <<mcVars, decided>>

RefinesInit ==
    /\ Init
    /\ decided = [x \in Group |-> <<Standing[x]>>]
    /\ shown = [x \in Group |-> InGroupOnly(x)]
    /\ told = [p \in Process |-> Len(log[p])]

RefinesNext ==
    \/ \E p \in Process : Show(p)
    \/ /\ \A p \in Process : told[p] = Len(log[p])
       /\ Next
       /\ Decided
       /\ UNCHANGED <<shown, told>>

RefinesSpec == RefinesInit /\ [][RefinesNext]_<<mcVars, decided, shown, told>>

Stopped(x) == {p \in Process : Of(shown[x])!Places(p, "crash") # {}}

OfG == INSTANCE VirtualSynchrony WITH
    Founders <- Standing[g].members, Ordering <- "none",
    views <- decided[g], history <- shown[g], crashed <- Stopped(g)
OfH == INSTANCE VirtualSynchrony WITH
    Founders <- Standing[h].members, Ordering <- "none",
    views <- decided[h], history <- shown[h], crashed <- Stopped(h)

ServiceOfGProp == OfG!Spec
ServiceOfHProp == OfH!Spec

(* Planted bug MCGroupsRefines_GoesOnEarly: a site continues from its epoch *)
(* without having delivered what is left of it.                             *)
GoesOnEarly(s) == TRUE

(* Planted bug MCGroupsRefines_SkipsTheSender: a site delivers a message to *)
(* all but its sender.                                                      *)
SkipsTheSender(s, m) ==
    /\ m.kind = "message"
    /\ Handed(s, m)
    /\ UNCHANGED <<agreed, applied, removed, failed, proposed, own>>
    /\ Record(AllLogged("deliver", m.ids, m.to, LAMBDA p, id : p \in Recipients(s, m.to) \ {id[1]}))

(* Every site that knows the directory is at some point of what is agreed.  *)
DecidedInv ==
    \A s \in Site \ crashed : \A x \in Group :
        directory[s][x] \in Range(decided[x]) \cup (IF Knows(s) THEN {} ELSE {NoView})
=============================================================================
