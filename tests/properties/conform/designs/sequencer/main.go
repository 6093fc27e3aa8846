// This program orders all messages by a sequencer, and agrees on each view by one instance of Paxos.
// It implements the level "state".
//
//	main.go   the state of a node, and what it does with each input
//	link.go   reliable FIFO links
//	order.go  the sequencer, stability, and the messages that end a view
//	paxos.go  agreement on the next view
//	views.go  joining, and installing a view
package main

import (
	"strings"

	"designs/harness"
)

// A Packet is what a link carries. Its Type says which fields are used.
type Packet struct {
	Type     string    `json:"type"`
	View     int       `json:"view"` // the view in which it was sent
	Entry    *Entry    `json:"entry,omitempty"`
	Count    int       `json:"count,omitempty"`
	Ballot   *Ballot   `json:"ballot,omitempty"`
	Report   *Report   `json:"report,omitempty"`
	Accepted *Proposal `json:"accepted,omitempty"`
	Change   *Change   `json:"change,omitempty"`
	Joiner   string    `json:"joiner,omitempty"`
	State    []string  `json:"state,omitempty"`
}

// A Node is a member, or wants to become one.
type Node struct {
	me        string
	view      harness.View // its ID is 0 until the node has joined
	suspected map[string]bool
	links     map[string]*link
	loopback  []Packet // packets to itself, which are handled at the end of the step
	queue     []string // requested multicasts that have not begun
	state     []string // all messages that the group has delivered
	contacts  []string // whom to ask for admission
	joiners   []string // who has asked for admission
	admitted  []string // all who are or were members
	order     order
	paxos     paxos
}

func main() {
	harness.Run(start)
}

func start(init harness.Input) harness.Node[Frame] {
	n := &Node{me: init.NodeID, view: init.View, contacts: init.NodeIDs, admitted: init.View.Members}
	n.suspected, n.links = map[string]bool{}, map[string]*link{}
	n.order = newOrder()
	n.askToJoin()
	return n
}

// Handle takes an input of the harness.
func (n *Node) Handle(input harness.Input) {
	switch input.Type {
	case "multicast":
		n.queue = append(n.queue, input.Message)
	case "suspect":
		n.suspected[input.Node] = true
		n.link(input.Node).pause()
	case "trust":
		delete(n.suspected, input.Node)
		n.link(input.Node).resume()
	case "timer":
		switch kind, peer, _ := strings.Cut(input.Timer, " "); kind {
		case "retransmit":
			n.link(peer).onTimeout()
		case "ballot":
			n.onBackoffOver()
		case "join":
			n.askToJoin()
		}
	}
	n.finishStep()
}

// Receive takes a frame from the network.
func (n *Node) Receive(from string, frame Frame) {
	for _, packet := range n.link(from).receive(frame) {
		n.dispatch(from, packet)
	}
	n.finishStep()
}

// finishStep does whatever the input has made possible.
func (n *Node) finishStep() {
	for {
		if n.isMember() {
			n.coordinate()
			n.submitQueued()
		}
		if len(n.loopback) == 0 {
			return
		}
		packet := n.loopback[0]
		n.loopback = n.loopback[1:]
		n.dispatch(n.me, packet)
	}
}

func (n *Node) dispatch(from string, p Packet) {
	switch {
	case p.Type == "join":
		n.onJoin(from, p.Joiner)
	case p.Type == "welcome":
		n.onWelcome(*p.Change, p.State)
	case p.View != n.view.ID:
		// It is of an earlier view. A later one is impossible, since each node announces a view before it uses it.
	case p.Type == "submit":
		n.onSubmit(*p.Entry)
	case p.Type == "ordered":
		n.onOrdered(*p.Entry, p.Count)
	case p.Type == "progress":
		n.order.progress[from] = p.Count
	case p.Type == "prepare":
		n.onPrepare(from, *p.Ballot)
	case p.Type == "promise":
		n.onPromise(from, p)
	case p.Type == "accept":
		n.onAccept(from, Proposal{*p.Ballot, *p.Change})
	case p.Type == "accepted":
		n.onAccepted(from, *p.Ballot)
	case p.Type == "reject":
		n.notice(*p.Ballot)
	case p.Type == "decided":
		n.onDecided(*p.Change)
	}
}

func (n *Node) isMember() bool {
	return n.view.ID > 0
}

func (n *Node) link(peer string) *link {
	if n.links[peer] == nil {
		n.links[peer] = newLink(peer)
	}
	return n.links[peer]
}

func (n *Node) send(to string, p Packet) {
	p.View = n.view.ID
	if to == n.me {
		n.loopback = append(n.loopback, p)
	} else {
		n.link(to).send(p)
	}
}

func (n *Node) sendToAll(p Packet) {
	for _, member := range n.view.Members {
		n.send(member, p)
	}
}

// trusted returns those of the nodes that are not suspected, in the same order.
func (n *Node) trusted(nodes []string) (trusted []string) {
	for _, node := range nodes {
		if !n.suspected[node] {
			trusted = append(trusted, node)
		}
	}
	return trusted
}
