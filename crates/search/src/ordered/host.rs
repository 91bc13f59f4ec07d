//! The lean host together with the judge of its workload.
//! This module is compiled for each type of node, so it chooses nothing.

use std::collections::BTreeSet;
use std::ops::Range;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::{Node, RequestOf};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::source::LoadOf;
use rumormill_engine::scenario::variation::to_rare_path_switch;
use rumormill_engine::sim::Setup;
use rumormill_engine::sim::order::lean::{LeanHost, LeanRun};
use rumormill_engine::sim::order::pending::{HostInput, OrderedHost, Pending};
use rumormill_engine::workload::citation::{CitationLog, WithCitations};
use rumormill_engine::workload::fault_period::{FaultLog, FaultPeriod};
use rumormill_engine::workload::{Operation, Outcome, Phase, RunContext, Verdict, Workload};

use crate::execution::build::{CollectorOf, SimBuilder};
use crate::judging::summary::{
    list_nodes_without_clients, screen_history, without_early_reads, without_final_answers,
};

/// What a search knows of the requests of a scenario.
pub struct RequestList {
    /// The node of each request of the load, and whether another node may get it instead.
    pub(super) load: Vec<(NodeId, bool)>,
    /// The indices of the final requests.
    pub(super) finals: Range<usize>,
    /// The nodes that need not answer one, because they have no clients.
    pub(super) excused: BTreeSet<NodeId>,
}

/// A lean host of any type of node.
pub trait ScreenedHost: OrderedHost {
    fn requests(&self) -> &RequestList;

    /// Returns the number of requests so far.
    fn count_requests(&self) -> usize;

    /// Returns the nodes of the requests from this one on that have no answer, and are newer than their
    /// node's last restart.
    fn list_open_requests(&self, first: usize) -> Vec<NodeId>;

    /// Returns the number of each request that has succeeded, and the time of its answer.
    #[cfg(test)]
    fn list_answers(&self) -> Vec<(usize, Time)>;

    /// Returns the node that has last served a request.
    fn find_last_server(&self) -> Option<NodeId>;

    /// Returns the number of messages and answers so far.
    fn count_outputs(&self) -> u64;

    fn find_broken_invariant(&self) -> Option<&'static str>;

    /// Returns whether an `eventually` invariant does not hold now.
    fn has_unmet_invariant(&mut self) -> bool;

    fn list_reached(&self) -> Vec<(&'static str, bool)>;

    fn lacks_services(&self) -> bool;

    fn end_rare_paths(&mut self);

    /// Judges the history of a run whose steps had this period, without the final requests before `first`.
    fn judge(&self, storm: Range<Time>, now: Time, first: usize) -> Verdict;
}

/// What the ordered runs of a scenario share.
pub(crate) struct OrderedSetup<N: Node> {
    /// It has no operations.
    setup: Setup<N>,
    operations: Vec<Operation<RequestOf<N>>>,
    requests: RequestList,
}

struct JudgedHost<'a, N: Node<Workload: Workload>> {
    host: LeanHost<'a, N, CollectorOf<N>>,
    load: &'a LoadOf<N>,
    requests: &'a RequestList,
}

/// The faults of an order, as a judge sees them: any message of this period may be late or lost.
#[derive(Debug)]
struct OrderFaults(Range<Time>);

impl FaultLog for OrderFaults {
    fn periods(&self) -> Vec<FaultPeriod> {
        Vec::new()
    }

    fn list_message_faults(&self) -> Vec<Range<Time>> {
        vec![self.0.clone()]
    }
}

impl<N: Node<Workload: Workload>> OrderedSetup<N> {
    pub(crate) fn new(scenario: &Scenario, mut setup: Setup<N>, builder: &SimBuilder<N>) -> OrderedSetup<N> {
        setup.order.clear();
        setup.is_lean = true;
        let operations = std::mem::take(&mut setup.operations);
        let mut load = Vec::new();
        for Operation { node, request, phase, .. } in &operations {
            if *phase == Phase::Storm {
                load.push((*node, !scenario.traits.has_steps && !N::Workload::is_about_its_node(request)));
            }
        }

        let inner = scenario.nodes_of_inner_roles(builder.roles.as_deref());
        let excused = list_nodes_without_clients(scenario, &inner);
        let requests = RequestList { finals: load.len()..operations.len(), load, excused };
        OrderedSetup { setup, operations, requests }
    }

