//! Clients propose values, and nodes report what they commit. This is the test of a consensus library.
//!
//! A node passes each proposal to its library, and each committed entry to [`Proposals::commit`]. The judge
//! knows nothing of leaders or terms, so nodes may refuse, forward, drop or repeat proposals.
//! `docs/reference/workloads.md` has the rules.

use std::collections::{BTreeMap, BTreeSet};

pub use rumormill_node::workload::replicated_log::{Event, Proposals, ReplicatedLog, Request, Response};

use super::lin_kv::LinKv;
use super::load::Load;
use super::problem_kind::ProblemKind;
use super::recovery::RecoveryPlan;
use super::{
    Citation, DowntimeIndex, EntryOf, FaultClass, Figure, Judged, Metric, Operation, Outcome, Phase, Problem,
    ReadOrWrite, RunContext, RunFigures, Synopsis, Verdict, Workload,
};
use crate::base::id::{Members, NodeId};
use crate::base::rng::Key;
use crate::base::rounded::format_time;
use crate::base::text::format_count;
use crate::base::time::{Span, Time};

type Proposal = EntryOf<ReplicatedLog>;

impl Workload for ReplicatedLog {
    const NAME: &'static str = "replicated-log";
    const ABOUT: &'static str = "clients propose values; all nodes must commit the same entry at each index";
    const METRICS: &'static [Figure] = &[
        Figure::gain("acknowledged", "proposals that were acknowledged"),
        Figure::gain("committed", "entries of the log, with those of the protocol itself"),
    ];
    const SURVIVES: &'static [FaultClass] = LinKv::SURVIVES;
    type Config = Load;
    type Witness = Vec<(Time, NodeId, Event)>;
    type Figures = ();

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        let mut value = 0;
        load.draw(members, clients, key, |_| {
            value += 1;
            (Request::Propose { value }, ReadOrWrite::Changes)
        })
    }

    /// Returns a plan that proposes values above all earlier ones, or `None` if nothing was proposed.
    fn recovery_plan(_: &Load, history: &[Proposal]) -> Option<RecoveryPlan<Request, Response>> {
        let highest = history.iter().map(value_of).max()?;
        let write = move |attempt| Request::Propose { value: highest.wrapping_add(1 + attempt as u64) };
        Some(RecoveryPlan {
            write: Some(Box::new(write)),
            is_judged_by_events: true,
            ..RecoveryPlan::default()
        })
    }

    fn describe_request(Request::Propose { value }: &Request) -> Option<String> {
        Some(format!("propose {value}"))
    }

    fn describe_response(Response::ProposeOk { index }: &Response) -> Option<String> {
        Some(format!("index {index}"))
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        let proposals = format_count(run.count("acknowledged"), "proposal");
        Synopsis::new(format!("The nodes acknowledged {proposals}, and agree at each index"))
    }

    fn witness(_: &Members) -> Self::Witness {
        Vec::new()
    }

    /// Checks that the nodes agree at each index, commit only proposed values, and catch up after the faults.
    /// The verdict is unknown instead of pass if no proposal was acknowledged.
    fn judge(history: &[Proposal], events: &Self::Witness, context: &RunContext<'_>) -> Judged<()> {
        let mut log = Log::new(history, context);
        // Only runs of external programs have a grace period, and programs emit no events.
        let has_events = context.grace.is_none();

        // Later violations are usually consequences of the first one.
        let problems = match log.add_all(list_commits(history, events)) {
            Err(problem) => vec![problem],
            Ok(()) if has_events => log.list_missing_commits(history, events),
            Ok(()) => Vec::new(),
        };

        let acknowledged = history.iter().filter_map(to_commit).count();
        let mut judged = Judged::new(problems);
        if acknowledged == 0 && judged.problems.is_empty() {
            judged.strict = Verdict::Unknown;
            judged.maelstrom = Verdict::Unknown;
        }

        let omission =
            if has_events { None } else { Some("the logs, because programs emit no events".to_owned()) };
        judged
            .with("acknowledged", Metric::Count(acknowledged as u64))
            .with("committed", Metric::Count(log.entries.len() as u64))
            .with_omission(omission)
    }
}

/// A node's claim that an entry is committed, in an event or in a response.
#[derive(Clone, Copy)]
struct Commit {
    at: Time,
    node: NodeId,
    index: u64,
    value: Option<u64>,
}

impl Commit {
    fn describe_entry(self) -> String {
        match self.value {
            Some(value) => format!("value {value}"),
            None => "an entry without a value".to_owned(),
        }
    }
}

