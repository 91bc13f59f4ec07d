//! A pn-counter. Each start of a node opens a slot that only it writes, with the sums of its increments and
//! decrements. Nodes gossip the vector of all slots, and merge by taking maxima.

use std::collections::BTreeSet;
use std::process::ExitCode;

use rumormill_node::prelude::*;
use rumormill_node::workload::counter::{Event, PnCounter, Request, Response, Slot};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Config {
    /// Number of random peers that get the vector in each period.
    fanout: usize,
    /// Time between two rounds of gossip.
    period: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config { fanout: 2, period: Span::from_millis(500) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Count {
    slot: Slot,
    up: u64,
    down: u64,
}

impl Count {
    /// Grows with every change of the slot.
    fn extent(&self) -> u64 {
        self.up + self.down
    }
}

/// Sorted by slot. It is a list, because the keys of a JSON object can only be strings.
type Vector = Vec<Count>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Gossip { vector: Vector },
}

struct Tally {
    /// It has a random part, so that a node that has lost its disk does not count from 0 in an old slot.
    slot: Slot,
    vector: Vector,
}

impl Node for Tally {
    const ABOUT: &'static str = "gossips a vector with the increments and decrements of each node";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = PnCounter;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = Vector;

    fn start(config: &Config, vector: Vector, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), config.period);
        let nonce = ctx.rng().below(1 << 48);
        Tally { slot: Slot { node: ctx.me(), nonce }, vector }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { delta } => {
                let slot = self.slot;
                let count = self.count(slot);
                if delta >= 0 {
                    count.up += delta.unsigned_abs();
                } else {
                    count.down += delta.unsigned_abs();
                }
                ctx.emit(Event::Added { slot, delta, extent: count.extent() });
                ctx.sync(&self.vector);
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => {
                let value: i64 = self.vector.iter().map(|count| count.up as i64 - count.down as i64).sum();
                ctx.reply(call, Response::ReadOk { value });
            }
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Gossip { vector }: Message, ctx: &mut Context<'_, Self>) {
        let before = self.vector.clone();
        for theirs in vector {
            let ours = self.count(theirs.slot);
            if theirs.up > ours.up || theirs.down > ours.down {
                ours.up = ours.up.max(theirs.up);
                ours.down = ours.down.max(theirs.down);
                ctx.emit(Event::Learned { slot: ours.slot, extent: ours.extent() });
            }
        }
        if self.vector != before {
            ctx.sync(&self.vector);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let config = ctx.config();
        if !self.vector.is_empty() {
            ctx.send_to_peers(config.fanout, None, Message::Gossip { vector: self.vector.clone() });
        }
        ctx.set_timer((), config.period);
    }

    fn durable(&self) -> &Vector {
        &self.vector
    }

    fn inspect_state(&self) -> impl Serialize {
        &self.vector
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts(
                "counts only grow",
                |node| node.vector.clone(),
                |old, new| old.iter().all(|count| covers(new, count)),
            )
            .agreed("a slot has one history", |_, node| {
                let facts =
                    node.vector.iter().map(|count| ((count.slot, count.extent()), (count.up, count.down)));
                facts.collect::<Vec<_>>()
            })
            .always("nobody is ahead of the writer of a slot", |view| {
                view.nodes().all(|(_, writer)| {
                    let copies = view.nodes().flat_map(|(_, node)| node.vector.iter());
                    copies
                        .filter(|count| count.slot == writer.slot)
                        .all(|count| covers(&writer.vector, count))
                })
            })
            .eventually("all vectors are equal", |view| {
                view.nodes().map(|(_, node)| &node.vector).collect::<BTreeSet<_>>().len() <= 1
            })
    }
}

impl Tally {
    /// The count of a slot, which is added if it is new.
    fn count(&mut self, slot: Slot) -> &mut Count {
        let index = self.vector.partition_point(|count| count.slot < slot);
        if self.vector.get(index).is_none_or(|count| count.slot != slot) {
            self.vector.insert(index, Count { slot, up: 0, down: 0 });
        }
        &mut self.vector[index]
    }
}

/// Whether the vector has this count, or a later one of its slot.
fn covers(vector: &[Count], count: &Count) -> bool {
    vector.iter().any(|other| other.slot == count.slot && other.up >= count.up && other.down >= count.down)
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("property") {
        let storm: &'static str =
            std::fs::read_to_string("storm.json").expect("cannot read storm.json").leak();
        rumormill::strategy::storms::<Tally>(storm).assert_pass(50);
        return ExitCode::SUCCESS;
    }
    rumormill::cli::main(rumormill::protocol::all().and_default::<Tally>("node"))
}
