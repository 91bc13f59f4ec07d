//! Proves a violation from a short part of a long history.
//!
//! To refute a whole history, the search must try every order from its start. An *excerpt* may start with any
//! value that was written before it. So it has an order if the history has one, and an excerpt without an
//! order refutes the history.

use super::register::{Certainty, Linearization, Op, RegisterAction, check};
use crate::base::hash::IndexSet;

/// The numbers of ends in the excerpts that are tried.
const EXCERPT_ENDS: [usize; 5] = [16, 64, 256, 1_024, 4_096];

/// Operations in the order of invocation, each with its index in the whole history.
type Excerpt = Vec<(usize, Op)>;

/// Looks for an excerpt of the history that ends with `last_op` and has no valid order.
/// Returns the excerpt, and the position in it of the operation that fits nowhere. `None` proves nothing
/// about the history.
pub(super) fn find_contradiction(ops: &[Op], last_op: usize, max_steps: u64) -> Option<(Excerpt, usize)> {
    let until = ops[last_op].ended?;
    let mut ends: Vec<u64> = ops.iter().filter_map(|op| op.ended).filter(|ended| *ended <= until).collect();
    ends.sort_unstable();

    if let Some(contradiction) = refute(ops, &ends, until, max_steps, &|excerpt| excerpt) {
        return Some(contradiction);
    }
    // Try again with only the read of `last_op`, which leaves far fewer orders to search.
    refute(ops, &ends, until, max_steps, &|excerpt| with_one_reader(excerpt, last_op))
}

/// Searches ever longer excerpts that end at the history position `until`, each changed by `relax`.
/// `ends` are the sorted ends of the operations up to `until`.
///
/// Returns the first excerpt without a valid order, and the position in it of the operation that fits
/// nowhere. Returns `None` if all have an order, if a search gives up, or if the history is too short for the
/// next excerpt.
fn refute(
    ops: &[Op],
    ends: &[u64],
    until: u64,
    max_steps: u64,
    relax: &dyn Fn(Excerpt) -> Excerpt,
) -> Option<(Excerpt, usize)> {
    for end_count in EXCERPT_ENDS {
        // The excerpt covers the last `end_count` ends, so it begins after the end that precedes them.
        let preceding_end = ends.len().checked_sub(end_count + 1)?;
        let excerpt = relax(excerpt(ops, ends[preceding_end], until));
        let excerpt_ops: Vec<Op> = excerpt.iter().map(|(_, op)| *op).collect();
        match check(&excerpt_ops, max_steps) {
            Linearization::Valid(_) => {}
            Linearization::Invalid(op) => return Some((excerpt, op)),
            Linearization::GaveUp(_) => return None,
        }
    }
    None
}

/// Relaxes an excerpt so that only the operation with the history index `reader` observes the register.
/// Other read-only operations are removed, and other compare-and-sets become plain writes. This helps because
/// many updates without a response can explain reads in too many ways to try them all.
pub(super) fn with_one_reader(mut excerpt: Excerpt, reader: usize) -> Excerpt {
    excerpt.retain(|(index, op)| *index == reader || !op.action.is_read_only());
    for (index, op) in &mut excerpt {
        if *index != reader
            && let Some(value) = op.action.written_value()
        {
            op.action = RegisterAction::Write(value);
        }
    }
    excerpt
}

/// Returns the excerpt between the history positions `after` and `until`.
/// An operation that lies wholly between them is kept as it is. Of those that lie only partly between them,
/// updates become optional and reads are left out. Optional writes at the start stand for the earlier
/// updates.
pub(super) fn excerpt(ops: &[Op], after: u64, until: u64) -> Excerpt {
    let mut excerpt = Excerpt::new();
    let mut past_updates = Vec::new();
    for (index, op) in ops.iter().enumerate().filter(|(_, op)| op.invoked < until) {
        let ended = op.ended.filter(|ended| *ended <= until);
        if op.invoked > after && ended.is_some() {
            excerpt.push((index, *op));
        } else if !op.action.is_read_only() {
            // An update that is open at `after` may take effect before or in the excerpt, so it joins both.
            if op.invoked < after {
                past_updates.push((index, op));
            }
            if ended.is_none_or(|ended| ended > after) {
                excerpt.push((index, Op { ended, certainty: Certainty::Indeterminate, ..*op }));
            }
        }
    }

    add_initial_writes(&mut excerpt, &past_updates, after);
    excerpt.sort_by_key(|(_, op)| op.invoked);
    excerpt
}

/// Adds an optional write for each value that the register may hold at `start`, where the excerpt begins.
/// `past_updates` are the updates that began before `start`. Values that no operation of the excerpt compares
/// with are interchangeable, so one write stands for all of them.
fn add_initial_writes(excerpt: &mut Excerpt, past_updates: &[(usize, &Op)], start: u64) {
    let compared = compared_values(excerpt);
    let mut added = IndexSet::default();
    // Backwards, so that the latest update of each value is the one that stands for it.
    for &(index, op) in past_updates.iter().rev() {
        let Some(value) = op.action.written_value() else { continue };
        let class = if compared.contains(&value) { Some(value) } else { None };
        if added.insert(class) {
            let write = Op {
                action: RegisterAction::Write(value),
                invoked: op.invoked,
                ended: Some(op.ended.unwrap_or(start).min(start)),
                certainty: Certainty::Indeterminate,
            };
            excerpt.push((index, write));
        }
    }
}

/// Returns the values that operations compare with the value of the register.
fn compared_values(excerpt: &Excerpt) -> IndexSet<u32> {
    let mut compared = IndexSet::default();
    for (_, op) in excerpt {
        match op.action {
            RegisterAction::Read(value) | RegisterAction::Cas(value, _) | RegisterAction::Differs(value) => {
                compared.insert(value);
            }
            RegisterAction::Write(_) => {}
        }
    }
    compared
}