fn value_of(proposal: &Proposal) -> u64 {
    let Request::Propose { value } = proposal.request;
    value
}

/// Returns the commit that the response to a proposal claims, or `None` if it was not acknowledged.
fn to_commit(proposal: &Proposal) -> Option<Commit> {
    let Outcome::Ok(Response::ProposeOk { index }) = proposal.outcome else { return None };
    Some(Commit { at: proposal.completed.at, node: proposal.node, index, value: Some(value_of(proposal)) })
}

/// Returns the commits in events and in responses, in the order of their times.
fn list_commits(history: &[Proposal], events: &[(Time, NodeId, Event)]) -> Vec<Commit> {
    let mut commits = Vec::new();
    for &(at, node, event) in events {
        if let Event::Committed { index, value } = event {
            commits.push(Commit { at, node, index, value });
        }
    }
    commits.extend(history.iter().filter_map(to_commit));
    commits.sort_by_key(|commit| commit.at);
    commits
}

/// The one log that all nodes must have.
struct Log<'a> {
    context: &'a RunContext<'a>,
    /// The first commit at each index.
    entries: BTreeMap<u64, Commit>,
    /// For each value, its first proposal that may have had an effect, or else its last one.
    proposals: BTreeMap<u64, &'a Proposal>,
}

impl<'a> Log<'a> {
    /// Creates an empty log, and indexes the proposals by value.
    /// If a value was proposed several times, the first proposal that did not fail is kept, or else the last
    /// one.
    fn new(history: &'a [Proposal], context: &'a RunContext<'a>) -> Log<'a> {
        let mut proposals = BTreeMap::new();
        for proposal in history {
            let known = proposals.entry(value_of(proposal)).or_insert(proposal);
            if matches!(known.outcome, Outcome::Fail(_)) {
                *known = proposal;
            }
        }
        Log { context, entries: BTreeMap::new(), proposals }
    }

    /// Adds commits in order, up to the first one that breaks a rule.
    fn add_all(&mut self, commits: Vec<Commit>) -> Result<(), Problem> {
        for commit in commits {
            self.add(commit)?;
        }
        Ok(())
    }

    /// Adds a commit. Fails if its index has another entry, or if its value has no valid proposal.
    /// A proposal is valid if a client sent it no later than the commit, and the node did not reject it.
    fn add(&mut self, commit: Commit) -> Result<(), Problem> {
        let first = *self.entries.entry(commit.index).or_insert(commit);
        let proposal = self.find_proposal(commit).filter(|proposal| proposal.invoked.at <= commit.at);
        let (kind, reason) = if first.value != commit.value {
            let entry = first.describe_entry();
            let reason = format!("{} had committed {entry} there at {}", first.node, format_time(first.at));
            (ProblemKind::ConflictingCommit, reason)
        } else if commit.value.is_some() && proposal.is_none() {
            (ProblemKind::Invented, "no client had proposed it".to_owned())
        } else if let Some(rejected) = proposal.filter(|entry| matches!(entry.outcome, Outcome::Fail(_))) {
            (ProblemKind::RejectedButAdded, format!("{} rejected its proposal", rejected.node))
        } else {
            return Ok(());
        };

        let Commit { at, node, index, .. } = commit;
        let text = format!("{node} committed {} at index {index}, but {reason}", commit.describe_entry());
        let proposals = self.find_proposal(first).into_iter().chain(proposal).map(|entry| entry.invoked);
        let citation = || Citation::at(at, node).with_nodes([first.node]).with_all(proposals);
        Err(self.context.cite(Problem::new(kind, text), citation))
    }

    fn find_proposal(&self, commit: Commit) -> Option<&'a Proposal> {
        self.proposals.get(&commit.value?).copied()
    }

    /// Returns a problem for each surviving node that has not caught up, naming the first value that it
    /// lacks.
    ///
    /// Nodes must have all values up to the first proposal that was acknowledged in the final phase. Without
    /// such a proposal nothing is demanded, because a follower may notice a gap only at the next entry.
    fn list_missing_commits(&self, history: &[Proposal], events: &[(Time, NodeId, Event)]) -> Vec<Problem> {
        let mut final_proposals = history.iter().filter(|entry| entry.phase == Phase::Final);
        let Some(final_commit) = final_proposals.find_map(to_commit) else { return Vec::new() };

        let progress = NodeProgress::from_events(events, self.context.wipes);
        let mut problems = Vec::new();
        for node in self.context.survivors().iter() {
            let mut commits = self.entries.range(..=final_commit.index).map(|(_, commit)| *commit);
            let missing =
                commits.find(|commit| commit.value.is_some() && !progress.has_entry(node, commit.index));
            if let Some(missing) = missing {
                problems.push(self.describe_missing(node, missing));
            }
        }
        problems
    }

