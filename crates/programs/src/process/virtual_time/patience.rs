//! How long a run waits for a system. The times of its retries are the same as for nodes in Rust.
//!
//! This module knows neither what is asked nor how.

use rumormill_engine::scenario::Scenario;
use rumormill_node::base::rounded::format_span;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::patience::{Retries, find_chosen_settle};

use crate::deployment::Deployment;

/// The limits of one run.
#[derive(Clone, Copy)]
pub(crate) struct Patience {
    /// The longest wait for anything: a boot, a command, a recovery, or an answer that keeps changing.
    pub limit: Span,
    /// The time to settle, if the user has chosen it.
    chosen_settle: Option<Span>,
}

impl Patience {
    pub(crate) fn of(deployment: &Deployment, scenario: &Scenario) -> Patience {
        let chosen_settle = deployment.settle.map(|_| scenario.settle).or(find_chosen_settle(scenario));
        Patience { limit: deployment.patience(), chosen_settle }
    }

    pub(crate) fn is_settle_chosen(self) -> bool {
        self.chosen_settle.is_some()
    }

    /// Returns the limit with its key, in words such as "600 s (`patience`)".
    pub(crate) fn name_limit(self) -> String {
        format!("{} (`patience`)", format_span(self.limit))
    }

    /// Returns a sentence for a system that has not recovered in time.
    pub(crate) fn advise_on_recovery(self) -> String {
        format!(
            "It had `settle` and another {} to recover; `patience` in the system file raises that",
            format_span(self.limit)
        )
    }

    /// Begins the retries after a wrong answer at this time.
    pub(crate) fn begin_retries(self, now: Time) -> Retries {
        Retries::new(self.limit, self.chosen_settle, now)
    }
}

/// Returns the pause before the next attempt at something that has failed for the time `waited`.
///
/// It grows with that time, so ten times the wait costs only ten more attempts.
pub(crate) fn stretch_pause(shortest: Span, waited: Span) -> Span {
    shortest.max(Span::from_nanos(waited.as_nanos() / 4))
}
