//! Makes the one run of a script on a `Cluster`, and reports it. This module applies the commands between
//! two events, and knows no task.

use std::any::Any;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::catch_node_panic;
use rumormill_harness::secret_variables::print_masked_note;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::rounded::{format_span, format_time};
use rumormill_node::base::text::printable;
use rumormill_node::node::Node as _;
use rumormill_node::time::{Span, Time};
use rumormill_steps::judge::delivery::find_broken_promise;
use rumormill_steps::judge::workload::Request;
use rumormill_steps::plan::{Chosen, RoleKind};
use rumormill_steps::testing::cluster::{Cluster, Sent};
use rumormill_steps::testing::driver::PROGRESS_INTERVAL;
use rumormill_steps::testing::search::run_quietly;
use rumormill_steps::testing::test_failure::explain;
use rumormill_steps::testing::to_cluster_builder;

use super::own_causes::{describe_revision, find_own_cause};
use super::report::{Report, TestError};
use super::revise_test;
use super::scenarios::{MAX_EVENTS, to_script};
use crate::script::{Command, HostCall, PacketWait, ScriptPlan, ScriptState};
use crate::simulation::host::machine::Machine;
use crate::simulation::host::run::Run;
use crate::simulation::host::script_tasks::{ABORT, CALL, CANCEL, RETURN, SEEN, START};
use crate::simulation::host::subject::{open_session, to_subject};
use crate::simulation::os::clocks::describe_counter_clock;
use crate::simulation::os::libc_functions::plain_thread::run_uncaptured;
use crate::simulation::session::Session;
use crate::{Promise, Result, Script, Test};

/// Maximum number of events of a script. The repetition for its diagram must stay below [`MAX_EVENTS`].
const MAX_SCRIPT_EVENTS: u64 = MAX_EVENTS / 2;

/// Time between the warmup and a script with clients, in which those connect.
const CONNECT_TIME: Span = Span::from_millis(100);

/// Time for which a repetition goes on after the failure, which may wait for the disk of its host.
const DISK_TIME: Span = Span::from_secs(10);

/// Real time of a run from which its failure is announced, because the report repeats the run many times.
const SLOW_RUN: Duration = Duration::from_millis(500);
/// The same from which it gets no diagram.
const MAX_DRAWN_RUN: Duration = Duration::from_secs(10);

/// Number of events between two looks at the real clock.
const EVENTS_PER_LOOK: u64 = 1_000;

/// Maximum number of groups of tasks that a report lists for each host.
const MAX_WAITING_GROUPS: usize = 4;

const PROMISE_NOTE: &str =
    "  note    if the script breaks this promise on purpose, leave it out of `sim.channel`\n";

/// Runs a script once, and returns the notes of its pass.
///
/// # Errors
/// If it does not pass.
#[track_caller]
pub fn check_script(
    test: Test,
    script: impl AsyncFn(Script) -> Result + Send + Sync + 'static,
) -> Result<Vec<String>, Report> {
    check_plan(test, ScriptPlan::new(script))
}

fn check_plan(test: Test, plan: ScriptPlan) -> Result<Vec<String>, Report> {
    let mut notes = describe_setup(&test);

    let session = open_session(Test { script: Some(plan.clone()), ..test.clone() });
    let result = run_uncaptured(|| run_quietly(|| run_and_report(&session)));
    if let Some(Test { leftovers, drops_at_kill, .. }) = revise_test(&session, &result) {
        drop(session);
        return check_plan(Test { leftovers, drops_at_kill, ..test }, plan);
    }
    Report::conclude(&session, result)?;

    let caveats = session.sharing.describe_for_pass() + describe_revision(&session);
    if !caveats.is_empty() {
        notes.push(format!("the script of `{}` has passed{caveats}", session.test.name));
    }
    Ok(notes)
}

/// Returns the notes that are known before a script runs: what it leaves unchecked, and a warning of clocks.
fn describe_setup(test: &Test) -> Vec<String> {
    let sim = test.to_sim(Chosen::new());
    let has_checks = sim.plan.roles.iter().any(|role| !role.checks.is_empty());
    let has_promises = sim.plan.channels.values().any(|promises| promises.contains(&Promise::AtLeastOnce));

    let mut notes = Vec::new();
    if has_checks || has_promises {
        notes.push(format!(
            "`{}` is a script, so it has checked no `eventually` and no `AtLeastOnce`",
            test.name
        ));
    }
    notes.extend(describe_counter_clock());
    notes
}

