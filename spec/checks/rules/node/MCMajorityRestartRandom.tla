------------------------ MODULE MCMajorityRestartRandom -----------------------
(****************************************************************************)
(* MajorityRestart in random runs, with view changes, joins and lost        *)
(* directories. Besides the guarantees, it checks the rules on which they   *)
(* rest, and that each step can be taken when it is due. `vsync dev mutants *)
(* --by-rule` relies on that.                                               *)
(****************************************************************************)
EXTENDS MCMajorityRestart

(* The same steps as Next. TLC draws a disjunct first, and then one of its  *)
(* steps. A node gives up a pledge or loses its directory only later on.    *)
Plain(step) == step /\ UNCHANGED used
Anyone(Step(_, _)) == \E n \in Node, s \in DOMAIN systems : Step(n, s)
RandomNext ==
    \/ Plain(Len(systems) < MaxSystems /\ \E Q \in SUBSET Node : Invite(Q))
    \/ Uses("restarts", MaxRestarts) /\ \E n \in Node : Restart(n)
    \/ Uses("losses", MaxLosses) /\ used.restarts > 1 /\ \E n \in Node : LoseDirectory(n)
    \/ Uses("joins", MaxJoins) /\ \E n, m \in Node : Join(n, m)
    \/ Uses("proposals", MaxProposals) /\ \E n \in Node, s \in DOMAIN systems : \E view \in SUBSET Sites(s) : Propose(n, s, view)
    \/ Plain(Anyone(Pledge)) \/ Plain(Anyone(Found))
    \/ Plain(Anyone(Accept)) \/ Plain(Anyone(Commit)) \/ Plain(Anyone(Install))

RandomSpec == MajorityRestartInit /\ NothingUsed /\ [][RandomNext]_<<vars, used>>

Age(d)      == IF d.system > 0 THEN systems[d.system].generation ELSE 0
Final(s)    == systems[s].views[Len(systems[s].views)]
Current(n)  == status[n] = "running" /\ disk[n].known = Len(systems[disk[n].system].views)
Most(Q, S)  == 2 * Cardinality(Q \cap S) > Cardinality(S)
Founders(R) == {r[1] : r \in R}

(* The rule of the restart. Either all nodes take part, or most of them     *)
(* count, and no majority is left of the last view or proposal that those   *)
(* with the newest system know.                                             *)
Enough(R) ==
    \/ Founders(R) = Node
    \/ \E C \in {{r \in R : r[2].counts}} :
        /\ Most(Founders(C), Node)
        /\ \A r \in C : \E d \in {r[2]}, s \in {r[2].system} :
            (\A q \in C : Age(q[2]) <= Age(d) /\ (q[2].system = s => q[2].known <= d.known)) =>
                /\ d.known > 0
                /\ \A view \in {systems[s].views[d.known], d.accepted} :
                    ~ Most(view \ {<<q[1], IF q[2].system = s THEN q[2].incarnation ELSE 1>> : q \in C}, view)

(* A pledge is stored and sealed, and excludes all other invitations. A     *)
(* view has one site of a node, and its own sites vote on a different one.  *)
StandingInv ==
    /\ \A n \in Node :
        /\ \A s \in invited[n] : n \in systems[s].founders
        /\ status[n] = "running" => invited[n] = {} /\ disk[n].incarnation > 0 /\ ~ disk[n].sealed
        /\ status[n] = "pledged" => disk[n].sealed /\ \E s \in invited[n] : invited[n] = {s} /\ <<n, disk[n]>> \in systems[s].pledges
    /\ \A s \in DOMAIN systems : \E x \in {systems[s]} :
        /\ Founders(x.pledges) \subseteq x.founders /\ Cardinality(x.pledges) = Cardinality(Founders(x.pledges))
        /\ x.votes \subseteq Final(s) /\ (x.votes = {} <=> x.proposal = {}) /\ x.proposal # Final(s)
        /\ Cardinality(Founders(x.proposal)) = Cardinality(x.proposal)

(* Only seeking nodes that meet the rule propose a system, of a greater     *)
(* generation. A node runs in it when the rule holds of all pledges. Or it  *)
(* is granted a new incarnation, and then counts only if it dropped no      *)
(* votes of another system that may be the newest.                          *)
NodesProp ==
    [][/\ \A s \in DOMAIN systems' \ DOMAIN systems : \E Q \in {systems'[s].founders} :
            /\ Enough({<<n, disk[n]>> : n \in Q})
            /\ \A n \in Q : status[n] = "seeking" /\ s \in invited'[n] /\ systems'[s].generation > Age(disk[n])
       /\ \A n \in Node : \E d \in {disk'[n]}, s \in {disk'[n].system} :
            /\ status'[n] = "seeking" /\ (status[n] # "seeking" \/ d # disk[n]) /\ d.accepted = {} => invited'[n] = {}
            /\ d.known = 0 /\ d.incarnation \notin {0, disk[n].incarnation} => status'[n] = "running"
            /\ d = EmptyDisk /\ disk[n] # EmptyDisk => status[n] = "seeking"
            /\ status'[n] = "pledged" /\ status[n] # "pledged" => status[n] = "seeking" /\ invited'[n] \subseteq invited[n]
            /\ status'[n] = "running" /\ <<status[n], disk[n].system, disk[n].incarnation>> # <<"running", s, d.incarnation>> =>
                IF d.incarnation = 1
                THEN /\ status[n] = "pledged" /\ s \in invited[n]
                     /\ Founders(systems[s].pledges) = systems[s].founders /\ Enough(systems[s].pledges)
                ELSE /\ status[n] = "seeking"
                     /\ \E m \in Node : <<status[m], disk[m].system, disk[m].known + 1>> = <<"running", s, d.incarnation>>
                     /\ \A k \in DOMAIN systems[s].views : <<n, d.incarnation>> \notin systems[s].views[k] \cup systems[s].proposal
                     /\ disk[n].system = s => d.incarnation > disk[n].incarnation
                     /\ d.counts <=> disk[n].counts /\ (disk[n].system = s \/ Age(d) > Age(disk[n]))]_vars

