//! The rule for progress: healthy and connected nodes must serve, whatever the loss, and without as many
//! nodes as the scenario `tolerates`.

use std::collections::{BTreeSet, VecDeque};

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestError, TestRunner};
use rumormill::cluster::ms;
use rumormill::node::{Call, Context, Invariants, Node};
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{Summary, of, read};
use rumormill::strategy::storms;
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill::{NodeId, Value};
use rumormill_protocols::counter::PnCounter;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::{CommandOutput, Workspace, assert_says, example, fixed_command, run_text};

/// The settings are no object, which must not keep a scenario from having `tolerates`.
#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Needs {
    Majority,
    All,
    /// A majority, but it asks only once.
    Luck,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Ping { round: u64 },
    Pong { round: u64 },
}

/// Answers one request after the other, each when enough nodes have confirmed it.
struct Confirmer {
    needs: Needs,
    waiting: VecDeque<(Value, Call)>,
    round: u64,
    confirmed: BTreeSet<NodeId>,
}

impl Confirmer {
    fn ask_peers(&self, ctx: &mut Context<'_, Self>) {
        if self.waiting.is_empty() {
            return;
        }
        for peer in ctx.peers() {
            ctx.send(peer, Message::Ping { round: self.round });
        }
        if self.needs != Needs::Luck {
            ctx.set_timer((), ms(100));
        }
    }
}

