//! The run with which a hunt shows why it has judged too little.

use std::collections::BTreeMap;
use std::sync::Arc;

use rumormill_harness::shell::shell_word;
use rumormill_node::base::text::file_names::from_os;
use rumormill_programs::cancellation::is_past_deadline;
use rumormill_search::quotes::RunQuotes;
use rumormill_search::unknown_runs::UnknownCause;

use super::{Hunt, MeasuredRun};
use crate::campaign::measured_run::UnservedRun;
use crate::campaign::save::save_unknown_run;
use crate::report::commands::scenario_command;
use crate::results::hunt_result::{HuntResult, Obstacle, UnknownRun};

/// The first unserved run for each cause of an unknown verdict. That of `None` has passed.
#[derive(Default)]
pub(super) struct UnservedRuns(BTreeMap<Option<UnknownCause>, Arc<UnservedRun>>);

impl UnservedRuns {
    pub(super) fn add(&mut self, run: &MeasuredRun) {
        if let Some(unserved) = &run.unserved {
            self.0.entry(run.unknown_cause).or_insert_with(|| Arc::clone(unserved));
        }
    }

    /// Saves the run that explains why a hunt does not pass, and repeats it for its rejections and its log.
    /// Returns `None` if no single run explains that.
    pub(super) fn explain(&self, hunt: &Hunt<'_>, result: &HuntResult) -> Option<UnknownRun> {
        let run = match result.find_obstacle()? {
            Obstacle::UnknownVerdicts(cause) => self.0.get(&Some(cause))?,
            Obstacle::EndlessComputation => self.0.get(&Some(UnknownCause::Other))?,
            Obstacle::NoJudgedFault => self.0.get(&Some(UnknownCause::Faults))?,
            Obstacle::FewSuccesses => self.0.values().next()?,
            Obstacle::NotDeterministic
            | Obstacle::Interrupted
            | Obstacle::MissingShards
            | Obstacle::TooLittleTime
            | Obstacle::OnlyKnownFailures
            | Obstacle::OnlyStressRuns
            | Obstacle::UnexercisedClaim
            | Obstacle::NoFault => return None,
        };

        let protocol = hunt.subject.protocol;
        let file = save_unknown_run(hunt.subject, &run.scenario, hunt.folder).ok();
        let word = file.as_ref().map(|file| shell_word(&from_os(file.as_os_str())));
        let replay = word.map(|word| scenario_command("replay", protocol, &run.scenario, &word));

        // A server that computes without end would do so again, for seconds of real time.
        let can_repeat = !result.spins && !is_past_deadline();
        let quotes =
            if can_repeat { RunQuotes::collect(protocol, &run.scenario) } else { RunQuotes::default() };
        Some(UnknownRun { message: run.message.clone(), quotes, file, replay })
    }
}
