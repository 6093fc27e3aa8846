------------------------------- MODULE Rollout -------------------------------
(****************************************************************************)
(* A tool is added to a running service, node by node.                      *)
(*                                                                          *)
(* A joiner that has the tool, and gets no state for it, keeps it pending:  *)
(* nothing changes it. The oldest member asks who has it, and enables it by *)
(* a GBCAST that counts only in the view in which all have said so. Views   *)
(* and GBCASTs are in one order, so they are atomic steps here.             *)
(*                                                                          *)
(* Python: src/vsync/tools/members/rollout.py                               *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANT Member

VARIABLES
    view,          \* the members, oldest first
    number,        \* the number of the view
    tool,          \* at each member: "absent", "pending" or "enabled"
    copy,          \* at each member: how many updates its state has
    proposals      \* the views for which a GBCAST to enable is in flight

vars == <<view, number, tool, copy, proposals>>

In == {view[i] : i \in DOMAIN view}

RolloutTypeOK ==
    /\ view # <<>> /\ Len(view) = Cardinality(In)
    /\ In \subseteq Member /\ proposals \subseteq 1..number
    /\ tool \in [Member -> {"absent", "pending", "enabled"}]
    /\ copy \in [Member -> Nat]

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
IsEnabled       == tool[view[1]] = "enabled"
MayJoin(hasIt)  == IsEnabled => hasIt
AllHaveIt       == \A p \in In : tool[p] # "absent"
Counts(n)       == n = number
Accepts(p)      == tool[p] = "enabled"

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
RolloutInit(first) ==
    /\ view = <<first>> /\ number = 1 /\ proposals = {}
    /\ tool = [p \in Member |-> "absent"] /\ copy = [p \in Member |-> 0]

(* Member p joins (it has the tool: `hasIt`). The oldest member hands on    *)
(* the state of the tool only if it is enabled.                             *)
Join(p, hasIt) ==
    /\ p \notin In /\ MayJoin(hasIt)
    /\ view' = Append(view, p) /\ number' = number + 1
    /\ tool' = [tool EXCEPT ![p] = IF ~ hasIt THEN "absent"
                                   ELSE IF IsEnabled THEN "enabled" ELSE "pending"]
    /\ copy' = [copy EXCEPT ![p] = IF IsEnabled THEN copy[view[1]] ELSE 0]
    /\ UNCHANGED proposals

(* Member p leaves.                                                         *)
Leave(p) ==
    /\ p \in In /\ Len(view) > 1
    /\ view' = SelectSeq(view, LAMBDA q : q # p) /\ number' = number + 1
    /\ tool' = [tool EXCEPT ![p] = "absent"] /\ copy' = [copy EXCEPT ![p] = 0]
    /\ UNCHANGED proposals

(* The oldest member sends a GBCAST to enable the tool.                     *)
Propose ==
    /\ tool[view[1]] = "pending" /\ AllHaveIt
    /\ proposals' = proposals \cup {number}
    /\ UNCHANGED <<view, number, tool, copy>>

(* The members deliver the GBCAST that was sent in view n to enable the     *)
(* tool.                                                                    *)
Enable(n) ==
    /\ n \in proposals
    /\ proposals' = proposals \ {n}
    /\ tool' = [p \in Member |-> IF Counts(n) /\ tool[p] = "pending" THEN "enabled" ELSE tool[p]]
    /\ UNCHANGED <<view, number, copy>>

(* The members get an update of the tool.                                   *)
Update ==
    /\ copy' = [p \in Member |-> IF Accepts(p) THEN copy[p] + 1 ELSE copy[p]]
    /\ UNCHANGED <<view, number, tool, proposals>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* All or None. A tool is enabled at all members, or at none.               *)
AllOrNoneInv == \A p \in In : (tool[p] = "enabled") = IsEnabled

(* Agreement. The members that have the tool have the same state of it.     *)
AgreementInv == \A p, q \in In : tool[p] # "absent" /\ tool[q] # "absent" => copy[p] = copy[q]

(* Enabling. A tool that all members have does not stay pending.            *)
EnablingProp == (\A p \in In : tool[p] = "pending") ~> (\E p \in In : tool[p] # "pending")

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
RolloutNext ==
    \/ \E p \in Member : Leave(p) \/ \E hasIt \in BOOLEAN : Join(p, hasIt)
    \/ Update \/ Propose \/ \E n \in 1..number : Enable(n)

RolloutSpec == (\E p \in Member : RolloutInit(p)) /\ [][RolloutNext]_vars

THEOREM RolloutSpec => [](AllOrNoneInv /\ AgreementInv)
=============================================================================
