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
//	"state"    the term, the vote, and the commit index
//	"entry 2"  and so on: the log, which is never compacted
//	"last"     the index at which the log ends
//	"boots"    how often the node has started

func save(storage *raft.MemoryStorage, state raftpb.HardState, entries []raftpb.Entry) {
	values := map[string]any{}
	if !raft.IsEmptyHardState(state) {
		harness.Must(storage.SetHardState(state))
		values["state"] = state
	}
	for _, entry := range entries {
		values[entryKey(entry.Index)] = entry
		values["last"] = entry.Index // a new leader may have replaced a longer log
	}
	harness.Must(storage.Append(entries))
	if len(values) > 0 {
		harness.Store(values)
	}
}

// restore begins with an empty snapshot at index 1, which tells the library who the members are.
func restore(init harness.Input) *raft.MemoryStorage {
	var members raftpb.ConfState
	for i := range init.NodeIDs {
		members.Voters = append(members.Voters, uint64(i+1))
	}
	storage := raft.NewMemoryStorage()
	first := raftpb.SnapshotMetadata{Index: 1, Term: 1, ConfState: members}
	harness.Must(storage.ApplySnapshot(raftpb.Snapshot{Metadata: first}))

	state, last := load(init, "state", raftpb.HardState{Term: 1, Commit: 1}), load(init, "last", first.Index)
	harness.Must(storage.SetHardState(state))
	for index := first.Index + 1; index <= last; index++ {
		entry := load(init, entryKey(index), raftpb.Entry{})
		harness.Must(storage.Append([]raftpb.Entry{entry}))
	}
	return storage
}

func countBoot(init harness.Input) int {
	boot := load(init, "boots", 0) + 1
	harness.Store(map[string]any{"boots": boot})
	return boot
}

func entryKey(index uint64) string {
	return fmt.Sprint("entry ", index)
}

// load returns the value of a key, or the given one if none is stored.
func load[T any](init harness.Input, key string, value T) T {
	if stored, ok := init.Stored[key]; ok {
		harness.Must(json.Unmarshal(stored, &value))
	}
	return value
}
