----------------------------- MODULE ViewChecks ------------------------------
(****************************************************************************)
(* A view check lets a site find out, without clocks, that it has not been  *)
(* excluded. A linearizable read needs that (see Reads).                    *)
(*                                                                          *)
(* The site asks the other sites whether they are still in its view. A site *)
(* confirms this only if it has accepted no proposal for a next view. A     *)
(* next view must be accepted by a majority. So confirmations from a        *)
(* majority show that no next view existed when the check began.            *)
(*                                                                          *)
(* In this module, views only shrink.                                       *)
(*                                                                          *)
(* Source: Ongaro, Consensus: Bridging Theory and Practice, 2014, section   *)
(* 6.4.                                                                     *)
(* Needs: SiteViews.                                                        *)
(* Python: src/vsync/node/site/view_checks.py                               *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANT Site

VARIABLES
    latest,        \* the latest view that is committed; no site knows this
    view,          \* the view of each site
    accepted,      \* the sites that have accepted a proposal in their views
    check          \* the current or last check of each site; it is `outdated` if a later
                   \* view was agreed before it began

views == <<latest, view, accepted>>
vars  == <<views, check>>

(* A check of the view `sites`, which the sites `confirmed` have confirmed  *)
(* so far. `outdated` records whether a later view was already committed    *)
(* when the check began. No site can see that field.                        *)
Check(sites, confirmed) == [view |-> sites, confirmed |-> confirmed, outdated |-> sites # latest]

Majority(Q, S) == 2 * Cardinality(Q \cap S) > Cardinality(S)

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

MayConfirm(s, sites) == view[s] = sites /\ s \notin accepted
IsConfirmed(m)       == Majority(check[m].confirmed, check[m].view)

(* The confirmations of earlier checks that count for a new check of site   *)
(* m. There are none, because each check has a number, which the answers    *)
(* repeat.                                                                  *)
EarlierAnswers(m) == {}

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)

(* At first, the view has the sites `latest`.                               *)
ViewChecksInit ==
    /\ latest = Site /\ view = [s \in Site |-> Site] /\ accepted = {}
    /\ check = [s \in Site |-> Check(Site, {})]

(* Site m begins a check.                                                   *)
Begin(m) == check' = [check EXCEPT ![m] = Check(view[m], EarlierAnswers(m))] /\ UNCHANGED views

(* Site s confirms the view that site m checks.                             *)
Confirm(s, m) ==
    /\ MayConfirm(s, check[m].view)
    /\ check' = [check EXCEPT ![m].confirmed = @ \cup {s}]
    /\ UNCHANGED views

(* Site s accepts the proposal of a next view.                              *)
Accept(s) == accepted' = accepted \cup {s} /\ UNCHANGED <<latest, view, check>>

(* Site m is excluded from the view.                                        *)
Exclude(m) ==
    /\ Majority({s \in accepted \ {m} : view[s] = latest}, latest)
    /\ latest' = latest \ {m}
    /\ UNCHANGED <<view, accepted, check>>

(* Site s installs the latest view.                                         *)
Install(s) ==
    /\ view[s] # latest
    /\ view' = [view EXCEPT ![s] = latest] /\ accepted' = accepted \ {s}
    /\ UNCHANGED <<latest, check>>

(****************************************************************************)
(* The guarantee and the specification                                      *)
(****************************************************************************)

(* Current View. A check passes only if its view was the latest when it     *)
(* began.                                                                   *)
CurrentViewInv == \A m \in Site : IsConfirmed(m) => ~ check[m].outdated

Checking(m) == Begin(m) \/ \E s \in Site : Confirm(s, m)
Agreeing    == \E s \in latest : Accept(s) \/ Exclude(s) \/ Install(s)

ViewChecksNext == Agreeing \/ \E m \in Site : Checking(m)

ViewChecksSpec == ViewChecksInit /\ [][ViewChecksNext]_vars

THEOREM ViewChecksSpec => []CurrentViewInv
=============================================================================
