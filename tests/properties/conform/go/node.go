package main

// A Payload is what one member tells another over their link.
type Payload struct {
	// "multicast": here is a new message.
	// "status":    I have accepted this much in this view (causal.go).
	// "flush":     I have been told of this view, and hold these messages (flush.go).
	// "ready":     I have the flush of every member of this view (flush.go).
	Type     string    `json:"type"`
	View     int       `json:"view,omitempty"`
	Messages []Message `json:"messages,omitempty"`
	Accepted []int     `json:"accepted,omitempty"`
}

// A Node is one member of the group.
type Node struct {
	out      Output
	me       string
	links    map[string]*Link // to the other members of the latest view
	requests []Body           // the multicasts that have not begun yet

	// causal.go
	held      []Message        // received and not stable; of this view or a later one
	accepted  []int            // by rank, how many messages of this view are accepted
	heard     map[string][]int // the last such vector of each other member
	statusDue bool             // the status timer is running

	// total.go
	unordered []Message // the accepted ABCASTs that wait for their turn

	// flush.go
	view    View           // the installed view
	coming  []View         // the later views that the harness has given
	flushed map[string]int // by member, the last view for which it has sent "flush"
	ready   map[string]int // and "ready"
}

func newNode(out Output, first View) *Node {
	n := &Node{
		out:     out,
		me:      out.me,
		links:   map[string]*Link{},
		flushed: map[string]int{},
		ready:   map[string]int{},
	}
	for _, member := range first.Members {
		if member != n.me {
			n.links[member] = newLink(out, member)
		}
	}
	n.enter(first)
	return n
}

// step records what the input says, and then does all that has become possible.
func (n *Node) step(input Envelope) {
	switch body := input.Body; {
	case input.Src != harnessName:
		n.receivePacket(input.Src, body)
	case body.Type == "multicast":
		n.requests = append(n.requests, body)
	case body.Type == "view":
		n.beginFlush(*body.View)
	case body.Type == "timer" && body.Timer == statusTimer:
		n.sendStatus()
	case body.Type == "timer":
		n.links[body.Timer].repeat()
	}
	n.acceptAll()
	n.continueFlush()
	n.orderAll()
	n.beginRequests()
	n.forgetStable()
}

func (n *Node) receivePacket(peer string, packet Body) {
	link, ok := n.links[peer]
	if !ok {
		return // the peer is excluded: see beginFlush
	}
	for _, payload := range link.receive(packet) {
		for _, m := range payload.Messages {
			n.hold(m)
		}
		switch payload.Type {
		case "status":
			if payload.View == n.view.ID {
				n.heard[peer] = payload.Accepted
			}
		case "flush":
			n.flushed[peer] = payload.View
		case "ready":
			n.ready[peer] = payload.View
		}
	}
}

// beginRequests multicasts what the application has asked for, in that order,
// and stops at a request that has to wait.
func (n *Node) beginRequests() {
	for len(n.requests) > 0 && !n.blocked() {
		request := n.requests[0]
		if request.Primitive == "cbcast" && !n.settled() {
			return
		}
		n.requests = n.requests[1:]
		n.out.tell(Body{Type: "multicast_ok", Message: request.Message})
		n.multicast(request.Primitive, request.Message)
		n.orderAll()
	}
}

// sendToAll sends a payload to the other members of the latest view.
func (n *Node) sendToAll(payload Payload) {
	for _, member := range n.latest().Members {
		if member != n.me {
			n.links[member].send(payload)
		}
	}
}

// deliver gives a message to the application.
func (n *Node) deliver(m Message) {
	n.out.tell(Body{Type: "deliver", Message: m.Text, Sender: n.view.Members[m.Rank]})
}
