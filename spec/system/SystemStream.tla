---------------------------- MODULE SystemStream -----------------------------
(****************************************************************************)
(* Streamed states (StateStream) on top of the system and its leases. This  *)
(* is all that a node runs for its processes.                               *)
(*                                                                          *)
(* StateStream is specified against one view that all members share, and    *)
(* one sequence of updates. Here each membership runs its actions Apply,    *)
(* Save, Load and BeginEmpty on what the state transfer of its own site has *)
(* handed up:                                                               *)
(*                                                                          *)
(*   - its events, from the moment at which StateTransfer has completed     *)
(*     its join, including those that were buffered until then;             *)
(*   - its marker: the donor from which StateTransfer got the blocks.       *)
(*                                                                          *)
(* In the implementation those blocks are only the marker. Here they still  *)
(* carry the updates, which makes `state` the reference for the streamed    *)
(* state.                                                                   *)
(*                                                                          *)
(* Left out: a joiner that has given up and joins again, as in System; and  *)
(* sparing slow members, which only delays views.                           *)
(*                                                                          *)
(* Python: src/vsync/node/server/memberships.py                             *)
(****************************************************************************)
EXTENDS SystemLease

(* The variables of StateStream that no other layer has. It calls the last  *)
(* one `state`.                                                             *)
VARIABLES phase, queue, marker, saved, origins, streamed

streamVars == <<phase, queue, marker, saved, origins, streamed>>
nodeVars   == <<vars, leaseVars, streamVars>>

(* StateStream knows memberships by their numbers.                          *)
NumberOf(m) == Cardinality(Process) * (PlaceIn(GroupList, m[2]) - 1) + PlaceIn(ProcessList, m[1])
Numbers     == {NumberOf(m) : m \in Membership}

(* The pair of a process and its group for which each number stands.        *)
Numbered    == [n \in Numbers |->
                    <<ProcessList[((n - 1) % Cardinality(Process)) + 1], GroupList[((n - 1) \div Cardinality(Process)) + 1]>>]

Listed(view) == [i \in DOMAIN view.members |-> NumberOf(view.members[i])]

(* StateStream, for a membership that is in this view. Its other variables  *)
(* concern only its environment.                                            *)
Streams(view) == INSTANCE StateStream WITH
    Process <- Numbers, members <- Listed(view), state <- streamed,
    donor <- [n \in Numbers |-> 0], slow <- {}, updates <- 0, owed <- {}

Nobody  == Streams(NoView)!Nobody
NoState == Streams(NoView)!NoState

(* The view that m is in.                                                   *)
ViewAt(m) == Transfer(m)!CurrentView(m)

StreamInit ==
    /\ phase    = [n \in Numbers |-> IF Numbered[n] \in Range(Founders) THEN "loaded" ELSE "out"]
    /\ streamed = [n \in Numbers |-> IF phase[n] = "loaded" THEN Streams(NoView)!State(1, 0, <<>>) ELSE NoState]
    /\ queue    = [n \in Numbers |-> <<>>]
    /\ marker   = [n \in Numbers |-> Nobody]
    /\ saved    = [n \in Numbers |-> Streams(NoView)!NotSaved]
    /\ origins  = 1

(****************************************************************************)
(* What the state transfer tells the streams                                *)
(****************************************************************************)

(* How many of the events of m had been handed up before this step.         *)
HandedUp(m) == IF complete[m] THEN eventsHeard[m] ELSE 0

(* m saves for the joiners of this view.                                    *)
IsDonor(m, view) == Streams(view)!Donor = NumberOf(m)

(* The queue of m after its i-th event. The joiners of a view are its       *)
(* youngest members.                                                        *)
Queued(m, list, i) ==
    LET view    == events[m][i].view
        joiners == Listed(View(0, Without(view.members, {m} \cup (Members(view) \ Transfer(m)!Newcomers(i)))))
        with[k \in 0..Len(joiners)] == IF k = 0 THEN list ELSE Streams(NoView)!WithSave(with[k - 1], joiners[k])
    IN  IF view = NoView THEN Append(list, Streams(NoView)!Event("update", events[m][i].update))
        ELSE IF IsDonor(m, view) THEN with[Len(joiners)]
        ELSE list

(* The marker of m, as StateTransfer completes its join: nobody if the      *)
(* state is lost.                                                           *)
MarkerOf(m) == IF Transfer(m)!AllReceived(m) THEN NumberOf(donor[m]) ELSE Nobody

(* StateTransfer has started a new state for m, which has yet to begin      *)
(* empty.                                                                   *)
IsLost(m) == complete[m] /\ phase[NumberOf(m)] = "marker"

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)

