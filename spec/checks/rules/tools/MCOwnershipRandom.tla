--------------------------- MODULE MCOwnershipRandom --------------------------
(****************************************************************************)
(* Ownership in random runs, in which workers fail and the service          *)
(* restarts. Besides the guarantees, it checks the rules on which they      *)
(* rest, and that each step can be taken when it is due. `vsync dev mutants *)
(* --by-rule` relies on that.                                               *)
(****************************************************************************)
EXTENDS MCOwnership

Runs(p) == status[p] \in {"leased", "unleased"}

(* Workers lose their leases only when the job has been worked on, and a    *)
(* worker that works stops only when it must. Otherwise few runs would see  *)
(* a timeout.                                                               *)
IsSteered ==
    /\ begun = {} => status' = status
    /\ \A p \in Worker : work[p] # 0 =>
        /\ \A q \in Worker \ {p} : status'[q] = status[q]
        /\ applied'.holder # p => Cardinality(begun) > 1

RandomSpec == OwnershipInit /\ [][Next /\ IsSteered]_vars

(* A worker works only within its timeout, at an attempt that has been      *)
(* begun. The members' count of an absence is behind that of the worker.    *)
WorkInv ==
    \A p \in Worker :
        /\ Timeout(p) = IF p \in Patient THEN Ticks ELSE 0
        /\ work[p] # 0 => work[p] \in begun /\ (status[p] = "leased" \/ doubt[p] < Timeout(p))
        /\ absence[p] <= missed[p] /\ missed[p] <= doubt[p] /\ doubt[p] <= Timeout(p)
        /\ status[p] = "leased" => doubt[p] = 0
        /\ Runs(p) => absence[p] = Untimed /\ p \notin reaps

StatusSteps ==
    {<<"leased", "unleased">>, <<"unleased", "leased">>, <<"unleased", "gone">>,
     <<"gone", "rejoined">>, <<"rejoined", "gone">>, <<"rejoined", "leased">>}

(* A worker is gone only after it has lost its lease, and comes back only   *)
(* by a renewal. It begins an attempt once, when it holds the job and that  *)
(* is logged, and stops only for a reason. Only a holder that is gone is    *)
(* timed, and a timer begins again only after a renewal or a restart.       *)
WorkersProp ==
    [][/\ begun \subseteq begun'
       /\ \A p \in Worker :
            /\ status'[p] # status[p] => <<status[p], status'[p]>> \in StatusSteps
            /\ status'[p] = "rejoined" => p \in Patient
            /\ status[p] = "rejoined" /\ status'[p] = "leased" => doubt[p] < Ticks \/ applied.holder = p
            /\ work'[p] \notin {0, work[p]} =>
                status[p] = "leased" /\ logged = applied /\ applied.holder = p /\ work'[p] \notin begun
            /\ work'[p] < work[p] => applied'.holder # p \/ (status'[p] # "leased" /\ doubt'[p] = Timeout(p))
            /\ absence[p] = Untimed /\ absence'[p] # Untimed => status[p] = "gone" /\ applied.holder = p
            /\ absence'[p] < absence[p] => absence'[p] = Untimed]_vars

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
    /\ ENABLED (Write /\ logged' = applied)
    /\ ENABLED (Restart /\ applied' = logged /\ reaps' = {} /\ \A p \in Worker : absence'[p] = Untimed)
    /\ ENABLED (Tick(FALSE) /\ missed' = missed)
    /\ \A p \in Worker :
        /\ status[p] = "leased" => ENABLED (LoseLease(p) /\ status'[p] = "unleased")
        /\ status[p] = "unleased" => ENABLED (RegainLease(p) /\ status'[p] = "leased")
        /\ status[p] \in {"unleased", "rejoined"} => ENABLED (Fail(p) /\ status'[p] = "gone")
        /\ status[p] = "gone" /\ p \in Patient => ENABLED (Rejoin(p) /\ status'[p] = "rejoined")
        /\ status[p] = "rejoined" /\ p \notin reaps /\ (doubt[p] < Ticks \/ applied.holder = p) =>
            ENABLED (Renew(p) /\ status'[p] = "leased")
        /\ status[p] # "leased" /\ doubt[p] < Timeout(p) => ENABLED (Tick(FALSE) /\ doubt'[p] > doubt[p])
        /\ absence[p] \in 0..(Timeout(p) - 1) => ENABLED (Tick(TRUE) /\ absence'[p] > absence[p])
        /\ absence[p] = Timeout(p) => ENABLED (Expire(p) /\ p \in reaps' /\ absence'[p] = Untimed)
        /\ p \in reaps => ENABLED (Reap(p) /\ applied'.holder # p /\ p \notin reaps')
        /\ applied.holder = Nobody /\ ~ applied.isDone /\ Runs(p) /\ work[p] = 0 => ENABLED (Take(p) /\ applied'.holder = p)
        /\ applied.holder = p =>
            /\ status[p] = "gone" /\ absence[p] = Untimed => ENABLED (Notice(p) /\ absence'[p] = 0)
            /\ Runs(p) /\ work[p] # 0 => ENABLED (Settle(p, TRUE) /\ applied'.isDone)
            /\ status[p] = "leased" /\ logged = applied /\ applied.attempt \notin begun => ENABLED (Begin(p) /\ work'[p] # 0)

SometimesWorksInv == begun = {}
=============================================================================
