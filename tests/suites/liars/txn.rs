//! A faulty node for the judge of transactions, with lists and with registers.

use std::collections::BTreeMap;

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::time::Span;
use rumormill::workload::Problem;
use rumormill::workload::txn::append::Lists;
use rumormill::workload::txn::register::Registers;
use rumormill::workload::txn::serial::Serial;
use rumormill::workload::txn::step::{Step, Store};
use rumormill::workload::txn::{Request, Response, Txn};
use serde::{Deserialize, Serialize};

use super::{Liar, Lie, Mistake};

/// Mistakes.
const SHOWS_HALVES: u8 = 1;
const READS_STALE: u8 = 2;
const LOSES_UPDATES: u8 = 3;
const INVENTS: u8 = 4;
const LOSES_WRITES: u8 = 5;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", bound = "")]
pub(crate) enum Message<S: Store> {
    Request { number: u64, txn: Vec<Step<S>> },
    Response { number: u64, txn: Vec<Step<S>> },
}

/// The first node runs all transactions, one after the other. Mistakes happen with one transaction of five.
pub(crate) struct FaultyStore<S: Store> {
    lie: u8,
    store: Serial<S>,
    old: Serial<S>,
    /// The second halves of transactions that are not finished yet.
    halves: Vec<Vec<Step<S>>>,
    calls: BTreeMap<u64, Call>,
    forwarded: u64,
}

impl<S: Store> FaultyStore<S> {
    fn run(&mut self, txn: &[Step<S>], ctx: &mut Context<'_, Self>) -> Vec<Step<S>> {
        let lies = ctx.rng().below(5) == 0;
        if ctx.rng().below(10) == 0 {
            self.old = self.store.clone();
        }

        let mut whole = self.store.clone();
        let answer = whole.run(txn);
        match self.lie {
            SHOWS_HALVES if lies => {
                let (one, other) = txn.split_at(txn.len() / 2);
                self.store.run(one);
                self.halves.push(other.to_vec());
                ctx.set_timer((), Span::from_millis(100));
                return answer;
            }
            LOSES_UPDATES if lies => return answer,
            LOSES_WRITES if lies => {
                let first = txn.iter().position(|step| matches!(step, Step::Write { .. }));
                let kept = txn.iter().enumerate().filter(|(place, _)| Some(*place) != first);
                self.store.run(&kept.map(|(_, step)| step.clone()).collect::<Vec<_>>());
                return answer;
            }
            _ => self.store = whole,
        }

        match self.lie {
            READS_STALE if lies => self.old.clone().run(txn),
            INVENTS if lies => {
                let mut invented = Serial::default();
                let write = |step: &Step<S>| Step::Write { key: step.key().clone(), value: (-1).into() };
                invented.run(&txn.iter().map(write).collect::<Vec<_>>());
                invented.run(txn)
            }
            _ => answer,
        }
    }
}

impl<S: Store> Node for FaultyStore<S> {
    type Config = Lie;
    type Workload = Txn<S>;
    type Message = Message<S>;
    type Timer = ();
    type Durable = ();

    fn start(config: &Lie, (): (), _: &mut Context<'_, Self>) -> Self {
        let store = Serial::default();
        let old = Serial::default();
        FaultyStore { lie: config.lie, store, old, halves: Vec::new(), calls: BTreeMap::new(), forwarded: 0 }
    }

    fn on_request(&mut self, request: Request<S>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Txn { txn } = request;
        let first = ctx.nodes().iter().next().unwrap();
        if first == ctx.me() {
            let txn = self.run(&txn, ctx);
            return ctx.reply(call, Response::TxnOk { txn });
        }
        ctx.send(first, Message::Request { number: self.forwarded, txn });
        self.calls.insert(self.forwarded, call);
        self.forwarded += 1;
    }

    fn on_message(&mut self, from: NodeId, message: Message<S>, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Request { number, txn } => {
                let txn = self.run(&txn, ctx);
                ctx.send(from, Message::Response { number, txn });
            }
            Message::Response { number, txn } => {
                let call = self.calls.remove(&number);
                if let Some(call) = call {
                    ctx.reply(call, Response::TxnOk { txn: txn.clone() });
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {
        for half in std::mem::take(&mut self.halves) {
            self.store.run(&half);
        }
    }
}

/// Reports: either a read returned a value that no client wrote, or the transactions fit into no order.
const INVENTED: &[&str] = &["invented"];
const NO_ORDER: &[&str] = &["no order"];

impl<S: Store> Liar for FaultyStore<S> {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(SHOWS_HALVES, "shows half a transaction", NO_ORDER),
        Mistake::new(READS_STALE, "reads old values", NO_ORDER),
        Mistake::new(LOSES_UPDATES, "loses updates", NO_ORDER),
        Mistake::new(INVENTS, "invents a value", INVENTED),
        Mistake::new(LOSES_WRITES, "loses the first write of a transaction", NO_ORDER),
    ];
    const TIME_LIMIT: &'static str = "4s";
    const LOAD: &'static str = r#""rate": 40"#;
    const STORM: &'static str = r#"
        "nodes": 3, "network": { "latency": { "uniform": { "min": "1ms", "max": "20ms" } } }, "settle": "1s""#;

    /// Only the worst problem counts, because an invented value also disturbs the order.
    fn is_reported(problems: &[Problem], reported: &[&str]) -> bool {
        reported == if problems[0].kind == "invented" { INVENTED } else { NO_ORDER }
    }
}

test_liars!(FaultyStore<Lists>, FaultyStore<Registers>);

/// A step of the cycle G0 rests on the longest read of key 12. A member of the cycle reads that key, too, but
/// in another order.
#[test]
fn a_cycle_cites_the_read_that_gives_the_order_of_a_contradictory_list() {
    let scenario = FaultyStore::<Lists>::scenario(SHOWS_HALVES, 23);
    let summary = super::evidence::check_run::<FaultyStore<Lists>>(&scenario, "contradictory reads");
    for kind in ["G0", "incompatible-order"] {
        assert!(summary.problems.iter().any(|problem| problem.kind == kind), "{:?}", summary.problems);
    }
}

#[cfg(unix)]
#[test]
fn the_report_of_a_pass_says_what_a_model_leaves_out() {
    let workspace = support::Workspace::new();
    let report = |model: &str| {
        workspace.shell(&format!(
            "$RUMORMILL test --verbose -w txn-rw-register -p txn-rw-register --time-limit 2 --consistency-models {model}"
        ))
    };
    assert!(report("read-atomic").in_one_line().contains("reads that show only a part of a transaction"));
    assert!(
        report("read-atomic --json").json()["warnings"].to_string().contains("only a part of a transaction")
    );

    assert!(report("serializable").contains("no forbidden anomaly"));
    assert!(!report("serializable").contains("not checked"));
}
