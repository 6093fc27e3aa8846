---------------------------- MODULE ListLiveness ----------------------------
(****************************************************************************)
(* The liveness of Flush and of the protocols for destination lists. It     *)
(* assumes only that each process eventually takes its enabled steps unless *)
(* it crashes; that the detectors eventually notice a crash, and the sites  *)
(* agree on a view without the crashed process (FlushEnvironment!Notice);   *)
(* and that the network loses nothing.                                      *)
(*                                                                          *)
(* Source: Chockler, Keidar, Vitenberg 2001, whose names are used.          *)
(****************************************************************************)
EXTENDS Flush, ListProperties

(* Membership Precision. Eventually all members of the last view are        *)
(* running and have installed it: each view change completes, unless a      *)
(* later one supersedes it.                                                 *)
MembershipPrecision ==
    <>[](\A p \in Members(LastView) : p \notin crashed /\ current[p] = Len(views))

HasGot(q, m) == \E i \in Places(q, "deliver") : history[q][i].message = m

(* Termination of Delivery. Every message that a member of the last view    *)
(* has multicast or delivered, of any sender and primitive, is eventually   *)
(* delivered by all its destinations in that view. This includes Self       *)
(* Delivery.                                                                *)
TerminationOfDelivery ==
    <>[](\A p \in Members(LastView) :
        \A i \in Places(p, "multicast") \cup Places(p, "deliver") :
            \A m \in {history[p][i].message} :
                \A q \in For(m) \cap Members(LastView) : HasGot(q, m))
=============================================================================
