package main

import (
	"encoding/json"
	"fmt"

	"designs/harness"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// The library reads from a MemoryStorage, and stable storage has a copy of that under these keys:
//
//	"state"     the term, the vote, and the commit index
//	"snapshot"  the latest snapshot
//	"entry 2"   and so on: the log. Entries that the snapshot covers are ignored.
//	"last"      the index at which the log ends

func save(storage *raft.MemoryStorage, ready raft.Ready) {
	values := map[string]any{}
	if !raft.IsEmptySnap(ready.Snapshot) {
		harness.Must(storage.ApplySnapshot(ready.Snapshot))
		values["snapshot"], values["last"] = ready.Snapshot, ready.Snapshot.Metadata.Index
	}
	if state := ready.HardState; !raft.IsEmptyHardState(state) {
		harness.Must(storage.SetHardState(state))
		values["state"] = state
	}
	for _, entry := range ready.Entries {
		values[entryKey(entry.GetIndex())] = entry
		values["last"] = entry.Index // a new leader may have replaced a longer log
	}
	harness.Must(storage.Append(ready.Entries))
	if len(values) > 0 {
		harness.Store(values)
	}
}

// restore begins with a snapshot at index 1, which names the first members. A joiner has none, and waits for a leader.
func restore(init harness.Input) *raft.MemoryStorage {
	storage, snapshot := raft.NewMemoryStorage(), load[raftpb.Snapshot](init, "snapshot")
	if raft.IsEmptySnap(snapshot) && !init.Joining {
		members := &raftpb.ConfState{}
		for _, name := range init.NodeIDs {
			members.Voters = append(members.Voters, raftID(name))
		}
		snapshot.Metadata = &raftpb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: members}
	}
	if !raft.IsEmptySnap(snapshot) {
		harness.Must(storage.ApplySnapshot(snapshot))
	}
	first := snapshot.GetMetadata().GetIndex()
	state, last := load[raftpb.HardState](init, "state"), *load[uint64](init, "last")
	if raft.IsEmptyHardState(state) {
		state.Term, state.Commit = new(first), new(first)
	}
	harness.Must(storage.SetHardState(state))
	for index := first + 1; index <= last; index++ {
		entry := load[raftpb.Entry](init, entryKey(index))
		harness.Must(storage.Append([]*raftpb.Entry{entry}))
	}
	return storage
}

func entryKey(index uint64) string {
	return fmt.Sprint("entry ", index)
}

// load returns the value of a key, or the zero value if none is stored.
func load[T any](init harness.Input, key string) *T {
	value := new(T)
	if stored, ok := init.Stored[key]; ok {
		harness.Must(json.Unmarshal(stored, value))
	}
	return value
}
