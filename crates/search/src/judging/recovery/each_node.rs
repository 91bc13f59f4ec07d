//! The second half of the rule: as many nodes must answer, and as many must serve, as in a
//! [new cluster](super::control). They may be other ones, because leaders change.
//!
//! The check reads from every node. It also writes to each node that received writes during the run, but to
//! at most 16, because each write may reach all other nodes.
//!
//! Even without `may_retire`, refusals do not fail a run in these situations:
//!
//! | situation | why |
//! |---|---|
//! | A new cluster also refuses the request of a user's workload, at the latest after 64 repetitions. | The refusal depends on earlier requests, as in a shop that is sold out. |
//! | A connection of a `channel` has ended. | A transport need not open another one. |
//! | In real time, the node has never served alongside another one. | It looks like a follower, and a new cluster would take seconds. |
//! | The node is a server. The report warns of it if it has served alongside another one. | A former primary may stay fenced until an operator repairs it. |

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::{NodeId, abbreviate_nodes};
use rumormill_engine::base::text::format_count;
use rumormill_engine::base::time::Time;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Citation, Problem};

use super::control::{Age, Control, Followers, run_control};
use super::course::{Course, NodeRecord};
use super::erased::{Attempt, Probe, Reply};
use super::rounds::{CheckError, Rounds};

/// Maximum number of nodes that get a write or a duplicate, because each write may reach all others.
const MAX_WRITERS: usize = 16;

/// The nodes that have not served in the end, although the run passes.
#[derive(Default)]
pub(super) struct Spared {
    /// These are not asked again, and count as followers.
    silent: IndexSet<NodeId>,
    /// These have only ignored a further type, which says nothing about the others.
    partly_silent: IndexSet<NodeId>,
    /// The servers of a system that refuse, as a fenced primary does until an operator repairs it.
    retired_servers: IndexSet<NodeId>,
}

impl Spared {
    pub(super) fn count(&self) -> usize {
        (&self.silent | &self.partly_silent).union(&self.retired_servers).count()
    }

    /// Returns the warning about the servers of a system that have stopped serving, if there are any.
    pub(super) fn describe(&self, course: &Course<'_>) -> Option<String> {
        if self.retired_servers.is_empty() {
            return None;
        }

        let mut nodes: Vec<NodeId> = self.retired_servers.iter().copied().collect();
        nodes.sort_unstable();
        Some(format!(
            "{}, {} refused to serve again. The verdict covers only the answers that were given",
            course.name_moment(),
            abbreviate_nodes(&nodes)
        ))
    }
}

/// The nodes that do not serve, although nothing explains that so far.
struct Suspects {
    /// These are silent.
    dead: Vec<NodeId>,
    /// These refuse.
    retired: Vec<NodeId>,
}

impl Suspects {
    fn is_empty(&self) -> bool {
        self.dead.is_empty() && self.retired.is_empty()
    }

    fn to_nodes(&self) -> Vec<NodeId> {
        [self.dead.as_slice(), &self.retired].concat()
    }
}

/// The numbers of nodes after a round, by their best replies.
#[derive(Clone, Copy)]
struct ReplyCounts {
    /// Those that serve or refuse.
    answering: usize,
    /// Those that refuse, or are silent without being overloaded. It includes `silent_before`.
    not_serving: usize,
    /// Those that were silent for an earlier kind of request, and are not asked again.
    silent_before: usize,
}

/// The step in which each node must answer one kind of request.
pub(super) struct EachNode<'a, 'c> {
    course: &'a Course<'a>,
    rounds: &'a mut Rounds<'c>,
    probe: Probe,
    records: IndexMap<NodeId, NodeRecord>,
}

impl<'a, 'c> EachNode<'a, 'c> {
    pub(super) fn new(course: &'a Course<'a>, rounds: &'a mut Rounds<'c>, probe: Probe) -> Self {
        EachNode { course, rounds, probe, records: course.list_records(probe) }
    }

    /// Asks each node once, unless it was silent when it was read.
    pub(super) fn ask_first_round(&mut self) -> Result<(), CheckError> {
        let mut nodes = self.select(&self.choose_nodes(&Spared::default()), None);
        nodes.retain(|node| {
            self.rounds.best_attempt(Probe::Read, *node).is_none_or(|read| read.reply != Reply::Silence)
        });
        self.rounds.begin_step(Reply::Refusal);
        self.ask(nodes)
    }

