//! Simulates single trials of spreading a rumour: which nodes are informed (learn the rumour), and in which
//! round.
//!
//! No random numbers are drawn once the state cannot change any more, because all nodes are informed or all
//! messages are lost. The number of messages is computed from the rounds in which nodes were informed. This
//! module computes no statistics.

use std::collections::TryReserveError;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill_node::ratio::Chance;
use rumormill_node::rng::Stream;

use super::TrialsError;
use super::contacts::{CONTACTS_PER_BLOCK, ContactSampler, Contacts};
use super::on_links::Links;
use super::results::{TrialSums, Wave};
use crate::{Mode, Sender, Setting};

/// Simulates trials of a setting one after another and reuses its memory.
#[derive(Debug)]
pub(super) struct TrialRunner {
    nodes: u32,
    pub(super) rounds: Option<u32>,
    pub(super) mode: Mode,
    pub(super) loss: Chance,
    /// Number of peers that a node contacts in a round.
    pub(super) fanout: usize,
    /// The neighbours of each node. `None` for the complete graph.
    pub(super) links: Option<Arc<Links>>,
    plan: ContactPlan,
    /// One bit for each node: whether it is informed.
    /// The padding bits of the last word are set, so that they never pull.
    informed_bits: Vec<u64>,
    /// The informed nodes in the order in which they were informed.
    /// Entries from index `informed_count` on are unused.
    informed_order: Vec<u32>,
    /// For each entry of `informed_order`, the node that informed it.
    /// Empty unless nodes skip their informer ([`Sender::LeftOut`]).
    informed_by: Vec<u32>,
    informed_count: usize,
    /// The informed nodes, grouped by the round in which they were informed.
    pub(super) waves: Vec<Wave>,
    /// Number of leading entries of `waves` whose nodes no longer push with the full fanout.
    finished_waves: usize,
    /// Uninformed nodes whose pull targets are not drawn yet. Targets are drawn for many nodes at once.
    pending_pulls: Vec<u32>,
    sampler: ContactSampler,
    sums: TrialSums,
    is_interrupted: bool,
}

/// How many peers a node contacts in each round, by its role.
#[derive(Clone, Copy, Debug)]
struct ContactPlan {
    /// The pushes of the source in one round.
    source: Contacts,
    /// The pushes of every other node in one round.
    relay: Contacts,
    /// Number of rounds in which a node pushes with the full fanout.
    full_rounds: u64,
    /// The pushes of a node's final round, if its message limit is not a multiple of the fanout.
    partial: Contacts,
    pull: Contacts,
}

impl ContactPlan {
    /// Derives from the mode how many peers a node contacts in each role, and for how many rounds it pushes.
    fn new(setting: &Setting, nodes: u32) -> ContactPlan {
        let peer_count = nodes.saturating_sub(1);
        let fanout = setting.contacts();
        let full = Contacts::new(fanout, peer_count, setting.loss);
        let (relay, full_rounds, leftover_copies) = match setting.mode {
            Mode::Push | Mode::Pull | Mode::PushPull => (full, u64::MAX, 0),
            Mode::PushOnce(Sender::Drawn) => (full, 1, 0),
            Mode::PushOnce(Sender::LeftOut) => {
                (Contacts::new(fanout, peer_count.saturating_sub(1), setting.loss), 1, 0)
            }
            Mode::Limited { copies } => {
                let copies = u64::from(copies);
                (full, copies.checked_div(fanout).unwrap_or(0), copies.checked_rem(fanout).unwrap_or(0))
            }
        };

        // A pull fails if its request or its response is lost: 1 - (1 - loss)^2.
        let loss = setting.loss.as_f64();
        let pull_loss = Chance::new(loss * (2.0 - loss)).unwrap_or(Chance::ALWAYS);
        let partial = Contacts::new(leftover_copies, peer_count, setting.loss);
        let pull = Contacts::new(fanout, peer_count, pull_loss);
        ContactPlan { source: full, relay, full_rounds, partial, pull }
    }

    /// Returns the last round in which the nodes of a wave push with the full fanout.
    fn last_full_round(&self, wave: &Wave) -> u64 {
        u64::from(wave.round).saturating_add(self.full_rounds)
    }
}

