---------------------- MODULE MCMajorityRestartDirected ----------------------
(****************************************************************************)
(* The rules of MCMajorityRestartRandom in a case that its runs hardly      *)
(* reach: the cluster has shrunk to one site and grows again, while another *)
(* node still has its vote for the small view.                              *)
(****************************************************************************)
EXTENDS MCMajorityRestartRandom

(* A proposal may name the site of any node, whether it runs or not.        *)
AnySites(s) == Latest(s) \cup {SiteOf(n) : n \in Node}

DirectedSpec ==
    ShrunkInit /\ Cardinality(Latest(1)) = 1 /\ NothingUsed /\ [][RandomNext]_<<vars, used>>

(* A node has the third view, and has ended.                                *)
SometimesGrownInv == \A n \in Node : disk[n].known = 3 => status[n] = "running"
=============================================================================
