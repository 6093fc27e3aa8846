--------------------------- MODULE MajorityRestart ---------------------------
(****************************************************************************)
(* How more than half of the nodes start the cluster again, from their data *)
(* directories, when they reach no site that could admit them. The others   *)
(* may be down, or may run behind a partition.                              *)
(*                                                                          *)
(* They bootstrap a new system as in Discovery, with a first view of all    *)
(* nodes. Discovery waits for all nodes to be sure that the old system has  *)
(* ended. Here, the stored votes show that it can never act again:          *)
(*                                                                          *)
(*   - The ended sites of these nodes are at least half of the last view    *)
(*     that any of them knows. So every majority of that view has one of    *)
(*     them, and a later view is among the proposals that they accepted.    *)
(*   - They are also at least half of each of those proposals.              *)
(*   - A node that pledges itself stores that. Its votes are then sealed,   *)
(*     and no longer testify (see SiteViewsWitnesses).                      *)
(*                                                                          *)
(* Half of a view can stop that view, but so can the other half. Only one   *)
(* of them has more than half of all nodes. The same majority meets that of *)
(* every earlier restart, so one of the nodes knows the latest system. To   *)
(* tell which that is, each system has a generation, which is greater than  *)
(* those that its nodes had stored.                                         *)
(*                                                                          *)
(* A node that has lost its directory cannot tell what it has voted for. It *)
(* may take part, but does not count until it has been in a view again. The *)
(* same holds for a node whose release does not seal its votes.             *)
(*                                                                          *)
(* SiteViews is abstracted: a view is committed when a majority of the      *)
(* previous one has accepted it, and the sites learn of that at any later   *)
(* time. A site stands for its lease, too: a node pledges itself only when  *)
(* the leases that it may have granted have ended (see Lease).              *)
(*                                                                          *)
(* Python: src/vsync/node/lifecycle/majority_restart.py                     *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANT Node      \* the nodes of the cluster

VARIABLES
    systems,       \* all systems that were proposed, in that order: seen by no node
    invited,       \* for each node, the systems that name its current attempt
    status,        \* "seeking", "pledged" or "running"
    disk,          \* what it has stored
    settled        \* the last <<system, view>> that all its sites have had: seen by no node

vars == <<systems, invited, status, disk, settled>>

(* A site is a node and an incarnation, and a view is a set of sites.       *)
FirstView == Node \X {1}

(* A system has its generation; the nodes that bootstrap it, and what each  *)
(* had stored when it pledged itself; its committed views; and the proposal *)
(* for the next one, with the sites that have accepted it.                  *)
System(generation, founders) ==
    [generation |-> generation, founders |-> founders, pledges |-> {},
     views |-> <<FirstView>>, proposal |-> {}, votes |-> {}]

(* A node stores its system and incarnation, the number of its last view,   *)
(* the proposal that it has accepted there, whether it counts, and whether  *)
(* its votes are sealed. Zero and the empty set stand for none.             *)
Disk(system, incarnation, known, counts) ==
    [system |-> system, incarnation |-> incarnation, known |-> known,
     accepted |-> {}, counts |-> counts, sealed |-> FALSE]
EmptyDisk == Disk(0, 0, 0, FALSE)

Max(S)         == CHOOSE x \in S : \A y \in S : y <= x
Majority(Q, S) == 2 * Cardinality(Q \cap S) > Cardinality(S)
Generation(d)  == IF d.system = 0 THEN 0 ELSE systems[d.system].generation
Latest(s)      == systems[s].views[Len(systems[s].views)]
SiteOf(n)      == <<n, disk[n].incarnation>>
Runs(n, s)     == status[n] = "running" /\ disk[n].system = s

(****************************************************************************)
(* Decisions. R is a set of records: pairs of a node and what it has stored *)
(****************************************************************************)

Counted(R) == {r \in R : r[2].counts}

(* These sites meet every majority of the view.                             *)
Blocks(ended, view) == 2 * Cardinality(ended \cap view) >= Cardinality(view)

(* The views that may be the last one of system s.                          *)
LastViews(R, s) ==
    LET own  == {r[2] : r \in {q \in R : q[2].system = s}}
        last == Max({d.known : d \in own})
    IN  IF last = 0 THEN {}
        ELSE {systems[s].views[last]} \cup ({d.accepted : d \in {e \in own : e.known = last}} \ {{}})

(* The sites of s that never vote again: those that have ended, and those   *)
(* of the first view that never started.                                    *)
Ended(R, s) == {<<r[1], IF r[2].system = s THEN r[2].incarnation ELSE 1>> : r \in R}

(* The systems of the greatest generation. All but one have never acted.    *)
Newest(R) ==
    {r[2].system : r \in {q \in R : \A p \in R : Generation(p[2]) <= Generation(q[2])}}

HaveEnded(R) ==
    \A s \in Newest(R) :
        LastViews(R, s) # {} /\ \A view \in LastViews(R, s) : Blocks(Ended(R, s), view)

AreMajority(R) == Majority({r[1] : r \in R}, Node)

(* The nodes with these records may bootstrap a system.                     *)
MayRestart(R) == {r[1] : r \in R} = Node \/ (AreMajority(Counted(R)) /\ HaveEnded(Counted(R)))

(* What a node has stored may have changed since it was invited.            *)
MayFound(s) == {r[1] : r \in systems[s].pledges} = systems[s].founders /\ MayRestart(systems[s].pledges)

(* The site of n, or its witness, votes in system s.                        *)
Votes(n, s) ==
    /\ disk[n].system = s /\ SiteOf(n) \in Latest(s)
    /\ status[n] = "running" \/ (status[n] = "seeking" /\ ~ disk[n].sealed)

(* A site that has not noticed the end of its system may still grant an     *)
(* incarnation. A node that drops other votes for that stops counting.      *)
StillCounts(n, s) ==
    disk[n].counts /\ (disk[n].system = s \/ systems[s].generation > Generation(disk[n]))

(****************************************************************************)
(* Actions of the restart                                                   *)
(****************************************************************************)
MajorityRestartInit ==
    /\ systems = <<System(1, {})>> /\ settled = <<1, 1>>
    /\ invited = [n \in Node |-> {}]
    /\ status = [n \in Node |-> "running"]
    /\ disk = [n \in Node |-> Disk(1, 1, 1, TRUE)]

(* One of the nodes Q proposes a system of their attempts.                  *)
Invite(Q) ==
    /\ \A n \in Q : status[n] = "seeking"
    /\ MayRestart({<<n, disk[n]>> : n \in Q})
    /\ systems' = Append(systems, System(Max({Generation(disk[n]) : n \in Q}) + 1, Q))
    /\ invited' = [n \in Node |-> IF n \in Q THEN invited[n] \cup {Len(systems')} ELSE invited[n]]
    /\ UNCHANGED <<status, disk, settled>>

