//! The commands of a system file that run alone, before any node: `requests` and `prepare`.
//! Their results serve many runs.
//!
//! They are traced like all others, so they repeat, and change no real file.

use std::sync::Mutex;

use rumormill_engine::scenario::{Date, Scenario};
use rumormill_linux::{DiskOptions, Disks, Incarnation, SharedHost};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::rounded::format_span;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::{LogQuote, ProcessEnd};

use super::host_shell::{HostShell, SPARE_HOST, describe_start_error};
use super::readiness::advise_on_end;
use super::scripts::Scripts;
use super::tasks::TaskEnd;
use crate::cancellation::Cancellation;
use crate::deployment::Deployment;
use crate::process::lock;
use crate::process::virtual_time::PreparationError;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::stepped_process::StepInput;
use crate::process::virtual_time::traced::TracedPool;

/// Maximum virtual time of a command.
const MAX_TIME: Span = Span::from_secs(600);

/// Number of lists of requests that are kept. A seed runs several times in a row.
const MAX_KEPT_LISTS: usize = 64;

type Lines = Result<Vec<Vec<u8>>, PreparationError>;
type PreparedDisks = IndexMap<(NodeId, Vec<NodeId>, Date), Result<Disks, PreparationError>>;

/// The results so far.
#[derive(Debug, Default)]
pub(crate) struct Preparations {
    /// What `requests` has printed for a seed, a number and a date.
    requests: Mutex<IndexMap<(u64, u64, Date), Lines>>,
    /// The disk that `prepare` has filled for a node, the members of its cluster, and a date.
    disks: Mutex<PreparedDisks>,
}

/// What a command needs to run alone.
pub(crate) struct Preparer<'a> {
    pub pool: &'a TracedPool,
    pub deployment: &'static Deployment,
    pub disk: &'a DiskOptions,
}

impl Preparer<'_> {
    /// Returns the lines that `command` prints when it is asked for this many requests.
    pub(crate) fn print_requests(&self, command: &str, scenario: &Scenario, count: u64) -> Lines {
        let seed = scenario.seed;
        let start_date = scenario.start_date.unwrap_or(Date::DEFAULT);
        let kept = &self.pool.preparations.requests;
        if let Some(lines) = lock(kept).get(&(seed, count, start_date)) {
            return lines.clone();
        }

        let variables = Scripts::new(self.deployment, scenario)
            .export_variables(self.deployment.first_node(self.deployment.served_role()));
        let command = format!("{} {seed} {count}", command.trim_end());
        let incarnation = Incarnation { seed, start_date, ..Incarnation::first(SPARE_HOST) };
        let cancellation = Cancellation::begin();
        let lines =
            self.run("clients.requests", &variables, &command, incarnation).map(|(end, _)| end.stdout);
        if cancellation.check().is_some() {
            return lines;
        }

        let mut kept = lock(kept);
        if kept.len() == MAX_KEPT_LISTS {
            kept.shift_remove_index(0);
        }

        kept.insert((seed, count, start_date), lines.clone());
        lines
    }

    /// Lets the disks of a run begin with the data of each role's `prepare`.
    pub(crate) fn prepare_disks(&self, disks: &Disks, scenario: &Scenario) -> Result<(), PreparationError> {
        let deployment = self.deployment;
        let start_date = scenario.start_date.unwrap_or(Date::DEFAULT);
        for node in scenario.members().iter() {
            let role = deployment.role_of(node);
            let Some(command) = &deployment.role(role).prepare else { continue };
            let prepare = || {
                let variables = Scripts::for_all_seeds(deployment, scenario.members()).export_variables(node);
                let incarnation = Incarnation { start_date, ..Incarnation::first(node) };
                let key = deployment.name_key(role, "prepare");
                let (_, disks) = self.run(&key, &variables, command, incarnation)?;
                let text =
                    format!("{key} has left $RUMORMILL_DATA empty; only that folder is kept, so write there");
                if disks.has_data(node) { Ok(disks) } else { Err(PreparationError { text, quote: None }) }
            };

            // Other runs wait meanwhile, since they need the same disk.
            let cancellation = Cancellation::begin();
            let mut known = lock(&self.pool.preparations.disks);
            let key = (node, scenario.members().iter().collect::<Vec<_>>(), start_date);
            let prepared = known.entry(key.clone()).or_insert_with(prepare).clone();
            if prepared.is_err() && cancellation.check().is_some() {
                known.shift_remove(&key);
            }

            drop(known);
            disks.begin_with_data_of(node, &prepared?);
        }
        Ok(())
    }

    /// Runs the command of this key to its end, on a new disk.
    fn run(
        &self,
        key: &str,
        variables: &str,
        command: &str,
        incarnation: Incarnation,
    ) -> Result<(TaskEnd, Disks), PreparationError> {
        let to_error = |words: String, lines: Vec<String>| PreparationError {
            text: format!("{key} {words}"),
            quote: Some(LogQuote { heading: "It printed".to_owned(), lines }),
        };

        let cancellation = Cancellation::begin();
        let disks = Disks::new(self.disk);
        let mut now = Time::ZERO;
        let shell = HostShell::start(
            self.pool,
            incarnation,
            &disks,
            SharedHost::default(),
            ClockReading::correct(now),
        );

        let mut shell = shell.map_err(|error| to_error(describe_start_error(error), Vec::new()))?;
        let script = format!("{variables}\n{}", Scripts::for_command(command));
        let mut input = StepInput::Script(&script);
        loop {
            if cancellation.check().is_some() {
                return Err(to_error("was interrupted".to_owned(), Vec::new()));
            }

            let step =
                shell.step(ClockReading::correct(now), input).map_err(|words| to_error(words, Vec::new()))?;
            match (step.ended_task, step.wake_up) {
                (Some(end), _) if end.status == 0 => return Ok((end, disks)),
                (Some(end), _) => {
                    let status = end.status;
                    let lines = end.last_lines();
                    let advice = advise_on_end(command, ProcessEnd::Exited(status), &lines);
                    return Err(to_error(format!("exited with status {status}{advice}"), lines));
                }
                (None, Some(delay)) if now + delay < Time::ZERO + MAX_TIME => {
                    (now, input) = (now + delay, StepInput::Time)
                }
                (None, _) => {
                    let words = format!(
                        "did not end within {}; it runs alone, and can reach no node",
                        format_span(MAX_TIME)
                    );
                    return Err(to_error(words, shell.output.last_lines()));
                }
            }
        }
    }
}
