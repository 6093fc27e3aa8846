------------------------------- MODULE Network -------------------------------
(****************************************************************************)
(* A network between processes, as a value: one channel for each ordered    *)
(* pair.  What it guarantees is one constant, so that a sentence such as    *)
(* "flush needs FIFO channels" can be checked and not only claimed.         *)
(*                                                                          *)
(*   "fifo"       every packet arrives once, in the order in which its      *)
(*                sender sent it to this receiver;                          *)
(*   "unordered"  every packet arrives once, in any order;                  *)
(*   "lossy"      packets arrive in any order, and may also be lost and     *)
(*                come more than once: what a network of datagrams is.      *)
(*                                                                          *)
(* Under each guarantee, a crash may lose the last packets of the crashed   *)
(* sender: it had sent some of its copies, but not yet the others. That is  *)
(* how a multicast reaches only some of its destinations.                   *)
(*                                                                          *)
(* Link turns a "lossy" network into a "fifo" one.                          *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 2.1.                             *)
(* Python: src/vsync/sim/environment/network.py                             *)
(****************************************************************************)
EXTENDS VSTypes

CONSTANT
    \* @type: Str;
    Guarantee      \* what the network promises: one of the three above

ASSUME Guarantee \in {"fifo", "unordered", "lossy"}

(* A network in which nothing is in flight between the endpoints E.  The    *)
(* channel from p to q is net[p][q].                                        *)
\* @type: Set(a) => (a -> (a -> Seq(b)));
Quiet(E) == [p \in E |-> [q \in E |-> <<>>]]

(* p sends the packets, in this order, to every q in Q.                     *)
\* @type: (a -> (a -> Seq(b)), a, Set(a), Seq(b)) => (a -> (a -> Seq(b)));
Send(net, p, Q, packets) ==
    [net EXCEPT ![p] =
        [q \in DOMAIN @ |-> IF q \in Q THEN @[q] \o packets ELSE @[q]]]

(* The positions in the channel from p to q whose packet may arrive next.   *)
\* @type: (a -> (a -> Seq(b)), a, a) => Set(Int);
Arriving(net, p, q) ==
    IF Guarantee = "fifo" THEN {1} \cap DOMAIN net[p][q]
                          ELSE DOMAIN net[p][q]

(* The sequence s without its i-th element.                                 *)
\* @type: (Seq(a), Int) => Seq(a);
Removed(s, i) == SubSeq(s, 1, i - 1) \o SubSeq(s, i + 1, Len(s))

(* The network without the packet at position i of that channel.            *)
\* @type: (a -> (a -> Seq(b)), a, a, Int) => (a -> (a -> Seq(b)));
Take(net, p, q, i) == [net EXCEPT ![p] = [@ EXCEPT ![q] = Removed(@, i)]]

(* The networks that one network fault may lead to: a packet is lost or     *)
(* duplicated. What an endpoint sends to itself does not pass through the   *)
(* network. SiteViews depends on that: a coordinator that lost its own      *)
(* Commit could decide a second view.                                       *)
\* @type: (a -> (a -> Seq(b))) => Set(a -> (a -> Seq(b)));
Faulty(net) ==
    LET E       == DOMAIN net
        between == {c \in E \X E : c[1] # c[2]}
    IN  IF Guarantee # "lossy" THEN {}
        ELSE UNION {UNION {{Take(net, c[1], c[2], i),
                           [net EXCEPT ![c[1]] = [@ EXCEPT ![c[2]] = Append(@, @[i])]]} :
                                i \in DOMAIN net[c[1]][c[2]]} : c \in between}

(* The network after the crash of p, without the packets in flight to p.    *)
\* @type: (a -> (a -> Seq(b)), a) => (a -> (a -> Seq(b)));
Deafened(net, p) == [q \in DOMAIN net |-> [net[q] EXCEPT ![p] = <<>>]]

(* The last packets of each channel from p may also be lost, one by one.    *)
\* @type: (a -> (a -> Seq(b)), a, a) => (a -> (a -> Seq(b)));
Shortened(net, p, q) == [net EXCEPT ![p] = [@ EXCEPT ![q] = SubSeq(@, 1, Len(@) - 1)]]
=============================================================================
