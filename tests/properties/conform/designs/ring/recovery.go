package main

import (
	"maps"
	"slices"

	"designs/harness"
)

// A new view stops the old ring. The token of the new one collects the members' unstable messages in its first
// rotation, and all store them in the second. Only then do they deliver them and install the view. So if one member
// installs it and another view interrupts the rest, their next recovery collects exactly the same messages.

func (n *Node) onView(view harness.View) {
	n.given, n.ring = append(n.given, view), view
	n.hop, n.held = 0, nil
	harness.CancelTimer("token")
	if n.isRepresentative() {
		n.visit(Token{Ring: view.ID, Phase: collecting})
	}
}

func (n *Node) collect(t *Token) {
	for _, m := range n.order.sorted() {
		if !slices.Contains(t.Recovered, m) {
			t.Recovered = append(t.Recovered, m)
		}
	}
}

// store skips the messages of a view that this member has already left in an interrupted recovery.
func (n *Node) store(t Token) {
	for _, m := range t.Recovered {
		if m.Ring == n.view.ID {
			n.order.messages[m.Seq] = m
		}
	}
}

func (n *Node) install() {
	n.deliverInOrder()
	n.deliverAfterGap()
	for _, view := range n.given {
		harness.Install(view)
	}
	n.view, n.given = n.ring, nil
	n.order = newOrder()
}

// deliverAfterGap delivers the remaining messages whose causes were delivered. That includes all of the survivors'.
func (n *Node) deliverAfterGap() {
	end := n.order.delivered
	isDelivered := map[int]bool{}
	for _, m := range n.order.sorted() {
		if m.Seq > end && m.After <= end && (m.Previous <= end || isDelivered[m.Previous]) {
			harness.Deliver(m.Text, m.Sender)
			isDelivered[m.Seq] = true
		}
	}
}

func (o order) sorted() []Message {
	return slices.SortedFunc(maps.Values(o.messages), func(a, b Message) int { return a.Seq - b.Seq })
}
