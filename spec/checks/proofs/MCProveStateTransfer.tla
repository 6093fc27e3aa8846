------------------------ MODULE MCProveStateTransfer -------------------------
(****************************************************************************)
(* The tie between StateTransfer and what is proved of it for any size: on  *)
(* small instances, each step of StateTransfer is a step of                 *)
(* PRStateTransfer, the system that `vsync dev prove state_transfer` is     *)
(* about, or none. This module defines each relation of that system in      *)
(* terms of StateTransfer. An event of the proof is its position.           *)
(*                                                                          *)
(* The proof knows a state only by its founder and its last event. Here, a  *)
(* state or a snapshot is in those relations only if it has the very        *)
(* updates that it should. So TLC also checks what the proof leaves out:    *)
(* that the blocks of one donor make its snapshot.                          *)
(****************************************************************************)
EXTENDS MCStateTransferScripted, MCStateTransfer_Bugs, TLC

VARIABLE proved    \* the relations of the proof

Min(S)             == CHOOSE x \in S : \A y \in S : x <= y
Admitted(es)       == UNION {Members(e.view) : e \in Range(es)}
Pairs(Holds(_, _)) == {x \in Process \X Process : Holds(x[1], x[2])}

(* The position of view k. The first state is from view 0, which counts as  *)
(* the first view.                                                          *)
Position(k) == CHOOSE i \in DOMAIN events : events[i].view.id = Max({k, 1})
Founder(k)  == events[Position(k)].view.members[1]

(* s is the state that was started in view k, after the first n events.     *)
IsState(s, k, n) == \E f \in foundings : f.view = k /\ s = f.base \o Updates(SubSeq(events, f.from + 1, n))

HasState(p) == complete[p] /\ In(p) /\ IsState(state[p], origin[p], heard[p])
IsPending(q, j) == \E x \in pending[q] : x[2] = j
HasSnapshot(q, j) ==
    /\ IsPending(q, j)
    /\ \E s \in snapshots[q] : s.view = JoinView(j) /\ IsState(s.state, origin[q], JoinedAt(j))

(* The relations that the variables of StateTransfer determine.             *)
Present ==
    [failed   |-> failed,
     heard    |-> UNION {{p} \X (1..heard[p]) : p \in Process},
     complete |-> {p \in Process : complete[p]},
     founded  |-> {<<Founder(f.view), Position(f.view)>> : f \in foundings},
     origin   |-> {<<p, Founder(origin[p])>> : p \in {q \in Process : complete[q]}},
     state    |-> {<<p, heard[p]>> : p \in {q \in Process : HasState(q)}},
     buffered |-> UNION {{p} \X (Range(buffered[p]) \ {JoinedAt(p)}) : p \in {q \in Process : buffered[q] # <<>>}},
     sources  |-> Pairs(LAMBDA p, q : q \in Range(sources[p])),
     donor    |-> Pairs(LAMBDA p, q : q = donor[p]),
     pending  |-> Pairs(IsPending),
     snapshot |-> {<<x[1], x[2], JoinedAt(x[2])>> : x \in Pairs(HasSnapshot)}]

(* The others record what was sent, and whose blocks a joiner has taken.    *)
PastFirst ==
    [blocks |-> {}, sent |-> {}, declined |-> {},
     done   |-> {x \in Range(Founders) \X Range(Founders) : Elder(x[2], x[1])}]

HoldsBlocks(p, q) ==
    /\ blocks'[p] # <<>>
    /\ <<p, q>> \in proved.blocks \/ (blocks'[p] # blocks[p] /\ ReceiveBlock(p, q))

PastNext ==
    [blocks   |-> Pairs(HoldsBlocks),
     sent     |-> proved.sent \cup {<<x[1], x[2], JoinedAt(x[2])>> : x \in Pairs(SendBlock)},
     declined |-> proved.declined \cup Pairs(Decline),
     done     |-> proved.done \cup Pairs(LAMBDA p, q : ~ complete[p] /\ complete'[p] /\ q \in Audience(p))]

(****************************************************************************)
(* The specifications, and what is checked                                  *)
(****************************************************************************)
tied == <<scriptedVars, proved>>

Tie(step) == step /\ HearsInOrderStep /\ proved' = Present' @@ PastNext

ScriptedInit == Init /\ ChooseScript(Scripts) /\ proved = Present @@ PastFirst
FreeInit     == Init /\ script = "" /\ played = 0 /\ proved = Present @@ PastFirst

TiedSpec         == FreeInit /\ [][Tie(Next /\ UNCHANGED <<script, played>>)]_tied
TiedRandomSpec   == FreeInit /\ [][Tie(RandomNext /\ UNCHANGED <<script, played>>)]_tied
TiedScriptedSpec == ScriptedInit /\ [][Tie(ScriptedNext)]_tied

(* The history of the group, from its events es so far. The sorts are the   *)
(* processes and the events that have occurred, and one more event, which   *)
(* stands for all that are to come and drops the present members.           *)
Joined(es, p)  == Min({i \in DOMAIN es : p \in Members(es[i].view)})
Dropped(es, p) ==
    Min({Len(es) + 1} \cup {i \in Joined(es, p)..Len(es) : es[i].view # NoView /\ p \notin Members(es[i].view)})
Older(es, q, p) ==
    \/ Joined(es, q) < Joined(es, p)
    \/ \E i \in {Joined(es, p)} : Joined(es, q) = i /\ Rank(es[i].view, q) < Rank(es[i].view, p)

Proved(es) == INSTANCE PRStateTransfer WITH
    ProcessSort <- Admitted(es), EventSort <- 1..(Len(es) + 1), oldest <- Founders[1], before <- LAMBDA d, e : d < e,
    older <- LAMBDA q, p : Older(es, q, p), joined <- LAMBDA p : Joined(es, p), dropped <- LAMBDA p : Dropped(es, p),
    failed <- proved.failed, heard <- proved.heard, complete <- proved.complete, founded <- proved.founded,
    origin <- proved.origin, state <- proved.state, buffered <- proved.buffered, sources <- proved.sources,
    donor <- proved.donor, blocks <- proved.blocks, pending <- proved.pending, snapshot <- proved.snapshot,
    sent <- proved.sent, declined <- proved.declined, done <- proved.done

ProvedInit == \E es \in {events} : Proved(es)!Init /\ Proved(es)!Axioms
ProvedStep == \E es \in {events'} : (proved' = proved \/ Proved(es)!Next) /\ (es = events \/ Proved(es)!Axioms)

(* The initial state and each step are those of the proof. Its axioms are   *)
(* checked whenever the sorts grow.                                         *)
ProvedProp == ProvedInit /\ [][ProvedStep]_tied

(* The guarantee of the proof says at least as much as that of the module.  *)
CoupledInv == StateAtJoinInv \/ \E es \in {events} : ~ Proved(es)!StateAtJoinInv

(* A joiner has got a state that another joiner has started.                *)
SometimesGivesNewStateInv == \A x \in proved.origin : x[2] \in {x[1], Founders[1]}
=============================================================================