(* The streams get what a step of System has for them. A membership that    *)
(* ends, or has given up, handles nothing more.                             *)
Streamed ==
    \E ended \in {{n \in Numbers : HasEnded(Numbered[n])'}} :
        /\ marker' = [n \in Numbers |->
                IF complete'[Numbered[n]] /\ ~ complete[Numbered[n]] THEN MarkerOf(Numbered[n]) ELSE marker[n]]
        /\ phase' = [n \in Numbers |->
                IF n \in ended THEN "ended"
                ELSE IF marker'[n] # marker[n] THEN "stream"
                ELSE IF phase[n] = "out" /\ eventsHeard'[Numbered[n]] > 0 THEN "marker"
                ELSE phase[n]]
        /\ queue' = [n \in Numbers |->
                LET m == Numbered[n]
                    upTo[i \in Nat] == IF i <= HandedUp(m) THEN queue[n] ELSE Queued(m, upTo[i - 1], i)
                IN  IF phase'[n] \in {"ended", "again"} \/ ~ complete'[m] THEN <<>> ELSE upTo[eventsHeard'[m]]]
        /\ streamed' = [n \in Numbers |-> IF n \in ended THEN NoState ELSE streamed[n]]
        /\ UNCHANGED <<saved, origins>>

(* The process of m handles its next event, or takes its state. Here,       *)
(* process n stands for m, a process in a group.                            *)
Work(m) ==
    /\ Home(m) \notin crashed
    /\ \E n \in {NumberOf(m)}, view \in {ViewAt(m)} :
        \/ Streams(view)!Apply(n) \/ Streams(view)!Save(n) \/ Streams(view)!Load(n)
        \/ IsLost(m) /\ Streams(view)!BeginEmpty(n)

(* The joiner m gives up, since its stream fails or will never come. It     *)
(* then leaves the group, by a call of System.                              *)
GiveUp(m) ==
    /\ Home(m) \notin crashed /\ phase[NumberOf(m)] = "stream"
    /\ phase' = [phase EXCEPT ![NumberOf(m)] = "again"]
    /\ UNCHANGED <<queue, marker, saved, origins, streamed>>

(* This action of the streams, in which no other layer takes part.          *)
InStreams(action) == UNCHANGED <<vars, leaseVars>> /\ action

NodeInit == Init /\ LeaseInit /\ StreamInit
NodeNext == (LeaseNext /\ Streamed) \/ \E m \in Membership : InStreams(Work(m) \/ GiveUp(m))
NodeSpec == NodeInit /\ [][NodeNext]_nodeVars

(****************************************************************************)
(* Assumptions: what StateStream needs from the layers below                *)
(****************************************************************************)

(* StateStream assumes that the members agree on the donor of a joiner, so  *)
(* that only one of them saves for it.                                      *)
OneDonorInv ==
    \A j \in Numbers :
        Cardinality({n \in Numbers : saved[j].by = n \/ Streams(NoView)!Event("save", j) \in Range(queue[n])}) <= 1

(* StateStream assumes that a joiner gets no marker only if no elder is     *)
(* left in its view.                                                        *)
NoElderInv == \A m \in Membership : IsLost(m) => Streams(ViewAt(m))!MayBeginEmpty(NumberOf(m))

(* Once a member has loaded its state, `all` the updates that it has        *)
(* applied or queued are those that StateTransfer would have given it, each *)
(* once. So StateStream may assume that a joiner is handed all updates      *)
(* after the view at which its donor saves, and no others. StateAtJoinInv   *)
(* speaks of that state.                                                    *)
StreamedStateInv ==
    \A n \in Numbers : phase[n] = "loaded" =>
        \A all \in {streamed[n].applied \o Streams(NoView)!Pending(n)} :
            Distinct(all) /\ Range(all) = Range(state[Numbered[n]])

(****************************************************************************)
(* The guarantee of the streams                                             *)
(****************************************************************************)

(* One Origin, across all layers. The members of a view that have loaded a  *)
(* state have one that began empty at the same time.                        *)
OneOriginInv ==
    \A m \in Membership : \A n \in Fellows(m) :
        (/\ phase[NumberOf(m)] = "loaded" /\ phase[NumberOf(n)] = "loaded"
         /\ ViewAt(m) = ViewAt(n))
            => streamed[NumberOf(m)].origin = streamed[NumberOf(n)].origin

THEOREM NodeSpec => [](StreamedStateInv /\ OneOriginInv)
=============================================================================
