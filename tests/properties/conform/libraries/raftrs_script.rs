//! Shows without vsync and without the adapter that a leader of raft-rs panics if it commits an entry after it has
//! applied its own removal. It exits with 1 if so.

use protobuf::Message as _;
use raft::{prelude::*, storage::MemStorage};

/// Does what the library asks for, and returns the messages to send.
fn advance(node: &mut RawNode<MemStorage>) -> Vec<Message> {
    let mut ready = node.ready();
    node.store().wl().append(ready.entries()).unwrap();
    let mut messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
    let mut committed = ready.take_committed_entries();
    let mut rest = node.advance_append(ready);
    messages.extend(rest.take_messages());
    committed.extend(rest.take_committed_entries());
    for entry in committed.iter().filter(|entry| entry.entry_type == EntryType::EntryConfChange) {
        node.apply_conf_change(&ConfChange::parse_from_bytes(&entry.data).unwrap()).unwrap();
    }
    node.advance_apply();
    messages
}

/// Delivers one message at a time, in order, until there are no more.
fn exchange(nodes: &mut [RawNode<MemStorage>]) {
    let mut in_flight = std::collections::VecDeque::from(advance(&mut nodes[0]));
    while let Some(message) = in_flight.pop_front() {
        let node = &mut nodes[message.to as usize - 1];
        _ = node.step(message);
        in_flight.extend(advance(node));
    }
}

fn main() {
    std::panic::set_hook(Box::new(|panic| {
        println!("{panic}");
        std::process::exit(if panic.location().unwrap().file().ends_with("raft.rs") { 1 } else { 2 });
    }));
    let mut nodes = [1, 2, 3].map(|id| {
        let storage = MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
        RawNode::new(&Config::new(id), storage, &slog::Logger::root(slog::Discard, slog::o!())).unwrap()
    });
    nodes[0].campaign().unwrap();
    exchange(&mut nodes);
    let removal = ConfChange { change_type: ConfChangeType::RemoveNode, node_id: 1, ..Default::default() };
    nodes[0].propose_conf_change(vec![], removal).unwrap();
    nodes[0].propose(vec![], b"entry".to_vec()).unwrap();
    exchange(&mut nodes);
}
