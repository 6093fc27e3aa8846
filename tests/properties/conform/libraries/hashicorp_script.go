// In hashicorp/raft 1.8.0, one lost reply can make a follower install the same snapshot for ever. Exits with 1 if so.
//
// The follower installs a snapshot up to index S, and then appends the entries after S, but its reply is lost. So the
// leader repeats that request, with PrevLogEntry S. appendEntries in raft.go compares with the snapshot only if S is
// the follower's last index, and otherwise looks for S in the log, which has never had it. It rejects the request, the
// leader goes back to the snapshot, and since installSnapshot keeps the entries after S, it all begins again.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// transport loses one reply, to the first entries that the follower accepts. The argument "reliable" prevents that.
type transport struct {
	*raft.InmemTransport
	hasLost   atomic.Bool
	snapshots atomic.Int64
}

func (t *transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	err := t.InmemTransport.AppendEntries(id, to, request, response)
	if response.Success && len(request.Entries) > 0 && !t.hasLost.Swap(true) && !slices.Contains(os.Args, "reliable") {
		return errors.New("timeout")
	}
	return err
}

func (t *transport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	t.snapshots.Add(1)
	return t.InmemTransport.InstallSnapshot(id, to, request, response, data)
}

func start(name string) (*raft.Raft, *transport) {
	config := raft.DefaultConfig()
	config.LocalID, config.Logger, config.TrailingLogs = raft.ServerID(name), hclog.NewNullLogger(), 0
	_, inner := raft.NewInmemTransport(raft.ServerAddress(name))
	store, t := raft.NewInmemStore(), &transport{InmemTransport: inner}
	node, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), t)
	must(err)
	return node, t
}

func main() {
	leader, out := start("a")
	follower, in := start("b")
	out.Connect("b", in.InmemTransport)
	must(leader.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}}}).Error())
	<-leader.LeaderCh()
	must(leader.Apply([]byte("in the snapshot"), 0).Error())
	must(leader.Snapshot().Error())
	must(leader.AddNonvoter("b", "b", 0, 0).Error()) // so that the leader commits without it
	for !out.hasLost.Load() {
		time.Sleep(time.Millisecond)
	}
	must(leader.Apply([]byte("after the lost reply"), 0).Error())

	time.Sleep(3 * time.Second)
	fmt.Printf("The leader is at index %d. The follower is at %d, and was sent %d snapshots.\n",
		leader.LastIndex(), follower.LastIndex(), out.snapshots.Load())
	if follower.LastIndex() < leader.LastIndex() {
		os.Exit(1)
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