(* A vote is stored. It comes from a site that has the last view, or from a *)
(* witness that is not sealed. A proposal adds only sites that wait to      *)
(* join; once most have accepted it, it is only ever committed, by a site.  *)
VotesProp ==
    [][/\ \A s \in DOMAIN systems : \E old \in {systems[s]}, new \in {systems'[s]} :
            /\ \A site \in new.votes \ (IF new.proposal = old.proposal THEN old.votes ELSE {}) : \E n \in {site[1]} :
                /\ <<disk[n].system, disk[n].incarnation>> = <<s, site[2]>>
                /\ Current(n) \/ (status[n] = "seeking" /\ ~ disk[n].sealed /\ new.proposal = old.proposal)
                /\ disk'[n].accepted = new.proposal /\ disk'[n].known = Len(old.views)
            /\ new.proposal \notin {{}, old.proposal} =>
                /\ ~ Most(old.votes, Final(s)) /\ new.votes \subseteq new.proposal /\ Cardinality(new.votes) = 1
                /\ \A site \in new.proposal \ Final(s) : status[site[1]] = "running" /\ disk[site[1]].known = 0
            /\ new.views # old.views \/ (new.proposal = {} /\ old.proposal # {}) =>
                /\ new.views = Append(old.views, old.proposal) /\ Most(old.votes, Final(s)) /\ new.proposal = {}
                /\ \E n \in Node : Current(n) /\ disk[n].system = s
       /\ \A n \in Node : \E d \in {disk'[n]}, s \in {disk[n].system} : d # disk[n] /\ d.system = s /\ d.incarnation = disk[n].incarnation =>
            \/ d.sealed /\ ~ disk[n].sealed
            \/ d.accepted # {} /\ d.accepted = systems'[s].proposal /\ <<n, d.incarnation>> \in systems'[s].votes
            \/ status[n] = "running" /\ d.known > disk[n].known /\ <<n, d.incarnation>> \in Final(s)
       /\ \A n \in Node : disk[n].incarnation > 0 /\ disk'[n].incarnation = 0 /\ disk'[n].system > 0 =>
            status[n] = "running" /\ status'[n] = "seeking" /\ disk[n].known > 0 /\ <<n, disk[n].incarnation>> \notin Final(disk[n].system)]_vars

(* A view is settled exactly when the last of its sites has installed it.   *)
AllHave(s) == \A site \in Final(s) : Current(site[1]) /\ <<disk[site[1]].system, disk[site[1]].incarnation>> = <<s, site[2]>>
SettledProp ==
    [][/\ settled' # settled => AllHave(settled[1])'
       /\ \A s \in DOMAIN systems : AllHave(s)' /\ ~ AllHave(s) /\ Len(systems[s].views) > 1 /\ systems' = systems =>
            settled' = <<s, Len(systems[s].views)>>]_vars

AbleInv ==
    /\ \A Q \in SUBSET {n \in Node : status[n] = "seeking"} :
            Enough({<<n, disk[n]>> : n \in Q}) => ENABLED (Invite(Q) /\ systems' # systems)
    /\ \A n \in Node : \E s \in {disk[n].system}, site \in {<<n, disk[n].incarnation>>} :
        /\ \A t \in invited[n] :
            IF status[n] = "seeking" THEN ENABLED (Pledge(n, t) /\ status'[n] = "pledged")
            ELSE Founders(systems[t].pledges) = systems[t].founders /\ Enough(systems[t].pledges) =>
                    ENABLED (Found(n, t) /\ status'[n] = "running" /\ disk'[n].system = t)
        /\ Current(n) /\ Most(systems[s].votes, Final(s)) => ENABLED (Commit(n, s) /\ systems' # systems)
        /\ s > 0 /\ site \in Final(s) =>
            /\ status[n] = "running" /\ ~ Current(n) => ENABLED (Install(n, s) /\ Current(n)')
            /\ systems[s].proposal # {} /\ site \notin systems[s].votes /\ (Current(n) \/ (status[n] = "seeking" /\ ~ disk[n].sealed)) =>
                    ENABLED (Accept(n, s) /\ site \in systems'[s].votes)

SometimesRestartedInv == \A n \in Node : disk[n].system <= 1
=============================================================================
