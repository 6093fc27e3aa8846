----------------------- MODULE MCStateTransfer_Reached -----------------------
(****************************************************************************)
(* States that must be reached: each formula says that something never      *)
(* happens, and must be violated, by an action that causes it.              *)
(****************************************************************************)
EXTENDS MCStateTransfer

Completes(p) == ~ complete[p] /\ complete'[p]

(* A joiner forgets the blocks of a donor that has failed, and asks the     *)
(* next. TLC is meant to violate this formula, which shows that the model   *)
(* reaches this case.                                                       *)
SometimesTakenOverStep ==
    ~ \E p \in Process : Ask(p) /\ blocks[p] # <<>>
SometimesTakenOverProp == [][SometimesTakenOverStep]_all

(* A joiner crashes when it has a part of its state. TLC is meant to        *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesJoinerCrashesStep ==
    ~ \E p \in crashed' \ crashed : blocks[p] # <<>>
SometimesJoinerCrashesProp == [][SometimesJoinerCrashesStep]_all

(* A joiner gets its state while another one waits for its turn. TLC is     *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesTwoStep ==
    ~ \E p, q \in Process :
        Completes(p) /\ blocks[p] # <<>> /\ ~ complete[q] /\ donor[q] # NoProcess
SometimesTwoProp == [][SometimesTwoStep]_all

(* A joiner gets its state, and updates that have waited for it. TLC is     *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesBufferedStep ==
    ~ \E p \in Process :
        Completes(p) /\ \E n \in DOMAIN buffered[p] : events[buffered[p][n]].update # 0
SometimesBufferedProp == [][SometimesBufferedStep]_all

(* A block of an earlier donor comes late, and is dropped. TLC is meant to  *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesRepeatedStep ==
    ~ \E p, q \in Process :
        /\ ReceiveBlock(p, q)
        /\ donor[p] # q
        /\ ~ complete[p]
SometimesRepeatedProp == [][SometimesRepeatedStep]_all

(* A donor that has left the group, without failing, gives a joiner its     *)
(* state. TLC is meant to violate this formula, which shows that the model  *)
(* reaches this case.                                                       *)
SometimesLeftStep ==
    ~ \E p \in Process : Completes(p) /\ donor[p] \in Process /\ donor[p] \notin Members(LastView)
                          /\ donor[p] \notin failed
SometimesLeftProp == [][SometimesLeftStep]_all

(* A site has nothing for a joiner, who gets its state from the next elder. *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesDeclinedStep ==
    ~ \E p \in Process : Completes(p) /\ donor[p] \in Process
                          /\ \E q \in Process \ failed : Elder(q, p) /\ q \notin Range(sources[p])
SometimesDeclinedProp == [][SometimesDeclinedStep]_all

(* A joiner has its state and keeps one, in its turn, for a later joiner.   *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesLaterStep ==
    ~ \E p \in Process :
        Completes(p) /\ blocks[p] # <<>> /\ \E s \in snapshots'[p] : s.view > JoinView(p)
SometimesLaterProp == [][SometimesLaterStep]_all

(* A request comes before the donor was told of the view, and waits. TLC is *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesEarlyInv ==
    \A p, q \in Process :
        net[q][p] # <<>> /\ Member(p) /\ net[q][p][1].type = "ask" => ToldOf(p, net[q][p][1])

(* A joiner starts a new state, and a younger one gets that. TLC is meant   *)
(* to violate this formula, which shows that the model reaches this case.   *)
SometimesFoundedStep ==
    ~ \E p \in Process : Completes(p) /\ blocks[p] # <<>> /\ origin[p] > 0
SometimesFoundedProp == [][SometimesFoundedStep]_all

(* A joiner that the group has dropped starts a new state, because it has   *)
(* heard of an earlier crash. TLC is meant to violate this formula, which   *)
(* shows that the model reaches this case.                                  *)
SometimesDroppedFoundsStep ==
    ~ \E p \in Process \ (Members(LastView) \cup failed) : Completes(p) /\ Found(p) /\ crashed # {}

(* A bulk channel breaks when the joiner has a part. TLC is meant to        *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesBrokenStep ==
    ~ \E p \in Process : Break(p, TRUE) /\ blocks[p] # <<>>
SometimesBrokenProp == [][SometimesBrokenStep]_all
=============================================================================
