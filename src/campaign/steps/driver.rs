//! Makes the trials of one run, one after the other: begins a task, fires the fault at its step, and waits until a request succeeds again.
//!
//! A system that does not recover gets no further faults, so the checks find it as it was.

use rumormill_core::internal::{
    ACTION_TIME, Action, FaultDriver, FaultEffect, FaultScope, describes_state, fault_effects,
};

use super::rare_changes::RareChanges;
use super::sender::Sender;
use super::trail::{StepInput, Trail, read_type};
use super::trials::{Targets, Trial, list_faults};
use super::worklist::{Share, Worklist};
use super::{StepSettings, TICK, Tasks, scale};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{ClientId, NodeId, NodeSet};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::campaign::step_coverage::{StepCoverage, StepFault};
use crate::run::Summary;
use crate::scenario::Scenario;
use crate::sim::TraceEvent;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};
use crate::workload::Verdict;

/// The trials of a run that restart a node, and its other trials. The tasks share them, but each gets at least two.
const OUTAGE_TRIALS: usize = 9;
const OTHER_TRIALS: usize = 15;

/// Maximum number of further outages in a run, which interrupt rare changes of files.
const RARE_OUTAGES: u32 = 2;

/// Maximum number of requests of a run that get no fault, so that their clients can connect again. Many clients would use up the load.
const MAX_RECONNECTS: u32 = 12;

/// About how many requests a trial needs.
const REQUESTS_PER_TRIAL: usize = 4;

/// A type of request is sampled three times before its trials, but only once if the load has more types than this.
const MAX_SAMPLED_TYPES: usize = 4;

/// The number of messages that count as steps of a restart or an action. Later ones cannot be told from heartbeats.
const MAINTENANCE_MESSAGES: usize = 8;

/// The time after a response in which steps still belong to its request, in latencies. A replica may get a write only then.
const TAIL_LATENCIES: f64 = 5.0;

/// The bounds of the time between two requests while none succeeds, in intervals.
const BACKOFF_INTERVALS: [f64; 2] = [0.1, 2.0];

pub(crate) struct StepDriver {
    targets: Targets,
    sender: Sender,
    stream: Stream,
    share: Share,
    client_count: usize,
    /// The clients that have sent a request since the last fault. Others may have to connect again, which no step shows.
    connected: IndexSet<ClientId>,
    reconnects_left: u32,
    worklists: IndexMap<String, Worklist>,
    /// For each restart and action, its node and the fault that begins it. It is empty if the tasks are requests.
    maintenance: IndexMap<String, (NodeId, FaultKind)>,
    stage: Stage,
    /// When the stage ends, unless an event ends it first.
    due: Time,
    /// The time by which all faults have ended.
    end: Time,
    /// The faults so far, each with the task and the trial that it belongs to.
    fired: Vec<Option<(String, Trial)>>,
    coverage: StepCoverage,
    rare_changes: RareChanges,
    rare_outages_left: u32,
}

enum Stage {
    /// The next task begins when this stage is due.
    Ready,
    /// A request is released, and becomes the next task.
    Sending,
    /// The node of this task is down.
    Restarting(String),
    Watching(Watch),
    /// The trigger has happened, and the fault begins when this stage is due.
    Firing {
        task: String,
        trial: Trial,
        fault: Fault,
    },
    /// A rare change of a file has happened, and this outage begins when the stage is due.
    Interrupting(Fault),
    /// A fault lasts until this stage is due.
    Faulty,
    /// Requests are sent one by one, until this many more have succeeded. Only those from the index `first` on count.
    Recovering {
        successes_left: usize,
        first: usize,
        backoff: Span,
    },
}

/// A repetition of a task.
struct Watch {
    task: String,
    /// The node on which it began.
    node: NodeId,
    /// The index of its request, until that has succeeded.
    awaited: Option<usize>,
    trail: Trail,
}

