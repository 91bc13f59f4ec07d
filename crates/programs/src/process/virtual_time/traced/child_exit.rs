//! The ends of processes that a node has started, such as the server behind an adapter.
//!
//! Programs also start helpers that may fail, so an end never changes a verdict.
//! It explains a run that does not pass.

use std::os::unix::process::ExitStatusExt as _;

use rumormill_engine::workload::{Problem, Verdict};
use rumormill_linux::ChildExit;
use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::printable;
use rumormill_search::Summary;
use rumormill_search::judging::summary::programs::{ProgramError, ProgramIncidents};
use rumormill_search::judging::warnings::WarningKind;

use crate::process::violations::ViolationKind;

/// Number of ends that a report names.
const MAX_NAMED_EXITS: usize = 3;

/// The ends of children in a run.
/// Each has the node and the time of its first occurrence, and what the node logged at that time.
#[derive(Debug, Default)]
pub(super) struct ChildExits(Vec<(ChildExit, ProgramError)>);

impl ChildExits {
    pub(super) fn add(&mut self, exit: ChildExit, context: impl FnOnce() -> ProgramError) {
        if exit.make_room_in(&mut self.0, |(exit, _)| exit) {
            self.0.push((exit, context()));
        }
    }

    /// Names failed children in a run that does not pass.
    /// If there was nothing to judge, any end of a child is given as the reason.
    pub(super) fn explain(
        mut self,
        summary: &mut Summary,
        warnings: &mut Vec<(String, WarningKind)>,
        incidents: &mut ProgramIncidents,
    ) {
        if summary.verdict == Verdict::Pass {
            return;
        }

        let lacks_reason = summary.verdict == Verdict::Unknown && summary.problems.is_empty();
        let last_exit = self.0.last().filter(|_| lacks_reason).cloned();
        self.0.retain(|(exit, _)| !exit.status.success());
        let exits = if self.0.is_empty() { last_exit.into_iter().collect::<Vec<_>>() } else { self.0 };

        for (index, (exit, context)) in exits.into_iter().take(MAX_NAMED_EXITS).enumerate() {
            let end = match exit.status.signal() {
                Some(signal) => format!("was ended by signal {signal}"),
                None => format!("exited with status {}", exit.status.code().unwrap_or_default()),
            };

            let name = printable(&exit.name);
            let time = format_time(context.at.unwrap_or_default());
            let text = format!("a child of {} ({name}) {end} at {time}", context.node);
            if index == 0 && lacks_reason {
                let text = format!("{text}, and no value from a client was acknowledged");
                summary.problems.push(Problem::new(ViolationKind::ChildEnded, text));
                incidents.errors.retain(|error| error.stderr.last() != context.stderr.last());
                incidents.errors.splice(..0, (!context.stderr.is_empty()).then_some(context));
            } else {
                warnings.push((text, WarningKind::of(&(name, exit.status.signal().is_some()))));
                if !context.stderr.is_empty() {
                    incidents.add_error(context);
                }
            }
        }
    }
}
