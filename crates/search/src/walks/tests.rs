//! Tests of walks, with a node that logs its inputs.

use std::cell::RefCell;
use std::collections::BTreeSet;

use rumormill_engine::node::{Call, Context, Durability, Invariants, Node};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::workload::echo::{Echo, Request, Response};
use serde_json::{Value, json};
use test_size::choose_size;

use super::*;
use crate::{of, read};

mod habits;
mod leaders;
mod races;
mod verdicts;

thread_local! {
    /// The inputs of all nodes: the time, the node, and a random number that differs for any other input.
    static INPUTS: RefCell<Vec<(Time, NodeId, u64)>> = const { RefCell::new(Vec::new()) };
}

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Ping { has_restarted: bool },
    Pong,
}

/// Pings a peer now and then. With the setting `true`, it must not hear of restarts of two peers in a row,
/// just after its own.
struct Pinger {
    start_count: u32,
    is_fragile: bool,
    restarted_peers: BTreeSet<NodeId>,
    tick_count: u32,
}

fn log_input(ctx: &mut Context<'_, Pinger>) {
    let input = (ctx.now(), ctx.me(), ctx.rng().next_word());
    INPUTS.with_borrow_mut(|inputs| inputs.push(input));
}

impl Node for Pinger {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Echo;
    type Config = Option<bool>;
    type Message = Message;
    type Timer = ();
    type Durable = u32;