/// The trial was abandoned because `stop` was set.
pub(super) struct Interrupted;

impl TrialRunner {
    /// Allocates the memory for the trials of a setting.
    ///
    /// # Errors
    /// If there are too many nodes or not enough memory.
    pub(super) fn new(setting: &Setting) -> Result<TrialRunner, TrialsError> {
        let nodes = u32::try_from(setting.nodes).map_err(|_| TrialsError::Nodes { nodes: setting.nodes })?;
        TrialRunner::try_allocate(setting, nodes).map_err(|_| TrialsError::Memory { nodes: setting.nodes })
    }

    /// Creates a runner, and reserves its large buffers at once, so that a lack of memory is an error here
    /// and not an abort during a trial.
    fn try_allocate(setting: &Setting, nodes: u32) -> Result<TrialRunner, TryReserveError> {
        let plan = ContactPlan::new(setting, nodes);
        let mut runner = TrialRunner {
            nodes,
            rounds: setting.rounds,
            mode: setting.mode,
            loss: setting.loss,
            fanout: usize::try_from(setting.fanout).unwrap_or(usize::MAX),
            links: None,
            plan,
            informed_bits: Vec::new(),
            informed_order: Vec::new(),
            informed_by: Vec::new(),
            informed_count: 0,
            waves: Vec::new(),
            finished_waves: 0,
            pending_pulls: Vec::with_capacity(CONTACTS_PER_BLOCK),
            sampler: ContactSampler::new(&plan.source)?,
            sums: TrialSums::default(),
            is_interrupted: false,
        };

        let words = (nodes as usize).div_ceil(64);
        runner.informed_bits.try_reserve_exact(words)?;
        runner.informed_bits.resize(words, 0);
        // The extra slot is for `inform`, which writes a target before it knows whether the target is new.
        runner.informed_order.try_reserve_exact(nodes as usize + 1)?;
        if setting.mode == Mode::PushOnce(Sender::LeftOut) {
            runner.informed_by.try_reserve_exact(nodes as usize + 1)?;
        }
        Ok(runner)
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.is_interrupted
    }

    /// Returns the sums over the trials since the last call.
    pub(super) fn take_sums(&mut self) -> TrialSums {
        std::mem::take(&mut self.sums)
    }

    /// Simulates a trial and adds its results to `sums`. If `stop` is set, abandons the trial and marks the
    /// runner as interrupted.
    pub(super) fn run_trial(&mut self, mut stream: Stream, stop: &AtomicBool) {
        let result = match self.links.clone() {
            None => self.spread(&mut stream, stop).map(|()| self.count_messages()),
            Some(links) => self.spread_on_links(&links, &mut stream, stop),
        };
        match result {
            Ok(messages) => self.sums.add(self.nodes, &self.waves, messages),
            Err(Interrupted) => self.is_interrupted = true,
        }
    }

    /// Simulates one trial on the complete graph, and records in `waves` how many nodes each round informs.
    fn spread(&mut self, stream: &mut Stream, stop: &AtomicBool) -> Result<(), Interrupted> {
        self.reset();
        check_stop(stop)?;
        let can_spread = self.plan.source.fanout > 0 && self.loss != Chance::ALWAYS;

        let mut round = 0;
        while can_spread && self.informed_count < self.nodes as usize && self.rounds != Some(round) {
            round += 1;
            let old_count = self.informed_count;
            let (full_senders, partial_senders) = self.senders(round);
            match self.mode {
                Mode::Push => self.push(full_senders, self.plan.relay, stream, stop)?,
                Mode::PushOnce(_) | Mode::Limited { .. } => {
                    if full_senders.is_empty() && partial_senders.is_empty() {
                        break;
                    }
                    // Only the source, at index 0, can have other candidates than the rest: with
                    // `Sender::LeftOut` it has no informer to exclude. In that mode it is the only sender of
                    // its round.
                    let contacts = if full_senders.start == 0 { self.plan.source } else { self.plan.relay };
                    self.push(full_senders, contacts, stream, stop)?;
                    self.push(partial_senders, self.plan.partial, stream, stop)?;
                }
                Mode::Pull => self.pull(stream, stop)?,
                Mode::PushPull => {
                    self.pull(stream, stop)?;
                    self.push(full_senders, self.plan.relay, stream, stop)?;
                }
            }

            if self.informed_count > old_count {
                let count = (self.informed_count - old_count) as u32;
                self.waves.push(Wave { round, count, first_index: old_count });
            }
        }
        Ok(())
    }

