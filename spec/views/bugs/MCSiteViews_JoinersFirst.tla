---------------------- MODULE MCSiteViews_JoinersFirst -----------------------
(****************************************************************************)
(* A planted bug: whoever joins is put first, as if it were the oldest.     *)
(****************************************************************************)
EXTENDS MCSiteViews

NewestFirst(list, gone, new) == new \o Without(list, gone)
=============================================================================
