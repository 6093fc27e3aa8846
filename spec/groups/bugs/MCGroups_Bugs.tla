---------------------------- MODULE MCGroups_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with Groups if one of its decisions is     *)
(* wrong.  Each is put in place of a definition by a configuration,         *)
(* MCGroups_<Bug>, and must be found there.                                 *)
(****************************************************************************)
EXTENDS MCGroupsLive

(* MCGroups_KeepsTheDead: a planted bug. When site s installs a site view,  *)
(* it should remove the processes of departed sites from its directory of   *)
(* groups. Here the directory stays as it was.                              *)
KeepsTheDead(s, view) == directory[s]

(* MCGroups_StaleCache: a multicast goes to the sites to which it would     *)
(* have gone when it was asked for, not when it begins.                     *)
StaleCache(s, to) ==
    {SiteOf[p] : p \in (to \cap Process) \cup UNION {Members(Standing[x]) : x \in to \cap Group}}

(* MCGroups_LaterDirectory: a message may be delivered after a change, and  *)
(* by the directory of then.                                                *)
Always(s) == TRUE
AnyEpoch(s, m) == m.epoch <= applied[s]
EvenIfSkipped(s, m) == TRUE

(* MCGroups_AcceptsAnyone: a planted bug. A request to join should be       *)
(* accepted only if its credentials are valid. Here every request is        *)
(* accepted.                                                                *)
AcceptsAnyone(request) == TRUE

(* MCGroups_OldestOnly: only the site that decides keeps a request.         *)
OldestOnly(s, request) == Decides(s, request.group)

(* MCGroups_AsksOnce: whoever comes into the group later is not asked.      *)
AsksOnce(s, p, x) == FALSE

(* MCGroups_KeepsRefused: only the site that refuses forgets the request.   *)
KeepsRefused(request, known, changes, S) ==
    /\ known[request.group].members # <<>>
    /\ request.process \notin Members(known[request.group]) \cup Gone(changes, NoGroup)
    /\ SiteOf[request.process] \in S

(* MCGroups_AddsTwice: a planted bug. The next view of a group should add   *)
(* only those joiners that are not members yet. Here all joiners are        *)
(* appended, so a member can appear twice.                                  *)
AddsTwice(view, new, gone, joiners) ==
    LET next == Without(view.members, gone) \o joiners
    IN  IF view.members = <<>> \/ next = view.members THEN view ELSE View(view.id + 1, next)

(* MCGroups_JoinersFirst: a planted bug. The next view of a group should    *)
(* list the joiners after the older members. Here the joiners come first.   *)
JoinersFirst(view, new, gone, joiners) ==
    LET next == Without(joiners, Members(view)) \o Without(view.members, gone)
    IN  IF next = view.members THEN view ELSE View(view.id + 1, next)

(* MCGroups_JoinsEmpty: one is added as the last of the others leave, in    *)
(* the same view.                                                           *)
JoinsEmpty(view, new, gone, joiners) ==
    AddsTwice(view, new, gone, Without(joiners, Members(view)))

(* MCGroups_Uninvited: a newcomer is told of its group before an older      *)
(* member has installed the view with it.                                   *)
Uninvited(p, entries, i, unseen) == FALSE

(* MCGroups_WaitsItself: whoever waits for a welcome welcomes nobody, even  *)
(* those who came before it.  Two wait for each other.                      *)
WaitsItself(s) ==
    {x \in unwelcomed[s] : \E q \in Local(s) \ failed :
        /\ waiting[q] = <<>>
        /\ q \in Members(directory[s][x[1]]) /\ <<x[1], q>> \notin unwelcomed[s]}

(* MCGroups_OutlivesItself: a group continues with those whom nobody has    *)
(* welcomed.                                                                *)
OutlivesItself(unseen, x) == {}

(* MCGroups_KeepsNumber: a view of which someone has gone keeps its number. *)
KeepsNumber(view, new, gone, joiners) ==
    View(IF Without(joiners, Members(view)) = <<>> THEN view.id ELSE view.id + 1,
         Without(view.members, gone) \o Without(joiners, Members(view)))

