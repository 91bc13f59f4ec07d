//! Draws the distinct, uniformly random peers that each node contacts, and decides which of these contacts
//! are lost.
//!
//! Contacts are drawn in blocks, so that the CPU can load the state of many targets in parallel.
//! This module does not know what a contact does.

use std::collections::TryReserveError;

use rumormill_node::ratio::Chance;
use rumormill_node::rng::Stream;

/// Number of contacts that are drawn at a time.
pub(super) const CONTACTS_PER_BLOCK: usize = 256;

/// Maximum fanout for rejection sampling, which finds duplicates by comparing all pairs of a node's contacts.
const MAX_PAIRWISE_CONTACTS: usize = 16;

/// Sentinel for a lost contact. It is never a valid peer index.
const LOST: u32 = u32::MAX;

/// The parameters of a draw: number of contacts, number of candidates, and the probability of loss.
#[derive(Clone, Copy, Debug)]
pub(super) struct Contacts {
    /// Number of distinct peers that a node contacts.
    pub(super) fanout: usize,
    /// Number of peers to choose from.
    candidates: u32,
    /// Rejection threshold of Lemire's method for 32 bits: 2^32 modulo `candidates`.
    threshold: u32,
    loss: SplitChance,
}

/// A 53-bit fixed-point probability, split into its high 32 and low 21 bits.
/// Sampling rarely needs the low bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SplitChance {
    high: u64,
    low: u64,
}

/// Reusable memory for a block of contacts, and a permutation of the peers for nodes with many contacts.
#[derive(Debug)]
pub(super) struct ContactSampler {
    targets: Vec<u32>,
    is_lost: [bool; CONTACTS_PER_BLOCK],
    /// A permutation of the peers. It is empty until a node with many contacts needs it.
    permutation: Vec<u32>,
}

impl SplitChance {
    fn new(chance: Chance) -> SplitChance {
        let fixed_point = (chance.as_f64() * (1_u64 << 53) as f64) as u64;
        SplitChance { high: fixed_point >> 21, low: fixed_point & ((1 << 21) - 1) }
    }

    /// Returns `true` with this probability.
    /// `bits` are the high 32 bits of a random number; its low 21 bits are drawn only to break a tie.
    fn sample(self, bits: u32, stream: &mut Stream) -> bool {
        let bits = u64::from(bits);
        bits < self.high || (bits == self.high && stream.next_word() >> 43 < self.low)
    }

    fn is_zero(self) -> bool {
        (self.high, self.low) == (0, 0)
    }
}

impl Contacts {
    /// Creates the parameters of a draw. `fanout` is capped at the number of candidates.
    pub(super) fn new(fanout: u64, candidates: u32, loss: Chance) -> Contacts {
        let fanout = fanout.min(candidates.into()) as usize;
        // This is 2^32 modulo `candidates`, computed in 32 bits; 0 if there are no candidates.
        let threshold = candidates.wrapping_neg().checked_rem(candidates).unwrap_or(0);
        Contacts { fanout, candidates, threshold, loss: SplitChance::new(loss) }
    }

    /// Returns the number of nodes whose contacts are drawn as a block.
    pub(super) fn nodes_per_block(&self) -> usize {
        if self.uses_rejection() { CONTACTS_PER_BLOCK / self.fanout.max(1) } else { 1 }
    }

    /// Returns whether the fanout is small enough to draw distinct peers by rejection sampling instead of a
    /// shuffle.
    fn uses_rejection(&self) -> bool {
        self.fanout <= 4
            || (self.fanout <= MAX_PAIRWISE_CONTACTS && 2 * self.fanout <= self.candidates as usize)
    }

    /// Maps 32 random bits to a uniform candidate index (Lemire's method).
    /// Returns `None` if these bits would bias the result.
    #[inline(always)]
    fn index_from_bits(&self, bits: u32) -> Option<u32> {
        let product = u64::from(bits) * u64::from(self.candidates);
        if product as u32 >= self.threshold { Some((product >> 32) as u32) } else { None }
    }

