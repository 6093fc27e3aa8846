--------------------------- MODULE RolloutOnNodes ----------------------------
(* Rollout from a service in which each node has a member without the tool. *)
EXTENDS Rollout

Init ==
    /\ view \in {v \in [1..Cardinality(Member) -> Member] : {v[i] : i \in DOMAIN v} = Member}
    /\ number = 1 /\ proposals = {}
    /\ tool = [p \in Member |-> "absent"] /\ copy = [p \in Member |-> 0]
    /\ log = [enabled |-> FALSE, updates |-> 0] /\ upgraded = {}

(* The group has refused p.                                                 *)
Refuse(p, hasIt) == p \notin In /\ ~ MayJoin(hasIt) /\ UNCHANGED vars

(* The oldest member has yet to propose in this view.                       *)
IsDue == number \notin proposals /\ ENABLED Propose

Next == RolloutNext \/ \E p \in Member, hasIt \in BOOLEAN : Refuse(p, hasIt)
=============================================================================
