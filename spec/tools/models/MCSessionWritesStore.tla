------------------------ MODULE MCSessionWritesStore -------------------------
(* This model checks that SessionWrites refines Store. Each write is one    *)
(* call, however often it is sent, and takes effect when it is logged.      *)
(* Store records more history than SessionWrites, so two further variables  *)
(* add it. The model leaves out new eras, because an era ends the session   *)
(* (see NewEraProp). There is one disk. A withdrawn write gets no reply.    *)
EXTENDS MCSessionWrites

VARIABLES oldest,    \* for each write, how many versions the history had at its call
          seen       \* the latest version that a reply has shown
allVars == <<vars, oldest, seen>>

Versions == Len(logged.writes) + 1
Returned == {n \in DOMAIN outcomes : outcomes[n] > 0}
Add(data, op) == data + 1

Store == INSTANCE Store WITH
    Client <- {1}, CallId <- 1..WritesMax, Operation <- {"add"}, Initial <- 0, After <- Add, Result <- Add, Disk <- {1},
    calls <- [n \in DOMAIN outcomes |-> [client |-> 1, kind |-> "update", op |-> "add", oldest |-> oldest[n]]],
    replies <- [n \in Returned |-> outcomes[n]],
    history <- [k \in 1..Versions |-> SubSeq(logged.writes, 1, k - 1)],
    seen <- <<seen>>, watched <- <<1>>, remaining <- {},
    nodes <- {1}, holders <- {1}, log <- <<logged.writes>>, lost <- {}

StoreNext ==
    /\ Next /\ ~ forced'
    /\ oldest' = IF Len(outcomes') > Len(outcomes) THEN Append(oldest, Versions) ELSE oldest
    /\ seen' = IF Returned' # Returned THEN Versions ELSE seen

StoreSpec == SessionWritesInit /\ oldest = <<>> /\ seen = 1 /\ [][StoreNext]_allVars

StoreProp == Store!Spec
=============================================================================
