--------------------------- MODULE MCOwnershipRandom --------------------------
(****************************************************************************)
(* Ownership in random runs, in which workers fail and the service          *)
(* restarts. Besides the guarantees, it checks the rules on which they      *)
(* rest, and that each step can be taken when it is due. `vsync dev mutants *)
(* --by-rule` relies on that.                                               *)
(****************************************************************************)
EXTENDS MCOwnership

Runs(p) == status[p] # "gone"

(* Workers lose their leases only when the job has been worked on, or most  *)
(* runs would end before that.                                              *)
RandomSpec == OwnershipInit /\ [][Next /\ (begun = {} => status' = status)]_vars

(* Only a leased worker works, at an attempt that has been begun.           *)
WorkInv == \A p \in Worker : work[p] # 0 => status[p] = "leased" /\ work[p] \in begun

(* A worker is gone only after it has lost its lease, and for good. It      *)
(* begins an attempt once, when it holds the job and that is logged. Only a *)
(* worker that is gone is reaped, and only while it holds the job.          *)
WorkersProp ==
    [][/\ begun \subseteq begun'
       /\ \A p \in Worker :
            /\ status'[p] # status[p] => "unleased" \in {status[p], status'[p]} /\ Runs(p)
            /\ work'[p] \notin {0, work[p]} => logged = applied /\ applied.holder = p /\ work'[p] \notin begun
            /\ p \in reaps' \ reaps => ~ Runs(p) /\ applied.holder = p]_vars

(* Except at a restart, which forgets the reapings, a job is taken only if  *)
(* it is free and not done, by an idle worker, under the next number. It is *)
(* given back by its holder, which stops, or is reaped; only work ends it.  *)
JobProp ==
    [][applied' # applied =>
        \/ applied' = logged /\ reaps' = {}
        \/ /\ applied.holder = Nobody /\ ~ applied.isDone /\ applied'.attempt = applied.attempt + 1
           /\ applied'.holder \in Worker /\ Runs(applied'.holder) /\ work[applied'.holder] = 0
        \/ \E p \in {applied.holder} \ {Nobody} :
            /\ applied'.holder = Nobody /\ work'[p] = 0 /\ (Runs(p) \/ p \in reaps)
            /\ applied'.isDone => work[p] # 0]_vars

AbleInv ==
    /\ ENABLED (Write /\ logged' = applied) /\ ENABLED (Restart /\ applied' = logged /\ reaps' = {})
    /\ \A p \in Worker :
        /\ status[p] = "leased" => ENABLED (LoseLease(p) /\ status'[p] = "unleased")
        /\ status[p] = "unleased" => ENABLED (RegainLease(p) /\ status'[p] = "leased")
        /\ p \in reaps => ENABLED (Reap(p) /\ applied'.holder # p)
        /\ applied.holder = Nobody /\ ~ applied.isDone /\ Runs(p) /\ work[p] = 0 => ENABLED (Take(p) /\ applied'.holder = p)
        /\ applied.holder = p =>
            /\ ~ Runs(p) => ENABLED (Notice(p) /\ p \in reaps')
            /\ work[p] # 0 => ENABLED (Settle(p, TRUE) /\ applied'.isDone)
            /\ status[p] = "leased" /\ logged = applied /\ applied.attempt \notin begun => ENABLED (Begin(p) /\ work'[p] # 0)

SometimesWorksInv == begun = {}
=============================================================================
