//! Gives a saved failure its rates of loss and duplication again.
//!
//! Shrinking replaces a rate by the few messages that it had to hit in the old program. A change that only
//! sends each message twice, or only remembers the last one, would pass that.

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::{Deviation, Late, Sent};
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::network::LinkOverride;

use super::pauses::extend_storm;
use crate::shrink::rates::Effect;

/// For how long messages are hit at random. It covers a few retries.
const LENGTH: Span = Span::from_secs(5);

/// Returns the greatest rate of an effect in the original, if its shrunk version names messages for it.
/// `earlier` is the rate from before an earlier search.
pub(crate) fn find_found_rate(
    effect: Effect,
    original: &Scenario,
    shrunk: &Scenario,
    earlier: Option<Chance>,
) -> Option<Chance> {
    list_named(effect, shrunk).first()?;

    let network = &original.network;
    let mut chances = vec![earlier, Some(effect.select(network.loss, network.duplicate))];
    chances.extend(network.links.iter().map(|link| effect.select(link.loss, link.duplicate)));
    if let (Effect::Loss, Some(regions)) = (effect, &original.regions) {
        chances.push(regions.loss);
        chances.extend(regions.pairs.iter().map(|pair| pair.loss));
    }
    for fault in &original.faults {
        if let FaultKind::Link(link) = &fault.fault {
            chances.push(effect.select(link.loss, link.duplicate));
        }
    }
    chances.into_iter().flatten().filter(|chance| ![Chance::NEVER, Chance::ALWAYS].contains(chance)).max()
}

/// Lets the link of each named message go on with its effect at a rate. Nodes may rely on the other links.
pub(super) fn add_rate(effect: Effect, scenario: &mut Scenario, rate: Chance) {
    for (at, ends) in list_named(effect, scenario) {
        let [from, to] = ends.map(|node| Some(NodeSet::from_nodes([node])));
        let mut link = LinkOverride { from, to, ..LinkOverride::default() };
        *effect.select(&mut link.loss, &mut link.duplicate) = Some(rate);
        scenario.faults.push(Fault { at, lasts: Some(LENGTH), fault: FaultKind::Link(link) });
        extend_storm(scenario, |_| at + LENGTH);
    }
}

/// Returns the time, the sender and the receiver of each message that a deviation gives the effect.
fn list_named(effect: Effect, scenario: &Scenario) -> Vec<(Time, [NodeId; 2])> {
    let mut named = Vec::new();
    for deviation in &scenario.deviations {
        if let (Effect::Loss, Deviation::Lose(Sent { from, to, at, .. }))
        | (Effect::Duplication, Deviation::Duplicate(Late { from, to, at, .. })) = (effect, *deviation)
        {
            named.push((at, [from, to]));
        }
    }
    named
}
