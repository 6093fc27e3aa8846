----------------------------- MODULE SystemSites -----------------------------
(****************************************************************************)
(* The lower half of the system: agreement on site views (SiteViews), and   *)
(* the multicasts among the sites of those views (Gbcast, with Abcast,      *)
(* CbcastLists and Flush, which it extends), in one behavior.               *)
(*                                                                          *)
(* Each of the two is specified against an environment. Here each is the    *)
(* environment of the other, and a site knows only what its own layers tell *)
(* it:                                                                      *)
(*                                                                          *)
(*   up    the multicast layer is told of a view when the agreement layer   *)
(*         of the same site has installed it (Forward);                     *)
(*   down  the agreement layer forgets old views when the multicast layer   *)
(*         of the same site has installed a later one (Forget);             *)
(*   both  a site that crashes, or learns that it is excluded, stops in     *)
(*         both layers at once (Crash, Cease).                              *)
(*                                                                          *)
(* The modules are instantiated unchanged. Where one of them reads what no  *)
(* site can see, an assumption at the end of this module says that the      *)
(* other provides it.                                                       *)
(*                                                                          *)
(* The two layers have a network each. Real sites send the packets of both  *)
(* over one link, which keeps more order than is assumed here.              *)
(*                                                                          *)
(* Some variables are renamed: two modules use the name, or one uses it for *)
(* a definition, which TLC would take for the variable.                     *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 2.1 and 2.4.                    *)
(* Refines: Service, whose processes are the sites.                         *)
(* Python: src/vsync/site/layers.py                                         *)
(****************************************************************************)
EXTENDS VSTypes

CONSTANTS
    Site,          \* all sites; one that recovers is a new site
    FirstSites,    \* the sites of view 1, oldest first
    Process,       \* all processes
    SiteOf         \* the site of each process

VARIABLES
    crashed,       \* the sites that have stopped, in all layers
    lists          \* the multicasts among sites so far, with their destinations

(* The variables of SiteViews. It calls the first three `known`, `net` and  *)
(* `history`.                                                               *)
VARIABLES knownViews, viewNet, viewHistory, wanted, promised, accepted, found, replies, decided

(* The variables of Flush, CbcastLists, Abcast and Gbcast, a line for each. *)
(* Flush calls the first of its own `views`, and the last `history`.        *)
VARIABLES
    agreedViews, known, current, received, flushes, readies, net, siteHistory,
    time, context, heard, lent, epoch, closing,
    clock, proposals, noted, released,
    closes, settles, awaited

agreementVars == <<knownViews, viewNet, viewHistory, wanted, promised, accepted, found, replies,
                   decided>>
flushVars     == <<known, current, received, flushes, readies, net, siteHistory>>
cbcastVars    == <<time, context, heard, lent, epoch, closing>>
abcastVars    == <<clock, proposals, noted, released>>
gbcastVars    == <<closes, settles, awaited>>
orderVars     == <<cbcastVars, abcastVars, gbcastVars>>
siteVars      == <<crashed, lists, agreementVars, agreedViews, flushVars, orderVars>>

(* The agreement layer: SiteViews, with the definitions for a list of nodes *)
(* that changes.                                                            *)
Views == INSTANCE SiteViewsNodes WITH
    Process <- Site, Founders <- FirstSites, Guarantee <- "fifo",
    known <- knownViews, net <- viewNet, history <- viewHistory

(* The multicast layer. Its members are the sites.                          *)
Casts == INSTANCE Gbcast WITH
    Process <- Site, Founders <- FirstSites, Guarantee <- "fifo",
    views <- agreedViews, history <- siteHistory

SitesInit ==
    /\ Views!SiteViewsInit
    /\ Casts!GbcastInit
    /\ lists = {}

(****************************************************************************)
(* What the layers tell each other                                          *)
(****************************************************************************)

(* The views that the agreement layer of s offers to its multicast layer:   *)
(* those that it has installed.                                             *)
Offered(s) == knownViews[s]

