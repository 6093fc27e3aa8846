-------------------------- MODULE MCSemaphores_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Semaphores. Each is put in place of a definition by a    *)
(* configuration, MCSemaphores_<Bug>.cfg.                                   *)
(****************************************************************************)
EXTENDS MCSemaphores

(* Only deadlocks of two are found.                                         *)
SeesPairsOnly(L, o) == UNION {{q} \cup WaitsFor(L, q) : q \in WaitsFor(L, o)}

(* A new claim goes first.                                                  *)
PushesIn(line, claim) == <<claim>> \o line

(* A failure frees a semaphore that was to stay taken.                      *)
FreesAll(s, i) == TRUE
=============================================================================
