-------------------------- MODULE MCWatermarks_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Watermarks. Each is put in place of a definition by a    *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCWatermarks

(* Tokens are handed out without a lease.                                   *)
NoLease(n) == Serves(n) /\ service[n].next <= service[n].limit

(* Tokens are handed out before the raise is complete.                      *)
IssuesAtOnce(n) == Serves(n) /\ Holds(n) /\ service[n].next <= service[n].wanted

(* A new service counts from 1.                                             *)
BeginsAtOne(n) == 1

(* A raise is complete when a majority announces the value.                 *)
MajorityIsEnough(n) == 2 * Cardinality(service[n].confirmed) > Cardinality(View(n))

(* A raise is complete in a view with less than half of the voters.         *)
ViewIsEnough(n) == TRUE

(* An announcement counts in whichever view it is made, so a site that is a *)
(* view behind completes a raise without the joiner.                        *)
CountsAnyView(n, m) == Works(m)

(* A view overtakes the announcement, so a joiner takes part without the    *)
(* value.                                                                   *)
ViewOvertakes(m) == 0

(* A value is announced before it is stored.                                *)
StoresLate(n, v) == IF n \in Durable THEN value[n] ELSE 0

(* The assumption is dropped: any nodes restart the cluster.                *)
NobodyRemembers(Q) == Q # {}
=============================================================================