    /// Asks the nodes in rounds, until a new cluster or the run explains all that do not serve, and adds
    /// those to `spared`. Fails if a silence or a refusal is still unexplained after the last round.
    ///
    /// A control starts every node again, so it waits until `control_from` for the nodes to serve. Refusals
    /// of nodes in Rust do not wait: they mostly come from followers, and more rounds would cost more.
    pub(super) fn require_answers(
        &mut self,
        spared: &mut Spared,
        control_from: Time,
    ) -> Result<(), CheckError> {
        let nodes = self.choose_nodes(spared);
        self.rounds.begin_step(Reply::Refusal);
        self.ask(self.select(&nodes, None))?;

        let mut control = None;
        loop {
            let silent = self.select(&nodes, Some(Reply::Silence));
            let refusing = self.list_refusing(&nodes);
            let is_over = self.rounds.check_deadline(&silent)?;

            let mut suspects = self.find_suspects(&silent, &refusing);
            let counts = ReplyCounts {
                answering: nodes.len() - silent.len(),
                not_serving: spared.silent.len() + suspects.dead.len() + refusing.len(),
                silent_before: spared.silent.len(),
            };

            let has_only_refusals_in_rust = suspects.dead.is_empty() && self.course.has_rust_nodes();
            let is_control_due =
                is_over || self.rounds.cluster.now() >= control_from || has_only_refusals_in_rust;
            if control.is_none() && !suspects.is_empty() && is_control_due {
                control = Some(self.ask_new_cluster(&suspects));
            }
            if let Some(control) = control {
                self.remove_explained(&mut suspects, control, counts);
                if is_over && !suspects.dead.is_empty() {
                    return Err(self.describe_dead(&suspects.dead, spared, control));
                }
                if is_over && !suspects.retired.is_empty() && !self.course.has_servers() {
                    return Err(self.describe_retired(&refusing, control));
                }
            }

            if is_over || suspects.is_empty() {
                match self.probe {
                    Probe::Read | Probe::Write => spared.silent.extend(silent),
                    Probe::Further(_) => spared.partly_silent.extend(silent),
                }
                spared.retired_servers.extend(suspects.retired);
                return Ok(());
            }

            self.rounds.back_off();
            self.ask(suspects.to_nodes())?;
        }
    }

    /// Returns the nodes whose best reply is a refusal that says nothing about the state.
    fn list_refusing(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        let mut refusing = self.select(nodes, Some(Reply::Refusal));
        refusing.retain(|node| {
            !self.rounds.best_attempt(self.probe, *node).is_some_and(Attempt::is_declined_by_state)
        });
        refusing
    }

    /// Returns the silent nodes that are not overloaded, and the refusing ones unless they may retire.
    fn find_suspects(&self, silent: &[NodeId], refusing: &[NodeId]) -> Suspects {
        let mut retired = refusing.to_vec();
        if self.course.scenario.may_retire || self.course.has_lost_majority_by_leaving() {
            retired.clear();
        }

        // For a system or in real time, a new cluster takes seconds. So a refusing node is then a suspect
        // only if the run suggests that it is no follower.
        if self.course.has_servers() || self.course.past.is_in_real_time {
            let has_duplicates = self.rounds.cluster.shape().has_duplicates;
            retired.retain(|node| !has_duplicates && self.has_served_with_others(*node));
        }

        let dead = silent.iter().copied().filter(|node| !self.rounds.overloaded.contains(node)).collect();
        Suspects { dead, retired }
    }

    /// Runs the control, which shows how many nodes of a new cluster do not serve.
    fn ask_new_cluster(&mut self, suspects: &Suspects) -> Control {
        let has_former_server = suspects.retired.iter().any(|node| self.has_served_with_others(*node));
        let age = if has_former_server && self.course.has_rust_nodes() { Age::Settled } else { Age::New };
        let control = run_control(self.course, self.rounds.cluster, self.probe, &suspects.to_nodes(), age);
        // In real time, the messages of the nodes have had to wait for the control.
        if self.course.past.is_in_real_time {
            self.rounds.note_progress();
        }
        control
    }

    /// Removes the suspects if a new cluster has at least as many nodes like them.
    /// If that does not serve at all, any node may refuse, and the history decides about each silent one.
    fn remove_explained(&self, suspects: &mut Suspects, control: Control, counts: ReplyCounts) {
        let Control::Served(followers) = control else {
            suspects.dead.retain(|node| self.is_dead_by_history(*node, counts.answering, control));
            suspects.retired.clear();
            return;
        };

        if counts.silent_before + suspects.dead.len() <= followers.silent_count {
            suspects.dead.clear();
        }
        if counts.not_serving <= followers.count {
            suspects.retired.clear();
        }
    }

    /// Returns the nodes that must answer. All get a read. Other requests go to the nodes that the load has
    /// sent such a request, or to all if nothing else would show that they are alive.
    fn choose_nodes(&self, spared: &Spared) -> Vec<NodeId> {
        let impaired = self.course.list_impaired(self.rounds.cluster.now());
        let mut nodes = self.course.survivors.clone();
        nodes.retain(|node| !impaired.contains(node) && !spared.silent.contains(node));
        nodes.retain(|node| !self.rounds.overloaded.contains(node));
        if self.probe == Probe::Read {
            return nodes;
        }

        let shape = self.rounds.cluster.shape();
        let is_only_request = self.probe == Probe::Write && shape.read_count == 0 && !shape.has_final_request;
        nodes.retain(|node| is_only_request || self.records.contains_key(node));
        nodes.sort_by_key(|node| self.records.get(node).map_or(Reply::Service, |record| record.last_reply));
        nodes.truncate(MAX_WRITERS);
        nodes.sort_unstable();
        nodes
    }

