--------------------------- MODULE MCProveRecovery ----------------------------
(****************************************************************************)
(* The tie between Recovery and what is proved of it for any size: on small *)
(* instances, each step of Recovery is a few steps of PRRecovery, the       *)
(* system that `vsync dev prove durability` is about, or none.              *)
(*                                                                          *)
(* After each step of Recovery, Moves lists those steps, and they are taken *)
(* one by one. ProvedProp checks that the proof allows each of them, and    *)
(* CoupledInv that its relations then say what the variables of Recovery    *)
(* say. A view of the proof is its number among all views so far. An update *)
(* of the proof is a version: an update with all that came before it.       *)
(****************************************************************************)
EXTENDS MCRecovery

VARIABLES
    allViews,      \* the views so far, each as its position and its nodes
    moves,         \* the steps of the proof that are due
    proved         \* the relations of the proof

tied == <<vars, bounds, allViews, moves, proved>>

Versions(version) == {Prefix(version, k) : k \in DOMAIN version}
ViewOf(mark)      == <<PositionOf(mark), mark.nodes>>
NumberOf(mark)    == Greatest({0} \cup {i \in DOMAIN allViews : allViews[i] = ViewOf(mark)})

(* The members that have entered the group. One that has created it has not *)
(* until it has claimed its start.                                          *)
Entered == {n \in group : phase[n] # "restarting"}

(* The last view that is agreed, and the version that the members will have *)
(* when they have taken their events.                                       *)
Agreed ==
    LET n == Least(Entered)
        after[i \in 0..Len(inbox[n])] ==
            IF i = 0 THEN [starts |-> replica[n].starts, view |-> replica[n].view, nodes |-> replica[n].nodes, version |-> data[n]]
            ELSE CHOOSE next \in {CASE e.kind = "updates" -> [a EXCEPT !.version = @ \o e.ids]
                                    [] e.kind = "view"    -> [a EXCEPT !.view = e.view, !.nodes = e.nodes]
                                    [] e.kind = "era"     -> [a EXCEPT !.starts = e.era]
                                  : a \in {after[i - 1]}, e \in {inbox[n][i]}} : TRUE
    IN  after[Len(inbox[n])]

(****************************************************************************)
(* From a step of Recovery to those of the proof                            *)
(****************************************************************************)
When(condition, move) == IF condition THEN <<move>> ELSE <<>>

(* The move of the one node for which Moving is true, if there is one.      *)
ByNode(Moving(_), Move(_)) == IF \E n \in Node : Moving(n) THEN <<Move(CHOOSE n \in Node : Moving(n))>> ELSE <<>>

Applying(v, nodes, version) == [action |-> "Apply", v |-> v, nodes |-> nodes, updates |-> Versions(version)]
Writing(n, v, version)      == [action |-> "Write", n |-> n, v |-> v, updates |-> Versions(version)]
Beginning(action, w, view)  == [action |-> action, w |-> w, nodes |-> Elements(view.nodes), updates |-> Versions(view.version)]
Counting(action, v, nodes)  == [action |-> action, v |-> v, holders |-> nodes]
Relisting(voters, founders) == [action |-> "Relist", voters |-> voters, founders |-> founders]

HasPromised == proved.covered # {}
IsOrdered   == IsForced' /\ forcedFrom' > forcedFrom

(* A service that has confirmed nothing starts over when its watermarks are *)
(* lost, as if it had been forced.                                          *)
IsForgotten == proved.watermark # {} /\ ~ IsTrusted(known') /\ ~ IsOrdered
EndsEra     == IsOrdered \/ (IsForgotten /\ Latest = <<>>)

FormsView == Entered' # {} /\ (Entered = {} \/ IsOrdered \/ ViewOf(Agreed') # ViewOf(Agreed))