Sealed(d) == [d EXCEPT !.sealed = TRUE]

Pledge(n, s) ==
    /\ status[n] = "seeking" /\ s \in invited[n]
    /\ status' = [status EXCEPT ![n] = "pledged"]
    /\ invited' = [invited EXCEPT ![n] = {s}]
    /\ disk' = [disk EXCEPT ![n] = Sealed(@)]
    /\ systems' = [systems EXCEPT ![s].pledges = @ \cup {<<n, disk'[n]>>}]
    /\ UNCHANGED settled

Found(n, s) ==
    /\ status[n] = "pledged" /\ s \in invited[n] /\ MayFound(s)
    /\ status' = [status EXCEPT ![n] = "running"]
    /\ invited' = [invited EXCEPT ![n] = {}]
    /\ disk' = [disk EXCEPT ![n] = Disk(s, 1, 1, TRUE)]
    /\ UNCHANGED <<systems, settled>>

(****************************************************************************)
(* Site views                                                               *)
(****************************************************************************)
Leads(n, s) == Runs(n, s) /\ disk[n].known = Len(systems[s].views)

(* A site grants n the incarnation with the number of its next view.        *)
Join(n, m) ==
    \E s \in {disk[m].system} :
        /\ status[n] = "seeking" /\ Runs(m, s) /\ disk[m].known > 0
        /\ <<n, disk[m].known + 1>> \notin
                UNION {systems[s].views[k] : k \in DOMAIN systems[s].views} \cup systems[s].proposal
        /\ disk[n].system = s => disk[n].incarnation <= disk[m].known
        /\ status' = [status EXCEPT ![n] = "running"]
        /\ invited' = [invited EXCEPT ![n] = {}]
        /\ disk' = [disk EXCEPT ![n] = Disk(s, disk[m].known + 1, 0, StillCounts(n, s))]
        /\ UNCHANGED <<systems, settled>>