    /// Returns the host of a new run, whose nodes have not started.
    pub(crate) fn to_host<'a>(
        &'a self,
        scenario: &Scenario,
        load: &'a LoadOf<N>,
        builder: &'a SimBuilder<N>,
    ) -> Box<dyn ScreenedHost + 'a> {
        let mut setup = self.setup.clone();
        let run = LeanRun {
            operations: &self.operations,
            invariants: builder.subject.source().begin_run(scenario, &mut setup),
            collector: N::Workload::witness(&setup.members),
            rare_paths: to_rare_path_switch(scenario, Time::MAX),
            start_date: scenario.start_date,
            status: builder.supervision.status(),
        };
        Box::new(JudgedHost { host: LeanHost::new(setup, run), load, requests: &self.requests })
    }
}

impl<N: Node<Workload: Workload>> OrderedHost for JudgedHost<'_, N> {
    fn perform(&mut self, input: HostInput, pending: &mut Pending) {
        self.host.perform(input, pending);
    }

    fn find_request(&self, index: usize) -> Option<NodeId> {
        self.host.find_request(index)
    }

    fn name_message(&self, slot: u32) -> &'static str {
        self.host.name_message(slot)
    }

    fn name_timer(&self, slot: u32) -> String {
        self.host.name_timer(slot)
    }
}

impl<N: Node<Workload: Workload>> ScreenedHost for JudgedHost<'_, N> {
    fn requests(&self) -> &RequestList {
        self.requests
    }

    fn count_requests(&self) -> usize {
        self.host.clients.history().len()
    }

    fn list_open_requests(&self, first: usize) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        for entry in &self.host.clients.history()[first..] {
            if matches!(entry.outcome, Outcome::Open)
                && !has_crashed_since(&self.host.crashes, entry.node, entry.invoked.at)
            {
                nodes.push(entry.node);
            }
        }
        nodes
    }

    #[cfg(test)]
    fn list_answers(&self) -> Vec<(usize, Time)> {
        let entries = self.host.clients.history().iter().enumerate();
        let answered = entries.filter(|(_, entry)| matches!(entry.outcome, Outcome::Ok(_)));
        answered.map(|(number, entry)| (number, entry.completed.at)).collect()
    }

    fn find_last_server(&self) -> Option<NodeId> {
        let history = self.host.clients.history();
        history.iter().rfind(|entry| matches!(entry.outcome, Outcome::Ok(_))).map(|entry| entry.node)
    }

    fn count_outputs(&self) -> u64 {
        self.host.output_count
    }

    fn find_broken_invariant(&self) -> Option<&'static str> {
        self.host.violation.as_ref().map(|violation| violation.name)
    }

    fn has_unmet_invariant(&mut self) -> bool {
        self.host.check_end().is_some()
    }

    fn list_reached(&self) -> Vec<(&'static str, bool)> {
        self.host.invariants.reached()
    }

    fn lacks_services(&self) -> bool {
        self.host.lacks_services
    }

    fn end_rare_paths(&mut self) {
        self.host.end_rare_paths();
    }

    fn judge(&self, storm: Range<Time>, now: Time, first: usize) -> Verdict {
        let host = &self.host;
        let history = without_early_reads(host.clients.history(), first);
        let excused = &without_final_answers(self.requests.excused.clone(), &history);
        let citations = &CitationLog::for_screening();
        let context = RunContext {
            crashes: &host.crashes,
            storm_end: storm.end,
            ended: now,
            fault_log: &WithCitations { faults: &OrderFaults(storm), citations, excused },
            ..RunContext::new(host.members())
        };
        screen_history::<N::Workload>(self.load, &history, &host.collector, &context)
    }
}

fn has_crashed_since(crashes: &[(NodeId, Time)], node: NodeId, since: Time) -> bool {
    crashes.iter().rev().take_while(|(_, at)| *at >= since).any(|(crashed, _)| *crashed == node)
}
