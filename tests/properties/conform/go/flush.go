package main

// A view change takes the two rounds of spec/multicast/Flush.tla:
//
//  1. A member that is told of a view stops multicasting, and sends "flush" with
//     all messages that it holds: "now you have all that I had".
//  2. When it has "flush" from all members of that view, it sends "ready": "I have
//     all that anyone had".
//  3. When it has "ready" from all of them, it delivers what is left and installs.
//
// Without the second round, a member could install the view with a message that
// only it has, and crash before its flush reaches anyone.
//
// If a further view comes meanwhile, the rounds begin again for that one, and at
// their end the member installs both.

import "slices"

// latest is the last view that this node has been told of.
func (n *Node) latest() View {
	if len(n.coming) == 0 {
		return n.view
	}
	return n.coming[len(n.coming)-1]
}

// blocked says whether a view change is in progress.
func (n *Node) blocked() bool {
	return len(n.coming) > 0
}

// beginFlush is the first round. From now on this node must not listen to the
// excluded members: it could get a message that its flush has not carried.
func (n *Node) beginFlush(view View) {
	for _, member := range n.latest().Members {
		if !slices.Contains(view.Members, member) {
			n.links[member].stopTimer()
			delete(n.links, member)
		}
	}
	n.coming = append(n.coming, view)
	n.flushed[n.me] = view.ID
	n.sendToAll(Payload{Type: "flush", View: view.ID, Messages: slices.Clone(n.held)})
}

// continueFlush begins the second round when the first is complete, and installs
// when the second is.
func (n *Node) continueFlush() {
	if !n.blocked() {
		return
	}
	target := n.latest()
	if n.ready[n.me] < target.ID && allReached(n.flushed, target) {
		n.ready[n.me] = target.ID
		n.sendToAll(Payload{Type: "ready", View: target.ID})
	}
	if allReached(n.ready, target) {
		for _, view := range n.coming {
			n.install(view)
		}
		n.coming = nil
	}
}

// allReached says whether every member of the view has taken a round for it.
func allReached(round map[string]int, view View) bool {
	for _, member := range view.Members {
		if round[member] < view.ID {
			return false
		}
	}
	return true
}

// install ends the current view. A message of it that is still not accepted has
// lost a cause in a crash. It lacks that cause everywhere, so all drop it.
func (n *Node) install(view View) {
	n.deliverUnordered()
	n.held = slices.DeleteFunc(n.held, func(m Message) bool { return m.View < view.ID })
	n.out.tell(Body{Type: "install", View: &view})
	n.enter(view)
	n.acceptAll() // members that installed the view earlier may have multicast in it
}

// enter starts the counts of a new view.
func (n *Node) enter(view View) {
	n.view = view
	n.accepted = make([]int, len(view.Members))
	n.heard = map[string][]int{}
}
