package main

import (
	"encoding/json"

	"designs/harness"
	"go.etcd.io/raft/v3/raftpb"
)

// A Position is a place in the multicasts of a node, which are numbered from 0 after each start.
type Position struct {
	Boot, Number int
}

// A Batch is the content of a log entry: consecutive messages of one sender.
type Batch struct {
	Sender   string
	First    Position
	Messages []string
}

func (b Batch) encode() []byte {
	data, err := json.Marshal(b)
	harness.Must(err)
	return data
}

// sessions is the replicated state machine (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 6.3).
// A restart rebuilds it from the log.
type sessions struct {
	next     map[string]Position // by sender
	replayed int                 // how many more messages the application already has from before the restart
	pending  Batch               // this node's messages that it has not delivered
}

func newSessions(init harness.Input, boot int) *sessions {
	pending := Batch{Sender: init.NodeID, First: Position{Boot: boot}}
	return &sessions{next: map[string]Position{}, replayed: len(init.Delivered), pending: pending}
}

// add makes a message pending, and returns a batch of it alone.
func (s *sessions) add(message string) Batch {
	batch := Batch{s.pending.Sender, s.pending.First, []string{message}}
	batch.First.Number += len(s.pending.Messages)
	s.pending.Messages = append(s.pending.Messages, message)
	return batch
}

func (s *sessions) apply(entries []raftpb.Entry) {
	for _, entry := range entries {
		if len(entry.Data) == 0 {
			continue // each leader begins with an empty entry
		}
		var batch Batch
		harness.Must(json.Unmarshal(entry.Data, &batch))
		for i, message := range batch.Messages {
			s.applyMessage(message, batch.Sender, Position{batch.First.Boot, batch.First.Number + i})
		}
	}
}

// applyMessage delivers only the sender's next message, or the first after a restart, which ends the older session.
func (s *sessions) applyMessage(message, sender string, at Position) {
	next := s.next[sender]
	if at != next && !(at.Boot > next.Boot && at.Number == 0) {
		return
	}
	s.next[sender] = Position{at.Boot, at.Number + 1}
	if sender == s.pending.Sender && at == s.pending.First {
		s.pending.First.Number++
		s.pending.Messages = s.pending.Messages[1:]
	}
	if s.replayed > 0 {
		s.replayed--
	} else {
		harness.Deliver(message, sender)
	}
}
