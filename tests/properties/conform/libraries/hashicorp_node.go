// This file adapts hashicorp/raft to the level "log". It takes the place of adapter.go in the starter that
// `vsync conform --init go --level log` writes, so the library runs unchanged, with its goroutines and timers.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

var (
	features     = []string{"reset", "restart", "read", "compact", "membership"}
	trailingLogs = flag.Uint64("trailing-logs", raft.DefaultConfig().TrailingLogs, "the entries that a snapshot leaves")
)

type adapter struct {
	host  *Host
	raft  *raft.Raft
	rpcs  chan raft.RPC
	mutex sync.Mutex
	list  []string
}

func start(host *Host) Node {
	a, d := &adapter{host: host, rpcs: make(chan raft.RPC)}, openDisk(host)
	config := raft.DefaultConfig()
	config.LocalID, config.Logger, config.TrailingLogs = raft.ServerID(host.ID), hclog.NewNullLogger(), *trailingLogs
	config.CommitTimeout = 200 * time.Millisecond // an idle leader sends this often
	if !host.Joining && host.Restarts == 0 {
		var first raft.Configuration
		for _, name := range host.Members {
			first.Servers = append(first.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)})
		}
		Must(raft.BootstrapCluster(config, d, d, d, a, first))
	}
	var err error
	a.raft, err = raft.NewRaft(config, a, d, d, d, a)
	Must(err)
	return a
}

func (a *adapter) Stop() { a.raft.Shutdown() }

func (a *adapter) Handle(request Request) {
	var future raft.Future
	switch member := raft.ServerID(request.Node); request.Type {
	case "propose":
		future = a.raft.Apply([]byte(request.ID), 0)
	case "read":
		future = a.raft.Barrier(0)
	case "add_node":
		future = a.raft.AddVoter(member, raft.ServerAddress(member), 0, 0)
	case "remove_node":
		future = a.raft.RemoveServer(member, 0, 0)
	case "compact":
		a.raft.Snapshot()
		return
	}
	if err := future.Error(); errors.Is(err, raft.ErrNotLeader) {
		a.host.Refuse(request.ID, err)
	} else if err == nil && request.Type == "read" {
		a.host.Answer(request.ID, a.read())
	} else if err == nil {
		a.host.OK(request.ID)
	}
}

// The state machine.

type snapshot []string

func (a *adapter) Apply(log *raft.Log) any {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.list = append(a.list, string(log.Data))
	a.host.Apply(string(log.Data), len(a.list))
	return nil
}

func (a *adapter) read() []string {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return slices.Clone(a.list)
}

func (a *adapter) Restore(reader io.ReadCloser) error {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.list = nil
	Must(json.NewDecoder(reader).Decode(&a.list))
	a.host.Snapshot(a.list)
	return nil
}

func (a *adapter) Snapshot() (raft.FSMSnapshot, error)  { return snapshot(a.read()), nil }
func (s snapshot) Persist(sink raft.SnapshotSink) error { return json.NewEncoder(sink).Encode(s) }
func (s snapshot) Release()                             {}

// The transport.

type install struct {
	Request *raft.InstallSnapshotRequest
	Data    []byte
}

func (a *adapter) Receive(from, kind string, message json.RawMessage) any {
	responses := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{RespChan: responses}
	switch kind {
	case "append":
		rpc.Command = Decode[*raft.AppendEntriesRequest](message)
	case "vote":
		rpc.Command = Decode[*raft.RequestVoteRequest](message)
	case "prevote":
		rpc.Command = Decode[*raft.RequestPreVoteRequest](message)
	case "install_snapshot":
		sent := Decode[install](message)
		rpc.Command, rpc.Reader = sent.Request, bytes.NewReader(sent.Data)
	}
	select {
	case a.rpcs <- rpc:
	case <-time.After(time.Second): // the node has shut down
		return nil
	}
	if response := <-responses; response.Error == nil {
		return response.Response
	}
	return nil
}

func (a *adapter) call(to raft.ServerID, kind string, request, response any) error {
	return a.host.Call(string(to), kind, request, response, 500*time.Millisecond)
}

func (a *adapter) AppendEntries(to raft.ServerID, _ raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	return a.call(to, "append", request, response)
}

func (a *adapter) RequestVote(to raft.ServerID, _ raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse) error {
	return a.call(to, "vote", request, response)
}

func (a *adapter) RequestPreVote(to raft.ServerID, _ raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	return a.call(to, "prevote", request, response)
}

