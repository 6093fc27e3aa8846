--------------------- MODULE MCSiteViews_ExcludesSilently --------------------
(****************************************************************************)
(* A planted bug: only the site that commits a view sends it to those whom  *)
(* it excludes.  The coordinator crashes, and its packet to one of them is  *)
(* lost.  That site suspects the coordinator and tells the next one, which  *)
(* is still in the old view, and then installs the new one; the excluded    *)
(* site waits for it forever.                                               *)
(****************************************************************************)
EXTENDS MCSiteViews

ToOrphaned(sent, s, q, views) ==
    IF q \in Sites(Last(views))
    THEN sent
    ELSE SendTo(sent, s, Sites(Last(views)) \ {s}, Commitment(views))
=============================================================================
