----------------------- MODULE MCRecoveryDirected_Bugs -----------------------
(****************************************************************************)
(* Planted bugs of Recovery that show only in long runs, which follow the   *)
(* scripts of MCRecoveryDirected.                                           *)
(****************************************************************************)
EXTENDS MCRecoveryDirected

(* A restart without watermarks takes the number after that of its log.     *)
CountsOn(n) == FALSE

(* It counts only the holders that its log knows of.                        *)
StaleHolders(n, Q) == Log(n).holders
=============================================================================
