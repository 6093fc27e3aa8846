---------------------------- MODULE MCSystem_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs in the connections between the layers of System. Each       *)
(* replaces a definition that no single module has, so the models of those  *)
(* modules cannot find it.                                                  *)
(****************************************************************************)
EXTENDS MCSystem

(* MCSystem_OffersAccepted: the flush begins as soon as a site has accepted *)
(* a proposal, before that is committed. Two sites flush towards different  *)
(* views of one number.                                                     *)
(*                                                                          *)
(* MCSystem_OffersUnstored: the same, with persistent votes. A site has     *)
(* acted on a view that its witness does not know.                          *)
OffersAccepted(s) ==
    IF accepted[s] = Views!NoProposal \/ knownViews[s] = <<>> THEN knownViews[s]
    ELSE Append(knownViews[s], accepted[s].view)

(* MCSystem_ForgetsPredecessor: a site forgets all views before the one     *)
(* that its multicast layer has installed. A site that joins in that view   *)
(* may still need the one before.                                           *)
ForgetsPredecessor(s) ==
    {i \in DOMAIN knownViews[s] : i < current[s] /\ ~ Views!IsForgotten(knownViews[s][i])}

(* MCSystem_OwnChangesFirst: a site applies its own changes before those of *)
(* the other GBCASTs that end the epoch.                                    *)
OwnChangesFirst(s, ids) ==
    LET isOwn(id) == id[1] = s
        list == SelectSeq(ids, isOwn) \o Without(ids, Range(SelectSeq(ids, isOwn)))
        upTo[i \in 0..Len(list)] == IF i = 0 THEN <<>> ELSE upTo[i - 1] \o ContentOf(list[i]).changes
    IN  upTo[Len(list)]

(* MCSystem_BeginsWhileClosing: the groups layer fixes the destinations of  *)
(* a multicast while the multicast layer is closing the epoch.              *)
BeginsWhileClosing(s, kind, to) == ~ Casts!Blocked(s)

(* MCSystem_SkipsOwnDelivery: a CBCAST that the multicast layer delivers as *)
(* it begins is not handed to the groups.                                   *)
SkipsOwnDelivery(s, kind, to) == FALSE

(* MCSystem_DropsDuringFlush: what the multicast layer delivers during a    *)
(* flush is not handed to the groups. The sites are virtually synchronous,  *)
(* and their processes are not.                                             *)
DropsDuringFlush(s, m) ==
    Idle /\ Deliver(s, m) /\ HandUp(s, IF Casts!Blocked(s) THEN <<>> ELSE <<m.id>>, <<>>)

(* MCSystem_SnapshotsAfterFailure: the site of a failed process, which      *)
(* misses updates, takes a snapshot for a joiner as long as the group has   *)
(* not removed it.                                                          *)
SnapshotsAfterFailure(p, view) == view

(* MCSystem_OffersJoinersFirst: the multicast layer is told of a view with  *)
(* the new sites first, so their ranks differ from their ages.              *)
OffersJoinersFirst(s) ==
    [k \in DOMAIN knownViews[s] |->
        IF k = 1 THEN knownViews[s][k]
        ELSE LET old == Views!Sites(knownViews[s][k - 1])
             IN  [knownViews[s][k] EXCEPT !.sites = Without(@, old) \o Without(@, Range(@) \ old)]]

(* MCSystem_ForgetsByAgreement: a site forgets views when its agreement     *)
(* layer has installed a later one, and not its multicast layer.            *)
ForgetsByAgreement(s) ==
    {i \in DOMAIN knownViews[s] : i < Len(knownViews[s]) /\ ~ Views!IsForgotten(knownViews[s][i])}

(* MCSystem_SkipsOwnChanges: a site is not handed the changes that it has   *)
(* announced itself, so its groups stay in the old epoch.                   *)
SkipsOwnChanges(s, ids) ==
    LET upTo[i \in 0..Len(ids)] ==
            IF i = 0 THEN <<>> ELSE upTo[i - 1] \o (IF ids[i][1] = s THEN <<>> ELSE ContentOf(ids[i]).changes)
    IN  upTo[Len(ids)]

(* MCSystem_DirectoryToOldSites: the directory is multicast only to the     *)
(* sites that had it already.                                               *)
DirectoryToOldSites(s) == Sending(s, "cbcast", informed[s] \cap Members(siteView[s]), At(s)!TellDirectory(s))

(* MCSystem_TakesItselfForSender: a planted bug. The site s should hand a   *)
(* packet to the groups layer under the name of the sending site. Here s    *)
(* names itself as the sender.                                              *)
TakesItselfForSender(s, content) ==
    {[m EXCEPT !.awaited = {s}, !.epoch = applied[s], !.from = s] :
        m \in {x \in content.packets : s \in x.awaited}}

(* MCSystem_UpdatesAllGroups: a planted bug. The state of group x should be *)
(* updated only by a message that is addressed to x. Here a delivered       *)
(* message updates the states of all groups of the receiving process.       *)
UpdatesAllGroups(x, entry) == entry.entry.event = "deliver" /\ entry.views[x] # NoView
=============================================================================
