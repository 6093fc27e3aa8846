--------------------------- MODULE NodeListRestart ---------------------------
(****************************************************************************)
(* Which nodes may start the cluster again when the list of nodes changes,  *)
(* and they may know different lists.                                       *)
(*                                                                          *)
(* Discovery lets all nodes bootstrap a system, and MajorityRestart a       *)
(* majority whose stored votes block the last view. Both assume one list.   *)
(* With the lists of SiteViewsNodes, the rules become:                      *)
(*                                                                          *)
(*   - All nodes: all of the newest list that one of them knows, including  *)
(*     the learners, which may have been promoted since.                    *)
(*   - A majority: of the voters of that list, and of the list of each view *)
(*     that may be the last. Only the voters of a view block it.            *)
(*                                                                          *)
(* A node stores its list with its views, and learns newer ones from any    *)
(* other node. One without a data directory falls back to its first list    *)
(* (Forget). All nodes of that list could then bootstrap a second system.   *)
(* So the listed nodes change only if every majority of the voters has a    *)
(* node that remembers it (MayRelist).                                      *)
(*                                                                          *)
(* SiteViews is abstracted as in MajorityRestart. So are the pledges: the   *)
(* nodes bootstrap in one step. A node is at most one site of a system, so  *)
(* a view is a set of nodes.                                                *)
(*                                                                          *)
(* Python: src/vsync/node/lifecycle/discovery.py, majority_restart.py,      *)
(* roster.py                                                                *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Node,          \* all nodes that there may ever be
    Forgetful      \* the nodes without data directories

VARIABLES
    systems,       \* for each system its views, and the proposal for the next with its votes
    running,       \* the nodes that run a site
    disk           \* what each node has stored

vars == <<systems, running, disk>>

List(version, voters, learners) == [version |-> version, voters |-> voters, learners |-> learners]
View(sites, list) == [sites |-> sites, list |-> list]
System(view)      == [views |-> <<view>>, proposal |-> {}, votes |-> {}]

(* A node stores its system, the number of its last view there, the         *)
(* proposal that it has accepted, if any, and the newest list that it       *)
(* knows.                                                                   *)
Disk(system, known, list) == [system |-> system, known |-> known, accepted |-> {}, list |-> list]

Listed(list)   == list.voters \cup list.learners
Voters(view)   == view.sites \cap view.list.voters
Majority(Q, S) == 2 * Cardinality(Q \cap S) > Cardinality(S)
Max(S)         == CHOOSE x \in S : \A y \in S : y <= x
Latest(s)      == systems[s].views[Len(systems[s].views)]

(****************************************************************************)
(* Decisions of the nodes Q                                                 *)
(****************************************************************************)

NewestList(Q) ==
    CHOOSE list \in {disk[n].list : n \in Q} : \A n \in Q : disk[n].list.version <= list.version

(* The views that may be the last one of the latest system that they know.  *)
LastViews(Q) ==
    LET s    == Max({disk[n].system : n \in Q})
        own  == {disk[n] : n \in {m \in Q : disk[m].system = s}}
        last == Max({d.known : d \in own})
    IN  {systems[s].views[last]} \cup UNION {d.accepted : d \in {e \in own : e.known = last}}

Lists(Q) == {NewestList(Q)} \cup {view.list : view \in LastViews(Q)}

AreAll(Q)            == Listed(NewestList(Q)) \subseteq Q
AreListedMajority(Q) == \A list \in Lists(Q) : Majority(Q, list.voters)
Blocks(Q, view)      == 2 * Cardinality(Q \cap Voters(view)) >= Cardinality(Voters(view))

MayBootstrap(Q) ==
    /\ Q \subseteq Listed(NewestList(Q))
    /\ \/ AreAll(Q)
       \/ /\ \A n \in Q : disk[n].system > 0
          /\ AreListedMajority(Q)
          /\ \A view \in LastViews(Q) : Blocks(Q, view)

(* The view may be followed by one with this list. A promotion needs no     *)
(* guard, since a learner counts in AreAll already.                         *)
MayRelist(view, list) == Listed(list) = Listed(view.list) \/ Blocks(Node \ Forgetful, view)

(* A list that was only proposed may have been installed by a missing node. *)
(* The list of the new system supersedes it.                                *)
FoundingList(Q) ==
    LET list     == NewestList(Q)
        proposed == Max({0} \cup {view.list.version : view \in UNION {disk[n].accepted : n \in Q}})
    IN  IF proposed > list.version THEN [list EXCEPT !.version = proposed + 1] ELSE list

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)