/// Makes the run of a script. The error is the report of any end but a pass.
fn run_and_report(session: &Arc<Session>) -> Result<(), TestError> {
    let started_at = Instant::now();
    let scenario = to_script(session);
    let mut driver = None;
    let outcome = catch_node_panic(|| {
        let cluster =
            to_cluster_builder(to_subject(Arc::downgrade(session)), scenario.clone()).once().start();
        driver.insert(Driver::new(cluster)).run_script()
    });

    if let Some(stop) = session.stop.get() {
        return Err(TestError::Stop(stop));
    }
    let panic_text = match outcome {
        Ok(End::Pass) => return Ok(()),
        Ok(End::TooManyEvents) => return Err(TestError::EndlessScript(MAX_SCRIPT_EVENTS)),
        Ok(End::Failure) => None,
        Ok(End::BrokenPromise(text)) => {
            return Err(match report_failure(session, scenario, driver, Some(text), started_at) {
                TestError::Failure(report) => TestError::Failure(report + PROMISE_NOTE),
                error => error,
            });
        }
        Err(panic) => Some(to_text(&*panic)),
    };
    Err(report_failure(session, scenario, driver, panic_text, started_at))
}

/// Repeats the failed run of a script in order to draw it, unless that run has taken too long.
/// There is no `driver` if a host has panicked while the cluster started.
fn report_failure(
    session: &Session,
    scenario: Scenario,
    driver: Option<Driver>,
    panic_text: Option<String>,
    started_at: Instant,
) -> TestError {
    let first_failure = lock(&session.findings.first_failure).take();
    let text = first_failure.clone().or(panic_text).unwrap_or_default();
    let waiting_rows = driver.as_ref().map_or_default(Driver::describe_hang);
    if started_at.elapsed() >= MAX_DRAWN_RUN {
        return TestError::UndrawnScript { problem: text, waiting_rows };
    }
    if started_at.elapsed() >= SLOW_RUN {
        print_masked_note(&format!("`{}` is drawing a failure: {}", session.test.name, printable(&text)));
    }

    // Without a driver, the script has added nothing to the scenario.
    let scenario = driver.map_or(scenario, Driver::into_scenario);
    if let Some(error) = find_own_cause(session, &scenario) {
        return error;
    }

    let summary = session.protocol().run_for(&scenario, &[]);
    if summary.verdict == Verdict::Fail && *lock(&session.findings.first_failure) == first_failure {
        TestError::Failure(explain(session.protocol(), &scenario, &summary) + &waiting_rows)
    } else {
        TestError::UnrepeatedScript(text)
    }
}

fn to_text(panic: &dyn Any) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref().copied());
    text.unwrap_or("A host has panicked").to_owned()
}

/// How a run has ended, unless by a panic.
enum End {
    Pass,
    Failure,
    /// The script has returned, and a channel has this problem.
    BrokenPromise(String),
    TooManyEvents,
}

struct Driver {
    cluster: Cluster<Machine>,
    run: Rc<Run>,
    state: Rc<ScriptState>,
    /// The calls of whose end the script has not been told, each with its request.
    open_calls: Vec<(Rc<HostCall>, Sent)>,
    /// The waits for packets that have not ended, each with the time at which it has begun.
    open_waits: Vec<(Rc<PacketWait>, Time)>,
}

impl Driver {
    fn new(cluster: Cluster<Machine>) -> Driver {
        let run = Rc::clone(&cluster.node(0).run);
        let state = run.sim.script.clone().expect("the test has a script");
        Driver { cluster, run, state, open_calls: Vec::new(), open_waits: Vec::new() }
    }

    fn run_script(&mut self) -> End {
        self.cluster.run_for(self.run.sim.plan.warmup.into());
        if self.run.sim.plan.roles.iter().any(|role| role.kind == RoleKind::Clients) {
            self.cluster.run_for(CONNECT_TIME);
        }
        self.cluster.send(self.state.own_host(), START);

        let mut noted_at = Instant::now();
        for count in 0..MAX_SCRIPT_EVENTS {
            if count.is_multiple_of(EVENTS_PER_LOOK) && noted_at.elapsed() >= PROGRESS_INTERVAL {
                noted_at = Instant::now();
                self.report_progress();
            }
            if self.run.progress.has_failed.get() {
                return End::Failure;
            }
            if self.end_a_call() || self.end_a_wait() {
                continue;
            }

            let command = self.state.commands.borrow_mut().pop_front();
            match command {
                Some(command) => self.apply(command),
                None if self.state.has_returned.get() => {
                    let records = self.run.script_records.borrow();
                    let problem = find_broken_promise(&self.run.session.outline, &records);
                    return problem.map_or(End::Pass, End::BrokenPromise);
                }
                None => assert!(self.cluster.step(), "the timer of the time limit is pending"),
            }
        }
        End::TooManyEvents
    }

