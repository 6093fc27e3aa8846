---------------------------- MODULE SystemGroups -----------------------------
(****************************************************************************)
(* Process groups (Groups) on top of the sites (SystemSites).               *)
(*                                                                          *)
(* Groups is specified against an ideal lower layer: one sequence `agreed`  *)
(* of changes and site views for all sites, and one set `inflight` of       *)
(* multicasts, each delivered in the epoch in which it began. No site has   *)
(* either. Here every site runs the actions of Groups on what its own       *)
(* multicast layer has handed up:                                           *)
(*                                                                          *)
(*   - its `agreed` is agreedAt[s]: the changes of the GBCASTs that it has  *)
(*     delivered, and the site views that it has installed after a flush;   *)
(*   - `inflight` holds only the packets that are passing between the two   *)
(*     layers of one site, on their way down or up.                         *)
(*                                                                          *)
(* So the guards of Groups tell a site nothing about other sites. What they *)
(* stand for in Groups is stated at the end of this module, as assumptions  *)
(* that the lower layers have to provide. Unlike in Groups, the GBCASTs of  *)
(* several sites may end one epoch, and an excluded site continues in all   *)
(* layers until it learns of its exclusion.                                 *)
(*                                                                          *)
(* As in the implementation, a step of one layer yields effects for the     *)
(* other, which the site carries out in order before it does anything else. *)
(* They are local to one site, so no behavior is lost by letting the other  *)
(* sites wait as well.                                                      *)
(*                                                                          *)
(* Left out: the packets by which a site finds out that a call of `flush`   *)
(* may return. ReturnFlush states what they have to establish. And the      *)
(* entry of a crash lacks a leave that is announced but not yet handed up,  *)
(* so FailureOrder needs the logs as MCSystemAllCalls completes them.       *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 2.4, 3.1 and 3.2.               *)
(* Python: src/vsync/site/layers.py                                         *)
(****************************************************************************)
EXTENDS SystemSites

CONSTANTS
    GroupList,     \* the groups that may be created, in the order of their addresses
    Admits         \* the credentials with which one may join a group

(* The variables of Groups, except `agreed` and `crashed`. The instances    *)
(* below say which are renamed.                                             *)
VARIABLES
    applied, failedProcesses, siteView, directory, unwelcomed, departed, waiting, informed,
    joinRequests, keptRequests, proposed, inflight, log, history

VARIABLES
    agreedAt,      \* the changes and site views that each site has been handed
    effects,       \* what the site that is taking a step has still to do
    contents,      \* what each multicast of each site carries, by its number
    handed         \* (for the formulas only) the multicasts that each site has delivered

directoryVars == <<applied, failedProcesses, siteView, directory, unwelcomed, departed, waiting, informed,
                   joinRequests, keptRequests, log, history>>
groupVars     == <<directoryVars, proposed, inflight, agreedAt, effects, contents, handed>>

(* The groups layer of site s, and the definitions of Groups that concern   *)
(* no site. No site that runs knows of its exclusion.                       *)
At(s) == INSTANCE Groups WITH
    agreed <- agreedAt[s], excluded <- {},
    failed <- failedProcesses, sites <- siteView, joining <- joinRequests, asked <- keptRequests
Groups == INSTANCE Groups WITH
    agreed <- <<>>, excluded <- {},
    failed <- failedProcesses, sites <- siteView, joining <- joinRequests, asked <- keptRequests

(* These groups exist initially.                                            *)
GroupsInit(standing) ==
    /\ SitesInit
    /\ agreedAt = [s \in Site |->
            IF s \in Range(FirstSites) THEN <<Groups!SiteView(View(1, FirstSites))>> ELSE <<>>]
    /\ At(FirstSites[1])!GroupsInit(standing)
    /\ effects  = <<>>
    /\ contents = [s \in Site |-> <<>>]
    /\ handed   = [s \in Site |-> {}]

