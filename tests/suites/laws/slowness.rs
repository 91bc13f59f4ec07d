//! A correct node on a slow disk or link is never accused of losing anything.

use std::collections::BTreeMap;

use rumormill::driver::{Action, Driver};
use rumormill::node::RequestOf;
use rumormill::prelude::*;
use rumormill::run::{Protocol, Summary, of};
use rumormill::workload::Verdict;
use rumormill_protocols::caspaxos::CasPaxos;
use rumormill_protocols::counter::PnCounter;
use rumormill_protocols::g_set::GSet;
use rumormill_search::judging::patience::is_only_late;
use serde_json::{Value as Json, json};
use support::{built_ins, choose_size, fault_tolerant_settings, run_for};

use super::set_node::{Style, draw_slow_scenario, run_traced};

/// A node that blocks in a sync for each write, and whenever the durable state of `N` changes.
/// It must not crash, or use a service.
struct Syncing<N: Node> {
    driver: Driver<N>,
    calls: BTreeMap<u64, Call>,
    /// The `Debug` text of the last synced state.
    synced: String,
}

impl<N: Node<Workload: Workload>> Syncing<N> {
    fn perform_actions(&mut self, ctx: &mut Context<'_, Self>) {
        while let Some(action) = self.driver.next_action() {
            match action {
                Action::Store(state) => {
                    let state = format!("{state:?}");
                    if state != self.synced {
                        self.synced = state;
                        ctx.sync(&());
                    }
                }
                Action::Send(to, message) => ctx.send(to, message),
                Action::Reply(call, Ok(response)) => ctx.reply(self.calls.remove(&call).unwrap(), response),
                Action::Reply(call, Err(error)) => {
                    ctx.reject(self.calls.remove(&call).unwrap(), error.code, "no")
                }
                Action::Emit(event) => ctx.emit(event),
                Action::Ask(..) => unreachable!("the node uses no service"),
            }
        }

        if let Some(due) = self.driver.next_timer() {
            ctx.set_timer((), due.since(ctx.now()));
        }
    }
}

impl<N: Node<Workload: Workload>> Node for Syncing<N> {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = N::Workload;
    type Config = N::Config;
    type Message = N::Message;
    type Timer = ();
    type Durable = ();

    fn start(config: &N::Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        let seed = ctx.rng().next_word();
        let driver = Driver::start(
            config.clone(),
            N::Durable::default(),
            ctx.me(),
            ctx.nodes().clone(),
            seed,
            ctx.now(),
        );
        let mut node = Syncing { driver, calls: BTreeMap::new(), synced: String::new() };
        node.perform_actions(ctx);
        node
    }

    fn on_request(&mut self, request: RequestOf<N>, call: Call, ctx: &mut Context<'_, Self>) {
        if !N::Workload::is_read(&request) {
            ctx.sync(&());
        }
        self.driver.request(call.number(), request, ctx.now());
        self.calls.insert(call.number(), call);
        self.perform_actions(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: N::Message, ctx: &mut Context<'_, Self>) {
        self.driver.message(from, message, ctx.now()).unwrap();
        self.perform_actions(ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.driver.fire_timers(ctx.now());
        self.perform_actions(ctx);
    }

    fn durable(&self) -> &() {
        &()
    }
}

/// Asserts that a run fails at most for missing answers, or for missing a deadline that its scenario sets.
fn assert_no_loss(summary: &Summary, scenario: &Json) {
    let kinds: Vec<&str> = summary.problems.iter().map(|problem| &*problem.kind).collect();
    let lacks_answers =
        kinds.iter().any(|kind| ["silent", "no final answer", "no final write"].contains(kind));
    let has_deadline = scenario.get("settle").is_some();
    let is_late = is_only_late(summary) && (has_deadline || lacks_answers);
    let is_unavailable = lacks_answers && kinds.iter().all(|kind| *kind == kinds[0]);
    assert!(
        summary.verdict != Verdict::Fail || is_late || is_unavailable,
        "{scenario}\n{:?}",
        summary.problems
    );
}

fn check_protocol(protocol: &dyn Protocol, name: &str, workload: &str) {
    let settings: Json = serde_json::from_str(fault_tolerant_settings(name)).unwrap();
    for seed in 0..choose_size(6, 100, 1_000) {
        let mut scenario = draw_slow_scenario(workload, seed);
        scenario["protocol"] = json!({ name: settings });

        let summary = run_for(protocol, &scenario.to_string());
        assert_no_loss(&summary, &scenario);
        assert!(summary.problems.iter().all(|problem| problem.kind != "vanished"), "{scenario}");
    }
}

#[test]
fn built_in_protocols_lose_nothing_on_slow_links() {
    // A failure detector cannot tell a slow node from a dead one.
    for entry in built_ins().iter().filter(|entry| entry.workload != "membership") {
        check_protocol(entry.protocol, entry.name, entry.workload);
    }
}

#[test]
fn built_in_protocols_lose_nothing_on_slow_disks() {
    check_protocol(of::<Syncing<GSet>>(), "g-set", "g-set");
    check_protocol(of::<Syncing<PnCounter>>(), "pn-counter", "pn-counter");
    check_protocol(of::<Syncing<CasPaxos>>(), "caspaxos", "lin-kv");
}

#[test]
fn a_stream_and_a_log_lose_nothing() {
    check_protocol(of::<Syncing<crate::channel::Stream>>(), "stream", "channel");
    check_protocol(of::<Syncing<crate::replicated_log::Replica>>(), "replica", "replicated-log");
}

#[test]
fn nodes_that_come_to_rest_lose_nothing() {
    for seed in 0..choose_size(30, 500, 5_000) {
        let scenario = draw_slow_scenario("broadcast", seed);
        for style in [Style::Blocking, Style::WithoutEvents, Style::Background] {
            assert_no_loss(&run_traced(style, &scenario).0, &scenario);
        }
    }
}

#[test]
fn a_write_that_is_acknowledged_after_the_final_reads_gets_time_to_settle() {
    let operations = [0, 1, 2].map(
        |value| json!({ "at": "0s", "node": "n0", "request": { "type": "broadcast", "message": value } }),
    );
    let scenario = json!({
        "name": "slow", "nodes": 2, "disk": { "sync": "1s" }, "settle": "100ms",
        "workload": { "broadcast": { "time_limit": "100ms" } }, "operations": operations,
    });

    let (summary, _) = run_traced(Style::Blocking, &scenario);
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    assert!(summary.warnings[0].contains("still acknowledging writes"), "{:?}", summary.warnings);
}
