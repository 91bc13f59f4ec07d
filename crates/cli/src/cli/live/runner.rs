//! Runs the scenarios of a live page, one at a time.
//! A run is cancelled when a newer one is requested, or when it takes too long.
//!
//! All runs use the same thread, because a traced process belongs to the thread that traces it.

use std::cell::OnceCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use rumormill_diagram::transcript::Window;
use rumormill_engine::node::inspection::InspectedState;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_harness::thread_pool::STACK_BYTES;
use rumormill_node::base::id::labels::with_shown_labels;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_programs::clock::now;
use rumormill_programs::packets::new_recorder;
use rumormill_programs::recording::Recorder;
use rumormill_search::run_with_stories;

use super::settings::{Changes, Settings};
use crate::cli::Failure;
use crate::cli::page::{Annotations, RunPage};
use crate::cli::program::resource_failure;
use crate::picture::RunView;
use crate::picture::live::{self, Controls};
use crate::picture::run::RunDescription;
use crate::report::{Overridden, Report};

/// Minimum timeout of a run.
const MIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of a run, as a multiple of the time that the first run took.
const TIMEOUT_FACTOR: u32 = 10;
/// Number of events between two checks for cancellation.
const EVENTS_PER_CHECK: u64 = 64;

/// A function that renders a run, either as a whole page or as an update to an open page.
type Render = fn(&RunView<'_>, &RunDescription<'_>, &Controls<'_>) -> String;

/// A handle to the thread that runs scenarios.
pub(super) struct Runner {
    jobs: Sender<Job>,
    /// The id of the newest job. Older jobs cancel themselves.
    latest_id: Arc<AtomicU64>,
    timeout: Duration,
}

struct Job {
    id: u64,
    scenario: Scenario,
    render: Render,
    timeout: Duration,
    reply: Sender<Result<String, String>>,
}

impl Runner {
    /// Starts the thread, runs the unchanged scenario without a timeout, and returns its page.
    pub(super) fn start(settings: Arc<Settings>) -> Result<(Runner, String), Failure> {
        let scenario = settings.apply(&Changes::default()).map_err(Failure::internal)?;
        let (jobs, queue) = channel::<Job>();
        let runner = Runner { jobs, latest_id: Arc::default(), timeout: Duration::MAX };
        let latest_id = Arc::clone(&runner.latest_id);
        let run_jobs = move || {
            let grace = OnceCell::new();
            for job in queue {
                // `Job::run` catches panics, so every job gets a reply.
                _ = job.reply.send(job.run(&settings, &latest_id, &grace));
            }
        };

        std::thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn(with_shown_labels(run_jobs))
            .map_err(|error| Failure::io("a thread cannot be started", &error))?;

        let started_at = now();
        let page = runner.submit(scenario, live::page).map_err(Failure::internal)?;
        let timeout = MIN_TIMEOUT.max((now() - started_at) * TIMEOUT_FACTOR);
        Ok((Runner { timeout, ..runner }, page))
    }

    /// Runs a scenario, and returns the update for the page, or why there is none.
    pub(super) fn run(&self, scenario: Scenario) -> Result<String, String> {
        self.submit(scenario, live::update)
    }

    fn submit(&self, scenario: Scenario, render: Render) -> Result<String, String> {
        let (reply, result) = channel();
        let id = self.latest_id.fetch_add(1, Ordering::Relaxed) + 1;
        _ = self.jobs.send(Job { id, scenario, render, timeout: self.timeout, reply });
        result.recv().expect("the thread catches panics, so it answers every job")
    }
}

impl Job {
    /// The first job sets `grace`, the age from which a value counts as old.
    /// With an age of its own, a slow run would look healthy.
    fn run(
        &self,
        settings: &Settings,
        latest_id: &AtomicU64,
        grace: &OnceCell<Span>,
    ) -> Result<String, String> {
        let scenario = &self.scenario;
        let started_at = now();
        let check_cancelled = || {
            if latest_id.load(Ordering::Relaxed) != self.id {
                return Err("a newer change has replaced this one".to_owned());
            }

            if now() - started_at > self.timeout {
                let secs = self.timeout.as_secs();
                return Err(format!(
                    "this run takes over {secs} s; save the scenario, and run it in the terminal"
                ));
            }
            Ok(())
        };

        let result = catch_unwind(AssertUnwindSafe(|| {
            check_cancelled()?;
            let recorder = new_recorder(Window::ALL);
            let mut observer =
                CancellableRecorder { recorder, event_count: 0, check_cancelled: &check_cancelled };
            let summary = run_with_stories(settings.subject.protocol, scenario, Some(&mut observer));

            // A cancellation unwinds, which the simulator takes for a node's panic and returns normally.
            // So check again.
            check_cancelled()?;
            if let Some(failure) = resource_failure() {
                return Err(failure.text);
            }

            let mut report = Report::new(scenario, &summary, Overridden::Yes, "").to_summary();
            // Live pages show no expectations, not even the default one that the run passes.
            report.unmet.clear();
            let recording = observer.recorder.finish();
            let controls = Controls::new(&settings.sliders, scenario, &recording);
            let annotations = Annotations { grace: grace.get().copied(), ..Annotations::default() };
            let page = RunPage { annotations, ..RunPage::new(scenario, &recording, &report) };
            Ok(page.render(&|view, description| {
                grace.get_or_init(|| view.spread.patience);
                (self.render)(view, description, &controls)
            }))
        }));

        result.unwrap_or_else(|_| {
            check_cancelled().and(Err("internal error; the terminal has the details".to_owned()))
        })
    }
}

/// A recorder that aborts the run by unwinding once `check_cancelled` fails, so that the simulator needs no
/// check of its own.
struct CancellableRecorder<'a> {
    recorder: Recorder,
    event_count: u64,
    check_cancelled: &'a dyn Fn() -> Result<(), String>,
}

impl Observer for CancellableRecorder<'_> {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        if self.event_count.is_multiple_of(EVENTS_PER_CHECK)
            && cfg!(panic = "unwind")
            && let Err(reason) = (self.check_cancelled)()
        {
            resume_unwind(Box::new(reason));
        }
        self.event_count += 1;
        self.recorder.see(time, event);
    }

    fn wants_states(&self) -> bool {
        self.recorder.wants_states()
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        self.recorder.see_state(now, node, state);
    }
}
