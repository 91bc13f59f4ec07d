//! The table of sabotage for nodes that keep their state in files, also after errors of their disks.

use std::io::{self, Write as _};

use rumormill::fs::{self, File};
use rumormill::node::{Effect, EffectOf, RequestOf};
use rumormill::prelude::*;
use rumormill::run::of;
use rumormill::workload::Verdict;
use rumormill_node::node::{Input, InputOf};
use rumormill_protocols::caspaxos::CasPaxos;
use serde_json::json;

use crate::sabotage::embedded::{Embedded, Place};
use crate::sabotage::table::{self, Faults, Victims};
use crate::sabotage::wrapper::{Config, Sabotage, Sabotaged};

type Inner = Sabotaged<CasPaxos>;

/// One node without files, and two with them.
type Mixed = Roles<Inner, OnFiles>;

/// A node that writes the durable state of another one to a file, before it passes on that node's effects.
struct OnFiles {
    inner: Embedded<Inner>,
    saved: Vec<u8>,
}

impl Role for OnFiles {
    const NAME: &'static str = "tail";
}

impl Node for OnFiles {
    const FILES: Files = Files::STRICT;
    type Workload = <Inner as Node>::Workload;
    type Config = Config;
    type Message = <Inner as Node>::Message;
    type Timer = <Inner as Node>::Timer;
    type Durable = ();

    fn start(config: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        let state = fs::read("state").map_or_default(|json| serde_json::from_slice(&json).unwrap());
        let place = Place::new(ctx.me(), ctx.nodes(), ctx.rng().next_word());
        let (inner, effects) = Embedded::start(config.clone(), state, place, ctx.now());
        let mut node = OnFiles { inner, saved: Vec::new() };
        node.apply(effects, ctx);
        node
    }

    fn on_request(&mut self, request: RequestOf<Self>, call: Call, ctx: &mut Context<'_, Self>) {
        self.pass_on(Input::Request(request, call), ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Self::Message, ctx: &mut Context<'_, Self>) {
        self.pass_on(Input::Message(from, message), ctx);
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut Context<'_, Self>) {
        self.pass_on(Input::Timer(timer), ctx);
    }
}

impl OnFiles {
    fn pass_on(&mut self, input: InputOf<Inner>, ctx: &mut Context<'_, Self>) {
        let effects = self.inner.handle(input, ctx.now());
        self.apply(effects, ctx);
    }

    fn apply(&mut self, effects: Vec<EffectOf<Inner>>, ctx: &mut Context<'_, Self>) {
        let state = serde_json::to_vec(&self.inner.node.to_durable()).unwrap();
        if state != self.saved {
            save(&state).unwrap();
            self.saved = state;
        }

        for effect in effects {
            match effect {
                Effect::Reply(call, response) => ctx.reply(call, response),
                Effect::Reject(call, rejection) => ctx.reject(call, rejection.code, rejection.text),
                Effect::Send(to, message) => ctx.send(to, message),
                Effect::SetTimer(timer, delay) => ctx.set_timer(timer, delay),
                Effect::CancelTimer(timer) => ctx.cancel_timer(timer),
                Effect::Emit(_) | Effect::Ask(..) => {}
            }
        }
    }
}

fn save(state: &[u8]) -> io::Result<()> {
    let mut draft = File::create("draft")?;
    draft.write_all(state)?;
    draft.sync_all()?;
    fs::rename("draft", "state")?;
    File::open(".")?.sync_all()
}

#[test]
fn each_cell_has_its_verdict() {
    table::assert_cells(of::<Mixed>(), "lin-kv", 1);
}

#[test]
fn an_error_of_a_disk_excuses_no_sabotage() {
    let mut cells = table::list_cells("lin-kv");
    cells.retain(|cell| cell.faults == Faults::None && cell.sabotage != Sabotage::ForgetsDisk);
    cells.retain(|cell| cell.victims != Victims::Most);

    let nodes = ["n1", "n2"];
    for fault in
        [json!({ "disk": { "nodes": nodes, "fails": true } }), json!({ "full_disk": { "nodes": nodes } })]
    {
        for cell in &cells {
            let mut scenario = cell.to_scenario(0);
            scenario["faults"] = json!([{ "at": "2s", "for": "500ms", "fault": fault }]);
            let summary = table::run(of::<Mixed>(), &scenario);
            assert!(summary.counters.restarts > 0, "{scenario}");
            assert_eq!(cell.find_mismatch(summary.verdict, &summary.warnings), None);
        }
    }
}

#[test]
fn correct_roles_pass_under_all_faults_of_files() {
    let correct = table::list_cells("lin-kv").into_iter().find(|cell| cell.victims == Victims::None).unwrap();
    for seed in 0..20 {
        let mut scenario = correct.to_scenario(seed);
        let kinds =
            ["swarm", "pause", "crash-all", "kill-all", "crash-in-sync", "kill-in-sync", "disk", "full-disk"];
        scenario["nemesis"] = json!({ "kinds": kinds, "interval": "300ms" });
        let summary = table::run(of::<Mixed>(), &scenario);
        assert_ne!(summary.verdict, Verdict::Fail, "{scenario}\n{:?}", summary.problems);
    }
}