    fn report_progress(&self) {
        print_masked_note(&format!(
            "the script of `{}` is still running, at {} of virtual time. It fails after {}",
            self.run.session.test.name,
            format_time(self.cluster.now()),
            format_span(self.state.time_limit.get().into())
        ));
    }

    fn apply(&mut self, command: Command) {
        let cluster = &mut self.cluster;
        match command {
            Command::Partition(group, others) => cluster.partition([&group[..], &others[..]]),
            Command::Heal => cluster.heal(),
            Command::Hold { from, to } => cluster.hold(from, to),
            Command::Release { from, to } => cluster.release(from, to),
            Command::Kill(host) => cluster.kill(host),
            Command::Crash(host) => cluster.crash(host),
            Command::Wipe(host) => cluster.wipe(host),
            Command::Restart(host) => cluster.restart(host),
            Command::Pause(host) => cluster.pause(host),
            Command::Resume(host) => cluster.resume(host),
            Command::Call(call) if cluster.is_up(call.host) => {
                let sent = cluster.send(call.host, Request { step: CALL, id: call.id });
                self.open_calls.push((call, sent));
            }
            Command::Call(call) => self.tell_script(ABORT, &call),
            Command::Await(wait) => self.open_waits.push((wait, self.run.progress.now.get())),
            Command::Cancel(call) => {
                if let Some(position) = self.open_calls.iter().position(|(open, _)| open.id == call.id) {
                    self.open_calls.remove(position);
                    cluster.send(call.host, Request { step: CANCEL, id: call.id });
                }
            }
        }
    }

    /// Tells the script of the first call that has ended. Returns whether there was one.
    fn end_a_call(&mut self) -> bool {
        for (position, (call, sent)) in self.open_calls.iter().enumerate() {
            let step = if matches!(self.cluster.outcome(sent), Some(Ok(_))) {
                RETURN
            } else if call.is_abandoned.get() || !self.cluster.is_up(call.host) {
                ABORT
            } else {
                continue;
            };

            let (call, _) = self.open_calls.remove(position);
            self.tell_script(step, &call);
            return true;
        }
        false
    }

    /// Tells the script of the first wait whose packet is in flight. Returns whether there was one.
    fn end_a_wait(&mut self) -> bool {
        let has_packet = |(wait, began): &(Rc<PacketWait>, Time)| {
            self.cluster.in_flight().iter().any(|packet| {
                let data = packet.message.data();
                (packet.from, packet.to) == (wait.from, wait.to)
                    && packet.sent >= *began
                    && !data.is_empty()
                    && (wait.matches)(data)
            })
        };
        let Some(position) = self.open_waits.iter().position(has_packet) else { return false };

        let (wait, _) = self.open_waits.remove(position);
        self.cluster.send(self.state.own_host(), Request { step: SEEN, id: wait.id });
        true
    }

    fn tell_script(&mut self, step: &'static str, call: &HostCall) {
        self.cluster.send(self.state.own_host(), Request { step, id: call.id });
    }

    /// Returns the rows with the open calls and the waiting tasks, if the script has reached its time limit.
    fn describe_hang(&self) -> String {
        let mut rows = String::new();
        if !self.state.has_timed_out.get() {
            return rows;
        }

        for (call, _) in &self.open_calls {
            rows += &format!(
                "  waiting  the call on {} at {}. It begins only when the `main` or `connect` of that host, \
                 and earlier calls, have returned\n",
                self.state.hosts[call.host as usize], call.action.place
            );
        }
        for (host, machine) in self.cluster.view().nodes() {
            let mut groups = machine.explain_silence();
            groups.truncate(MAX_WAITING_GROUPS);
            if !groups.is_empty() {
                rows += &format!("  waiting  {host}: {}\n", groups.join("; "));
            }
        }
        rows
    }

    /// Returns the scenario that repeats the run. Its faults do not end unless the script has ended them.
    fn into_scenario(self) -> Scenario {
        let mut scenario = self.cluster.scenario();
        // After a panic, the cluster's own time is that of the event before.
        scenario.settle = self.cluster.view().now().since(self.cluster.now()) + DISK_TIME;
        for fault in &mut scenario.faults {
            fault.lasts.get_or_insert(Span::FOREVER);
        }
        scenario
    }
}
