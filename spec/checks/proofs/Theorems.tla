------------------------------- MODULE Theorems -------------------------------
(****************************************************************************)
(* What is proved of the protocols, for any finite number of sites, views   *)
(* and messages, any destination lists, any crashes and suspicions, and any *)
(* delay, loss and reordering of the packets between them.                  *)
(*                                                                          *)
(* The proofs are inductive invariants, checked by z3 and cvc5 with         *)
(* `vsync dev prove`. They form one chain, in which each link assumes only  *)
(* formulas that earlier links prove:                                       *)
(*                                                                          *)
(*   site_views -> flush -> causal_order -> virtual_synchrony               *)
(*              -> numbering -> same_numbers -> total_order                 *)
(*                                                                          *)
(* Each theorem is named after a guarantee of the link that its comment     *)
(* names. The links are about two first-order transition systems,           *)
(* PRSiteViews and PRMulticasts. That the specifications below refine these *)
(* is not proved: TLC checks it on small instances (MCProveSiteViews,       *)
(* MCProveMulticasts). There are no TLAPS proofs in this module.            *)
(*                                                                          *)
(* The theorems say nothing of progress, of a forced quorum, of sites       *)
(* without a vote and changes of the list of nodes (SiteViewsNodes), of a   *)
(* restart of the whole cluster, or of GBCAST and the layers above it.      *)
(*                                                                          *)
(* SiteViews and Flush use some names differently, so each has an inner     *)
(* module here.                                                             *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/proofs/                                     *)
(****************************************************************************)

-------------------------- MODULE TheoremsOfSiteViews --------------------------
EXTENDS SiteViews

(* Every action except Overrule, without bounds. The two theorems are       *)
(* schemas: they are proved for any constant predicate in place of          *)
(* Remembers, which says which sites have persistent state. (SiteViews      *)
(* itself defines it as FALSE.)                                             *)
AnyStep ==
    \E s \in Site :
        \/ React(s) \/ Forget(s) \/ Crash(s)
        \/ \E Q \in SUBSET Site : Suspect(s, Q) \/ Trust(s, Q)
        \/ \E t \in Site : Ask(s, Join(t))
        \/ \E p \in DOMAIN SiteOf : Ask(s, Start(p)) \/ Ask(s, Stop(p))
        \/ \E q \in Site : Dismiss(s, q) \/ Summon(s, q) \/ Testify(s, q) \/ Lose(s, q)
        \/ net' \in Faulty(net) /\ UNCHANGED <<crashed, sites, decided, history>>

Unbounded == SiteViewsInit /\ [][AnyStep]_vars

(* One view is decided for each number, and sites have only decided views.  *)
OneSequenceInv ==
    /\ AgreementInv
    /\ \A s \in Site : known[s] # <<>> => Current(s) \in decided

THEOREM AgreementOnViews == Unbounded => []OneSequenceInv           \* site_views

(* A site that is in two views is in all views between them.                *)
NoReturnInv ==
    \A u, w \in decided : \A k \in u.id..w.id :
        \E v \in decided : v.id = k /\ Sites(u) \cap Sites(w) \subseteq Sites(v)

THEOREM NoReturn == Unbounded => []NoReturnInv                      \* site_views
===============================================================================

------------------------- MODULE TheoremsOfMulticasts --------------------------
EXTENDS Abcast, ListProperties

(* Links deliver a packet at most once. One that is lost never arrives.     *)
ASSUME Guarantee \in {"fifo", "unordered"}

(* The next view may be any that the two theorems above allow.              *)
AnyView ==
    \E next \in SUBSET Process : \E order \in Orders(next \ Members(LastView)) :
        /\ \A k \in DOMAIN views : Members(views[k]) \cap next \subseteq Members(LastView)
        /\ Agree(View(Len(views) + 1, Without(LastView.members, Process \ next) \o order))

AnyMulticast(p) ==
    \E n \in {Cardinality(Places(p, "multicast")) + 1}, to \in SUBSET Process \ {{}} :
        /\ MulticastAtOnce(p, n, to) \/ \E kind \in Abcasts : MulticastInOrder(p, n, to, kind)
        /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}