Starting(w, n) ==
    LET sufficed == replica[n].restarts[Len(replica[n].restarts)].sufficed
    IN  CASE IsOrdered \/ ~ HasPromised -> Beginning("StartOver", w, Agreed')
          [] sufficed                   -> [action |-> "Restart", w |-> w, n |-> n, marks |-> {}]
          [] OTHER -> [action |-> "RestartByLogs", w |-> w, n |-> n, marks |-> IF IsTrusted(known') THEN {NumberOf(log[n])} ELSE {}]

(* The survivors of a view apply all its updates before the next is formed. *)
MovesOfGroup ==
    LET w == Len(allViews) + 1
    IN  CASE FormsView /\ (Entered = {} \/ IsOrdered) -> <<Starting(w, Least(Entered'))>>
          [] FormsView /\ Entered # {} /\ ~ IsOrdered ->
                <<Applying(Len(allViews), Elements(Agreed.nodes) \cap Elements(Agreed'.nodes), Agreed'.version),
                  Beginning("ChangeView", w, Agreed')>>
          [] OTHER -> When(Entered # {} /\ Entered' = {} /\ ~ IsOrdered, [action |-> "EndGroup"])

Serves(n)  == phase[n] = "serving" /\ phase'[n] = "serving"
Applies(n) == Serves(n) /\ data'[n] # data[n] /\ <<n, NumberOf(replica[n]), data'[n]>> \notin proved.applied
Writes(n)  == Serves(n) /\ writing[n] # NoMark /\ writing'[n] = NoMark
Covers(n)  == Serves(n) /\ raising[n] # NoPosition /\ raising'[n] = NoPosition /\ covered'[n] = raising[n]

(* A log that a restore has written is no log of the proof.                 *)
Loses(n)   == log'[n] # log[n] /\ ~ Writes(n)
Vouches(n) == phase[n] = "waiting" /\ phase'[n] = "restarting" /\ ~ IsTrusted(known) /\ HasPromised /\ ~ IsOrdered

(* The rule of a removal counts the logs only if the node has a latest one. *)
Recounts(n) ==
    /\ n \in list.listed \ list'.listed /\ n \notin lost'
    /\ proved.watermark \ proved.adopted # {} /\ Greatest(proved.watermark) \notin proved.adopted
    /\ Reaches(log[n], known)

MovesOfNodes ==
    ByNode(Applies, LAMBDA n : Applying(NumberOf(replica[n]), {n}, data'[n]))
    \o ByNode(Writes, LAMBDA n : Writing(n, NumberOf(writing[n]), stored'[n]))
    \o ByNode(Covers, LAMBDA n : Counting("Raise", NumberOf(replica[n]), Counted(replica[n], list)))
    \o ByNode(Recounts, LAMBDA n : Counting("Remove", Greatest(proved.watermark), CopiesAmong(list.listed).holders \ {n}))
    \o ByNode(Loses, LAMBDA n : [action |-> "Lose", n |-> n])
    \o ByNode(Vouches, LAMBDA n : [action |-> "Vouch", v |-> NumberOf(log[n])])

(* A version is shown as soon as it is confirmed. That Reads shows no other *)
(* is a part of its refinement of Store.                                    *)
Showing ==
    LET a == CHOOSE b \in answers' : b \notin answers
        v == Greatest({i \in DOMAIN allViews : allViews[i][1] = a.view /\ Elements(allViews[i][2]) = a.nodes})
    IN  [action |-> "Show", v |-> v, updates |-> Versions(Latest')]

(* So is the version with which an era begins.                              *)
ShowingOrigin(n) == [action |-> "Show", v |-> NumberOf(replica[n]), updates |-> Versions(Latest')]

Moves ==
    When(EndsEra, [action |-> "Force"]) \o When(IsForgotten /\ ~ EndsEra, [action |-> "ForgetWatermarks"])
    \o MovesOfGroup \o MovesOfNodes \o When(IsOrdered \/ list' # list, Relisting(Voters', {}))
    \o When(~ IsForced /\ history' # history, Showing)
    \o ByNode(LAMBDA n : Covers(n) /\ IsForced /\ ~ IsForced', ShowingOrigin)

(****************************************************************************)
(* The effect of a move. ProvedProp compares it with that in the proof.     *)
(****************************************************************************)
Of(relation, n)      == {pair[2] : pair \in {p \in relation : p[1] = n}}
Without(relation, n) == {pair \in relation : pair[1] # n}
ViewsWith(n)         == {pair[1] : pair \in {p \in proved.member : p[2] = n}}

WithView(w, nodes, updates) ==
    [proved EXCEPT !.formed = @ \cup {w}, !.current = {w}, !.live = @ \cup {w}, !.member = @ \cup ({w} \X nodes),
                   !.inherited = @ \cup ({w} \X updates), !.applied = @ \cup (nodes \X {w} \X updates)]

WithLog(n, v, updates) ==
    [proved EXCEPT !.log = Without(@, n) \cup {<<n, v>>}, !.logged = Without(@, n) \cup ({n} \X updates)]

AfterWrite(n, v, updates) ==
    [WithLog(n, v, updates) EXCEPT
        !.lost = @ \ {n}, !.closed = @ \cup ({n} \X {x \in ViewsWith(n) : x < v}), !.reached = @ \cup ({n} \X (0..v)),
        !.confirmed = @ \cup {t \in proved.applied : t[1] = n /\ t[2] <= v /\ <<n, t[2]>> \notin proved.closed /\ t[3] \in updates}]

AfterMove(m) ==
    CASE m.action = "Apply"      -> [proved EXCEPT !.applied = @ \cup (m.nodes \X {m.v} \X m.updates)]
      [] m.action = "ChangeView" -> [WithView(m.w, m.nodes, m.updates) EXCEPT
                                        !.survived = @ \cup ((Of(proved.member, m.w - 1) \cap m.nodes) \X {m.w - 1})]
      [] m.action = "EndGroup"   -> [proved EXCEPT !.current = {}, !.live = {}]
      [] m.action = "Write"      -> AfterWrite(m.n, m.v, m.updates)
      [] m.action = "Lose"       -> [WithLog(m.n, 0, {}) EXCEPT !.lost = @ \cup {m.n}, !.closed = @ \cup ({m.n} \X ViewsWith(m.n))]
      [] m.action = "Raise"      -> [proved EXCEPT !.watermark = @ \cup {m.v}, !.covered = @ \cup {<<m.v, m.holders>>}, !.vouched = {},
                                                   !.sure = @ \cup ({m.v} \X (Of(proved.member, m.v) \cap proved.voter))]
      [] m.action = "Remove"     -> [proved EXCEPT !.covered = @ \cup {<<m.v, m.holders>>}, !.sure = {}]
      [] m.action = "Relist"     -> [proved EXCEPT !.voter = m.voters, !.sure = {0} \X m.founders]
      [] m.action = "Show"       -> [proved EXCEPT !.shown = @ \cup ({m.v} \X m.updates)]
      [] m.action = "Vouch"      -> [proved EXCEPT !.vouched = @ \cup {m.v}]
      [] m.action = "StartOver"  -> WithView(m.w, m.nodes, m.updates)
      [] m.action = "ForgetWatermarks" -> [proved EXCEPT !.watermark = {}]
      [] m.action \in {"Restart", "RestartByLogs"} ->
            [WithView(m.w, {m.n}, Of(proved.logged, m.n)) EXCEPT
                !.closed = @ \cup ({m.n} \X ViewsWith(m.n)), !.watermark = @ \cup m.marks, !.adopted = @ \cup m.marks]
      [] m.action = "Force" ->
            [proved EXCEPT !.current = {}, !.live = {}, !.watermark = {}, !.covered = {}, !.vouched = {}, !.adopted = {}, !.shown = {}]

(****************************************************************************)
(* The specification, and what is checked                                   *)
(****************************************************************************)

(* A model may begin in a covered view. The proof has to get there first.   *)
FirstMoves ==
    <<Beginning("StartOver", 1, Agreed)>> \o [i \in DOMAIN Agreed.nodes |-> Writing(Agreed.nodes[i], 1, <<>>)]
    \o <<Counting("Raise", 1, holders)>>

TiedInit ==
    /\ Init
    /\ allViews = When(group # {}, ViewOf(Agreed)) /\ moves = <<Relisting(Founders, Founders)>> \o IF group = {} THEN <<>> ELSE FirstMoves
    /\ proved = [formed |-> {0}, log |-> Node \X {0}, member |-> {}, inherited |-> {}, current |-> {}, live |-> {},
                 applied |-> {}, survived |-> {}, closed |-> {}, logged |-> {}, lost |-> {}, reached |-> {},
                 confirmed |-> {}, watermark |-> {}, covered |-> {}, vouched |-> {}, adopted |-> {}, shown |-> {},
                 voter |-> {}, sure |-> {}]

TiedNext ==
    IF moves = <<>>
    THEN Next /\ moves' = Moves /\ allViews' = allViews \o When(FormsView, ViewOf(Agreed')) /\ UNCHANGED proved
    ELSE \E m \in {Head(moves)} : proved' = AfterMove(m) /\ moves' = Tail(moves) /\ UNCHANGED <<vars, bounds, allViews>>

TiedSpec == TiedInit /\ [][TiedNext]_tied

TiedEssence == <<Essence, allViews, moves, proved>>

Less(a, b)  == a < b
Among(n, Q) == n \in Q

Proved(V, U) == INSTANCE PRRecovery WITH
    NodeSort <- Node, ViewSort <- V, UpdateSort <- U, NodeSetSort <- SUBSET Node,
    no_view <- 0, before <- Less, among <- Among, half <- IsHalf, majority <- IsMajority,
    formed <- proved.formed, member <- proved.member, inherited <- proved.inherited, current <- proved.current,
    live <- proved.live, applied <- proved.applied, survived <- proved.survived, closed <- proved.closed,
    log <- proved.log, logged <- proved.logged, lost <- proved.lost, reached <- proved.reached,
    confirmed <- proved.confirmed, watermark <- proved.watermark, covered <- proved.covered,
    vouched <- proved.vouched, adopted <- proved.adopted, shown <- proved.shown, voter <- proved.voter, sure <- proved.sure

(* The sorts are the views and the versions that have occurred.             *)
ViewsSoFar    == 0..Len(allViews)
VersionsSoFar == {t[3] : t \in proved.applied}

ProvedInit == \E V \in {ViewsSoFar} : Proved(V, {})!Init /\ Proved(V, {})!Axioms
ProvedStep == \E V \in {ViewsSoFar}, U \in {VersionsSoFar'} : Proved(V, U)!Next

(* The initial state and each move are those of the proof.                  *)
ProvedProp == ProvedInit /\ [][IF proved' = proved THEN TRUE ELSE ProvedStep]_tied

(* The relations of the proof mean what they should. It has shown whatever  *)
(* is confirmed; its logs are those on the disks; and each member has the   *)
(* state with which the proof begins its view.                              *)
CoupledInv ==
    moves = <<>> =>
        /\ ~ IsForced => Versions(Latest) \subseteq {pair[2] : pair \in proved.shown}
        /\ \A n \in Node :
            /\ n \in proved.lost => n \in lost \/ IsRestored(log[n])
            /\ ~ IsRestored(log[n]) => Of(proved.logged, n) = Versions(stored[n])
            /\ phase[n] = "serving" => Of(proved.inherited, NumberOf(replica[n])) = Versions(Prefix(data[n], inherited[n]))

(****************************************************************************)
(* Scripts that take every action of the proof. Nodes 1, 2 and 3 begin as   *)
(* members, and node 4 is not listed.                                       *)
(****************************************************************************)
By(name, Q) == << <<name, Q>> >>

Settled(steps) == steps \o By("settle", Node)
Commit         == Settled(By("update", {}))
Behind         == By("crash", {3}) \o By("shrink", {}) \o Commit \o By("blackout", {})

(* Node 3 logs two updates, and is excluded. The others may get them in     *)
(* another order, or never.                                                 *)
EndsDiffer ==
    By("update", {}) \o By("update", {}) \o By("settle", {3}) \o By("shrink", {3}) \o Commit \o By("blackout", {})
        \o By("lose", {1}) \o Settled(By("restart", {2, 3})) \o Settled(By("join", {3}))

NoWatermarks ==
    Behind \o By("forget", {}) \o Settled(By("restart", {1, 2})) \o Settled(By("join", {2})) \o Commit
        \o By("blackout", {}) \o Settled(By("restart", {2}))

ForcedRecovery == Behind \o Settled(By("force", {3})) \o Commit \o By("blackout", {}) \o Settled(By("restart", {1, 3}))

ForcedQuorum ==
    By("shrink", {3}) \o By("update", {}) \o By("settle", {1, 2}) \o By("crash", {1}) \o By("crash", {2})
        \o Settled(By("quorum", {3})) \o Commit

FromBackup ==
    By("copy", {1}) \o Commit \o By("blackout", {}) \o By("restore", {2}) \o Settled(By("restart", {1, 2, 3}))
        \o By("lose", {1}) \o Settled(By("join", {1})) \o Commit

NewHost ==
    Commit \o Settled(By("add", {4})) \o Settled(By("join", {4})) \o Settled(By("promote", {4})) \o By("remove", {1})
        \o By("blackout", {}) \o By("damage", {2}) \o Settled(By("restart", {2, 3, 4})) \o Settled(By("join", {4})) \o Commit
        \o By("blackout", {}) \o By("forget", {}) \o Settled(By("restart", {2, 3, 4}))

EveryAction ==
    {steps \o By("stop", {}) : steps \in {EndsDiffer, NoWatermarks, ForcedRecovery, ForcedQuorum, FromBackup, NewHost}}

FromBehind == {Behind \o Settled(By("restart", {3})) \o By("stop", {})}

(****************************************************************************)
(* Cases, and planted bugs                                                  *)
(****************************************************************************)
IsNext(action) == moves # <<>> /\ Head(moves).action = action

SometimesRestartsShownInv == ~ (IsNext("Restart") /\ proved.shown # {} /\ proved.lost # {})
SometimesVouchedInv       == ~ (IsNext("RestartByLogs") /\ proved.shown # {})
SometimesRecountsInv      == ~ (IsNext("Remove") /\ proved.shown # {})
SometimesNewEraShowsInv   == ~ (IsNext("Show") /\ forcedFrom > 0 /\ Latest # <<>>)

AlwaysReaches(mark, marks) == TRUE
AlwaysLogged(mark, disk)   == TRUE
=============================================================================
