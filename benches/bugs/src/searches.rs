//! The searches of the benchmark. Each runs in a process of its own, up to its first failure.
//! They use only released calls, so that earlier versions of rumormill can be measured, too.

use std::ops::Range;
use std::time::{Duration, Instant};

use rumormill::node::Rejection;
use rumormill::prelude::*;
use rumormill::run::{of, read};
use rumormill::scenario::Scenario;
use rumormill::test::{Client, Result, Sim, Step};
use rumormill::workload::Workload;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill_harness::panics::QuietPanics;

use crate::{harness, moonpool};

/// The words on stderr with which a test announces its first failure. The other searches print them, too.
pub const ANNOUNCEMENT: &str = "is shrinking a failure";

/// The runs of a rival that share their requests.
const RUNS_PER_LOAD: u64 = 64;

/// One search of a bug.
#[derive(Clone, Copy)]
pub struct Search<'a> {
    /// The text of a scenario. A `Test` takes only the nodes from it, and has its default faults and load.
    pub scenario_text: &'a str,
    pub seed: u32,
    pub seconds: u32,
}

impl Search<'_> {
    /// Runs a `Test` with the clients of the workload.
    pub fn test_workload<N: Node<Workload: Workload>>(self) {
        self.test::<N>(|sim| _ = sim.workload());
    }

    /// Runs a `Test` with three clients that read and write a register.
    pub fn test_clients<N: Node<Workload = LinKv>>(self) {
        self.test::<N>(|sim| {
            let clients = sim.clients("app", 3, async |client| Ok(client));
            clients.step("read", read_register).step("write", write_register);
        });
    }

    pub fn run_harness<N: Node<Workload: Workload>>(self) {
        self.run_rival::<N>(harness::has_failing_run::<N>);
    }

    pub fn run_moonpool<N: Node<Workload: Workload>>(self) {
        self.run_rival::<N>(moonpool::has_failing_run::<N>);
    }

    fn read_scenario<N: Node<Workload: Workload>>(self) -> Scenario {
        read(of::<N>(), "the scenario", self.scenario_text).expect("the scenarios of the benchmark are valid")
    }

    fn test<N: Node<Workload: Workload>>(self, add_clients: fn(&mut Sim<N>)) {
        let scenario = self.read_scenario::<N>();
        let describe = move |sim: &mut Sim<N>| {
            let config =
                serde_json::from_str(&scenario.protocol.config.0).expect("the settings were checked");
            let nodes = sim.nodes(scenario.nodes as usize, config);
            if let Some(count) = scenario.tolerates() {
                nodes.tolerates(count);
            }
            add_clients(sim);
        };
        Test::<N>::new("bug", describe)
            .seed(self.seed.into())
            .assert_pass_within(Budget::Seconds(self.seconds));
    }

    /// `has_failing_run` gets a scenario without faults, and the numbers of the runs to make with its
    /// requests.
    fn run_rival<N: Node<Workload: Workload>>(self, has_failing_run: fn(&Scenario, Range<u64>) -> bool) {
        let _quiet = QuietPanics::begin();
        let scenario = Scenario { nemesis: None, ..self.read_scenario::<N>() };
        let deadline = Instant::now() + Duration::from_secs(self.seconds.into());
        for seed in (u64::from(self.seed) << 16..).take_while(|_| Instant::now() < deadline) {
            let runs = seed * RUNS_PER_LOAD..(seed + 1) * RUNS_PER_LOAD;
            if has_failing_run(&Scenario { seed, ..scenario.clone() }, runs) {
                return eprintln!("a test {ANNOUNCEMENT}");
            }
        }
    }
}

async fn read_register<N: Node<Workload = LinKv>>(client: &mut Client<N>, step: &Step) -> Result {
    let call = async || match client.try_call(Request::Read { key: Value::from(0) }).await {
        Ok(Response::ReadOk { value }) => Ok(Some(value.read()?)),
        Ok(response) => panic!("a read has returned {response:?}"),
        Err(Rejection { code: ErrorCode::KeyDoesNotExist, .. }) => Ok(None),
        Err(rejection) => Err(rejection).or_unknown(),
    };
    step.register(0).read(call).await.map(drop)
}

async fn write_register<N: Node<Workload = LinKv>>(client: &mut Client<N>, step: &Step) -> Result {
    let to_request =
        |value: u64| Request::Write { key: Value::from(0), value: Value::from(value.cast_signed()) };
    step.register(0).write(async |value| client.call(to_request(value)).await.map(drop)).await.map(drop)
}
