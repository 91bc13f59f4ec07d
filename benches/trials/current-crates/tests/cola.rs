//! cola promises that replicas of a text converge once each has received all edits, in any order. It keeps an
//! edit whose context is missing in a backlog, and ignores one that it has already integrated. A peer may
//! join later, by decoding the encoded replica of another peer.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;

use cola::{Deletion, Insertion, Replica, Text};
use rumormill::prelude::*;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};

const RESEND_INTERVAL: Span = Span::from_millis(500);
const FIRST_TEXT: &str = "XYZ";

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert {
        at: usize,
        letters: Vec<char>,
    },
    /// Inserts a letter after the node's last insertion.
    Type {
        letter: char,
    },
    Delete {
        at: usize,
        len: usize,
    },
    /// Replaces the node's replica by a decoded copy with a new id.
    Rejoin,
}
impl Update for Edit {}

#[derive(Clone, Debug)]
enum Change {
    Insert(Insertion, String),
    Delete(Deletion),
}

#[derive(Clone, Debug)]
enum Message {
    Change { index: usize, change: Change },
    Ack { index: usize },
}

struct Document {
    replica: Replica,
    text: String,
    cursor: usize,
    /// The letters of each insertion that was received, which the backlog does not keep.
    letters: HashMap<Text, String>,
}

impl Document {
    fn edit(&mut self, edit: Edit, rng: &mut Stream) -> Option<Change> {
        match edit {
            Edit::Insert { at, letters } => {
                Some(self.insert(at % (self.text.len() + 1), String::from_iter(letters)))
            }
            Edit::Type { letter } => Some(self.insert(self.cursor.min(self.text.len()), letter.into())),
            Edit::Delete { at, len } => {
                let start = at % (self.text.len() + 1);
                let range = start..self.text.len().min(start + len % 4);
                self.text.replace_range(range.clone(), "");
                Some(Change::Delete(self.replica.deleted(range)))
            }
            Edit::Rejoin => {
                self.replica = Replica::decode(draw_id(rng), &self.replica.encode()).unwrap();
                None
            }
        }
    }

    fn insert(&mut self, at: usize, letters: String) -> Change {
        self.text.insert_str(at, &letters);
        self.cursor = at + letters.len();
        Change::Insert(self.replica.inserted(at, letters.len()), letters)
    }

    fn integrate(&mut self, change: Change) {
        match change {
            Change::Insert(insertion, letters) => {
                if let Some(at) = self.replica.integrate_insertion(&insertion) {
                    self.text.insert_str(at, &letters);
                }
                self.letters.insert(insertion.text().clone(), letters);
            }
            Change::Delete(deletion) => delete(&mut self.text, self.replica.integrate_deletion(&deletion)),
        }

        // One insertion can make another ready, so each needs a new iterator.
        while let Some((text, at)) = self.replica.backlogged_insertions().next() {
            self.text.insert_str(at, &self.letters[&text]);
        }
        for ranges in self.replica.backlogged_deletions() {
            delete(&mut self.text, ranges);
        }
    }
}

fn delete(text: &mut String, ranges: Vec<Range<usize>>) {
    for range in ranges.into_iter().rev() {
        text.replace_range(range, "");
    }
}

fn draw_id(rng: &mut Stream) -> u64 {
    2 + rng.below(1 << 40)
}

/// A node that sends each change to each peer until it is acknowledged.
struct Editor<const DROPS_DUPLICATES: bool> {
    document: Document,
    own_changes: Vec<Change>,
    unacked: BTreeSet<(NodeId, usize)>,
    received: BTreeSet<(NodeId, usize)>,
}

impl<const DROPS_DUPLICATES: bool> Editor<DROPS_DUPLICATES> {
    fn send(&self, peer: NodeId, index: usize, ctx: &mut Context<'_, Self>) {
        ctx.send(peer, Opaque(Message::Change { index, change: self.own_changes[index].clone() }));
    }
}

impl<const DROPS_DUPLICATES: bool> Node for Editor<DROPS_DUPLICATES> {
    type Workload = Convergence<Edit, String>;
    type Config = ();
    type Message = Opaque<Message>;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), RESEND_INTERVAL);
        let replica = Replica::new(1, FIRST_TEXT.len()).fork(draw_id(ctx.rng()));
        let document = Document { replica, text: FIRST_TEXT.into(), cursor: 0, letters: HashMap::new() };
        Editor { document, own_changes: Vec::new(), unacked: BTreeSet::new(), received: BTreeSet::new() }
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Update { update } = request else {
            return ctx.reply(call, Response::ReadOk { state: self.document.text.clone() });
        };

        if let Some(change) = self.document.edit(update, ctx.rng()) {
            let index = self.own_changes.len();
            self.own_changes.push(change);
            for peer in ctx.peers() {
                self.unacked.insert((peer, index));
                self.send(peer, index, ctx);
            }
        }
        ctx.reply(call, Response::UpdateOk);
    }

    fn on_message(&mut self, from: NodeId, Opaque(message): Opaque<Message>, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Change { index, change } => {
                if self.received.insert((from, index)) || !DROPS_DUPLICATES {
                    self.document.integrate(change);
                }
                ctx.send(from, Opaque(Message::Ack { index }));
            }
            Message::Ack { index } => _ = self.unacked.remove(&(from, index)),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for &(peer, index) in &self.unacked {
            self.send(peer, index, ctx);
        }
        ctx.set_timer((), RESEND_INTERVAL);
    }
}

fn assert_convergence<N: Node<Workload = Convergence<Edit, String>>>(name: &str) {
    let scenario = serde_json::json!({
        "name": name, "nodes": 3, "protocol": { "editor": {} },
        "network": { "latency": { "exponential": { "mean": "20ms" } } },
        "workload": { "convergence": {} },
        "nemesis": { "kinds": ["partition", "pause", "flaky", "slow"], "interval": "1s" }
    });
    storms::<N>(&scenario.to_string()).assert_pass_within(Budget::Seconds(15));
}

#[test]
fn defect_duplicate_of_a_backlogged_edit_panics() {
    assert_convergence::<Editor<false>>("cola-duplicates");
}

#[test]
fn texts_converge_without_duplicates() {
    assert_convergence::<Editor<true>>("cola");
}
