------------------------------- MODULE Rollout -------------------------------
(****************************************************************************)
(* A tool, such as a map or a lock table, is added to a running service by  *)
(* upgrading its nodes one by one.                                          *)
(*                                                                          *)
(* If a joiner has the new tool, but gets no state for it, the tool is      *)
(* pending there: it accepts no updates. The oldest member asks which       *)
(* members have the tool. If all have it, that member enables the tool with *)
(* a GBCAST, which counts only if the view has not changed meanwhile. All   *)
(* members see views and GBCASTs in the same order, so these are atomic     *)
(* steps here.                                                              *)
(*                                                                          *)
(* A logged service also restarts after all its members have failed. Its    *)
(* log says whether the tool is enabled, so that one upgraded node cannot   *)
(* enable the tool and lock out the others. A restart without the tool      *)
(* retains the tool's data in the log, and a pending tool begins with that  *)
(* data.                                                                    *)
(*                                                                          *)
(* Durability chooses the log from which the service restarts, so there is  *)
(* only one log here. The module leaves out eras, and the timed waits for   *)
(* further members. It also leaves out logs that name no tools, as written  *)
(* up to release 0.7.0: a restart from such a log enables every tool.       *)
(*                                                                          *)
(* Python: src/vsync/tools/members/rollout.py,                              *)
(* src/vsync/tools/durability/new_tools.py,                                 *)
(* src/vsync/tools/members/interface/level.py                               *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Member,        \* the possible members, one for each node
    Quorum         \* how many members an update needs: half of the nodes with a copy of the log, or 1 without a
                   \* log

VARIABLES
    view,          \* the members, oldest first
    number,        \* the number of the view
    tool,          \* the status of the tool at each member: "absent", "pending" or "enabled"
    copy,          \* at each member: the number of updates in its state of the tool
    proposals,     \* the views for which a GBCAST to enable is in flight
    log,           \* what the log says: whether the tool is enabled, and the number of its updates
    upgraded       \* the members that had the tool when they last started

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

(* True if the tool is enabled right after a restart of the service.        *)
(* `lobby` is the set of members that wait for the restart, and `said` has  *)
(* the members that have reported that they have the tool. The tool is      *)
(* enabled if the log says so. It is also enabled if the waiting members    *)
(* are enough for an update, and all of them have reported the tool.        *)
StartsEnabled(lobby, said) == log.enabled \/ (AreEnough(lobby) /\ lobby \subseteq said)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
RolloutInit(first) ==
    /\ view = <<first>> /\ number = 1 /\ proposals = {}
    /\ tool = [p \in Member |-> "absent"] /\ copy = [p \in Member |-> 0]
    /\ log = [enabled |-> FALSE, updates |-> 0] /\ upgraded = {}

(* Member p joins (it has the tool: `hasIt`). The oldest member transfers   *)
(* the state of the tool only if the tool is enabled.                       *)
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
(* tool. The GBCAST has an effect only if n is still the current view.      *)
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

(* All members fail, and member p restarts the service from the log.        *)
(* `lobby` is the set of members that have started again and wait for the   *)
(* restart, and `having` are those of them that have the tool. When p asks  *)
(* who has the tool, it may get no answers.                                 *)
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

(* No Lockout. A new tool is enabled only if enough nodes have it to        *)
(* acknowledge updates. The nodes without the tool can no longer join.      *)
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
(* there are enough members for an update.                                  *)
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
