//! Adapts OmniPaxos to the level "log", in place of main.rs in the starter for Rust. The argument "snapshots" turns
//! those on, and "assert" checks that a node's decided index never decreases.

mod harness;

use harness::{Host, Node, Request};
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{Entry, Snapshot, StopSign, Storage, StorageOp, StorageOp::*, StorageResult};
use omnipaxos::{messages::Message, util::LogEntry, ClusterConfig, OmniPaxos, ServerConfig};
use serde::{Deserialize, Serialize};
use serde_json::{json, Value};
use std::{cell::RefCell, rc::Rc};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Id(String);

impl Entry for Id {
    type Snapshot = Vec<Id>;
}

impl Snapshot<Id> for Vec<Id> {
    fn create(entries: &[Id]) -> Self { entries.to_vec() }
    fn merge(&mut self, delta: Self) { self.extend(delta) }
    fn use_snapshots() -> bool { has_argument("snapshots") }
}

/// Behaves as the library's `MemoryStorage`, and notes its content after each write, for the harness.
#[derive(Default, Serialize, Deserialize)]
struct Disk {
    log: Vec<Id>,
    promise: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: usize,
    trimmed: usize,
    compacted: usize,
    snapshot: Option<Vec<Id>>,
    #[serde(skip)]
    unsaved: Rc<RefCell<Vec<Value>>>,
}

impl Storage<Id> for Disk {
    fn write_atomically(&mut self, writes: Vec<StorageOp<Id>>) -> StorageResult<()> {
        for write in writes {
            match write {
                AppendEntry(entry) => self.log.push(entry),
                AppendEntries(entries) => self.log.extend(entries),
                AppendOnPrefix(index, entries) => {
                    self.log.truncate(index - self.trimmed);
                    self.log.extend(entries);
                }
                SetPromise(ballot) => self.promise = Some(ballot),
                SetDecidedIndex(index) => self.decided = index,
                SetAcceptedRound(ballot) => self.accepted = Some(ballot),
                SetCompactedIdx(index) => self.compacted = index,
                Trim(index) => {
                    self.log.drain(..self.log.len().min(index - self.trimmed));
                    self.trimmed = index;
                }
                SetSnapshot(snapshot) => self.snapshot = snapshot,
                SetStopsign(_) => unreachable!("the members never change"),
            }
        }
        self.unsaved.borrow_mut().push(json!(self));
        Ok(())
    }

    fn append_entry(&mut self, e: Id) -> StorageResult<()> { self.write_atomically(vec![AppendEntry(e)]) }
    fn append_entries(&mut self, e: Vec<Id>) -> StorageResult<()> { self.write_atomically(vec![AppendEntries(e)]) }
    fn append_on_prefix(&mut self, i: usize, e: Vec<Id>) -> StorageResult<()> {
        self.write_atomically(vec![AppendOnPrefix(i, e)])
    }
    fn set_promise(&mut self, b: Ballot) -> StorageResult<()> { self.write_atomically(vec![SetPromise(b)]) }
    fn set_decided_idx(&mut self, i: usize) -> StorageResult<()> { self.write_atomically(vec![SetDecidedIndex(i)]) }
    fn set_accepted_round(&mut self, b: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![SetAcceptedRound(b)])
    }
    fn set_compacted_idx(&mut self, i: usize) -> StorageResult<()> { self.write_atomically(vec![SetCompactedIdx(i)]) }
    fn trim(&mut self, i: usize) -> StorageResult<()> { self.write_atomically(vec![Trim(i)]) }
    fn set_snapshot(&mut self, s: Option<Vec<Id>>) -> StorageResult<()> { self.write_atomically(vec![SetSnapshot(s)]) }
    fn set_stopsign(&mut self, _: Option<StopSign>) -> StorageResult<()> { unreachable!() }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Id>> {
        Ok(self.log.get(from - self.trimmed..to - self.trimmed).unwrap_or_default().to_vec())
    }
    fn get_suffix(&self, i: usize) -> StorageResult<Vec<Id>> { self.get_entries(i, self.trimmed + self.log.len()) }
    fn get_log_len(&self) -> StorageResult<usize> { Ok(self.log.len()) }
    fn get_promise(&self) -> StorageResult<Option<Ballot>> { Ok(self.promise) }
    fn get_decided_idx(&self) -> StorageResult<usize> { Ok(self.decided) }
    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> { Ok(self.accepted) }
    fn get_compacted_idx(&self) -> StorageResult<usize> { Ok(self.compacted) }
    fn get_snapshot(&self) -> StorageResult<Option<Vec<Id>>> { Ok(self.snapshot.clone()) }
    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> { Ok(None) }
}

