//! Tests of ordered runs, with a node that logs its inputs.

use std::cell::RefCell;
use std::collections::BTreeSet;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::{Call, Context, Durability, Invariants, Node};
use rumormill_engine::sim::order::Restart;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::echo::{Echo, Request, Response};
use serde_json::{Value, json};
use test_size::choose_size;

use super::variations::screen_variations;
use super::*;
use crate::shrink::search::shrink_in_test;
use crate::walks::IdleCost;
use crate::walks::size::find_replaceable_events;
use crate::{of, read};

/// The time, the node, its state, and a random number that differs for any other input.
type LoggedInput = (Time, NodeId, (u32, u32), u64);

thread_local! {
    static INPUTS: RefCell<Vec<LoggedInput>> = const { RefCell::new(Vec::new()) };
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
enum Habit {
    #[default]
    Right,
    /// It gives out a ticket before it has synced it.
    Hasty,
    /// The same, and it sends further messages.
    HastyAndChatty,
}

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Ticket { number: u32 },
    Thanks,
    Reminder,
    Chat,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Tick,
    Synced,
    Patience,
}

/// Gives its peers a rising ticket for each request, and uses each kind of effect.
struct Issuer {
    ticket: u32,
    thanks_count: u32,
    /// The highest ticket of each peer.
    seen: [u32; 3],
}

impl Issuer {
    fn log_input(&self, ctx: &mut Context<'_, Issuer>) {
        let input = (ctx.now(), ctx.me(), (self.ticket, self.thanks_count), ctx.rng().next_word());
        INPUTS.with_borrow_mut(|inputs| inputs.push(input));
    }
}

impl Node for Issuer {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Echo;
    type Config = Habit;
    type Message = Message;
    type Timer = Timer;
    type Durable = u32;