    fn start(is_fragile: &Option<bool>, earlier_starts: u32, ctx: &mut Context<'_, Self>) -> Self {
        log_input(ctx);
        ctx.sync(&(earlier_starts + 1));
        ctx.set_timer((), Span::from_millis(50));
        let is_fragile = *is_fragile == Some(true);
        Pinger {
            start_count: earlier_starts + 1,
            is_fragile,
            restarted_peers: BTreeSet::new(),
            tick_count: 0,
        }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        log_input(ctx);
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        log_input(ctx);
        let Message::Ping { has_restarted } = message else { return };
        if has_restarted && self.start_count > 1 && self.tick_count < 2 {
            self.restarted_peers.insert(from);
        }
        if !ctx.rare_path("no pong") {
            ctx.send(from, Message::Pong);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        log_input(ctx);
        let has_restarted = self.start_count > 1 && self.tick_count == 0;
        self.tick_count += 1;
        for peer in ctx.peers() {
            ctx.send(peer, Message::Ping { has_restarted });
        }
        ctx.set_timer((), Span::from_millis(50));
    }

    fn durable(&self) -> &u32 {
        &self.start_count
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("at most one peer has just restarted", |view| {
            view.nodes().all(|(_, node)| !node.is_fragile || node.restarted_peers.len() < 2)
        })
    }
}

fn to_walks(seed: u64, changes: &Value) -> Walks {
    to_batch(seed, changes, OpenSettings::default(), SMALL_BATCH_COUNT)
}

fn to_batch(seed: u64, changes: &Value, open: OpenSettings, batch_number: u64) -> Walks {
    let mut file = json!({
        "name": "x", "seed": seed, "nodes": 3, "protocol": { "pinger": false }, "settle": "200ms",
        "network": { "latency": "10ms" }, "disk": { "sync": "5ms" },
        "workload": { "echo": { "rate": 10.0, "time_limit": "4s" } },
        "nemesis": { "kinds": ["partition", "crash", "kill", "pause", "flaky", "slow", "slow-sync"], "interval": "500ms" }
    });
    file.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    Walks::new(&read(of::<Pinger>(), "x", &file.to_string()).unwrap(), open, batch_number).unwrap()
}

fn screen_first_walk(protocol: &dyn Protocol, walks: &Walks) -> (Walk, Screening) {
    let mut rarity = Rarity::default();
    let mut walker = Walker::new(
        walks,
        Key::new(walks.scenario.seed, "walk"),
        Guide::Rarity { rarity: &mut rarity, max_turns: usize::MAX },
    );
    let screening = protocol.trials(&walks.scenario).screen_walk(&mut walker).unwrap();
    (walker.finish().0, screening)
}

/// Returns the scenario of a single walk, as read from its file, and the inputs that the walk had.
fn walk_once(walks: &Walks) -> (Scenario, Vec<(Time, NodeId, u64)>) {
    INPUTS.take();
    let (walk, _) = screen_first_walk(of::<Pinger>(), walks);
    let text = walk.to_scenario(of::<Pinger>(), &walks.scenario).to_concise_json();
    (read(of::<Pinger>(), "the walk", &text).unwrap(), INPUTS.take())
}

#[test]
fn the_scenario_of_a_walk_of_any_size_has_the_same_inputs() {
    let open = OpenSettings { rate: true, time_limit: true, interval: true, delay: true, size: true };
    let mut late_kinds = BTreeSet::new();
    for changes in [
        json!({}),
        json!({ "network": {}, "disk": {} }),
        json!({ "warmup": "300ms", "absent": ["n1"], "nodes": 4 }),
        json!({ "faults": [{ "at": "1s", "for": "1s", "fault": { "crash": ["n0"] } }] }),
    ] {
        for seed in 0..choose_size(4, 16, 16) {
            let (scenario, mut walked) = walk_once(&to_batch(seed, &changes, open, seed));
            late_kinds.extend(scenario.deviations.iter().map(Deviation::kind));
            of::<Pinger>().run(&scenario, None, None);

            // Afterwards the screening sends reads of its own.
            let ends = scenario.faults.iter().map(|fault| fault.at + fault.lasts.unwrap());
            let end = ends.skip(changes.get("faults").iter().count()).max().unwrap_or(Time::ZERO);
            walked.retain(|(at, ..)| *at <= end);
            assert_eq!(walked, INPUTS.take()[..walked.len()], "seed {seed} of {changes}");
        }
    }
    assert!(late_kinds.is_superset(&BTreeSet::from(["delay", "duplicate"])), "{late_kinds:?}");
}

#[test]
fn walks_keep_to_the_kinds_the_delay_the_length_and_the_rate() {
    let nemesis = json!({ "kinds": ["pause", "wipe"], "interval": "500ms", "delay": "1s" });
    let mut names = BTreeSet::new();
    for seed in 0..30 {
        let walks = to_walks(seed, &json!({ "nemesis": nemesis, "warmup": "1s" }));
        let (scenario, _) = walk_once(&walks);
        let mut wiped = BTreeSet::new();
        for fault in &scenario.faults {
            let (begin, end) = fault.period(Time::MAX);
            assert!(begin.as_nanos() > 2_000_000_000 && end.as_nanos() < 4_001_000_000, "{fault:?}");
            names.insert(fault.fault.name());
            if let FaultKind::Wipe(nodes) = &fault.fault {
                wiped.extend(nodes.iter());
            }
        }

        assert!(wiped.len() <= 1, "{wiped:?}");

        let usual = of::<Pinger>().drawn(&walks.scenario).operations;
        let sent = scenario.operations.unwrap();
        assert!(
            sent.len() <= usual.len() && sent.iter().zip(&usual).all(|(sent, usual)| sent.at >= usual.at)
        );
    }

    assert_eq!(names.into_iter().collect::<Vec<_>>(), ["pause", "wipe"]);
}

#[test]
fn a_batch_of_a_correct_node_is_the_same_each_time_and_passes() {
    let [first, second] = [(); 2].map(|()| to_walks(1, &json!({})).search(of::<Pinger>()).unwrap());
    assert_eq!(first.scenario.to_concise_json(), second.scenario.to_concise_json());
    assert!(
        first.failing.is_none()
            && first.walk_count > 10
            && first.scenario.faults.len() + first.scenario.deviations.len() > 0
    );
    assert_eq!(of::<Pinger>().run(&first.scenario, None, None).verdict, Verdict::Pass);
}

#[test]
fn a_bug_that_needs_three_restarts_is_found_and_its_walk_is_shortened() {
    let search = |seed| to_walks(seed, &json!({ "protocol": { "pinger": true } })).search(of::<Pinger>());
    let is_long = |chosen: &ChosenWalk| chosen.failing.is_some() && chosen.scenario.faults.len() > 10;
    let chosen = (0..10).filter_map(search).find(is_long).unwrap();
    let failure = of::<Pinger>().run(&chosen.scenario, None, None).fingerprint(&chosen.scenario);

    let shorter = chosen.failing.unwrap().shorten(of::<Pinger>(), 0, &|| true).unwrap();
    assert!(shorter.faults.len() <= 6, "{:?}", shorter.faults);
    assert!(failure.is_some() && of::<Pinger>().run(&shorter, None, None).fingerprint(&shorter) == failure);
}
