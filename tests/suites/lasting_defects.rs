//! Defects that no single answer shows fail a workload of the user, too: a node that refuses forever, traffic
//! that never ends, and harm while a node is gone. Each report names the key that allows it.

use rumormill::node::{Interface, Invariants};
use rumormill::prelude::*;
use rumormill::run::{Summary, of, read};
use rumormill::workload::load::Load;
use rumormill::workload::{
    EntryOf, Judged, Operation, Outcome, Problem, ReadOrWrite, RunContext, Verdict, Workload,
};
use rumormill_node::id::Members;
use rumormill_node::rng::Key;
use rumormill_search::plan::mix::Strategy;
use rumormill_search::plan::{Case, Plan};
use rumormill_search::walks::OpenSettings;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::run_text;

use crate::excuses::assert_fails;

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Sell,
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    SellOk { price: u32 },
}

/// Every sale must have the price 1.
struct Sales;

impl Interface for Sales {
    type Request = Request;
    type Response = Response;
    type Event = ();
}

impl Workload for Sales {
    const NAME: &'static str = "sales";
    const ABOUT: &'static str = "clients buy tickets";
    type Config = Load;
    type Witness = ();
    type Figures = ();

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        load.draw(members, clients, key, |_| (Request::Sell, ReadOrWrite::Changes))
    }

    fn witness(_: &Members) {}

    fn judge(history: &[EntryOf<Self>], (): &(), _: &RunContext<'_>) -> Judged<()> {
        let is_wrong =
            |entry: &&EntryOf<Self>| matches!(entry.outcome, Outcome::Ok(Response::SellOk { price: 0 }));
        Judged::new(
            history
                .iter()
                .find(is_wrong)
                .map(|_| Problem::new("free", "a ticket was free"))
                .into_iter()
                .collect(),
        )
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Habit {
    RefusesAfterRestart,
    /// Like that, and all nodes but n0 also refuse in their first two seconds.
    StartsSlowlyAndRefusesAfterRestart,
    ReportsStateAfterRestart,
    /// It refuses after three sales.
    SellsOut,
    /// It sends each sale around the ring, for so many hops.
    Forwards(u32),
    PassesToken,
    PassesTokenAndForwards,
    /// What it does while a peer has been silent for a second.
    PanicsAlone,
    BreaksInvariantAlone,
    SellsForFreeAlone,
    RefusesAlone,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Sale { hops: u32 },
    Token,
    Heartbeat,
}

struct Shop {
    habit: Habit,
    has_restarted: bool,
    sold_count: u32,
    /// For each node, the number of own heartbeats since its last one.
    silences: [u32; 3],
}

impl Shop {
    fn is_alone_with(&self, habit: Habit) -> bool {
        self.habit == habit && self.silences.iter().any(|count| *count > 4)
    }
}

fn pass_on(message: Message, ctx: &mut Context<'_, Shop>) {
    ctx.send(NodeId((ctx.me().0 + 1) % 3), message);
}

impl Node for Shop {
    type Workload = Sales;
    type Config = Habit;
    type Message = Message;
    type Timer = ();
    type Durable = bool;

    fn start(&habit: &Habit, has_restarted: bool, ctx: &mut Context<'_, Self>) -> Self {
        if matches!(habit, Habit::PassesToken | Habit::PassesTokenAndForwards) && ctx.me() == NodeId(0) {
            pass_on(Message::Token, ctx);
        }
        ctx.set_timer((), Span::from_millis(250));
        Shop { habit, has_restarted, sold_count: 0, silences: [0; 3] }
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let is_starting = ctx.me() != NodeId(0) && ctx.now() < Time::ZERO + Span::from_secs(2);
        let is_closed = match self.habit {
            Habit::RefusesAfterRestart => self.has_restarted,
            Habit::StartsSlowlyAndRefusesAfterRestart => self.has_restarted || is_starting,
            Habit::SellsOut => self.sold_count >= 3,
            _ => self.is_alone_with(Habit::RefusesAlone),
        };
        if is_closed {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "closed");
        }

        match self.habit {
            Habit::ReportsStateAfterRestart if self.has_restarted => {
                return ctx.reject(call, ErrorCode::KeyAlreadyExists, "sold");
            }
            Habit::Forwards(hops) => pass_on(Message::Sale { hops }, ctx),
            Habit::PassesTokenAndForwards => pass_on(Message::Sale { hops: u32::MAX }, ctx),
            _ => {}
        }
        self.sold_count += 1;
        ctx.reply(call, Response::SellOk { price: u32::from(!self.is_alone_with(Habit::SellsForFreeAlone)) });
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Heartbeat => self.silences[from.index()] = 0,
            Message::Sale { hops: 0 } => {}
            Message::Token | Message::Sale { hops: u32::MAX } => pass_on(message, ctx),
            Message::Sale { hops } => pass_on(Message::Sale { hops: hops - 1 }, ctx),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            self.silences[peer.index()] += 1;
            ctx.send(peer, Message::Heartbeat);
        }
        assert!(!self.is_alone_with(Habit::PanicsAlone), "a peer is missing");
        ctx.set_timer((), Span::from_millis(250));
    }

    fn durable(&self) -> &bool {
        &true
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("no shop is alone", |view| {
            view.nodes().all(|(_, shop)| !shop.is_alone_with(Habit::BreaksInvariantAlone))
        })
    }
}

