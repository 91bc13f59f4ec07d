//! Proves a violation from a short part of a long history.
//!
//! To refute a whole history, the search must try every order from its start. An *excerpt* may start with any
//! value that was written before it. So it has an order if the history has one, and an excerpt without an
//! order refutes the history.

use super::register::{Certainty, Linearization, Op, RegisterAction, search};
use crate::base::hash::IndexSet;

/// The numbers of ends in the excerpts that are tried.
const EXCERPT_ENDS: [usize; 5] = [16, 64, 256, 1_024, 4_096];

/// Operations in the order of invocation, each with its index in the whole history.
type Excerpt = Vec<(usize, Op)>;

/// Looks for an excerpt that ends with `last_op` and has no order.
/// Also returns the position in it of the operation that fits nowhere.
pub(super) fn find_contradiction(ops: &[Op], last_op: usize, max_steps: u64) -> Option<(Excerpt, usize)> {
    let until = ops[last_op].ended?;
    let mut ends: Vec<u64> = ops.iter().filter_map(|op| op.ended).filter(|ended| *ended <= until).collect();
    ends.sort_unstable();
    let refute = |relax: &dyn Fn(Excerpt) -> Excerpt| {
        for count in EXCERPT_ENDS {
            let excerpt = relax(excerpt(ops, ends[ends.len().checked_sub(count + 1)?], until));
            let part: Vec<Op> = excerpt.iter().map(|(_, op)| *op).collect();
            match search(&part, max_steps) {
                Linearization::Valid(_) => {}
                Linearization::Invalid(op) => return Some((excerpt, op)),
                Linearization::GaveUp(_) => return None,
            }
        }
        None
    };

    refute(&|excerpt| excerpt).or_else(|| refute(&|excerpt| with_one_reader(excerpt, last_op)))
}

/// Drops what all operations but one have read.
/// Many updates without a response can explain reads in too many ways to try them all.
pub(super) fn with_one_reader(mut excerpt: Excerpt, reader: usize) -> Excerpt {
    excerpt.retain(|(index, op)| *index == reader || !op.action.is_read_only());
    for (_, op) in excerpt.iter_mut().filter(|(index, _)| *index != reader) {
        op.action = op.action.written_value().map_or(op.action, RegisterAction::Write);
    }
    excerpt
}

/// Returns the excerpt between two positions of the history.
/// Updates that cross one of them become optional, and such reads are left out.
pub(super) fn excerpt(ops: &[Op], after: u64, until: u64) -> Excerpt {
    let optional = |op: &Op, ended| Op { ended, certainty: Certainty::Indeterminate, ..*op };
    let mut excerpt = Excerpt::new();
    let mut past = Vec::new();
    for (index, op) in ops.iter().enumerate().filter(|(_, op)| op.invoked < until) {
        let ended = op.ended.filter(|ended| *ended <= until);
        if op.invoked > after && ended.is_some() {
            excerpt.push((index, *op));
        } else if !op.action.is_read_only() {
            past.extend((op.invoked < after).then_some((index, op)));
            if ended.is_none_or(|ended| ended > after) {
                excerpt.push((index, optional(op, ended)));
            }
        }
    }

    let mut compared = IndexSet::default();
    for (_, op) in &excerpt {
        match op.action {
            RegisterAction::Read(value) | RegisterAction::Cas(value, _) | RegisterAction::Differs(value) => {
                compared.insert(value);
            }
            RegisterAction::Write(_) => {}
        }
    }

    // An optional write for each value that the excerpt may start with.
    // One of them stands for all values that no operation compares with.
    let mut initial = IndexSet::default();
    for (index, op) in past.into_iter().rev() {
        let Some(value) = op.action.written_value() else { continue };
        if initial.insert(compared.contains(&value).then_some(value)) {
            let ended = op.ended.map_or(after, |ended| ended.min(after));
            excerpt.push((index, Op { action: RegisterAction::Write(value), ..optional(op, Some(ended)) }));
        }
    }

    excerpt.sort_by_key(|(_, op)| op.invoked);
    excerpt
}
