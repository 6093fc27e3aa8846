------------------------ MODULE MCGroupsScriptedFour -------------------------
(****************************************************************************)
(* Scripts that need a fourth site. s1 sends the directory to the new site  *)
(* s3, and s2 enrols a process there. Then both fail, but s4 is left, and   *)
(* has the directory. It must not apply the enrolment unless s3 gets the    *)
(* directory too, or g would have a member whose site does not know of it.  *)
(****************************************************************************)
EXTENDS MCGroupsScripted

CONSTANT s4

Sites124 == <<s1, s2, s4>>

EnrolledBesideFourth == Admitted \o <<<<"apply", s4>>, <<"tell", s1>>, React({s2}), <<"enrol", b, g, d>>>>
SurvivorsApply == <<Try(<<"apply", s4>>), Try(<<"apply", s3>>)>>

(* The GBCAST of the excluded site s2 brings the directory with it.         *)
HoldersAreExcluded ==
    EnrolledBesideFourth \o <<<<"exclude", s1>>, <<"exclude", s2>>, <<"agree", s2>>>> \o SurvivorsApply

(* If the directory is lost with the sites that had it, so is that GBCAST.  *)
HoldersCrash ==
    EnrolledBesideFourth \o <<<<"crash", s1>>, <<"crash", s2>>, <<"lose">>, Try(<<"agree", s2>>)>> \o SurvivorsApply

FourScripts == <<HoldersAreExcluded, HoldersCrash>>

SometimesBothFailInv == Survivors # {s3, s4}
=============================================================================
