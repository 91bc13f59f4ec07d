//! A faulty node for the judge of counters, in a storm with duplicates, a lost disk and a crash.

use std::collections::BTreeMap;

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::run::{of, read};
use rumormill::time::Span;
use rumormill::workload::counter::{Event, PnCounter, Request, Response, Slot};
use rumormill::workload::{Metric, Verdict};
use rumormill_search::no_disk_left;
use serde::{Deserialize, Serialize};
use support::{few_or_many, run_text};

use super::{Liar, Lie, Mistake, NO_LIE};

/// A slot with the sums of its increments and of its decrements.
type Entry = (Slot, u64, u64);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    /// A change, and the state of its slot after it.
    Changed { delta: i64, now: Entry },
    /// The state of all slots.
    State { slots: Vec<Entry> },
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(crate) struct Disk {
    nonce: Option<u64>,
    slots: Vec<Entry>,
}

/// Mistakes.
const REUSES_ITS_SLOT: u8 = 1;
const COUNTS_DUPLICATES: u8 = 2;
const LOSES_ITS_DISK: u8 = 3;
const READS_STALE: u8 = 4;
const NEVER_ANSWERS: u8 = 5;

/// Sends each add to all nodes, and its whole state every 300 ms.
pub(crate) struct FaultyCounter {
    lie: u8,
    own: Slot,
    slots: BTreeMap<Slot, (u64, u64)>,
    disk: Disk,
    first_read: Option<i64>,
}

impl FaultyCounter {
    fn set(&mut self, (slot, up, down): Entry) {
        self.slots.insert(slot, (up, down));
        if self.lie != LOSES_ITS_DISK {
            self.disk.slots = self.all();
        }
    }

    fn all(&self) -> Vec<Entry> {
        self.slots.iter().map(|(slot, (up, down))| (*slot, *up, *down)).collect()
    }

    fn merge(&mut self, (slot, up, down): Entry, ctx: &mut Context<'_, Self>) {
        let (my_up, my_down) = self.slots.get(&slot).copied().unwrap_or_default();
        let up = up.max(my_up);
        let down = down.max(my_down);
        if (up, down) != (my_up, my_down) {
            self.set((slot, up, down));
            ctx.emit(Event::Learned { slot, extent: up + down });
        }
    }

    fn send_to_all(&self, message: &Message, ctx: &mut Context<'_, Self>) {
        let me = ctx.me();
        for peer in ctx.nodes().iter().filter(|peer| *peer != me) {
            ctx.send(peer, message.clone());
        }
    }
}

fn add(delta: i64, (slot, up, down): Entry) -> Entry {
    let size = delta.unsigned_abs();
    if delta < 0 { (slot, up, down + size) } else { (slot, up + size, down) }
}

impl Node for FaultyCounter {
    type Config = Lie;
    type Workload = PnCounter;
    type Message = Message;
    type Timer = ();
    type Durable = Disk;

