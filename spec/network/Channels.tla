------------------------------- MODULE Channels -------------------------------
(****************************************************************************)
(* What the upper protocols may assume: messages go from one endpoint to    *)
(* another over a network with a given guarantee, by unspecified means.     *)
(* With the guarantee "fifo", the messages that an endpoint accepts for     *)
(* another are delivered there exactly once and in order, except that a     *)
(* crash may lose the last ones. A crashed endpoint never comes back: its   *)
(* site starts a new one.                                                   *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 2.1.                             *)
(* Refined by: Link.                                                        *)
(* Python: src/vsync/sim/environment/network.py                             *)
(****************************************************************************)
EXTENDS Network

CONSTANTS
    \* @type: Set(ADDRESS);
    End,           \* all the ends there may ever be
    \* @type: Set(MESSAGE);
    Message        \* all that may be sent

VARIABLES
    \* @type: Set(ADDRESS);
    up,            \* the ends that run
    \* @type: Set(ADDRESS);
    gone,          \* the ends that have crashed
    \* @type: ADDRESS -> (ADDRESS -> Seq(MESSAGE));
    net,           \* the messages in flight: net[p][q] from p to q
    \* @type: ADDRESS -> (ADDRESS -> Seq(MESSAGE));
    delivered      \* what p has delivered from q, in order: delivered[p][q]

channels == <<up, gone, net, delivered>>

ChannelsInit ==
    /\ up \in SUBSET End
    /\ gone = {}
    /\ net = Quiet(End)
    /\ delivered = Quiet(End)

Begin(p) ==
    /\ p \notin up \cup gone
    /\ up' = up \cup {p}
    /\ UNCHANGED <<gone, net, delivered>>

(* p sends a message to q. A message to a crashed endpoint is lost at once. *)
Accept(p, q, m) ==
    /\ p \in up
    /\ net' = Send(net, p, {q} \ gone, <<m>>)
    /\ UNCHANGED <<up, gone, delivered>>

(* p delivers the next message that is in flight from q to it.              *)
Deliver(p, q) ==
    /\ p \in up
    /\ \E i \in Arriving(net, q, p) :
        /\ delivered' = [delivered EXCEPT ![p][q] = Append(@, net[q][p][i])]
        /\ net' = Take(net, q, p, i)
    /\ UNCHANGED <<up, gone>>

Crash(p) ==
    /\ p \in up
    /\ up' = up \ {p}
    /\ gone' = gone \cup {p}
    /\ net' = Deafened(net, p)
    /\ UNCHANGED delivered

Lose(p, q) ==
    /\ p \in gone
    /\ net[p][q] # <<>>
    /\ net' = Shortened(net, p, q)
    /\ UNCHANGED <<up, gone, delivered>>

ChannelsNext ==
    \E p \in End :
        \/ Begin(p)
        \/ Crash(p)
        \/ \E q \in End :
            \/ \E m \in Message : Accept(p, q, m)
            \/ Deliver(p, q)
            \/ Lose(p, q)

(* Each step is one of a reliable FIFO channel.                             *)
Spec == ChannelsInit /\ [][ChannelsNext]_channels
=============================================================================
