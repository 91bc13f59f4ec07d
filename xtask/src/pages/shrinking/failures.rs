//! The 30 failures: faulty nodes of the tests, built-in protocols without their repairs, bugs in Raft, and
//! programs in Python.

use bugs::raft::{Bug, Raft};
use rumormill::protocol::all;
use rumormill::run::{Protocol, of, read};
use rumormill::scenario::Scenario;
use rumormill::workload::txn::append::Lists;
use rumormill::workload::txn::register::Registers;
use rumormill::workload::{Verdict, Workload};
use rumormill_programs::process::{Guard, Logs, Program, ProgramPool, Wire};
use serde_json::{Value, json};

use crate::liars::{
    Liar, broadcast, counter, counter_retries, counter_service, echo_ids, g_set, kafka, lin_kv, membership,
    txn,
};

/// Number of seeds among which a failing one is looked for.
const MAX_SEEDS: u64 = 200;

/// A node with a bug, and a scenario that shows it with some seeds.
pub(super) struct Failure {
    pub(super) name: String,
    pub(super) protocol: &'static dyn Protocol,
    text: String,
}

impl Failure {
    /// Returns the scenario with the first seed that fails, counting from its own.
    pub(super) fn scenario(&self) -> Scenario {
        let base = read(self.protocol, &self.name, &self.text).unwrap_or_else(|error| panic!("{error}"));
        (base.seed..base.seed + MAX_SEEDS)
            .map(|seed| Scenario { seed, ..base.clone() })
            .find(|scenario| self.protocol.run_without_digest(scenario).verdict == Verdict::Fail)
            .unwrap_or_else(|| panic!("{}: no seed fails", self.name))
    }
}

/// Returns the failures of nodes in Rust.
pub(super) fn in_rust() -> Vec<Failure> {
    vec![
        liar::<broadcast::FaultyBroadcast>(1, "forgets values"),
        liar::<broadcast::FaultyBroadcast>(2, "reads a value twice"),
        liar::<broadcast::FaultyBroadcast>(5, "writes nothing to its disk"),
        liar::<broadcast::FaultyBroadcast>(6, "panics"),
        liar::<g_set::FaultySet>(1, "acknowledges before it is on disk"),
        liar::<counter::FaultyCounter>(1, "reuses its slot after a wipe"),
        liar::<counter::FaultyCounter>(2, "counts duplicates"),
        liar::<counter_retries::FaultyRetries>(1, "counts retries"),
        liar::<counter_service::FaultyServiceClient>(2, "overwrites the adds of others"),
        liar::<echo_ids::FaultyEcho>(1, "echoes a wrong value"),
        liar::<echo_ids::FaultyIds>(4, "uses no nonce"),
        liar::<lin_kv::FaultyKv>(1, "reads from a stale copy"),
        liar::<lin_kv::FaultyKv>(2, "loses concurrent updates"),
        liar::<kafka::FaultyLog>(1, "gives an offset twice"),
        liar::<kafka::FaultyLog>(3, "skips a message"),
        liar::<membership::FaultyDetector>(2, "never removes a node"),
        liar::<txn::FaultyStore<Lists>>(2, "reads old values"),
        liar::<txn::FaultyStore<Lists>>(3, "loses updates"),
        liar::<txn::FaultyStore<Registers>>(1, "shows half a transaction"),
        built_in(
            "`lossy-without-repair`",
            "gossip",
            include_str!("../../../../scenarios/lossy-without-repair.json"),
        ),
        built_in("`two-losses`", "gossip", include_str!("../../../../scenarios/two-losses.json")),
        built_in(
            "`flood` without retries",
            "flood",
            &json!({
                "name": "flood", "nodes": 9, "protocol": { "flood": { "retry": null } },
                "network": { "latency": { "exponential": { "mean": "30ms" } } },
                "workload": { "broadcast": { "rate": 10, "time_limit": "20s" } },
                "nemesis": { "kinds": ["partition", "crash", "pause"], "interval": "3s" }
            })
            .to_string(),
        ),
        built_in(
            "`swim` without reconnecting",
            "swim",
            &json!({
                "name": "swim", "nodes": 5, "protocol": { "swim": { "suspicion": 1, "reconnect": null } },
                "workload": { "membership": { "time_limit": "40s" } }, "settle": "30s",
                "nemesis": { "kinds": ["partition"] }
            })
            .to_string(),
        ),
        raft(Bug::ReadsLocally, "a leader reads without a majority"),
        raft(Bug::VotesByLength, "a voter compares only lengths"),
        raft(Bug::FollowsOldLeader, "a follower obeys an old leader"),
        raft(Bug::KeepsCalls, "a leader answers for overwritten entries"),
    ]
}

