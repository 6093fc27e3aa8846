------------------------- MODULE DurabilityDecisions -------------------------
(****************************************************************************)
(* The rules that decide which data of a logged service survives. Each rule *)
(* is a function of what one member knows. Durability has the actions in    *)
(* which a member applies them.                                             *)
(*                                                                          *)
(* The rules use these terms:                                               *)
(*                                                                          *)
(* - A start is one run of the service's group, from its creation until all *)
(*   its members have failed. Starts are numbered, and the views of each    *)
(*   start are counted from 1.                                              *)
(* - A mark describes how far a log or a replica goes (see NoMark).         *)
(* - A holder is a node that has a copy of the service's log.               *)
(* - The nodes store two watermarks for each service, outside its logs: the *)
(*   latest start, and the latest view in which an update may have been     *)
(*   acknowledged. "The watermark" means the second one.                    *)
(* - A view is covered when the watermark has been raised to it.            *)
(*                                                                          *)
(* The rules rest on one fact. Before a member acknowledges any update in a *)
(* view, at least half of the holders are in that view, all its members     *)
(* have logged it, and the view is covered. So a log that reaches the       *)
(* watermark has every acknowledged update, and every majority of the       *)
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

(* A position identifies a view across restarts of the group. It is a pair: *)
(* the number of a start of the group, and the number of a view within that *)
(* start.                                                                   *)
NoPosition   == <<0, 0>>
Before(v, w) == v[1] < w[1] \/ (v[1] = w[1] /\ v[2] < w[2])

(* The empty value of the record in which a log names the nodes that are    *)
(* known to have a copy of the log. A restart uses this record if the       *)
(* watermarks are lost. It names the nodes that the members have seen in    *)
(* views that the watermark has reached. The record is valid for one era    *)
(* and one version of the cluster's list of nodes. While that version       *)
(* lasts, every later view counts the named nodes as having a log.          *)
NoKnownHolders == [era |-> 0, version |-> 0, nodes |-> {}]

(* A mark is a record that says how far a log or a replica goes. This is    *)
(* the mark of an empty log.                                                *)
NoMark ==
    [starts   |-> 0,           \* the number of the group's latest start
     view     |-> 0,           \* the view, counted from that start
     updates  |-> 0,           \* the number of updates, over all starts
     nodes    |-> <<>>,        \* the nodes of the view, oldest first
     holders  |-> {},          \* the nodes that have had a member in this era
     era      |-> 0,           \* the number of the start with which the era began
     starter  |-> 0,           \* the member that has started the group; 0 if that is unknown
     restarts |-> <<>>,        \* for each recent start, the log from which it began (see Source); oldest first
     covered  |-> NoPosition,  \* only for a log: the latest view that its member saw the watermark reach
     knownHolders |-> NoKnownHolders,  \* only for a log: see NoKnownHolders
     damaged  |-> FALSE,       \* only for an empty log: whether it replaces a damaged one
     short    |-> FALSE]       \* only for a log: whether its end may be missing

PositionOf(mark) == <<mark.starts, mark.view>>
NodesIn(mark)    == Elements(mark.nodes)
IsRestored(mark) == mark.starts > 0 /\ mark.nodes = <<>>

Shorter(a, b) ==
    IF a.starts # b.starts THEN a.starts < b.starts
    ELSE IF a.view # b.view THEN a.view < b.view ELSE a.updates < b.updates

(* The record that a group keeps about a log from which it was restarted.   *)
(* `mark` says how far that log went. `sufficed` is true if the watermark   *)
(* showed that the log had every acknowledged update.                       *)
Source(mark, sufficed) ==
    [starts |-> mark.starts, view |-> mark.view, updates |-> mark.updates,
     starter |-> mark.starter, sufficed |-> sufficed]

RestartsMax == 32

(* The mark (the record of position and history) of a group that has just   *)
(* restarted from a log whose mark is `mark`. `starts` is the number of the *)
(* group's new run, and `starter` is the member that restarts it.           *)
(* `sufficed` says whether the log was known to have every acknowledged     *)
(* update.                                                                  *)
Restarted(mark, starts, starter, sufficed) ==
    LET all == Append(mark.restarts, Source(mark, sufficed))
    IN  [mark EXCEPT !.starts = starts, !.starter = starter,
                     !.restarts = SubSeq(all, Larger(1, Len(all) - RestartsMax + 1), Len(all)),
                     !.covered = NoPosition, !.knownHolders = NoKnownHolders, !.damaged = FALSE, !.short = FALSE]

(* The watermarks of a service, which all nodes store outside the service's *)
(* logs. This value is for a new service.                                   *)
NothingKnown ==
    [view    |-> NoPosition,   \* the latest view in which an update may have been acknowledged
     starts  |-> 0,            \* the number of the latest start
     doubted |-> NoPosition,   \* the view at which the watermarks were last found to be possibly stale
     era     |-> 0]            \* the era that the last restore from a backup has begun

(* True if a restart can rely on the service's watermarks, `known`. They    *)
(* must exist. If they were ever found to be possibly stale, they must have *)
(* been raised since.                                                       *)
IsTrusted(known) ==
    known.starts > 0 /\ (known.doubted = NoPosition \/ Before(known.doubted, known.view))

(* True if a log at the position `mark` has got at least to the view that   *)
(* the watermarks `known` record. That is the latest view in which an       *)
(* update may have been acknowledged.                                       *)
Reaches(mark, known) == ~ Before(PositionOf(mark), known.view)

(****************************************************************************)
(* Who holds a log                                                          *)
(****************************************************************************)

(* A record that describes a cluster in which all of `nodes` vote, and a    *)
(* service with default settings. The rules of this module take such a      *)
(* record as their parameter `list`.                                        *)
Voting(nodes) ==
    [listed    |-> nodes,
     named     |-> {},         \* the only nodes that may have a member; {} means any
     learners  |-> {},
     nonVoters |-> {},
     version   |-> 0,          \* how often the list has changed
     era       |-> 0,          \* the era that the cluster's last forced quorum has begun
     strict    |-> TRUE]       \* FALSE with the setting prefer_availability

Possible(list) == IF list.named = {} THEN list.listed ELSE list.listed \cap list.named

(* The nodes that count in a quorum of the service, provided that they have *)
(* a copy of its log.                                                       *)
Countable(list) == Possible(list) \ (list.learners \cup (list.nonVoters \ list.named))

(* The nodes for which a service waits before it starts for the very first  *)
(* time. `list` is the cluster's list of nodes, and `present` are the nodes *)
(* whose members are already waiting. The service does not wait for an      *)
(* absent node without a vote: if such a node has a log, the watermark      *)
(* shows that the service is not new.                                       *)
Expected(list, present) ==
    Possible(list) \ ((list.learners \cup list.nonVoters) \ (present \cup list.named))

(* The nodes among which a service counts its quorums. These are the voters *)
(* in the cluster's list of nodes, `list`, that have a copy of the log      *)
(* according to the record `mark`. If no voter has a copy, the nodes        *)
(* without a vote that have one count instead.                              *)
Counted(mark, list) ==
    LET holders == Possible(list) \cap mark.holders
        voting  == holders \cap Countable(list)
    IN  IF voting = {} THEN holders ELSE voting

(* The nodes that count as having a copy of the log after a view with the   *)
(* nodes `nodes` is installed. These are the view's nodes and the nodes     *)
(* that had a copy before, according to `mark`, as far as they are still in *)
(* the cluster's list of nodes. A node still counts after its member has    *)
(* failed, because it still has its log.                                    *)
HoldersInView(mark, nodes, list) == (mark.holders \cup Elements(nodes)) \cap list.listed

(* The new record of the nodes that are known to have a log, after the      *)
(* watermark has reached the view in `mark`. The view's nodes are added to  *)
(* the previous record, `earlier`. But `earlier` is dropped if it is from   *)
(* another era or another version of the cluster's list of nodes, because   *)
(* it then says nothing about the present.                                  *)
KnownAfterCover(earlier, mark, list) ==
    LET kept == IF earlier.era = mark.era /\ earlier.version = list.version THEN earlier.nodes ELSE {}
    IN  [era |-> mark.era, version |-> list.version, nodes |-> kept \cup NodesIn(mark)]

(****************************************************************************)
(* When to acknowledge                                                      *)
(****************************************************************************)

HasHalf(mark, list) == list.strict => IsHalf(NodesIn(mark), Counted(mark, list))

AllHaveLogged(mark, logged) == NodesIn(mark) \subseteq logged

(* True if the group, whose position is `mark`, must begin a new era before *)
(* it raises the watermark again. That is so if the cluster's list of       *)
(* nodes, `list`, shows that a quorum was forced after the group's current  *)
(* run began. The evicted nodes may still count in the quorums of the old   *)
(* era.                                                                     *)
NeedsEra(mark, list) == mark.starts < list.era

MayRaise(mark, list, logged) ==
    HasHalf(mark, list) /\ AllHaveLogged(mark, logged) /\ ~ NeedsEra(mark, list)

IsLogged(mark, log)      == ~ Shorter(log, mark)
IsCovered(mark, covered) == ~ Before(covered, PositionOf(mark))

MayAcknowledge(mark, log, covered) == IsLogged(mark, log) /\ IsCovered(mark, covered)

(* True if `log` records that the watermark has reached the view in `mark`. *)
(* In the code, a member waits for this before it replies to an update. The *)
(* guarantees of the module Store do not need the wait, so the action       *)
(* Acknowledge omits it. The record helps outside our assumptions: if an    *)
(* operator puts back an old copy of another disk, this log can prove that  *)
(* updates were lost (see ProvesLoss).                                      *)
ShowsCover(mark, log) == IsCovered(mark, log.covered)

(****************************************************************************)
(* Whether a log suffices to restart the group                              *)
(*                                                                          *)
(* Members that find no running group meet in a lobby, where they compare   *)
(* their logs. A survey is what one of them has learned there:              *)
(*                                                                          *)
(* - marks: for each node with a member in the lobby, the mark of its log;  *)
(* - known and list: the watermarks, and the list of nodes;                 *)
(* - running: the nodes that are up, with or without a member;              *)
(* - waited: whether it has given the members of the running nodes some     *)
(*   time to arrive;                                                        *)
(* - forced: whether an operator lets exactly these members restart;        *)
(* - clock: the time, in seconds.                                           *)
(****************************************************************************)

(* True if the log described by `mark` was written before the service was   *)
(* last restored from a backup, according to the watermarks `known`. Such a *)
(* log belongs to an abandoned history, however long it is, and so counts   *)
(* as empty.                                                                *)
IsForeign(mark, known) == mark.starts < known.era /\ ~ IsRestored(mark)

Usable(survey) ==
    IF survey.known.era = 0 THEN survey.marks
    ELSE [m \in DOMAIN survey.marks |-> IF IsForeign(survey.marks[m], survey.known) THEN NoMark ELSE survey.marks[m]]

(* The nodes whose logs go farthest.                                        *)
(*                                                                          *)
(* TLC evaluates an argument again at each use. Here and below, we bind an  *)
(* argument with a quantifier over one value, which makes these rules many  *)
(* times faster.                                                            *)
Farthest(marks) ==
    UNION {{m \in DOMAIN all : \A k \in DOMAIN all : \E a \in {all[m]}, b \in {all[k]} : ~ Shorter(a, b)} : all \in {marks}}

FarthestOf(marks) == CHOOSE m \in {Least(S) : S \in {Farthest(marks)}} : TRUE
Best(marks)       == marks[FarthestOf(marks)]

(* The absent nodes whose logs may go farther than those of the members     *)
(* that wait for a restart. `marks` describes the log of each waiting       *)
(* member. The result is the nodes that are in the last view of the longest *)
(* log, but are not waiting. If that log names no nodes, all nodes that the *)
(* service expects according to `list` take the place of the view.          *)
Missing(marks, list) ==
    LET awaited == IF Best(marks).nodes = <<>> THEN Expected(list, DOMAIN marks) ELSE NodesIn(Best(marks))
    IN  awaited \ DOMAIN marks

(* The waiting node whose log goes farthest, and which is therefore the     *)
(* candidate to restart the group. `marks` describes the log of each member *)
(* that waits for the restart, and `list` is the cluster's list of nodes.   *)
(* If all members of the last logged view are waiting, the oldest wins a    *)
(* tie.                                                                     *)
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

(* The absent nodes for which a restart of the group should still wait,     *)
(* even if some waiting member has a log that reaches the watermark. The    *)
(* absent nodes' logs could reveal that this member's log is an outdated    *)
(* copy. `survey` is what a member has learned from the others that wait    *)
(* for the restart.                                                         *)
Awaited(survey) ==
    LET marks   == Usable(survey)
        missing == Missing(marks, survey.list)
        holders == Counted(Best(marks), survey.list)
        counted == IF holders = {} THEN Expected(survey.list, DOMAIN marks) ELSE holders
        among(Q) == IF Best(marks).nodes = <<>> THEN missing ELSE missing \cap Q
    IN  IF /\ survey.list.strict /\ Undamaged(survey.marks) # DOMAIN marks
           /\ ~ IsMajority(Undamaged(survey.marks), counted)
        THEN among(counted)    \* a damaged last write cannot be told from one that a crash has interrupted
        ELSE IF survey.waited /\ IsMajority(DOMAIN marks, counted) THEN {} ELSE among(survey.running)

(* True if the watermarks, `known`, show that some member that waits for a  *)
(* restart has every acknowledged update in its log. `marks` describes the  *)
(* logs of these members. It is enough that one log reaches the watermark's *)
(* view, and does not lack its end. The caller must check that the          *)
(* watermarks can be trusted.                                               *)
SufficesByTheWatermark(marks, known) == \E m \in DOMAIN marks : Reaches(marks[m], known) /\ ~ marks[m].short

(* True if the service has no data to recover: it is new, or has failed     *)
(* before it logged anything beyond its first view. `marks` describes the   *)
(* logs of the members that wait to start it, and `known` holds its         *)
(* watermarks.                                                              *)
IsNew(marks, known) ==
    /\ ~ Shorter([starts |-> 1, view |-> 1, updates |-> 0], Best(marks))
    /\ known.starts = 0 /\ IsMajority(Undamaged(marks), DOMAIN marks)

(* The nodes that every later view must have counted as having a log, if it *)
(* acknowledged updates. `marks` describes the logs of the members that     *)
(* wait for a restart, and `list` is the cluster's list of nodes. We take   *)
(* only nodes that these logs record as seen in a view that the watermark   *)
(* reached. It would be wrong to take all nodes that the longest log names. *)
(* Suppose that node 3 joins nodes 1 and 2, and that only 2 and 3 log the   *)
(* new view. Node 1 can restart alone, because it is half of the two nodes  *)
(* that it knows. So 2 and 3 must not take themselves for a majority. We    *)
(* also ignore records from before a change of the list: nodes may since    *)
(* have been added, have confirmed updates, and have been removed again. A  *)
(* cluster that does not store its list counts the versions from 0 whenever *)
(* it starts.                                                               *)
SureHolders(marks, list) ==
    LET records == {marks[m].knownHolders : m \in DOMAIN marks}
        current == {record \in records : record.era = Best(marks).era /\ record.version >= list.version}
    IN  Countable(list) \cap UNION {record.nodes : record \in current}

(* True if the logs of the members that wait for a restart, `marks`, prove  *)
(* that no view later than theirs has acknowledged updates. Such a view     *)
(* would have needed half of the nodes that have a log. So it is ruled out  *)
(* if the waiting nodes with intact logs are a majority of all nodes that   *)
(* may have one. We must assume that any expected node without an intact    *)
(* log here has acquired a log since. If the logs do not yet record which   *)
(* nodes surely have a log, we use `holders`, the nodes that the longest    *)
(* log names. That requires that all of them wait with intact logs, and     *)
(* that the cluster's list of nodes has never changed.                      *)
IsWitnessed(marks, holders, list) ==
    LET recorded == SureHolders(marks, list)
        sure     == IF recorded = {} /\ list.version = 0 /\ holders \subseteq Intact(marks) THEN holders ELSE recorded
    IN  IF holders = {} THEN Best(marks).starts > 0 /\ NodesIn(Best(marks)) \subseteq Intact(marks)
        ELSE IsMajority(Intact(marks), sure \cup (Expected(list, DOMAIN marks) \ Intact(marks)))

(* True if the logs of the members that wait for a restart, `marks`, prove  *)
(* by themselves that the longest of them has every acknowledged update. A  *)
(* restart uses this rule if the watermarks, `known`, are lost or may be    *)
(* stale. `list` is the cluster's list of nodes. (The local definition must *)
(* not be called `holders`: in an action, TLC would take it for the         *)
(* variable of that name.)                                                  *)
SufficesByTheLogs(marks, known, list) ==
    LET counted == IF list.strict THEN Counted(Best(marks), list) ELSE {}
    IN  /\ Missing(marks, list) = {} /\ Reaches(Best(marks), known)
        /\ IF IsNew(marks, known) THEN counted \subseteq DOMAIN marks ELSE IsWitnessed(marks, counted, list)

(* Node n is the one to restart the group. The decision rests on `survey`,  *)
(* which is what n has learned from the members that wait for the restart.  *)
(* The log of n must go farthest. It must also be known to have every       *)
(* acknowledged update, unless an operator forces the recovery.             *)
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

(* The number for a new era, which is normally the current time, `clock`.   *)
(* Eras and runs of the group are numbered in one sequence, and `last` is   *)
(* the greatest number known to be used. Using the time makes the result    *)
(* exceed even numbers that only absent nodes know. If the clock is far     *)
(* behind `last`, the clock is ignored.                                     *)
NextEra(last, clock) == IF last - 60 <= clock THEN Larger(last + 1, clock) ELSE last + 4096

LastStart(known) == Larger(known.starts, known.view[1])

(* True if a restart from `log` may give up acknowledged updates. That is   *)
(* so if the log was restored from a backup, or if `survey`, the member's   *)
(* knowledge at the restart, says that an operator has forced the recovery. *)
StartsOver(log, survey) == survey.forced \/ IsRestored(log)

(* True if a restart from `log` cannot simply number the group's new run by *)
(* adding one. That is so if the watermarks, `known`, cannot be trusted,    *)
(* because an absent node's log may already have the next number.           *)
MayRepeat(log, known) == log.starts > 0 /\ ~ IsTrusted(known)

(* The value of the watermark that counts the group's runs, once a member   *)
(* has decided to restart the group on the basis of `survey`. In a forced   *)
(* recovery, the member raises this watermark by one, to use up the         *)
(* operator's permission. The new run must not get that number either.      *)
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

(* The mark (the record of position and history) of the group just after    *)
(* the member `starter` has restarted it from `log`. `survey` is what this  *)
(* member has learned from the others that waited for the restart.          *)
Reloaded(log, survey, starter) ==
    LET starts == NextStarts(log, survey)
    IN  [Restarted(log, starts, starter, IsTrusted(survey.known) /\ ~ survey.forced)
            EXCEPT !.holders = HoldersAtStart(log, survey), !.era = IF BeginsEra(log, survey) THEN starts ELSE @]

(* The value that the watermark of the views must have when the group       *)
(* restarts from `log`. Normally it keeps its value from `known`, the       *)
(* current watermarks. If the watermarks were lost, it is first raised to   *)
(* the last view of the log, because they will be trusted again after the   *)
(* restart.                                                                 *)
ViewAtStart(log, known) == IF known.starts = 0 /\ Reaches(log, known) THEN PositionOf(log) ELSE known.view

(* True if a member that restarts the group may give the new run the number *)
(* `starts`. No other member may have restarted the group in the meantime.  *)
(* So the current watermarks, `known`, must show only lower numbers of      *)
(* runs, and no view beyond `view`, which the member noted when it decided  *)
(* to restart.                                                              *)
MayClaim(starts, view, known) == ~ Before(view, known.view) /\ known.starts < starts

(* The start number for a service that has been running without logs, and   *)
(* now begins to log.                                                       *)
FirstStarts(known) == Larger(LastStart(known), known.era) + 1

(* The mark (the record of position and history) of the log that a restore  *)
(* from a backup writes. `mark` describes the backup, `known` holds the     *)
(* watermarks, and `starter` identifies who restores it. The new log names  *)
(* no nodes. If the backup is behind the watermark, the log gets the number *)
(* of a new run of the group, so that it reaches the watermark.             *)
Restored(mark, known, starter) ==
    LET moved == Restarted(mark, Larger(mark.starts, LastStart(known)) + 1, starter, FALSE)
    IN  [(IF Reaches(mark, known) THEN mark ELSE moved) EXCEPT !.nodes = <<>>, !.holders = {}, !.covered = NoPosition]

(****************************************************************************)
(* When a longer log is discarded                                           *)
(****************************************************************************)

(* True if the log positions a and b may belong to the same run of the      *)
(* group. Equal numbers of the run are not enough, because two runs can get *)
(* the same number if the watermarks are lost. So we also compare which     *)
(* member began the run, if both positions record that.                     *)
MayBeSameStart(a, b) == a.starts = b.starts /\ (a.starter = b.starter \/ a.starter = 0 \/ b.starter = 0)

(* True if a joiner's log, `log`, may have updates that the running group   *)
(* lacks. `group` is the group's record of its position and its restarts.   *)
(* We compare views before numbers of updates. A member that failed in an   *)
(* earlier view may have logged updates that the survivors never got, but   *)
(* those were never acknowledged, and do not count.                         *)
IsAhead(log, group) ==
    LET oldest == IF group.restarts = <<>> THEN group ELSE group.restarts[1]
    IN  /\ log.updates > 0
        /\ IF log.starts = group.starts THEN log.view >= group.view \/ ~ MayBeSameStart(log, group)
           ELSE IF log.starts < oldest.starts THEN log.updates > oldest.updates
           ELSE \A source \in Elements(group.restarts) : MayBeSameStart(log, source) => Shorter(source, log)

(* The logs from which the running group was restarted instead of from a    *)
(* joiner's log, `log`. `group` is the group's record of its position and   *)
(* its restarts. A log is included only if the watermark showed, at the     *)
(* restart, that it had every acknowledged update.                          *)
Replacing(log, group) ==
    LET next(i) == IF i = Len(group.restarts) THEN group ELSE group.restarts[i + 1]
        skips(i) == group.restarts[i].starts < log.starts /\ log.starts < next(i).starts
    IN  {group.restarts[i] : i \in {j \in DOMAIN group.restarts :
            group.restarts[j].sufficed /\ (MayBeSameStart(log, group.restarts[j]) \/ skips(j))}}

(* True if a joiner's log, `log`, proves that the group may have lost       *)
(* acknowledged updates by restarting from the log `source`. The proof is a *)
(* record in `log` that the watermark had reached a view beyond the end of  *)
(* `source`. So the restart must have used outdated copies of both that     *)
(* disk and the watermark.                                                  *)
ProvesLoss(log, source) == Before(PositionOf(source), log.covered)

(* True if a joiner's log, `log`, was written in the run of the group that  *)
(* a forced quorum has ended. `group` is the running group's record of its  *)
(* restarts. Such a log may come from the other side of a partition, which  *)
(* has counted its own views and updates. So however short the log is, it   *)
(* may have updates that the group lacks.                                   *)
IsOverruled(log, group) ==
    LET earlier == SelectSeq(group.restarts, LAMBDA source : source.starts < group.era)
    IN  /\ log.updates > 0 /\ earlier # <<>>
        /\ earlier[Len(earlier)].sufficed /\ MayBeSameStart(log, earlier[Len(earlier)])

(* What happens to the log of a joiner, compared with the state of the      *)
(* group:                                                                   *)
(*                                                                          *)
(* - "contained": the group has all of the log that matters.                *)
(* - "unacknowledged": the log has further updates, but none of them was    *)
(*   acknowledged.                                                          *)
(* - "given up": the log may have updates that a new era has given up.      *)
(* - "ahead": the log may have acknowledged updates that the group lacks.   *)
(* - "lost": the log proves that the group has restarted from an outdated   *)
(*   log.                                                                   *)
Fate(log, group, known) ==
    IF ~ IsAhead(log, group) THEN (IF IsOverruled(log, group) THEN "given up" ELSE "contained")
    ELSE IF log.starts < known.era \/ Replacing(log, group) = {} THEN "ahead"
    ELSE IF log.era < group.era THEN "given up"
    ELSE IF \E source \in Replacing(log, group) : ProvesLoss(log, source) THEN "lost"
    ELSE "unacknowledged"

(* True if a joiner must fail, and leave its log unchanged. `fate` is the   *)
(* result of comparing its log with the group's state. The joiner is        *)
(* refused if its log may have acknowledged updates that the group lacks    *)
(* ("ahead"), proves that the group has restarted from an outdated log      *)
(* ("lost"), or exists although the group has been running without logs     *)
(* ("unlogged").                                                            *)
IsRefused(fate) == fate \in {"ahead", "lost", "unlogged"}

(* True if a joiner saves a copy of its log before overwriting it. `fate`   *)
(* is the result of comparing the log with the group's state. A copy is     *)
(* saved if the log may have updates that a new era has given up, or has    *)
(* updates that were never acknowledged.                                    *)
IsCopied(fate) == fate \in {"given up", "unacknowledged"}

(****************************************************************************)
(* Whether a change of the list endangers data                              *)
(*                                                                          *)
(* The parameter `copies` is what a node has heard about the copies of a    *)
(* service's data:                                                          *)
(*                                                                          *)
(* - logged: whether the service has a watermark;                           *)
(* - states: the nodes whose members have the state in memory;              *)
(* - latest: the running nodes whose logs reach the watermark;              *)
(* - holders: the voters that have a log, or from which nothing was heard;  *)
(* - listed and strict: as in a list of nodes (see Voting).                 *)
(****************************************************************************)

(* The reason why removing node m from the cluster would now endanger a     *)
(* service's data, as a short text, or "none" if it is safe. `copies` says  *)
(* which nodes have the service's state and its latest log.                 *)
RemovalRisk(m, copies) ==
    LET staying == copies.listed \ {m}
    IN  IF m \in copies.states /\ copies.states \cap staying = {} THEN "only state"
        ELSE IF ~ copies.logged \/ m \notin copies.states \cup copies.latest THEN "none"
        ELSE IF copies.latest \cap staying = {} THEN (IF copies.states = {} THEN "only log" ELSE "not logged yet")
        ELSE IF copies.strict /\ ~ IsHalf(copies.latest, copies.holders \ {m}) THEN "too few logs"
        ELSE "none"

MayRemove(m, copies) == RemovalRisk(m, copies) = "none"

(* True if the learner m may become a voter, as far as one service is       *)
(* concerned. `copies` says which nodes have the service's state and its    *)
(* latest log. If m has the state only in memory, it would count in quorums *)
(* without having a log, so it first waits for its log to be written. The   *)
(* wait has a time limit, because the service may no longer have logs.      *)
(* `waited` is true once the limit has passed.                              *)
MayPromote(m, copies, waited) == waited \/ ~ copies.logged \/ m \notin copies.states \/ m \in copies.latest
=============================================================================
