------------------------- MODULE MCSiteViews_Behind --------------------------
(****************************************************************************)
(* A site that has missed several views is excluded, and hears it from one  *)
(* that knows them no longer: three of the changes come in this order, and  *)
(* s3 hears of none before the last.                                        *)
(****************************************************************************)
EXTENDS MCSiteViews

InOrder    == {<<s1, Start(y)>>, <<s1, Stop(y)>>, <<s1, Join(s4)>>}
OfThirdAndFirst == {<<s1, s3>>, <<s2, s1>>}

AsTold(v) ==
    CASE v.id = 2 -> v.sites = Three /\ v.members = <<y>>
      [] v.id = 3 -> v.sites = Three /\ v.members = <<>>
      [] v.id = 4 -> v.sites = <<s1, s2, s4>>
      [] OTHER    -> v.id < 5

FarBehind ==
    /\ \A v \in decided : AsTold(v)
    /\ s3 \in crashed \/ Len(known[s3]) = 1
    /\ crashed # {} => Cardinality(decided) = 4

(* A planted bug: whoever is excluded installs first all views before that  *)
(* one, though some may be forgotten.                                       *)
OnlyByTheNext(s, packet) ==
    /\ known[s] # <<>>
    /\ News(s, packet)
    /\ s \notin Sites(packet.views[Len(known[s]) + 1])
=============================================================================
