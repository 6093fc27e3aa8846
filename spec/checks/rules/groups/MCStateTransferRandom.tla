------------------------ MODULE MCStateTransferRandom -------------------------
(****************************************************************************)
(* StateTransfer in random runs, with all kinds of fault together.          *)
(*                                                                          *)
(* Besides the guarantees, it checks the rules on which they rest: what a   *)
(* process keeps and for how long, when it sends which packet, and that it  *)
(* never gets stuck. `vsync dev mutants --by-rule` relies on that.          *)
(****************************************************************************)
EXTENDS MCStateTransfer

Three == <<1, 2, 3>>

Plain(step) == step /\ UNCHANGED <<breaks, forfeits>>

(* Faults come only in the middle of a transfer, or after another fault,    *)
(* and a crash only while its process has a step of a transfer to take.     *)
Midway == Gone # {} \/ \E p \in Process : blocks[p] # <<>>
Occupied(p) ==
    \/ blocks[p] # <<>> /\ Len(blocks[p]) = total[p]
    \/ Range(sources[p]) \cap failed # {}
    \/ asked[p] # {} /\ Midway
    \/ Left(p) /\ snapshots[p] # {}

(* Steps of Next. TLC draws a disjunct first, and then one of its steps.    *)
RandomNext ==
    \/ Plain(OrderView /\ (Midway \/ Gone' = {}))
    \/ Plain(OrderUpdate)
    \/ Plain(CrashSome /\ \A p \in crashed' \ crashed : Occupied(p))
    \/ Plain(\E p \in Process : Notice(p) \/ \E q \in Process : Lose(p, q))
    \/ \E p \in Process : Plain(React(p))
    \/ /\ Midway /\ breaks < MaxBreaks /\ breaks' = breaks + 1 /\ UNCHANGED forfeits
       /\ \E p \in Process, kept \in BOOLEAN : Break(p, kept)
    \/ /\ forfeits < MaxForfeits /\ forfeits' = forfeits + 1 /\ UNCHANGED breaks
       /\ \E p \in Process : \E k \in 2..MaxViews : Forfeit(p, k)

RandomSpec == Init /\ [][RandomNext]_all

(****************************************************************************)
(* Rules                                                                    *)
(****************************************************************************)
Variables(p) ==
    <<heard[p], complete[p], state[p], origin[p], buffered[p], blocks[p], total[p], donor[p], sources[p],
      snapshots[p], pending[p], asked[p]>>

(* The packet that p sends to q in this step, if any; and the one that it   *)
(* takes from q.                                                            *)
Sends(p, q) == IF Len(net'[p][q]) > Len(net[p][q]) THEN {net'[p][q][Len(net'[p][q])]} ELSE {}
Gets(p, q)  == IF Len(net'[q][p]) < Len(net[q][p]) /\ q \notin crashed /\ p \notin crashed' /\ breaks' = breaks
               THEN {net[q][p][1]} ELSE {}
Types(packets) == {x.type : x \in packets}

In(p) == p \in Members(CurrentView(p))
Keeps(p, k) == \E s \in snapshots[p] : s.view = k

(* A crashed process takes no step, and nothing is in flight to it.         *)
FailStopProp ==
    [][\A p \in crashed' : UNCHANGED Variables(p) /\ \A q \in Process : Sends(p, q) = {} /\ net'[q][p] = <<>>]_all

(* A member hears each event in turn. The site of a former one hears each   *)
(* view, while it has a joiner to serve. Only a crashed site is noticed.    *)
HeardProp ==
    [][/\ \A p \in Process : heard'[p] # heard[p] =>
            CASE heard[p] = 0 -> In(p)' /\ \A i \in 1..(heard'[p] - 1) : p \notin Members(events[i].view)
              [] In(p) -> heard'[p] = heard[p] + 1
              [] OTHER -> /\ pending[p] # {} /\ events[heard'[p]].view.id = CurrentView(p).id + 1
       /\ events' = events => failed' \ failed \subseteq crashed \ Members(LastView)]_all

(* Only a member without its state keeps anything of a joiner: all events   *)
(* since its join, and the first blocks of its donor's snapshot.            *)
JoinerInv ==
    \A p \in Process :
        IF In(p) /\ ~ complete[p]
        THEN /\ buffered[p] = [i \in 1..(heard[p] - JoinedAt(p) + 1) |-> JoinedAt(p) + i - 1]
             /\ \A q \in Range(sources[p]) : Elder(q, p)
             /\ blocks[p] = <<>> <=> total[p] = 0
             /\ blocks[p] # <<>> => \A s \in snapshots[donor[p]] : s.view = JoinView(p) =>
                    total[p] = Len(Cut(donor[p], s)) /\ blocks[p] = SubSeq(Cut(donor[p], s), 1, Len(blocks[p]))
        ELSE /\ <<buffered[p], blocks[p], total[p], donor[p], sources[p]>> = <<<<>>, <<>>, 0, NoProcess, <<>>>>
             /\ In(p) \/ state[p] = <<>>

(* A process serves only younger members, has one request of each, and      *)
(* keeps just the snapshots for them. All members have the same origin.     *)
ServerInv ==
    \A p \in Process :
        /\ \A x \in pending[p] :
            /\ x[2] \in Members(CurrentView(p)) /\ x[1] = JoinView(x[2]) /\ Elder(p, x[2])
            /\ In(p) /\ complete[p] => Keeps(p, x[1])
        /\ \A s \in snapshots[p] : \E x \in pending[p] : x[1] = s.view
        /\ \A r \in asked[p] : r.sent <= r.next + Window /\ \A o \in asked[p] : o.joiner = r.joiner => o = r
        /\ p \in Members(LastView) /\ complete[p] => origin[p] = Max({f.view : f \in foundings})

(* A joiner is served until it is done, gone or declined. A snapshot is     *)
(* kept that long, unless a former member forfeits it with all later ones.  *)
ServedProp ==
    [][\A p \in Process :
        /\ \A x \in pending[p] \ pending'[p] :
            \/ complete[x[2]] \/ x[2] \notin Members(CurrentView(p))'
            \/ ~ In(p) /\ ~ Keeps(p, x[1]) /\ (x[2] \in crashed \/ Types(Sends(p, x[2])) = {"declined"})
        /\ \A r \in asked[p] : <<r.view, r.joiner>> \in pending'[p] => \E o \in asked'[p] : o.joiner = r.joiner
        /\ \A s \in snapshots[p] \ snapshots'[p] : (\E x \in pending'[p] : x[1] = s.view) =>
                forfeits' > forfeits /\ ~ In(p) /\ \A t \in snapshots'[p] : t.view < s.view]_all

(* A joiner gives an elder up only if that has left the view, and has       *)
(* failed or has nothing for it. It starts a state only if none is left.    *)
SourcesProp ==
    [][\A p \in Process : In(p)' =>
        IF complete'[p]
        THEN ~ complete[p] => IF total[p] > 0 /\ Len(blocks[p]) = total[p] THEN foundings' = foundings ELSE sources[p] = <<>>
        ELSE \A q \in Range(sources[p]) \ Range(sources'[p]) :
                q \notin Members(CurrentView(p)) /\ (q \in failed \/ ~ Keeps(q, JoinView(p)))]_all

(* A joiner asks when it turns to an elder or its channel breaks, and never *)
(* once it has all blocks. It acknowledges each block that it takes but the *)
(* last, and tells its elders when it is done. Each block is counted, and   *)
(* goes to the oldest joiner; an acknowledgement moves only its own window. *)
PacketsProp ==
    [][\A p \in Process :
        /\ breaks' = breaks /\ ~ complete'[p] /\ In(p)' /\ donor'[p] = donor[p] => Len(blocks'[p]) >= Len(blocks[p])
        /\ \A q \in Process : \E sent \in {Types(Sends(p, q))} :
            /\ q \notin crashed =>
                /\ donor'[p] = q /\ (donor[p] # q \/ Len(blocks'[p]) < Len(blocks[p])) => sent = {"ask"}
                /\ sent = {"received"} <=> donor[p] = q /\ Len(blocks'[p]) \in (Len(blocks[p]) + 1)..(total'[p] - 1)
                /\ sent = {"done"} <=> complete'[p] /\ ~ complete[p] /\ q \in Range(sources[p])
            /\ \A x \in Sends(p, q) :
                /\ x.type = "ask" => /\ In(p) /\ donor'[p] = q /\ (donor[p] # q \/ breaks' > breaks)
                                     /\ x.number = Len(blocks'[p]) /\ (total[p] = 0 \/ Len(blocks[p]) < total[p])
                /\ x.type = "block" => /\ \E r \in asked'[p] \ asked[p] : r.joiner = q /\ r.sent = x.number
                                       /\ \A y \in pending[p] : In(p) /\ y[2] # q => Elder(q, y[2])
                /\ x.type = "declined" => \A r \in asked'[p] : r.joiner # q
            /\ (\E r \in asked'[p] \ asked[p] : r.joiner = q) => sent = {"block"} \/ q \in crashed \/ Gets(p, q) # {}
            /\ \A x \in Gets(p, q) :
                /\ x.view <= CurrentView(p).id
                /\ \A r \in asked[p] : r.joiner # q => r \in asked'[p]
                /\ x.type = "received" => \A r \in asked'[p] : r.joiner = q => r.next = x.number]_all

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* When all crashes are known and nobody has a step to take, the members    *)
(* have their state, and nothing is kept or in flight among them.           *)
AtRestInv ==
    /\ crashed \subseteq failed /\ Members(LastView) \cap failed = {}
    /\ ~ ENABLED <<Plain(\E p \in Process : React(p))>>_all
    =>  /\ \A p \in Members(LastView) :
            complete[p] /\ heard[p] = Len(events) /\ \A q \in Members(LastView) : net[p][q] = <<>>
        /\ \A p \in Working : {snapshots[p], pending[p], asked[p]} = {{}}

(* A crash is noticed, and the site of a former member that still serves a  *)
(* joiner can hear the next view.                                           *)
AbleInv ==
    \A p \in Gone :
        IF p \in crashed THEN p \in failed \/ ENABLED (Notice(p) /\ p \in failed')
        ELSE ~ In(p) /\ pending[p] # {} /\ CurrentView(p) # LastView => ENABLED HearEnd(p)

(* A joiner has started a new state.                                        *)
SometimesNewStateInv == Cardinality(foundings) = 1

(* A process that is no member any more has a request to serve.             *)
SometimesGoneServesInv == \A p \in Gone : asked[p] = {}
=============================================================================
