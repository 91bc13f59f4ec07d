//! One run on the lean host: its start, its calm end and its screening, and the scenario that repeats it.
//!
//! A screening may be wrong in both directions, because it settles only briefly and checks no recovery.

use std::cell::OnceCell;
use std::sync::{Arc, Mutex};

use rumormill_engine::base::id::Members;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::order::pending::HostInput;
use rumormill_engine::sim::order::player::{Player, Record, STEP_NANOS};
use rumormill_engine::sim::order::{Action, OrderedStep};
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::{catch_node_panic, discard};
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::roles::layout::{RoleLayout, show_to_handlers};

use super::host::ScreenedHost;
use crate::execution::supervision::Supervision;
use crate::explicit::explicit_without_run;
use crate::protocol::{Protocol, RepeatedRuns};
use crate::shrink::times::{round_up, set_storm_end};

/// The times without faults after which the nodes are read, for as long as they look wrong.
const PAUSES: [Span; 4] =
    [Span::from_millis(250), Span::from_secs(1), Span::from_secs(4), Span::from_secs(16)];

/// Maximum number of inputs of a run. A longer one has no verdict.
const MAX_INPUTS: u64 = 20_000;

/// The id of the first pause. It is above those of all steps.
const FIRST_PAUSE_ID: u32 = 1_000_000;

/// One in so many runs with steps has a calm end. Its last steps cost as much as the rest of the run, and
/// most failures show without them.
const RUNS_PER_END_OF_STEPS: u64 = 4;

pub(crate) type LeanPlayer<'p, 'h> = Player<'p, dyn ScreenedHost + 'h>;

/// What follows the steps of a run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    /// Nothing.
    Abrupt,
    /// The cluster settles and is read, if the workload or an invariant needs that.
    Calm,
    /// Whichever suits the run with this number.
    Drawn(u64),
}

/// How a run looks wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suspicion {
    Panic,
    Invariant(&'static str),
    /// Its history is wrong after its last step.
    History,
    /// It is still wrong after it has settled.
    End,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Pass,
    Unknown,
    Suspect(Suspicion),
}

/// The steps of a run, and the time of the last one.
#[derive(Clone, Debug)]
pub(crate) struct FinishedRecord {
    pub(crate) record: Record,
    end: Time,
}

impl FinishedRecord {
    /// Returns a time before which all steps begin.
    pub(crate) fn end_of_steps(&self) -> Time {
        to_end_of_steps(self.end)
    }
}

/// A step that has failed may not have reached its own time, so this leaves room for one.
fn to_end_of_steps(last_input: Time) -> Time {
    round_up(last_input + Span::from_nanos(STEP_NANOS), 1)
}

pub(crate) struct ScreenedRun {
    pub(crate) outcome: Outcome,
    /// It includes the calm end only if a handler has failed in it.
    pub(crate) record: FinishedRecord,
    pub(crate) input_count: u64,
    /// The `sometimes` conditions, and whether each of them has held.
    pub(super) reached: Vec<(&'static str, bool)>,
}

/// The runs of one scenario on the lean host. They must stay on the thread that has created it.
pub(crate) struct LeanRuns<'a> {
    protocol: &'a dyn Protocol,
    scenario: &'a Scenario,
    /// The same with all requests listed from which its runs choose.
    listed: OnceCell<Scenario>,
    runs: Box<dyn RepeatedRuns + 'a>,
    members: Members,
    roles: Option<RoleLayout>,
    record: Arc<Mutex<Record>>,
}

impl<'a> LeanRuns<'a> {
    pub(crate) fn new(protocol: &'a dyn Protocol, scenario: &'a Scenario) -> LeanRuns<'a> {
        LeanRuns {
            protocol,
            scenario,
            listed: OnceCell::new(),
            runs: protocol.trials(scenario),
            members: scenario.members(),
            roles: protocol.role_layout(&scenario.protocol),
            record: Arc::default(),
        }
    }

    /// Starts the nodes, lets `drive` take steps, and screens the run.
    /// Returns `None` if the nodes need something that the lean host lacks.
    pub(crate) fn run(
        &mut self,
        ending: Ending,
        drive: &mut dyn FnMut(&mut LeanPlayer<'_, '_>),
    ) -> Option<ScreenedRun> {
        let LeanRuns { scenario, runs, members, roles, record, .. } = self;
        let _names = roles.as_ref().map(|layout| show_to_handlers(layout, scenario.nodes));
        let mut host = runs.to_lean_host(record)?;
        let mut player = Player::new(&mut *host, members, roles.as_ref());
        player.record = Arc::clone(record);
        player.max_input_count = MAX_INPUTS;

        let mut last_step = None;
        let outcome = catch_node_panic(|| {
            player.start(Time::ZERO + scenario.warmup);
            drive(&mut player);
            last_step = Some((lock(record).steps.len(), player.now()));
            screen(&mut player, scenario, ending)
        });
        let outcome = outcome.unwrap_or(Outcome::Suspect(Suspicion::Panic));

        let mut record = FinishedRecord { record: std::mem::take(&mut *lock(record)), end: player.now() };
        let has_failed_handler =
            matches!(outcome, Outcome::Suspect(Suspicion::Panic | Suspicion::Invariant(_)));
        if !has_failed_handler && let Some((step_count, end)) = last_step {
            record.record.steps.truncate(step_count);
            record.end = end;
        }

        let run =
            ScreenedRun { outcome, record, input_count: player.input_count, reached: host.list_reached() };
        let lacks_services = host.lacks_services();
        discard(host);
        (!lacks_services).then_some(run)
    }

    /// Returns the scenario with the steps and the requests of a run.
    pub(crate) fn to_scenario(&self, run: &FinishedRecord) -> Scenario {
        let listed = self.listed.get_or_init(|| explicit_without_run(self.protocol, self.scenario));
        with_record(listed, &run.record, run.end)
    }
}

