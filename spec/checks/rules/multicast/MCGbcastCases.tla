---------------------------- MODULE MCGbcastCases ----------------------------
(****************************************************************************)
(* A case that the other exhaustive models of Gbcast are too small for.     *)
(****************************************************************************)
EXTENDS MCGbcast

(* Two view changes overlap. p4 makes a GBCAST, which never reaches p2.     *)
(* View 2 excludes p3, which does nothing, and view 3 excludes p4, which    *)
(* only begins its flush.                                                   *)
Cascade ==
    \/ /\ \/ Len(views) = 1 /\ Agree(View(2, <<p1, p2, p4>>))
          \/ Len(views) = 2 /\ Agree(View(3, Pair))
       /\ UNCHANGED <<ordering, numbering, closure>>
    \/ Reaction(p1)
    \/ Reaction(p2) /\ net'[p4][p2] = net[p4][p2]
    \/ Reaction(p4) /\ known' # known

CascadeNext == IF lists = {} THEN MulticastSome(p4) ELSE UNCHANGED lists /\ Cascade
CascadeSpec == Init /\ [][CascadeNext]_all

(* Reachability: p2 has got the GBCAST from p1.                             *)
SometimesRelayedInv == Places(p2, "deliver") = {}

(* The bug of MCGbcastCascade_EndsAfterFlushes: an epoch ends when the      *)
(* packets Flush are in, without waiting for Ready.                         *)
ClosedByFlushes(p) ==
    AllSettled(p) \/ (Blocked(p) /\ (MayInstall(p) \/ (current[p] > 0 /\ HasFlushes(p, known[p]))))
=============================================================================
