------------------------ MODULE MCNodeListRestartRandom -----------------------
(****************************************************************************)
(* NodeListRestart in random runs, with four nodes and many lists. Besides  *)
(* the guarantees, it checks the rules on which they rest, and that each    *)
(* step can be taken when it is due. `vsync dev mutants --by-rule` relies   *)
(* on that.                                                                 *)
(****************************************************************************)
EXTENDS MCNodeListRestart

(* The lists that may follow a list: each has one node in another role.     *)
Changed(list) ==
    UNION {{List(list.version + 1, list.voters \cup {n}, list.learners \ {n}),
            List(list.version + 1, list.voters \ {n}, list.learners \cup {n}),
            List(list.version + 1, list.voters \ {n}, list.learners \ {n})} : n \in Node}
Nearby(S) == {S} \cup UNION {{S \cup {n}, S \ {n}} : n \in Node}

(* TLC draws a disjunct first, and then one of its steps. A list may also   *)
(* be offered with a wrong version.                                         *)
RandomNext ==
    \/ Len(systems) < MaxSystems /\ \E Q \in SUBSET Node : Bootstrap(Q)
    \/ ViewsMade > 0 /\ \E n \in Node : Crash(n)
    \/ ViewsMade > 1 /\ \E n \in Node : Forget(n)
    \/ TRUE /\ \E n, m \in Node : Learn(n, m)
    \/ \E s \in DOMAIN systems : Commit(s) \/ \E n \in Node : Accept(n, s)
    \/ \E s \in DOMAIN systems, n \in Node : Install(n, s)
    \/ /\ ViewsMade < MaxViews
       /\ \E s \in DOMAIN systems, n \in Node : \E now \in {Latest(s)} :
            \/ \E sites \in Nearby(now.sites) : Propose(n, s, View(sites, now.list))
            \/ \E list \in Changed(now.list) \cup {List(0, {n}, {})} : Propose(n, s, View(now.sites, list))

RandomSpec == Init /\ [][RandomNext]_vars

Final(s)   == systems[s].views[Len(systems[s].views)]
Has(n, s)  == <<disk[n].system, disk[n].known>> = <<s, Len(systems[s].views)>>
Most(Q, S) == 2 * Cardinality(Q \cap S) > Cardinality(S)
All(list)  == list.voters \cup list.learners
Ballot(v)  == v.sites \cap v.list.voters
Newest(Q)  == {disk[n].list : n \in {m \in Q : \A k \in Q : disk[k].list.version <= disk[m].list.version}}

(* The rule of the restart. Nodes of the newest list that they know take    *)
(* part: all, or some that have run, are most voters of each list that may  *)
(* be in force, and leave no majority of a view that may be the last.       *)
Enough(Q) ==
    \E list \in Newest(Q) :
        \/ Q = All(list)
        \/ /\ Q \subseteq All(list) /\ Most(Q, list.voters)
           /\ \A n \in Q : \E d \in {disk[n]} :
                /\ d.system > 0
                /\ (\A m \in Q : disk[m].system < d.system \/ (disk[m].system = d.system /\ disk[m].known <= d.known)) =>
                    \A v \in {systems[d.system].views[d.known]} \cup d.accepted :
                        Most(Q, v.list.voters) /\ ~ Most(Node \ Q, Ballot(v))

(* Only nodes without a site begin a system. Its list is their newest, with *)
(* a version above that of any list that they have only accepted.           *)
BootstrapProp ==
    [][Len(systems') > Len(systems) => \E Q \in {running' \ running}, list \in {systems'[Len(systems')].views[1].list} :
        /\ Q = {n \in Node : disk'[n] # disk[n]} /\ Enough(Q)
        /\ \A n \in Q : disk'[n] = Disk(Len(systems'), 1, list)
        /\ \E old \in Newest(Q), proposed \in {{v.list.version : v \in UNION {disk[n].accepted : n \in Q}}} :
            /\ <<list.voters, list.learners>> = <<old.voters, old.learners>>
            /\ IF \E k \in proposed : k > old.version THEN \A k \in proposed : list.version > k ELSE list = old]_vars