(* A proposal that a majority has accepted is never replaced.               *)
Propose(n, s, view) ==
    /\ Leads(n, s) /\ SiteOf(n) \in view
    /\ view \notin {Latest(s), systems[s].proposal}
    /\ view \subseteq Latest(s) \cup {SiteOf(m) : m \in {j \in Node : Runs(j, s) /\ disk[j].known = 0}}
    /\ Cardinality({site[1] : site \in view}) = Cardinality(view)
    /\ ~ Majority(systems[s].votes, Latest(s))
    /\ systems' = [systems EXCEPT ![s].proposal = view, ![s].votes = {SiteOf(n)}]
    /\ disk' = [disk EXCEPT ![n].accepted = view]
    /\ UNCHANGED <<invited, status, settled>>

(* A witness takes the view from the request.                               *)
Accept(n, s) ==
    /\ systems[s].proposal # {} /\ Votes(n, s) /\ SiteOf(n) \notin systems[s].votes
    /\ status[n] = "running" => Leads(n, s)
    /\ systems' = [systems EXCEPT ![s].votes = @ \cup {SiteOf(n)}]
    /\ disk' = [disk EXCEPT ![n].known = Len(systems[s].views), ![n].accepted = systems[s].proposal]
    /\ UNCHANGED <<invited, status, settled>>

Commit(n, s) ==
    /\ Leads(n, s) /\ Majority(systems[s].votes, Latest(s))
    /\ systems' = [systems EXCEPT
            ![s].views = Append(@, systems[s].proposal), ![s].proposal = {}, ![s].votes = {}]
    /\ UNCHANGED <<invited, status, disk, settled>>

(* A site that learns of its exclusion leaves no votes.                     *)
Install(n, s) ==
    /\ Runs(n, s) /\ disk[n].known < Len(systems[s].views)
    /\ IF SiteOf(n) \in Latest(s)
       THEN /\ disk' = [disk EXCEPT ![n] = Disk(s, @.incarnation, Len(systems[s].views), TRUE)]
            /\ UNCHANGED status
       ELSE /\ disk[n].known > 0
            /\ disk' = [disk EXCEPT ![n] = Disk(s, 0, 0, @.counts)]
            /\ status' = [status EXCEPT ![n] = "seeking"]
    /\ UNCHANGED <<systems, invited>>
    /\ settled' = IF \A site \in Latest(s) : (Leads(site[1], s) /\ SiteOf(site[1]) = site)'
                  THEN <<s, Len(systems[s].views)>> ELSE settled

(****************************************************************************)
(* Failures                                                                 *)
(****************************************************************************)

(* n crashes, or gives up, and starts a new attempt.                        *)
Restart(n) ==
    /\ status[n] # "seeking"
    /\ status' = [status EXCEPT ![n] = "seeking"]
    /\ invited' = [invited EXCEPT ![n] = {}]
    /\ UNCHANGED <<systems, disk, settled>>

LoseDirectory(n) ==
    /\ status[n] = "seeking" /\ disk[n] # EmptyDisk
    /\ disk' = [disk EXCEPT ![n] = EmptyDisk]
    /\ invited' = [invited EXCEPT ![n] = {}]
    /\ UNCHANGED <<systems, status, settled>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* A site of s runs, and has the votes for a lease or for another view.     *)
CanAct(s) ==
    /\ \E n \in Node : Runs(n, s) /\ SiteOf(n) \in Latest(s)
    /\ Majority({SiteOf(n) : n \in {m \in Node : Votes(m, s)}}, Latest(s))

(* No Split Brain. At most one system can act.                              *)
NoSplitBrainInv == \A s, t \in DOMAIN systems : CanAct(s) /\ CanAct(t) => s = t

(* Superseded. A system cannot act once a node has stored one of a later    *)
(* generation. So a site that hears of that may end.                        *)
SupersededInv ==
    \A s \in DOMAIN systems, n \in Node : CanAct(s) => Generation(disk[n]) <= systems[s].generation

(* Remembered. A majority that may restart has a node that has had the last *)
(* settled view, or something later. That is what Watermarks assumes.       *)
RememberedInv ==
    \A Q \in SUBSET Node \ {Node} :
        (\A n \in Q : status[n] = "seeking") /\ MayRestart({<<n, disk[n]>> : n \in Q}) =>
            \E n \in Q : \/ Generation(disk[n]) > systems[settled[1]].generation
                         \/ disk[n].system = settled[1] /\ disk[n].known >= settled[2]
=============================================================================
