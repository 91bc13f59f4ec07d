//! The request rate that closed-loop clients reached, and what kept them from the configured rate.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::sim::Pace;
use rumormill_node::base::text::format_count;
use rumormill_node::time::Span;
use rumormill_search::Summary;
use serde::Serialize;

/// A cause of a low request rate is reported only if it held the clients up for at least this share of the
/// run.
const MIN_REPORTED_SHARE: f64 = 0.005;

/// The load of a run with closed-loop clients: each sends its next request only after the last one has ended.
#[derive(Debug, Serialize)]
pub(super) struct AchievedLoad {
    /// Requests per second that the scenario asks for.
    rate: f64,
    /// Requests per second that the clients sent.
    reached: f64,
    clients: u32,
    /// Why the clients fell short of `rate`, such as "both clients were waiting for answers for 40 % of the
    /// time". `None` if they did not.
    why: Option<String>,
}

impl AchievedLoad {
    /// Returns the load of a run; `None` with open-loop clients, or if the scenario lists its operations.
    pub(super) fn new(scenario: &Scenario, summary: &Summary) -> Option<AchievedLoad> {
        let pace = summary.counters.pace.filter(|_| scenario.operations.is_none())?;
        let rate =
            Document::parse("the workload", &scenario.drawn_workload().config.0).ok()?.get("rate")?.ok()?;
        let Pace { clients, lasts: duration, late: total_delay, all_waited: waiting_delay, .. } = pace;
        let waiting_text = match clients {
            1 => "the only client was waiting for answers".to_owned(),
            2 => "both clients were waiting for answers".to_owned(),
            _ => format!("all {} were waiting for answers", format_count(clients.into(), "client")),
        };

        let busy_text = "this machine was too busy to send requests".to_owned();
        let busy_delay = Span::from_nanos(total_delay.as_nanos().saturating_sub(waiting_delay.as_nanos()));
        let mut causes = Vec::new();
        for (cause, delay) in [(waiting_text, waiting_delay), (busy_text, busy_delay)] {
            let share = delay.as_secs_f64() / duration.as_secs_f64();
            if share >= MIN_REPORTED_SHARE {
                causes.push(format!("{cause} for {:.0} % of the time", 100.0 * share));
            }
        }

        let why = (!causes.is_empty()).then(|| causes.join("; "));
        Some(AchievedLoad { rate, reached: pace.rate(), clients, why })
    }

    /// Returns the rate with the reason, if the clients fell short of the configured rate by a tenth or more.
    pub(super) fn shortfall(&self) -> Option<String> {
        (self.why.is_some() && self.reached <= 0.9 * self.rate).then(|| self.describe())
    }

    /// Returns a phrase for the report, such as "all of 5 requests a second".
    pub(super) fn describe(&self) -> String {
        let AchievedLoad { rate, reached, why, .. } = self;
        match why {
            None if *rate == 0.0 => "none".to_owned(),
            None => format!("all of {rate} requests a second"),
            Some(why) => {
                let decimals = usize::from(*reached < 10.0);
                format!("{reached:.decimals$} of {rate} requests a second: {why}")
            }
        }
    }
}
