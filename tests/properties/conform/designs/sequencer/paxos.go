package main

import (
	"slices"

	"designs/harness"
)

// The members of a view are the acceptors of one instance of Paxos (Lamport, "Paxos Made Simple", 2001), whose value
// is a Change. The first phase is also the flush: a member that promises is frozen until the next view, and its
// promise reports its messages. So a Change covers all that its survivors have delivered, whoever proposes it later.

const ballotBackoffMS = 40

// A Ballot is an attempt of one coordinator. The zero Ballot is below all others.
type Ballot struct {
	Round int    `json:"round"`
	Owner string `json:"owner"`
}

func (b Ballot) isBelow(other Ballot) bool {
	return b.Round < other.Round || b.Round == other.Round && b.Owner < other.Owner
}

// A Proposal is a Change with the ballot in which it was proposed.
type Proposal struct {
	Ballot Ballot `json:"ballot"`
	Change Change `json:"change"`
}

// paxos is the state of the agreement on one view.
type paxos struct {
	// The acceptor.
	promised Ballot
	accepted *Proposal

	// The coordinator.
	highest      Ballot // of all that it has heard of
	mine         Ballot
	attempts     int
	isBackingOff bool
	promises     map[string]Packet
	proposed     *Change
	acceptors    map[string]bool
}

func (n *Node) isFrozen() bool {
	return n.paxos.promised.Round > 0
}

func (n *Node) isMajority(count int) bool {
	return 2*count > len(n.view.Members)
}

// coordinator returns the oldest member that is not suspected. Members with different suspicions disagree on it.
func (n *Node) coordinator() string {
	return n.trusted(n.view.Members)[0]
}

// needsChange is also true after a suspicion was withdrawn, since only a new view ends the freeze.
func (n *Node) needsChange() bool {
	hasSuspect := len(n.trusted(n.view.Members)) < len(n.view.Members)
	return n.isFrozen() || hasSuspect || len(n.trusted(n.joiners)) > 0
}

// coordinate takes the next step of a view change. It gives a rival some time to finish.
func (n *Node) coordinate() {
	p := &n.paxos
	switch {
	case n.coordinator() != n.me || !n.needsChange():
	case p.attempts == 0 && (p.highest.Round == 0 || n.suspected[p.highest.Owner]):
		n.prepare()
	case p.mine == p.highest:
		n.propose()
	case !p.isBackingOff:
		p.isBackingOff = true
		harness.SetTimer("ballot", backoff(ballotBackoffMS, p.attempts))
	}
}

func (n *Node) onBackoffOver() {
	n.paxos.isBackingOff = false
	if n.coordinator() == n.me && n.paxos.mine != n.paxos.highest {
		n.prepare()
	}
}

func (n *Node) notice(ballot Ballot) {
	if n.paxos.highest.isBelow(ballot) {
		n.paxos.highest = ballot
	}
}

func (n *Node) prepare() {
	p := &n.paxos
	ballot := Ballot{p.highest.Round + 1, n.me}
	p.mine, p.highest = ballot, ballot
	p.attempts++
	p.promises = map[string]Packet{}
	p.proposed = nil
	p.acceptors = map[string]bool{}
	n.sendToAll(Packet{Type: "prepare", Ballot: &ballot})
}

// admits raises the promise to a ballot, or tells its owner that it is too low.
func (n *Node) admits(from string, ballot Ballot) bool {
	if promised := n.paxos.promised; ballot.isBelow(promised) {
		n.send(from, Packet{Type: "reject", Ballot: &promised})
		return false
	}
	n.notice(ballot)
	n.paxos.promised = ballot
	return true
}

func (n *Node) onPrepare(from string, ballot Ballot) {
	if n.admits(from, ballot) {
		report := n.order.Report
		n.send(from, Packet{Type: "promise", Ballot: &ballot, Report: &report, Accepted: n.paxos.accepted})
	}
}

func (n *Node) onPromise(from string, promise Packet) {
	if *promise.Ballot == n.paxos.mine {
		n.paxos.promises[from] = promise
	}
}

// propose begins the second phase once all unsuspected members have promised, if they are a majority.
func (n *Node) propose() {
	p := &n.paxos
	survivors := n.trusted(n.view.Members)
	isMissing := func(member string) bool { return p.promises[member].Report == nil }
	if p.proposed != nil || slices.ContainsFunc(survivors, isMissing) || !n.isMajority(len(survivors)) {
		return
	}
	var reports []Report
	var latest *Proposal
	for _, member := range survivors {
		promise := p.promises[member]
		reports = append(reports, *promise.Report)
		if promise.Accepted != nil && (latest == nil || latest.Ballot.isBelow(promise.Accepted.Ballot)) {
			latest = promise.Accepted
		}
	}
	change, ballot := n.newChange(survivors, reports), p.mine
	if latest != nil {
		change = latest.Change
	}
	p.proposed = &change
	n.sendToAll(Packet{Type: "accept", Ballot: &ballot, Change: &change})
}

func (n *Node) onAccept(from string, proposal Proposal) {
	if n.admits(from, proposal.Ballot) {
		n.paxos.accepted = &proposal
		n.send(from, Packet{Type: "accepted", Ballot: &proposal.Ballot})
	}
}

func (n *Node) onAccepted(from string, ballot Ballot) {
	p := &n.paxos
	if ballot != p.mine {
		return
	}
	p.acceptors[from] = true
	if n.isMajority(len(p.acceptors)) {
		n.onDecided(*p.proposed)
	}
}
