package main

import (
	"slices"

	"designs/harness"
)

const (
	perVisitMax = 16 // new messages for each visit of the token
	unstableMax = 80 // messages that not all are known to have
	missingMax  = 24 // requests on the token
)

// A Message is a multicast with its place in the order of its ring.
type Message struct {
	Ring   int    `json:"ring"`
	Seq    int    `json:"seq"`
	Text   string `json:"text"`
	Sender string `json:"sender"`

	// Its causes, which matter only after a gap that recovery cannot fill.
	After    int `json:"after"`    // how many messages its sender had delivered
	Previous int `json:"previous"` // the Seq of its sender's last message
}

// order is the state of the multicasts of one view.
type order struct {
	messages  map[int]Message // by Seq, without the stable ones
	delivered int
	stable    int // all members have delivered so many
	lastAru   int // the token's Aru after its last visit
	previous  int // the Seq of this member's last message
}

func newOrder() order {
	return order{messages: map[int]Message{}}
}

func (n *Node) maySend(t Token) bool {
	return len(n.queue) > 0 && t.Seq-n.order.stable < unstableMax
}

func (n *Node) multicastQueued(t *Token) {
	for count := 0; count < perVisitMax && n.maySend(*t); count++ {
		t.Seq++
		m := Message{Ring: t.Ring, Seq: t.Seq, Text: n.queue[0], Sender: n.me}
		m.After, m.Previous = n.order.delivered, n.order.previous
		n.queue, n.order.previous = n.queue[1:], m.Seq
		harness.Begin(m.Text)
		n.broadcast(m)
		n.onMessage(m)
	}
}

func (n *Node) broadcast(m Message) {
	for _, member := range n.ring.Members {
		if member != n.me {
			harness.Send(member, Packet{Type: "message", Message: &m})
		}
	}
}

// onMessage takes nothing during a recovery, since no message of a ring is sent before all have installed its view.
func (n *Node) onMessage(m Message) {
	if m.Ring == n.ring.ID && m.Seq > n.order.delivered {
		n.order.messages[m.Seq] = m
		n.deliverInOrder()
	}
}

func (n *Node) deliverInOrder() {
	o := &n.order
	for m, ok := o.messages[o.delivered+1]; ok; m, ok = o.messages[o.delivered+1] {
		harness.Deliver(m.Text, m.Sender)
		o.delivered++
	}
}

// retransmit serves the requests that it can, and leaves the others on the token.
func (n *Node) retransmit(t *Token) {
	var unserved []int
	for _, seq := range t.Missing {
		if m, ok := n.order.messages[seq]; ok {
			n.broadcast(m)
		} else if seq > n.order.stable {
			unserved = append(unserved, seq)
		}
	}
	t.Missing = unserved
}

func (n *Node) requestMissing(t *Token) {
	for seq := n.order.delivered + 1; seq <= t.Seq && len(t.Missing) < missingMax; seq++ {
		if _, ok := n.order.messages[seq]; !ok && !slices.Contains(t.Missing, seq) {
			t.Missing = append(t.Missing, seq)
		}
	}
}

// updateAru also forgets the stable messages: those below Aru at two visits in a row, so that nobody has lowered it.
func (n *Node) updateAru(t *Token) {
	o := &n.order
	if o.delivered < t.Aru || t.AruOwner == n.me || t.AruOwner == "" {
		t.Aru, t.AruOwner = o.delivered, n.me
		if t.Aru == t.Seq {
			t.AruOwner = ""
		}
	}
	for o.stable < min(t.Aru, o.lastAru) {
		o.stable++
		delete(o.messages, o.stable)
	}
	o.lastAru = t.Aru
}