impl StepDriver {
    /// `run_number` counts the earlier runs with such tasks. The scenario must list its requests.
    pub(in crate::campaign) fn new(
        settings: StepSettings,
        scenario: &Scenario,
        scope: FaultScope,
        tasks: Tasks,
        run_number: u64,
        load_end: Time,
    ) -> StepDriver {
        let start = Time::ZERO + scenario.warmup + settings.delay + TICK;
        let calm = scale(settings.interval, 2.0).min(scale(load_end.since(start), 0.1));
        let end = start + load_end.since(start + calm);
        let min_gap = settings.max_rate.map_or(Span::ZERO, |rate| scale(Span::from_secs(1), 1.0 / rate));
        let targets = Targets { settings, scope, members: scenario.members(), timeout: scenario.timeout };
        let mut stream = Key::new(scenario.seed, "steps").stream();

        let mut maintenance = IndexMap::default();
        let names: IndexSet<String> = match tasks {
            Tasks::Requests => scenario
                .operations
                .iter()
                .flatten()
                .map(|operation| read_type(&operation.request.0))
                .collect(),
            Tasks::Maintenance => {
                maintenance = list_maintenance(&targets, &mut stream);
                maintenance.keys().cloned().collect()
            }
        };
        let sample_count = if tasks == Tasks::Requests && names.len() <= MAX_SAMPLED_TYPES { 3 } else { 1 };
        let divide = |count: usize| count.div_ceil(names.len().max(1)).max(2);

        let mut driver = StepDriver {
            targets,
            sender: Sender::new(scenario, min_gap, end),
            stream,
            share: Share {
                run_number,
                outage_count: divide(OUTAGE_TRIALS),
                other_count: divide(OTHER_TRIALS),
            },
            client_count: scenario.client_count() as usize,
            connected: IndexSet::default(),
            reconnects_left: MAX_RECONNECTS,
            coverage: StepCoverage(names.iter().map(|name| (name.clone(), Default::default())).collect()),
            worklists: names.into_iter().map(|name| (name, Worklist::new(sample_count))).collect(),
            maintenance,
            stage: Stage::Ready,
            due: start,
            end,
            fired: Vec::new(),
            rare_changes: RareChanges::default(),
            rare_outages_left: if tasks == Tasks::Requests { RARE_OUTAGES } else { 0 },
        };
        // The first requests open connections and fill caches.
        driver.await_successes(driver.client_count.clamp(2, 8), start);
        driver
    }

    /// Gives the explicit scenario of the run the times of its requests.
    pub(crate) fn write_out(&self, scenario: &mut Scenario) {
        for (index, operation) in scenario.operations.iter_mut().flatten().enumerate() {
            operation.at = self.sender.time_of(index);
        }
    }

    /// Returns the steps of the run. A trial counts if its fault has taken effect, and the run has a verdict.
    pub(crate) fn to_coverage(&self, scenario: &Scenario, summary: &Summary) -> StepCoverage {
        let mut coverage = self.coverage.clone();
        for (fired, effect) in self.fired.iter().zip(fault_effects(summary, scenario)) {
            if let Some((task, trial)) = fired {
                *coverage.entry(task, trial.fault, &trial.step.name) |=
                    effect == FaultEffect::TookEffect && summary.verdict != Verdict::Unknown;
            }
        }
        coverage
    }

    fn enter(&mut self, stage: Stage, due: Time) {
        self.stage = stage;
        self.due = due;
    }

    fn to_intervals(&self, count: f64) -> Span {
        scale(self.targets.settings.interval, count)
    }

    fn tail(&self) -> Span {
        scale(self.targets.settings.latency, TAIL_LATENCIES)
    }

    /// Waits until requests succeed. Without any, it waits for an interval.
    fn await_successes(&mut self, count: usize, from: Time) {
        if self.sender.count_left() == 0 {
            return self.enter(Stage::Ready, from + self.to_intervals(1.0));
        }
        let backoff = self.to_intervals(BACKOFF_INTERVALS[0]);
        self.sender.release(1, from);
        self.enter(
            Stage::Recovering { successes_left: count, first: self.sender.count_sent(), backoff },
            Time::MAX,
        );
    }

    /// Begins the next task, and returns the fault that does so.
    fn begin_task(&mut self, now: Time) -> Option<Fault> {
        // The retries of an earlier request would count as steps.
        if self.sender.count_open() > 0 {
            self.due = now + self.to_intervals(BACKOFF_INTERVALS[0]);
            return None;
        }
        let open = Vec::from_iter(self.maintenance.keys().filter(|task| !self.worklists[*task].is_done()));
        if open.is_empty() {
            self.sender.release(1, now + TICK);
            self.enter(Stage::Sending, Time::MAX);
            return None;
        }

        let task = self.stream.pick_one(&open).clone();
        let (node, fault) = self.maintenance[&task].clone();
        if matches!(fault, FaultKind::Action(_)) {
            self.watch_maintenance(task, node, now);
        } else {
            self.enter(Stage::Restarting(task), Time::MAX);
        }
        self.fired.push(None);
        Some(Fault { at: now, lasts: Some(ACTION_TIME), fault })
    }

    fn watch_maintenance(&mut self, task: String, node: NodeId, now: Time) {
        let mut trail = Trail::new(self.targets.settings.deployment);
        trail.messages_left = MAINTENANCE_MESSAGES;
        trail.only_node = Some(node);
        trail.add(now, node, "begins", StepInput::Local);
        // A library opens its files only when its client gets a request.
        if !self.targets.has_server(node) {
            self.sender.release(1, now + TICK);
        }
        self.enter(Stage::Watching(Watch { task, node, awaited: None, trail }), now + self.to_intervals(0.5));
        self.check_trigger(1);
    }

