//! Adapts raft-rs to the level "log", in place of main.rs in the starter for Rust. The argument "prevote" turns on
//! `pre_vote` and `check_quorum`, as in TiKV. With "step-down", a leader does so once it has removed itself.

mod harness;

use harness::{Host, Node, Request};
use protobuf::Message as Protobuf;
use raft::{prelude::*, Error, GetEntriesContext, Result, StorageError};
use rand::{rngs::StdRng, Rng, SeedableRng};

#[derive(Default)]
struct Disk {
    hard: HardState,
    snapshot: Snapshot,
    entries: Vec<Entry>, // those after the snapshot
    machine: Snapshot,   // the list and the members as applied so far, which a crash loses
}

impl Disk {
    fn offset(&self, index: u64) -> Result<usize> {
        Ok(index.checked_sub(self.first_index()?).ok_or(Error::Store(StorageError::Compacted))? as usize)
    }

    fn save(&self, host: &mut Host) {
        let entries = Vec::from_iter(self.entries.iter().map(encode));
        host.store("disk", &(encode(&self.hard), encode(&self.snapshot), entries));
    }

    fn list(&self) -> Vec<String> {
        serde_json::from_slice(&self.machine.data).unwrap_or_default()
    }

    fn install(&mut self, host: &mut Host, snapshot: Snapshot) {
        (self.machine, self.snapshot) = (snapshot.clone(), snapshot);
        host.snapshot(&self.list());
    }
}

impl Storage for Disk {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(RaftState::new(self.hard.clone(), self.snapshot.get_metadata().get_conf_state().clone()))
    }
    fn entries(&self, low: u64, high: u64, size: impl Into<Option<u64>>, _: GetEntriesContext) -> Result<Vec<Entry>> {
        let mut entries = self.entries[self.offset(low)?..self.offset(high)?].to_vec();
        raft::util::limit_size(&mut entries, size.into());
        Ok(entries)
    }
    fn term(&self, index: u64) -> Result<u64> {
        let last = self.snapshot.get_metadata();
        Ok(if index == last.index { last.term } else { self.entries[self.offset(index)?].term })
    }
    fn first_index(&self) -> Result<u64> { Ok(self.snapshot.get_metadata().index + 1) }
    fn last_index(&self) -> Result<u64> { Ok(self.snapshot.get_metadata().index + self.entries.len() as u64) }
    fn snapshot(&self, _: u64, _: u64) -> Result<Snapshot> { Ok(self.machine.clone()) }
}

struct Adapter {
    raft: RawNode<Disk>,
    reads: Vec<ReadState>,
    random: StdRng,
}

impl Node for Adapter {
    type Message = String;
    const FEATURES: &[&str] = &["reset", "restart", "read", "compact", "membership"];
    const TICK_MS: u64 = 100;

    fn start(host: &mut Host) -> Self {
        let mut disk = Disk::default();
        if let Some((hard, snapshot, entries)) = host.stored::<(String, String, Vec<String>)>("disk") {
            (disk.hard, disk.entries) = (decode(&hard), entries.iter().map(|entry| decode(entry)).collect());
            disk.install(host, decode(&snapshot));
        } else if !host.joining {
            // The first members begin with a snapshot that names them. A later one gets a snapshot from the leader.
            let mut snapshot = Snapshot::default();
            let first = snapshot.mut_metadata();
            (first.index, first.term, disk.hard.commit, disk.hard.term) = (1, 1, 1, 1);
            first.mut_conf_state().voters = host.members.iter().map(|name| number(name)).collect();
            disk.install(host, snapshot);
        }
        let mut config = Config { id: number(&host.id), election_tick: 5, heartbeat_tick: 1, ..Default::default() };
        config.pre_vote = has_argument("prevote");
        (config.check_quorum, config.applied) = (config.pre_vote, disk.snapshot.get_metadata().index);
        let raft = RawNode::new(&config, disk, &slog::Logger::root(slog::Discard, slog::o!())).unwrap();
        Adapter { raft, reads: vec![], random: StdRng::seed_from_u64(host.seed) }
    }

    fn tick(&mut self, _: &mut Host) {
        if self.raft.raft.election_elapsed == 0 {
            // The library has drawn a timeout with a generator that cannot be seeded.
            self.raft.raft.set_randomized_election_timeout(self.random.gen_range(5..10));
        }
        self.raft.tick();
    }

