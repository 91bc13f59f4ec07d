//! A map and a text of yrs. Each update is sent to every peer until it is acknowledged.
use std::collections::{BTreeMap, BTreeSet};

use rumormill::node::{Ambient, Call, Context, Node};
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use rumormill::{NodeId, time::Span};
use serde::{Deserialize, Serialize};
use yrs::updates::decoder::Decode;
use yrs::{Doc, GetString, Map, Text, Transact};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Put { key: char, value: u8 },
    Remove { key: char },
    Insert { at: u32, letter: char },
    Delete { at: u32 },
}
impl Update for Edit {}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Update { id: usize, bytes: Vec<u8> },
    Ack { id: usize },
}

struct Replica {
    doc: Doc,
    /// Every update that was applied, and whether it was made here.
    log: Vec<(bool, Vec<u8>)>,
    unacked: BTreeSet<(NodeId, usize)>,
}

fn apply(doc: &Doc, bytes: &[u8]) {
    #[allow(clippy::let_unit_value, reason = "later versions of yrs return a `Result`")]
    let _ = doc.transact_mut().apply_update(yrs::Update::decode_v1(bytes).unwrap());
}

impl Node for Replica {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;
    type Workload = Convergence<Edit, (BTreeMap<String, String>, String)>;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = Vec<(bool, Vec<u8>)>;

    fn start(_: &(), log: Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        // `Doc::new` draws its id from fastrand, which the manual says is not covered.
        let doc = Doc::with_client_id(ctx.rng().below(1 << 32));
        let mut unacked = BTreeSet::new();
        for (id, (own, bytes)) in log.iter().enumerate() {
            apply(&doc, bytes);
            unacked.extend(ctx.peers().filter(|_| *own).map(|peer| (peer, id)));
        }
        ctx.set_timer((), Span::from_millis(500));
        Replica { doc, log, unacked }
    }
    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        let map = self.doc.get_or_insert_map("map");
        let text = self.doc.get_or_insert_text("text");
        let mut txn = self.doc.transact_mut();
        let Request::Update { update } = request else {
            let entries = map.iter(&txn).map(|(key, value)| (key.into(), value.to_string(&txn))).collect();
            return ctx.reply(call, Response::ReadOk { state: (entries, text.get_string(&txn)) });
        };

        let len = text.len(&txn);
        match update {
            Edit::Put { key, value } => _ = map.insert(&mut txn, key.to_string(), value.to_string()),
            Edit::Remove { key } => _ = map.remove(&mut txn, &key.to_string()),
            Edit::Insert { at, letter } => text.insert(&mut txn, at % (len + 1), &letter.to_string()),
            Edit::Delete { at } if len > 0 => text.remove_range(&mut txn, at % len, 1),
            Edit::Delete { .. } => {}
        }

        let id = self.log.len();
        let bytes = txn.encode_update_v1();
        for peer in ctx.peers() {
            self.unacked.insert((peer, id));
            ctx.send(peer, Message::Update { id, bytes: bytes.clone() });
        }

        self.log.push((true, bytes));
        ctx.reply(call, Response::UpdateOk);
    }
    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Update { id, bytes } => {
                apply(&self.doc, &bytes);
                self.log.push((false, bytes));
                ctx.send(from, Message::Ack { id });
            }
            Message::Ack { id } => _ = self.unacked.remove(&(from, id)),
        }
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for &(peer, id) in &self.unacked {
            ctx.send(peer, Message::Update { id, bytes: self.log[id].1.clone() });
        }
        ctx.set_timer((), Span::from_millis(500));
    }
    fn durable(&self) -> &Self::Durable {
        &self.log
    }
}

fn main() -> std::process::ExitCode {
    rumormill::cli::main(rumormill::protocol::all().and_default::<Replica>("yrs"))
}