    /// Resets the state: only the source is informed.
    fn reset(&mut self) {
        self.sampler.reset();
        self.informed_bits.fill(0);
        // Mark the unused bits of the last word as informed, so that `pull` does not take them for nodes.
        if !self.nodes.is_multiple_of(64)
            && let Some(word) = self.informed_bits.last_mut()
        {
            *word = u64::MAX << (self.nodes % 64);
        }

        self.waves.clear();
        self.informed_count = 0;
        self.finished_waves = 0;
        if self.nodes > 0 {
            self.grow_informed_order(1);
            self.informed_order[0] = 0;
            self.informed_bits[0] |= 1;
            self.informed_count = 1;
            self.waves.push(Wave { round: 0, count: 1, first_index: 0 });
        }
    }

    /// Returns the nodes that push in this round, as two ranges in `informed_order`. The first range pushes
    /// with the full fanout. The second has fewer messages left than the fanout, and sends them now.
    fn senders(&mut self, round: u32) -> (Range<usize>, Range<usize>) {
        let round = u64::from(round);
        // A wave is the group of nodes that were informed in one round. Advance `finished_waves` past the
        // waves that have had their last round with the full fanout.
        while let Some(wave) = self.waves.get(self.finished_waves)
            && self.plan.last_full_round(wave) < round
        {
            self.finished_waves += 1;
        }

        let (finished, active) = self.waves.split_at(self.finished_waves);
        let full_start = active.first().map_or(self.informed_count, |wave| wave.first_index);
        // Only the wave whose last full round was the previous round sends its leftover messages now.
        let partial_start = match finished.last() {
            Some(wave) if self.plan.partial.fanout > 0 && self.plan.last_full_round(wave) + 1 == round => {
                wave.first_index
            }
            Some(_) | None => full_start,
        };
        (full_start..self.informed_count, partial_start..full_start)
    }

    /// Simulates the pushes of these senders. Appends the nodes that they inform to `informed_order`.
    fn push(
        &mut self,
        senders: Range<usize>,
        contacts: Contacts,
        stream: &mut Stream,
        stop: &AtomicBool,
    ) -> Result<(), Interrupted> {
        if contacts.fanout == 0 {
            return Ok(());
        }

        let mut block_start = senders.start;
        while block_start < senders.end && self.informed_count < self.nodes as usize {
            check_stop(stop)?;
            let block_end = senders.end.min(block_start + contacts.nodes_per_block());
            self.grow_informed_order((block_end - block_start) * contacts.fanout);

            // If `informed_by` is filled, no node pushes back to its informer.
            // The source, at index 0, has no informer.
            let excluded = if block_start > 0 { self.informed_by.get(block_start..block_end) } else { None };
            let targets =
                self.sampler.draw(&contacts, &self.informed_order[block_start..block_end], excluded, stream);
            // In this mode, go sender by sender, to record in `informed_by` who informed each new node.
            if self.mode == Mode::PushOnce(Sender::LeftOut) {
                for (index, targets) in targets.chunks_exact(contacts.fanout).enumerate() {
                    let old_count = self.informed_count;
                    self.informed_count =
                        inform(targets, &mut self.informed_bits, &mut self.informed_order, old_count);
                    self.informed_by[old_count..self.informed_count]
                        .fill(self.informed_order[block_start + index]);
                }
            } else {
                self.informed_count =
                    inform(targets, &mut self.informed_bits, &mut self.informed_order, self.informed_count);
            }

            block_start = block_end;
        }
        Ok(())
    }

