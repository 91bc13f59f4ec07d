//! The final state of an epidemic without a round limit, in the two modes in which nodes stop sending:
//! push-once and limited.
//!
//! The order in which informed nodes send does not affect which nodes are reached, so the model lets one node
//! after the other send all its messages. If only j nodes are informed after j nodes have sent, no sender is
//! left and the state is final.

use super::kernel::Kernel;
use super::mass::Mass;
use super::trajectory::add_source_round;
use super::work::Work;
use crate::{Mode, NoAnswer, Sender, Setting};

/// Returns the distribution of uninformed nodes when no node has anything left to send, and a bound on its
/// relative error.
///
/// The order of sending does not affect which nodes are reached. So there are no rounds here: one informed
/// node after the other sends all its messages.
pub(super) fn final_distribution(setting: &Setting, budget: &mut Work) -> Result<(Mass, f64), NoAnswer> {
    let nodes = setting.nodes as usize;
    let mut batches = Batches::new(setting)?;
    let mut mass = Mass::empty(nodes, batches.padding());
    let mut final_mass = Mass::empty(nodes, 0);
    apply_source(setting, &mut batches, &mut mass, budget)?;

    for senders in 1..=nodes {
        // The number of uninformed nodes if only the nodes that have sent are informed. That state has no
        // sender left, so its probability moves to `final_mass`.
        let uninformed = nodes - senders;
        // The first sender is the source, whose messages were applied above.
        if senders > 1 {
            batches.apply(&mut mass, budget)?;
        }

        final_mass.add(uninformed, mass.take(uninformed));
        mass.trim();
        if mass.is_empty() {
            break;
        }
    }

    final_mass.dropped = mass.dropped;
    let relative_error = batches.relative_error() * nodes as f64;
    Ok((final_mass, relative_error))
}

/// Applies the messages of the source to `mass`. In push-once mode the source is a special case: other nodes
/// may exclude the node that informed them from their targets, but the source has no such node.
fn apply_source(
    setting: &Setting,
    batches: &mut Batches,
    mass: &mut Mass,
    budget: &mut Work,
) -> Result<(), NoAnswer> {
    match setting.mode {
        Mode::Limited { .. } => {
            mass.add(setting.nodes as usize - 1, 1.0);
            batches.apply(mass, budget)
        }
        Mode::Push | Mode::PushOnce(_) | Mode::Pull | Mode::PushPull => {
            add_source_round(setting, mass);
            Ok(())
        }
    }
}

/// Transition matrices for the messages of one node. A *batch* is the messages of one round.
/// A node sends `full_count` batches with the full fanout, and possibly one smaller batch.
pub(super) struct Batches {
    full: Option<Kernel>,
    pub(super) full_count: u64,
    partial: Option<Kernel>,
}

impl Batches {
    /// Splits the messages of a node into batches, and creates the transition matrix for each batch size.
    pub(super) fn new(setting: &Setting) -> Result<Batches, NoAnswer> {
        let peer_count = setting.nodes - 1;
        let contacts = setting.contacts();
        let loss = setting.loss.as_f64();

        // `candidates` is the number of peers that a node draws from. In limited mode, a node whose messages
        // cannot arrive gets no batches at all.
        let (candidates, full_count, partial_size) = match setting.mode {
            Mode::PushOnce(Sender::LeftOut) => (peer_count - 1, 1, 0),
            Mode::Limited { copies } if contacts > 0 && loss < 1.0 => {
                (peer_count, u64::from(copies) / contacts, u64::from(copies) % contacts)
            }
            Mode::Limited { .. } => (peer_count, 0, 0),
            Mode::PushOnce(Sender::Drawn) | Mode::Push | Mode::Pull | Mode::PushPull => (peer_count, 1, 0),
        };

        Ok(Batches {
            full: if full_count > 0 { Some(Kernel::new(candidates, contacts, loss, 0)?) } else { None },
            full_count,
            partial: if partial_size > 0 {
                Some(Kernel::new(candidates, partial_size, loss, 0)?)
            } else {
                None
            },
        })
    }

    /// Applies all messages of one node to the distribution.
    fn apply(&mut self, mass: &mut Mass, budget: &mut Work) -> Result<(), NoAnswer> {
        for _ in 0..self.full_count {
            // Only the state with 0 uninformed nodes is left, so further messages have no effect.
            if mass.window().end <= 1 {
                break;
            }
            self.apply_full(mass, budget)?;
        }
        self.apply_partial(mass, budget)
    }

    /// Applies one batch with the full fanout.
    pub(super) fn apply_full(&mut self, mass: &mut Mass, budget: &mut Work) -> Result<(), NoAnswer> {
        match &mut self.full {
            Some(kernel) => kernel.apply(mass, budget),
            None => Ok(()),
        }
    }

    /// Applies the smaller last batch, if there is one.
    pub(super) fn apply_partial(&mut self, mass: &mut Mass, budget: &mut Work) -> Result<(), NoAnswer> {
        match &mut self.partial {
            Some(kernel) => kernel.apply(mass, budget),
            None => Ok(()),
        }
    }

    pub(super) fn has_partial(&self) -> bool {
        self.partial.is_some()
    }

    /// Returns the number of spare entries that a [`Mass`] needs so that these batches can be applied to it.
    pub(super) fn padding(&self) -> usize {
        let full = self.full.as_ref().map_or(0, Kernel::padding);
        let partial = self.partial.as_ref().map_or(0, Kernel::padding);
        full.max(partial)
    }

    /// Returns a bound on the relative rounding error that all messages of one node add.
    pub(super) fn relative_error(&self) -> f64 {
        let full = self.full.as_ref().map_or(0.0, Kernel::relative_error);
        let partial = self.partial.as_ref().map_or(0.0, Kernel::relative_error);
        full * self.full_count as f64 + partial
    }
}
