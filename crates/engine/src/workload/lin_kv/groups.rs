//! Draws the requests of the lin-kv workload.
//! Clients form groups, and all clients of a group use the same key at different nodes.
//!
//! As in Maelstrom, a group has two clients for each node: a reader, and a writer that also sends
//! compare-and-sets. Left-over clients send all kinds of requests, in the same proportions as a full group.
//!
//! Maelstrom gives a group a new key when too many of its requests got no response.
//! Here all requests are drawn before the run, so a group gets a new key after a fixed number of requests.

use super::{LinKv, Request};
use crate::base::id::Members;
use crate::base::rng::{Key, Stream};
use crate::base::value::Value;
use crate::workload::load::Load;
use crate::workload::{Operation, ReadOrWrite, Workload as _};

/// Number of requests for one key before its group gets a new key.
const REQUESTS_PER_KEY: usize = 100;

/// Number of distinct values that clients write.
const VALUE_COUNT: u64 = 5;

/// The kinds of requests that a client sends.
enum Role {
    Reader,
    Writer,
    /// All kinds.
    Any,
}

/// Draws the operations of a run.
/// Each group of clients shares a key, which is replaced after [`REQUESTS_PER_KEY`] requests.
pub(super) fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
    let group_size = 2 * members.id_count();
    let group_count = (clients / group_size).max(1);

    // First draw only random numbers, equally many for each operation, so that later draws do not depend on a
    // client's role.
    let drafts = load.draw(members, clients, key, |stream| (RequestDraws::new(stream), ReadOrWrite::Reads));

    let mut key_request_counts = vec![0; group_count as usize];
    let mut keys: Vec<i64> = (0..i64::from(group_count)).collect();
    let mut next_key = i64::from(group_count);
    let mut operations = Vec::with_capacity(drafts.len());
    for Operation { at, client, node, request: draws, phase, .. } in drafts {
        // Left-over clients join the last group.
        let group = (client.0 / group_size).min(group_count - 1);
        // The first half of a group reads, and the second half writes. Left-over clients, and those of a run
        // with too few clients for a group, send all kinds of requests.
        let role = match (client.0 - group * group_size) / members.id_count() {
            _ if clients < group_size => Role::Any,
            0 => Role::Reader,
            1 => Role::Writer,
            _ => Role::Any,
        };

        let group = group as usize;
        if key_request_counts[group] == REQUESTS_PER_KEY {
            key_request_counts[group] = 0;
            keys[group] = next_key;
            next_key += 1;
        }
        key_request_counts[group] += 1;

        let request = draws.to_request(role, Value::from(keys[group]));
        let effect = if LinKv::is_read(&request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes };
        operations.push(Operation { at, client, node, effect, request, phase });
    }
    operations
}

/// The random numbers for one request. They become a request once the role of its client is known.
struct RequestDraws {
    /// 0 to 2 select a read, 3 a write, and 4 and 5 a compare-and-set.
    request_type: u64,
    values: [i64; 2],
}

impl RequestDraws {
    fn new(stream: &mut Stream) -> RequestDraws {
        let request_type = stream.below(6);
        let first_value = stream.below(VALUE_COUNT) as i64;
        let second_value = stream.below(VALUE_COUNT) as i64;
        RequestDraws { request_type, values: [first_value, second_value] }
    }

    /// Returns the request on `key` that these random numbers select for a client with this role.
    fn to_request(&self, role: Role, key: Value) -> Request {
        let [value, to] = self.values.map(Value::from);
        // `self.request_type` is uniform in 0..=5, and the second `match` says what each number selects.
        // A writer maps it to 3..=5: one third writes, two thirds compare-and-sets.
        let request_type = match role {
            Role::Reader => 0,
            Role::Writer => 3 + self.request_type % 3,
            Role::Any => self.request_type,
        };

        match request_type {
            0..=2 => Request::Read { key },
            3 => Request::Write { key, value },
            _ => Request::Cas { key, from: value, to },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::base::id::NodeId;
    use crate::base::time::Span;

    fn draw_operations(nodes: u32, clients: u32) -> Vec<Operation<Request>> {
        let load = Load { rate: 100.0, time_limit: Span::from_secs(60), ..Load::default() };
        LinKv::draw(&load, &Members::all(nodes), clients, Key::new(1, "ops"))
    }

    /// Returns the percentages of reads, writes and compare-and-sets.
    fn request_mix<'a>(operations: impl Iterator<Item = &'a Operation<Request>>) -> [usize; 3] {
        let names: Vec<&str> = operations.map(|op| LinKv::function(&op.request)).collect();
        ["read", "write", "cas"].map(|name| {
            (names.iter().filter(|other| **other == name).count() * 100 + names.len() / 2) / names.len()
        })
    }

    fn is_close(shares: [usize; 3], expected: [usize; 3]) -> bool {
        shares.iter().zip(expected).all(|(share, expected)| share.abs_diff(expected) <= 5)
    }

    #[test]
    fn in_a_group_half_read_and_half_write_at_every_node() {
        let operations = draw_operations(3, 12);
        for client in 0..12 {
            let client_ops = || operations.iter().filter(|op| op.client.0 == client);
            let expected = if client % 6 < 3 { [100, 0, 0] } else { [0, 33, 67] };
            let mix = request_mix(client_ops());
            assert!(is_close(mix, expected), "client {client}: {mix:?}");
            assert!(client_ops().all(|op| op.node == NodeId(client % 3)));
        }
        assert!(is_close(request_mix(operations.iter()), [50, 17, 33]));
    }

    #[test]
    fn each_key_is_used_at_several_nodes_with_any_number_of_clients() {
        for (nodes, clients) in [(3, 3), (3, 4), (3, 6), (3, 7), (3, 13), (5, 5), (5, 2), (5, 23), (25, 25)] {
            let operations = draw_operations(nodes, clients);
            let mut key_uses: BTreeMap<&Value, (BTreeSet<NodeId>, usize)> = BTreeMap::new();
            for operation in &operations {
                let (nodes, count) = key_uses.entry(operation.request.key()).or_default();
                nodes.insert(operation.node);
                *count += 1;
            }

            let case = format!("{nodes} nodes, {clients} clients");
            let mix = request_mix(operations.iter());
            assert!(is_close(mix, [50, 17, 33]), "{case}: {mix:?}");
            assert!(key_uses.values().all(|(_, count)| *count <= REQUESTS_PER_KEY), "{case}");

            let full = key_uses.values().filter(|(_, count)| *count == REQUESTS_PER_KEY);
            assert!(full.clone().count() > 20, "{case}");
            let target_count = nodes.min(clients) as usize;
            assert!(full.into_iter().all(|(targets, _)| targets.len() == target_count), "{case}");

            let expected_keys = (0..key_uses.len() as i64).map(Value::from);
            assert!(key_uses.keys().copied().cloned().eq(expected_keys), "{case}");
        }
    }

    #[test]
    fn values_are_drawn_evenly() {
        let mut counts: BTreeMap<Value, usize> = BTreeMap::new();
        for operation in draw_operations(5, 10) {
            let values = match operation.request {
                Request::Read { .. } => vec![],
                Request::Write { value, .. } => vec![value],
                Request::Cas { from, to, .. } => vec![from, to],
            };
            for value in values {
                *counts.entry(value).or_default() += 1;
            }
        }

        assert!(counts.keys().cloned().eq((0..5).map(Value::from)));
        assert!(counts.values().all(|count| (850..1_150).contains(count)), "{counts:?}");
    }
}
