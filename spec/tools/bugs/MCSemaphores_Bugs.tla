-------------------------- MODULE MCSemaphores_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Semaphores. Each is put in place of a definition by a    *)
(* configuration, MCSemaphores_<Bug>.                                       *)
(****************************************************************************)
EXTENDS MCSemaphores

(* Only deadlocks of two are found.                                         *)
SeesPairsOnly(L, S, s) == {s} \cup Further(L, S, {s})

(* A claim is taken to block only the task that has made it.                *)
IgnoresAwaiting(c, holders) == c.owner \in holders

(* A new claim goes first.                                                  *)
PushesIn(line, claim) == <<claim>> \o line

(* A failure frees a semaphore that was to stay taken.                      *)
FreesAll(s, i) == TRUE
=============================================================================
