//! The state of a rumour in a large cluster, split by the phase of the epidemic, and its transition in a
//! round.

use super::early_phase::EarlyPhase;
use super::mixture::Mixture;
use super::push_model::{PushModel, RoundMoments};
use crate::exact::Work;
use crate::exact::mass::Mass;
use crate::exact::trajectory::{SpreadState, rounds_to_all};
use crate::{NoAnswer, RoundsToAll, Setting};

/// The late phase begins when the mean number of uninformed nodes falls to this value.
/// In that phase their exact number is tracked.
const MAX_LATE_UNINFORMED: f64 = 1_000.0;

/// The exact early phase may be skipped if a sender delivers this many messages on average.
/// With fewer, the count varies too much.
const MIN_DELIVERIES_PER_SENDER: f64 = 400.0;

/// Fixed cost of a round, and of each quadrature point, in multiply-adds.
const ROUND_COST: u64 = 10_000;
const POINT_COST: u64 = 100;

/// Maximum error of the mean number of rounds until all nodes are informed.
const MAX_TAIL_ERROR: f64 = 1e-12;

/// The probability distribution of the number of informed nodes, split into an early, a middle and a late
/// phase.
pub(super) struct EpidemicState {
    nodes: f64,
    model: PushModel,
    /// The states with few informed nodes, computed exactly.
    early: Option<EarlyPhase>,
    /// The states with many informed and many uninformed nodes.
    middle: Mixture,
    next_middle: Mixture,
    /// The states with few uninformed nodes: entry u is the mass of u uninformed nodes.
    late: Mass,
    next_late: Mass,
}

impl EpidemicState {
    /// Creates the state in which only the source is informed.
    /// Fails if the fanout is too large for the exact early phase, but so few messages arrive that a normal
    /// distribution cannot replace that phase.
    pub(super) fn new(setting: &Setting) -> Result<EpidemicState, NoAnswer> {
        let early = EarlyPhase::new(setting)?;
        let deliveries = setting.contacts() as f64 * (1.0 - setting.loss.as_f64());
        let mut middle = Mixture::new(setting.nodes);
        let next_middle = middle.clone();

        if early.is_none() {
            if deliveries > 0.0 && deliveries < MIN_DELIVERIES_PER_SENDER {
                return Err(NoAnswer::TooLarge);
            }
            // Start in the middle phase, with all mass on exactly one informed node.
            middle.add(1.0, 0.0, 1.0);
        }

        // A state enters the late phase with a mean of at most `MAX_LATE_UNINFORMED`. `add_binomial` cuts off
        // its tail below 4 times that number, so a table of 5 times that size is enough.
        let late = Mass::empty(5 * MAX_LATE_UNINFORMED as usize, 0);
        let next_late = late.clone();
        let model = PushModel::new(setting);
        Ok(EpidemicState { nodes: setting.nodes as f64, model, early, middle, next_middle, late, next_late })
    }

    /// Computes one round.
    /// Probability mass moves from the early phase to the middle one, and from there to the late one.
    pub(super) fn step(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        budget.spend(ROUND_COST)?;
        self.next_late.clear();
        self.next_middle.clear();
        // States of the late phase stay in that phase.
        for count in self.late.window() {
            let uninformed = count as f64;
            let mass = self.late.probability(count);
            let cost =
                add_late_round(&self.model, self.nodes - uninformed, uninformed, mass, &mut self.next_late);
            budget.spend(cost)?;
        }

        // A state of the middle phase enters the late phase if the round leaves few nodes uninformed.
        for (informed, mass) in self.middle.points() {
            let uninformed = self.nodes - informed;
            let moments = self.model.after_round(informed, uninformed);
            if moments.uninformed <= MAX_LATE_UNINFORMED {
                budget.spend(add_late_round(&self.model, informed, uninformed, mass, &mut self.next_late))?;
            } else {
                self.next_middle.add(informed + moments.newly_informed, moments.variance, mass);
                budget.spend(POINT_COST)?;
            }
        }

        // States that outgrow the early phase enter the middle phase as exact counts, with a variance of 0.
        if let Some(early) = &mut self.early {
            early.step(budget, |informed, mass| self.next_middle.add(informed, 0.0, mass))?;
        }

        self.next_late.dropped += std::mem::take(&mut self.late.dropped);
        self.next_late.trim();
        std::mem::swap(&mut self.late, &mut self.next_late);
        std::mem::swap(&mut self.middle, &mut self.next_middle);
        Ok(())
    }

