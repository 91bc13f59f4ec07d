//! The clients of a script. They run beside the simulator, and send their requests as those of a cluster. So
//! a repetition of the run, which picking a message needs, does not call their closures again.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;

use rumormill_engine::workload::{Reason, RunContext, Verdict, Workload};
use rumormill_node::base::id::labels::NodeLabels;
use rumormill_node::node::Invariants;
use rumormill_node::time::Time;
use rumormill_node::{Members, Node, NodeId};

use crate::judge::delivery::{find_broken_promise, to_event};
use crate::judge::judge_linearizability;
use crate::judge::workload::Event;
use crate::nodes::client::{CallId, Outgoing};
use crate::nodes::machine::client_process::RunningClient;
use crate::nodes::machine::run::Run;
use crate::nodes::session::RunSettings;
use crate::nodes::subject::TestedNodes;
use crate::outline::Outline;
use crate::plan::Action;
use crate::process::{Process as _, StepEffect, announce_success, perform};
use crate::step::Attempt;
use crate::testing::cluster::{Cluster, Sent};
use crate::{Promise, Result};

/// What a script tells a client to do.
pub(super) enum Job {
    Call(Action),
    /// The step with this name.
    Step(String),
}

/// A request that has no outcome yet.
struct OpenCall {
    client: NodeId,
    id: CallId,
    sent: Sent,
}

pub(super) struct ScriptClients<N: Node> {
    run: Rc<Run<N>>,
    clients: Vec<RunningClient<N>>,
    /// The names of the nodes, and then those of the clients.
    names: Vec<String>,
    open_calls: RefCell<Vec<OpenCall>>,
    /// The clients whose next response is lost.
    deaf_clients: RefCell<BTreeSet<NodeId>>,
    events: RefCell<Vec<(Time, NodeId, Event)>>,
}

impl<N: Node<Workload: Workload>> ScriptClients<N> {
    pub(super) fn new(nodes: &TestedNodes<N>) -> ScriptClients<N> {
        let session = &nodes.session;
        let host_count = session.outline.hosts.len() as u32;
        let run = Rc::new(Run::new(nodes, &RunSettings::default(), &Members::all(host_count)));
        let clients =
            session.outline.list_clients().into_iter().map(|id| RunningClient::new(Rc::clone(&run), id));
        ScriptClients {
            clients: clients.collect(),
            run,
            names: session.layout.to_names(host_count),
            open_calls: RefCell::default(),
            deaf_clients: RefCell::default(),
            events: RefCell::default(),
        }
    }

    pub(super) fn config(&self) -> &N::Config {
        self.run.sim.config()
    }

    pub(super) fn take_invariants(&self) -> Invariants<N> {
        self.run.sim.take_invariants()
    }

    /// Gives a client a task, and returns the place of its result.
    #[track_caller]
    pub(super) fn spawn(&self, name: &str, job: Job) -> Rc<Cell<Option<Result>>> {
        let client = self.find_client(name);
        if let Job::Step(step) = &job {
            assert!(client.process.role().find_step(step).is_some(), "{name} has no step `{step}`");
        }

        let result = Rc::new(Cell::new(None));
        let place = Rc::clone(&result);
        let process = Rc::clone(&client.process);
        client.executor.spawn(async move {
            let action = match &job {
                Job::Call(action) => action,
                Job::Step(step) => process.role().find_step(step).expect("the client has this step"),
            };
            let success = perform(&process, action, Attempt::first(process.progress().take_new_id())).await;
            place.set(Some(success.map(|success| announce_success(&*process, &success))));
        });
        result
    }

    #[track_caller]
    pub(super) fn lose_next_response(&self, name: &str) {
        self.deaf_clients.borrow_mut().insert(self.find_client(name).process.me());
    }

    #[track_caller]
    fn find_client(&self, name: &str) -> &RunningClient<N> {
        let names = &self.names[self.names.len() - self.clients.len()..];
        let Some(position) = names.iter().position(|other| other == name) else {
            panic!("no client has the name `{name}`; the test has {names:?}")
        };
        &self.clients[position]
    }

    /// Runs the clients until they all wait, and returns when the earliest sleep ends.
    pub(super) fn run(&self, cluster: &mut Cluster<N>) -> Option<Time> {
        loop {
            self.accept_answers(cluster);
            let mut requests = Vec::new();
            let mut deadlines = Vec::new();
            for client in &self.clients {
                deadlines.extend(self.poll(client, cluster.now()));
                let outgoing = self.run.sim.mailbox.outgoing.take();
                requests.extend(outgoing.into_iter().map(|request| (client.process.me(), request)));
            }
            if requests.is_empty() {
                return deadlines.into_iter().min();
            }

            // Sending takes a moment, in which further answers may arrive.
            for (client, Outgoing { node, id, request }) in requests {
                let sent = cluster.send_from(&self.names[client.index()], node.0, request);
                self.open_calls.borrow_mut().push(OpenCall { client, id, sent });
            }
        }
    }

    /// Passes on the responses and the rejections that have arrived.
    fn accept_answers(&self, cluster: &Cluster<N>) {
        self.open_calls.borrow_mut().retain(|call| {
            let answer = match cluster.outcome(&call.sent) {
                None => return true,
                Some(Ok(response)) => Ok(response),
                Some(Err(Reason::Rejected(rejection))) => Err(rejection),
                // Each client has a timeout of its own.
                Some(Err(_)) => return false,
            };
            if !self.deaf_clients.borrow_mut().remove(&call.client) {
                self.run.sim.mailbox.accept(call.id, answer);
            }
            false
        });
    }

    /// Polls the tasks of a client, and keeps what they record. Returns when its earliest sleep ends.
    fn poll(&self, client: &RunningClient<N>, now: Time) -> Option<Time> {
        self.run.progress.now.set(now);
        let deadline = client.executor.run(now);

        let me = client.process.me();
        let mut events = self.events.borrow_mut();
        events.extend(client.executor.records.take().into_iter().map(|record| (now, me, to_event(record))));
        for effect in client.process.effects.take() {
            if let StepEffect::Emit(event) = effect {
                events.push((now, me, event));
            }
        }
        deadline
    }

    /// Returns what is wrong with the calls on registers, models and channels so far.
    pub(super) fn find_problem(&self) -> Option<String> {
        let _names = NodeLabels::show(self.names.clone());
        let events = self.events.borrow();
        let members = Members::all(self.names.len() as u32);
        let judged = judge_linearizability(&[], &events, &RunContext::new(&members));
        if judged.strict == Verdict::Fail {
            return Some(judged.problems[0].text.clone());
        }

        // A script may end before a message has had the time to arrive.
        let mut outline = Outline::of(&self.run.sim.plan);
        for promises in outline.channels.values_mut() {
            promises.remove(&Promise::AtLeastOnce);
        }
        find_broken_promise(&outline, &events)
    }
}
