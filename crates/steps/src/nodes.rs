//! The test of sans-IO nodes. Its clients are further nodes of the cluster, which run steps on a small
//! executor.
//!
//! `sim` describes a run, `subject` gives it to the simulator, and `kind` is the test as the driver sees it.
//! With a workload the simulator runs the user's node itself, and with clients a `machine`.

use std::fmt;
use std::sync::Arc;

use rumormill_engine::workload::Workload;
use rumormill_harness::allowance::Budget;
use rumormill_harness::variables::choose_test_seed;
use rumormill_node::Node;

use crate::Result;
use crate::names::assert_plain;
use crate::session::ChannelPromise;

mod client;
mod convergence;
pub(crate) mod executor;
mod kind;
mod machine;
mod packet;
mod remedies;
mod scenario_file;
mod scenarios;
mod script;
mod session;
mod sim;
mod subject;

pub use client::Client;
pub use executor::sleep;
pub use script::{Script, Spawned};
pub use sim::{Clients, Nodes, Sim};

/// The closure of a test.
type Describe<N> = Arc<dyn Fn(&mut Sim<N>) + Send + Sync>;

/// A cluster of nodes with its clients, to be tested by a search for a run in which they fail.
///
/// `docs/guides/node-tests.md` has whole examples.
#[must_use = "call `assert_pass_within` or `assert_script`"]
pub struct Test<N: Node> {
    name: String,
    describe: Describe<N>,
    seed: Option<u64>,
    keeps_going: bool,
}

impl<N: Node> Test<N> {
    /// Creates a test, which keeps its failures in the folder `node-failures/NAME`.
    ///
    /// `describe` adds the nodes and the clients. It is called for each run, so state that it creates for
    /// clients to share, such as an `Rc<Cell<u64>>`, is new in each run.
    ///
    /// # Panics
    /// If the name is not one word.
    #[track_caller]
    pub fn new(name: &str, describe: impl Fn(&mut Sim<N>) + Send + Sync + 'static) -> Test<N> {
        assert_plain(name, "a test");
        Test { name: name.to_owned(), describe: Arc::new(describe), seed: None, keeps_going: false }
    }

    /// Makes the search try the same runs each time. By default it tries new ones, unless the variable
    /// `PROPTEST_RNG_SEED` has a seed. A script has the seed 0 by default.
    pub fn seed(self, seed: u64) -> Test<N> {
        Test { seed: Some(seed), ..self }
    }

    /// Gives the search for each further failure a whole budget. By default, it takes at most as long as the
    /// test has taken so far. No test searches while one of its saved failures still fails.
    pub fn keep_going(self) -> Test<N> {
        Test { keeps_going: true, ..self }
    }

    /// Retests the saved failures with up to half of the budget, and then searches on all cores.
    /// A pass prints what was tried and left out, and the warnings of its runs.
    ///
    /// # Panics
    /// - If a run fails. It is shrunk and saved, and the message has its diagram. The test then looks
    ///   briefly for further bugs, and the message has their reports, too.
    /// - If the test proves nothing, because it checks nothing, its budget is 0, or something that it claims
    ///   has hardly or never happened, such as the success of a step or the loss of a node.
    /// - If a saved failure cannot be run any more.
    /// - If two runs with one seed differ.
    #[track_caller]
    pub fn assert_pass_within(self, budget: Budget) {
        let Test { name, describe, seed, keeps_going } = self;
        let open = |waived: &[ChannelPromise]| subject::open(&name, &describe, waived);
        kind::assert_pass(
            subject::open(&name, &describe, &[]),
            &open,
            budget,
            seed.unwrap_or_else(choose_test_seed),
            keeps_going,
        );
    }

    /// Makes one run, in which a [`Script`] causes the faults and tells the clients what to do.
    ///
    /// The script begins after the [warmup](Sim::warmup). Each message takes 10 ms. All invariants are
    /// checked, and at the end so are the registers, the models, and the promises `AtMostOnce` and `InOrder`.
    /// The test's faults, checks, bounds and scenario file are left out.
    ///
    /// # Panics
    /// If the script panics or returns an error, or if something that is checked fails. The test then prints
    /// the diagram of the run.
    #[track_caller]
    pub fn assert_script(self, script: impl FnOnce(&mut Script<N>) -> Result)
    where
        N::Workload: Workload,
    {
        let nodes = subject::TestedNodes::of_script(&self.name, self.describe);
        Script::start(nodes, self.seed.unwrap_or(0)).assert_pass(script);
    }
}

impl<N: Node> fmt::Debug for Test<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Test").field(&self.name).finish()
    }
}
