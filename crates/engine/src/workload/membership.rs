//! Workload `membership`: every node keeps a list of the live nodes.
//! The judge measures how soon nodes learn of failures, and how often their lists are wrong.
//!
//! Nodes report changes of their lists as [`Event`]s, and the figures are computed from these events.
//! An external program reports no events, so its changes are derived from the lists that clients read.

use serde::Serialize;

use super::{
    EntryOf, FaultPeriod, Figure, Judged, Operation, Outcome, Phase, ReadOrWrite, RunContext, RunFigures,
    Synopsis, Verdict, Workload,
};
use crate::base::id::{Members, abbreviate_nodes};
use crate::base::rng::Key;
use crate::base::time::Time;

mod agreement;
mod beliefs;
mod config;
mod detection;
mod listing;
mod liveness;

use agreement::Agreement;
pub use beliefs::Log;
pub use config::Config;
pub use detection::TERMS;
use detection::{Detection, FIGURES};
use liveness::NodeLiveness;
pub use rumormill_node::workload::membership::{Event, Listed, Membership, Request, Response};

/// Figures in Maelstrom's style.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Figures {
    /// Number of live members missing from a final member list, summed over all live nodes.
    pub missing_count: u64,
    /// Number of failed or departed nodes still in a final member list, summed over all live nodes.
    pub ghost_count: u64,
}

impl Workload for Membership {
    const NAME: &'static str = "membership";
    const ABOUT: &'static str = "nodes list who is alive; in the end, every live node must list exactly the live nodes that it can reach";
    const METRICS: &'static [Figure] = FIGURES;
    type Config = Config;
    type Witness = Log;
    type Figures = Figures;

    /// Returns the first invalid setting. Besides the usual checks, at least one node must not leave.
    fn problem_in(config: &Config, members: &Members) -> Option<(&'static str, String)> {
        if let Some(problem) = Self::problem(config) {
            return Some(problem);
        }

        let node_count = members.present_count();
        let max_leaves = node_count - 1;
        if config.leaves > max_leaves {
            let text = format!("the cluster has {node_count} nodes, so at most {max_leaves} can leave");
            return Some(("leaves", text));
        }
        None
    }

    fn draw(config: &Config, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        let mut operations =
            config.load.draw(members, clients, key, |_| (Request::Members, ReadOrWrite::Reads));
        operations.extend(config.draw_leaves(members, key));
        operations.sort_by_key(|operation| operation.at);
        operations
    }

    fn final_request() -> Option<Request> {
        Some(Request::Members)
    }

    fn is_about_its_node(request: &Request) -> bool {
        *request == Request::Leave
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        let false_alarms = run.count("false_alarms");
        let mut rows = Vec::new();
        if false_alarms > 0 {
            rows.push(("false alarms", false_alarms.to_string()));
        }
        rows.extend(run.rows.iter().filter(|(label, _)| *label == detection::INFERRED_TIMES).cloned());

        Synopsis {
            rows,
            durations: Some(("all know", "all_know")),
            message_rate: run.metric("msgs_per_node_s").as_f64().map(|rate| (rate, "per node and second")),
            blames_lost_messages: false_alarms > 0,
            ..Synopsis::new("In the end all members agree on who is alive")
        }
    }

    fn witness(_: &Members) -> Log {
        Log::default()
    }

    /// Checks the final member lists, and measures how soon nodes noticed failures, leaves and joins.
    /// The verdict is unknown instead of pass if no live node returned a final list.
    fn judge(history: &[EntryOf<Self>], log: &Log, context: &RunContext<'_>) -> Judged<Figures> {
        // External programs emit no events, so derive the events from the lists that clients read.
        let log = if log.is_empty() { &Log::from_reads(history) } else { log };
        let faults = context.faults();
        let liveness = NodeLiveness::new(&faults, history, log, context.members);
        let Agreement { answer_count, missing_count, ghost_count, problems } =
            agreement::check(history, &liveness, &faults, context);

        let mut judged = Judged::new(problems);
        if judged.strict == Verdict::Pass && answer_count == 0 {
            judged.strict = Verdict::Unknown;
            judged.maelstrom = Verdict::Unknown;
        }
        judged.figures = Figures { missing_count, ghost_count };

        let detection = Detection::new(log, &liveness, &faults);
        detection
            .add_figures(judged, context)
            .with_omission(describe_unchecked_nodes(&liveness))
            .with_omission(describe_old_suspicion(history, log, &liveness, &faults, context.storm_end))
    }
}

/// Says which nodes the verdict leaves out because they may or may not be members, if there are any.
fn describe_unchecked_nodes(liveness: &NodeLiveness<'_>) -> Option<String> {
    let uncertain = liveness.uncertain_nodes();
    if uncertain.is_empty() {
        return None;
    }

    let names = abbreviate_nodes(&uncertain);
    Some(format!(
        "the list of {names}, and whether the others list {names}. A node may or may not be a member if it \
         did not answer a request to leave, or was restarted after it"
    ))
}

/// Says that a final list suspects a live peer, if that suspicion has lasted since the storm.
///
/// This is no failure, because the judge does not know how long a correct detector may keep a suspicion.
fn describe_old_suspicion(
    history: &[EntryOf<Membership>],
    log: &Log,
    liveness: &NodeLiveness<'_>,
    faults: &[FaultPeriod],
    storm_end: Time,
) -> Option<String> {
    // Such a fault may keep a live peer from answering.
    if faults.iter().any(|fault| fault.to == Time::MAX) {
        return None;
    }

    let live: Listed = liveness.survivors().collect();
    let recent = log.list_suspicions_after(storm_end);
    let is_lasting = |node, peer| live.contains(peer) && !recent.contains(&(node, peer));
    let has_lasting_suspicion = history.iter().any(|read| match &read.outcome {
        Outcome::Ok(Response::MembersOk { suspect, .. }) if read.phase == Phase::Final => {
            live.contains(read.node) && suspect.iter().any(|peer| is_lasting(read.node, peer))
        }
        _ => false,
    });

    // The text names no node, so that a search reports it once for all its runs.
    let text =
        "whether suspicions end. A final list still suspects a live node, as it did when the load ended";
    has_lasting_suspicion.then(|| text.to_owned())
}

#[cfg(test)]
mod tests;