(* The views that the agreement layer of s may forget: those before the     *)
(* predecessor of the view that its multicast layer has installed. The      *)
(* predecessor is kept for the sites that join.                             *)
Obsolete(s) ==
    {i \in DOMAIN knownViews[s] : i < current[s] - 1 /\ ~ Views!IsForgotten(knownViews[s][i])}

(* The number of the next multicast of s.                                   *)
NextNumber(s) == Cardinality({x \in lists : x.id[1] = s}) + 1

(* The multicast layer of s can begin a multicast of this kind to these     *)
(* sites at once.                                                           *)
CanBegin(s, kind, to) ==
    /\ ~ Casts!Frozen(s)
    /\ kind # "gbcast" => Casts!MayBegin(s, to)
    /\ kind = "cbcast" /\ s \in to => Casts!Settled(s)

(****************************************************************************)
(* Actions of the agreement layer                                           *)
(****************************************************************************)

(* s takes this action of SiteViews. Flush keeps the agreed views in one    *)
(* sequence, which grows when the first site offers a view. ViewsAgreeInv   *)
(* says that every other site then offers the same.                         *)
InViews(s, action) ==
    /\ action
    /\ crashed' = crashed
    /\ \E offered \in {Offered(s)'} :
        agreedViews' = IF Len(offered) > Len(agreedViews)
                 THEN Append(agreedViews, Views!Shown(offered[Len(agreedViews) + 1]))
                 ELSE agreedViews
    /\ UNCHANGED <<lists, flushVars, orderVars>>

(* s coordinates, or handles a packet about views that does not exclude it. *)
Agree(s) == InViews(s, Views!React(s))

(* s forgets a view. It decides that from its own state; the guard of       *)
(* SiteViews!Forget, which reads other sites, is implied (NobodyLacksInv).  *)
Forget(s) == Obsolete(s) # {} /\ InViews(s, Views!Forget(s))

(* s shows its views to a site outside them, or asks a witness for its      *)
(* vote; or s is a witness, and answers.                                    *)
Contact(s, q) ==
    InViews(s, Views!Dismiss(s, q) \/ Views!Summon(s, q) \/ Views!Testify(s, q))

(****************************************************************************)
(* Actions of the multicast layer                                           *)
(****************************************************************************)

(* This action of the multicast layer, which begins no multicast.           *)
InCasts(action) == action /\ UNCHANGED <<lists, agreementVars>>

(* The multicast layer of s is told of the next view that its own site      *)
(* offers, and begins the flush.                                            *)
Forward(s) ==
    /\ \E k \in Casts!ToldNext(s) : k <= Len(Offered(s))
    /\ InCasts(Casts!Forward(s) /\ UNCHANGED orderVars)

(* s begins a multicast of this kind to these sites. It delivers a CBCAST   *)
(* to itself in the same step.                                              *)
Multicast(s, kind, to) ==
    \E n \in {NextNumber(s)} :
        /\ \/ kind = "cbcast" /\ Casts!MulticastAtOnce(s, n, to) /\ UNCHANGED gbcastVars
           \/ kind \in Casts!Abcasts /\ Casts!MulticastInOrder(s, n, to, kind) /\ UNCHANGED gbcastVars
           \/ kind = "gbcast" /\ Casts!MulticastAlone(s, n, to)
        /\ lists' = lists \cup {[id |-> <<s, n>>, to |-> to]}
        /\ UNCHANGED agreementVars

(* s delivers m, a CBCAST or an ABCAST.                                     *)
Deliver(s, m) ==
    InCasts(\/ Casts!DeliverAtOnce(s, m) /\ UNCHANGED gbcastVars
            \/ Casts!DeliverInOrder(s, m) /\ UNCHANGED gbcastVars
            \/ Casts!DeliverRest(s, m))

(* s ends its epoch, and delivers the GBCASTs whose turn it is.             *)
End(s) == InCasts(Casts!End(s))

(* s has completed the flush, and installs the view Casts!NextView(s).      *)
Install(s) == InCasts(Casts!InstallNext(s))

(* s takes a step that the layers above do not see: of the flush, ...       *)
FlushStep(s) ==
    /\ \/ \E k \in DOMAIN agreedViews : Casts!Confirm(s, k)
       \/ \E q \in Site :
            \/ Casts!Receive(s, q)      \/ Casts!ReceiveFlush(s, q)
            \/ Casts!ReceiveReady(s, q) \/ Casts!Discard(s, q)
    /\ UNCHANGED orderVars

(* ... of finding out what is stable, ...                                   *)
StabilityStep(s) ==
    /\ \/ Casts!ForgetNumbers(s)
       \/ /\ \E q \in Site : Casts!ReceiveAcknowledgement(s, q) \/ Casts!ReceiveStability(s, q)
          /\ UNCHANGED abcastVars
    /\ UNCHANGED gbcastVars

(* ... of numbering an ABCAST, ...                                          *)
NumberingStep(s) ==
    /\ \/ \E m \in received[s] :
            \/ Casts!Propose(s, m) \/ Casts!Order(s, m)
            \/ Casts!Note(s, m)    \/ Casts!Release(s, m)
       \/ \E q \in Site :
            \/ Casts!ReceiveProposal(s, q) \/ Casts!ReceiveOrder(s, q)
            \/ Casts!ReceiveNoted(s, q)    \/ Casts!ReceiveRelease(s, q)
    /\ UNCHANGED gbcastVars

(* ... or of closing an epoch.                                              *)
ClosingStep(s) ==
    \/ Casts!Close(s) \/ Casts!Settle(s)
    \/ current[s] > 0 /\ Casts!Large(s) /\ \E Q \in Casts!Audiences(s) : Casts!HandOver(s, Q)
    \/ \E q \in Site :
        \/ Casts!ReceiveClose(s, q)    \/ Casts!ReceiveSettle(s, q)
        \/ Casts!ReceiveHandover(s, q) \/ Casts!ReceiveTaken(s, q)
        \/ Casts!ReceiveAllSettled(s, q)

Exchange(s) == InCasts(FlushStep(s) \/ StabilityStep(s) \/ NumberingStep(s) \/ ClosingStep(s))

(* s tells others what it has delivered. A timer decides when.              *)
Acknowledge(s) == InCasts(Casts!Acknowledgements(s) /\ UNCHANGED <<abcastVars, gbcastVars>>)

(****************************************************************************)
(* Stopping, and the environment                                            *)
(****************************************************************************)

(* This action of SiteViews stops s, and the multicast layer stops with it. *)
Stop(s, action) == action /\ Casts!Crash(s) /\ UNCHANGED <<lists, orderVars>>

(* s learns from q that it is excluded. Until then it may continue in its   *)
(* old view, in all layers.                                                 *)
Cease(s, q) == Stop(s, Views!Cease(s, q))

(* s crashes, at any point.                                                 *)
Crash(s) == Stop(s, Views!Crash(s))

(* The last packet of a crashed site is lost, in either layer.              *)
Lose(s, q) == InViews(s, Views!Lose(s, q)) \/ InCasts(Casts!Lose(s, q) /\ UNCHANGED orderVars)

(* A witness has no links, so its i-th packet to q may arrive before the    *)
(* earlier ones.                                                            *)
Overtake(s, q, i) ==
    /\ s \in Views!Witnesses
    /\ viewNet' = [viewNet EXCEPT ![s][q] = <<@[i]>> \o Views!Removed(@, i)]
    /\ UNCHANGED <<knownViews, viewHistory, wanted, promised, accepted, found, replies, decided>>
    /\ UNCHANGED <<crashed, lists, agreedViews, flushVars, orderVars>>

(* The failure detector of s suspects the sites Q, rightly or wrongly.      *)
Suspect(s, Q)  == InViews(s, Views!Suspect(s, Q))

(* The failure detector of s trusts the sites Q again.                      *)
Trust(s, Q)    == InViews(s, Views!Trust(s, Q))

(* t asks s to let it join.                                                 *)
AskToAdd(s, t) == InViews(s, Views!Ask(s, Views!Join(t)))

(* An operator, or a learner that has its states, asks s for the next list  *)
(* of nodes. The layers above see a view with the same sites, and flush. A  *)
(* node that is removed then stops its site, which is a Crash.              *)
AskToRelist(s, list) == InViews(s, Views!Ask(s, Views!Relist(list)))

NodeLists ==
    LET nodes == {Views!NodeOf(s) : s \in Site}
    IN  [version : 1..Cardinality(decided), nodes : SUBSET nodes, voters : SUBSET nodes]

(* s continues without the sites that an operator has evicted. There are    *)
(* none unless a model says so, because the assumptions below do not        *)
(* survive that.                                                            *)
ForceQuorum(s) == InViews(s, Views!Overrule(s))

(* All steps of s that neither stop it nor concern the layers above.        *)
SiteStep(s) ==
    \/ Agree(s) \/ Forget(s) \/ Forward(s) \/ Exchange(s) \/ Acknowledge(s) \/ ForceQuorum(s)
    \/ \E Q \in SUBSET Site : Suspect(s, Q) \/ Trust(s, Q)
    \/ \E list \in NodeLists : AskToRelist(s, list)
    \/ \E q \in Site :
        \/ AskToAdd(s, q) \/ Contact(s, q) \/ Lose(s, q)
        \/ \E i \in DOMAIN viewNet[s][q] : Overtake(s, q, i)

(****************************************************************************)
(* Assumptions: what each layer needs from the other                        *)
(****************************************************************************)

(* Flush assumes one sequence of views, of which every site is told a       *)
(* prefix. SiteViews provides it by AgreementInv and InstalledInv.          *)
ViewsAgreeInv ==
    \A s \in Site \ crashed : \A k \in DOMAIN Offered(s) :
        \/ Views!IsForgotten(Offered(s)[k])
        \/ k \in DOMAIN agreedViews /\ agreedViews[k] = Views!Shown(Offered(s)[k])

(* Flush assumes that some site continues from each view into the next,     *)
(* that those that do keep their order, and that an excluded site never     *)
(* comes back. That has to hold even when witnesses have cast most of the   *)
(* votes.                                                                   *)
ViewsSucceedInv ==
    \A k \in DOMAIN agreedViews : k > 1 =>
        /\ Casts!Continuing(k) # {}
        /\ AgeOrdered(agreedViews[k - 1], agreedViews[k])
        /\ \A j \in 1..(k - 1) :
            Members(agreedViews[j]) \cap Members(agreedViews[k]) \subseteq Casts!Continuing(k)

(* The multicast layer must have been told of a view before the agreement   *)
(* layer forgets it.                                                        *)
ToldBeforeForgottenInv ==
    \A s \in Site \ crashed : \A k \in Casts!ToldNext(s) :
        k <= Len(Offered(s)) => ~ Views!IsForgotten(Offered(s)[k])

(* SiteViews assumes that a site forgets a view only when no remaining site *)
(* lacks it. Flush provides that, because a view is installed only when all *)
(* sites that continue have been told of it.                                *)
NobodyLacksInv == \A s \in Site \ crashed : \A i \in Obsolete(s) : Views!NobodyLacks(s, i)

(* SiteViews assumes that a witness stands for its site: the site has done  *)
(* nothing, in any layer, that depends on a view that it had not stored.    *)
StoredFirstInv == \A s \in Views!Witnesses : known[s] <= Len(knownViews[s])

(****************************************************************************)
(* The service among sites                                                  *)
(****************************************************************************)
SiteService == INSTANCE ServiceMapping WITH
    Process <- Site, Founders <- FirstSites, views <- agreedViews, history <- siteHistory

SiteServiceProp == SiteService!Refines

Primitives == {"cbcast", "abcast", "uniform", "gbcast"}
=============================================================================
