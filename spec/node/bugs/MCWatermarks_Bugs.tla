-------------------------- MODULE MCWatermarks_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Watermarks. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCWatermarks

(* Planted bug: tokens are handed out without a lease.                      *)
NoLease(n) == Serves(n) /\ service[n].next <= service[n].limit

(* Planted bug: tokens are handed out before the raise of the watermark is  *)
(* complete.                                                                *)
IssuesAtOnce(n) == Serves(n) /\ Holds(n) /\ service[n].next <= service[n].wanted

(* Planted bug: a new service counts its tokens from 1, and not from the    *)
(* watermark.                                                               *)
BeginsAtOne(n) == 1

(* Planted bug: a raise of the watermark is complete when a majority of the *)
(* view has announced the value, instead of all sites.                      *)
MajorityIsEnough(n) == 2 * Cardinality(service[n].confirmed) > Cardinality(View(n))

(* Planted bug: a raise of the watermark is complete in a view with less    *)
(* than half of the listed voters.                                          *)
ViewIsEnough(n) == TRUE

(* Planted bug: an announcement of the watermark counts in whichever view   *)
(* it is made. So a site that is one view behind completes a raise without  *)
(* the joiner.                                                              *)
CountsAnyView(n, m) == Works(m)

(* Planted bug: a joiner learns a view before the watermark that was        *)
(* announced with it, and so takes part without that value.                 *)
ViewOvertakes(m) == 0

(* Planted bug: a node announces a value of the watermark before it has     *)
(* stored it.                                                               *)
StoresLate(n, v) == IF n \in Durable THEN value[n] ELSE 0

(* Planted bug: any nodes may restart the cluster, even if none has stored  *)
(* its last view. This drops the assumption Remembered.                     *)
NobodyRemembers(Q) == Q # {}
=============================================================================