(* Every action of Flush, CbcastLists and Abcast, without bounds.           *)
AnyStep ==
    \E p \in Process :
        \/ AnyMulticast(p)
        \/ AbcastReact(p) /\ UNCHANGED lists
        \/ Acknowledgements(p) /\ UNCHANGED <<numbering, lists>>
        \/ /\ AnyView \/ Crash(p) \/ \E q \in Process : Lose(p, q)
           /\ UNCHANGED <<ordering, numbering, lists>>

Unbounded == AbcastInit /\ lists = {} /\ [][AnyStep]_<<vars, ordering, numbering, lists>>

(* The theorems speak of histories only. m and x are identifiers.           *)
Sending(m)      == At(CHOOSE e \in Happened("multicast") : At(e).message = m)
DeliveriesOf(p) == {history[p][i].message : i \in Places(p, "deliver")}

(* p has installed a later view than that in which m was multicast.         *)
Past(p, m) == CurrentView(p).id > Sending(m).view.id

(* The pairs of such messages of which p delivered the first one first.     *)
OrderAt(p, primitives) == DeliveryOrder(p, 0, Len(history[p]) + 1, primitives)

(****************************************************************************)
(* Virtual synchrony                                                        *)
(****************************************************************************)

(* Two processes that have left a view have delivered the same messages of  *)
(* it, among those addressed to both.                                       *)
SameDeliveriesInv ==
    \A p, q \in Process : \A m \in DeliveriesOf(p) :
        Past(p, m) /\ Past(q, m) /\ q \in For(m) => m \in DeliveriesOf(q)

THEOREM VirtualSynchronyHolds == Unbounded => []SameDeliveriesInv   \* virtual_synchrony

(* The same holds for all that p has multicast, and for all causes of what  *)
(* it has multicast or delivered, whether or not they were for p.           *)
NothingLostInv ==
    \A p, q \in Process : \A m \in CausalPast(p) :
        Past(p, m) /\ Past(q, m) /\ q \in For(m) => m \in DeliveriesOf(q)

THEOREM NothingLost == Unbounded => []NothingLostInv                \* virtual_synchrony

(****************************************************************************)
(* Causal order, across views and primitives                                *)
(****************************************************************************)

(* No process delivers a message before one in its causal past.             *)
THEOREM CausalHolds == Unbounded => []CausalAcrossPrimitives        \* causal_order

(* Nor does it skip one that is addressed to it, even of an earlier view.   *)
NoCauseSkippedInv ==
    \A p \in Process : \A m \in DeliveriesOf(p) : \A x \in Sending(m).past :
        p \in For(x) => x \in DeliveriesOf(p)

THEOREM ReliableCausalHolds == Unbounded => []NoCauseSkippedInv     \* virtual_synchrony

(****************************************************************************)
(* Total order, across views                                                *)
(****************************************************************************)

(* The ABCASTs of all views have one order, in which each process has       *)
(* delivered those of the views that it has left.                           *)
OneOrderInv ==
    WithoutCircle(UNION {{c \in OrderAt(p, Abcasts) : Past(p, c[1])} : p \in Process})

THEOREM WeakTotalOrderHolds == Unbounded => []OneOrderInv           \* total_order

(* The uniform ABCASTs have one order, in which all processes deliver them, *)
(* even if they crash or are excluded.                                      *)
THEOREM StrongTotalOrderHolds == Unbounded => []StrongTotalOrder    \* total_order

(* If any process delivers a uniform ABCAST, each destination does so       *)
(* before it leaves the view.                                               *)
UniformDeliveryInv ==
    \A p, q \in Process : \A m \in DeliveriesOf(p) :
        Sending(m).primitive = "uniform" /\ Past(q, m) /\ q \in For(m) => m \in DeliveriesOf(q)

THEOREM UniformAgreementHolds == Unbounded => []UniformDeliveryInv  \* total_order
===============================================================================

===============================================================================
