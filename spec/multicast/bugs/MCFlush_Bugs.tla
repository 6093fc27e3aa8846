----------------------------- MODULE MCFlush_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with Flush if one of its decisions is wrong. *)
(* Each is put in place of a definition by a configuration, MCFlush_<Bug>,  *)
(* and must be found there.                                                 *)
(****************************************************************************)
EXTENDS MCFlush

(* MCFlush_InstallsAfterFlush: a planted bug. The process p should install  *)
(* a view only when the members have said Ready, which means that they have *)
(* all flush packets. Here it is enough that p itself has all flush         *)
(* packets.                                                                 *)
InstallsAfterFlush(p) ==
    \E k \in (current[p] + 1)..known[p] : HasFlushes(p, k)

(* MCFlush_InstallsAtOnce: a planted bug. The process p should install a    *)
(* view only when the flush is complete. Here p may install a view as soon  *)
(* as it knows of one.                                                      *)
InstallsAtOnce(p) == current[p] < known[p]

(* MCFlush_ForwardsNothing: a planted bug. The flush packet for view k      *)
(* should carry the sender's unstable messages. Here it carries none.       *)
ForwardsNothing(k, unstable) == Packet("flush", k, {}, <<>>)

(* MCFlush_ListensToExcluded: a planted bug. The process p should drop a    *)
(* packet whose sender q is excluded. Here p never considers a sender       *)
(* excluded.                                                                *)
ListensToExcluded(p, q, packet) == FALSE

(* MCFlush_NeverBlocks: a planted bug. The process p should not multicast   *)
(* during a view change. Here p is blocked only until it has installed its  *)
(* first view.                                                              *)
NeverBlocks(p) == current[p] = 0

(* MCFlush_AwaitsAllButYoungest: it does not wait for the Flush of the       *)
(* youngest member.                                                         *)
AwaitsAllButYoungest(p, k) ==
    \A q \in Continuing(k) :
        \/ <<q, k>> \in flushes[p]
        \/ \A r \in Continuing(k) : Rank(views[k], r) <= Rank(views[k], q)

(* MCFlush_ConfirmsEarly: a process says Ready when it has sent its own     *)
(* Flush, and has not heard the others. (ZooKeeper, ZOOKEEPER-4646: a       *)
(* follower acknowledges the new leader before it holds what it was sent,   *)
(* and that is lost.)                                                       *)
ConfirmsEarly(p, k) == <<p, k>> \in flushes[p]

(* MCFlush_InstallsFirst: it installs the next view, and delivers what is   *)
(* left of the old one there. (JGroups, JGRP-1495: a message and a view     *)
(* delivered out of order. Corosync, pull request 663: buffers are switched *)
(* to the new ring before the recovered messages of the old one are         *)
(* delivered, which are lost.)                                              *)
InstallsFirst(p) == Advance(p)

(* MCFlush_BorrowsAName, MCFlush_ForgesTheSender: a process multicasts in   *)
(* the name of another.                                                     *)
InTheNameOfTheFirst(id, view, to, time) ==
    [id |-> <<p1, id[2]>>, view |-> view, to |-> to, time |-> time]

(* MCFlush_ForwardsCurrentView: a planted bug. The flush of p should also   *)
(* carry messages that have arrived before p installed their view. Here it  *)
(* carries only those of p's current view.                                  *)
ForwardsCurrentView(p, k) == {m \in received[p] : m.view = current[p]}
=============================================================================
