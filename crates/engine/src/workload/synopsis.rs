//! What reports say about a run in the words of its workload.
//! The short report, `--verbose` and pages all take it from here.

use crate::base::figure::{Figure, Metric};

/// What a workload knows when it sums up a run.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct RunFigures<'a> {
    /// Number of requests that succeeded.
    pub succeeded: u64,
    /// The figures of the run as lines of `--verbose`, each with a label and a text.
    pub rows: &'a [(&'static str, String)],
    /// Number of requests that were refused, or got no answer.
    #[doc(hidden)]
    pub unsuccessful: u64,
    #[doc(hidden)]
    pub metrics: &'a [(Figure, Metric)],
    #[doc(hidden)]
    pub node_count: u32,
    /// The role of those nodes, if the system has other nodes, too.
    #[doc(hidden)]
    pub served_role: Option<&'static str>,
    #[doc(hidden)]
    pub has_permanent_outage: bool,
}

impl RunFigures<'_> {
    /// Returns the value of one of the workload's [figures](super::Workload::METRICS).
    pub fn metric(&self, name: &str) -> Metric {
        match self.metrics.iter().find(|(figure, _)| figure.name == name) {
            Some((_, value)) => *value,
            None => Metric::None,
        }
    }

    /// Returns the value of a count, or 0 if it has none.
    pub(super) fn count(&self, name: &str) -> u64 {
        if let Metric::Count(count) = self.metric(name) { count } else { 0 }
    }

    /// Says that all answers have a property, such as "right".
    pub(super) fn describe_answers(&self, property: &str) -> String {
        let whole = match self.succeeded {
            1 => format!("The only answer is {property}"),
            count => format!("All {count} answers are {property}"),
        };
        self.describe_requests(whole, &format!("all answers are {property}"))
    }

    /// Returns the sentence that sums up the requests of a run that passes.
    /// It is `whole` if all requests succeeded. If only some did, it is like "3 of 5 requests succeeded, and
    /// " followed by `clause`. If none did, it says only that the nodes did nothing wrong.
    pub(super) fn describe_requests(&self, whole: String, clause: &str) -> String {
        match (self.succeeded, self.unsuccessful) {
            (0, _) => "The nodes did nothing wrong".to_owned(),
            (_, 0) => whole,
            (ok, others) => format!("{ok} of {} requests succeeded, and {clause}", ok + others),
        }
    }
}

/// A workload's summary of a run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Synopsis {
    /// What the run has shown if it passes, without a full stop: "All 20 answers are right".
    pub sentence: String,
    /// Lines for the short report of a pass, each with a label and a text.
    /// The last ones are left out if they do not fit.
    pub rows: Vec<(&'static str, String)>,
    /// The distribution that the short report shows, as its label and its [name](super::Times::name).
    #[doc(hidden)]
    pub durations: Option<(&'static str, &'static str)>,
    /// Like `durations`, for the distribution in which Maelstrom's exercises set their goals.
    #[doc(hidden)]
    pub maelstrom_goal: Option<(&'static str, &'static str)>,
    /// A measure of traffic that says more than the messages per request, with its unit.
    #[doc(hidden)]
    pub message_rate: Option<(f64, &'static str)>,
    /// Number of acknowledged values that are missing, but do not fail the run.
    #[doc(hidden)]
    pub forgiven: u64,
    /// A clause that counts the lost values, if there are several. Reports add where they are missing.
    #[doc(hidden)]
    pub losses: Option<String>,
    /// Whether lost messages can explain a failure.
    /// They explain missing values, but not, for example, a wrong answer.
    #[doc(hidden)]
    pub blames_lost_messages: bool,
    /// Whether the problems that follow the first one, and are of its kind, are the steps of its proof.
    #[doc(hidden)]
    pub has_steps: bool,
}

impl Synopsis {
    /// Creates a synopsis with this sentence, and no rows.
    pub fn new(sentence: impl Into<String>) -> Synopsis {
        Synopsis { sentence: sentence.into(), ..Synopsis::default() }
    }

    /// Fills in how many acknowledged values were lost or forgiven, from the figures of the run.
    /// The clause that counts the lost values is set only if there are several.
    pub(super) fn with_losses(self, run: &RunFigures<'_>) -> Synopsis {
        let total = run.count("acknowledged");
        let lost = run.count("lost");
        let losses =
            if lost > 1 { Some(format!("{lost} of {total} acknowledged values are missing")) } else { None };
        Synopsis { forgiven: run.count("forgiven"), losses, blames_lost_messages: lost > 0, ..self }
    }
}

/// Returns "all 5 nodes", "both nodes" or "the only node".
pub fn format_all_nodes(count: u32) -> String {
    match count {
        1 => "the only node".to_owned(),
        2 => "both nodes".to_owned(),
        _ => format!("all {count} nodes"),
    }
}
