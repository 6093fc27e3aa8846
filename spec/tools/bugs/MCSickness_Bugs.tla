--------------------------- MODULE MCSickness_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Sickness. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(*                                                                          *)
(* A member whose disk is slow leaves the group if enough others confirm    *)
(* that they are healthy. A node or member that has left returns after its  *)
(* disk has been fast for some time (the probation). The parameter s is     *)
(* such a node or member.                                                   *)
(****************************************************************************)
EXTENDS MCSickness

(* Planted bug: a member confirms to others that it is healthy while it is  *)
(* itself asking to leave. The right rule is that member q gives no         *)
(* confirmation then, because it may be about to leave. With the bug, fewer *)
(* than a majority of the members may remain.                               *)
VouchesWhileAsking(q) == TRUE

(* Planted bug: a member confirms that it is healthy as soon as its disk is *)
(* fast again, although it has just had slow writes. The right rule is that *)
(* member q must also remember no recent slow write. With the bug, a member *)
(* may leave although all disks are equally slow.                           *)
ForgetsBurst(q) == q \notin slow

(* Planted bug: a slow member leaves when one other member has confirmed    *)
(* that it is healthy, instead of a majority. The right rule is that the    *)
(* members S that have confirmed must be a majority. With the bug, fewer    *)
(* than a majority of the members may remain.                               *)
TrustsOne(S) == S # {}

(* Planted bug: a slow member waits for a confirmation of health from every *)
(* node with a log, even its own. The right rule is that a majority is      *)
(* enough. With the bug, a slow member never leaves.                        *)
WaitsForAll(S) == S = Holder

(* Planted bug: a node or member that has left because of a slow disk       *)
(* always waits for some time before it returns. The right rule lets it     *)
(* return at once if it is needed, because no majority of the nodes have    *)
(* members that keep up.                                                    *)
IsNeverNeeded(p) == FALSE

(* Planted bug: a node or member s that has left because of a slow disk     *)
(* waits no longer before its return if it has left many times. The right   *)
(* rule lengthens the wait with repeated departures, so that a bad disk     *)
(* disturbs the group less and less often.                                  *)
StaysShort(s) == Min(Earned(strikes[s]), 1)

(* Planted bug: a node that has left because of a slow disk returns at      *)
(* once. The right rule makes a node wait until its disk has been fast for  *)
(* some time, as a member does. With the bug, a slow node keeps coming      *)
(* back. s is the node or member.                                           *)
NodeReturnsAtOnce(s) == s = Node(s[1]) \/ IsNeeded(s[1]) \/ (s[1] \notin Behind /\ well[s] >= Probation(s))

(* Planted bug: each time that a member crashes or leaves, its node must    *)
(* also wait longer before a return. The right rule counts the departures   *)
(* of the node and of the member separately. With the bug, a healthy node   *)
(* stays away for too long. s is the node or member.                        *)
BlamesTheNode(s) == Earned(strikes[s] + (IF s = Node(s[1]) THEN strikes[Member(s[1])] ELSE 0))

(* Planted bug: a timer is not reset. A node or member that has left        *)
(* because of a slow disk may return after its disk has been fast for some  *)
(* time, and n is the time counted so far. The right rule resets the count  *)
(* to 0, so that each return needs a wait of its own. The bug keeps n, so   *)
(* the next return comes too early.                                         *)
KeepsWellTime(n) == n

(* Planted bug: when the record of a node's or member's departures for a    *)
(* slow disk expires, their number n is kept. The right rule resets the     *)
(* number to 0. With the bug, the old departures still delay a return, but  *)
(* the status no longer shows why.                                          *)
KeepsStrikes(n) == n
=============================================================================
