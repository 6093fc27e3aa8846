// This program adapts the Raft library of etcd 3.1 to 3.3 to the level "log". It only translates: it repeats no
// request, and drops no duplicate. Its nodes do not restart. The argument "prevote" turns on the option PreVote.
package main

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"sync"
	_ "unsafe"

	"github.com/coreos/etcd/raft"
	"github.com/coreos/etcd/raft/raftpb"
	"libraries/harness"
)

const tickMS = 100 // a heartbeat every tick, and an election after 5 to 9 without one

// The library seeds its election timeouts with the time, and has no option for that.
//
//go:linkname libraryRand github.com/coreos/etcd/raft.globalRand
var libraryRand *struct {
	sync.Mutex
	rand *rand.Rand
}

type Packet struct {
	Type string         `json:"type"`
	Raft raftpb.Message `json:"raft"`
}

type Node struct {
	raft    *raft.RawNode
	storage *raft.MemoryStorage
	list    []string // the state machine
	lengths []int    // its length at each applied index of the library, which also counts empty entries
	reads   []raft.ReadState
}

func main() {
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	harness.Run(start, "read")
}

// start begins with a snapshot at index 1, which names the members.
func start(init harness.Input) harness.Node[Packet] {
	libraryRand.rand = rand.New(rand.NewSource(init.Seed))
	first := raftpb.SnapshotMetadata{Index: 1, Term: 1}
	for _, name := range init.NodeIDs {
		first.ConfState.Nodes = append(first.ConfState.Nodes, raftID(name))
	}
	n := &Node{storage: raft.NewMemoryStorage(), lengths: []int{0, 0}}
	harness.Must(n.storage.ApplySnapshot(raftpb.Snapshot{Metadata: first}))
	harness.Must(n.storage.SetHardState(raftpb.HardState{Term: 1, Commit: 1}))
	n.raft = must(raft.NewRawNode(&raft.Config{
		ID: raftID(init.NodeID), Storage: n.storage, PreVote: slices.Contains(os.Args, "prevote"),
		ElectionTick: 5, HeartbeatTick: 1, MaxSizePerMsg: 4096, MaxInflightMsgs: 256,
	}, nil))
	harness.SetTimer("tick", tickMS)
	n.advance()
	return n
}

func (n *Node) Handle(input harness.Input) {
	switch input.Type {
	case "timer":
		harness.SetTimer("tick", tickMS)
		n.raft.Tick()
	case "propose":
		harness.Must(n.raft.Propose([]byte(input.ID))) // these releases drop a proposal without an error
	case "read":
		n.raft.ReadIndex([]byte(input.ID))
	}
	n.advance()
}

func (n *Node) Receive(from string, packet Packet) {
	harness.Must(n.raft.Step(packet.Raft))
	n.advance()
}

// advance does what the library asks for.
func (n *Node) advance() {
	for n.raft.HasReady() {
		ready := n.raft.Ready()
		harness.Must(n.storage.Append(ready.Entries))
		// The library goes through its peers in the order of a hash table.
		slices.SortStableFunc(ready.Messages, func(a, b raftpb.Message) int { return cmp.Compare(a.To, b.To) })
		for _, m := range ready.Messages {
			harness.Send(fmt.Sprint("n", m.To), Packet{m.Type.String(), m})
		}
		for _, entry := range ready.CommittedEntries {
			if id := string(entry.Data); id != "" { // each leader begins with an empty entry
				n.list = append(n.list, id)
				harness.Apply(len(n.list), id)
				harness.OK(id)
			}
			n.lengths = append(n.lengths, len(n.list))
		}
		n.reads = slices.DeleteFunc(append(n.reads, ready.ReadStates...), n.answer)
		n.raft.Advance(ready)
	}
}

// answer answers a read if its index is applied, and returns whether it was. It gives the list as it was at that index:
// an application that applies entries in the background, as etcd does, may have got no further.
func (n *Node) answer(read raft.ReadState) bool {
	isApplied := int(read.Index) < len(n.lengths)
	if isApplied {
		harness.Answer(string(read.RequestCtx), n.list[:n.lengths[read.Index]])
	}
	return isApplied
}

func raftID(name string) uint64 {
	return must(strconv.ParseUint(name[1:], 10, 64))
}

func must[T any](value T, err error) T {
	harness.Must(err)
	return value
}
