//! A test, with the settings that all its runs share.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use rumormill_engine::scenario::Date;
use rumormill_steps::names::assert_plain;
use rumormill_steps::plan::Chosen;
use rumormill_steps::session::ChannelPromise;

use crate::script::{ScriptPlan, ScriptState};
use crate::{Budget, Result, Script, Sim};

/// Some hosts, to be tested by a search for a run in which they fail, or by a script.
#[derive(Clone)]
#[must_use = "call `assert_pass_within` or `assert_script`"]
#[non_exhaustive]
pub struct Test {
    pub(crate) name: String,
    pub(crate) describe: Arc<dyn Fn(&mut Sim) + Send + Sync>,
    pub(crate) seed: Option<u64>,
    pub(crate) start_date: Option<Date>,
    pub(crate) allows_unrepeatable_runs: bool,
    pub(crate) keeps_going: bool,
    /// The promises of channels that are no longer checked, because the report has their failures.
    pub(crate) waived: Vec<ChannelPromise>,
    /// The real paths that the hosts do not see, because a real run has left them.
    pub(crate) leftovers: BTreeSet<PathBuf>,
    /// The roles that an earlier search has seen sync a file.
    pub(crate) syncing_roles: BTreeSet<String>,
    /// Whether an earlier search has found that a host cannot open its files again without its destructors.
    pub(crate) drops_at_kill: bool,
    /// Limits shrinking in place of the clock, for the tests of this package.
    pub(crate) max_shrink_batches: Option<u64>,
    pub(crate) script: Option<ScriptPlan>,
}

impl Test {
    /// Creates a test, which keeps its failures in the folder `host-failures/NAME`.
    ///
    /// `describe` adds the hosts. It is called for each run, so state that it creates for them to share,
    /// such as an `Rc<Cell<u64>>`, is new in each run.
    ///
    /// # Panics
    /// If the name is not one word.
    #[track_caller]
    pub fn new(name: &str, describe: impl Fn(&mut Sim) + Send + Sync + 'static) -> Test {
        assert_plain(name, "a test");
        Test {
            name: name.to_owned(),
            describe: Arc::new(describe),
            seed: None,
            start_date: None,
            allows_unrepeatable_runs: false,
            keeps_going: false,
            waived: Vec::new(),
            leftovers: BTreeSet::new(),
            syncing_roles: BTreeSet::new(),
            drops_at_kill: false,
            max_shrink_batches: None,
            script: None,
        }
    }

    /// Makes the search try the same runs each time. By default it tries new ones, unless the variable
    /// `PROPTEST_RNG_SEED` has a seed. A script has the seed 0 by default.
    pub fn seed(self, seed: u64) -> Test {
        Test { seed: Some(seed), ..self }
    }

    /// Gives the search for each further failure a whole budget. By default, it takes at most as long as the
    /// test has taken so far. No test searches while one of its saved failures still fails.
    pub fn keep_going(self) -> Test {
        Test { keeps_going: true, ..self }
    }

    /// Sets the date at which the clocks of the hosts begin, such as `"2030-05-17"` or
    /// `"2030-05-17T08:30:00Z"`. The default is the coming midnight in UTC, so that new certificates are
    /// valid.
    ///
    /// # Panics
    /// If the text is no such date.
    #[track_caller]
    pub fn start_date(self, date: &str) -> Test {
        match date.parse() {
            Ok(date) => Test { start_date: Some(date), ..self },
            Err(error) => panic!("{error}"),
        }
    }

    /// Lets the test pass although two runs with one seed differ. Its failures may then lack a diagram, and a
    /// saved one may pass by chance.
    pub fn allow_unrepeatable_runs(self) -> Test {
        Test { allows_unrepeatable_runs: true, ..self }
    }

    /// Adds the lines of the crates `log` and `tracing` to the logs of the hosts, down to the level `DEBUG`.
    ///
    /// This installs a logger and a subscriber for the whole program, unless it has them already. You need
    /// not call it if your own ones write to stdout or stderr, because what a host prints is in its log, too.
    pub fn capture_logs(self) -> Test {
        rumormill_node::notes::capture_log(log::LevelFilter::Debug);
        rumormill_node::notes::capture_tracing(tracing_core::Level::DEBUG);
        self
    }

