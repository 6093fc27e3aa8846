-------------------------- MODULE SettingsOfCreation --------------------------
(* Creation, in which each run of test_creation.py chooses the settings of  *)
(* the nodes, with what that test can see of the variables.                 *)
EXTENDS Creation

VARIABLE setting

Settings == {"cluster", "join", "new", "no directory", "join, no directory", "damaged"}

HasNew(n)         == setting[n] = "new"
HasNoDirectory(n) == setting[n] = "no directory"

Configure(s) == setting' = s /\ UNCHANGED <<vars, permitted>>

(* These nodes have had the time to bootstrap, and have not.                *)
Wait ==
    /\ ~ (FirstVoters \subseteq Seekers /\ MayCreate(FirstVoters))
    /\ UNCHANGED <<vars, permitted, setting>>

TestInit == CreationInit /\ setting = [n \in Node |-> "join"]
TestNext ==
    \/ CreationNext /\ UNCHANGED setting
    \/ \E s \in [Node -> Settings] : Configure(s)
    \/ Wait

Permissions ==
    [n \in Seekers |-> IF IsPreset(n) THEN "lasting" ELSE IF HasPermission(n) THEN "once" ELSE "none"]

Empty  == {n \in Seekers : IsEmpty(n) /\ setting[n] # "damaged"}
States == [n \in Node |-> <<attempt[n].phase, SystemOf(n).name, disk[n].list.version>>]
=============================================================================
