---------------------------- MODULE LoggedCluster ----------------------------
(****************************************************************************)
(* A logged service on a cluster that restarts, loses disks and replaces    *)
(* hosts: Lifecycle, Recovery and Reads, composed. It refines Store.        *)
(*                                                                          *)
(* Recovery sees the cluster as one set of watermarks, one list of nodes    *)
(* and one group. Lifecycle has a disk for each node, and sites of several  *)
(* systems that may run at once. Here Lifecycle takes its own steps, and a  *)
(* member consults the cluster only while its site can get a lease. Two     *)
(* invariants say that such a site has exactly what Recovery assumes. They  *)
(* are the interface between the two, so the models of Reads, which are     *)
(* much smaller without Lifecycle, apply to the whole.                      *)
(*                                                                          *)
(* Refines: Store.                                                          *)
(* Python: src/vsync/node/site/site_services.py,                            *)
(* src/vsync/node/supervision/data_guard.py                                 *)
(****************************************************************************)
EXTENDS Reads, TLC

VARIABLES attempt, disk, offers, pledges, granted, ballots, decided, leases, raised    \* those of Lifecycle

VARIABLES
    raises,        \* the values to which the watermarks were raised
    era            \* the era of Lifecycle to which the list of Recovery belongs

Life == INSTANCE Lifecycle WITH FirstVoters <- Founders, New <- {}, Forgetful <- {}

lifecycle   == <<attempt, disk, offers, pledges, granted, ballots, decided, leases, raised>>
clusterVars == <<readsVars, lifecycle, raises, era>>

(****************************************************************************)
(* What a site has                                                          *)
(****************************************************************************)

(* Lifecycle passes marks from disk to disk, whatever they are. Each value  *)
(* of the watermarks is one more mark.                                      *)
MarkOf(value) == ToString(<<value.view[1], value.view[2], value.starts>>)

(* The greatest values among these marks.                                   *)
WatermarksIn(marks) ==
    LET values == {NothingKnown} \cup {value \in raises : MarkOf(value) \in marks}
    IN  [known EXCEPT !.view = (CHOOSE v \in values : \A w \in values : ~ Before(v.view, w.view)).view,
                      !.starts = Greatest({value.starts : value \in values})]

ListAt(n) == disk[n].view.list

(* The nodes whose sites run, and are in the view of n.                     *)
SitesWith(n) ==
    {m \in Node : Life!Runs(m) /\ Life!SystemOf(m) = Life!SystemOf(n) /\ Life!SiteOf(m) \in disk[n].view.sites}

HasList(n) == ListAt(n).era = era /\ ListAt(n).voters = Voters /\ Life!Listed(ListAt(n)) = list.listed

(* The site of n can get a lease, and the service has followed its list and *)
(* its view.                                                                *)
Acts(n) == Life!CanLease(n) /\ HasList(n) /\ group \subseteq SitesWith(n)

(* The conditions of Lifecycle!Raise, in which one raise stands for all.    *)
MayStore(n) == Life!AreBound(disk[n].view) /\ Life!MayRaise(disk[n].view)
Keepers(n)  == {m \in Node : Life!IsIn(m, disk[n].view)}

(* If a step of member n raises a watermark, all sites of its view store    *)
(* the value.                                                               *)
StoresWatermarks(n) ==
    /\ IF known' = known THEN UNCHANGED <<disk, raises>>
       ELSE /\ MayStore(n) /\ raises' = raises \cup {known'}
            /\ disk' = [m \in Node |-> IF m \in Keepers(n) THEN [disk[m] EXCEPT !.marks = @ \cup {MarkOf(known')}] ELSE disk[m]]
    /\ UNCHANGED <<attempt, offers, pledges, granted, ballots, decided, leases, raised, era>>

(****************************************************************************)
(* Steps of Lifecycle, and what they do to the service                      *)
(****************************************************************************)

Served(step) == step /\ GateFollows

(* A member ends with its site. Its log is lost with the disk, unless it is *)
(* kept on another.                                                         *)
MemberEnds(n) ==
    \/ IF phase[n] = "waiting" THEN UNCHANGED readsVars ELSE Served(Crash(n))
    \/ disk'[n] = Life!EmptyDisk /\ Served(LoseLog(n, FALSE))

(* The first view of a system whose founders know that they may have        *)
(* forgotten watermarks.                                                    *)
IsInDoubt(each) == each.view.id = 1 /\ \E n \in Node : attempt[n].offer.system = each.view.system /\ attempt[n].offer.doubts