    fn start(_: &Habit, ticket: u32, ctx: &mut Context<'_, Self>) -> Self {
        let node = Issuer { ticket, thanks_count: 0, seen: [0; 3] };
        node.log_input(ctx);
        ctx.set_timer(Timer::Tick, Span::from_millis(50));
        node
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.log_input(ctx);
        self.ticket += 1;
        if *ctx.config() == Habit::Right {
            ctx.sync(&self.ticket);
        }

        for peer in ctx.peers() {
            if *ctx.config() == Habit::HastyAndChatty {
                ctx.send(peer, Message::Chat);
            }
            ctx.send(peer, Message::Ticket { number: self.ticket });
        }
        ctx.sync(&self.ticket);
        ctx.reply(call, Response::EchoOk { echo });
        ctx.set_timer(Timer::Patience, Span::from_millis(5));
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        self.log_input(ctx);
        match message {
            Message::Ticket { number } => {
                self.seen[from.index()] = self.seen[from.index()].max(number);
                if !ctx.rare_path("no thanks") {
                    ctx.send(from, Message::Thanks);
                }
            }
            Message::Thanks => {
                self.thanks_count += 1;
                ctx.cancel_timer(Timer::Patience);
            }
            Message::Reminder => ctx.start_sync(&self.ticket, Timer::Synced),
            Message::Chat => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        self.log_input(ctx);
        match timer {
            Timer::Tick => ctx.set_timer(Timer::Tick, Span::from_millis(50)),
            Timer::Patience => ctx.send(ctx.me(), Message::Reminder),
            Timer::Synced => {}
        }
    }

    fn durable(&self) -> &u32 {
        &self.ticket
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("no issuer is behind its peers", |view| {
            view.nodes()
                .all(|(id, issuer)| view.nodes().all(|(_, peer)| peer.seen[id.index()] <= issuer.ticket))
        })
    }
}

/// The requests that have a response, and its time.
#[derive(Default)]
struct Answers(BTreeSet<(usize, Time)>);

impl Observer for Answers {
    fn see(&mut self, at: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Response(operation, ..) = event {
            self.0.insert((*operation, at));
        }
    }
}

const OPEN: OpenSettings =
    OpenSettings { rate: true, time_limit: true, interval: true, delay: true, size: true };

fn to_scenario(changes: &Value) -> Scenario {
    let mut file = json!({
        "name": "x", "seed": 1, "nodes": 3, "protocol": { "issuer": "right" }, "settle": "200ms",
        "network": { "latency": "10ms" }, "disk": { "sync": "5ms" },
        "workload": { "echo": { "rate": 10.0, "time_limit": "4s" } },
        "nemesis": { "kinds": ["partition", "crash", "kill", "pause", "flaky", "skew", "slow-sync"] }
    });
    file.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    read(of::<Issuer>(), "x", &file.to_string()).unwrap()
}

fn prepare(changes: &Value) -> Option<OrderedSearch> {
    OrderedSearch::new(of::<Issuer>(), &to_scenario(changes), OPEN)
}

/// Returns the scenario of one run, as read from its file, and the inputs and answers of the lean host.
fn walk_once(search: &OrderedSearch, seed: u64) -> (Scenario, Vec<LoggedInput>, Answers) {
    let scenario = with_random_rare_paths(Scenario { seed, ..search.scenario.clone() });
    let mut runs = LeanRuns::new(of::<Issuer>(), &scenario);
    let mut walk = Walk::new(search.faults, search.delay, search.max_length, Key::new(seed, "steps"));
    let mut answers = Answers::default();

    INPUTS.take();
    let run = runs.run(Ending::Abrupt, &mut |player| {
        walk.take_steps(player);
        answers.0.extend(player.host.list_answers());
    });
    let inputs = INPUTS.take();

    let text = runs.to_scenario(&run.unwrap().record).to_concise_json();
    (read(of::<Issuer>(), "the order", &text).unwrap(), inputs, answers)
}

fn name_action(action: &Action) -> String {
    let text = format!("{action:?}");
    let interrupts = matches!(action, Action::Crash(Restart { after_syncs: Some(_), .. }));
    text.split('(').next().unwrap().to_owned() + if interrupts { " in a sync" } else { "" }
}

fn list_actions(changes: &Value) -> BTreeSet<String> {
    let search = prepare(changes).unwrap();
    let steps = (0..12).flat_map(|seed| walk_once(&search, seed).0.order);
    steps.map(|step| name_action(&step.action)).collect()
}

fn shrink_hasty_issuer() -> Scenario {
    let search = prepare(&json!({ "protocol": { "issuer": "hasty" }, "disk": { "sync": "1ms" } })).unwrap();
    let failing = search.search(of::<Issuer>(), 1, 20).unwrap();
    assert_eq!(failing.summary.unwrap().verdict, Verdict::Fail);
    shrink_in_test(of::<Issuer>(), failing.scenario, 10_000).unwrap().scenario
}

#[test]
fn both_hosts_give_the_same_inputs_and_history_for_the_same_order() {
    let mut actions = BTreeSet::new();
    for changes in [json!({}), json!({ "warmup": "300ms", "absent": ["n1"], "network": {}, "disk": {} })] {
        let search = prepare(&changes).unwrap();
        for seed in 0..choose_size(8, 100, 1_000) {
            let (scenario, inputs, answers) = walk_once(&search, seed);
            actions.extend(scenario.order.iter().map(|step| name_action(&step.action)));

            let mut simulated = Answers::default();
            INPUTS.take();
            let summary = of::<Issuer>().run(&scenario, None, Some(&mut simulated));
            assert_ne!(summary.verdict, Verdict::Fail, "seed {seed} of {changes}");
            assert_eq!(inputs, INPUTS.take()[..inputs.len()], "seed {seed} of {changes}");

            // Afterwards the simulator sends requests of its own.
            simulated.0.retain(|(operation, _)| *operation < scenario.operations.as_ref().unwrap().len());
            assert_eq!(answers.0, simulated.0, "seed {seed} of {changes}");
        }
    }
    assert_eq!(actions.len(), 12, "some actions were not compared: {actions:?}");
}

#[test]
fn the_kinds_of_the_nemesis_decide_which_actions_exist() {
    let ordinary = ["Deliver", "Request", "Run", "Sync", "Timer"];
    for (kinds, faults) in [
        (vec!["slow"], vec![]),
        (vec!["partition"], vec!["Lose"]),
        (vec!["slow", "flaky", "pause"], vec!["Copy", "Lose", "Pause"]),
        (vec!["slow", "kill", "skew"], vec!["Kill", "Skew"]),
    ] {
        let mut actions = list_actions(&json!({ "nemesis": { "kinds": kinds } }));
        actions.retain(|action| !ordinary.contains(&action.as_str()));
        assert_eq!(Vec::from_iter(actions), faults, "{kinds:?}");
    }
}

#[test]
fn a_scenario_that_limits_late_messages_or_lists_faults_has_no_ordered_runs() {
    for changes in [
        json!({ "nemesis": { "kinds": ["crash", "pause"] } }),
        json!({ "nemesis": { "kinds": ["swarm", "partition"], "max_faults": 1 } }),
        json!({ "network": { "order": "fifo" } }),
        json!({ "faults": [{ "at": "1s", "for": "1s", "fault": { "crash": ["n0"] } }] }),
    ] {
        assert!(prepare(&changes).is_none(), "{changes}");
    }
}

#[test]
fn a_message_before_its_sync_shrinks_to_a_request_a_crash_and_a_delivery() {
    let shrunk = shrink_hasty_issuer();
    let actions: Vec<_> = shrunk.order.iter().map(|step| name_action(&step.action)).collect();
    assert_eq!(actions, ["Request", "Crash in a sync", "Deliver"]);
    assert_eq!(shrunk.members().present_count(), 2);
}

#[test]
fn a_shrunk_order_survives_further_messages_and_passes_with_all_variations_after_the_fix() {
    let text = shrink_hasty_issuer().to_concise_json();
    let with_habit = |habit| read(of::<Issuer>(), "the order", &text.replace("hasty", habit)).unwrap();
    assert_eq!(of::<Issuer>().run(&with_habit("hasty_and_chatty"), None, None).verdict, Verdict::Fail);

    let mut suspects = Vec::new();
    screen_variations(of::<Issuer>(), &with_habit("right"), &mut |suspect| {
        suspects.push(suspect.is_some());
        true
    });
    assert_eq!(suspects, [false; variations::MAX_VARIATIONS as usize]);
}

#[test]
fn a_late_timer_fires_in_the_step_that_ends_the_pause_of_its_node() {
    let request =
        json!({ "at": "51ms", "client": 0, "node": "n0", "request": { "type": "echo", "echo": 1 } });
    let order = json!([
        { "id": 1, "do": { "pause": "n0" } },
        { "id": 2, "do": { "timer": { "node": "n1" } } },
        { "id": 3, "do": { "request": 0 } },
        { "id": 4, "do": { "pause": "n0" } }
    ]);
    let scenario = to_scenario(&json!({ "nemesis": null, "operations": [request], "order": order }));

    INPUTS.take();
    LeanRuns::new(of::<Issuer>(), &scenario)
        .run(Ending::Abrupt, &mut |player| _ = player.play(&scenario.order));
    let of_first_node = INPUTS.take().into_iter().filter(|(_, node, ..)| *node == NodeId(0));
    let times: Vec<_> = of_first_node.map(|(at, ..)| at.since(Time::ZERO).as_millis()).collect();
    assert_eq!(times, [0, 51, 51]);
}

#[test]
fn a_step_for_a_missing_node_or_request_is_an_error() {
    for (action, error) in [
        (json!({ "pause": "n7" }), "there is no n7"),
        (json!({ "request": 0 }), "`operations` has no index 0"),
    ] {
        let file = json!({
            "name": "x", "seed": 1, "nodes": 3, "protocol": { "issuer": "right" }, "workload": { "echo": {} },
            "order": [{ "id": 1, "do": action }]
        });
        let message = read(of::<Issuer>(), "x", &file.to_string()).unwrap_err().to_string();
        assert!(message.contains(error), "{message}");
    }
}

#[test]
fn the_first_walks_that_wait_or_flood_are_not_replaced() {
    let is_replaced = |number: &u64| find_replaceable_events(*number, IdleCost::Low).is_some();
    assert_eq!(Vec::from_iter((0..10).filter(is_replaced)), [5, 9]);
}
