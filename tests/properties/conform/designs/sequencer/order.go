package main

import (
	"slices"

	"designs/harness"
)

const (
	unorderedMax  = 64 // how many multicasts of a member may wait for the sequencer
	progressEvery = 8  // after how many deliveries a member tells the sequencer
)

// An Entry is a message in the log of a view.
type Entry struct {
	Message string `json:"message"`
	Sender  string `json:"sender"`
}

// A Log is the messages of a view, without the first ones, which are stable: all members have delivered them.
type Log struct {
	Stable  int     `json:"stable"`
	Entries []Entry `json:"entries"`
}

func (l Log) end() int {
	return l.Stable + len(l.Entries)
}

// A Report is what a member has of a view when it stops taking part in it.
type Report struct {
	Log       Log     `json:"log"`       // what it has delivered
	Unordered []Entry `json:"unordered"` // its own multicasts that it has not delivered
}

// order is the state of the multicasts of one view. The oldest member is the sequencer.
type order struct {
	Report
	progress map[string]int // at the sequencer: how many messages each member has delivered
}

func newOrder() order {
	return order{progress: map[string]int{}}
}

func (n *Node) submitQueued() {
	for len(n.queue) > 0 && len(n.order.Unordered) < unorderedMax && !n.isFrozen() {
		entry := Entry{n.queue[0], n.me}
		n.queue = n.queue[1:]
		harness.Begin(entry.Message)
		n.order.Unordered = append(n.order.Unordered, entry)
		n.send(n.view.Members[0], Packet{Type: "submit", Entry: &entry})
	}
}

// onSubmit needs no sequence numbers, because the links keep the order.
func (n *Node) onSubmit(entry Entry) {
	if !n.isFrozen() {
		n.sendToAll(Packet{Type: "ordered", Entry: &entry, Count: n.stableCount()})
	}
}

func (n *Node) stableCount() int {
	stable := n.order.Log.end()
	for _, member := range n.view.Members {
		stable = min(stable, n.order.progress[member])
	}
	return stable
}

func (n *Node) onOrdered(entry Entry, stable int) {
	if n.isFrozen() {
		return
	}
	n.deliver(entry)
	log := &n.order.Log
	log.Entries = append(log.Entries, entry)
	if stable > log.Stable {
		log.Stable, log.Entries = stable, log.Entries[stable-log.Stable:]
	}
	if entry.Sender == n.me {
		n.order.Unordered = n.order.Unordered[1:]
	}
	if log.end()%progressEvery == 0 {
		n.send(n.view.Members[0], Packet{Type: "progress", Count: log.end()})
	}
}

func (n *Node) deliver(entry Entry) {
	harness.Deliver(entry.Message, entry.Sender)
	n.state = append(n.state, entry.Message)
}

// finalLog returns all messages of a view: the longest log of a survivor, and then their unordered multicasts.
func finalLog(reports []Report) Log {
	final := reports[0].Log
	for _, report := range reports {
		if report.Log.end() > final.end() {
			final = report.Log
		}
	}
	final.Entries = slices.Clone(final.Entries)
	for _, report := range reports {
		for _, entry := range report.Unordered {
			if !slices.Contains(final.Entries, entry) {
				final.Entries = append(final.Entries, entry)
			}
		}
	}
	return final
}

// deliverRest delivers what this member lacks of the final log.
func (n *Node) deliverRest(final Log) {
	for i, entry := range final.Entries {
		if final.Stable+i >= n.order.Log.end() {
			n.deliver(entry)
		}
	}
}