(****************************************************************************)
(* Effects and contents                                                     *)
(****************************************************************************)

(* The effects of a step of site s: to multicast the packet in `inflight`;  *)
(* to hand the multicast with this identifier to the groups; to apply the   *)
(* next element of agreedAt[s]; and to withdraw the changes that this       *)
(* element has made pointless.                                              *)
ToMulticast(s, kind, to) == [effect |-> "multicast", site |-> s, kind |-> kind, to |-> to]
ToDeliver(s, id)         == [effect |-> "deliver", site |-> s, id |-> id]
ToApply(s)               == [effect |-> "apply", site |-> s]
ToWithdraw(s)            == [effect |-> "withdraw", site |-> s]

Idle == effects = <<>>

(* The next effect is of this kind, and s has to carry it out.              *)
Due(s, effect) == ~ Idle /\ effects[1].effect = effect /\ effects[1].site = s

(* The epoch that the groups layer of s is in: its site view, and how often *)
(* it has applied changes in that view.                                     *)
EpochOf(s) ==
    <<siteView[s].id, applied[s] - Max({0} \cup {i \in 1..applied[s] : agreedAt[s][i].view # NoView})>>

(* A multicast of s carries at most one packet of Groups, or some changes.  *)
(* Its destinations and its epoch are noted for the formulas.               *)
Content(s, to, packets, changes) ==
    [packets |-> packets, changes |-> changes, to |-> to, epoch |-> EpochOf(s)]

ContentOf(id) == contents[id[1]][id[2]]

(* What the groups layer of s gets when this content is delivered to s. A   *)
(* site has already acted on its own directory or welcome. Sites count      *)
(* their epochs from their own first view, so the packet bears the count of *)
(* s.                                                                       *)
PacketsFor(s, content) ==
    {[m EXCEPT !.awaited = {s}, !.epoch = applied[s]] : m \in {x \in content.packets : s \in x.awaited}}

(* The effects that hand these multicasts to the groups layer of s, in      *)
(* order.                                                                   *)
Deliveries(s, ids) ==
    LET concerns(id) == \E m \in ContentOf(id).packets : s \in m.awaited
        mine == SelectSeq(ids, concerns)
    IN  [i \in DOMAIN mine |-> ToDeliver(s, mine[i])]

(* The changes of these GBCASTs, which end one epoch at s, in the order of  *)
(* their delivery.                                                          *)
ChangesOf(s, ids) ==
    LET upTo[i \in 0..Len(ids)] == IF i = 0 THEN <<>> ELSE upTo[i - 1] \o ContentOf(ids[i]).changes
    IN  upTo[Len(ids)]

(* A site may announce these changes: all that it has proposed, in order.   *)
(* Only failures may be announced later, or never: nobody needs to hear of  *)
(* a process that was in no group.                                          *)
MayAnnounce(s, changes) ==
    LET isCall(c) == c.change # "fail"
    IN  /\ Range(changes) \subseteq Range(proposed[s])
        /\ SelectSeq(changes, isCall) = SelectSeq(proposed[s], isCall)

(* The changes that s has proposed, and that the last element that it       *)
(* applied has made pointless: their process has been added, refused or     *)
(* removed, or their group is gone.                                         *)
Pointless(s) ==
    LET changes == agreedAt[s][applied[s]].changes
    IN  {c \in Range(proposed[s]) :
            /\ c.change \in {"add", "enrol", "refuse"}
            /\ \/ c \in Range(changes)
               \/ directory[s][c.group].members = <<>>
               \/ c.process \in Members(directory[s][c.group]) \cup Groups!Gone(changes, Groups!NoGroup)
               \/ SiteOf[c.process] \notin Members(siteView[s])}

(****************************************************************************)
(* Down: what the processes and the groups layer begin                      *)
(****************************************************************************)

(* This action of Groups, after which these effects remain. The lower       *)
(* layers do not take part.                                                 *)
InGroups(action, rest) ==
    /\ UNCHANGED <<siteVars, agreedAt, contents, handed>>
    /\ action
    /\ effects' = rest

(* An action of Groups that multicasts a packet. It fixes the destinations, *)
(* so s takes it only if its multicast layer can begin at once. Otherwise   *)
(* the packet would go out in a later epoch, to the members of an earlier   *)
(* one.                                                                     *)
Sending(s, kind, to, action) ==
    /\ Idle
    /\ s \notin crashed /\ applied[s] > 0
    /\ \E S \in {to} : CanBegin(s, kind, S) /\ InGroups(action, <<ToMulticast(s, kind, S)>>)

(* An action of Groups that proposes a change.                              *)
Proposing(s, action) == Idle /\ ~ Casts!Frozen(s) /\ InGroups(action, <<>>)

(* The calls of a process p at site s. These are the interface of the       *)
(* application; Groups describes each.                                      *)
Create(s, p, g)    == Proposing(s, At(s)!Create(s, p, g))
Enrol(s, p, q, g)  == Proposing(s, At(s)!Enrol(s, p, q, g))
Leave(s, p, g)     == Proposing(s, At(s)!Leave(s, p, g))
Configure(s, p, g) == Proposing(s, At(s)!Configure(s, p, g))

AskToJoin(s, p, g, credentials) ==
    Sending(s, "cbcast", Groups!SitesOf(s, g), At(s)!AskToJoin(s, p, g, credentials))
AskToKill(s, p, g, credentials) ==
    Sending(s, "abcast", Groups!SitesOf(s, g), At(s)!AskToKill(s, p, g, credentials))

(* s sends a multicast for its processes. That is one message or a batch,   *)
(* by any primitive, to these groups and processes.                         *)
Send(s, ids, to, kind) == Sending(s, kind, Groups!Resolved(s, to), At(s)!Multicast(s, ids, to))

(* The first n multicasts of p have been delivered at every site that they  *)
(* were for, unless it has stopped or left the view of s.                   *)
Delivered(s, p, n) ==
    \A k \in DOMAIN contents[s] : \A m \in contents[s][k].packets :
        (\E id \in Range(m.ids) : id[1] = p /\ id[2] <= n) =>
            \A t \in (m.awaited \cap Members(siteView[s])) \ crashed : <<s, k>> \in handed[t]

(* A call of `flush` returns. If p has meanwhile joined a group and waits   *)
(* to be welcomed, its site is done with the call, but p learns that only   *)
(* behind its other events; its log does not show that return.              *)
ReturnFlush(s, p, n) ==
    /\ Idle
    /\ Delivered(s, p, n)
    /\ IF waiting[p] = <<>> THEN InGroups(At(s)!ReturnFlush(s, p, n), <<>>)
       ELSE Groups!Flushed(p, n) /\ Groups!NobodyMissed(p, n) /\ UNCHANGED <<siteVars, groupVars>>

(* s decides on the request of p to join g. This and the next three actions *)
(* are what the groups layer begins by itself.                              *)
Verify(s, p, g) == Proposing(s, At(s)!Verify(s, p, g))

(* s passes the request of p to join g on to further sites.                 *)
AskAgain(s, p, g) ==
    \E j \in joinRequests[s] :
        /\ j.request.process = p /\ j.request.group = g
        /\ Sending(s, "cbcast", Groups!SitesOf(s, g) \ j.sites, At(s)!AskAgain(s, p, g))

(* s sends the directory.                                                   *)
TellDirectory(s) == Sending(s, "cbcast", Members(siteView[s]), At(s)!TellDirectory(s))

(* s welcomes the newcomers of its groups.                                  *)
Welcome(s, new)  == Sending(s, "cbcast", Members(siteView[s]), At(s)!Welcome(s, new))

(* What s gets at once of a multicast of its own: a CBCAST, if it is a      *)
(* destination.                                                             *)
AtOnce(s, kind, to) == kind = "cbcast" /\ s \in to

(* The multicast layer of s begins a multicast with this content.           *)
Begin(s, kind, content) ==
    \E id \in {<<s, NextNumber(s)>>}, atOnce \in {AtOnce(s, kind, content.to)} :
        /\ Multicast(s, kind, content.to)
        /\ contents' = [contents EXCEPT ![s] = Append(@, content)]
        /\ handed'   = IF atOnce THEN [handed EXCEPT ![s] = @ \cup {id}] ELSE handed
        /\ inflight' = IF atOnce THEN PacketsFor(s, content) ELSE {}
        /\ effects'  = IF inflight' = {} THEN <<>> ELSE <<ToDeliver(s, id)>>
        /\ UNCHANGED <<directoryVars, agreedAt>>

(* s multicasts the packet that its groups layer has just made.             *)
Transmit(s) ==
    /\ Due(s, "multicast")
    /\ Begin(s, effects[1].kind, Content(s, effects[1].to, inflight, <<>>))
    /\ UNCHANGED proposed

(* s announces the changes that it has proposed, in one GBCAST.             *)
Announce(s, changes) ==
    /\ Idle
    /\ MayAnnounce(s, changes)
    /\ Begin(s, "gbcast", Content(s, Members(siteView[s]), {}, changes))
    /\ proposed' = [proposed EXCEPT ![s] = Without(@, Range(changes))]

(* s multicasts something that means nothing to Groups: that it leaves a    *)
(* welcome to other sites.                                                  *)
Hint(s, to) == Idle /\ Begin(s, "cbcast", Content(s, to, {}, <<>>)) /\ UNCHANGED proposed

(****************************************************************************)
(* Up: what the multicast layer delivers and installs                       *)
(****************************************************************************)

(* The multicast layer of s hands up the multicasts `ids`. Then the         *)
(* elements follow: none, or one.                                           *)
HandUp(s, ids, elements) ==
    /\ handed' = [handed EXCEPT ![s] = @ \cup Range(ids)]
    /\ agreedAt'   = [agreedAt EXCEPT ![s] = @ \o elements]
    /\ inflight' = UNION {PacketsFor(s, ContentOf(id)) : id \in Range(ids)}
    /\ effects'  = Deliveries(s, ids) \o (IF elements = <<>> THEN <<>> ELSE <<ToApply(s)>>)
    /\ UNCHANGED <<directoryVars, proposed, contents>>

(* s delivers a CBCAST or an ABCAST.                                        *)
DeliverUp(s, m) == Idle /\ Deliver(s, m) /\ HandUp(s, <<m.id>>, <<>>)

(* s ends an epoch of its multicast layer. The GBCASTs of processes are     *)
(* delivered, and then all changes are applied together.                    *)
EndUp(s) ==
    /\ Idle
    /\ End(s)
    /\ \E turn \in {Casts!InTurn(s)} : \E ids \in {[i \in DOMAIN turn |-> turn[i].id]} :
        \E changes \in {ChangesOf(s, ids)} :
            HandUp(s, ids, IF changes = <<>> THEN <<>> ELSE <<Groups!Changes(changes)>>)

(* s installs a site view, after the flush.                                 *)
InstallUp(s) == Idle /\ Install(s) /\ HandUp(s, <<>>, <<Groups!SiteView(agreedViews[current'[s]])>>)

(* The packet that is next for the groups layer of s, if there is one.      *)
Arrived(s) == IF Due(s, "deliver") THEN PacketsFor(s, ContentOf(effects[1].id)) ELSE {}

(* The groups layer of s takes it.                                          *)
Receive(s) ==
    \E m \in Arrived(s) :
        InGroups(\/ At(s)!Deliver(s, m)        \/ At(s)!Kill(s, m)
                 \/ At(s)!ReceiveRequest(s, m) \/ At(s)!ReceiveWelcome(s, m)
                 \/ At(s)!Inform(s, m.known), Tail(effects))

(* The groups layer of s applies the next changes or site view that the     *)
(* sites have agreed on.                                                    *)
Apply(s) ==
    /\ Due(s, "apply")
    /\ UNCHANGED <<siteVars, agreedAt, contents, handed>>
    /\ \E next \in {agreedAt[s][applied[s] + 1]} :
        At(s)!ApplyChanges(s, next.changes) \/ At(s)!ApplySites(s, next.view)
    /\ effects' = IF Pointless(s)' = {} THEN <<>> ELSE <<ToWithdraw(s)>>

(* s drops the changes that have become pointless.                          *)
Withdraw(s) ==
    /\ Due(s, "withdraw")
    /\ proposed' = [proposed EXCEPT ![s] = Without(@, Pointless(s))]
    /\ effects' = <<>>
    /\ UNCHANGED <<siteVars, directoryVars, inflight, agreedAt, contents, handed>>

(* s carries out the next effect.                                           *)
Dispatch(s) == Transmit(s) \/ Receive(s) \/ Apply(s) \/ Withdraw(s)

(****************************************************************************)
(* Failures                                                                 *)
(****************************************************************************)

(* Process p fails. If its site is in no view yet, nobody has to be told.   *)
ProcessFails(s, p) ==
    /\ Idle
    /\ \/ InGroups(At(s)!ProcessFails(s, p), <<>>)
       \/ /\ applied[s] = 0 /\ s \notin crashed /\ p \in Groups!Local(s) \ failedProcesses
          /\ failedProcesses' = failedProcesses \cup {p}
          /\ UNCHANGED <<applied, siteView, directory, unwelcomed, departed, waiting, informed>>
          /\ UNCHANGED <<joinRequests, keptRequests, log, history>>
          /\ UNCHANGED <<siteVars, proposed, inflight, agreedAt, effects, contents, handed>>

(* The killed process p stops. That may be amid the effects of the step     *)
(* that has released its last events.                                       *)
StopKilled(s, p) == (~ Idle => effects[1].site = s) /\ InGroups(At(s)!Stop(s, p), effects)

(* This action stops the lower layers of s, and its processes stop with     *)
(* them.                                                                    *)
Stopping(s, action) ==
    /\ Idle
    /\ action
    /\ UNCHANGED <<agreedAt, effects, contents, handed>>
    /\ IF applied[s] > 0 THEN At(s)!Crash(s) ELSE UNCHANGED <<directoryVars, proposed, inflight>>

(****************************************************************************)
(* All steps                                                                *)
(****************************************************************************)

(* A step of the lower layers that the groups do not see.                   *)
Below(action) == action /\ UNCHANGED groupVars

(* What s does for the groups when it has no effect to carry out.           *)
React(s) ==
    \/ \E m \in received[s] : DeliverUp(s, m)
    \/ EndUp(s) \/ InstallUp(s) \/ TellDirectory(s)
    \/ \E r \in keptRequests[s] : Verify(s, r.process, r.group)
    \/ \E j \in joinRequests[s] : AskAgain(s, j.request.process, j.request.group)
    \/ unwelcomed[s] # {} /\ \E new \in SUBSET Groups!MayWelcome(s) : Welcome(s, new)

(* The batches of further multicasts of the processes of s: each bears the  *)
(* next number of its sender.                                               *)
Batches(s) ==
    LET made(p) == Cardinality(Groups!Places(p, "multicast"))
    IN  {[i \in DOMAIN P |-> <<P[i], made(P[i]) + Cardinality({j \in 1..i : P[j] = P[i]})>>] :
            P \in Seq(Groups!Local(s))}

(* Any call of process p at site s.                                         *)
Call(s, p) ==
    \/ \E g \in Groups!Group :
        \/ Create(s, p, g) \/ Leave(s, p, g) \/ Configure(s, p, g)
        \/ \E q \in Process : Enrol(s, p, q, g)
        \/ \E credentials \in STRING :
            AskToJoin(s, p, g, credentials) \/ AskToKill(s, p, g, credentials)
    \/ \E ids \in Batches(s), to \in SUBSET (Process \cup Groups!Group) :
        \E kind \in Primitives : Send(s, ids, to, kind)
    \/ \E n \in Nat : ReturnFlush(s, p, n)

GroupsNext ==
    \E s \in Site :
        \/ Dispatch(s) \/ React(s) \/ Below(SiteStep(s))
        \/ \E changes \in Seq(Range(proposed[s])) : Announce(s, changes)
        \/ \E to \in SUBSET Site : Hint(s, to)
        \/ \E p \in Groups!Local(s) : Call(s, p) \/ ProcessFails(s, p) \/ StopKilled(s, p)
        \/ Stopping(s, Crash(s) \/ \E q \in Site : Cease(s, q))

(****************************************************************************)
(* Assumptions: what Groups needs from the layers below                     *)
(****************************************************************************)

(* Groups assumes one sequence `agreed`: from a site view that they share,  *)
(* two sites are told the same, for as long as both are told anything. That *)
(* includes sites that crash or are excluded later.                         *)
AgreedInv ==
    \A s, t \in Site : s # t =>
        \A x \in {agreedAt[s]}, y \in {agreedAt[t]} :
            \A i \in {k \in DOMAIN x : x[k].view # NoView} : \A j \in DOMAIN y :
                x[i].view.id = y[j].view.id =>
                    \A d \in 0..(Len(x) - i) : j + d \in DOMAIN y => x[i + d] = y[j + d]

(* Groups assumes that a multicast is delivered in the epoch in which it    *)
(* began (Groups!Present), so that both sites resolve its addresses alike.  *)
SameEpochInv ==
    \A e \in Range(effects) : e.effect = "deliver" => ContentOf(e.id).epoch = EpochOf(e.site)

(* Groups assumes that a site has delivered all multicasts of an epoch      *)
(* before it leaves it (Groups!Complete), except that one whose sender does *)
(* not leave the epoch may be lost for all who do (Groups!Lose).            *)
CompleteInv ==
    \A now \in {[s \in Site |-> EpochOf(s)]} : \A x \in lists : \A content \in {ContentOf(x.id)} :
        \A beyond \in {{s \in Site : Casts!Precedes(content.epoch, now[s])}} :
            (x.id[1] \in beyond \/ \E s \in x.to \cap beyond : x.id \in handed[s])
                => \A s \in x.to \cap beyond : x.id \in handed[s]

(* Groups assumes that a joining site gets the directory before a welcome   *)
(* of the same epoch (Groups!ReceiveWelcome). Causal order provides that.   *)
DirectoryFirstInv ==
    \A s \in Site : \A m \in Arrived(s) : m.kind = "welcome" => Groups!Knows(s)

(* Each layer accepts what the other hands it: no guard of either blocks an *)
(* effect. So the guards add nothing to what a site decides by itself.      *)
AcceptedInv == ~ Idle => \E s \in {effects[1].site} : ENABLED Dispatch(s)

(* A site ignores packets and changes that their sender may not send. No    *)
(* correct site sends any.                                                  *)
GenuineInv ==
    \A s \in Site \ crashed :
        /\ \A m \in Arrived(s) : Groups!Genuine(s, m)
        /\ \A c \in Range(proposed[s]) \ Pointless(s) : Groups!GenuineChange(s, c)

(* Sites in the same epoch that know the directory have the same.           *)
DirectoriesAgreeInv ==
    \A now \in {[s \in Site |-> EpochOf(s)]} : \A s, t \in Site \ crashed :
        Groups!Knows(s) /\ Groups!Knows(t) /\ now[s] = now[t] => directory[s] = directory[t]
=============================================================================