    /// Lets a task take on a trial of another run, if enough requests are left.
    fn take_spare_trial(&mut self, task: &str) {
        let pending_count: usize = self.worklists.values().map(Worklist::count_pending).sum();
        if let Some(worklist) = self.worklists.get_mut(task)
            && self.sender.count_left() > 2 * REQUESTS_PER_TRIAL * pending_count
        {
            worklist.take_spare();
        }
    }

    fn watch_request(&mut self, task: String, index: usize, node: NodeId, now: Time) {
        let mut trail = Trail::new(self.targets.settings.deployment);
        trail.add(now, node, "is asked", StepInput::Invocation);
        self.enter(Stage::Watching(Watch { task, node, awaited: Some(index), trail }), Time::MAX);
        self.check_trigger(1);
    }

    /// Schedules the fault of the next trial, if one of the steps that have just happened is its trigger.
    fn check_trigger(&mut self, new_count: usize) {
        if let Stage::Watching(Watch { task, node, trail, .. }) = &self.stage
            && let Some(trial) = self.worklists.get(task).and_then(Worklist::next_trial)
            && let Some(step) =
                trail.steps.iter().rev().take(new_count).find(|step| step.name == trial.trigger.name)
            && step.opened_count <= trial.trigger.opened_count
            && let Some(fault) = self.targets.to_fault(trial, step.at, step.node, *node, &mut self.stream)
            && fault.period(Time::MAX).1 < self.end
        {
            let at = fault.at;
            self.enter(Stage::Firing { task: task.clone(), trial: trial.clone(), fault }, at);
        }
    }

    /// Schedules an outage at every other rare change, so that the later steps of a compaction get theirs. A trial that waits is repeated later.
    fn interrupt(&mut self, node: NodeId, now: Time) {
        let is_faulty = matches!(self.stage, Stage::Faulty | Stage::Interrupting(_));
        if is_faulty
            || self.rare_outages_left == 0
            || !self.targets.scope.nodes.contains(node)
            || self.stream.below(2) == 0
        {
            return;
        }
        let lasts = self.to_intervals(0.01);
        if let Some(outage) =
            list_faults(&self.targets.settings.kinds).into_iter().find(|fault| fault.is_outage())
            && now + TICK + lasts < self.end
        {
            let fault = self.targets.to_outage(outage, node, &mut self.stream);
            self.rare_outages_left -= 1;
            self.enter(Stage::Interrupting(Fault { at: now + TICK, lasts: Some(lasts), fault }), now + TICK);
        }
    }

    /// Ends a repetition that has had no fault.
    fn end_watch(&mut self, Watch { task, awaited, trail, .. }: Watch, now: Time) {
        if let Some(worklist) = self.worklists.get_mut(&task)
            && awaited.is_none()
        {
            worklist.note_miss();
            if let Some(steps) = worklist.add_sample(trail.steps) {
                let mut trials = self.targets.list_trials(&steps);
                trials.retain(|trial| self.maintenance.is_empty() || trial.fault.is_outage());
                for trial in &trials {
                    self.coverage.entry(&task, trial.fault, &trial.step.name);
                }
                worklist.fill(trials, self.share, &mut self.stream);
            }
        }
        if self.maintenance.contains_key(&task) {
            self.await_successes(1, now + TICK);
        } else {
            self.enter(Stage::Ready, now + TICK);
        }
    }

    /// Lets the other clients send requests during a long fault: at once, or when another node may have taken over.
    fn begin_fault(&mut self, fault: &Fault) {
        let lasts = fault.lasts.unwrap_or_default();
        let count =
            if lasts >= self.to_intervals(1.0) { self.client_count.min(REQUESTS_PER_TRIAL) } else { 0 };
        self.sender.release(count, fault.at + scale(lasts, self.stream.pick_one(&[0.01, 0.8, 0.8])));
        self.enter(Stage::Faulty, fault.at + lasts + self.tail());
    }