    fn start(config: &Lie, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        let drawn = if config.lie == REUSES_ITS_SLOT { 0 } else { ctx.rng().below(1 << 53) };
        let nonce = *disk.nonce.get_or_insert(drawn);
        ctx.set_timer((), Span::from_millis(300));
        let slots = disk.slots.iter().map(|(slot, up, down)| (*slot, (*up, *down))).collect();
        FaultyCounter { lie: config.lie, own: Slot { node: ctx.me(), nonce }, slots, disk, first_read: None }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { delta } => {
                let (up, down) = self.slots.get(&self.own).copied().unwrap_or_default();
                let now = add(delta, (self.own, up, down));
                self.set(now);
                self.send_to_all(&Message::Changed { delta, now }, ctx);
                ctx.emit(Event::Added { slot: self.own, delta, extent: now.1 + now.2 });
                ctx.reply(call, Response::AddOk);
            }
            Request::Read if self.lie == NEVER_ANSWERS && ctx.me() == NodeId(3) => drop(call),
            Request::Read => {
                let sum = self.slots.values().map(|(up, down)| *up as i64 - *down as i64).sum();
                let first = *self.first_read.get_or_insert(sum);
                let is_stale = self.lie == READS_STALE && ctx.me() == NodeId(3);
                ctx.reply(call, Response::ReadOk { value: if is_stale { first } else { sum } });
            }
        }
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Changed { delta, now } if self.lie == COUNTS_DUPLICATES => {
                let (up, down) = self.slots.get(&now.0).copied().unwrap_or_default();
                self.set(add(delta, (now.0, up, down)));
            }
            Message::Changed { now, .. } => self.merge(now, ctx),
            Message::State { slots } => {
                for entry in slots {
                    self.merge(entry, ctx);
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.send_to_all(&Message::State { slots: self.all() }, ctx);
        ctx.set_timer((), Span::from_millis(300));
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

/// The duplicates of positive and negative adds can cancel out by the end.
/// Then only an earlier read is wrong.
const REPORTS_OF_DUPLICATES: &[&str] = &["the acknowledged adds sum up to", "but no set of the adds"];

impl Liar for FaultyCounter {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(REUSES_ITS_SLOT, "reuses its slot after a wipe", &["the acknowledged adds sum up to"]),
        Mistake::new(COUNTS_DUPLICATES, "counts duplicates", REPORTS_OF_DUPLICATES),
        Mistake::new(LOSES_ITS_DISK, "loses its disk", &["the acknowledged adds sum up to"]),
        Mistake::new(READS_STALE, "reads stale sums", &["final reads disagree"]),
        Mistake::new(NEVER_ANSWERS, "never answers", &["n3 did not answer its final read"]),
    ];
    const CAUGHT: usize = 20;
    const LOAD: &'static str = r#""rate": 50"#;
    /// n2 loses its disk early. n1 is alone for a second, and then crashes.
    const STORM: &'static str = r#"
        "nodes": 5, "network": { "latency": { "uniform": { "min": "1ms", "max": "50ms" } }, "duplicate": 0.05 },
        "faults": [
            { "at": "1s", "for": "1ms", "fault": { "wipe": ["n2"] } },
            { "at": "2s", "for": "999ms", "fault": { "partition": [["n1"], ["rest"]] } },
            { "at": "2990ms", "for": "5ms", "fault": { "crash": ["n1"] } }
        ],
        "settle": "2s""#;
}

test_liars!(FaultyCounter);

#[test]
fn an_add_that_only_a_wiped_disk_held_is_forgiven() {
    let mut forgiven = 0;
    for seed in 0..few_or_many(100, 500) {
        let summary = run_text::<FaultyCounter>(&FaultyCounter::scenario(NO_LIE, seed));
        assert_eq!(summary.verdict, Verdict::Pass, "seed {seed}: {:?}", summary.problems);
        if let Some(Metric::Count(count)) = summary.metric("forgiven") {
            forgiven += count;
        }
    }
    assert!(forgiven > 0, "no run lost an add together with its only disk");
}

#[test]
fn duplicates_that_cancel_out_are_reported_by_an_earlier_read() {
    let scenario = serde_json::json!({
        "name": "cancel", "nodes": 2, "protocol": { "liar": { "lie": COUNTS_DUPLICATES } },
        "network": { "latency": { "constant": "5ms" }, "duplicate": 1.0 },
        "workload": { "pn-counter": { "time_limit": "1s" } }, "settle": "2s",
        "operations": [
            { "at": "50ms", "node": "n0", "request": { "type": "add", "delta": 1 } },
            { "at": "100ms", "node": "n1", "request": { "type": "read" } },
            { "at": "150ms", "node": "n0", "request": { "type": "add", "delta": -1 } }
        ]
    });

    let problems = run_text::<FaultyCounter>(&scenario.to_string()).problems;
    assert_eq!(problems.iter().map(|problem| &*problem.kind).collect::<Vec<_>>(), ["impossible read"]);
    assert!(FaultyCounter::is_reported(&problems, REPORTS_OF_DUPLICATES), "{problems:?}");
}

/// Returns whether a search excuses a failed run in which n0 and n1 share an add of 2, and lose their disks.
/// Before that, n2 has accepted an add of `later_delta` and has been restarted, all while it was cut off.
fn is_excused_by_wipes(lie: u8, later_delta: i64) -> bool {
    let scenario = serde_json::json!({
        "name": "wipes", "nodes": 3, "protocol": { "liar": { "lie": lie } },
        "workload": { "pn-counter": { "time_limit": "3s" } },
        "operations": [
            { "at": "100ms", "node": "n0", "request": { "type": "add", "delta": 2 } },
            { "at": "200ms", "node": "n2", "request": { "type": "add", "delta": later_delta } }
        ],
        "faults": [
            { "at": "0s", "for": "2500ms", "fault": { "partition": [["n2"], ["rest"]] } },
            { "at": "1s", "for": "10ms", "fault": { "crash": ["n2"] } },
            { "at": "2s", "for": "10ms", "fault": { "wipe": ["n0", "n1"] } }
        ]
    });

    let protocol = of::<FaultyCounter>();
    let scenario = read(protocol, "wipes", &scenario.to_string()).unwrap();
    assert_eq!(protocol.run(&scenario, None, None).verdict, Verdict::Fail);
    no_disk_left(protocol, &scenario, &[])
}

#[test]
fn wipes_excuse_only_as_much_as_they_have_destroyed() {
    for later_delta in [5, -9] {
        assert!(is_excused_by_wipes(NO_LIE, later_delta));
        assert!(!is_excused_by_wipes(LOSES_ITS_DISK, later_delta));
    }
}
