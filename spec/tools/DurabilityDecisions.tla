------------------------- MODULE DurabilityDecisions -------------------------
(****************************************************************************)
(* The rules that decide which data of a logged service survives. Each is a *)
(* function of what one member knows. Durability has the actions in which a *)
(* member applies them.                                                     *)
(*                                                                          *)
(* The rules rest on one fact. Before a member acknowledges anything in a   *)
(* view, at least half of the holders are in that view, all its members     *)
(* have logged it, and a watermark is raised to it. So a log that reaches   *)
(* the watermark has every acknowledged update, and every majority of the   *)
(* holders has such a log.                                                  *)
(*                                                                          *)
(* Nodes are numbers, in the order of their addresses.                      *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen, Determining *)
(* the Last Process to Fail, 1985. Both assume that logs are never lost.    *)
(* Python: src/vsync/node/durability/                                       *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

Larger(a, b)     == IF a < b THEN b ELSE a
Least(S)         == CHOOSE x \in S : \A y \in S : x <= y
Elements(s)      == {s[i] : i \in DOMAIN s}
IsHalf(Q, H)     == 2 * Cardinality(Q \cap H) >= Cardinality(H)
IsMajority(Q, H) == 2 * Cardinality(Q \cap H) > Cardinality(H)

(****************************************************************************)
(* Marks and watermarks                                                     *)
(****************************************************************************)

(* A position is a pair: the number of a start of the group, and a view of  *)
(* that start.                                                              *)
NoPosition   == <<0, 0>>
Before(v, w) == v[1] < w[1] \/ (v[1] = w[1] /\ v[2] < w[2])

(* What a log records for the case that the watermarks are lost: the nodes  *)
(* that its members have seen in covered views, in one era and under one    *)
(* version of the list. While that list lasts, every later view has them as *)
(* holders.                                                                 *)
NoKnownHolders == [era |-> 0, version |-> 0, nodes |-> {}]

(* A mark says how far a log or a replica goes. This is that of an empty    *)
(* one.                                                                     *)
NoMark ==
    [starts   |-> 0,           \* the number of the group's latest start
     view     |-> 0,           \* the view, counted from that start
     updates  |-> 0,           \* how many updates it has, of all starts
     nodes    |-> <<>>,        \* the nodes of the view, oldest first
     holders  |-> {},          \* the nodes that have had a member in this era
     era      |-> 0,           \* the start with which the era began
     starter  |-> 0,           \* who has made the start; 0 if that is unknown
     restarts |-> <<>>,        \* the Source of each recent start, oldest first
     covered  |-> NoPosition,  \* of a log: the latest view that its member saw covered
     knownHolders |-> NoKnownHolders,  \* of a log: see above
     damaged  |-> FALSE,       \* of an empty log: it replaces a damaged one
     short    |-> FALSE]       \* of a log: it may lack its end

PositionOf(mark) == <<mark.starts, mark.view>>
NodesIn(mark)    == Elements(mark.nodes)
IsRestored(mark) == mark.starts > 0 /\ mark.nodes = <<>>

Shorter(a, b) ==
    IF a.starts # b.starts THEN a.starts < b.starts
    ELSE IF a.view # b.view THEN a.view < b.view ELSE a.updates < b.updates

(* What a group remembers of a log from which it was restarted. The log has *)
(* sufficed if the watermark showed it to have every acknowledged update.   *)
Source(mark, sufficed) ==
    [starts |-> mark.starts, view |-> mark.view, updates |-> mark.updates,
     starter |-> mark.starter, sufficed |-> sufficed]

RestartsMax == 32

(* The mark of a group that continues from this one with a new start.       *)
Restarted(mark, starts, starter, sufficed) ==
    LET all == Append(mark.restarts, Source(mark, sufficed))
    IN  [mark EXCEPT !.starts = starts, !.starter = starter,
                     !.restarts = SubSeq(all, Larger(1, Len(all) - RestartsMax + 1), Len(all)),
                     !.covered = NoPosition, !.knownHolders = NoKnownHolders, !.damaged = FALSE, !.short = FALSE]

(* The watermarks of a service, which all nodes keep outside the logs.      *)
(* These are those of a new service.                                        *)
NothingKnown ==
    [view    |-> NoPosition,   \* the latest view in which an update may have been acknowledged
     starts  |-> 0,            \* the number of the latest start
     doubted |-> NoPosition,   \* the view at which the watermarks were last found to be possibly stale
     era     |-> 0]            \* the era that a restore has set

IsTrusted(known) ==
    known.starts > 0 /\ (known.doubted = NoPosition \/ Before(known.doubted, known.view))

Reaches(mark, known) == ~ Before(PositionOf(mark), known.view)

(****************************************************************************)
(* Who holds a log                                                          *)
(****************************************************************************)

(* The list of nodes, as it concerns a service. This is one in which all    *)
(* nodes vote.                                                              *)
Voting(nodes) ==
    [listed    |-> nodes,
     named     |-> {},         \* the only nodes that may have a member; {} means any
     learners  |-> {},
     nonVoters |-> {},
     version   |-> 0,          \* how often the list has changed
     era       |-> 0,          \* that of the cluster's last forced quorum
     strict    |-> TRUE]       \* FALSE with the setting prefer_availability

Possible(list) == IF list.named = {} THEN list.listed ELSE list.listed \cap list.named

(* The nodes that count in a quorum, if they are holders.                   *)
Countable(list) == Possible(list) \ (list.learners \cup (list.nonVoters \ list.named))

(* The nodes that a first start waits for. If an absent node without a vote *)
(* has a log, the watermark shows that.                                     *)
Expected(list, present) ==
    Possible(list) \ ((list.learners \cup list.nonVoters) \ (present \cup list.named))

(* The holders of a log that count now. Those without a vote count only if  *)
(* there are no others.                                                     *)
Counted(mark, list) ==
    LET holders == Possible(list) \cap mark.holders
        voting  == holders \cap Countable(list)
    IN  IF voting = {} THEN holders ELSE voting

(* The holders in a new view. A node stays a holder after its member has    *)
(* failed, because it keeps its log.                                        *)
HoldersInView(mark, nodes, list) == (mark.holders \cup Elements(nodes)) \cap list.listed

(* The known holders after the view of this mark is covered. Those of       *)
(* another era or list say nothing about the present one.                   *)
KnownAfterCover(earlier, mark, list) ==
    LET kept == IF earlier.era = mark.era /\ earlier.version = list.version THEN earlier.nodes ELSE {}
    IN  [era |-> mark.era, version |-> list.version, nodes |-> kept \cup NodesIn(mark)]

(****************************************************************************)
(* When to acknowledge                                                      *)
(****************************************************************************)

HasHalf(mark, list) == list.strict => IsHalf(NodesIn(mark), Counted(mark, list))

AllHaveLogged(mark, logged) == NodesIn(mark) \subseteq logged

(* After a forced quorum, evicted nodes may still count in the old era. So  *)
(* the group begins a new one before it covers a view.                      *)
NeedsEra(mark, list) == mark.starts < list.era

MayRaise(mark, list, logged) ==
    HasHalf(mark, list) /\ AllHaveLogged(mark, logged) /\ ~ NeedsEra(mark, list)

IsLogged(mark, log)      == ~ Shorter(log, mark)
IsCovered(mark, covered) == ~ Before(covered, PositionOf(mark))

MayAcknowledge(mark, log, covered) == IsLogged(mark, log) /\ IsCovered(mark, covered)

(* A member also waits until its log records that the view is covered.      *)
(* Store does not need that, so Acknowledge does not demand it. It lets the *)
(* log prove a loss (ProvesLoss) if an operator has put back an old copy of *)
(* another disk, which is outside the assumptions.                          *)
ShowsCover(mark, log) == IsCovered(mark, log.covered)

(****************************************************************************)
(* Whether a log suffices                                                   *)
(*                                                                          *)
(* Members that find no group meet in a lobby. A survey is what one of them *)
(* has learnt there:                                                        *)
(*                                                                          *)
(*   - marks: for each node with a member in the lobby, the mark of its     *)
(*     log;                                                                 *)
(*   - known and list: the watermarks, and the list of nodes;               *)
(*   - running: the nodes that are up, with or without a member;            *)
(*   - waited: whether it has given their members some time to come;        *)
(*   - forced: whether an operator lets exactly these members restart;      *)
(*   - clock: the time, in seconds.                                         *)
(****************************************************************************)

(* A log from before a restore belongs to another history, however long it  *)
(* is. It counts as empty.                                                  *)
IsForeign(mark, known) == mark.starts < known.era /\ ~ IsRestored(mark)

Usable(survey) ==
    IF survey.known.era = 0 THEN survey.marks
    ELSE [m \in DOMAIN survey.marks |-> IF IsForeign(survey.marks[m], survey.known) THEN NoMark ELSE survey.marks[m]]

(* TLC evaluates an argument again at each use. Binding it by a quantifier  *)
(* over one value, here and below, makes these rules many times faster.     *)
Farthest(marks) ==
    UNION {{m \in DOMAIN all : \A k \in DOMAIN all : \E a \in {all[m]}, b \in {all[k]} : ~ Shorter(a, b)} : all \in {marks}}

FarthestOf(marks) == CHOOSE m \in {Least(S) : S \in {Farthest(marks)}} : TRUE
Best(marks)       == marks[FarthestOf(marks)]

(* The members of the last logged view may have logged more. These are not  *)
(* in the lobby.                                                            *)
Missing(marks, list) ==
    LET awaited == IF Best(marks).nodes = <<>> THEN Expected(list, DOMAIN marks) ELSE NodesIn(Best(marks))
    IN  awaited \ DOMAIN marks

(* The node whose log goes farthest. If nobody is missing, the oldest       *)
(* member wins a tie.                                                       *)
LastToFail(marks, list) ==
    LET nodes == Best(marks).nodes
        ranks == {i \in DOMAIN nodes : nodes[i] \in Farthest(marks)}
        first == Farthest(marks) \cap Expected(list, DOMAIN marks)
    IN  CASE Missing(marks, list) # {}  -> FarthestOf(marks)
          [] nodes = <<>> /\ first # {} -> Least(first)
          [] nodes # <<>> /\ ranks # {} -> nodes[Least(ranks)]
          [] OTHER                      -> FarthestOf(marks)

Undamaged(marks) == {m \in DOMAIN marks : ~ marks[m].damaged}
Intact(marks)    == {m \in DOMAIN marks : marks[m].starts > 0 /\ ~ marks[m].short}

(* The absent nodes that are worth waiting for although a log reaches the   *)
(* watermark: their logs could show that this one is an older copy.         *)
Awaited(survey) ==
    LET marks   == Usable(survey)
        missing == Missing(marks, survey.list)
        holders == Counted(Best(marks), survey.list)
        counted == IF holders = {} THEN Expected(survey.list, DOMAIN marks) ELSE holders
        among(Q) == IF Best(marks).nodes = <<>> THEN missing ELSE missing \cap Q
    IN  IF /\ survey.list.strict /\ Undamaged(survey.marks) # DOMAIN marks
           /\ ~ IsMajority(Undamaged(survey.marks), counted)
        THEN among(counted)    \* damage to the last write of a log looks like a write that was torn
        ELSE IF survey.waited /\ IsMajority(DOMAIN marks, counted) THEN {} ELSE among(survey.running)

(* While the watermarks are trusted, one whole log that reaches them        *)
(* suffices.                                                                *)
SufficesByTheWatermark(marks, known) == \E m \in DOMAIN marks : Reaches(marks[m], known) /\ ~ marks[m].short

(* The service is new, or has failed as it began.                           *)
IsNew(marks, known) ==
    /\ ~ Shorter([starts |-> 1, view |-> 1, updates |-> 0], Best(marks))
    /\ known.starts = 0 /\ IsMajority(Undamaged(marks), DOMAIN marks)

(* The nodes that count as holders in any view that was covered after these *)
(* logs. The holders in the farthest log would not do. Suppose that 3 joins *)
(* 1 and 2, and that only 2 and 3 log that view. Node 1 can then restart    *)
(* alone, as half of the holders that it knows. So 2 and 3 are no majority. *)
(*                                                                          *)
(* Nor does a record from before a change of the list help: nodes may have  *)
(* been added, confirmed updates, and been removed again. A cluster that    *)
(* keeps no list counts its versions from 0 at each start.                  *)
SureHolders(marks, list) ==
    LET records == {marks[m].knownHolders : m \in DOMAIN marks}
        current == {record \in records : record.era = Best(marks).era /\ record.version >= list.version}
    IN  Countable(list) \cap UNION {record.nodes : record \in current}

(* No later view can have had half of its holders without an intact log     *)
(* that is here. Any node without one may have become a holder since. Logs  *)
(* that record nothing yet vouch only if the list has never changed, and    *)
(* all their holders have them.                                             *)
IsWitnessed(marks, holders, list) ==
    LET recorded == SureHolders(marks, list)
        sure     == IF recorded = {} /\ list.version = 0 /\ holders \subseteq Intact(marks) THEN holders ELSE recorded
    IN  IF holders = {} THEN Best(marks).starts > 0 /\ NodesIn(Best(marks)) \subseteq Intact(marks)
        ELSE IsMajority(Intact(marks), sure \cup (Expected(list, DOMAIN marks) \ Intact(marks)))

(* If the watermarks are lost or in doubt, the logs have to vouch for each  *)
(* other. (In an action, TLC takes a local definition for a variable of the *)
(* same name, so this one must not be called holders.)                      *)
SufficesByTheLogs(marks, known, list) ==
    LET counted == IF list.strict THEN Counted(Best(marks), list) ELSE {}
    IN  /\ Missing(marks, list) = {} /\ Reaches(Best(marks), known)
        /\ IF IsNew(marks, known) THEN counted \subseteq DOMAIN marks ELSE IsWitnessed(marks, counted, list)

(* Node n is the one to restart the group.                                  *)
Restarts(n, survey) ==
    \E marks \in {Usable(survey)} :
        IF survey.forced THEN n = FarthestOf(IF Best(marks).starts > 0 THEN marks ELSE survey.marks)
        ELSE /\ n = LastToFail(marks, survey.list)
             /\ IF IsTrusted(survey.known)
                THEN SufficesByTheWatermark(marks, survey.known) /\ Awaited(survey) = {}
                ELSE SufficesByTheLogs(marks, survey.known, survey.list)

(****************************************************************************)
(* Starts and eras                                                          *)
(****************************************************************************)

(* An era is the time at which it begins, so it exceeds even starts that    *)
(* nobody present knows of. A clock that is far behind is ignored.          *)
NextEra(last, clock) == IF last - 60 <= clock THEN Larger(last + 1, clock) ELSE last + 4096

LastStart(known) == Larger(known.starts, known.view[1])

(* A forced recovery and a restore give up a part of the past.              *)
StartsOver(log, survey) == survey.forced \/ IsRestored(log)

(* Without a trusted watermark, an absent log may have the next number.     *)
MayRepeat(log, known) == log.starts > 0 /\ ~ IsTrusted(known)

(* The watermark of the starts once a member has decided to restart. It     *)
(* uses up the order of an operator by a raise, so that number is taken,    *)
(* too.                                                                     *)
StartsAtRestart(survey) == IF survey.forced THEN survey.known.starts + 1 ELSE survey.known.starts

NextStarts(log, survey) ==
    LET used == Larger(LastStart(survey.known), StartsAtRestart(survey))
        last == Larger(Larger(log.starts, used), survey.list.era)
        next == IF StartsOver(log, survey) \/ MayRepeat(log, survey.known) THEN NextEra(last, survey.clock) ELSE last + 1
    IN  Larger(next, survey.known.era)

BeginsEra(log, survey) == StartsOver(log, survey) \/ log.starts < survey.list.era

HoldersAtStart(log, survey) ==
    LET present == DOMAIN survey.marks
        before  == IF log.nodes = <<>> THEN Expected(survey.list, present) ELSE NodesIn(log)
    IN  IF survey.forced THEN present ELSE present \cup log.holders \cup before

(* The mark of the group that is restarted from this log.                   *)
Reloaded(log, survey, starter) ==
    LET starts == NextStarts(log, survey)
    IN  [Restarted(log, starts, starter, IsTrusted(survey.known) /\ ~ survey.forced)
            EXCEPT !.holders = HoldersAtStart(log, survey), !.era = IF BeginsEra(log, survey) THEN starts ELSE @]

(* Lost watermarks are trusted again after a restart, so that of the views  *)
(* is first raised to the log.                                              *)
ViewAtStart(log, known) == IF known.starts = 0 /\ Reaches(log, known) THEN PositionOf(log) ELSE known.view

(* No other member has restarted the group since the survey, which showed   *)
(* this view.                                                               *)
MayClaim(starts, view, known) == ~ Before(view, known.view) /\ known.starts < starts

(* The first start of a running service that gets its logs.                 *)
FirstStarts(known) == Larger(LastStart(known), known.era) + 1

(* The log that a restore writes. It names no nodes, and reaches the        *)
(* watermark by a start of its own if need be.                              *)
Restored(mark, known, starter) ==
    LET moved == Restarted(mark, Larger(mark.starts, LastStart(known)) + 1, starter, FALSE)
    IN  [(IF Reaches(mark, known) THEN mark ELSE moved) EXCEPT !.nodes = <<>>, !.holders = {}, !.covered = NoPosition]

(****************************************************************************)
(* When a longer log is discarded                                           *)
(****************************************************************************)

(* Without watermarks, two starts can have one number.                      *)
MayBeSameStart(a, b) == a.starts = b.starts /\ (a.starter = b.starter \/ a.starter = 0 \/ b.starter = 0)

(* The log of a joiner may have updates that the group lacks. Views are     *)
(* compared before updates: a member that failed may have logged updates    *)
(* which the survivors never got, and of which nobody was told.             *)
IsAhead(log, group) ==
    LET oldest == IF group.restarts = <<>> THEN group ELSE group.restarts[1]
    IN  /\ log.updates > 0
        /\ IF log.starts = group.starts THEN log.view >= group.view \/ ~ MayBeSameStart(log, group)
           ELSE IF log.starts < oldest.starts THEN log.updates > oldest.updates
           ELSE \A source \in Elements(group.restarts) : MayBeSameStart(log, source) => Shorter(source, log)

(* The sources that sufficed, and that the group has taken in place of this *)
(* log.                                                                     *)
Replacing(log, group) ==
    LET next(i) == IF i = Len(group.restarts) THEN group ELSE group.restarts[i + 1]
        skips(i) == group.restarts[i].starts < log.starts /\ log.starts < next(i).starts
    IN  {group.restarts[i] : i \in {j \in DOMAIN group.restarts :
            group.restarts[j].sufficed /\ (MayBeSameStart(log, group.restarts[j]) \/ skips(j))}}

(* The log shows that a view was covered which the source does not reach,   *)
(* so the source did not suffice after all. Its disk and the watermark were *)
(* older copies.                                                            *)
ProvesLoss(log, source) == Before(PositionOf(source), log.covered)

(* The log is of the start that a forced quorum has ended. It may be from   *)
(* the other side of a partition, which has counted its own views and       *)
(* updates. So however short it is, it may have updates that the group      *)
(* lacks.                                                                   *)
IsOverruled(log, group) ==
    LET earlier == SelectSeq(group.restarts, LAMBDA source : source.starts < group.era)
    IN  /\ log.updates > 0 /\ earlier # <<>>
        /\ earlier[Len(earlier)].sufficed /\ MayBeSameStart(log, earlier[Len(earlier)])

(* What becomes of the log of a joiner.                                     *)
Fate(log, group, known) ==
    IF ~ IsAhead(log, group) THEN (IF IsOverruled(log, group) THEN "given up" ELSE "contained")
    ELSE IF log.starts < known.era \/ Replacing(log, group) = {} THEN "ahead"
    ELSE IF log.era < group.era THEN "given up"
    ELSE IF \E source \in Replacing(log, group) : ProvesLoss(log, source) THEN "lost"
    ELSE "unacknowledged"

(* A member with such a log fails, and leaves it as it is. "unlogged" means *)
(* that the group has run without logs.                                     *)
IsRefused(fate) == fate \in {"ahead", "lost", "unlogged"}

(* Of such a log, a member keeps a copy before it writes.                   *)
IsCopied(fate) == fate \in {"given up", "unacknowledged"}

(****************************************************************************)
(* Whether a change of the list endangers data                              *)
(*                                                                          *)
(* The copies of a service are what a node has heard of them:               *)
(*                                                                          *)
(*   - logged: whether the service has a watermark;                         *)
(*   - states: the nodes whose members have its state in memory;            *)
(*   - latest: the running nodes whose logs reach the watermark;            *)
(*   - holders: the voters that have a log, or were never heard;            *)
(*   - listed and strict: as in a list.                                     *)
(****************************************************************************)

(* Why node m must not be removed now, or "none".                           *)
RemovalRisk(m, copies) ==
    LET staying == copies.listed \ {m}
    IN  IF m \in copies.states /\ copies.states \cap staying = {} THEN "only state"
        ELSE IF ~ copies.logged \/ m \notin copies.states \cup copies.latest THEN "none"
        ELSE IF copies.latest \cap staying = {} THEN (IF copies.states = {} THEN "only log" ELSE "not logged yet")
        ELSE IF copies.strict /\ ~ IsHalf(copies.latest, copies.holders \ {m}) THEN "too few logs"
        ELSE "none"

MayRemove(m, copies) == RemovalRisk(m, copies) = "none"

(* A learner that has the state only in memory would count as a holder      *)
(* without a log. It waits, but not for ever: the service may no longer     *)
(* have logs.                                                               *)
MayPromote(m, copies, waited) == waited \/ ~ copies.logged \/ m \notin copies.states \/ m \in copies.latest
=============================================================================
