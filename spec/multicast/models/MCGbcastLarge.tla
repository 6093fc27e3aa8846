---------------------------- MODULE MCGbcastLarge ----------------------------
(****************************************************************************)
(* GBCASTs as in large views, with few members. The first one is the        *)
(* gatherer.                                                                *)
(****************************************************************************)
EXTENDS MCGbcastLive

Two == 2

(* In place of Audiences, which keeps the state space small.                *)
ContactsOnly(p) == {Contacts(p)}

(* The third member makes a multicast of one of the Kinds, and one of the   *)
(* Talkers a GBCAST.                                                        *)
OneAndAGbcast(p) ==
    /\ Places(p, "multicast") = {}
    /\ \E list \in Lists : \E to \in {list \cap Members(CurrentView(p))} :
        /\ \/ p \in Talkers /\ (\A x \in lists : x.id[1] = p3) /\ MulticastAlone(p, 1, to)
           \/ p = p3 /\ "cbcast" \in Kinds /\ MulticastAtOnce(p, 1, to) /\ UNCHANGED closure
           \/ p = p3 /\ \E kind \in Kinds \ {"cbcast"} : MulticastInOrder(p, 1, to, kind) /\ UNCHANGED closure
        /\ lists' = lists \cup {[id |-> <<p, 1>>, to |-> to]}

(* Nothing Comes Late. Without failures, no member holds a message of an    *)
(* epoch that it has ended, or knows something of its number.               *)
NothingLateInv ==
    \A p \in Process : Len(views) = 1 =>
        /\ \A m \in received[p] : m.time.epoch >= epoch[p]
        /\ \A x \in proposals[p] : \E m \in received[p] : m.id = x.id

(* A member settles before it has all that is for it.                       *)
SometimesSettlesEarlyInv ==
    ~ \E p, q \in Process : \E i \in DOMAIN net[q][p] :
        Mark(p, p) \in settles[p] /\ net[q][p][i].type = "data"

(****************************************************************************)
(* Planted bugs, put in place of a definition by MCGbcastLarge_<Bug>        *)
(****************************************************************************)

(* MCGbcastLarge_HandsOverNothing: whoever has no GBCAST just settles.      *)
HandsOverNothing(p) == {}

(* MCGbcastLarge_ForgetsItsProposals: a member hands over to the            *)
(* destinations of its own messages only. A proposal then comes after the   *)
(* end of its epoch.                                                        *)
ForgetsItsProposals(p) ==
    {q \in Process \ {p} : \E m \in received[p] : m.id[1] = p /\ q \in m.to}

(* MCGbcastLarge_AwaitsNobody: a member settles when it has handed over,    *)
(* before the others have taken it.                                         *)
AwaitsNobody(p) == closing[p] /\ ~ Blocked(p) /\ Mark(p, p) \notin settles[p]

(* MCGbcastLarge_AllGather: each member speaks for all.                     *)
AllGather(p) == Large(p)

(* MCGbcastLarge_NobodyGathers: the members tell the oldest one, which      *)
(* passes nothing on.                                                       *)
NobodyGathers(p) == FALSE
=============================================================================