    /// Simulates the pulls of all uninformed nodes.
    /// Updates `informed_bits` last, so that a node answers pulls only from the next round on.
    fn pull(&mut self, stream: &mut Stream, stop: &AtomicBool) -> Result<(), Interrupted> {
        let old_count = self.informed_count;
        for index in 0..self.informed_bits.len() {
            let mut uninformed = !self.informed_bits[index];
            while uninformed != 0 {
                self.pending_pulls.push(index as u32 * 64 + uninformed.trailing_zeros());
                // Clear the lowest set bit.
                uninformed &= uninformed - 1;
                if self.pending_pulls.len() == self.plan.pull.nodes_per_block() {
                    check_stop(stop)?;
                    self.flush_pulls(stream);
                }
            }
        }

        self.flush_pulls(stream);
        for node in &self.informed_order[old_count..self.informed_count] {
            self.informed_bits[*node as usize / 64] |= 1 << (node % 64);
        }
        Ok(())
    }

    /// Draws the targets of the pending pulls, and appends the nodes with an informed target to
    /// `informed_order`.
    fn flush_pulls(&mut self, stream: &mut Stream) {
        if self.pending_pulls.is_empty() {
            return;
        }

        self.grow_informed_order(self.pending_pulls.len());
        let targets = self.sampler.draw(&self.plan.pull, &self.pending_pulls, None, stream);
        for (node, targets) in self.pending_pulls.iter().zip(targets.chunks_exact(self.plan.pull.fanout)) {
            // The lowest bit says whether any target is informed.
            // Writing the node either way avoids an unpredictable branch.
            let mut target_bits = 0;
            for target in targets {
                target_bits |= self.informed_bits[*target as usize / 64] >> (target % 64);
            }
            self.informed_order[self.informed_count] = *node;
            self.informed_count += (target_bits & 1) as usize;
        }

        self.pending_pulls.clear();
    }

    /// Grows `informed_order` to fit `additional` more nodes, plus one spare slot for the unconditional write
    /// in [`inform`].
    fn grow_informed_order(&mut self, additional: usize) {
        let max_len = self.nodes as usize + 1;
        let needed = max_len.min(self.informed_count + additional + 1);
        if self.informed_order.len() < needed {
            self.informed_order.resize(max_len.min(needed * 2), 0);
            if self.mode == Mode::PushOnce(Sender::LeftOut) {
                self.informed_by.resize(self.informed_order.len(), 0);
            }
        }
    }

    /// Returns the number of messages that the finished trial sent, computed from the rounds in which nodes
    /// were informed.
    fn count_messages(&self) -> u64 {
        let fanout = self.plan.source.fanout as u64;
        match (self.mode, self.rounds) {
            // In these modes every node, informed or not, contacts `fanout` peers in every round.
            (Mode::Pull | Mode::PushPull, Some(rounds)) => fanout * u64::from(rounds) * u64::from(self.nodes),
            _ => self.waves.iter().map(|wave| self.count_pushes_per_node(wave) * u64::from(wave.count)).sum(),
        }
    }

    /// Returns how many messages each node of a wave sends until the trial ends, in a mode without pulls.
    fn count_pushes_per_node(&self, wave: &Wave) -> u64 {
        let fanout = self.plan.source.fanout as u64;
        let rounds_left = self.rounds.map_or(u64::MAX, |rounds| u64::from(rounds - wave.round));
        match self.mode {
            Mode::Push => fanout * rounds_left,
            Mode::PushOnce(_) if wave.round == 0 => fanout * rounds_left.min(1),
            Mode::PushOnce(_) => self.plan.relay.fanout as u64 * rounds_left.min(1),
            Mode::Limited { copies } => u64::from(copies).min(fanout.saturating_mul(rounds_left)),
            Mode::Pull | Mode::PushPull => 0,
        }
    }
}

/// Informs the targets and appends those that were uninformed to `order`.
/// Returns the new number of informed nodes.
fn inform(targets: &[u32], informed_bits: &mut [u64], order: &mut [u32], mut informed_count: usize) -> usize {
    for target in targets {
        let word = &mut informed_bits[*target as usize / 64];
        let bit = 1 << (target % 64);
        // The entry is always written, and counted only if the target was uninformed.
        // This avoids a branch that cannot be predicted.
        order[informed_count] = *target;
        informed_count += usize::from(*word & bit == 0);
        *word |= bit;
    }
    informed_count
}

pub(super) fn check_stop(stop: &AtomicBool) -> Result<(), Interrupted> {
    if stop.load(Ordering::Relaxed) { Err(Interrupted) } else { Ok(()) }
}
