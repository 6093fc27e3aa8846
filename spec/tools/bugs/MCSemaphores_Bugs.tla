-------------------------- MODULE MCSemaphores_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Semaphores. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCSemaphores

(* Planted bug: only deadlocks between two semaphores are found, and not    *)
(* longer cycles.                                                           *)
SeesPairsOnly(L, S, s) == {s} \cup Further(L, S, {s})

(* Planted bug: the search for deadlocks overlooks that a waiting task also *)
(* blocks the tasks that await it.                                          *)
IgnoresAwaiting(c, holders) == c.owner \in holders

(* Planted bug: a new request goes to the front of the queue.               *)
PushesIn(line, claim) == <<claim>> \o line

(* Planted bug: a holder's failure frees a semaphore that was not meant to  *)
(* be freed on failure.                                                     *)
FreesAll(s, i) == TRUE
=============================================================================
