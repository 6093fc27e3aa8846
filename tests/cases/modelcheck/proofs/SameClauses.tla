----------------------------- MODULE SameClauses -----------------------------
(* Service without its guarantees, so that each of them is sometimes false. *)
(* In each state, a guarantee of the link `service` must have the value of  *)
(* its original. test_service.py fills in the relations that none uses.     *)
EXTENDS Service, TLC

Three == <<"p", "q", "r">>

AnyStep ==
    \/ Len(views) < 3 /\ sent # {} /\ Agree
    \/ \E p \in Process :
        \/ Install(p) \/ Deliver(p)
        \/ /\ Cardinality(sent) < 2 + installed[p] /\ installed[p] > 0
           /\ \E omitted \in Process, kind \in Kinds :
                Multicast(p, Range(views[installed[p]]) \ {omitted}, kind)

InOrder(p) == {c \in sent \X sent : \E j \in DOMAIN delivered[p] : \E i \in 1..(j - 1) :
                    delivered[p][i] = c[1].id /\ delivered[p][j] = c[2].id}

Relations ==
    [views     |-> views,
     sent      |-> sent,
     known     |-> Process \X DOMAIN views,
     left      |-> {c \in Process \X DOMAIN views : installed[c[1]] > c[2]},
     delivered |-> {c \in Process \X sent : Has(c[1], c[2])},
     first     |-> UNION {{<<p, c[1], c[2]>> : c \in InOrder(p)} : p \in Process}]

Link(R, T) == INSTANCE PRService WITH
    ProcessSort <- Process, ViewSort <- DOMAIN R.views, MessageSort <- R.sent, sent <- sent,
    known <- R.known, left <- R.left, delivered <- R.delivered, first <- R.first,
    member  <- LAMBDA k, p : p \in Range(R.views[k]),
    senior  <- LAMBDA k, p : \E j \in 1..(k - 1) : p \in Range(R.views[j]),
    to      <- LAMBDA m, p : p \in m.to,
    ordered <- LAMBDA m : m.kind \in {"abcast", "uniform"},
    gbcast  <- LAMBDA m : m.kind = "gbcast",
    uniform <- LAMBDA m : m.kind = "uniform",
    past    <- LAMBDA m, x : x.id \in m.causes,
    subset  <- LAMBDA m : m \in T,
    epoch   <- LAMBDA m : m.view,
    view_of <- LAMBDA e : e,
    sender  <- LAMBDA m : m.from,
    EpochSort <- {}, NumberSort <- {} \* the other relations

Same(name, original, proved) == (original <=> proved) /\ (original \/ PrintT(name))

SameInv == \A R \in {Relations} :
    /\ Same("Atomicity", Atomicity, Link(R, {})!AtomicityInv)
    /\ Same("Agreement", Agreement, Link(R, {})!AgreementInv)
    /\ Same("UniformAgreement", UniformAgreement, Link(R, {})!UniformAgreementInv)
    /\ Same("CausalOrder", CausalOrder, Link(R, {})!CausalOrderInv)
    /\ Same("CausesKept", CausesKept, Link(R, {})!CausesKeptInv)
    /\ Same("TotalOrder", TotalOrder, \A T \in SUBSET sent : Link(R, T)!TotalOrderInv)
    /\ Same("UniformOrder", UniformOrder, \A T \in SUBSET sent : Link(R, T)!UniformOrderInv)
    /\ Same("GbcastOrder", GbcastOrder, \A T \in SUBSET sent : Link(R, T)!GbcastOrderInv)
=============================================================================