    /// Retests the saved failures, makes a few runs without faults, and then searches on all cores until the
    /// budget is used up. A slow test overruns a budget of seconds for its first runs with faults.
    /// A pass prints what was tried and left out, and the warnings of its runs.
    ///
    /// # Panics
    /// - If a run fails. It is shrunk and saved, and the message has its diagram and the files of the
    ///   whole run.
    /// - If the test proves nothing, because too few steps have succeeded or the budget is 0.
    /// - If a saved failure cannot be run any more.
    /// - If a host does what cannot be simulated, or if two runs with one seed differ.
    /// - If the build is not for Linux with glibc on x86-64 or 64-bit ARM, or lacks `--cfg tokio_unstable`.
    #[track_caller]
    pub fn assert_pass_within(self, budget: Budget) {
        #[cfg(not(can_simulate))]
        panic!("rumormill-hosts needs {}", env!("MISSING"));

        #[cfg(can_simulate)]
        match crate::simulation::search::check(self, budget) {
            Ok(note) if note.is_empty() => {}
            Ok(note) => rumormill_harness::secret_variables::print_masked_note(&note),
            Err(report) => {
                panic!("{}", rumormill_harness::secret_variables::mask_text(&report.to_string()))
            }
        }
    }

    /// Makes one run, in which a script sends the requests and causes the faults.
    ///
    /// The script runs on a further host with the name `script`. It begins after the [warmup](Sim::warmup),
    /// and 100 ms later if there are clients that must connect. It may cause faults that the hosts have not
    /// allowed. Steps, checks and the promise `AtLeastOnce` are left out.
    ///
    /// A run that fails is repeated for its diagram, so share data only through [`Sim::share`].
    ///
    /// ```no_run
    /// # use rumormill_hosts::Test;
    /// # use tokio::net::{TcpListener, TcpStream};
    /// Test::new("restart", |sim| {
    ///     sim.host("db", async || Ok(TcpListener::bind("0.0.0.0:7").await?));
    /// })
    /// .assert_script(async |script| {
    ///     script.kill("db");
    ///     assert!(TcpStream::connect("db:7").await.is_err());
    ///     script.restart("db");
    ///     TcpStream::connect("db:7").await?;
    ///     Ok(())
    /// });
    /// ```
    ///
    /// # Panics
    /// - If the script or a host panics or fails, or if the script exceeds its
    ///   [time limit](Script::set_time_limit). The message has the diagram and the files of the whole run.
    /// - If a channel breaks the promise `AtMostOnce` or `InOrder`.
    /// - If a host does what cannot be simulated.
    /// - If the build is not for Linux with glibc on x86-64 or 64-bit ARM, or lacks `--cfg tokio_unstable`.
    #[track_caller]
    pub fn assert_script(self, script: impl AsyncFn(Script) -> Result + Send + Sync + 'static) {
        #[cfg(not(can_simulate))]
        panic!("rumormill-hosts needs {}", env!("MISSING"));

        #[cfg(can_simulate)]
        match crate::simulation::search::script_driver::check_script(self, script) {
            Ok(notes) => {
                for note in notes {
                    rumormill_harness::output::print_note(&note);
                }
            }
            Err(report) => {
                panic!("{}", rumormill_harness::secret_variables::mask_text(&report.to_string()))
            }
        }
    }

    /// Calls the closure for a run with these settings.
    pub(crate) fn to_sim(&self, chosen: Chosen) -> Sim {
        let mut sim = Sim::new();
        sim.plan.chosen = chosen;
        (self.describe)(&mut sim);
        sim.plan.has_upgrade = sim.programs.iter().any(|program| program.upgrade.is_some());
        sim.plan.waive(&self.waived);
        if let Some(plan) = &self.script {
            ScriptState::install(plan, &mut sim);
        }
        sim
    }
}
