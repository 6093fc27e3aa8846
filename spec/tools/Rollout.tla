------------------------------- MODULE Rollout -------------------------------
(****************************************************************************)
(* A tool is added to a running service, node by node.                      *)
(*                                                                          *)
(* A joiner that has the tool, and gets no state for it, keeps it pending:  *)
(* nothing changes it. The oldest member asks who has it, and enables it by *)
(* a GBCAST that counts only in the view in which all have said so. Views   *)
(* and GBCASTs are in one order, so they are atomic steps here.             *)
(*                                                                          *)
(* A logged service also restarts after all its members have failed. Its    *)
(* log says whether the tool is enabled, so that one upgraded node cannot   *)
(* lock out the others. A restart without the tool retains its data, and a  *)
(* pending tool begins with that.                                           *)
(*                                                                          *)
(* Durability chooses the log, so there is only one here. Left out are      *)
(* eras, the timed waits for further members, and logs that name no tools,  *)
(* as up to release 0.7.0: a restart from those enables every tool.         *)
(*                                                                          *)
(* Python: src/vsync/tools/members/rollout.py,                              *)
(* src/vsync/tools/durability/new_tools.py,                                 *)
(* src/vsync/tools/members/interface/level.py                               *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Member,        \* the possible members, one for each node
    Quorum         \* how many an update needs: half of a log's holders, or 1

VARIABLES
    view,          \* the members, oldest first
    number,        \* the number of the view
    tool,          \* at each member: "absent", "pending" or "enabled"
    copy,          \* at each member: how many updates its state has
    proposals,     \* the views for which a GBCAST to enable is in flight
    log,           \* whether it has the tool as enabled, and how many updates
    upgraded       \* those whose latest start was with the tool

vars == <<view, number, tool, copy, proposals, log, upgraded>>

In == {view[i] : i \in DOMAIN view}

RolloutTypeOK ==
    /\ view # <<>> /\ Len(view) = Cardinality(In)
    /\ In \subseteq Member /\ proposals \subseteq 1..number
    /\ tool \in [Member -> {"absent", "pending", "enabled"}]
    /\ copy \in [Member -> Nat]
    /\ log \in [enabled : BOOLEAN, updates : Nat] /\ upgraded \subseteq Member

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
IsEnabled       == tool[view[1]] = "enabled"
MayJoin(hasIt)  == IsEnabled => hasIt
AllHaveIt       == \A p \in In : tool[p] # "absent"
Counts(n)       == n = number
Accepts(p)      == tool[p] = "enabled"
AreEnough(S)    == Cardinality(S) >= Quorum
Retained        == log.updates

(* A restart enables a new tool if the lobby is large enough, and all in it *)
(* have said that they have the tool.                                       *)
StartsEnabled(lobby, said) == log.enabled \/ (AreEnough(lobby) /\ lobby \subseteq said)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
RolloutInit(first) ==
    /\ view = <<first>> /\ number = 1 /\ proposals = {}
    /\ tool = [p \in Member |-> "absent"] /\ copy = [p \in Member |-> 0]
    /\ log = [enabled |-> FALSE, updates |-> 0] /\ upgraded = {}

(* Member p joins (it has the tool: `hasIt`). The oldest member hands on    *)
(* the state of the tool only if it is enabled.                             *)
Join(p, hasIt) ==
    /\ p \notin In /\ MayJoin(hasIt)
    /\ view' = Append(view, p) /\ number' = number + 1
    /\ tool' = [tool EXCEPT ![p] = IF ~ hasIt THEN "absent"
                                   ELSE IF IsEnabled THEN "enabled" ELSE "pending"]
    /\ copy' = [copy EXCEPT ![p] = IF ~ hasIt THEN 0
                                   ELSE IF IsEnabled THEN copy[view[1]] ELSE Retained]
    /\ upgraded' = IF hasIt THEN upgraded \cup {p} ELSE upgraded \ {p}
    /\ UNCHANGED <<proposals, log>>

(* Member p leaves.                                                         *)
Leave(p) ==
    /\ p \in In /\ Len(view) > 1
    /\ view' = SelectSeq(view, LAMBDA q : q # p) /\ number' = number + 1
    /\ tool' = [tool EXCEPT ![p] = "absent"] /\ copy' = [copy EXCEPT ![p] = 0]
    /\ UNCHANGED <<proposals, log, upgraded>>

