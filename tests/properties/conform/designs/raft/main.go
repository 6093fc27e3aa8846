// This program adapts etcd's Raft library to the level "log" (docs/reference/conform-log.md). It only translates:
// it repeats no request, and drops no duplicate. storage.go has what survives a restart.
package main

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	seeded "math/rand"
	"slices"
	"strconv"

	"designs/harness"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const tickMS = 100 // as in etcd: a heartbeat every tick, and an election after 10 to 19 without one

// A Packet is a message of the library, with the name of its type for the search and for those who read a run.
type Packet struct {
	Type string          `json:"type"`
	Raft *raftpb.Message `json:"raft"`
}

// A Node is a member. The Raft ID of n3 is 3.
type Node struct {
	raft    *raft.RawNode
	storage *raft.MemoryStorage
	list    []string // the state machine
	applied uint64   // an index of the library, which also counts empty entries and changes of membership
	members *raftpb.ConfState
	reads   []raft.ReadState // each waits until its index is applied
}

func main() {
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	harness.Run(start, "restart", "read", "compact", "membership")
}

func start(init harness.Input) harness.Node[Packet] {
	// The library draws its election timeouts from crypto/rand, so a run would never repeat.
	rand.Reader = seeded.New(seeded.NewSource(init.Seed))
	n := &Node{storage: restore(init)}
	n.install(must(n.storage.Snapshot()))
	n.raft = must(raft.NewRawNode(&raft.Config{
		ID:                raftID(init.NodeID),
		Storage:           n.storage,
		ElectionTick:      10,
		HeartbeatTick:     1,
		MaxSizePerMsg:     64, // so that a follower catches up in several messages
		MaxInflightMsgs:   256,
		StepDownOnRemoval: true,
	}))
	harness.SetTimer("tick", tickMS)
	n.advance()
	return n
}

// Handle takes an input of the harness.
func (n *Node) Handle(input harness.Input) {
	var refusal error
	switch input.Type {
	case "timer":
		harness.SetTimer("tick", tickMS)
		n.raft.Tick()
	case "propose":
		refusal = n.raft.Propose([]byte(input.ID))
	case "read":
		n.raft.ReadIndex([]byte(input.ID))
	case "compact":
		n.takeSnapshot()
		_ = n.storage.Compact(n.applied) // it fails if there is nothing to discard
	case "add_node":
		refusal = n.change(raftpb.ConfChangeAddNode, input)
	case "remove_node":
		refusal = n.change(raftpb.ConfChangeRemoveNode, input)
	}
	if refusal != nil {
		harness.Refused(input.ID)
	}
	n.advance()
}

func (n *Node) change(kind raftpb.ConfChangeType, input harness.Input) error {
	return n.raft.ProposeConfChange(&raftpb.ConfChange{Type: &kind, NodeId: new(raftID(input.Node)), Context: []byte(input.ID)})
}

// Receive takes a packet. The library refuses those of strangers, and proposals if it knows no leader: that is a loss.
func (n *Node) Receive(from string, packet Packet) {
	_ = n.raft.Step(packet.Raft)
	n.advance()
}

// advance does what the library asks for. The order matters: a packet may promise what was to be stored.
func (n *Node) advance() {
	for n.raft.HasReady() {
		ready := n.raft.Ready()
		save(n.storage, ready)
		n.send(ready.Messages)
		if !raft.IsEmptySnap(ready.Snapshot) {
			n.install(ready.Snapshot)
		}
		for _, entry := range ready.CommittedEntries {
			n.apply(entry)
		}
		n.reads = slices.DeleteFunc(append(n.reads, ready.ReadStates...), n.answer)
		n.raft.Advance(ready)
	}
}

func (n *Node) send(messages []*raftpb.Message) {
	for _, m := range messages {
		harness.Send(fmt.Sprint("n", m.GetTo()), Packet{m.GetType().String(), m})
		if m.GetType() == raftpb.MsgSnap { // until it is told so, the library sends that follower nothing more
			n.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFinish)
		}
	}
}

func (n *Node) apply(entry *raftpb.Entry) {
	n.applied = entry.GetIndex()
	if entry.GetType() == raftpb.EntryConfChange {
		change := &raftpb.ConfChange{}
		harness.Must(proto.Unmarshal(entry.Data, change))
		n.members = n.raft.ApplyConfChange(change)
		n.takeSnapshot() // a new node rejects a snapshot in which it is no member
		harness.OK(string(change.Context))
	} else if len(entry.Data) > 0 { // each leader begins with an empty entry
		n.list = append(n.list, string(entry.Data))
		harness.Apply(len(n.list), string(entry.Data))
		harness.OK(string(entry.Data))
	}
}

// answer answers a read if that is possible yet, and returns whether it was.
func (n *Node) answer(read raft.ReadState) bool {
	if read.Index > n.applied {
		return false
	}
	harness.Answer(string(read.RequestCtx), n.list)
	return true
}

func (n *Node) takeSnapshot() {
	snapshot, err := n.storage.CreateSnapshot(n.applied, n.members, must(json.Marshal(n.list)))
	if err != raft.ErrSnapOutOfDate {
		harness.Store(map[string]any{"snapshot": must(snapshot, err)})
	}
}

func (n *Node) install(snapshot *raftpb.Snapshot) {
	n.applied, n.members, n.list = snapshot.GetMetadata().GetIndex(), snapshot.GetMetadata().GetConfState(), nil
	if len(snapshot.Data) > 0 {
		harness.Must(json.Unmarshal(snapshot.Data, &n.list))
	}
	harness.Snapshot(n.list)
}

func raftID(name string) uint64 {
	return must(strconv.ParseUint(name[1:], 10, 64))
}

func must[T any](value T, err error) T {
	harness.Must(err)
	return value
}
