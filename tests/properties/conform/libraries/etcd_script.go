// This program shows without vsync and without the adapter that a node of etcd's Raft with PreVote can be left out for
// good. It exits with 1 if node 3 never gets an entry that the others commit.
package main

import (
	"fmt"
	"io"
	"log"
	"os"

	"github.com/coreos/etcd/raft"
	"github.com/coreos/etcd/raft/raftpb"
)

var (
	nodes    = map[uint64]*raft.RawNode{}
	storages = map[uint64]*raft.MemoryStorage{}
)

// exchange delivers messages until there are no more, except those that are lost.
func exchange(isLost func(raftpb.Message) bool) {
	for isBusy := true; isBusy; {
		isBusy = false
		for id, node := range nodes {
			if !node.HasReady() {
				continue
			}
			isBusy = true
			ready := node.Ready()
			storages[id].Append(ready.Entries)
			node.Advance(ready)
			for _, m := range ready.Messages {
				if !isLost(m) {
					nodes[m.To].Step(m)
				}
			}
		}
	}
}

func main() {
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	for id := uint64(1); id <= 3; id++ {
		storages[id] = raft.NewMemoryStorage()
		nodes[id], _ = raft.NewRawNode(&raft.Config{
			ID: id, Storage: storages[id], PreVote: true, ElectionTick: 10, HeartbeatTick: 1, MaxInflightMsgs: 256,
		}, []raft.Peer{{ID: 1}, {ID: 2}, {ID: 3}})
	}
	never := func(raftpb.Message) bool { return false }
	exchange(never)
	nodes[1].Campaign()
	exchange(never)

	// Node 3 wins a pre-vote and raises its term, but its requests for votes are lost.
	nodes[3].Campaign()
	exchange(func(m raftpb.Message) bool { return m.Type == raftpb.MsgVote })
	nodes[1].Propose([]byte("entry"))
	for range 1000 {
		exchange(never)
		for _, node := range nodes {
			node.Tick()
		}
	}
	leader, behind := nodes[1].Status().Commit, nodes[3].Status().Commit
	fmt.Printf("after 1000 ticks without a loss, node 1 has committed %d entries, and node 3 has %d\n", leader, behind)
	if behind < leader {
		os.Exit(1)
	}
}