    fn handle(&mut self, host: &mut Host, request: Request) {
        let mut change = |id: &str, change_type, node: &str| {
            let change = ConfChange { change_type, node_id: number(node), ..Default::default() };
            self.raft.propose_conf_change(id.into(), change)
        };
        let (id, result) = match &request {
            Request::AddNode { id, node } => (id, change(id, ConfChangeType::AddNode, node)),
            Request::RemoveNode { id, node } => (id, change(id, ConfChangeType::RemoveNode, node)),
            Request::Propose { id } => (id, self.raft.propose(id.clone().into(), id.clone().into())),
            Request::Read { id } => return self.raft.read_index(id.clone().into()),
            Request::Compact => {
                let disk = self.raft.mut_store();
                disk.snapshot = disk.machine.clone();
                disk.entries.retain(|entry| entry.index > disk.snapshot.get_metadata().index);
                return disk.save(host);
            }
            _ => return,
        };
        if let Err(error) = result {
            host.refuse(id, error);
        }
    }

    fn receive(&mut self, _: &mut Host, _: &str, message: String) {
        _ = self.raft.step(decode(&message)); // an error means that the library has dropped it
    }

    /// Follows the order of the library's manual, except that it stores entries before it applies any.
    fn advance(&mut self, host: &mut Host) {
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.send(host, ready.take_messages());
            let disk = self.raft.mut_store();
            if !ready.snapshot().is_empty() {
                disk.entries.clear();
                disk.install(host, ready.snapshot().clone());
            }
            if let Some(first) = ready.entries().first() {
                disk.entries.truncate(disk.offset(first.index).unwrap());
                disk.entries.extend_from_slice(ready.entries());
            }
            if ready.must_sync() || ready.hs().is_some() {
                disk.hard = ready.hs().unwrap_or(&disk.hard).clone();
                disk.save(host);
            }
            self.apply(host, ready.take_committed_entries());
            self.send(host, ready.take_persisted_messages());
            self.reads.extend(ready.take_read_states());

            let mut rest = self.raft.advance_append(ready);
            if let Some(commit) = rest.commit_index() {
                self.raft.mut_store().hard.commit = commit;
                self.raft.store().save(host);
            }
            self.send(host, rest.take_messages());
            self.apply(host, rest.take_committed_entries());
            self.raft.advance_apply();
        }
        let core = &mut self.raft.raft;
        if core.state == raft::StateRole::Leader && !core.promotable() && has_argument("step-down") {
            core.become_follower(core.term, raft::INVALID_ID);
        }
        let disk = self.raft.store();
        for read in self.reads.extract_if(.., |read| read.index <= disk.machine.get_metadata().index) {
            host.answer(&String::from_utf8_lossy(&read.request_ctx), &disk.list());
        }
    }
}

impl Adapter {
    fn send(&mut self, host: &mut Host, messages: Vec<Message>) {
        for message in messages {
            host.send(&format!("n{}", message.to), &format!("{:?}", message.msg_type), &encode(&message));
            if message.msg_type == MessageType::MsgSnapshot {
                self.raft.report_snapshot(message.to, SnapshotStatus::Finish);
            }
        }
    }

    fn apply(&mut self, host: &mut Host, entries: Vec<Entry>) {
        for entry in entries {
            let id = String::from_utf8_lossy(&entry.context);
            if entry.entry_type == EntryType::EntryConfChange {
                let members = self.raft.apply_conf_change(&ConfChange::parse_from_bytes(&entry.data).unwrap());
                self.raft.mut_store().machine.mut_metadata().set_conf_state(members.unwrap());
                host.ok(&id);
            } else if !entry.data.is_empty() {
                let list = [self.raft.store().list(), vec![id.to_string()]].concat();
                self.raft.mut_store().machine.data = serde_json::to_vec(&list).unwrap().into();
                host.apply(&id, list.len());
                host.ok(&id);
            }
            let applied = self.raft.mut_store().machine.mut_metadata();
            (applied.index, applied.term) = (entry.index, entry.term);
        }
    }
}

fn encode(message: &impl Protobuf) -> String {
    hex::encode(message.write_to_bytes().unwrap())
}

fn decode<M: Protobuf>(text: &str) -> M {
    M::parse_from_bytes(&hex::decode(text).unwrap()).unwrap()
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
