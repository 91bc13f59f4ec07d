//! Finds the traced values in responses to reads.
//!
//! The plain version searches each response for each value, which is quadratic in the length of the run. But
//! the lists that a node returns share their beginning in memory, so only what was added since its previous
//! read is searched.

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::value::{Value, ValueList};
use crate::node::wire::Payload;
use crate::workload::{broadcast, g_set};

#[derive(Debug)]
pub(super) struct ReadScanner<'a> {
    values: &'a [Value],
    last_reads: IndexMap<NodeId, ScannedList>,
}

#[derive(Debug)]
struct ScannedList {
    list: ValueList,
    /// For each traced value, the index of the first block of `list` that contains it.
    found_in: Vec<Option<usize>>,
}

impl<'a> ReadScanner<'a> {
    pub(super) fn new(values: &'a [Value]) -> ReadScanner<'a> {
        ReadScanner { values, last_reads: IndexMap::default() }
    }

    /// Returns for each traced value whether a response of `node` contains it.
    /// A list of values is remembered, so that the next call for the node searches only the blocks that are
    /// new.
    pub(super) fn find_values(&mut self, node: NodeId, response: &dyn Payload) -> Vec<bool> {
        let Some(list) = as_list(response) else {
            return self.values.iter().map(|value| response.mentions(value)).collect();
        };

        let last = self.last_reads.entry(node).or_insert_with(|| ScannedList {
            list: ValueList::default(),
            found_in: vec![None; self.values.len()],
        });
        // Count the leading blocks that are the same memory in both lists. They were searched before.
        let block_pairs = last.list.blocks().zip(list.blocks());
        let shared = block_pairs.take_while(|(old, new)| std::ptr::eq(*old, *new)).count();
        let new_blocks: Vec<&[Value]> = list.blocks().skip(shared).collect();

        for (value, found_in) in self.values.iter().zip(&mut last.found_in) {
            let is_in_shared_block = found_in.is_some_and(|block| block < shared);
            if !is_in_shared_block {
                let offset = new_blocks.iter().position(|block| block.contains(value));
                *found_in = offset.map(|offset| shared + offset);
            }
        }

        last.list = list.clone();
        last.found_in.iter().map(Option::is_some).collect()
    }
}

/// Returns the values of a response, if its workload reads them as a [`ValueList`].
fn as_list(response: &dyn Payload) -> Option<&ValueList> {
    let response = response.as_any()?;
    if let Some(broadcast::Response::ReadOk { messages }) = response.downcast_ref() {
        return Some(messages);
    }
    if let Some(g_set::Response::ReadOk { value }) = response.downcast_ref() {
        return Some(value);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::value::ValueSet;

    #[test]
    fn a_scan_agrees_with_a_search_for_each_value() {
        let values = [0, 63, 64, 130, 290, 999].map(Value::from);
        let mut scanner = ReadScanner::new(&values);
        let mut seen = ValueSet::default();
        for number in 0..400 {
            if number == 250 {
                seen = ValueSet::default();
            }

            seen.insert(Value::from(number));
            let response = broadcast::Response::ReadOk { messages: seen.list() };
            assert!(as_list(&response).is_some());
            let expected: Vec<bool> = values.iter().map(|value| response.mentions(value)).collect();
            assert_eq!(scanner.find_values(NodeId(0), &response), expected, "{number}");
        }
    }
}
