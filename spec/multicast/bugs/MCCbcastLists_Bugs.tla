------------------------- MODULE MCCbcastLists_Bugs -------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with CbcastLists if one of its decisions   *)
(* is wrong.  Each is put in place of a definition by a configuration,      *)
(* MCCbcastLists_<Bug>, and must be found there.                            *)
(****************************************************************************)
EXTENDS MCCbcastLists

(* MCCbcastLists_CarriesNothing: a multicast to other lists goes without    *)
(* what caused it.                                                          *)
CarriesNothing(p, to) == {}

(* MCCbcastLists_ForgetsTheRest: a message stands for its predecessors also *)
(* where it does not go.                                                    *)
ForgetsTheRest(C, to) == {x \in C : x.to \cap to = {}}

(* MCCbcastLists_NamesTheForgotten: what others name to p, p names to       *)
(* others, whether it holds it or not.                                      *)
NamesTheForgotten(p, C) == C

(* MCCbcastLists_IgnoresCauses: nothing is waited for.                      *)
IgnoresCauses(p, m, delivered) == p \in m.to /\ ~ HasDelivered(delivered, m.id)

(* MCCbcastLists_RemembersTheDeparted: a member remembers how much it has   *)
(* delivered of everyone who was ever there.                                *)
RemembersTheDeparted(p, k) == {}

(* MCCbcastLists_CarriesDelivered: of what is for itself, p passes on only  *)
(* what it has delivered; but also what waits for the rest.                 *)
CarriesDelivered(p, to) ==
    LET unstable == {m \in received[p] : /\ m.view = current[p]
                                         /\ ~ Stable(p, m)
                                         /\ p \in m.to => m.id[1] = p \/ HasDelivered(time[p], m.id)}
    IN  IF \E m \in unstable : ~ (to \subseteq m.to) THEN unstable ELSE {}

(* MCCbcastListsEarly_ForwardsCurrentView: a flush carries no message that  *)
(* has arrived before its view.                                             *)
ForwardsCurrentView(p, k) == {m \in received[p] : m.view = current[p]}
=============================================================================
