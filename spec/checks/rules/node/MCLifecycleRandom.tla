-------------------------- MODULE MCLifecycleRandom --------------------------
(****************************************************************************)
(* Lifecycle in random and directed runs. Besides the guarantees, this      *)
(* checks a lemma on how the disks relate to the attempts, views and        *)
(* leases.                                                                  *)
(****************************************************************************)
EXTENDS MCLifecyclePlans

(* Whatever a node has done is on its disk.                                 *)
StandingInv ==
    /\ \A n \in Node : \E d \in {disk[n]} :
        /\ attempt[n].phase = "pledged" => \E p \in pledges : p.node = n /\ p.system = SystemOf(n)
        /\ Runs(n) => d.view \in Views /\ d.system = SystemOf(n) /\ SiteOf(n) \in d.view.sites /\ d.position = d.view.id
        /\ d.view # NoView => d.view.system = d.system /\ d.sites \cap d.view.sites # {}
        /\ \A next \in d.accepted : next.id = d.view.id + 1
    /\ \A a, b \in ballots : a.view = b.view => a = b /\ After(a.view) = {}
    /\ \A lease \in leases : Runs(lease.holder)
=============================================================================