/// Lets the report of a handler that does not return have the steps of its run so far.
pub(crate) fn follow_record(
    supervision: &Supervision,
    protocol: Box<dyn Protocol>,
    record: Arc<Mutex<Record>>,
) {
    let status = Arc::clone(supervision.status());
    supervision.follow(move |scenario| {
        let listed = explicit_without_run(&*protocol, scenario);
        *scenario = with_record(&listed, &lock(&record), status.latest_call().at);
    });
}

/// Returns a scenario that begins with the steps of a record. They end by `end`, and their requests are among
/// those that the scenario lists.
fn with_record(listed: &Scenario, record: &Record, end: Time) -> Scenario {
    let all_requests = listed.operations.as_deref().unwrap_or_default();
    let mut order: Vec<OrderedStep> = record.steps.clone();
    let mut operations = Vec::new();
    for step in &mut order {
        if let Action::Request(index) = &mut step.action {
            let (node, at) = record.requests[operations.len()];
            operations.push(ExplicitOperation { at, node, ..all_requests[*index].clone() });
            *index = operations.len() - 1;
        }
    }

    let mut scenario = Scenario { order, operations: Some(operations), ..listed.clone() };
    set_storm_end(&mut scenario, to_end_of_steps(end.max(Time::ZERO + listed.warmup)));
    scenario
}

/// Judges a run after its steps, and again after longer and longer pauses for as long as it looks wrong.
fn screen(player: &mut LeanPlayer<'_, '_>, scenario: &Scenario, ending: Ending) -> Outcome {
    if let Some(outcome) = find_stop(player) {
        return outcome;
    }

    let storm = Time::ZERO + scenario.warmup..player.now();
    let has_final_requests = !player.host.requests().finals.is_empty();
    let has_steps = scenario.traits.has_steps;
    // The judge of steps needs its final requests only for what must hold in the end.
    let mut verdict = Verdict::Unknown;
    if !has_final_requests || has_steps {
        verdict = player.host.judge(storm.clone(), player.now(), 0);
    }
    if verdict == Verdict::Fail {
        return Outcome::Suspect(Suspicion::History);
    }

    let is_calm = match ending {
        Ending::Abrupt => false,
        Ending::Calm => true,
        Ending::Drawn(number) => !has_steps || number.is_multiple_of(RUNS_PER_END_OF_STEPS),
    };
    if !is_calm || !(has_final_requests || player.host.has_unmet_invariant()) {
        return to_outcome(verdict);
    }

    player.deadline_nanos = u64::MAX;
    for (id, pause) in (FIRST_PAUSE_ID..).zip(PAUSES) {
        player.run(id, pause);
        player.host.end_rare_paths();
        if player.host.has_unmet_invariant() && !player.pending.is_stopped {
            continue;
        }

        let first = send_final_requests(player, scenario.timeout);
        if let Some(outcome) = find_stop(player) {
            return outcome;
        }
        match player.host.judge(storm.clone(), player.now(), first) {
            Verdict::Fail => {}
            verdict @ (Verdict::Pass | Verdict::Unknown) => return to_outcome(verdict),
        }
    }
    Outcome::Suspect(Suspicion::End)
}

/// Sends the final requests, and waits for their answers. Returns the number of earlier requests.
fn send_final_requests(player: &mut LeanPlayer<'_, '_>, timeout: Span) -> usize {
    let first = player.host.count_requests();
    for index in player.host.requests().finals.clone() {
        let node = player.host.find_request(index).expect("a final request has a node");
        player.perform_and_finish(HostInput::Request(index, node));
    }

    // Asking the host after each input would cost more than most handlers.
    let deadline = player.now() + timeout;
    let mut wait = Span::from_millis(2);
    while !player.host.list_open_requests(first).is_empty()
        && player.now() < deadline
        && !player.pending.is_stopped
    {
        player.run_calmly((player.now() + wait).as_nanos());
        wait = wait + wait;
    }
    first
}

/// Returns the outcome of a run that an invariant or a limit has stopped.
fn find_stop(player: &LeanPlayer<'_, '_>) -> Option<Outcome> {
    let broken = player.host.find_broken_invariant().map(Suspicion::Invariant);
    player.pending.is_stopped.then(|| broken.map_or(Outcome::Unknown, Outcome::Suspect))
}

fn to_outcome(verdict: Verdict) -> Outcome {
    if verdict == Verdict::Pass { Outcome::Pass } else { Outcome::Unknown }
}