ServiceFollows ==
    \E ended \in {{n \in Node : attempt'[n] = Life!Seeking /\ (attempt[n] # attempt'[n] \/ disk'[n] = Life!EmptyDisk)
                                /\ <<attempt[n], disk[n]>> # <<attempt'[n], disk'[n]>>}},
       doubted \in {{each \in decided' \ decided : IsInDoubt(each)}} :
        /\ CASE ended # {}   -> \E n \in ended : MemberEnds(n)
             [] doubted # {} -> \E each \in doubted : Served(ForgetWatermarks(WatermarksIn(each.marks)))
             [] OTHER        -> UNCHANGED readsVars
        /\ UNCHANGED <<raises, era>>

(****************************************************************************)
(* Steps in which the service follows a site                                *)
(****************************************************************************)

(* Member n drops the members whose sites are not in its view. After a      *)
(* restart of the cluster, those are all of them.                           *)
FollowView(n) ==
    /\ Life!CanLease(n) /\ HasList(n) /\ Served(Shrink(group \cap SitesWith(n)))
    /\ UNCHANGED <<lifecycle, raises, era>>

(* The service takes the next change in the list of node n.                 *)
FollowList(n) ==
    /\ Life!CanLease(n) /\ ListAt(n).era = era
    /\ \/ \E m \in Life!Listed(ListAt(n)) : Served(AddNode(m))
       \/ \E m \in ListAt(n).voters : Served(PromoteNode(m))
       \/ \E m \in list.listed \ Life!Listed(ListAt(n)) : Served(IF Life!Runs(m) THEN RemoveNode(m) ELSE RemoveDownNode(m))
    /\ UNCHANGED <<lifecycle, raises, era>>

(* The service follows a quorum that was forced at node n.                  *)
FollowEra(n) ==
    /\ Life!CanLease(n) /\ ListAt(n).era > era /\ era' = ListAt(n).era
    /\ Served(ForceQuorum(SitesWith(n), WatermarksIn(disk[n].marks)))
    /\ UNCHANGED <<lifecycle, raises>>

(****************************************************************************)
(* Steps of the members                                                     *)
(****************************************************************************)

(* The steps in which member n relies on the watermarks, the list or the    *)
(* name of the group.                                                       *)
Consulting(n) ==
    \/ \E Q \in SUBSET Node : RestartGroup(n, Q) \/ ForceRecovery(n, Q)
    \/ \E m \in Node : JoinGroup(n, m)
    \/ Create(n) \/ ClaimStart(n) \/ CompareLog(n) \/ SendEra(n) \/ StartRaise(n) \/ FinishRaise(n)

(* The steps that it takes whatever has become of its site.                 *)
Local(n) ==
    \/ Serve(n) \/ Deliver(n) \/ StartWrite(n) \/ FinishWrite(n) \/ LearnList(n) \/ Failing(n)
    \/ \E k \in 0..Len(data[n]) : Answer(n, k)

(* A view check passes if the site has the votes for a lease (see           *)
(* ViewChecks). Reads assumes that the member is in the group then.         *)
SitePassesCheck(n) == Life!CanLease(n) /\ HasList(n) /\ AgreedView(n).view = replica[n].view

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)

LoggedClusterInit == ReadsInit /\ Life!Init /\ raises = {} /\ era = 0

LoggedClusterNext ==
    \/ Life!Next /\ ServiceFollows
    \/ \E n \in Node : FollowView(n) \/ FollowList(n) \/ FollowEra(n)
    \/ \E n \in Node : Acts(n) /\ Served(Consulting(n)) /\ StoresWatermarks(n)
    \/ (Calling \/ \E n \in Node : Served(Local(n))) /\ UNCHANGED <<lifecycle, raises, era>>

LoggedClusterSpec == LoggedClusterInit /\ [][LoggedClusterNext]_clusterVars

(* Same Watermarks. A site that acts has the watermarks on which Recovery   *)
(* relies. After a forced quorum, an evicted node may bring greater ones,   *)
(* which only make it more careful.                                         *)
SameWatermarksInv ==
    \A n \in Node : Life!CanLease(n) /\ HasList(n) =>
        \E own \in {WatermarksIn(disk[n].marks)} :
            IF era = 0 THEN own = known ELSE ~ Before(own.view, known.view) /\ own.starts >= known.starts

(* One Group. A member whose site acts is in the group: none that the       *)
(* service has dropped, as excluded or as one of an earlier system, can act *)
(* again.                                                                   *)
OneGroupInv == \A n \in Node : phase[n] = "serving" /\ Life!CanLease(n) /\ HasList(n) => n \in group

(* Assumption. After a forced quorum, the evicted nodes do not continue or  *)
(* restart the old era.                                                     *)
OneEra == \A n \in Node : Life!CanLease(n) => \A view \in Life!Views : view.list.era <= ListAt(n).era

(* Assumption. Some voter that knows of the service keeps its data          *)
(* directory.                                                               *)
OneDirectoryLeft == known.starts > 0 => \E n \in Voters : Life!IsBound(n) /\ disk[n].counts

ClusterAssumptions == Assumptions /\ OneEra /\ OneDirectoryLeft

THEOREM LoggedClusterSpec /\ Life!LifecycleAssumptions /\ []ClusterAssumptions =>
            Store!Spec /\ [](SameWatermarksInv /\ OneGroupInv)
=============================================================================