(* The oldest member sends a GBCAST to enable the tool.                     *)
Propose ==
    /\ tool[view[1]] = "pending" /\ AllHaveIt /\ AreEnough(In)
    /\ proposals' = proposals \cup {number}
    /\ UNCHANGED <<view, number, tool, copy, log, upgraded>>

(* The members deliver the GBCAST that was sent in view n to enable the     *)
(* tool.                                                                    *)
Enable(n) ==
    /\ n \in proposals
    /\ proposals' = proposals \ {n}
    /\ tool' = [p \in Member |-> IF Counts(n) /\ tool[p] = "pending" THEN "enabled" ELSE tool[p]]
    /\ UNCHANGED <<view, number, copy, log, upgraded>>

(* The members get an update of the tool.                                   *)
Update ==
    /\ copy' = [p \in Member |-> IF Accepts(p) THEN copy[p] + 1 ELSE copy[p]]
    /\ UNCHANGED <<view, number, tool, proposals, log, upgraded>>

(* The log catches up with the members.                                     *)
Write ==
    /\ log' = [enabled |-> IsEnabled, updates |-> IF IsEnabled THEN copy[view[1]] ELSE Retained]
    /\ UNCHANGED <<view, number, tool, copy, proposals, upgraded>>

(* All members fail, and member p restarts the service from the log. Before *)
(* that, some have started again and met in the lobby, those in `having`    *)
(* with the tool. p may get no answers when it asks who has the tool.       *)
Restart(p) ==
    \E lobby \in SUBSET Member : \E having \in SUBSET lobby : \E said \in {having, {}} :
        /\ p \in lobby
        /\ view' = <<p>> /\ number' = number + 1 /\ proposals' = {}
        /\ tool' = [q \in Member |-> IF q # p \/ p \notin having THEN "absent"
                                     ELSE IF StartsEnabled(lobby, said) THEN "enabled" ELSE "pending"]
        /\ copy' = [q \in Member |-> IF q = p /\ p \in having THEN log.updates ELSE 0]
        /\ upgraded' = (upgraded \ lobby) \cup having
        /\ UNCHANGED log

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* All or None. A tool is enabled at all members, or at none.               *)
AllOrNoneInv == \A p \in In : (tool[p] = "enabled") = IsEnabled

(* Agreement. The members that have the tool have the same state of it.     *)
AgreementInv == \A p, q \in In : tool[p] # "absent" /\ tool[q] # "absent" => copy[p] = copy[q]

(* No Lockout. A new tool is enabled only if the nodes that have it can     *)
(* acknowledge updates without those that it shuts out.                     *)
NoLockoutProp == [][~ IsEnabled /\ ~ log.enabled /\ IsEnabled' => Cardinality(upgraded') >= Quorum]_vars

(* Data Kept. The log loses no update, even while the service runs without  *)
(* the tool. A member that has the tool has all logged updates.             *)
DataKeptProp ==
    [][log'.updates >= log.updates /\ \A p \in In' : tool'[p] # "absent" => copy'[p] >= log.updates]_vars

(* Stays Enabled. A tool that is in use, and logged as such, is not pending *)
(* after a restart.                                                         *)
StaysEnabledProp == [][IsEnabled /\ log.enabled => \A p \in In' : tool'[p] # "pending"]_vars

(* All Logged. When nothing is left to write, the log has all updates.      *)
AllLoggedInv == ~ ENABLED <<Write>>_vars => \A p \in In : copy[p] <= log.updates

(* Enabling. A tool that all members have does not stay pending, as long as *)
(* they are enough.                                                         *)
EnablingProp == (\A p \in In : tool[p] = "pending") ~> (~ AreEnough(In) \/ \E p \in In : tool[p] # "pending")

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
RolloutNext ==
    \/ \E p \in Member : Leave(p) \/ Restart(p) \/ \E hasIt \in BOOLEAN : Join(p, hasIt)
    \/ Update \/ Write \/ Propose \/ \E n \in 1..number : Enable(n)

RolloutSpec == (\E p \in Member : RolloutInit(p)) /\ [][RolloutNext]_vars

THEOREM RolloutSpec => [](AllOrNoneInv /\ AgreementInv /\ AllLoggedInv) /\ NoLockoutProp /\ DataKeptProp /\ StaysEnabledProp
=============================================================================
