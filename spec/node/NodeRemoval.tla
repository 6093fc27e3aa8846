----------------------------- MODULE NodeRemoval -----------------------------
(****************************************************************************)
(* How a running node is removed without losing the latest log of a         *)
(* service.                                                                 *)
(*                                                                          *)
(* A logged service restarts only from a log that reaches its watermark     *)
(* (see Recovery). So some listed node must always have such a log. A check *)
(* before the removal is not enough. Until the next list is decided, the    *)
(* member at the leaving node may outlive the other members, or restart the *)
(* service, and then has the only such log.                                 *)
(*                                                                          *)
(* Therefore a node asks for its own removal, and checks in the same step.  *)
(* From then on it does not raise the watermark, so no update is            *)
(* acknowledged that only this node has logged. If another change of the    *)
(* list overtakes its request, the node continues as before.                *)
(*                                                                          *)
(* The check uses the log positions that the other nodes have announced.    *)
(* Logs only grow, so an outdated announcement allows no more than a        *)
(* current one would. A node checks more than this module shows: it also    *)
(* refuses a removal that would cost the majority, or that                  *)
(* Durability!Remove forbids.                                               *)
(*                                                                          *)
(* A node that is down is removed without this guarantee.                   *)
(*                                                                          *)
(* Needs: SiteViewsNodes, for one list of each version; Watermarks.         *)
(* Python: src/vsync/node/supervision/node_changes.py,                      *)
(* src/vsync/node/site/site_services.py                                     *)
(****************************************************************************)
EXTENDS Integers, Sequences

CONSTANT Node      \* the nodes of the first list

VARIABLES
    lists,         \* the decided lists of nodes, each with the watermark of the node that asked for it
    known,         \* for each node, the version of the latest list that it knows
    asked,         \* for each node, the list that it has asked for since then, as a set of at most one
    logs,          \* for each node, the position that its log has reached
    value          \* for each node, the watermark that it announces

vars == <<lists, known, asked, logs, value>>

List(nodes, v) == [nodes |-> nodes, value |-> v]
Listed(n)      == lists[known[n]].nodes
Max(a, b)      == IF a < b THEN b ELSE a

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* As far as n knows, only m has the latest log.                            *)
IsNeeded(n, m) == {k \in Listed(n) : logs[k] >= value[n]} = {m}

MayAsk(n, m) == n = m /\ ~ IsNeeded(n, m)

IsBeingRemoved(n) == n \notin Listed(n) \/ \E list \in asked[n] : n \notin list.nodes

(* The value of the watermark that a node learns when it installs `list`, a *)
(* new list of nodes. This is the value at the node that asked for the      *)
(* list. A node announces its watermark before it sends a request or a      *)
(* view, on the same connection.                                            *)
ShownWith(list) == list.value

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
NodeRemovalInit ==
    /\ lists = <<List(Node, 0)>> /\ known = [n \in Node |-> 1]
    /\ asked = [n \in Node |-> {}]
    /\ logs = [n \in Node |-> 0] /\ value = logs

(* Node n writes to its log.                                                *)
Write(n) ==
    /\ logs' = [logs EXCEPT ![n] = @ + 1]
    /\ UNCHANGED <<lists, known, asked, value>>

(* Node n raises the watermark to the position of its log.                  *)
Raise(n) ==
    /\ ~ IsBeingRemoved(n)
    /\ value' = [value EXCEPT ![n] = Max(@, logs[n])]
    /\ UNCHANGED <<lists, known, asked, logs>>

(* Node n hears the watermark of node m, which may have grown since.        *)
Hear(n, m) ==
    /\ \E v \in 0..value[m] : value' = [value EXCEPT ![n] = Max(@, v)]
    /\ UNCHANGED <<lists, known, asked, logs>>

(* Node n asks for the list without node m.                                 *)
Ask(n, m) ==
    /\ asked[n] = {} /\ m \in Listed(n) /\ MayAsk(n, m)
    /\ asked' = [asked EXCEPT ![n] = {List(Listed(n) \ {m}, value[n])}]
    /\ UNCHANGED <<lists, known, logs, value>>

(* The list that node n has asked for is decided.                           *)
Decide(n) ==
    /\ known[n] = Len(lists)
    /\ \E list \in asked[n] : lists' = Append(lists, list)
    /\ UNCHANGED <<known, asked, logs, value>>

(* Node n installs the next list.                                           *)
Install(n) ==
    /\ known[n] < Len(lists)
    /\ known' = [known EXCEPT ![n] = @ + 1]
    /\ asked' = [asked EXCEPT ![n] = {}]
    /\ value' = [value EXCEPT ![n] = Max(@, ShownWith(lists[known[n] + 1]))]
    /\ UNCHANGED <<lists, logs>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Latest Log Stays. Some listed node has a log that reaches every          *)
(* watermark, so the service can restart without an operator.               *)
LatestLogStaysInv ==
    \E m \in lists[Len(lists)].nodes : \A n \in Node : logs[m] >= value[n]

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
NodeRemovalNext ==
    \E n \in Node :
        Write(n) \/ Raise(n) \/ Decide(n) \/ Install(n) \/ \E m \in Node : Hear(n, m) \/ Ask(n, m)

NodeRemovalSpec == NodeRemovalInit /\ [][NodeRemovalNext]_vars

THEOREM NodeRemovalSpec => []LatestLogStaysInv
=============================================================================
