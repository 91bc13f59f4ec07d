//! The values that the reads of a node return, and how many acknowledged values they lack.
//!
//! Each read of a set repeats the values of the previous one, so looking up all of them would take quadratic
//! time. If a read only appends to the previous one, only the appended values are looked up.

use rumormill_engine::workload::{broadcast, g_set};
use rumormill_node::time::Time;
use rumormill_node::value::ValueList;
use rumormill_node::wire::{Payload, decode};

use super::body_type;
use super::texts::MAX_TEXT_BYTES;
use super::value_paths::{PathHash, ValueMatches};
use super::values::ValueTable;

/// What a recording needs of a successful response.
pub(super) struct Response {
    /// The body. If there is a `list`, the body may have only as many values as a recording stores.
    pub(super) body: String,
    /// The values, if the response answers a read of broadcast or g-set.
    pub(super) list: Option<ValueList>,
}

impl Response {
    pub(super) fn new(payload: &dyn Payload) -> Response {
        let typed = payload.as_any().unwrap_or(&());
        if let Some(broadcast::Response::ReadOk { messages }) = typed.downcast_ref() {
            let body = broadcast::Response::ReadOk { messages: shorten_list(messages) }.body();
            return Response { body, list: Some(messages.clone()) };
        }
        if let Some(g_set::Response::ReadOk { value }) = typed.downcast_ref() {
            let body = g_set::Response::ReadOk { value: shorten_list(value) }.body();
            return Response { body, list: Some(value.clone()) };
        }

        let body = payload.body();
        Response { list: parse_list(&body), body }
    }
}

/// Returns enough of the first values to fill a stored text. With its comma, each takes two bytes or more.
fn shorten_list(list: &ValueList) -> ValueList {
    list.iter().take(MAX_TEXT_BYTES / 2).cloned().collect()
}

fn parse_list(body: &str) -> Option<ValueList> {
    let tag = body_type(body);
    if let Ok(broadcast::Response::ReadOk { messages }) = decode(&tag, body) {
        return Some(messages);
    }
    if let Ok(g_set::Response::ReadOk { value }) = decode(&tag, body) {
        return Some(value);
    }
    None
}

/// A successful read of a node, which its next read updates.
#[derive(Debug, Default)]
pub(super) struct Read {
    /// When the client sent the request.
    pub(super) asked: Time,
    /// The tracked values in the response, in its order.
    pub(super) values: ValueMatches,
    /// The list that `values` came from, if the next read may build on it.
    list: Option<ValueList>,
    /// Number of the run's first acknowledged values that were looked for in `values`.
    expected_count: usize,
    /// Number of those that were found.
    found_count: usize,
}

impl Read {
    pub(super) fn new(asked: Time, values: ValueMatches) -> Read {
        Read { asked, values, ..Read::default() }
    }

    /// Replaces the read by a later one. Returns how many of the first `values` were kept.
    pub(super) fn update(&mut self, asked: Time, list: ValueList, table: &ValueTable) -> usize {
        let prefix = self.list.take().filter(|previous| starts_with(&list, previous));
        if prefix.is_none() {
            *self = Read::default();
        }

        let kept_count = self.values.len();
        let mut has_unknown_value = false;
        for value in list.iter().skip(prefix.map_or(0, |prefix| prefix.len())) {
            let Some(value) = table.find(value) else {
                has_unknown_value = true;
                continue;
            };
            let is_new = self.values.insert(value, PathHash::IN_REQUEST).is_none();
            let rank = table.acknowledged.get_index_of(&value);
            if is_new && rank.is_some_and(|rank| rank < self.expected_count) {
                self.found_count += 1;
            }
        }

        // A client may still send an unknown value, so the next read must look it up again.
        self.list = if has_unknown_value { None } else { Some(list) };
        self.asked = asked;
        kept_count
    }

    /// Makes the next update keep none of the values.
    pub(super) fn invalidate(&mut self) {
        self.list = None;
    }

    /// Returns how many values the read lacks that were acknowledged before it was sent.
    pub(super) fn count_lacking(&mut self, table: &ValueTable) -> usize {
        while let Some((value, acknowledged_at)) = table.acknowledged.get_index(self.expected_count)
            && *acknowledged_at <= self.asked
        {
            self.expected_count += 1;
            self.found_count += usize::from(self.values.contains_key(value));
        }
        self.expected_count - self.found_count
    }
}

/// Returns whether `list` begins with `prefix`. Blocks that both share are not compared value by value.
fn starts_with(list: &ValueList, prefix: &ValueList) -> bool {
    let mut pairs = list.blocks().zip(prefix.blocks());
    prefix.len() <= list.len()
        && pairs.all(|(block, start)| std::ptr::eq(block, start) || block.starts_with(start))
}