(* One proposal at a time comes from a running site that stays. It changes  *)
(* something, keeps a voter, and adds only listed nodes that have not run.  *)
(* Votes are stored, and come from voters that have the last view.          *)
VotesProp ==
    [][\A s \in DOMAIN systems : \E old \in {systems[s]}, new \in {systems'[s]} :
        /\ \A v \in new.proposal \ old.proposal :
            /\ old.proposal = {} /\ v # Final(s) /\ Ballot(v) # {} /\ new.votes # {} /\ new.votes \subseteq running \cap v.sites
            /\ v.list = Final(s).list \/ v.list.version = Final(s).list.version + 1
            /\ All(v.list) # All(Final(s).list) => ~ Most(Forgetful, Ballot(Final(s)))
            /\ \A n \in v.sites \ Final(s).sites : n \in All(Final(s).list) /\ disk[n].system = 0
        /\ \A n \in new.votes \ old.votes :
            /\ Has(n, s) /\ disk'[n].accepted = new.proposal /\ new.proposal # {}
            /\ old.proposal # {} => n \in Ballot(Final(s))
        /\ new.views # old.views => Most(old.votes, Ballot(Final(s)))]_vars

(* Otherwise a node stores a vote, a later view that contains it, or, while *)
(* it has no site, a newer list; or it forgets all.                         *)
DisksProp ==
    [][Len(systems') = Len(systems) => \A n \in Node : \E old \in {disk[n]}, new \in {disk'[n]} :
        /\ n \in running' \ running => old.system = 0 /\ new.system > 0
        /\ new # old =>
            \/ new.accepted # {} /\ new.accepted # old.accepted /\ n \in systems'[new.system].votes
            \/ n \notin running' /\ (new.list.version > old.list.version \/ (n \in Forgetful /\ new.system = 0 /\ old.system > 0))
                                 /\ new.system \in {0, old.system} /\ new.known \in {0, old.known}
            \/ /\ n \in running' /\ new.system > 0 /\ Has(n, new.system)' /\ ~ Has(n, new.system) /\ n \in Final(new.system).sites
               /\ IF old.system = 0 THEN n \notin systems[new.system].views[1].sites ELSE old.system = new.system]_vars

AbleInv ==
    /\ \A Q \in SUBSET (Node \ running) : Enough(Q) => ENABLED (Bootstrap(Q) /\ Len(systems') > Len(systems) /\ Q \subseteq running')
    /\ \A n \in Node \ running, m \in Node :
            disk[m].list.version > disk[n].list.version => ENABLED (Learn(n, m) /\ disk'[n].list = disk[m].list)
    /\ \A s \in DOMAIN systems :
        /\ Most(systems[s].votes, Ballot(Final(s))) => ENABLED (Commit(s) /\ systems' # systems)
        /\ \A n \in Final(s).sites :
            /\ Has(n, s) /\ systems[s].proposal # {} /\ n \in Ballot(Final(s)) \ systems[s].votes =>
                    ENABLED (Accept(n, s) /\ n \in systems'[s].votes)
            /\ Has(n, s) /\ systems[s].proposal = {} /\ n \in running \cap Ballot(Final(s)) =>
                /\ Final(s).sites # {n} => ENABLED Propose(n, s, View({n}, Final(s).list))
                /\ ~ Most(Forgetful, Ballot(Final(s))) =>
                    ENABLED Propose(n, s, View({n}, List(Final(s).list.version + 1, {n}, {})))
            /\ ~ Has(n, s) /\ (IF disk[n].system = 0 THEN n \notin systems[s].views[1].sites ELSE n \in running /\ disk[n].system = s) =>
                    ENABLED (Install(n, s) /\ Has(n, s)' /\ n \in running')

SometimesAnewInv == Len(systems) = 1
=============================================================================
