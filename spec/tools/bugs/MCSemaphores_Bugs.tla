-------------------------- MODULE MCSemaphores_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Semaphores. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCSemaphores

(* Planted bug: only deadlocks between two semaphores are found, and not    *)
(* longer cycles. The right rule is that the search follows the waits from  *)
(* semaphore s to any depth. With the bug, a task can wait for ever in an   *)
(* undetected deadlock.                                                     *)
SeesPairsOnly(L, S, s) == {s} \cup Further(L, S, {s})

(* Planted bug: the search for deadlocks overlooks that a waiting task also *)
(* blocks the tasks that await it. The right rule is that a request c       *)
(* closes a cycle if any task that it blocks is among the holders. With the *)
(* bug, a task can wait for ever in an undetected deadlock.                 *)
IgnoresAwaiting(c, holders) == c.owner \in holders

(* Planted bug: a new request goes to the front of the queue. The right     *)
(* rule is that a request for a semaphore goes to the back, so that         *)
(* requests are granted in their order.                                     *)
PushesIn(line, claim) == <<claim>> \o line

(* Planted bug: a holder's failure frees a semaphore that was not meant to  *)
(* be freed on failure. The right rule is that the holder keeps the         *)
(* semaphore s unless its request, the i-th in the queue, asked to free it  *)
(* on failure.                                                              *)
FreesAll(s, i) == TRUE
=============================================================================