    /// Handles the end of a request. An error that tells the state shows a recovery, but its steps are not those of a success.
    fn end_request(&mut self, index: usize, end: RequestEnd, now: Time) {
        let after_tail = now + self.tail();
        let max_backoff = self.to_intervals(BACKOFF_INTERVALS[1]);
        match &mut self.stage {
            Stage::Watching(watch) if watch.awaited == Some(index) => {
                self.due = after_tail;
                match end {
                    RequestEnd::Success => {
                        watch.awaited = None;
                        let count = watch.trail.steps.len();
                        watch.trail.add(now, watch.node, "has answered", StepInput::Response);
                        let new_count = watch.trail.steps.len() - count;
                        self.check_trigger(new_count);
                    }
                    RequestEnd::Refusal => {}
                    RequestEnd::Failure => self.due = now + self.to_intervals(BACKOFF_INTERVALS[0]),
                }
            }
            Stage::Recovering { first, backoff, .. } if index >= *first && end == RequestEnd::Failure => {
                self.sender.release(1, now + *backoff);
                *backoff = (*backoff + *backoff).min(max_backoff);
            }
            Stage::Recovering { successes_left, first, .. } if index >= *first => match *successes_left {
                1 => self.enter(Stage::Ready, after_tail),
                count => self.await_successes(count - 1, after_tail),
            },
            _ => {}
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestEnd {
    Success,
    /// An error that tells the state, such as a missing key.
    Refusal,
    Failure,
}

/// Returns the restart of one node of each role, and each action on one of its nodes.
fn list_maintenance(targets: &Targets, stream: &mut Stream) -> IndexMap<String, (NodeId, FaultKind)> {
    let StepSettings { deployment, kinds, .. } = &targets.settings;
    let outage = list_faults(kinds).into_iter().find(|fault| fault.is_outage());
    let mut tasks = IndexMap::default();
    for role in deployment.role_ids() {
        let mut nodes = deployment.nodes_of(role, &targets.members);
        nodes.retain(|node| targets.scope.nodes.contains(*node));
        if let Some(outage) = outage
            && !nodes.is_empty()
        {
            let node = stream.pick_one(&nodes);
            tasks.insert(
                format!("restart of {}", deployment.role_name(role)),
                (node, targets.to_outage(outage, node, stream)),
            );
        }
    }
    for (name, nodes) in &targets.scope.actions {
        if kinds.contains(&NemesisKind::Action) && !nodes.is_empty() {
            let node = stream.pick_one(nodes);
            tasks.insert(
                format!("action {name}"),
                (node, FaultKind::Action(Action::new(name, NodeSet::from_nodes([node])))),
            );
        }
    }
    tasks
}

impl FaultDriver for StepDriver {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if now >= self.end {
            return;
        }
        self.sender.see(now, event);
        if let Some(node) = self.rare_changes.see(event) {
            self.interrupt(node, now);
        }
        let must_connect =
            matches!(*event, TraceEvent::Invoke(_, client, ..) if self.connected.insert(client));
        match (&mut self.stage, *event) {
            (Stage::Sending, TraceEvent::Invoke(index, _, node, request, _)) => {
                let task = read_type(&request.body());
                self.take_spare_trial(&task);
                let trial = self.worklists.get(&task).and_then(Worklist::next_trial);
                if must_connect && self.reconnects_left > 0 && trial.is_some_and(Trial::aims_at_response) {
                    self.reconnects_left -= 1;
                    self.enter(Stage::Ready, now + TICK);
                } else {
                    self.watch_request(task, index, node, now);
                }
            }
            (Stage::Restarting(task), TraceEvent::FaultEnds(..)) => {
                let task = std::mem::take(task);
                let (node, _) = self.maintenance[&task];
                self.watch_maintenance(task, node, now);
            }
            (_, TraceEvent::Response(index, _, _, Ok(_))) => {
                self.end_request(index, RequestEnd::Success, now)
            }
            (_, TraceEvent::Response(index, _, _, Err(error))) if describes_state(error.code) => {
                self.end_request(index, RequestEnd::Refusal, now);
            }
            (_, TraceEvent::Response(index, ..) | TraceEvent::TimedOut(index, ..)) => {
                self.end_request(index, RequestEnd::Failure, now)
            }
            (Stage::Watching(watch), _) => {
                let count = watch.trail.steps.len();
                watch.trail.see(now, event);
                let new_count = watch.trail.steps.len() - count;
                self.check_trigger(new_count);
            }
            _ => {}
        }
    }

    fn due(&self) -> Time {
        if self.due < self.end { self.due } else { Time::MAX }
    }

    fn act(&mut self, now: Time) -> Option<Fault> {
        match std::mem::replace(&mut self.stage, Stage::Ready) {
            Stage::Ready => return self.begin_task(now),
            Stage::Watching(watch) => self.end_watch(watch, now),
            Stage::Firing { task, trial, fault } => {
                self.worklists[&task].note_hit();
                self.fired.push(Some((task, trial)));
                self.begin_fault(&fault);
                return Some(fault);
            }
            Stage::Interrupting(fault) => {
                self.fired.push(None);
                self.begin_fault(&fault);
                return Some(fault);
            }
            Stage::Faulty => {
                self.connected.clear();
                // A pool may open its connection again only for a later request.
                let was_reset =
                    matches!(self.fired.last(), Some(Some((_, trial))) if trial.fault == StepFault::Reset);
                self.await_successes(1 + usize::from(was_reset), now + TICK);
            }
            Stage::Sending | Stage::Restarting(_) | Stage::Recovering { .. } => {
                unreachable!("only an event ends these stages")
            }
        }
        None
    }

    fn requests_wait_until(&self) -> Time {
        self.sender.next_time()
    }
}
