--------------------------- MODULE MCOwnershipRandom --------------------------
(****************************************************************************)
(* Ownership in random runs, in which workers fail and the service          *)
(* restarts.                                                                *)
(****************************************************************************)
EXTENDS MCOwnership

(* Workers lose their leases only when the job has been worked on, and a    *)
(* worker that works stops only when it must. Otherwise few runs would see  *)
(* a timeout.                                                               *)
IsSteered ==
    /\ begun = {} => status' = status
    /\ \A p \in Worker : work[p] # 0 =>
        /\ \A q \in Worker \ {p} : status'[q] = status[q]
        /\ applied'.holder # p => Cardinality(begun) > 1

RandomSpec == OwnershipInit /\ [][Next /\ IsSteered]_vars

SometimesWorksInv == begun = {}
=============================================================================
