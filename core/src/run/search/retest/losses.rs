//! Gives a saved failure its rate of loss again.
//!
//! Shrinking replaces that rate by the few messages that the old program needed to lose. A change that only
//! sends each message twice would pass that.

use super::pauses::extend_storm;
use crate::base::ratio::Chance;
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::sim::deviations::Deviation;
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
    find_first_loss(shrunk)?;

    let mut chances = vec![earlier, Some(original.network.loss)];
    chances.extend(original.network.links.iter().map(|link| link.loss));
    chances.extend(original.regions.iter().map(|regions| regions.loss));
    for fault in &original.faults {
        if let FaultKind::Link(link) = &fault.fault {
            chances.push(link.loss);
        }
    }
    chances.into_iter().flatten().filter(|chance| ![Chance::NEVER, Chance::ALWAYS].contains(chance)).max()
}

/// Lets all links lose messages at a rate, from the first named loss on.
pub(super) fn add_random_loss(scenario: &mut Scenario, loss: Chance) {
    let Some(at) = find_first_loss(scenario) else { return };
    let link = LinkOverride { loss: Some(loss), ..LinkOverride::default() };
    scenario.faults.push(Fault { at, lasts: Some(LENGTH), fault: FaultKind::Link(link) });
    extend_storm(scenario, |_| at + LENGTH);
}

fn find_first_loss(scenario: &Scenario) -> Option<Time> {
    scenario
        .deviations
        .iter()
        .find_map(|deviation| if let Deviation::Lose(sent) = deviation { Some(sent.at) } else { None })
}
