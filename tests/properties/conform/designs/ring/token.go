package main

import (
	"slices"

	"designs/harness"
)

const (
	holdMS       = 100
	retransmitMS = 150 // longer than a rotation with a hold
)

// The phases of a ring. Each but the last takes one rotation.
const (
	collecting = iota
	storing
	installing
	operating
)

// A Token is the right to multicast, or to take a step of the recovery.
type Token struct {
	Ring  int `json:"ring"`
	Hop   int `json:"hop"` // how often it was passed on, which tells it from its copies
	Phase int `json:"phase"`

	Seq      int    `json:"seq"`                 // the number of the last message
	Aru      int    `json:"aru"`                 // "all received up to", as far as the token has seen
	AruOwner string `json:"aru_owner,omitempty"` // who has lowered Aru, and alone may raise it
	Missing  []int  `json:"missing,omitempty"`   // requests for retransmission

	Recovered []Message `json:"recovered,omitempty"`
}

func (n *Node) onToken(t Token) {
	if t.Ring != n.ring.ID || t.Hop <= n.hop {
		return // one that has overtaken its view will be sent again
	}
	n.hop = t.Hop
	switch {
	case !n.isRepresentative():
		n.visit(t)
	case t.Phase != operating:
		t.Phase++
		n.visit(t)
	case t.Seq == n.passed.Seq && t.Aru == n.passed.Aru && !n.isWanted && !n.maySend(t):
		n.hold(t)
	default:
		n.visit(t)
	}
}

// visit does what the token allows, and passes it on.
func (n *Node) visit(t Token) {
	switch t.Phase {
	case collecting:
		n.collect(&t)
	case storing:
		n.store(t)
	case installing:
		n.install()
		t.Recovered = nil
	case operating:
		n.retransmit(&t)
		n.multicastQueued(&t)
		n.requestMissing(&t)
		n.updateAru(&t)
	}
	t.Hop++
	n.passed, n.isWanted = t, false
	n.sendToken()
}

// sendToken is repeated until the token returns.
func (n *Node) sendToken() {
	members := n.ring.Members
	successor := members[(slices.Index(members, n.me)+1)%len(members)]
	harness.Send(successor, Packet{Type: "token", Token: &n.passed})
	harness.SetTimer("token", retransmitMS)
}

// hold slows the token down after a rotation that has changed nothing.
func (n *Node) hold(t Token) {
	n.held = &t
	harness.SetTimer("hold", holdMS)
}

func (n *Node) wake() {
	n.isWanted = true
	n.release()
}

func (n *Node) release() {
	if t := n.held; t != nil {
		n.held = nil
		harness.CancelTimer("hold")
		n.visit(*t)
	}
}
