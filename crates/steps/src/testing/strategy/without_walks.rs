//! The storms of a strategy without walks. A saved seed must draw the storm that it drew in released
//! versions, so they do not follow the plan of a hunt.

use rumormill_engine::base::rng::Key;
use rumormill_engine::run::search::lasting_outage::{LastingOutage, OutageChoice};
use rumormill_engine::run::search::plan::mix::list_absences;
use rumormill_engine::run::search::plan::{find_fault_period, run_scripts};
use rumormill_engine::run::search::protocol::Protocol;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::script::chains::Chains;

/// With the key `tolerates`, one in this many storms has nodes that are gone forever.
const OUTAGE_SHARE: u64 = 5;

/// One in this many storms of a nemesis that reacts has chains of faults at steps.
const CHAINED_SHARE: u64 = 3;

/// The share of the load in which the faults of chains may happen.
const CHAIN_PERIOD_SHARE: f64 = 0.75;

/// Returns a lasting outage, faults at steps, or the scenario as it is.
pub(super) fn draw_without_walks(protocol: &dyn Protocol, scenario: Scenario) -> Scenario {
    let is_drawn = |domain, share| Key::new(scenario.seed, domain).stream().below(share) == 0;
    if scenario.tolerates().is_some()
        && is_drawn("minority", OUTAGE_SHARE)
        && let Some(outage) = LastingOutage::draw(protocol, &scenario, OutageChoice::Drawn)
    {
        return outage.scenario;
    }

    if is_drawn("chained", CHAINED_SHARE)
        && let Some(chained) = draw_chains(protocol, &scenario)
    {
        return chained;
    }
    scenario
}

/// Returns the scenario with chains of faults in place of its nemesis.
/// Returns `None` unless that reacts, has no limit on its faults, and has a kind that fits.
fn draw_chains(protocol: &dyn Protocol, scenario: &Scenario) -> Option<Scenario> {
    let nemesis = scenario.nemesis.as_ref()?;
    let absences = list_absences(nemesis);
    if !nemesis.is_reactive() || nemesis.max_faults.is_some() || absences.is_empty() {
        return None;
    }

    let period = find_fault_period(scenario, CHAIN_PERIOD_SHARE)?;
    let chains =
        Chains { absences, unit: nemesis.interval, period, replicas: scenario.members().iter().collect() };
    let mut chained = Scenario { nemesis: None, ..scenario.clone() };
    run_scripts(protocol, &mut chained, chains.draw(scenario.seed));
    Some(chained)
}