    /// Returns whether the run suggests that a node should serve, whichever node leads.
    fn has_served_with_others(&self, node: NodeId) -> bool {
        self.records.get(&node).is_some_and(|record| record.has_served_with_others)
    }

    /// Returns whether a silent node is dead, for the case that a new cluster does not serve, and so cannot
    /// tell. `answer_count` nodes have answered.
    ///
    /// If none has, the node is dead if it served during the run. If one has, that may be a leader with
    /// silent followers, so the node must have served together with others. If several have, silence is not
    /// the design. No node is dead if the request is a duplicate that a new cluster may ignore, too.
    fn is_dead_by_history(&self, node: NodeId, answer_count: usize, control: Control) -> bool {
        let may_block = matches!(control, Control::Silent | Control::Unavailable);
        if may_block && self.rounds.cluster.shape().has_duplicates {
            return false;
        }

        let record = self.records.get(&node);
        match answer_count {
            0 => record.is_some_and(|record| record.last_success.is_some()),
            1 => self.has_served_with_others(node),
            _ => true,
        }
    }

    /// Returns the nodes with this best reply so far. `None` selects those that were not asked.
    fn select(&self, nodes: &[NodeId], reply: Option<Reply>) -> Vec<NodeId> {
        let reply_of = |node| self.rounds.best_attempt(self.probe, node).map(|attempt| attempt.reply);
        nodes.iter().copied().filter(|node| reply_of(*node) == reply).collect()
    }

    /// Sends the request of the probe to each node.
    /// A node that serves a read also gets the other reads, so that the judge sees all its data.
    fn ask(&mut self, nodes: Vec<NodeId>) -> Result<(), CheckError> {
        self.rounds.ask(self.probe.to_request(), &nodes)?;
        if self.probe == Probe::Read {
            let mut serving = self.select(&nodes, Some(Reply::Service));
            for request in self.rounds.cluster.shape().list_reads().into_iter().skip(1) {
                let attempts = self.rounds.ask(request, &serving)?;
                serving =
                    attempts.iter().filter(|next| !next.has_timed_out()).map(|next| next.node).collect();
            }
        }
        Ok(())
    }

    /// Describes the refusing nodes, and cites the one that has served last.
    fn describe_retired(&self, refusing: &[NodeId], control: Control) -> CheckError {
        let last_success = |node: NodeId| self.records.get(&node).and_then(|record| record.last_success);
        let node = refusing.iter().copied().max_by_key(|node| last_success(*node)).expect("a node refuses");
        let attempt = self.rounds.best_attempt(self.probe, node).expect("a refusing node was asked");

        let comparison = match control {
            Control::Served(Followers { count, .. }) if count > 0 => {
                format!("all but {count} of the nodes of a new cluster serve it")
            }
            _ => "every node of a new cluster serves it".to_owned(),
        };
        let text = format!(
            "{}, {} kept refusing `{}`, although {comparison}: {node} {}. If a node may refuse forever, {}",
            self.course.name_moment(),
            abbreviate_nodes(refusing),
            self.rounds.cluster.describe(attempt),
            attempt.describe_outcome(),
            self.course.scenario.traits.wording.advise_key("may_retire", "true")
        );

        let citation = Citation::of(attempt.invoked).with_all(last_success(node)).with_nodes([node]);
        CheckError::Failed(Problem::new(ProblemKind::Refuses, text), Box::new(citation))
    }

    /// Describes the silent nodes, and cites the one that has served last.
    fn describe_dead(&self, dead: &[NodeId], spared: &Spared, control: Control) -> CheckError {
        let last_success = |node: NodeId| self.records.get(&node).and_then(|record| record.last_success);
        let node = dead.iter().copied().max_by_key(|node| last_success(*node)).expect("a node is silent");
        let attempt = self.rounds.best_attempt(self.probe, node).expect("a silent node was asked");

        let comparison = match control {
            Control::Served(Followers { silent_count: 0, .. }) => {
                "every node of a new cluster does".to_owned()
            }
            Control::Served(Followers { silent_count, .. }) => {
                format!("a new cluster has only {}", format_count(silent_count as u64, "silent node"))
            }
            Control::Unavailable | Control::Stopped | Control::Silent | Control::Refused => {
                "the run shows that silence is not the usual answer".to_owned()
            }
        };
        let mut text = format!(
            "{}, {} did not answer `{}`, although {comparison}",
            self.course.name_moment(),
            abbreviate_nodes(dead),
            self.rounds.cluster.describe(attempt)
        );
        if !spared.silent.is_empty() {
            let others: Vec<NodeId> = spared.silent.iter().copied().collect();
            text += &format!(", and {} had not answered a read", abbreviate_nodes(&others));
        }
        if attempt.is_rejected() {
            text += &format!(". {node} only {}, which leaves the outcome open", attempt.describe_outcome());
        }

        let citation =
            Citation::of_silence(node).with_all(last_success(node)).with_all(self.course.find_last_write());
        CheckError::Failed(Problem::new(ProblemKind::Silent, text), Box::new(citation))
    }
}