    /// Draws random bits until they map to the index of a candidate.
    #[cold]
    fn redraw(&self, stream: &mut Stream) -> u32 {
        loop {
            if let Some(index) = self.index_from_bits((stream.next_word() >> 32) as u32) {
                return index;
            }
        }
    }
}

impl ContactSampler {
    /// Allocates the buffers for draws with these parameters.
    ///
    /// # Errors
    /// If there is not enough memory.
    pub(super) fn new(contacts: &Contacts) -> Result<ContactSampler, TryReserveError> {
        let is_lost = [false; CONTACTS_PER_BLOCK];
        let mut sampler = ContactSampler { targets: Vec::new(), is_lost, permutation: Vec::new() };
        let permutation_len = if contacts.uses_rejection() { 0 } else { contacts.candidates as usize };
        sampler.targets.try_reserve_exact(contacts.fanout.max(CONTACTS_PER_BLOCK))?;
        sampler.permutation.try_reserve_exact(permutation_len)?;
        Ok(sampler)
    }

    /// Resets the permutation, so that the next draws do not depend on earlier ones.
    pub(super) fn reset(&mut self) {
        self.permutation.clear();
    }

    /// Draws `fanout` distinct targets per node, as one flat list.
    /// Accepts at most [`Contacts::nodes_per_block`] nodes.
    ///
    /// `nodes[i]` never draws itself or `excluded[i]`.
    /// The target of a lost contact is the sender itself, so the contact has no effect.
    pub(super) fn draw(
        &mut self,
        contacts: &Contacts,
        nodes: &[u32],
        excluded: Option<&[u32]>,
        stream: &mut Stream,
    ) -> &[u32] {
        self.targets.resize(nodes.len() * contacts.fanout, 0);
        if contacts.uses_rejection() {
            // Passing the fanout as a constant lets the compiler unroll the loops.
            match contacts.fanout {
                1 => self.draw_by_rejection(contacts, 1, stream),
                2 => self.draw_by_rejection(contacts, 2, stream),
                3 => self.draw_by_rejection(contacts, 3, stream),
                4 => self.draw_by_rejection(contacts, 4, stream),
                fanout => self.draw_by_rejection(contacts, fanout, stream),
            }
        } else {
            self.draw_by_shuffle(contacts, stream);
        }

        match contacts.fanout {
            1 => self.map_to_node_ids(1, nodes, excluded),
            2 => self.map_to_node_ids(2, nodes, excluded),
            3 => self.map_to_node_ids(3, nodes, excluded),
            4 => self.map_to_node_ids(4, nodes, excluded),
            fanout => self.map_to_node_ids(fanout, nodes, excluded),
        }
        &self.targets
    }

    /// Fills `targets` with `fanout` distinct candidate indices per node, and replaces lost contacts by
    /// [`LOST`].
    ///
    /// Without loss, each random 64-bit word yields two indices.
    /// With loss, it yields one index and whether that contact is lost.
    #[inline(always)]
    fn draw_by_rejection(&mut self, contacts: &Contacts, fanout: usize, stream: &mut Stream) {
        // First draw every index independently, so a node may get the same index twice.
        if contacts.loss.is_zero() {
            for pair in self.targets.chunks_mut(2) {
                let word = stream.next_word();
                for (index, bits) in pair.iter_mut().zip([word as u32, (word >> 32) as u32]) {
                    *index = contacts.index_from_bits(bits).unwrap_or_else(|| contacts.redraw(stream));
                }
            }
        } else {
            for (index, is_lost) in self.targets.iter_mut().zip(&mut self.is_lost) {
                let word = stream.next_word();
                *index =
                    contacts.index_from_bits((word >> 32) as u32).unwrap_or_else(|| contacts.redraw(stream));
                *is_lost = contacts.loss.sample(word as u32, stream);
            }
        }

        // Then make the indices of each node distinct.
        for targets in self.targets.chunks_exact_mut(fanout.max(1)) {
            let mut has_duplicate = false;
            for i in 1..fanout {
                for j in 0..i {
                    has_duplicate |= targets[i] == targets[j];
                }
            }

            if has_duplicate {
                redraw_duplicates(contacts, targets, stream);
            }
        }

        // Mark lost contacts last, because their indices take part in the search for duplicates.
        if !contacts.loss.is_zero() {
            for (index, is_lost) in self.targets.iter_mut().zip(&self.is_lost) {
                *index = if *is_lost { LOST } else { *index };
            }
        }
    }