    /// Returns the problem that `node` lacks an entry. `missing` is the first commit of that entry by any
    /// node.
    fn describe_missing(&self, node: NodeId, missing: Commit) -> Problem {
        let text = format!(
            "after the faults, {node} has not committed index {}, which has had {} since {}",
            missing.index,
            missing.describe_entry(),
            format_time(missing.at)
        );

        let proposal = self.find_proposal(missing).map(|entry| entry.invoked);
        let problem = self.context.mark_eventual(Problem::new(ProblemKind::MissingCommit, text));
        self.context.cite(problem, || Citation::at(self.context.ended, node).with_all(proposal))
    }
}

/// The entries that each node has reported since it last lost its disk.
#[derive(Default)]
struct NodeProgress {
    committed: BTreeSet<(NodeId, u64)>,
    /// For each node, the highest index of a snapshot that it has restored.
    snapshots: BTreeMap<NodeId, u64>,
}

impl NodeProgress {
    fn from_events(events: &[(Time, NodeId, Event)], wipes: &[(NodeId, Time)]) -> NodeProgress {
        let wipes = DowntimeIndex::new(wipes);
        let mut progress = NodeProgress::default();
        for &(at, node, event) in events {
            // A report at the instant of a wipe may come from the restarted node.
            if wipes.next_outage(node, at + Span::from_nanos(1)).is_some() {
                continue;
            }

            if let Event::Committed { index, .. } = event {
                progress.committed.insert((node, index));
            } else if let Event::Restored { index } = event {
                let highest = progress.snapshots.entry(node).or_insert(index);
                *highest = index.max(*highest);
            }
        }
        progress
    }

    /// Returns whether the node has committed this index, or restored a snapshot that includes it.
    fn has_entry(&self, node: NodeId, index: u64) -> bool {
        self.committed.contains(&(node, index))
            || self.snapshots.get(&node).is_some_and(|snapshot| index <= *snapshot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::ClientId;
    use crate::workload::HistoryIndex;

    fn second(count: u64) -> Time {
        Time::ZERO + Span::from_secs(count)
    }

    fn commit(index: u64) -> Event {
        Event::Committed { index, value: Some(index) }
    }

    /// Judges a run in which n0 commits index 1 at 1 s, and index 2 at 20 s in the final phase.
    /// n1 makes these reports, each with its time in seconds.
    fn judge(reports: &[(u64, Event)], context: &RunContext<'_>) -> Verdict {
        let mut history = Vec::new();
        let mut events = Vec::new();
        for (index, at, phase) in [(1, second(1), Phase::Storm), (2, second(20), Phase::Final)] {
            history.push(Proposal {
                client: ClientId(0),
                node: NodeId(0),
                request: Request::Propose { value: index },
                phase,
                invoked: HistoryIndex { index: 2 * index, at },
                completed: HistoryIndex { index: 2 * index + 1, at },
                outcome: Outcome::Ok(Response::ProposeOk { index }),
            });
            events.push((at, NodeId(0), commit(index)));
        }

        events.extend(reports.iter().map(|&(at, event)| (second(at), NodeId(1), event)));
        events.sort_by_key(|(at, ..)| *at);
        ReplicatedLog::judge(&history, &events, context).strict
    }

    #[test]
    fn a_report_outlasts_a_crash_but_not_a_wipe() {
        let members = Members::all(2);
        let outage = [(NodeId(1), second(5))];
        let crashed = RunContext { crashes: &outage, ..RunContext::new(&members) };
        let wiped = RunContext { wipes: &outage, ..RunContext::new(&members) };

        for report in [commit(1), Event::Restored { index: 1 }] {
            let once = [(2, report), (21, commit(2))];
            assert_eq!(judge(&once, &crashed), Verdict::Pass);
            assert_eq!(judge(&once, &wiped), Verdict::Fail);
            assert_eq!(judge(&[(2, report), (6, report), (21, commit(2))], &wiped), Verdict::Pass);
        }
    }

    /// A library need not report its own entries, so a snapshot may end beyond all known commits.
    #[test]
    fn a_snapshot_covers_the_entries_up_to_its_index() {
        let members = Members::all(2);
        for (index, expected) in [(1, Verdict::Fail), (2, Verdict::Pass), (9, Verdict::Pass)] {
            assert_eq!(judge(&[(21, Event::Restored { index })], &RunContext::new(&members)), expected);
        }
    }
}