struct Adapter {
    paxos: OmniPaxos<Id, Disk>,
    unsaved: Rc<RefCell<Vec<Value>>>,
    applied: usize,
}

impl Node for Adapter {
    type Message = Message<Id>;
    // The protocol assumes connections that keep the order of messages.
    const FEATURES: &[&str] = &["reset", "restart", "compact", "connections"];
    const TICK_MS: u64 = 100;

    fn start(host: &mut Host) -> Self {
        let nodes = host.members.iter().map(|name| number(name)).collect();
        let cluster = ClusterConfig { configuration_id: 1, nodes, flexible_quorum: None };
        let mut server = ServerConfig { pid: number(&host.id), buffer_size: 16, ..Default::default() };
        (server.election_tick_timeout, server.resend_message_tick_timeout) = (3, 5);
        let disk: Disk = host.stored("disk").unwrap_or_default();
        Adapter { unsaved: disk.unsaved.clone(), paxos: cluster.build_for_server(server, disk).unwrap(), applied: 0 }
    }

    fn tick(&mut self, _: &mut Host) {
        self.paxos.tick();
    }

    fn handle(&mut self, _: &mut Host, request: Request) {
        match request {
            Request::Propose { id } => self.paxos.append(Id(id)).unwrap(),
            Request::Compact if has_argument("snapshots") => self.paxos.snapshot(None, true).unwrap(),
            Request::Connected { node } => self.paxos.reconnected(number(&node)),
            _ => {}
        }
    }

    fn receive(&mut self, _: &mut Host, _: &str, message: Message<Id>) {
        self.paxos.handle_incoming(message);
    }

    fn advance(&mut self, host: &mut Host) {
        let (before, now) = (self.applied, self.paxos.get_decided_idx());
        assert!(now >= before || !has_argument("assert"), "the decided index falls from {before} to {now}");
        for disk in self.unsaved.take() {
            host.store("disk", &disk);
        }
        let mut messages = vec![];
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            host.send(&format!("n{}", message.get_receiver()), variant(&json!(message)), &message);
        }
        for entry in self.paxos.read_decided_suffix(self.applied).unwrap_or_default() {
            match entry {
                LogEntry::Decided(Id(id)) => {
                    self.applied += 1;
                    host.apply(&id, self.applied);
                    host.ok(&id);
                }
                LogEntry::Snapshotted(prefix) => {
                    self.applied = prefix.trimmed_idx;
                    host.snapshot(&Vec::from_iter(prefix.snapshot.into_iter().map(|Id(id)| id)));
                }
                other => panic!("{other:?} is among the decided entries"),
            }
        }
    }
}

/// Returns "Prepare" for {"SequencePaxos": {"msg": {"Prepare": ...}}}.
fn variant(message: &Value) -> &str {
    let inner = message.as_object().unwrap().values().next().unwrap();
    inner["msg"].as_object().unwrap().keys().next().unwrap()
}

fn number(name: &str) -> u64 {
    name[1..].parse().unwrap()
}

fn has_argument(word: &str) -> bool {
    std::env::args().any(|argument| argument == word)
}

fn main() {
    harness::run::<Adapter>();
}
