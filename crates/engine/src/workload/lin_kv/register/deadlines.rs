//! Finds the time after which an update without a response cannot explain any response.
//!
//! Each state of the search counts how many updates of each kind it has used. If clients write a new value
//! every time, there are as many kinds as timeouts, and the search takes quadratic time. An update with a
//! deadline is only pending for a while instead.

use std::borrow::Cow;

use super::unique_values::count_writers;
use super::{Op, RegisterAction};
use crate::base::hash::IndexMap;

/// Maximum number of updates without a response for which deadlines save nothing.
const MAX_FEW_UNENDED: usize = 64;

/// Returns for each value the last end of an operation that must read it, directly or through
/// compare-and-sets without a response. Returns `None` if a compare-and-set was refused, because any update
/// may be the reason for that.
pub(super) fn last_needs(ops: &[Op]) -> Option<IndexMap<u32, u64>> {
    let mut needs = IndexMap::<u32, u64>::default();
    let mut links = Vec::new();
    for op in ops {
        match (op.action, op.ended) {
            (RegisterAction::Differs(_), _) => return None,
            (RegisterAction::Read(value) | RegisterAction::Cas(value, _), Some(ended)) => {
                let need = needs.entry(value).or_default();
                *need = ended.max(*need);
            }
            (RegisterAction::Cas(from, to), None) => links.push((from, to)),
            (RegisterAction::Read(_), None) | (RegisterAction::Write(_), _) => {}
        }
    }

    // A compare-and-set without a response needs `from` for as long as `to` is needed, so propagate the needs
    // until nothing changes. Going backwards usually does it in one round, because a value is nearly always
    // written before it is replaced.
    let mut has_changed = true;
    while has_changed {
        has_changed = false;
        for (from, to) in links.iter().rev() {
            if let Some(&need) = needs.get(to)
                && needs.get(from).is_none_or(|known| *known < need)
            {
                needs.insert(*from, need);
                has_changed = true;
            }
        }
    }
    Some(needs)
}

/// Returns `with_deadlines(ops)` if more than `MAX_FEW_UNENDED` operations have no end, and otherwise `ops`.
pub(super) fn with_deadlines_if_many(ops: &[Op]) -> Cow<'_, [Op]> {
    let unended_count = ops.iter().filter(|op| op.ended.is_none()).count();
    if unended_count > MAX_FEW_UNENDED { with_deadlines(ops).into() } else { ops.into() }
}

/// Returns an equivalent history in which updates without a response have an end, where possible.
/// If such an update is the only writer of its value, it ends with the last operation that must read the
/// value, since a later effect would explain nothing. It still need not take effect.
pub(super) fn with_deadlines(ops: &[Op]) -> Vec<Op> {
    let mut ops = ops.to_vec();
    let Some(needs) = last_needs(&ops) else { return ops };
    let writer_counts = count_writers(&ops);
    for op in ops.iter_mut().filter(|op| op.ended.is_none() && !op.action.is_read_only()) {
        if let Some(value) = op.action.written_value()
            && writer_counts[&value] == 1
            && let Some(&need) = needs.get(&value)
            && need > op.invoked
        {
            op.ended = Some(need);
        }
    }
    ops
}