impl Node for Confirmer {
    type Workload = Echo;
    type Config = Needs;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(&needs: &Needs, (): (), _: &mut Context<'_, Self>) -> Self {
        Confirmer { needs, waiting: VecDeque::new(), round: 0, confirmed: BTreeSet::new() }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.waiting.push_back((echo, call));
        if self.waiting.len() == 1 {
            self.ask_peers(ctx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Ping { round } => return ctx.send(from, Message::Pong { round }),
            Message::Pong { round } if round == self.round => self.confirmed.insert(from),
            Message::Pong { .. } => return,
        };

        let node_count = ctx.nodes().iter().count();
        let needed_count = if self.needs == Needs::All { node_count - 1 } else { node_count / 2 };
        if self.confirmed.len() >= needed_count
            && let Some((echo, call)) = self.waiting.pop_front()
        {
            ctx.reply(call, Response::EchoOk { echo });
            self.round += 1;
            self.confirmed.clear();
            self.ask_peers(ctx);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.ask_peers(ctx);
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().eventually("all nodes answer, or none", |view| {
            let idle_count = view.nodes().filter(|(_, node)| node.waiting.is_empty()).count();
            let has_majority_rule = view.nodes().all(|(_, node)| node.needs == Needs::Majority);
            !has_majority_rule || idle_count == 0 || idle_count == view.nodes().count()
        })
    }
}

fn to_text(needs: Needs, keys: &Json) -> String {
    let mut file = json!({
        "name": "x", "nodes": 3, "protocol": { "confirmer": needs }, "network": { "latency": "5ms" },
        "workload": { "echo": { "rate": 10.0, "time_limit": "3s" } }
    });
    file.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    file.to_string()
}

fn run(needs: Needs, keys: &Json) -> Summary {
    run_text::<Confirmer>(&to_text(needs, keys))
}

fn forever(fault: &Json) -> Json {
    json!([{ "at": "1s", "for": "ever", "fault": fault }])
}

fn list_ways_to_lose_n2() -> [Json; 4] {
    [
        json!({ "crash": ["n2"] }),
        json!({ "pause": ["n2"] }),
        json!({ "partition": [["n2"], ["rest"]] }),
        json!({ "cut": { "from": ["n2"], "to": ["rest"] } }),
    ]
}

fn has_warning(summary: &Summary, words: &str) -> bool {
    summary.warnings.iter().any(|warning| warning.contains(words))
}

#[test]
fn the_others_must_serve_without_as_many_nodes_as_the_scenario_tolerates() {
    for fault in list_ways_to_lose_n2() {
        let keys = json!({ "tolerates": 1, "faults": forever(&fault) });
        let right = run(Needs::Majority, &keys);
        assert_eq!(right.verdict, Verdict::Pass, "{fault}: {:?}", right.problems);

        let stopped = run(Needs::All, &keys);
        assert_eq!(stopped.verdict, Verdict::Fail, "{fault}");
        assert!(stopped.problems[0].text.contains("n2 is gone forever, which `tolerates` allows"));
    }
}

#[test]
fn a_cluster_that_stops_beyond_its_claim_passes_with_a_warning_that_names_the_key() {
    let unclaimed = run(Needs::All, &json!({ "faults": forever(&json!({ "crash": ["n2"] })) }));
    assert_eq!(unclaimed.verdict, Verdict::Pass);
    assert!(has_warning(&unclaimed, r#"write "tolerates": 1"#), "{:?}", unclaimed.warnings);

    let keys = json!({ "tolerates": 1, "faults": forever(&json!({ "crash": ["n1", "n2"] })) });
    let beyond = run(Needs::Majority, &keys);
    assert_eq!(beyond.verdict, Verdict::Pass);
    assert!(has_warning(&beyond, "more than `tolerates` allows"), "{:?}", beyond.warnings);
}

#[test]
fn loss_excuses_no_outage_and_causes_none() {
    let hung = run(Needs::Luck, &json!({ "network": { "latency": "5ms", "loss": 0.3 } }));
    assert_eq!((hung.verdict, hung.problems[0].title()), (Verdict::Fail, "no final answer"));

    // From the first second on, hardly any message arrives until the check of recovery.
    let patient = run(Needs::All, &json!({ "faults": forever(&json!({ "link": { "loss": 0.999 } })) }));
    assert_eq!(patient.verdict, Verdict::Pass, "{:?}", patient.problems);
    assert!(!has_warning(&patient, "no node served"), "{:?}", patient.warnings);
}

#[test]
fn with_the_key_a_judge_asks_nothing_of_nodes_that_are_cut_off() {
    let to_text = |protocol: &str, workload: &str, tolerates: Option<u32>| {
        let faults = forever(&json!({ "partition": [["n3", "n4"], ["rest"]] }));
        let file = json!({
            "name": "x", "nodes": 5, "protocol": { protocol: {} }, "tolerates": tolerates, "faults": faults,
            "workload": { workload: { "rate": 20.0, "time_limit": "3s" } }
        });
        file.to_string()
    };

    for (tolerates, verdict) in [(None, Verdict::Fail), (Some(2), Verdict::Pass)] {
        assert_eq!(run_text::<Gossip>(&to_text("gossip", "broadcast", tolerates)).verdict, verdict);
        assert_eq!(run_text::<PnCounter>(&to_text("pn-counter", "pn-counter", tolerates)).verdict, verdict);
    }
}

#[test]
fn the_key_is_checked_and_written_back_at_the_root() {
    let too_many = read(of::<Confirmer>(), "x", &to_text(Needs::All, &json!({ "tolerates": 3 })));
    assert!(too_many.unwrap_err().to_string().contains("no node would be left"));

    let misspelt = read(of::<Confirmer>(), "x", &to_text(Needs::All, &json!({ "tolerate": 1 })));
    assert!(misspelt.unwrap_err().to_string().contains("`tolerates`"));

    let scenario = read(of::<Confirmer>(), "x", &to_text(Needs::All, &json!({ "tolerates": 1 }))).unwrap();
    let written: Json = serde_json::from_str(&scenario.to_concise_json()).unwrap();
    assert_eq!((&written["tolerates"], &written["protocol"]), (&json!(1), &json!({ "confirmer": "All" })));

    let serialized = serde_json::to_string(&scenario).unwrap();
    assert_eq!(read(of::<Confirmer>(), "x", &serialized).unwrap().tolerates(), Some(1));

    // Up to engine 13, serde has written the key among the settings.
    let nested = json!({ "protocol": { "confirmer": [{ "@tolerates": 1 }, "All"] } });
    let stored = read(of::<Confirmer>(), "x", &to_text(Needs::All, &nested)).unwrap();
    assert_eq!(stored.to_concise_json(), scenario.to_concise_json());
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_property_test_takes_nodes_away_and_shrinks_to_a_cluster_that_can_spare_them() {
    let test = |needs: Needs, keys: Json| {
        let rng_seed = RngSeed::Fixed(1);
        let config = ProptestConfig { cases: 20, rng_seed, failure_persistence: None, ..Default::default() };
        let result = TestRunner::new(config).run(&storms::<Confirmer>(&to_text(needs, &keys)), |storm| {
            prop_assert_eq!(storm.run().verdict, Verdict::Pass);
            Ok(())
        });
        result.err()
    };

    assert!(test(Needs::All, json!({ "nodes": 5 })).is_none());
    assert!(test(Needs::Majority, json!({ "nodes": 5, "tolerates": 2 })).is_none());

    let result = test(Needs::All, json!({ "nodes": 5, "tolerates": 2 }));
    let Some(TestError::Fail(_, storm)) = result else { panic!("it needs all nodes") };
    let smallest = storm.scenario();
    assert_eq!((smallest.faults.len(), smallest.members().present_count()), (1, 4), "{storm:?}");
}

/// Hunts a log that only n0 can lead.
fn hunt_fixed_leader(workspace: &Workspace, options: &str) -> CommandOutput {
    let line = format!("hunt -p fixed-leader --nemesis pause --node-count 3 --seeds 3..6 --jobs 1 {options}");
    let mut command = fixed_command(example("odd_nodes"));
    command.current_dir(workspace.path(".")).args(line.split_whitespace());
    CommandOutput::new(command.output().unwrap())
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_hunt_says_that_a_cluster_needs_its_leader_and_fails_it_only_with_the_key() {
    let workspace = Workspace::new();
    let unclaimed = hunt_fixed_leader(&workspace, "");
    assert_says(&unclaimed, 0, &["without one of its nodes: with n0 gone forever", "--set tolerates=1"]);

    let declined = hunt_fixed_leader(&workspace, "--set tolerates=0");
    assert_says(&declined, 0, &["PASS"]);
    assert!(!declined.contains("gone forever"));

    let claimed = hunt_fixed_leader(&workspace, "--set tolerates=1 --budget 20runs");
    assert_says(&claimed, 1, &["no write accepted", "n0 is gone forever"]);
}