    /// Fills `targets` for one node by a partial Fisher-Yates shuffle of `permutation`, which may start as
    /// any permutation.
    /// A lost contact is stored as `LOST`.
    fn draw_by_shuffle(&mut self, contacts: &Contacts, stream: &mut Stream) {
        if self.permutation.len() != contacts.candidates as usize {
            self.permutation.clear();
            self.permutation.extend(0..contacts.candidates);
        }
        for i in 0..contacts.fanout {
            let remaining = u64::from(contacts.candidates) - i as u64;
            // The high half of the word picks the peer, and the low half decides whether the contact is lost.
            let word = stream.next_word();
            let chosen = i + uniform_below(remaining, (word >> 32) as u32, stream);
            self.permutation.swap(i, chosen);
            let is_lost = contacts.loss.sample(word as u32, stream);
            self.targets[i] = if is_lost { LOST } else { self.permutation[i] };
        }
    }

    /// Converts the candidate indices in `targets` to node ids, and [`LOST`] to the sender's own id. The
    /// candidates are all nodes except the sender and its excluded node, so an index is shifted past these
    /// two ids.
    #[inline(always)]
    fn map_to_node_ids(&mut self, fanout: usize, nodes: &[u32], excluded: Option<&[u32]>) {
        let fanout = fanout.max(1);
        match excluded {
            None => {
                for (targets, sender) in self.targets.chunks_exact_mut(fanout).zip(nodes) {
                    for target in targets {
                        let node = target.wrapping_add(u32::from(*target >= *sender));
                        *target = if *target == LOST { *sender } else { node };
                    }
                }
            }
            Some(excluded) => {
                let senders = nodes.iter().zip(excluded);
                for (targets, (sender, excluded_node)) in self.targets.chunks_exact_mut(fanout).zip(senders) {
                    let low = sender.min(excluded_node);
                    let high = sender.max(excluded_node);
                    for target in targets {
                        let node = target.wrapping_add(u32::from(*target >= *low));
                        let node = node.wrapping_add(u32::from(node >= *high));
                        *target = if *target == LOST { *sender } else { node };
                    }
                }
            }
        }
    }
}

/// Draws each repeated target again, until all `targets` are distinct.
#[cold]
fn redraw_duplicates(contacts: &Contacts, targets: &mut [u32], stream: &mut Stream) {
    for i in 1..targets.len() {
        while targets[..i].contains(&targets[i]) {
            targets[i] = contacts.redraw(stream);
        }
    }
}

