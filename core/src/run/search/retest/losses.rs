//! Gives a saved failure its rate of loss again.
//!
//! Shrinking replaces that rate by the few messages that the old program needed to lose. A change that only
//! sends each message twice would pass that.

use super::pauses::extend_storm;
use crate::base::id::NodeSet;
use crate::base::ratio::Chance;
use crate::base::time::Span;
use crate::scenario::Scenario;
use crate::sim::deviations::{Deviation, Sent};
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::network::LinkOverride;

/// For how long messages are lost at random. It covers a few retries.
const LENGTH: Span = Span::from_secs(5);

/// Returns the greatest rate of loss of the original, if its shrunk version names lost messages.
/// `earlier` is the rate from before an earlier search.
pub(crate) fn find_found_loss(
    original: &Scenario,
    shrunk: &Scenario,
    earlier: Option<Chance>,
) -> Option<Chance> {
    list_losses(shrunk).first()?;

    let mut chances = vec![earlier, Some(original.network.loss)];
    chances.extend(original.network.links.iter().map(|link| link.loss));
    if let Some(regions) = &original.regions {
        chances.push(regions.loss);
        chances.extend(regions.pairs.iter().map(|pair| pair.loss));
    }
    for fault in &original.faults {
        if let FaultKind::Link(link) = &fault.fault {
            chances.push(link.loss);
        }
    }
    chances.into_iter().flatten().filter(|chance| ![Chance::NEVER, Chance::ALWAYS].contains(chance)).max()
}

/// Lets the link of each named loss go on losing messages at a rate. Nodes may rely on the other links.
pub(super) fn add_random_loss(scenario: &mut Scenario, loss: Chance) {
    for Sent { from, to, at, .. } in list_losses(scenario) {
        let [from, to] = [from, to].map(|node| Some(NodeSet::from_nodes([node])));
        let link = LinkOverride { from, to, loss: Some(loss), ..LinkOverride::default() };
        scenario.faults.push(Fault { at, lasts: Some(LENGTH), fault: FaultKind::Link(link) });
        extend_storm(scenario, |_| at + LENGTH);
    }
}

fn list_losses(scenario: &Scenario) -> Vec<Sent> {
    let mut losses = Vec::new();
    for deviation in &scenario.deviations {
        if let Deviation::Lose(sent) = deviation {
            losses.push(*sent);
        }
    }
    losses
}