    /// Returns the expected node counts and the probability that all nodes are informed, summed over the
    /// three phases.
    pub(super) fn summarize(&self) -> SpreadState {
        let mut early_and_middle_mass = self.middle.mass();
        let mut informed = self.middle.mean_informed();
        let mut uninformed = self.middle.mean_uninformed();
        for (count, p) in self.early.iter().flat_map(EarlyPhase::distribution) {
            early_and_middle_mass += p;
            informed += p * count;
            uninformed += p * (self.nodes - count);
        }

        // The late phase counts uninformed nodes. Its share of the informed nodes is its total probability
        // times `nodes`, minus its share of the uninformed ones.
        let late_p_not_all = self.late.p_not_all();
        let late_uninformed = self.late.mean();
        let informed = informed + (late_p_not_all + self.late.probability(0)) * self.nodes - late_uninformed;
        // In the early and the middle phase, some node is always uninformed.
        let p_all = self.late.probability(0).min(1.0);
        let p_not_all = (early_and_middle_mass + late_p_not_all).min(1.0);
        SpreadState { informed, uninformed: uninformed + late_uninformed, p_not_all, p_all }
    }

    /// Returns `E[(X - centre)^2]`, where X is the number of informed nodes.
    /// This is the variance if `centre` is the mean.
    pub(super) fn second_moment(&self, centre: f64) -> f64 {
        let mut early = 0.0;
        for (count, p) in self.early.iter().flat_map(EarlyPhase::distribution) {
            early += p * (count - centre) * (count - centre);
        }
        early + self.middle.second_moment(centre) + self.late.second_moment(self.nodes - centre)
    }

    /// Steps until all nodes are almost certainly informed.
    /// Returns statistics of the rounds needed, or `None` if the budget runs out.
    /// `states` holds the state after each round so far.
    pub(super) fn run_to_completion(
        &mut self,
        mut states: Vec<SpreadState>,
        budget: &mut Work,
    ) -> Option<RoundsToAll> {
        loop {
            // Each further round adds at most the mean number of uninformed nodes to the mean number of
            // rounds. In the late phase, a round leaves at most the share `p_miss` of these nodes, so all
            // further rounds add at most `uninformed / (1 - p_miss)`.
            let p_miss = self.model.p_missed_by(self.nodes - self.late.window().end as f64);
            if p_miss < 1.0 && self.summarize().uninformed < MAX_TAIL_ERROR * (1.0 - p_miss) {
                return rounds_to_all(&states);
            }

            self.step(budget).ok()?;
            states.push(self.summarize());
        }
    }
}

/// Adds to `late` the distribution of uninformed nodes after one round, weighted by `mass`.
/// Returns the cost in multiply-adds.
///
/// Nodes are missed nearly independently, so the distribution is a binomial one, fitted to the exact mean and
/// variance.
fn add_late_round(model: &PushModel, informed: f64, uninformed: f64, mass: f64, late: &mut Mass) -> u64 {
    let RoundMoments { uninformed: mean, variance, .. } = model.after_round(informed, uninformed);
    if mean <= 0.0 {
        late.add(0, mass);
        return POINT_COST;
    }

    // Solve mean = n p and variance = n p (1 - p).
    // Then round n, and keep it between the mean and `uninformed`.
    let p = 1.0 - variance / mean;
    let max_n = libm::ceil(uninformed);
    let n = libm::round(mean / p.max(mean / max_n)).clamp(libm::ceil(mean), max_n);

    let entries = late.add_binomial(0, n as u64, mean / n, mass);
    POINT_COST + 4 * entries as u64
}
