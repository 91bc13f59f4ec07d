//! How long a run of Rust nodes waits for what must hold eventually.

use rumormill::NodeId;
use rumormill::cluster::secs;
use rumormill::node::{Call, Context, Invariants, Node};
use rumormill::run::{Summary, of, read};
use rumormill::workload::Verdict;
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_search::judging::patience::find_chosen_settle;
use serde::{Deserialize, Serialize};
use serde_json::json;

mod judges;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Step {
    Raise,
}
impl Update for Step {}

/// n0 starts with the value of the setting `gap`. Each other node gets closer to it by one in each `period`.
struct Climber<const HAS_INVARIANT: bool>(u64);

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Config {
    gap: u64,
    period_secs: u64,
}

impl<const HAS_INVARIANT: bool> Node for Climber<HAS_INVARIANT> {
    type Workload = Convergence<Step, u64>;
    type Config = Config;
    type Message = Step;
    type Timer = ();
    type Durable = ();

    fn start(config: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), secs(config.period_secs));
        Climber(if ctx.me() == NodeId(0) { config.gap } else { 0 })
    }

    fn on_request(&mut self, request: Request<Step>, call: Call, ctx: &mut Context<'_, Self>) {
        let is_read = matches!(request, Request::Read);
        ctx.reply(call, if is_read { Response::ReadOk { state: self.0 } } else { Response::UpdateOk });
    }

    fn on_message(&mut self, _: NodeId, _: Step, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.0 = ctx.config().gap.min(self.0 + 1);
        ctx.set_timer((), secs(ctx.config().period_secs));
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .eventually("no node has 0", |view| !HAS_INVARIANT || view.nodes().all(|(_, node)| node.0 > 0))
    }
}

fn run<const HAS_INVARIANT: bool>(gap: u64, period_secs: u64, settle: Option<&str>) -> Summary {
    let scenario = json!({
        "name": "climb", "nodes": 2, "protocol": { "climber": { "gap": gap, "period_secs": period_secs } },
        "workload": { "convergence": { "time_limit": "2s" } }, "settle": settle,
        "operations": [
            { "at": "1s", "client": 0, "node": "n0", "request": { "type": "update", "update": "Raise" } },
            { "at": "1s", "client": 1, "node": "n1", "request": { "type": "update", "update": "Raise" } },
        ],
    });

    let protocol = of::<Climber<HAS_INVARIANT>>();
    protocol.run(&read(protocol, "climb", &scenario.to_string()).unwrap(), None, None)
}

#[test]
fn slow_nodes_pass_with_a_warning() {
    for summary in [run::<false>(1, 17, None), run::<true>(1, 17, None), run::<false>(20, 17, None)] {
        assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
        assert!(summary.warnings[0].starts_with("the nodes were right only"), "{:?}", summary.warnings);
    }
}

#[test]
fn a_late_pass_names_the_checks_between_which_the_nodes_got_right() {
    // The load ends at 2 s, and n1 is right from 25 s on. The checks are at 12, 14, 20 and 44 s.
    for summary in [run::<false>(1, 25, None), run::<true>(1, 25, None)] {
        assert!(
            summary.warnings[0].contains("between 18 s and 42 s after the load"),
            "{:?}",
            summary.warnings
        );
    }
}

#[test]
fn a_written_settle_stays_a_deadline_in_saved_files_and_no_other_becomes_one() {
    let read_json = |text: &str| read(of::<Climber<false>>(), "climb", text).unwrap();
    for settle in [None, Some(secs(10))] {
        let written = json!({
            "name": "climb", "nodes": 2, "protocol": { "climber": { "gap": 1, "period_secs": 1 } },
            "workload": { "convergence": {} }, "settle": settle,
        });
        let scenario = read_json(&written.to_string());
        let file = ScenarioFile { scenario: scenario.clone(), anchors: None, found: Default::default() };
        for text in [scenario.to_concise_json(), file.to_document().root().pretty()] {
            assert_eq!(find_chosen_settle(&read_json(&text)), settle, "{text}");
        }

        // Earlier engines have stored every key, so their `settle` says nothing.
        assert_eq!(find_chosen_settle(&read_json(&serde_json::to_string(&scenario).unwrap())), None);
    }
}

#[test]
fn a_failure_names_the_limit_that_decided_it() {
    for (summary, limit) in [
        (run::<false>(1, 17, Some("5s")), "Nodes had `settle` (5 s)"),
        (run::<false>(1, 17, Some("10s")), "Nodes had `settle` (10 s)"),
        (run::<false>(1, 60, Some("30s")), "Nodes had `settle` (30 s)"),
        (run::<false>(1, 200, None), "Nodes had `settle` (10 s) and another 120 s"),
        (run::<true>(1, 200, None), "Nodes had `settle` (10 s) and another 120 s"),
        (run::<false>(100, 17, None), "and another 600 s, and were still changing"),
    ] {
        assert!(summary.problems[0].text.ends_with(limit), "{:?}", summary.problems);
        assert!(summary.evidence().is_some());
    }
}

/// Has a leader in one second out of four, from the third second on.
struct Flapper(u64);

impl Node for Flapper {
    type Workload = Convergence<Step, u64>;
    type Config = ();
    type Message = Step;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), secs(1));
        Flapper(0)
    }

    fn on_request(&mut self, _: Request<Step>, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, Response::ReadOk { state: 0 });
    }

    fn on_message(&mut self, _: NodeId, _: Step, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.0 += 1;
        ctx.set_timer((), secs(1));
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().eventually("a leader", |view| view.nodes().all(|(_, node)| node.0 % 4 == 2))
    }
}

#[test]
fn nodes_that_are_right_only_now_and_then_do_not_pass_late() {
    let scenario = r#"{ "name": "flap", "nodes": 2, "protocol": { "flapper": {} }, "operations": [],
                        "workload": { "convergence": { "time_limit": "2500ms" } } }"#;
    let summary = of::<Flapper>().run(&read(of::<Flapper>(), "flap", scenario).unwrap(), None, None);
    assert_eq!((summary.verdict, &*summary.problems[0].kind), (Verdict::Fail, "invariant: a leader"));
}
