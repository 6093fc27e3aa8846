---------------------------- MODULE MCWatermarks -----------------------------
(****************************************************************************)
(* Bounds for model checking Watermarks: the first view, how many views     *)
(* there are, the greatest value, where services run, and which nodes       *)
(* restart together.                                                        *)
(****************************************************************************)
EXTENDS Watermarks, TLC

CONSTANTS Founders, MaxViews, MaxValue, Hosts, Restarts

(* An override for VotersMin, the least number of voters that the view of   *)
(* node n needs to raise the watermark. It is half of all nodes, rounded    *)
(* up, as in a cluster with a logged service. In return, any majority may   *)
(* restart such a cluster (see AnyMajority).                                *)
HalfOfAll(n)   == (Cardinality(Node) + 1) \div 2
AnyMajority(Q) == 2 * Cardinality(Q \cap Durable) > Cardinality(Node)

Next ==
    \/ \E n \in Hosts :
        \/ Begin(n) \/ Complete(n) \/ Issue(n) \/ End(n)
        \/ service[n].next + Block - 1 <= MaxValue /\ Raise(n)
    \/ \E n, m \in Node : Hear(n, m) \/ Confirm(n, m) \/ Install(n, m)
    \/ /\ Len(views) < MaxViews
       /\ \/ \E Q \in SUBSET Node : Bootstrap(Q) \/ \E c \in Q : Q # Latest /\ Commit(c, Q)
          \/ \E Q \in Restarts : Restart(Q)

Spec == WatermarksInit(Founders) /\ [][Next]_vars

SometimesNewServiceInv ==
    ~ \E n \in Node : issued > 0 /\ MayIssue(n) /\ n \notin Founders
SometimesMinorityInv ==
    ~ \E n, m \in Node : n # m /\ MayIssue(m) /\ Serves(n) /\ service[n].next <= service[n].limit
SometimesWithoutLastStep == ~ (issued > 0 /\ \E Q \in SUBSET (Node \ Latest) : Bootstrap(Q))
SometimesBootstrapsStep == ~ (issued > 0 /\ \E Q \in SUBSET Node : Bootstrap(Q))
=============================================================================
