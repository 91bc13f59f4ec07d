//! The state of a rumour in a large cluster, split by the phase of the epidemic, and its transition in a round.

use super::early_phase::EarlyPhase;
use super::mixture::Mixture;
use super::push_model::PushModel;
use crate::epidemic::exact::Work;
use crate::epidemic::exact::mass::Mass;
use crate::epidemic::exact::trajectory::{SpreadState, rounds_to_all};
use crate::epidemic::{NoAnswer, RoundsToAll, Setting};

/// The exact number of uninformed nodes is tracked as soon as their mean number is at most this.
const MAX_LATE_MISSED: f64 = 1_000.0;

/// Minimum mean deliveries per sender for skipping the exact early phase. With fewer, the relative variance is too large.
const MIN_INFORMED_PER_SENDER: f64 = 400.0;

/// Fixed cost of a round, and of each quadrature point, in multiply-adds.
const ROUND_COST: u64 = 10_000;
const POINT_COST: u64 = 100;

/// Maximum error of the mean number of rounds until all nodes are informed.
const MAX_TAIL_ERROR: f64 = 1e-12;

/// The probability distribution of the number of informed nodes, split into an early, a middle and a late phase.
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
    pub(super) fn new(setting: &Setting) -> Result<EpidemicState, NoAnswer> {
        let early = EarlyPhase::new(setting)?;
        let deliveries = setting.contacts() as f64 * (1.0 - setting.loss.as_f64());
        let mut middle = Mixture::new(setting.nodes);
        let next_middle = middle.clone();
        match early {
            Some(_) => {}
            None if deliveries > 0.0 && deliveries < MIN_INFORMED_PER_SENDER => {
                return Err(NoAnswer::TooLarge);
            }
            None => middle.add(1.0, 0.0, 1.0),
        }
        // 5 times the mean is enough: the binomial distributions are cut off before 4 times their mean.
        let late = Mass::empty(5 * MAX_LATE_MISSED as usize, 0);
        let next_late = late.clone();
        let model = PushModel::new(setting);
        Ok(EpidemicState { nodes: setting.nodes as f64, model, early, middle, next_middle, late, next_late })
    }

    /// Computes one round. Probability mass moves from the early phase to the middle one, and from there to the late one.
    pub(super) fn step(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        budget.spend(ROUND_COST)?;
        self.next_late.clear();
        self.next_middle.clear();
        for uninformed in self.late.window() {
            let (missed, mass) = (uninformed as f64, self.late.at(uninformed));
            let cost = add_late_round(&self.model, self.nodes - missed, missed, mass, &mut self.next_late);
            budget.spend(cost)?;
        }
        for (informed, mass) in self.middle.points() {
            let missed = self.nodes - informed;
            let after = self.model.after_round(informed, missed);
            budget.spend(match after.missed <= MAX_LATE_MISSED {
                true => add_late_round(&self.model, informed, missed, mass, &mut self.next_late),
                false => {
                    self.next_middle.add(informed + after.newly_informed, after.variance, mass);
                    POINT_COST
                }
            })?;
        }
        if let Some(early) = &mut self.early {
            early.step(budget, |informed, mass| self.next_middle.add(informed, 0.0, mass))?;
        }
        self.next_late.dropped += self.late.dropped;
        self.late.dropped = 0.0;
        self.next_late.trim();
        std::mem::swap(&mut self.late, &mut self.next_late);
        std::mem::swap(&mut self.middle, &mut self.next_middle);
        Ok(())
    }

    /// Returns the expected node counts and the probability that all nodes are informed, summed over the three phases.
    pub(super) fn state(&self) -> SpreadState {
        let (mut mass, mut informed, mut missed) =
            (self.middle.mass(), self.middle.informed(), self.middle.mean_uninformed());
        for (count, p) in self.early.iter().flat_map(EarlyPhase::masses) {
            (mass, informed, missed) = (mass + p, informed + p * count, missed + p * (self.nodes - count));
        }
        let (late_p_not_all, late_missed) = (self.late.p_not_all(), self.late.mean());
        let informed = informed + (late_p_not_all + self.late.at(0)) * self.nodes - late_missed;
        let p_all = self.late.at(0).min(1.0);
        let p_not_all = (mass + late_p_not_all).min(1.0);
        SpreadState { informed, missed: missed + late_missed, p_not_all, p_all }
    }

    /// Returns `E[(X - centre)^2]`, where X is the number of informed nodes. This is the variance if `centre` is the mean.
    pub(super) fn second_moment(&self, centre: f64) -> f64 {
        let early = self.early.iter().flat_map(EarlyPhase::masses);
        let early = early.map(|(count, p)| p * (count - centre) * (count - centre)).sum::<f64>() + 0.0;
        early + self.middle.second_moment(centre) + self.late.second_moment(self.nodes - centre)
    }

    /// Steps until all nodes are almost certainly informed. Returns statistics of the rounds needed, or `None` if the budget runs out.
    pub(super) fn run_to_completion(
        &mut self,
        mut states: Vec<SpreadState>,
        budget: &mut Work,
    ) -> Option<RoundsToAll> {
        loop {
            // A geometric series with the ratio `p_miss` bounds what all later rounds add to the mean number of rounds.
            let p_miss = self.model.p_missed_by(self.nodes - self.late.window().end as f64);
            if p_miss < 1.0 && self.state().missed < MAX_TAIL_ERROR * (1.0 - p_miss) {
                return rounds_to_all(&states);
            }
            self.step(budget).ok()?;
            states.push(self.state());
        }
    }
}

/// Adds to `out` the distribution of uninformed nodes after one round, weighted by `mass`. Returns the cost in multiply-adds.
///
/// Nodes are missed nearly independently, so the distribution is a binomial one, fitted to the exact mean and variance.
fn add_late_round(model: &PushModel, informed: f64, missed: f64, mass: f64, out: &mut Mass) -> u64 {
    let after = model.after_round(informed, missed);
    if after.missed <= 0.0 {
        out.add(0, mass);
        return POINT_COST;
    }
    // Solve mean = n p and variance = n p (1 - p). Then round n, and keep it between the mean and `missed`.
    let p = 1.0 - after.variance / after.missed;
    let max_n = libm::ceil(missed);
    let n = libm::round(after.missed / p.max(after.missed / max_n)).clamp(libm::ceil(after.missed), max_n);
    POINT_COST + 4 * out.add_binomial(0, n as u64, after.missed / n, mass) as u64
}
