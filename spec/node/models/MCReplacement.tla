---------------------------- MODULE MCReplacement ----------------------------
(****************************************************************************)
(* A case that a model of Replacement must reach. Replacement needs no      *)
(* bounds.                                                                  *)
(****************************************************************************)
EXTENDS Replacement

SometimesOnlySuccessorsWarnInv == ~ (MustKeep /\ copies # {} /\ copies = voters \cap served)
=============================================================================
