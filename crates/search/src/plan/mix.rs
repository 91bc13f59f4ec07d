//! The strategies for nodes in Rust, and their shares of the seeds.
//!
//! Steps and swarms find no bug of `benches/bugs` that walks miss, so a search with walks has neither.
//! Failovers keep a small share because they help with `KeepsDiscardedVoters`, and the nemesis because it has
//! kinds that walks lack, such as `crash-in-sync`.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::{Nemesis, NemesisKind};
use rumormill_engine::sim::script::effect::Absence;
use rumormill_engine::sim::script::failovers::Failovers;

use super::Scenarios;
use super::deal::{Deal, Turn};
use crate::lasting_outage::LastingOutage;
use crate::protocol::Protocol;
use crate::walks::{IdleCost, SMALL_BATCH_COUNT};

/// A way to choose the faults of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// A batch of short runs, whose dense faults begin and end at steps.
    Walks,
    /// One node after the other goes away, each just when the one before returns.
    Failovers,
    /// The scenario's own nemesis.
    Nemesis,
    /// Some nodes go away forever, and the others must serve.
    LastingOutages,
}

impl Strategy {
    /// Of those whose turn comes at once, the first gets the earlier seed.
    pub const ALL: [Strategy; 4] =
        [Strategy::Walks, Strategy::LastingOutages, Strategy::Nemesis, Strategy::Failovers];

    /// Returns its name in results.
    pub const fn name(self) -> &'static str {
        match self {
            Strategy::Walks => "walks",
            Strategy::Failovers => "failovers",
            Strategy::Nemesis => "nemesis",
            Strategy::LastingOutages => "lasting outages",
        }
    }

    /// Returns its share of the seeds, or the reason why it does not apply.
    fn find_share(self, protocol: &dyn Protocol, scenarios: &Scenarios) -> Result<u32, &'static str> {
        let usual = &scenarios.usual;
        let is_limited = usual.nemesis.iter().any(|nemesis| nemesis.max_faults.is_some());
        let has_walks = !is_limited && scenarios.to_walks(usual, 0).is_some();
        let has_only_long_outages =
            usual.nemesis.iter().any(|nemesis| nemesis.kinds_to_mix() == [NemesisKind::LongOutage]);
        let has_churn = usual.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::Churn));
        let has_failovers = to_failovers(usual, scenarios.count_replicas()).is_some();

        match self {
            Strategy::Walks | Strategy::Failovers if is_limited => Err("max_faults is given; leave it out"),
            Strategy::Walks if has_walks => Ok(80),
            Strategy::Walks => Err("they can use none of the faults, or the delay leaves no time"),

            Strategy::Failovers if has_failovers => Ok(8),
            Strategy::Failovers => Err("no fault of the hunt may take a replica away"),

            Strategy::Nemesis if has_walks && has_only_long_outages => Err("walks take its place"),
            // No other strategy changes the members.
            Strategy::Nemesis if has_churn => Ok(80),
            Strategy::Nemesis if has_walks => Ok(5),
            Strategy::Nemesis => Ok(28),

            Strategy::LastingOutages if !LastingOutage::is_possible(protocol, usual) => {
                Err("no further node may be taken away")
            }
            Strategy::LastingOutages if usual.tolerates().is_some() => Ok(7),
            Strategy::LastingOutages if has_walks => Ok(2),
            Strategy::LastingOutages => Err("the scenario has no `tolerates`"),
        }
    }
}

/// The strategy of each seed.
pub(super) struct Mix {
    dealt: Vec<Strategy>,
    deal: Deal,
    /// The other strategies, each with the reason.
    absent: Vec<(Strategy, &'static str)>,
}

impl Mix {
    pub(super) fn new(protocol: &dyn Protocol, scenarios: &Scenarios) -> Mix {
        let mut dealt = Vec::new();
        let mut shares = Vec::new();
        let mut absent = Vec::new();
        for strategy in Strategy::ALL {
            match strategy.find_share(protocol, scenarios) {
                Ok(share) => {
                    dealt.push(strategy);
                    shares.push(share);
                }
                Err(reason) => absent.push((strategy, reason)),
            }
        }

        // Small walks come first, because slow nodes may get no further. Then each strategy has a run,
        // unless idle time makes such long runs costly.
        let walks = dealt.iter().position(|strategy| *strategy == Strategy::Walks);
        let openers = match (walks, scenarios.idle_cost) {
            (Some(index), IdleCost::High) => vec![index],
            (None, _) | (_, IdleCost::Low) => (0..dealt.len()).collect(),
        };
        let mut deal = Deal::new(&shares, &openers);
        if let Some(index) = walks {
            deal = deal.with_first(index, SMALL_BATCH_COUNT as usize);
        }
        Mix { dealt, deal, absent }
    }

    pub(super) fn explain_absence(&self, strategy: Strategy) -> Option<&'static str> {
        self.absent.iter().find(|(other, _)| *other == strategy).map(|(_, reason)| *reason)
    }

    pub(super) fn turn_of(&self, seed: u64) -> (Strategy, Turn) {
        let (index, turn) = self.deal.turn_of(seed);
        (self.dealt[index], turn)
    }
}

/// Returns the ways in which the kinds of a nemesis may take a node away.
pub fn list_absences(nemesis: &Nemesis) -> Vec<Absence> {
    nemesis.kinds_to_mix().into_iter().flat_map(Absence::list_of).copied().collect()
}

/// Returns the failovers that can replace the nemesis of a scenario, if any.
pub(super) fn to_failovers(scenario: &Scenario, replica_count: usize) -> Option<Failovers> {
    let nemesis = scenario.nemesis.as_ref()?;
    Failovers::new(&list_absences(nemesis), replica_count, nemesis.interval)
}
