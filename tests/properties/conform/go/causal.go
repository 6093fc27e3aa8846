package main

// Every message is *accepted* in causal order, by the rule of spec/multicast/Cbcast.tla.
// A CBCAST is delivered as soon as it is accepted; an ABCAST then still waits
// for its turn in the total order.
//
// A member keeps each message until it is *stable*, which means that all members
// have accepted it. Until then, it may have to forward the message in a flush.

import "slices"

const (
	statusTimer = "status"
	statusMS    = 10 // how long a member waits before it reports what it has accepted
)

// A Message is one multicast. Its view, rank and number identify it.
type Message struct {
	Kind string `json:"kind"` // "cbcast", "abcast", or "order" (total.go)
	Text string `json:"text"`
	View int    `json:"view"` // the view in which it was multicast
	Rank int    `json:"rank"` // the position of its sender in that view
	Time []int  `json:"time"` // what its sender had accepted, including this message
}

// number is 1 for the first message of a sender in a view, and so on.
func (m Message) number() int {
	return m.Time[m.Rank]
}

func (m Message) same(other Message) bool {
	return m.View == other.View && m.Rank == other.Rank && m.number() == other.number()
}

// multicast sends a new message to the view, and accepts it here at once.
func (n *Node) multicast(kind, text string) {
	rank := slices.Index(n.view.Members, n.me)
	n.accepted[rank]++
	m := Message{Kind: kind, Text: text, View: n.view.ID, Rank: rank, Time: slices.Clone(n.accepted)}
	n.held = append(n.held, m)
	n.sendToAll(Payload{Type: "multicast", Messages: []Message{m}})
	n.accept(m)
}

// hold keeps a message that has arrived, unless it is known. A flush brings
// many that are.
func (n *Node) hold(m Message) {
	old := m.View < n.view.ID || m.View == n.view.ID && m.number() <= n.accepted[m.Rank]
	if !old && !slices.ContainsFunc(n.held, m.same) {
		n.held = append(n.held, m)
	}
}

// acceptable says whether m is the next message of its sender, and all that the
// sender had accepted before is accepted here too.
func (n *Node) acceptable(m Message) bool {
	if m.View != n.view.ID || m.number() != n.accepted[m.Rank]+1 {
		return false
	}
	for rank, count := range m.Time {
		if rank != m.Rank && count > n.accepted[rank] {
			return false
		}
	}
	return true
}

// acceptAll accepts held messages until none is acceptable.
func (n *Node) acceptAll() {
	for {
		i := slices.IndexFunc(n.held, n.acceptable)
		if i < 0 {
			return
		}
		n.accepted[n.held[i].Rank]++
		n.accept(n.held[i])
	}
}

// accept acts on a message that has just been counted in n.accepted.
func (n *Node) accept(m Message) {
	switch m.Kind {
	case "cbcast":
		n.deliver(m)
	case "abcast":
		n.unordered = append(n.unordered, m)
	case "order":
		n.deliverInOrder(m.Text)
	}
	if !n.statusDue {
		n.statusDue = true
		n.out.tell(Body{Type: "set_timer", Timer: statusTimer, AfterMS: statusMS})
	}
}

// sendStatus is called when the status timer fires.
func (n *Node) sendStatus() {
	n.statusDue = false
	n.sendToAll(Payload{Type: "status", View: n.view.ID, Accepted: slices.Clone(n.accepted)})
}

// stable says whether every member is known to have accepted m.
func (n *Node) stable(m Message) bool {
	if m.View != n.view.ID {
		return false
	}
	for _, member := range n.view.Members {
		accepted := n.heard[member]
		if member == n.me {
			accepted = n.accepted
		}
		if accepted == nil || accepted[m.Rank] < m.number() {
			return false
		}
	}
	return true
}

func (n *Node) forgetStable() {
	n.held = slices.DeleteFunc(n.held, n.stable)
}
