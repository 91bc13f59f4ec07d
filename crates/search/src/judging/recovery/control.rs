//! Finds out how many nodes are silent or refuse by design, by asking a new cluster without load and faults.
//!
//! The history of a run cannot tell: a node that has served and is then silent may be dead, or a former
//! leader. A new cluster also gives the same result whichever faults and requests the shrinker removes.
//!
//! In a workload of the user, the check sends a duplicate of the last request of each type. If the workload
//! has a final request, it does so only if some node has refused that type, or has left it unanswered. The
//! new cluster gets the duplicate after other requests and many times in a row, which shows whether it may
//! block.
//!
//! If the new cluster panics or serves nothing, the run alone decides whether a silent node could be a
//! follower. A node may ignore a type of request that neither the run nor the new cluster has ever served. It
//! may also ignore a request that can wait forever even in a new cluster, such as one for a lock.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::DEFAULT_SETTLE;

use super::course::Course;
use super::erased::{CheckedCluster, Probe, Reply};
use super::rounds::spread_targets;

/// Maximum number of nodes that are asked, because each write may reach all others.
const MAX_NODES: usize = 32;
/// Length of the first round. It is short, so that the cluster is still new when it serves.
const FIRST_ROUND: Span = Span::from_millis(100);
/// How often a duplicate is repeated, to find out whether it fills a queue or uses up a lock.
const DUPLICATE_COUNT: usize = 64;

/// What a new cluster does with one kind of request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Control {
    /// It could not be started.
    Unavailable,
    /// A node has failed.
    Stopped,
    /// No node answers.
    Silent,
    /// Some nodes refuse, and none serves.
    Refused,
    Served(Followers),
}

/// The nodes that do not serve while another one does. Leaders change, so only their number counts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Followers {
    pub(super) count: usize,
    /// The number of those that do not even refuse.
    pub(super) silent_count: usize,
}

/// How long a new cluster may take until all nodes serve that ever will.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Age {
    New,
    /// Nodes that refuse are asked again after a time to settle, because they may only have been starting.
    Settled,
}

/// Starts a new cluster, and asks its nodes. In a large one, it asks the `suspects` and some others.
pub(super) fn run_control(
    course: &Course<'_>,
    cluster: &mut dyn CheckedCluster,
    probe: Probe,
    suspects: &[NodeId],
    age: Age,
) -> Control {
    let preferred = suspects.iter().take(MAX_NODES / 2).copied().chain(course.find_last_server());
    let distinct: IndexSet<NodeId> = preferred.chain(course.members.iter().copied()).collect();
    let mut nodes: Vec<NodeId> = distinct.into_iter().take(MAX_NODES).collect();
    nodes.sort_unstable();

    let mut control = Control::Unavailable;
    cluster.with_new_cluster(&mut |cluster| {
        let measured = NewCluster { course, cluster, probe, timeout: FIRST_ROUND }.measure(&nodes, age);
        control = measured.unwrap_or(Control::Stopped);
    });
    control
}

/// The cluster of a control. A method returns `None` if it cannot run on.
struct NewCluster<'a> {
    course: &'a Course<'a>,
    cluster: &'a mut dyn CheckedCluster,
    probe: Probe,
    timeout: Span,
}

