package main

// The oldest member of the view is the *sequencer*. For each ABCAST that it
// accepts, it multicasts a message of the kind "order" with the same text, and
// the members deliver the ABCASTs as they accept these. An order is an ordinary
// causal message, so it is never accepted before its ABCAST, and the flush gives
// all survivors the same orders.
//
// Unlike spec/multicast/Abcast.tla, there are no proposals: they are needed only if
// messages go to different, overlapping sets of destinations.

import "slices"

// orderAll lets the sequencer order the ABCASTs that wait. Like any multicast,
// an order must not begin during a view change.
func (n *Node) orderAll() {
	if n.me != n.view.Members[0] || n.blocked() {
		return
	}
	for len(n.unordered) > 0 {
		n.multicast("order", n.unordered[0].Text)
	}
}

// settled says whether this node has delivered all of its own ABCASTs. A CBCAST
// waits for that, because it is delivered at once, and they are among its causes.
func (n *Node) settled() bool {
	return !slices.ContainsFunc(n.unordered, func(m Message) bool { return n.view.Members[m.Rank] == n.me })
}

// deliverInOrder delivers the ABCAST that an order names.
func (n *Node) deliverInOrder(text string) {
	i := slices.IndexFunc(n.unordered, func(m Message) bool { return m.Text == text })
	n.deliver(n.unordered[i])
	n.unordered = slices.Delete(n.unordered, i, i+1)
}

// deliverUnordered delivers the ABCASTs that have no order at the end of a view.
// All survivors have the same ones, but have accepted them in different orders,
// so they sort them. A cause has a smaller sum of its timestamp than its effect.
func (n *Node) deliverUnordered() {
	slices.SortFunc(n.unordered, func(a, b Message) int {
		if difference := sum(a.Time) - sum(b.Time); difference != 0 {
			return difference
		}
		return a.Rank - b.Rank
	})
	for _, m := range n.unordered {
		n.deliver(m)
	}
	n.unordered = nil
}

func sum(counts []int) int {
	total := 0
	for _, count := range counts {
		total += count
	}
	return total
}
