//! Shows two bugs of OmniPaxos without vsync and without the adapter, with the library's own storage. The argument
//! names the bug: "snapshot" or "ballot". It exits with 1 if the bug is there.

use omnipaxos::storage::{Entry, Snapshot, Storage};
use omnipaxos::{util::LogEntry, ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Word(char);

impl Entry for Word {
    type Snapshot = String;
}

impl Snapshot<Word> for String {
    fn create(entries: &[Word]) -> Self { entries.iter().map(|word| word.0).collect() }
    fn merge(&mut self, delta: Self) { self.push_str(&delta) }
    fn use_snapshots() -> bool { true }
}

type Server = OmniPaxos<Word, MemoryStorage<Word>>;

fn start(pid: u64, storage: MemoryStorage<Word>) -> Server {
    let cluster = ClusterConfig { configuration_id: 1, nodes: vec![1, 2, 3], flexible_quorum: None };
    let config = ServerConfig { pid, election_tick_timeout: 1, resend_message_tick_timeout: 5, ..Default::default() };
    cluster.build_for_server(config, storage).unwrap()
}

/// Delivers all messages in order, except those from and to the server `apart`, before each tick.
fn run(servers: &mut [Server], apart: u64, ticks: usize) {
    for _ in 0..ticks {
        loop {
            let mut messages = vec![];
            servers.iter_mut().for_each(|server| server.take_outgoing_messages(&mut messages));
            messages.retain(|m| m.get_sender() != apart && m.get_receiver() != apart);
            if messages.is_empty() {
                break;
            }
            messages.into_iter().for_each(|m| servers[m.get_receiver() as usize - 1].handle_incoming(m));
        }
        servers.iter_mut().for_each(Server::tick);
    }
}

fn decided(server: &Server) -> String {
    let text = |entry| match entry {
        LogEntry::Decided(Word(letter)) => letter.to_string(),
        LogEntry::Snapshotted(prefix) => prefix.snapshot,
        _ => unreachable!(),
    };
    server.read_decided_suffix(0).unwrap_or_default().into_iter().map(text).collect()
}

/// Server 1 decides "a", misses "b" while it is partitioned, and will catch up by a delta snapshot.
fn snapshot(servers: &mut [Server]) {
    servers[2].append(Word('a')).unwrap();
    run(servers, 0, 10);
    servers[2].append(Word('b')).unwrap();
    run(servers, 1, 10);
}

/// While the leader, 3, is partitioned, both others become candidates. Only the lower ballot of 1 gets through.
/// Then 2 restarts with what it has stored.
fn ballot(servers: &mut [Server]) {
    let mut storage = MemoryStorage::default();
    storage.set_accepted_round(servers[1].get_promise()).unwrap();
    run(servers, 3, 2);
    run(servers, 2, 10);
    storage.set_promise(servers[1].get_promise()).unwrap();
    servers[1] = start(2, storage);
}

fn main() {
    let mut servers = [1, 2, 3].map(|pid| start(pid, MemoryStorage::default()));
    run(&mut servers, 0, 10);
    if std::env::args().any(|argument| argument == "ballot") { ballot(&mut servers) } else { snapshot(&mut servers) }
    for server in &mut servers {
        (1..=3).for_each(|pid| server.reconnected(pid));
    }
    run(&mut servers, 0, 100);
    servers[2].append(Word('c')).unwrap();
    run(&mut servers, 0, 1000);
    for server in &servers {
        println!("{} has decided {:?}, and promised {:?}", server.get_pid(), decided(server), server.get_promise());
    }
    std::process::exit(servers.iter().any(|server| decided(server) != decided(&servers[2])).into());
}