/// Maps random `bits` to a uniform number in `0..bound` (Lemire's method), redrawing to avoid bias.
/// `bound` is at most 2^32.
fn uniform_below(bound: u64, bits: u32, stream: &mut Stream) -> usize {
    let mut product = u64::from(bits) * bound;
    // The rejection threshold is below `bound`, so this test avoids the division in most calls.
    if u64::from(product as u32) < bound {
        let threshold = (1_u64 << 32) % bound;
        while u64::from(product as u32) < threshold {
            product = (stream.next_word() >> 32) * bound;
        }
    }
    (product >> 32) as usize
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rumormill_node::rng::Key;

    use super::*;

    /// Counts how often node 2 draws each set of peers.
    /// It has six candidates: all others of seven nodes, or of eight nodes without node 5.
    fn count_draws(fanout: u64, excluded: Option<&[u32]>, loss: f64, times: u32) -> BTreeMap<Vec<u32>, u32> {
        let contacts = Contacts::new(fanout, 6, Chance::new(loss).unwrap());
        let mut sampler = ContactSampler::new(&contacts).unwrap();
        let mut stream = Key::new(1, "test").stream();
        let mut counts = BTreeMap::new();
        for _ in 0..times {
            let mut targets = sampler.draw(&contacts, &[2], excluded, &mut stream).to_vec();
            targets.sort_unstable();
            *counts.entry(targets).or_default() += 1;
        }
        counts
    }

    #[test]
    fn all_sets_of_distinct_peers_are_equally_likely() {
        // Up to four contacts are drawn with rejection, five and more with a shuffle.
        for (fanout, sets) in [(1, 6), (2, 15), (3, 20), (4, 15), (5, 6), (6, 1)] {
            for excluded in [None, Some([5].as_slice())] {
                let counts = count_draws(fanout, excluded, 0.0, 30_000);
                assert_eq!(counts.len(), sets, "{counts:?}");
                let is_excluded =
                    |node: &u32| *node == 2 || excluded.is_some_and(|excluded| excluded.contains(node));
                assert!(counts.keys().flatten().all(|node| !is_excluded(node) && *node < 6 + 2));

                let mean = 30_000.0 / sets as f64;
                let chi_square: f64 = counts.values().map(|c| (f64::from(*c) - mean).powi(2) / mean).sum();
                assert!(chi_square < sets as f64 + 5.0 * (2.0 * sets as f64).sqrt(), "{fanout}: {counts:?}");
            }
        }
    }

    #[test]
    fn contacts_are_lost_independently() {
        for fanout in [1, 3, 5] {
            let counts = count_draws(fanout, None, 0.3, 20_000);
            let losses =
                counts.iter().map(|(set, c)| set.iter().filter(|node| **node == 2).count() * *c as usize);
            let lost: usize = losses.sum();
            let total = 20_000.0 * fanout as f64;
            assert!((lost as f64 - 0.3 * total).abs() < 4.5 * (0.21 * total).sqrt(), "{lost} of {total}");

            let all_lost = counts.get([2].repeat(fanout as usize).as_slice()).copied().unwrap_or(0);
            let share = 0.3_f64.powi(fanout as i32);
            let tolerance = 4.5 * (share * 20_000.0).sqrt();
            assert!((f64::from(all_lost) - share * 20_000.0).abs() < tolerance, "{all_lost}");
        }
    }

    #[test]
    fn probabilities_keep_their_precision_with_32_bits() {
        let mut stream = Key::new(2, "test").stream();
        // The random bits are equal to the first 32 bits of the probability, so the remaining bits decide.
        // These are 0 in the probability, so the event never happens.
        let chance = Chance::new(3.0 / (1_u64 << 32) as f64).unwrap();
        assert!((0..1_000).all(|_| !SplitChance::new(chance).sample(3, &mut stream)));
        assert!(SplitChance::new(chance).sample(2, &mut stream));

        let half_a_step = Chance::new(3.5 / (1_u64 << 32) as f64).unwrap();
        let hits = (0..10_000).filter(|_| SplitChance::new(half_a_step).sample(3, &mut stream)).count();
        assert!((4_700..5_300).contains(&hits), "{hits}");
        assert!(SplitChance::new(Chance::ALWAYS).sample(u32::MAX, &mut stream));

        let never = SplitChance::new(Chance::NEVER);
        assert!(never.is_zero() && !never.sample(0, &mut stream));
    }

    #[test]
    fn draws_below_a_large_bound_have_no_bias() {
        // The bound is three quarters of 2^32.
        // Without rejection, a third of the numbers would occur twice as often.
        let bound = 3 << 30;
        let contacts = Contacts::new(1, bound, Chance::NEVER);
        let mut sampler = ContactSampler::new(&contacts).unwrap();
        let mut stream = Key::new(3, "test").stream();
        let mut thirds = [0_u32; 3];
        for _ in 0..30_000 {
            let index = sampler.draw(&contacts, &[bound], None, &mut stream)[0];
            thirds[(index % 3) as usize] += 1;
            let other = uniform_below(bound.into(), (stream.next_word() >> 32) as u32, &mut stream);
            thirds[other % 3] += 1;
        }

        assert!(thirds.iter().all(|third| third.abs_diff(20_000) < 600), "{thirds:?}");
    }
}
