//! Says what a power loss has left of a file, so that a report tells a short file from one with zeros.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::base::text::format_count;
use crate::node::volume::{Image, PAGE, to_pages};

/// Returns words such as "710 bytes left, and 2..710 are zeros".
pub(super) fn describe_remains(written: &Image, left: &Image) -> String {
    if left.size == 0 {
        return "now empty".to_owned();
    }

    let size = format_count(left.size, "byte");
    let Some((wrong, is_only_zeroed)) = find_wrong_bytes(written, left) else {
        return format!("cut to {size}");
    };
    let has_only_zeros = left.pages_in(&to_pages(&wrong)).all(|(number, page)| {
        let [start, end] =
            [wrong.start, wrong.end].map(|at| at.saturating_sub(number * PAGE).min(PAGE) as usize);
        page[start..end].iter().all(|byte| *byte == 0)
    });

    if has_only_zeros {
        format!("{size} left, and {wrong:?} are zeros")
    } else if is_only_zeroed {
        format!("{size} left, with zeros in {wrong:?}")
    } else {
        format!("{size} left, with old data in {wrong:?}")
    }
}

/// Returns the smallest range with all bytes that differ, and whether each of those has become zero.
fn find_wrong_bytes(written: &Image, left: &Image) -> Option<(Range<u64>, bool)> {
    let numbers: BTreeSet<u64> = written.list_pages().chain(left.list_pages()).collect();
    let mut wrong: Option<Range<u64>> = None;
    let mut is_only_zeroed = true;
    for number in numbers {
        let length = left.size.saturating_sub(number * PAGE).min(PAGE) as usize;
        let meant = &written.page(number)[..length];
        let found = &left.page(number)[..length];
        if meant == found {
            continue;
        }

        for index in (0..length).filter(|index| meant[*index] != found[*index]) {
            let offset = number * PAGE + index as u64;
            wrong.get_or_insert(offset..offset).end = offset + 1;
            is_only_zeroed &= found[index] == 0;
        }
    }
    Some((wrong?, is_only_zeroed))
}
