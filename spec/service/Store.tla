-------------------------------- MODULE Store --------------------------------
(* A logged service, such as a Map with Recovery: what its callers may rely *)
(* on. It behaves like one copy of the data that goes through one history   *)
(* of versions. That history only grows, and every reply and every watch    *)
(* shows a version in it. So calls are linearizable (Herlihy and Wing 1990) *)
(* and nothing that was shown is undone, unless an operator forces an era.  *)
(* This is safety only. A call that fails is one that gets no reply: if it  *)
(* is an update, it may still take effect, at any later time.               *)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS Client, CallId, Operation,
          Initial,      \* the data of a new service
          After(_, _),  \* After(data, op): the data after the operation op
          Result(_, _), \* Result(data, op): what op returns, given that data
          Disk          \* the disks that may ever hold a log
VARIABLES calls,        \* calls[c]: the call with the id c; see Call for its fields
          replies,      \* replies[c]: what it has returned
          history,      \* the versions; each lists the updates that it has, by id
          seen,         \* seen[p]: the latest position in history shown to client p
          forced,       \* whether an operator has ordered an era that has not begun
          holders,      \* the disks on which the service relies
          copies,       \* the disks that have the latest version
          lost          \* the disks that have lost their log, and are not repaired
disks == <<holders, copies, lost>>
vars  == <<calls, replies, history, seen, forced, disks>>

Kinds     == {"update", "linearizable", "plain"}  \* the last two are reads
Range(s)  == {s[i] : i \in DOMAIN s}
Orders(S) == {s \in [1..Cardinality(S) -> S] : Range(s) = S}
Latest    == history[Len(history)]
Updates   == {c \in DOMAIN calls : calls[c].kind = "update"}
RECURSIVE Data(_, _)    \* the data after the first k updates of a version
Data(version, k) == IF k = 0 THEN Initial ELSE After(Data(version, k - 1), calls[version[k]].op)
With(f, key, value) == [x \in DOMAIN f \cup {key} |-> IF x = key THEN value ELSE f[x]]
-----------------------------------------------------------------------------
Init == /\ calls = <<>> /\ replies = <<>> /\ history = << <<>> >> /\ forced = FALSE
        /\ seen = [p \in Client |-> 1]
        /\ holders \in SUBSET Disk \ {{}} /\ copies = Disk /\ lost = {}

(* Client p makes the call c. Its reply will show no version that is older  *)
(* than the latest one now. A plain read may, but never takes p back.       *)
Call(p, c, kind, op) ==
    /\ c \notin DOMAIN calls
    /\ calls' = With(calls, c, [client |-> p, kind |-> kind, op |-> op,
                                oldest |-> IF kind = "plain" THEN seen[p] ELSE Len(history)])
    /\ UNCHANGED <<replies, history, seen, forced, disks>>

(* Logs are written and repaired, and hosts are added and removed.          *)
DisksChange == holders' \in SUBSET Disk \ {{}} /\ copies' \in SUBSET Disk /\ lost' \in SUBSET lost
Rearrange   == DisksChange /\ UNCHANGED <<calls, replies, history, seen, forced>>

(* The updates s take effect, one after the other. None does so twice.      *)
TakeEffect(s) ==
    /\ Range(s) \subseteq Updates \ Range(Latest)
    /\ history' = history \o [k \in DOMAIN s |-> Latest \o SubSeq(s, 1, k)]
    /\ DisksChange /\ UNCHANGED <<calls, replies, seen, forced>>

(* The results that the call c can have in a version. An update has the one *)
(* at its place, and none if it is not in that version.                     *)
Results(c, version) ==
    IF c \in Updates
    THEN {Result(Data(version, k - 1), calls[c].op) : k \in {j \in DOMAIN version : version[j] = c}}
    ELSE {Result(Data(version, Len(version)), calls[c].op)}

(* The call c returns, and shows version i.                                 *)
Reply(c, i) ==
    /\ c \in DOMAIN calls \ DOMAIN replies /\ i \in calls[c].oldest..Len(history)
    /\ \E result \in Results(c, history[i]) : replies' = With(replies, c, result)
    /\ seen' = [seen EXCEPT ![calls[c].client] = IF i > @ THEN i ELSE @]
    /\ UNCHANGED <<calls, history, forced, disks>>

(* A watch shows client p the changes up to version i.                      *)
Watch(p, i) ==
    /\ i \in (seen[p] + 1)..Len(history) /\ seen' = [seen EXCEPT ![p] = i]
    /\ UNCHANGED <<calls, replies, history, forced, disks>>

(* The disk d loses its log.                                                *)
Lose(d) == /\ copies' = copies \ {d} /\ lost' = lost \cup {d}
           /\ UNCHANGED <<calls, replies, history, seen, forced, holders>>

(* An operator forces a quorum or a recovery, or restores a backup. This is *)
(* the only way to give data up.                                            *)
Force == forced' = TRUE /\ DisksChange /\ UNCHANGED <<calls, replies, history, seen>>

(* The era begins with the updates s: those of whichever log was left.      *)
BeginEra(s) ==
    /\ forced /\ forced' = FALSE /\ Range(s) \subseteq Updates
    /\ history' = Append(history, s)
    /\ DisksChange /\ UNCHANGED <<calls, replies, seen>>

(* On Half. At least half of the holders have the latest version, or have   *)
(* lost their logs.                                                         *)
OnHalf == forced \/ 2 * Cardinality(holders \cap (copies \cup lost)) >= Cardinality(holders)

Step == \/ \E p \in Client, c \in CallId, kind \in Kinds, op \in Operation : Call(p, c, kind, op)
        \/ \E i \in DOMAIN history : (\E c \in CallId : Reply(c, i)) \/ (\E p \in Client : Watch(p, i))
        \/ \E S \in SUBSET Updates : \E s \in Orders(S) : TakeEffect(s) \/ BeginEra(s)
        \/ Rearrange \/ Force \/ \E d \in Disk : Lose(d)
Next == Step /\ OnHalf'
Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(* Assumption. No operator has given data up.                               *)
NotForced == ~ forced

(* Assumption. Fewer than half of the holders have lost their logs at once. *)
FewLost == 2 * Cardinality(holders \cap lost) < Cardinality(holders)

(* Nothing Undone. The latest version begins with every earlier one, so it  *)
(* has all that a reply or a watch has shown, in the same order.            *)
NothingUndoneInv == \A v \in Range(history) : Len(v) <= Len(Latest) /\ v = SubSeq(Latest, 1, Len(v))

(* Survival. Some holder has the latest version on its disk.                *)
SurvivalInv == holders \cap copies # {}

THEOREM Spec /\ []NotForced => []NothingUndoneInv
THEOREM Spec => [](NotForced /\ FewLost => SurvivalInv)
=============================================================================
