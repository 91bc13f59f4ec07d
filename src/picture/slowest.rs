//! The slowest values of a run.

use super::RunView;
use super::words::format_duration;
use crate::base::sort;
use crate::base::time::{Span, Time};
use crate::watch::recording::spread::ValueSpread;

/// One of the slowest values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SlowValue<'a> {
    pub(super) label: &'a str,
    pub(super) time_to_all: String,
    pub(super) invoked_at: Time,
}

/// Returns the slowest acknowledged values and the number of all acknowledged values. Values that never reached all nodes come first.
pub(super) fn slowest<'a>(view: &RunView<'a>, limit: usize) -> (Vec<SlowValue<'a>>, usize) {
    let all = slowest_first(view);
    let describe = |(index, value): &(usize, &ValueSpread)| SlowValue {
        label: &view.run.values[*index],
        time_to_all: value.to_all.map_or("never".to_owned(), |span| format_duration(span.as_nanos() as f64)),
        invoked_at: value.asked.unwrap_or_default(),
    };
    (all.iter().take(limit).map(describe).collect(), all.len())
}

/// Returns the acknowledged values with their indices, the slowest first.
pub(super) fn slowest_first<'a>(view: &RunView<'a>) -> Vec<(usize, &'a ValueSpread)> {
    let values = view.spread.values.iter().enumerate();
    let mut all: Vec<_> =
        values.filter(|(_, value)| value.acknowledged.is_some() && !value.is_forgiven).collect();
    sort::by_key(&mut all, |(_, value)| std::cmp::Reverse(value.to_all.map_or(u64::MAX, Span::as_nanos)));
    all
}