impl NewCluster<'_> {
    /// Waits until a node serves, and counts those that refuse or are silent meanwhile.
    /// Returns `None` if the cluster cannot run on.
    fn measure(&mut self, nodes: &[NodeId], age: Age) -> Option<Control> {
        self.cluster.await_nodes()?;
        let mut replies = self.await_service(nodes)?;

        // The best reply comes first.
        replies.sort_by(|_, one, _, other| other.cmp(one));
        match replies[0] {
            Reply::Silence => return Some(Control::Silent),
            Reply::Refusal => return Some(Control::Refused),
            Reply::Service => {}
        }

        if replies.values().any(|reply| *reply == Reply::Silence) {
            self.ask_followers_again(&mut replies)?;
        }

        // One round is enough only if all nodes serve, and the request cannot block.
        let has_duplicates = self.cluster.shape().has_duplicates;
        let ranked: Vec<NodeId> = replies.keys().copied().collect();
        if has_duplicates || replies.values().any(|reply| *reply != Reply::Service) {
            replies = self.confirm(&ranked)?;
        }

        let mut count = self.count_worse(nodes, &replies, Reply::Service);
        let silent_count = self.count_worse(nodes, &replies, Reply::Refusal);
        let has_refusing_nodes = count > silent_count;

        let reply_to_duplicate =
            if has_duplicates { self.repeat_duplicate(ranked[0])? } else { Reply::Service };
        match reply_to_duplicate {
            Reply::Silence => return Some(Control::Silent),
            // The refusal depends on earlier requests, so every node of the run may have a reason for it.
            Reply::Refusal => count = self.course.members.len(),
            Reply::Service if age == Age::Settled && has_refusing_nodes => {
                let pause = self.course.scenario.settle.max(DEFAULT_SETTLE);
                self.cluster.run_until(self.cluster.now() + pause)?;
                let later = self.confirm(&ranked)?;
                count = count.min(self.count_worse(nodes, &later, Reply::Service));
            }
            Reply::Service => {}
        }
        Some(Control::Served(Followers { count, silent_count }))
    }

    /// Returns the number of members whose reply may be worse than `least`.
    /// That includes those which were not `asked`, unless all asked nodes have given at least that reply.
    fn count_worse(&self, asked: &[NodeId], replies: &IndexMap<NodeId, Reply>, least: Reply) -> usize {
        let good_count = replies.values().filter(|reply| **reply >= least).count();
        if good_count == asked.len() { 0 } else { self.course.members.len() - good_count }
    }

    /// Asks all nodes in longer and longer rounds, until one serves or the time for a recovery has passed.
    /// Returns the replies of the last round.
    fn await_service(&mut self, nodes: &[NodeId]) -> Option<IndexMap<NodeId, Reply>> {
        let Course { scenario, past, .. } = self.course;
        let mut start = self.cluster.now();
        let deadline = start + past.find_deadline(scenario).since(past.storm_end);
        loop {
            let replies = self.ask(nodes, start)?;
            if replies.values().any(|reply| *reply == Reply::Service) || start + self.timeout >= deadline {
                return Some(replies);
            }

            // Requests that arrive together may obstruct each other, so one node is also asked alone.
            let alone = self.course.find_last_server().unwrap_or(nodes[0]);
            if self.ask_one(alone)? == Reply::Service {
                return Some(replies.into_iter().chain([(alone, Reply::Service)]).collect());
            }
            start = (start + self.timeout).max(self.cluster.now());
            self.timeout = self.timeout + self.timeout;
        }
    }

    /// Asks all nodes but the first again with a longer timeout, and sorts the replies, the best first.
    /// Followers may need longer than the leader, or may not have heard of it yet.
    fn ask_followers_again(&mut self, replies: &mut IndexMap<NodeId, Reply>) -> Option<()> {
        self.timeout = Span::from_nanos(4 * self.timeout.as_nanos());
        let followers: Vec<NodeId> = replies.keys().skip(1).copied().collect();
        for (node, reply) in self.ask(&followers, self.cluster.now())? {
            // This only decides the order. `confirm` finds out whether they serve.
            replies.insert(node, reply.min(Reply::Refusal));
        }

        replies.sort_by(|_, one, _, other| other.cmp(one));
        Some(())
    }

    /// Asks one node after the other, up to the first that is silent. The first of the nodes has just served.
    ///
    /// A reply counts only if the node gives it before and after one of that leader that is as good.
    /// Otherwise a change of the leader could look like two nodes that answer at once.
    fn confirm(&mut self, nodes: &[NodeId]) -> Option<IndexMap<NodeId, Reply>> {
        self.timeout = self.timeout.max(self.course.scenario.timeout);
        let leader = nodes[0];
        let mut replies = IndexMap::default();
        for &node in nodes {
            let mut turns = vec![node, leader, node];
            turns.dedup();

            let mut worst = Reply::Service;
            for asked in turns {
                worst = worst.min(self.ask_one(asked)?);
                if worst == Reply::Silence {
                    return Some(replies);
                }
            }
            replies.insert(node, worst);
        }
        Some(replies)
    }

    /// Returns the worst reply to the request after another one of the plan, or after many like itself.
    /// In a workload of the user, a node may ignore or refuse a duplicate, or wait until a lock is free.
    fn repeat_duplicate(&mut self, leader: NodeId) -> Option<Reply> {
        let mut worst = Reply::Service;
        let mut others = self.cluster.shape().list_probes();
        others.retain(|other| *other != self.probe);
        for index in 0..others.len() + DUPLICATE_COUNT {
            if let Some(other) = others.get(index) {
                let targets = spread_targets(&[leader], self.cluster.now(), Span::ZERO);
                self.cluster.ask(other.to_request(), &targets, self.timeout)?;
            }
            worst = worst.min(self.ask_one(leader)?);
            if worst == Reply::Silence {
                break;
            }
        }
        Some(worst)
    }

    fn ask_one(&mut self, node: NodeId) -> Option<Reply> {
        Some(self.ask(&[node], self.cluster.now())?[0])
    }

    /// Sends the request to all these nodes at once, and returns the reply of each.
    fn ask(&mut self, nodes: &[NodeId], start: Time) -> Option<IndexMap<NodeId, Reply>> {
        let targets = spread_targets(nodes, start.max(self.cluster.now()), Span::ZERO);
        let attempts = self.cluster.ask(self.probe.to_request(), &targets, self.timeout)?;
        Some(attempts.into_iter().map(|attempt| (attempt.node, attempt.reply)).collect())
    }
}