(* MCGroups_DeliversToAll: a planted bug. The site s should deliver a       *)
(* message only to the processes that its destinations `to` name. Here s    *)
(* delivers it to all its running processes.                                *)
DeliversToAll(s, to) == Local(s) \ failed

(* MCGroups_OnlyTheFirst: of a batch from another site, a site delivers     *)
(* only the first message.                                                  *)
OnlyTheFirst(s, m, p, id) == p \in Recipients(s, m.to) /\ (s = m.from \/ id = m.ids[1])

(* MCGroups_TellsLate: a newcomer is told the directory as it is when it is *)
(* told, which may be that of after a change that it has still to make.     *)
TellsLate(m) == directory[m.from]

(* MCGroups_TellsEarly: a newcomer does not wait for the directory of its   *)
(* epoch, and gets that of before a change.                                 *)
NotForDirectory(s) ==
    \A m \in inflight : s \in m.awaited /\ m.kind # "directory" => m.epoch # applied[s]
ForDirectoryAny(s, m) == m.epoch = applied[s] \/ (m.kind = "directory" /\ m.epoch < applied[s])

(* MCGroups_YoungestInforms: the youngest site tells the directory, whether *)
(* it knows it or not.                                                      *)
YoungestInforms(s) ==
    /\ s = sites[s].members[Len(sites[s].members)]
    /\ ~ (Members(sites[s]) \subseteq informed[s])

(* MCGroups_OwnOrder: a planted bug. All sites should apply the changes of  *)
(* groups in the same order. Here the site s2 applies them in reverse.      *)
OwnOrder(s, changes) ==
    Changed(directory[s], unwelcomed[s],
            IF s = s2 THEN [i \in DOMAIN changes |-> changes[Len(changes) + 1 - i]] ELSE changes,
            Members(sites[s]))

(* MCGroups_FailsInOne: a planted bug. The changes should remove a failed   *)
(* process from every group x. Here it is removed only from the first group *)
(* of GroupList.                                                            *)
FailsInOne(changes, x) ==
    {y.process : y \in {z \in Range(changes) :
        \/ z.change = "fail" /\ x \in {NoGroup, GroupList[1]}
        \/ z.change = "leave" /\ z.group = x}}

(* MCGroups_FailsByGroup: each group takes out by itself who has failed.    *)
FailsByGroup(s, p) ==
    /\ Working(s)
    /\ p \in Local(s) \ failed
    /\ failed' = failed \cup {p}
    /\ proposed' = [proposed EXCEPT ![s] = @ \o [i \in DOMAIN GroupList |-> Change("leave", GroupList[i], p)]]
    /\ UNCHANGED <<agreed, applied, removed, inflight, own>>
    /\ Record(AllCrashed({p}))

(* This is no bug: as in SystemGroups, a site need not announce the failure *)
(* of a process that is in no group.                                        *)
FailsSilently(s, p) ==
    /\ Working(s)
    /\ p \in Local(s) \ failed
    /\ \A x \in Group : p \notin Members(directory[s][x])
    /\ failed' = failed \cup {p}
    /\ joining' = [joining EXCEPT ![s] = {j \in @ : j.request.process # p}]
    /\ UNCHANGED <<agreed, applied, removed, proposed, inflight, sites, memberships, informed, asked>>
    /\ Record(AllCrashed({p}))

(* MCGroups_ForgetsFailed: a process that has failed in that way is added   *)
(* for good.                                                                *)
ForgetsFailed(s, known, next, changes) == {}

(* MCGroups_SpeaksForFailed: what a process had asked for is multicast even *)
(* after it has failed.                                                     *)
SpeaksForFailed(s, p) == p \in Local(s)

(* MCGroups_AnyMemberAdmits: whichever site has a member decides who joins, *)
(* not only that of the oldest.                                             *)
HasMember(s, x) == \E p \in Members(directory[s][x]) : SiteOf[p] = s

(* MCGroups_AnyoneInforms: a planted bug. Only the oldest site should send  *)
(* the directory of groups to new sites. Here any site s that knows the     *)
(* directory may send it.                                                   *)
AnyoneInforms(s) == Knows(s) /\ ~ (Members(sites[s]) \subseteq informed[s])
=============================================================================
