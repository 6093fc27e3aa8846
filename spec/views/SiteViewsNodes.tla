--------------------------- MODULE SiteViewsNodes ----------------------------
(****************************************************************************)
(* Changing the list of nodes while the cluster runs.                       *)
(*                                                                          *)
(* The list is a part of the site view. So the sites decide it as they      *)
(* decide any view, and store it with their votes. The voters of view k     *)
(* decide view k + 1, whatever its list is. Since a list counts only from   *)
(* the view that has it, and that view counts only once it is installed,    *)
(* any list may follow any other: majorities of two lists need not          *)
(* intersect.                                                               *)
(*                                                                          *)
(* A site votes if the list of its view says so. The others take part in    *)
(* everything else, and may even coordinate: Paxos needs no vote of the     *)
(* proposer. A node that is removed from the list loses its vote in that    *)
(* view, and then stops its site.                                           *)
(*                                                                          *)
(* A request names the version that it creates. Of two requests that were   *)
(* based on the same list, one is dropped, and its author starts over.      *)
(*                                                                          *)
(* The models replace FirstView, Voters, MayRelist and WithNodes of         *)
(* SiteViews by the definitions here. No action changes.                    *)
(*                                                                          *)
(* Source: Lamport, Malkhi and Zhou, Reconfiguring a State Machine, 2010    *)
(* (each instance of consensus chooses the acceptors of the next).          *)
(* Python: src/vsync/protocols/site_views/definitions.py                    *)
(****************************************************************************)
EXTENDS SiteViews

(* The node of each site, and the nodes that vote in view 1. (Here each     *)
(* site is a node of its own, and all vote. Models and traces override      *)
(* these.)                                                                  *)
NodeOf(s)   == s
FirstVoters == {NodeOf(s) : s \in Range(Founders)}

(* A list: its version, and its nodes, of which some vote. Addresses are    *)
(* left out.                                                                *)
NodeList(version, nodes, voters) == [version |-> version, nodes |-> nodes, voters |-> voters]

Listing(view, list) ==
    [id |-> view.id, sites |-> view.sites, group |-> view.group, members |-> view.members,
     nodes |-> list]

(* The change that asks for a list.                                         *)
Relist(list) == Change("relist", list)

ListedFirstView ==
    Listing(SiteView(1, Founders, 0, <<>>),
            NodeList(0, {NodeOf(s) : s \in Range(Founders)}, FirstVoters))

VotersBy(list, view) == {s \in Sites(view) : NodeOf(s) \in list.voters}
ListedVoters(view)   == VotersBy(view.nodes, view)

(* The request is based on the list of this view, and leaves it a voter.    *)
FollowsList(view, c) == c.who.version = view.nodes.version + 1 /\ VotersBy(c.who, view) # {}

(* The next view has any one of the lists that are asked for (in Python,    *)
(* the first to arrive), unless its last voter fails in the same view.      *)
(* Otherwise it keeps the list.                                             *)
WithNextList(next, view, changes) ==
    LET asked == {list \in Whom(changes, "relist") : VotersBy(list, next) # {}}
    IN  {Listing(next, list) : list \in IF asked = {} THEN {view.nodes} ELSE asked}

(****************************************************************************)
(* Guarantees, besides all those of SiteViews                               *)
(****************************************************************************)

(* No Lost Change. A list is replaced only by one that was based on it. So  *)
(* each version is one list, and a node may adopt any list with a greater   *)
(* version.                                                                 *)
NoLostChangeInv ==
    \A v, w \in decided :
        w.id = v.id + 1 => w.nodes = v.nodes \/ w.nodes.version = v.nodes.version + 1

(* Some Voter. No change leaves a view that can have no successor.          *)
SomeVoterInv == \A v \in decided : Voters(v) # {}
=============================================================================
