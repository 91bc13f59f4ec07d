//! Judges a register that is read only once, after all writes. It knows neither keys nor requests.

use super::lin_kv::register::{Certainty, Linearization, NULL, Op, RegisterAction, check};
use crate::workload::HistoryIndex;

/// Budget of the search, in steps.
const MAX_STEPS: u64 = 1_000_000;

/// A write that has had its effect, or may have.
#[derive(Clone, Copy, Debug)]
pub struct RegisterWrite {
    /// `None` if it empties the register.
    pub value: Option<u32>,
    /// When it was sent.
    pub invoked: HistoryIndex,
    /// When it was acknowledged. Without that, it may take effect at any later time, or never.
    pub acknowledged: Option<HistoryIndex>,
}

/// Returns whether some order of the writes leaves this value in a register that was empty.
///
/// A search that exceeds its budget refutes nothing, so the answer is then `true`.
pub fn can_be_last_value(writes: &[RegisterWrite], value: Option<u32>) -> bool {
    // One request may make several writes, but the search needs distinct times. So each history index is
    // spread over `count` times, one for each write.
    let count = writes.len() as u64;
    let mut ops = Vec::new();
    for (number, write) in (0..).zip(writes) {
        let certainty =
            if write.acknowledged.is_some() { Certainty::Definite } else { Certainty::Indeterminate };
        ops.push(Op {
            action: RegisterAction::Write(intern(write.value)),
            invoked: write.invoked.index * count + number,
            ended: write.acknowledged.map(|end| end.index * count + number),
            certainty,
        });
    }
    ops.sort_by_key(|op| op.invoked);

    // Append a read of `value` that begins after all other events.
    let end = ops.iter().map(|op| op.ended.unwrap_or(op.invoked)).max().unwrap_or_default();
    ops.push(Op {
        action: RegisterAction::Read(intern(value)),
        invoked: end + 1,
        ended: Some(end + 2),
        certainty: Certainty::Definite,
    });

    !matches!(check(&ops, MAX_STEPS), Linearization::Invalid(_))
}

/// Returns the id that the search uses for a value, or for the empty register.
fn intern(value: Option<u32>) -> u32 {
    match value {
        None => NULL,
        Some(value) => NULL + 1 + value,
    }
}
