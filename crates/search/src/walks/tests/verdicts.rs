//! A screening excuses the same nodes as a whole run, and a batch without a verdict still has a result.

use rumormill_engine::base::value::ValueSet;
use rumormill_engine::node::ErrorCode;
use rumormill_engine::workload::g_set::{GSet, Request, Response};

use super::*;

/// A set on n0. The other nodes refuse clients.
struct Keeper(ValueSet);

impl Node for Keeper {
    type Workload = GSet;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ValueSet;

    fn start(_: &(), values: ValueSet, _: &mut Context<'_, Self>) -> Self {
        Keeper(values)
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            _ if ctx.me() != NodeId(0) => ctx.reject(call, ErrorCode::NotSupported, "ask n0"),
            Request::Add { element } => {
                self.0.insert(element);
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.0.list() }),
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &ValueSet {
        &self.0
    }
}

fn to_scenario(seed: u64) -> Scenario {
    let file = json!({
        "name": "x", "seed": seed, "nodes": 2, "protocol": { "keeper": null },
        "groups": [{ "nodes": ["n1"], "clients": 0 }, { "nodes": "rest" }],
        "workload": { "g-set": { "rate": 10.0, "time_limit": "4s" } },
        "nemesis": { "kinds": ["partition"], "interval": "500ms" }
    });
    read(of::<Keeper>(), "x", &file.to_string()).unwrap()
}

#[test]
fn a_screening_needs_no_answer_from_a_node_without_clients() {
    for seed in 0..5 {
        let walks = Walks::new(&to_scenario(seed), OpenSettings::default(), 0).unwrap();
        let (walk, screening) = screen_first_walk(of::<Keeper>(), &walks);
        let whole = of::<Keeper>().run_for(&walk.to_scenario(of::<Keeper>(), &walks.scenario), &[]);
        assert_eq!([screening.verdict, whole.verdict], [Verdict::Pass; 2], "seed {seed}");
    }
}

#[test]
fn a_batch_without_a_verdict_returns_its_last_walk() {
    let scenario = Scenario { operations: Some(Vec::new()), ..to_scenario(0) };
    let chosen = Walks::new(&scenario, OpenSettings::default(), 0).unwrap().search(of::<Keeper>()).unwrap();
    assert!(chosen.walk_count > 1);
    assert_eq!(of::<Keeper>().run_for(&chosen.scenario, &[]).verdict, Verdict::Unknown);
}
