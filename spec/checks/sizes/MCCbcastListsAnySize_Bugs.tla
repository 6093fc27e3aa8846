---------------------- MODULE MCCbcastListsAnySize_Bugs ----------------------
(****************************************************************************)
(* A planted bug that does harm only with four members, after two crashes.  *)
(****************************************************************************)
EXTENDS MCCbcastListsAnySize

(* MCCbcastListsAnySize_CarriesForOthers: a multicast carries only the      *)
(* unstable messages that are not addressed to all its destinations.        *)
(* Suppose that x, for p and a, has reached only p. Then p multicasts y to  *)
(* d, which is lost, and m to a, which carries y but not x. If p and the    *)
(* sender of x crash, the flush of a brings y to d, but a never gets x.     *)
CarriesForOthers(p, to) ==
    {m \in received[p] : m.view = current[p] /\ ~ Stable(p, m) /\ ~ (to \subseteq m.to)}
=============================================================================
