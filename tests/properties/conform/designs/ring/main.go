// This program is a token ring after Totem (Amir, Moser, Melliar-Smith, Agarwal and Ciarfella, 1995). It implements
// the level "views". Unlike Totem it takes its views from the harness, so it has no protocol to gather the members.
//
//	main.go      the state of a member, and what it does with each input
//	token.go     passing the token around the ring, and holding it while nothing happens
//	order.go     sequence numbers, retransmission, flow control and stability
//	recovery.go  the three rotations that end a view
package main

import "designs/harness"

// A Packet is a "token", a "message", or "wake", which asks for a held token. There are no reliable links.
type Packet struct {
	Type    string   `json:"type"`
	Token   *Token   `json:"token,omitempty"`
	Message *Message `json:"message,omitempty"`
}

// A Node is a member.
type Node struct {
	me    string
	view  harness.View   // the last that it has installed
	given []harness.View // the later ones
	ring  harness.View   // the last of all, on which the token travels
	queue []string       // requested multicasts that have not begun

	hop      int    // of the last token that it has taken
	passed   Token  // the last that it has passed on
	held     *Token // only at the representative
	isWanted bool   // whether somebody waits for the token

	order order
}

func main() {
	harness.Run(start)
}

func start(init harness.Input) harness.Node[Packet] {
	n := &Node{me: init.NodeID, view: init.View, ring: init.View, order: newOrder()}
	if n.isRepresentative() {
		n.hold(Token{Ring: n.ring.ID, Phase: operating})
	}
	return n
}

// Handle takes an input of the harness.
func (n *Node) Handle(input harness.Input) {
	switch {
	case input.Type == "multicast":
		n.onMulticast(input.Message)
	case input.Type == "view":
		n.onView(input.View)
	case input.Timer == "hold":
		n.release()
	case input.Timer == "token":
		n.sendToken()
	}
}

// Receive takes a packet.
func (n *Node) Receive(from string, p Packet) {
	switch p.Type {
	case "token":
		n.onToken(*p.Token)
	case "message":
		n.onMessage(*p.Message)
	case "wake":
		n.wake()
	}
}

func (n *Node) onMulticast(message string) {
	n.queue = append(n.queue, message)
	if n.isRepresentative() {
		n.wake()
	} else if len(n.queue) == 1 {
		harness.Send(n.ring.Members[0], Packet{Type: "wake"})
	}
}

// isRepresentative is true of the oldest member, at which each rotation begins.
func (n *Node) isRepresentative() bool {
	return n.ring.Members[0] == n.me
}
