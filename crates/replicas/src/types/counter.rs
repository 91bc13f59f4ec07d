//! A counter, whose value is the sum of its edits.

use serde::{Deserialize, Serialize};

use super::supply::{Band, Supply};
use super::{DataType, SeenEdit, Update, join_names};

/// A counter that begins at 0. Its view must be the sum of the edits that it has seen.
///
/// This is the counter of Burckhardt, Gotsman, Yang and Zawirski, *Replicated Data Types: Specification,
/// Verification, Optimality* (2014), with amounts.
#[derive(Clone, Copy, Debug)]
pub struct Counter;

/// An edit of a [`Counter`]. The amounts of a run are 1, 2, 3 and so on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CounterEdit {
    /// Adds this amount.
    Increment(u64),
    /// Subtracts this amount.
    Decrement(u64),
}

impl CounterEdit {
    /// Returns the change of the counter, which is negative for a decrement.
    pub fn delta(&self) -> i64 {
        match *self {
            CounterEdit::Increment(amount) => amount.cast_signed(),
            CounterEdit::Decrement(amount) => -amount.cast_signed(),
        }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CounterPlan {
    #[serde(rename = "add")]
    Increment,
    #[serde(rename = "subtract")]
    Decrement,
}

impl Update for CounterPlan {}

impl DataType for Counter {
    type Edit = CounterEdit;
    type View = i64;
    type Plan = CounterPlan;

    fn needs_view(_: &CounterPlan) -> bool {
        false
    }

    fn fit(plan: &CounterPlan, _: &i64, supply: &mut Supply) -> Option<CounterEdit> {
        let amount = supply.take_value(Band::Low)?.cast_unsigned();
        Some(match plan {
            CounterPlan::Increment => CounterEdit::Increment(amount),
            CounterPlan::Decrement => CounterEdit::Decrement(amount),
        })
    }

    fn judge(edits: &[SeenEdit<'_, CounterEdit>], view: &i64) -> Result<(), String> {
        let sum: i64 = edits.iter().map(|seen| seen.edit.delta()).sum();
        if sum == *view {
            return Ok(());
        }
        if edits.is_empty() {
            return Err("the counter must be 0, because it has seen no edit".to_owned());
        }

        let demand = format!("the counter must be {sum}, the sum of {}", join_names(edits, "and"));
        for seen in edits {
            if *view == sum - seen.edit.delta() {
                return Err(format!("{seen} seems to be lost: {demand}"));
            }
            if *view == sum + seen.edit.delta() {
                return Err(format!("{seen} seems to count twice: {demand}"));
            }
        }
        Err(demand)
    }
}
