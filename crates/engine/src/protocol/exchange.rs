//! Anti-entropy: two nodes compare their sets of values, and send each other the missing ones (Demers et al.,
//! "Epidemic algorithms for replicated database maintenance", 1987).
//!
//! A value's fingerprint is a 53-bit hash of it. The nodes sort fingerprints into buckets, compare the sum of
//! each bucket, and then compare the fingerprints in the buckets that differ. This module knows only the
//! sets, and the event that reports a repaired value. Protocols choose the peer and the time of an exchange.

use serde::{Deserialize, Serialize};

use crate::base::value::{Value, ValueSet};
use crate::workload::deliveries::Event;

/// The fingerprints of the sender's values in the buckets that differ.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Differ {
    /// Number of buckets into which the fingerprints are divided.
    pub of: u64,
    /// The indices of the buckets whose sums differ.
    pub buckets: Vec<u64>,
    /// The fingerprints of all the sender's values in these buckets.
    pub have: Vec<u64>,
}

/// Values that the receiver lacks, and fingerprints of values that the sender lacks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Repair {
    /// Values that the receiver lacks.
    pub messages: Vec<Value>,
    /// Fingerprints of values that the sender lacks.
    pub want: Vec<u64>,
}

/// A message of the anti-entropy exchange, for protocols to embed in their own message type.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// The sums of the fingerprints of the sender's values, by bucket.
    /// A value is in the bucket `fingerprint % sums.len()`.
    Sums(Vec<u64>),
    /// Fingerprints in the buckets that differ.
    Differ(Differ),
    /// Missing values.
    Repair(Repair),
}

impl Step {
    /// Begins an exchange.
    pub fn start(seen: &mut ValueSet) -> Step {
        Step::Sums(bucket_sums(seen))
    }

    /// Handles this step of an exchange, and returns the next step, or `None` if the exchange is over.
    ///
    /// Inserts the values of a `Repair` into `seen`, and calls `on_value` with each value and whether it was
    /// new.
    pub fn reply(self, seen: &mut ValueSet, mut on_value: impl FnMut(Value, bool)) -> Option<Step> {
        match self {
            Step::Sums(sums) => compare_sums(seen, &sums).map(Step::Differ),
            Step::Differ(differ) => compare_fingerprints(seen, differ).map(Step::Repair),
            Step::Repair(repair) => {
                for value in repair.messages {
                    let (_, is_new) = seen.insert_cloned(&value);
                    on_value(value, is_new);
                }
                requested_values(seen, &repair.want).map(Step::Repair)
            }
        }
    }
}

/// Returns the event for a value that has arrived in a [`Repair`].
pub fn repair_event(value: Value, is_new: bool) -> Event {
    if is_new { Event::Repaired { value } } else { Event::Redundant { value } }
}

/// Returns a digest of the set: the sum of the fingerprints in each hash bucket, with about eight values per
/// bucket.
pub(super) fn bucket_sums(seen: &mut ValueSet) -> Vec<u64> {
    let bucket_count = (seen.len() as u64 / 8).next_power_of_two().clamp(1, MAX_DIGEST_BUCKETS);
    seen.bucket_sums(bucket_count)
}

/// Compares the sums of a peer with those of this node.
/// Returns the fingerprints in the buckets that differ, if there are any.
pub(super) fn compare_sums(seen: &mut ValueSet, sums: &[u64]) -> Option<Differ> {
    if sums.is_empty() {
        return None;
    }

    let bucket_count = sums.len() as u64;
    let mut buckets = seen.with_sums(bucket_count, |ours| differing_indices(ours, sums));
    if buckets.is_empty() {
        return None;
    }

    let mut fingerprints = seen.fingerprints_in(bucket_count, &buckets);
    // If there are too many fingerprints, drop whole buckets, because the peer would take an omitted
    // fingerprint for a missing value. The bits of the sums serve as coin flips for which half to drop, so
    // that it is not always the same buckets that are left out.
    let mut random_bits = sums.iter().fold(0, |bits, sum| bits ^ sum);
    while fingerprints.len() > MAX_FINGERPRINTS && buckets.len() > 1 {
        let half = buckets.len() / 2;
        if random_bits % 2 == 0 {
            buckets.truncate(half);
        } else {
            buckets.drain(..half);
        }
        random_bits /= 2;
        fingerprints = seen.fingerprints_in(bucket_count, &buckets);
    }

    // This cuts the list only if a single bucket is left, and is still too large.
    fingerprints.truncate(MAX_FINGERPRINTS);
    Some(Differ { of: bucket_count, buckets, have: fingerprints })
}