func (a *adapter) InstallSnapshot(to raft.ServerID, _ raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, reader io.Reader) error {
	data, err := io.ReadAll(reader)
	Must(err)
	return a.call(to, "install_snapshot", install{request, data}, response)
}

func (a *adapter) TimeoutNow(raft.ServerID, raft.ServerAddress, *raft.TimeoutNowRequest, *raft.TimeoutNowResponse) error {
	return errors.ErrUnsupported // nobody asks for a transfer of leadership
}

func (a *adapter) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (a *adapter) Consumer() <-chan raft.RPC                                { return a.rpcs }
func (a *adapter) LocalAddr() raft.ServerAddress                            { return raft.ServerAddress(a.host.ID) }
func (a *adapter) EncodePeer(_ raft.ServerID, to raft.ServerAddress) []byte { return []byte(to) }
func (a *adapter) DecodePeer(peer []byte) raft.ServerAddress                { return raft.ServerAddress(peer) }
func (a *adapter) SetHeartbeatHandler(func(raft.RPC))                       {}

// The storage: the library's own in memory, with each write copied to the harness.

type disk struct {
	*raft.InmemStore
	host      *Host
	mutex     sync.Mutex
	snapshots []*sink
}

type sink struct {
	Meta raft.SnapshotMeta
	Data []byte
	disk *disk
}

func openDisk(host *Host) *disk {
	d := &disk{InmemStore: raft.NewInmemStore(), host: host}
	var logs []*raft.Log
	for key, value := range host.Stored {
		switch kind, name, _ := strings.Cut(key, " "); kind {
		case "log":
			logs = append(logs, Decode[*raft.Log](value))
		case "bytes":
			Must(d.InmemStore.Set([]byte(name), Decode[[]byte](value)))
		case "number":
			Must(d.InmemStore.SetUint64([]byte(name), Decode[uint64](value)))
		case "snapshot":
			d.snapshots = append(d.snapshots, Decode[*sink](value))
		}
	}
	slices.SortFunc(logs, func(a, b *raft.Log) int { return cmp.Compare(a.Index, b.Index) })
	Must(d.InmemStore.StoreLogs(logs))
	return d
}

func (d *disk) Set(key, value []byte) error {
	d.host.Store(map[string]any{"bytes " + string(key): value})
	return d.InmemStore.Set(key, value)
}

func (d *disk) SetUint64(key []byte, value uint64) error {
	d.host.Store(map[string]any{"number " + string(key): value})
	return d.InmemStore.SetUint64(key, value)
}

func (d *disk) StoreLog(log *raft.Log) error { return d.StoreLogs([]*raft.Log{log}) }

func (d *disk) StoreLogs(logs []*raft.Log) error {
	values := map[string]any{}
	for _, log := range logs {
		values[fmt.Sprint("log ", log.Index)] = log
	}
	d.host.Store(values)
	return d.InmemStore.StoreLogs(logs)
}

func (d *disk) DeleteRange(first, last uint64) error {
	values := map[string]any{}
	for index := first; index <= last; index++ {
		values[fmt.Sprint("log ", index)] = nil
	}
	d.host.Store(values)
	return d.InmemStore.DeleteRange(first, last)
}

func (d *disk) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	meta := raft.SnapshotMeta{Version: version, ID: fmt.Sprint(term, "-", index), Index: index, Term: term}
	meta.Configuration, meta.ConfigurationIndex = members, membersIndex
	return &sink{Meta: meta, disk: d}, nil
}

// List returns the newest snapshot first.
func (d *disk) List() (all []*raft.SnapshotMeta, _ error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, each := range d.snapshots {
		all = append(all, &each.Meta)
	}
	slices.SortFunc(all, func(a, b *raft.SnapshotMeta) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index))
	})
	return all, nil
}

func (d *disk) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	found := d.snapshots[slices.IndexFunc(d.snapshots, func(s *sink) bool { return s.ID() == id })]
	return &found.Meta, io.NopCloser(bytes.NewReader(found.Data)), nil
}

func (s *sink) ID() string    { return s.Meta.ID }
func (s *sink) Cancel() error { return nil }

func (s *sink) Write(data []byte) (int, error) {
	s.Data = append(s.Data, data...)
	return len(data), nil
}

func (s *sink) Close() error {
	s.disk.mutex.Lock()
	defer s.disk.mutex.Unlock()
	s.Meta.Size = int64(len(s.Data))
	s.disk.host.Store(map[string]any{"snapshot " + s.ID(): s})
	s.disk.snapshots = append(slices.DeleteFunc(s.disk.snapshots, func(old *sink) bool { return old.ID() == s.ID() }), s)
	return nil
}
