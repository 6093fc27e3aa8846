------------------------- MODULE MCCbcastLists_Bugs -------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with CbcastLists if one of its decisions   *)
(* is wrong.  Each is put in place of a definition by a configuration,      *)
(* MCCbcastLists_<Bug>, and must be found there.                            *)
(****************************************************************************)
EXTENDS MCCbcastLists

(* MCCbcastLists_CarriesNothing: a planted bug. A multicast of p to the     *)
(* destinations `to` should carry along p's unstable messages, which may    *)
(* have caused it, unless each of them is addressed to all of `to`. Here it *)
(* never carries any.                                                       *)
CarriesNothing(p, to) == {}

(* MCCbcastLists_ForgetsTheRest: a message stands for its predecessors also *)
(* where it does not go.                                                    *)
ForgetsTheRest(C, to) == {x \in C : x.to \cap to = {}}

(* MCCbcastLists_NamesTheForgotten: what others name to p, p names to       *)
(* others, whether it holds it or not.                                      *)
NamesTheForgotten(p, C) == C

(* MCCbcastLists_IgnoresCauses: a planted bug. A destination p should       *)
(* deliver m only after those causes of m that are addressed to p. Here p   *)
(* waits for no cause.                                                      *)
IgnoresCauses(p, m, delivered) == p \in m.to /\ ~ HasDelivered(delivered, m.id)

(* MCCbcastLists_RemembersTheDeparted: a planted bug. A member p should     *)
(* forget how many messages it has delivered from processes that have left. *)
(* Here p forgets none of these counts.                                     *)
RemembersTheDeparted(p, k) == {}

(* MCCbcastLists_CarriesDelivered: of what is for itself, p passes on only  *)
(* what it has delivered; but also what waits for the rest.                 *)
CarriesDelivered(p, to) ==
    LET unstable == {m \in received[p] : /\ m.view = current[p]
                                         /\ ~ Stable(p, m)
                                         /\ p \in m.to => m.id[1] = p \/ HasDelivered(time[p], m.id)}
    IN  IF \E m \in unstable : ~ (to \subseteq m.to) THEN unstable ELSE {}

(* MCCbcastListsEarly_ForwardsCurrentView: a planted bug. The flush of p    *)
(* should also carry messages that have arrived before p installed their    *)
(* view. Here it carries only those of p's current view.                    *)
ForwardsCurrentView(p, k) == {m \in received[p] : m.view = current[p]}
=============================================================================