NodeListRestartInit(list) ==
    /\ systems = <<System(View(Listed(list), list))>>
    /\ running = Listed(list)
    /\ disk = [n \in Node |-> IF n \in Listed(list) THEN Disk(1, 1, list) ELSE Disk(0, 0, list)]

Bootstrap(Q) ==
    /\ Q # {} /\ Q \cap running = {}
    /\ MayBootstrap(Q)
    /\ \E list \in {FoundingList(Q)} :
        /\ systems' = Append(systems, System(View(Listed(list), list)))
        /\ disk' = [n \in Node |-> IF n \in Q THEN Disk(Len(systems'), 1, list) ELSE disk[n]]
    /\ running' = running \cup Q

Current(n, s) == disk[n].system = s /\ disk[n].known = Len(systems[s].views)

(* A running site proposes a view. Its joiners are listed, and have never   *)
(* run.                                                                     *)
Propose(n, s, view) ==
    /\ n \in running \cap view.sites /\ Current(n, s)
    /\ systems[s].proposal = {}
    /\ view # Latest(s) /\ Voters(view) # {}
    /\ view.list = Latest(s).list \/ view.list.version = Latest(s).list.version + 1
    /\ MayRelist(Latest(s), view.list)
    /\ \A m \in view.sites \ Latest(s).sites : m \in Listed(Latest(s).list) /\ disk[m].system = 0
    /\ systems' = [systems EXCEPT ![s].proposal = {view}, ![s].votes = {n}]
    /\ disk' = [disk EXCEPT ![n].accepted = {view}]
    /\ UNCHANGED running

(* A site accepts it, or its witness does.                                  *)
Accept(n, s) ==
    /\ systems[s].proposal # {} /\ Current(n, s) /\ n \in Voters(Latest(s)) \ systems[s].votes
    /\ systems' = [systems EXCEPT ![s].votes = @ \cup {n}]
    /\ disk' = [disk EXCEPT ![n].accepted = systems[s].proposal]
    /\ UNCHANGED running

Commit(s) ==
    \E view \in systems[s].proposal :
        /\ Majority(systems[s].votes, Voters(Latest(s)))
        /\ systems' = [systems EXCEPT ![s] = [views |-> Append(@.views, view), proposal |-> {}, votes |-> {}]]
        /\ UNCHANGED <<running, disk>>

Install(n, s) ==
    /\ n \in Latest(s).sites /\ ~ Current(n, s)
    /\ \/ n \in running /\ disk[n].system = s
       \/ disk[n].system = 0 /\ n \notin systems[s].views[1].sites
    /\ disk' = [disk EXCEPT ![n] = Disk(s, Len(systems[s].views), Latest(s).list)]
    /\ running' = running \cup {n}
    /\ UNCHANGED systems

(* A node without a site hears the list of another.                         *)
Learn(n, m) ==
    /\ n \notin running /\ disk[m].list.version > disk[n].list.version
    /\ disk' = [disk EXCEPT ![n].list = disk[m].list]
    /\ UNCHANGED <<systems, running>>

Crash(n) == n \in running /\ running' = running \ {n} /\ UNCHANGED <<systems, disk>>

Forget(n) ==
    /\ n \in Forgetful \ running /\ disk[n].system > 0
    /\ disk' = [disk EXCEPT ![n] = Disk(0, 0, systems[1].views[1].list)]
    /\ UNCHANGED <<systems, running>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* A site of s runs, and has the votes for a lease or for another view.     *)
CanAct(s) ==
    LET own == {n \in Node : disk[n].system = s}
    IN  own \cap running \cap Latest(s).sites # {} /\ Majority(own, Voters(Latest(s)))

(* No Split Brain. At most one system can act.                              *)
NoSplitBrainInv == \A s, t \in DOMAIN systems : CanAct(s) /\ CanAct(t) => s = t

(* One List. Stored lists of one version are equal, so the greater version  *)
(* is the later list.                                                       *)
OneListInv ==
    \A n, m \in Node : disk[n].list.version = disk[m].list.version => disk[n].list = disk[m].list
=============================================================================