/// Returns the positions at which two lists of equal length differ.
fn differing_indices(ours: &[u64], theirs: &[u64]) -> Vec<u64> {
    let mut indices = Vec::with_capacity(ours.len().min(16));
    for (offset, (ours, theirs)) in (0..).step_by(64).zip(ours.chunks(64).zip(theirs.chunks(64))) {
        // Build a bit mask of the differences, because a branch for each comparison would often be
        // mispredicted.
        let mut bits = 0_u64;
        for (ours, theirs) in ours.iter().zip(theirs) {
            bits = bits << 1 | u64::from(ours != theirs);
        }

        // Align the mask so that its highest bit stands for the first element of the chunk.
        let mut mask = bits << (64 - ours.len());
        while mask != 0 {
            let bit = mask.leading_zeros();
            indices.push(offset + u64::from(bit));
            mask ^= 1 << (63 - bit);
        }
    }
    indices
}

/// Compares a peer's fingerprints with `seen`, and returns the values that the peer lacks and the
/// fingerprints that this node lacks. Returns `None` if there are neither, or if the bucket count is 0, which
/// is invalid.
pub(super) fn compare_fingerprints(
    seen: &mut ValueSet,
    Differ { of: bucket_count, buckets, have: peer_fingerprints }: Differ,
) -> Option<Repair> {
    if bucket_count == 0 {
        return None;
    }
    let (values, mut missing) = seen.diff_buckets(bucket_count, &buckets, &peer_fingerprints);
    missing.sort_unstable();
    missing.truncate(MAX_FINGERPRINTS);
    bounded_repair(values, missing)
}

/// Returns a repair with the values that a peer has requested by fingerprint.
pub(super) fn requested_values(seen: &mut ValueSet, fingerprints: &[u64]) -> Option<Repair> {
    bounded_repair(seen.values_with_fingerprints(fingerprints), Vec::new())
}

/// Returns a repair that carries at most `MAX_REPAIR_BYTES` of `values` and asks for the fingerprints in
/// `requested`, or `None` if both are empty.
fn bounded_repair(mut values: Vec<Value>, requested: Vec<u64>) -> Option<Repair> {
    let mut bytes = 0;
    // The first value is kept even if it exceeds the limit, because it could otherwise never be sent.
    values.retain(|value| {
        let is_first = bytes == 0;
        bytes += value.size();
        is_first || bytes < MAX_REPAIR_BYTES
    });

    if values.is_empty() && requested.is_empty() {
        return None;
    }
    Some(Repair { messages: values, want: requested })
}

/// Maximum number of buckets in a digest.
const MAX_DIGEST_BUCKETS: u64 = 1_024;

/// Maximum total bytes of the values in one repair, unless a single value is larger.
/// The other values are sent in a later exchange.
const MAX_REPAIR_BYTES: usize = 1 << 20;

/// Maximum number of fingerprints in a message.
/// Buckets and fingerprints that do not fit are sent in a later exchange.
const MAX_FINGERPRINTS: usize = 50_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comparison_of_many_values_finds_only_missing_ones() {
        let values = |step: usize| (0..80_000_i64).filter(move |value| step == 0 || value % step as i64 != 0);
        let [mut complete, mut partial] =
            [0, 20].map(|step| values(step).map(Value::from).collect::<ValueSet>());
        let differ = compare_sums(&mut partial, &bucket_sums(&mut complete)).unwrap();
        assert!(differ.have.len() > 10_000 && differ.have.len() <= MAX_FINGERPRINTS);
        let repair = compare_fingerprints(&mut complete, differ).unwrap();
        assert!(repair.messages.len() > 1_000 && repair.want.is_empty());
        let all_are_new = repair.messages.iter().all(|value| partial.insert_cloned(value).1);
        assert!(all_are_new, "the peer has this value already");
    }

    #[test]
    fn different_sums_are_found_at_every_position() {
        for length in [1, 63, 64, 65, 130] {
            let ours: Vec<u64> = (0..length).collect();
            assert!(differing_indices(&ours, &ours).is_empty());
            let indices: Vec<u64> = (0..length).filter(|index| index % 3 == 0 || *index > 60).collect();

            let mut theirs = ours.clone();
            for index in &indices {
                theirs[*index as usize] += 1_000;
            }

            assert_eq!(differing_indices(&ours, &theirs), indices);
        }
    }
}
