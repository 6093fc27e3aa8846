-------------------------- MODULE MCGroupsAnyCalls ---------------------------
(****************************************************************************)
(* Groups refines GroupService if any process makes any call at any time,   *)
(* about any group and any other process: the steps of MCGroupsRandom.      *)
(****************************************************************************)
EXTENDS MCGroupsRandom, MCGroupsRefines

AnyCallsNext ==
    \/ Copy
    \/ \E call \in CallKinds : Observed(SomeCall(call))
    \/ \E s \in Site, copy \in 1..2 : Observed(Alone(Progress(s)))
    \/ \E kind \in UpsetKinds : Observed(Alone(Upset(kind)))

AnyCallsSpec == RefinesInit /\ [][AnyCallsNext]_<<mcVars, shown, isBehind>>

(* A multicast or a batch of two, to both groups or to processes alone.     *)
OtherMulticast ==
    \E p \in Process, to \in {Group, {a, c}} : \E P \in {<<p>>} \cup {<<p, q>> : q \in Local(SiteOf[p])} :
        Calling("multicast", p, g, to) /\ Multicast(SiteOf[p], NextIds(P), to)

AnyListsSpec == RefinesInit /\ [][AnyCallsNext \/ Observed(OtherMulticast)]_<<mcVars, shown, isBehind>>

(* In place of Late: kills and failures come at any time.                   *)
AnyTime == TRUE

(* A process has departed while a group continues.                          *)
SometimesDepartedInv == \A s \in Site : departed[s] # {} => \A x \in Group : In(s, x) = {}
=============================================================================