/// Returns the failures of programs in Python.
pub(super) fn in_python() -> Vec<Failure> {
    let partitions = json!({
        "workload": { "broadcast": { "rate": 5, "time_limit": "60s", "workers": "rotating" } },
        "nodes": 5, "nemesis": { "kinds": ["partition"] }
    });

    let kills = json!({
        "workload": { "broadcast": { "rate": 5, "time_limit": "10s", "workers": "rotating" } },
        "nodes": 3, "nemesis": { "kinds": ["kill"], "interval": "3s" }
    });

    let transactions = json!({
        "workload": { "txn-rw-register": { "rate": 1000, "time_limit": "300ms", "workers": "rotating" } },
        "nodes": 2, "concurrency": 8
    });

    vec![
        program("examples/forwards_once.py", &[], "gossip", partitions),
        program("examples/forwards_again.py", &[], "gossip", kills),
        program("tests/fixtures/registers.py", &["halves"], "txn-rw-register", transactions),
    ]
}

/// Returns the mistake with this number, in the storm of its test, but with requests for 10 s.
fn liar<N: Liar>(lie: u8, mistake: &str) -> Failure {
    let workload = N::Workload::NAME;
    let load = N::LOAD;
    let storm = N::STORM.replace("2999ms", "9999ms");
    let text = format!(
        r#"{{ "name": "liar", "protocol": {{ "liar": {{ "lie": {lie} }} }},
              "workload": {{ "{workload}": {{ "time_limit": "10s", {load} }} }}, {storm} }}"#
    );
    Failure { name: format!("{workload}: {mistake}"), protocol: of::<N>(), text }
}

fn built_in(name: &str, protocol: &str, text: &str) -> Failure {
    let protocol = all().find(protocol).expect("the protocol is built in").protocol;
    Failure { name: name.to_owned(), protocol, text: text.to_owned() }
}

fn raft(bug: Bug, mistake: &str) -> Failure {
    let scenario = json!({
        "name": "raft", "nodes": 3, "protocol": { "raft": { "bug": bug } },
        "network": { "latency": { "exponential": { "mean": "10ms" } } },
        "disk": { "sync": { "exponential": { "mean": "5ms" } } },
        "workload": { "lin-kv": { "rate": 30, "time_limit": "10s" } },
        "concurrency": 6, "timeout": "1s", "settle": "1s",
        "nemesis": { "kinds": ["partition", "crash", "pause", "flaky", "slow"], "interval": "1s" }
    });
    Failure { name: format!("Raft: {mistake}"), protocol: of::<Raft>(), text: scenario.to_string() }
}

/// Returns a program in place of the built-in `protocol`.
/// `scenario` lacks the keys that `test --bin` fills in.
fn program(file: &str, arguments: &[&str], protocol: &str, mut scenario: Value) -> Failure {
    let path = crate::root().join(file);
    let name = format!("`{}`", path.file_name().unwrap_or_default().display());
    let args = arguments.iter().map(|argument| (*argument).to_owned()).collect();
    let program = Program { path, args, logs: Logs::Nowhere, guard: Guard::Nobody, wire: Wire::default() };
    let pool =
        ProgramPool::spawn_and_probe(program, String::new()).unwrap_or_else(|error| panic!("{file} {error}"));
    let protocols = all().with_program(Box::leak(Box::new(pool)));
    scenario["name"] = "program".into();
    scenario["protocol"] = json!({ protocol: {} });
    scenario["profile"] = "maelstrom".into();

    let protocol = protocols.find(protocol).expect("the protocol is built in").protocol;
    Failure { name, protocol, text: scenario.to_string() }
}
