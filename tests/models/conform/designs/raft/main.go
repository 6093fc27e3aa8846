// This program is total order multicast on etcd's Raft library, for the level "total" with restarts.
//
//	main.go      drives the library: ticks, packets, and what it asks for in return
//	storage.go   what survives a restart
//	sessions.go  delivers each message once and in its sender's order, although proposals are lost and repeated
package main

import (
	"crypto/rand"
	"io"
	"log"
	seeded "math/rand"
	"slices"

	"designs/harness"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

const tickMS = 100 // as in etcd: a heartbeat every tick, and an election after 10 to 19 without one

// A Packet is a message of the library, with the name of its type for those who read a run.
type Packet struct {
	Type string         `json:"type"`
	Raft raftpb.Message `json:"raft"`
}

// A Node is a member. Its Raft ID is its position in members, from 1.
type Node struct {
	members  []string
	raft     *raft.RawNode
	storage  *raft.MemoryStorage
	sessions *sessions
}

func main() {
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	harness.Run(start, "restart", "uniform")
}

func start(init harness.Input) harness.Node[Packet] {
	id := slices.Index(init.NodeIDs, init.NodeID) + 1
	// The library draws its election timeouts from crypto/rand, so a run would never repeat.
	rand.Reader = seeded.New(seeded.NewSource(int64(100*init.NowMS + id)))

	n := &Node{members: init.NodeIDs, storage: restore(init), sessions: newSessions(init, countBoot(init))}
	config := raft.Config{
		ID:              uint64(id),
		Storage:         n.storage,
		ElectionTick:    10,
		HeartbeatTick:   1,
		MaxSizePerMsg:   4096,
		MaxInflightMsgs: 256,
	}
	var err error
	n.raft, err = raft.NewRawNode(&config)
	harness.Must(err)
	harness.SetTimer("tick", tickMS)
	n.advance()
	return n
}

// Handle takes an input of the harness.
func (n *Node) Handle(input harness.Input) {
	switch input.Type {
	case "multicast":
		harness.Begin(input.Message)
		n.propose(n.sessions.add(input.Message))
	case "timer":
		harness.SetTimer("tick", tickMS)
		n.raft.Tick()
		n.propose(n.sessions.pending)
	}
	n.advance()
}

// Receive takes a packet. The library refuses a proposal if it knows no leader, which is like a loss.
func (n *Node) Receive(from string, packet Packet) {
	_ = n.raft.Step(packet.Raft)
	n.advance()
}

// propose may fail without notice, so each tick repeats what is pending.
func (n *Node) propose(batch Batch) {
	if len(batch.Messages) > 0 {
		_ = n.raft.Propose(batch.encode())
	}
}

// advance does what the library asks for. The order matters: a packet may promise what was to be stored.
func (n *Node) advance() {
	for n.raft.HasReady() {
		ready := n.raft.Ready()
		save(n.storage, ready.HardState, ready.Entries)
		n.send(ready.Messages)
		n.sessions.apply(ready.CommittedEntries)
		n.raft.Advance(ready)
	}
}

func (n *Node) send(messages []raftpb.Message) {
	for _, m := range messages {
		harness.Send(n.members[m.To-1], Packet{m.Type.String(), m})
	}
}
