package main

import (
	"slices"

	"designs/harness"
)

const joinPeriodMS = 200

// A Change ends a view with its final log, and begins the next.
type Change struct {
	Log      Log          `json:"log"`
	Next     harness.View `json:"next"`
	Joiners  []string     `json:"joiners"`
	Admitted []string     `json:"admitted"` // all who were ever members, with the joiners
}

func (n *Node) newChange(survivors []string, reports []Report) Change {
	joiners := n.trusted(n.joiners)
	next := harness.View{ID: n.view.ID + 1, Members: slices.Concat(survivors, joiners)}
	return Change{Log: finalLog(reports), Next: next, Joiners: joiners, Admitted: slices.Concat(n.admitted, joiners)}
}

func (n *Node) askToJoin() {
	if n.isMember() {
		return
	}
	for _, contact := range n.trusted(n.contacts) {
		n.send(contact, Packet{Type: "join", Joiner: n.me})
	}
	harness.SetTimer("join", joinPeriodMS)
}

// onJoin passes a joiner's request on to the coordinator, which the joiner may not know.
func (n *Node) onJoin(from, joiner string) {
	if !n.isMember() || slices.Contains(n.admitted, joiner) {
		return
	}
	if !slices.Contains(n.joiners, joiner) {
		n.joiners = append(n.joiners, joiner)
	}
	if from == joiner {
		n.send(n.coordinator(), Packet{Type: "join", Joiner: joiner})
	}
}

func (n *Node) onDecided(change Change) {
	if !slices.Contains(change.Next.Members, n.me) {
		harness.Excluded()
		return
	}
	n.deliverRest(change.Log)
	n.announce(change)
	harness.Install(change.Next)
	n.enter(change)
}

func (n *Node) onWelcome(change Change, state []string) {
	if n.isMember() {
		return
	}
	n.state = state
	n.announce(change)
	harness.Join(change.Next, state)
	n.enter(change)
}

// announce is called by every member of a new view, since the coordinator may crash after it has told only some.
// On each link, it thus precedes the packets of that view.
func (n *Node) announce(change Change) {
	for _, member := range change.Next.Members {
		if slices.Contains(change.Joiners, member) {
			n.send(member, Packet{Type: "welcome", Change: &change, State: n.state})
		} else if member != n.me {
			n.link(member).send(Packet{Type: "decided", View: change.Next.ID - 1, Change: &change})
		}
	}
}

func (n *Node) enter(change Change) {
	n.view, n.admitted = change.Next, change.Admitted
	n.joiners = slices.DeleteFunc(n.joiners, func(joiner string) bool { return slices.Contains(n.admitted, joiner) })
	n.order = newOrder()
	n.paxos = paxos{}
	harness.CancelTimer("ballot")
}
