---------------------------- MODULE MCReplacement ----------------------------
(****************************************************************************)
(* The case that a model of Replacement must reach. It needs no bounds.     *)
(****************************************************************************)
EXTENDS Replacement

SometimesOnlySuccessorsWarnInv == ~ (MustKeep /\ copies # {} /\ copies = voters \cap served)
=============================================================================
