-------------------------- MODULE MCWatermarks_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Watermarks. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* A service reserves fencing tokens by raising the watermark, a number     *)
(* that the nodes store and that never decreases.                           *)
(****************************************************************************)
EXTENDS MCWatermarks

(* Planted bug: tokens are handed out without a lease. The right rule is    *)
(* that the service at node n issues tokens only while n holds a lease.     *)
(* With the bug, a fencing token may be no greater than an earlier one.     *)
NoLease(n) == Serves(n) /\ service[n].next <= service[n].limit

(* Planted bug: tokens are handed out before the raise of the watermark is  *)
(* complete. The right rule is that the service at node n issues only       *)
(* tokens that a completed raise has reserved. With the bug, a fencing      *)
(* token may be no greater than an earlier one.                             *)
IssuesAtOnce(n) == Serves(n) /\ Holds(n) /\ service[n].next <= service[n].wanted

(* Planted bug: a new service counts its tokens from 1, and not from the    *)
(* watermark. The right rule is that the first token is one more than the   *)
(* watermark at node n. With the bug, a fencing token may be no greater     *)
(* than an earlier one.                                                     *)
BeginsAtOne(n) == 1

(* Planted bug: a raise of the watermark is complete when a majority of the *)
(* view has announced the value, instead of all sites. The right rule is    *)
(* that node n waits for every site of its view. With the bug, a fencing    *)
(* token may be no greater than an earlier one.                             *)
MajorityIsEnough(n) == 2 * Cardinality(service[n].confirmed) > Cardinality(View(n))

(* Planted bug: a raise of the watermark is complete in a view with less    *)
(* than half of the listed voters. The right rule is that the view of node  *)
(* n must have a minimum number of voters. With the bug, a fencing token    *)
(* may be no greater than an earlier one.                                   *)
ViewIsEnough(n) == TRUE

(* Planted bug: an announcement of the watermark counts in whichever view   *)
(* it is made. So a site that is one view behind completes a raise without  *)
(* the joiner.                                                              *)
CountsAnyView(n, m) == Works(m)

(* Planted bug: a joiner learns a view before the watermark that was        *)
(* announced with it, and so takes part without that value. The right rule  *)
(* is that node m announces its watermark before it shows its view. With    *)
(* the bug, a fencing token may be no greater than an earlier one.          *)
ViewOvertakes(m) == 0

(* Planted bug: a node announces a value of the watermark before it has     *)
(* stored it. The right rule is that node n stores the value v first, so    *)
(* that v survives a restart. With the bug, a fencing token may be no       *)
(* greater than an earlier one.                                             *)
StoresLate(n, v) == IF n \in Durable THEN value[n] ELSE 0

(* Planted bug: any nodes may restart the cluster, even if none has stored  *)
(* its last view. This drops the assumption Remembered. The right rule is   *)
(* that one of the restarting nodes Q has stored the last view. With the    *)
(* bug, a fencing token may be no greater than an earlier one.              *)
NobodyRemembers(Q) == Q # {}
=============================================================================
