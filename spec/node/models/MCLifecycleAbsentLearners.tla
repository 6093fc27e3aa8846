---------------------- MODULE MCLifecycleAbsentLearners ----------------------
(****************************************************************************)
(* One run of Lifecycle, which ends at the promotion of two learners,       *)
(* because they have not joined.                                            *)
(*                                                                          *)
(* Node n1 forces a quorum, and restarts. The first view of its new system  *)
(* lists all members, also those that are missing. If that were enough      *)
(* (IsListed), these would become voters with their votes of the earlier    *)
(* era, and restart the cluster with them.                                  *)
(****************************************************************************)
EXTENDS MCLifecycle

IsListed(n, view) == n \in NodesOf(view.sites)

Starts(n) == \E each \in decided : Install(n, each.view, each.marks)

(* Here, `used` counts the steps.                                           *)
Script ==
    CASE used = 0  -> Force(n1, {n1})
      [] used = 1  -> Restart(n1)
      [] used = 2  -> Invite(n1, Records({n1}), NewName)
      [] used = 3  -> Found(n1)
      [] used = 4  -> Starts(n1)
      [] used = 5  -> Propose(n1, {SiteOf(n1)}, Changed(disk[n1].list, Node, {}, {}))
      [] used = 6  -> \E ballot \in ballots : Commit(n1, ballot)
      [] used = 7  -> Restart(n2)
      [] used = 8  -> Restart(n3)
      [] used = 9  -> Learn(n2, Announced(n1))
      [] used = 10 -> Learn(n3, Announced(n1))
      [] used = 11 -> Invite(n2, Records({n2, n3}), NewName)
      [] used = 12 -> \E offer \in offers[n3] : Pledge(n3, offer)
      [] used = 13 -> Found(n2)
      [] used = 14 -> Found(n3)
      [] used = 15 -> Starts(n2)
      [] used = 16 -> Starts(n3)
      [] OTHER     -> FALSE

ScriptedNext ==
    /\ Script /\ used' = used + 1
    /\ Next /\ SameSetting /\ VotersHaveDirectories' /\ OutdatedListsAreKnown'

ScriptedSpec == RunningInit /\ used = 0 /\ [][ScriptedNext]_<<vars, used>>

SometimesAloneInv == used < 5
=============================================================================
