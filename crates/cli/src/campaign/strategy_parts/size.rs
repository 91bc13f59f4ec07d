//! The sizes of the runs of a strategy.
//!
//! Most failures show in a short run, so those come first.
//! Later runs are longer, so that less of their cost is the boot.

/// How much a run may cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::campaign) enum Size {
    Short,
    Medium,
    Long,
    /// Long, and with more requests per second. Some failures need a full log or a compaction.
    Dense,
}

impl Size {
    pub(in crate::campaign) const ALL: [Size; 4] = [Size::Short, Size::Medium, Size::Long, Size::Dense];

    /// Returns the size of a strategy's run that has this many before it in its cycle.
    pub(in crate::campaign) fn after(earlier_count: u64) -> Size {
        match earlier_count {
            0..3 => Size::Short,
            3..5 => Size::Medium,
            _ if earlier_count.is_multiple_of(3) => Size::Dense,
            _ => Size::Long,
        }
    }

    /// Returns the length of a run, and its restarts, as a multiple of those of a short one.
    pub(in crate::campaign) fn to_factor(self) -> u32 {
        match self {
            Size::Short => 1,
            Size::Medium => 2,
            Size::Long | Size::Dense => 4,
        }
    }
}