fn to_scenario(habit: Habit, keys: &Json) -> String {
    let mut scenario = json!({
        "name": "shops", "nodes": 3, "protocol": { "shop": habit }, "network": { "latency": "50ms" },
        "workload": { "sales": { "rate": 10, "time_limit": "6s" } }, "settle": "1s",
    });
    scenario.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    scenario.to_string()
}

fn run(habit: Habit, keys: &Json) -> Summary {
    run_text::<Shop>(&to_scenario(habit, keys))
}

#[track_caller]
fn assert_passes(summary: &Summary) {
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
}

fn restart(nodes: &[&str]) -> Json {
    json!([{ "at": "5s", "for": "100ms", "fault": { "crash": nodes } }])
}

#[test]
fn nodes_that_refuse_forever_fail_unless_they_may_retire() {
    for habit in [Habit::RefusesAfterRestart, Habit::StartsSlowlyAndRefusesAfterRestart] {
        for nodes in [&["n2"][..], &["n0", "n1", "n2"]] {
            let summary = run(habit, &json!({ "faults": restart(nodes) }));
            assert_fails(&summary, "n2 kept refusing");
            assert_fails(&summary, r#""may_retire": true"#);
            assert_passes(&run(habit, &json!({ "faults": restart(nodes), "may_retire": true })));
        }
    }
}

#[test]
fn an_error_about_the_state_and_a_refusal_that_a_new_cluster_has_too_are_answers() {
    for habit in [Habit::ReportsStateAfterRestart, Habit::SellsOut] {
        assert_passes(&run(habit, &json!({ "faults": restart(&["n2"]) })));
    }
}

#[test]
fn traffic_that_never_ends_fails_unless_the_limit_on_events_is_raised() {
    for habit in [Habit::Forwards(u32::MAX), Habit::PassesTokenAndForwards] {
        let summary = run(habit, &json!({}));
        assert_fails(&summary, "answer each other without end");
        assert_fails(&summary, r#""max_events": 200000000"#);
        assert_passes(&run(habit, &json!({ "max_events": 200_000_000 })));
    }
}

#[test]
fn a_token_and_long_exchanges_that_end_pass_without_a_trace_in_the_run() {
    for habit in [Habit::PassesToken, Habit::Forwards(200)] {
        let summary = run(habit, &json!({}));
        assert_eq!(
            (summary.verdict, &summary.warnings),
            (Verdict::Pass, &Vec::new()),
            "{:?}",
            summary.problems
        );
        assert_eq!(summary.digest, run(habit, &json!({ "max_events": 200_000_000 })).digest);
    }
}

/// Returns the first case of a search in which a node is taken away. The nemesis has only short faults.
fn draw_outage(habit: Habit) -> Case {
    let keys = json!({ "nemesis": { "kinds": ["partition"], "interval": "100ms" } });
    let scenario = read(of::<Shop>(), "shops", &to_scenario(habit, &keys)).unwrap();
    let open = OpenSettings { rate: false, time_limit: false, interval: false, delay: false, size: false };
    let plan = Plan::new(of::<Shop>(), &scenario, open);
    (0..).map(|seed| plan.draw(seed)).find(|case| case.strategy == Strategy::LastingOutages).unwrap()
}

#[test]
fn harm_while_a_node_is_gone_is_a_failing_case_that_claims_no_service() {
    for (habit, words) in [
        (Habit::PanicsAlone, "a peer is missing"),
        (Habit::BreaksInvariantAlone, "no shop is alone"),
        (Habit::SellsForFreeAlone, "a ticket was free"),
    ] {
        let Case { scenario, standstill, .. } = draw_outage(habit);
        assert!(standstill.is_none() && scenario.tolerates().is_none(), "{habit:?}");

        let summary = of::<Shop>().run_for(&scenario, &[]);
        assert_fails(&summary, words);
        let report = format!("{} {}", summary.problems[0].text, scenario.about);
        assert!(report.contains(r#""tolerates": 0"#), "{report}");
    }
}

#[test]
fn a_lack_of_service_while_a_node_is_gone_only_gets_a_warning() {
    let case = draw_outage(Habit::RefusesAlone);
    assert_passes(&of::<Shop>().run_for(&case.scenario, &[]));
    let warning = case.standstill.expect("the other shops close").to_warning("claim it").text;
    assert!(warning.contains("gone forever, the result was `node refuses forever`"), "{warning}");
}
