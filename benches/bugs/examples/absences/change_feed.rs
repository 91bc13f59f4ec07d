//! A map in which the last writer wins. A replica numbers its changes, and polls its peers for theirs.
//!
//! With the bug, a restart takes the number of rows for the number of the last change.

use std::collections::BTreeMap;

use rumormill::prelude::*;
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};

use crate::Config;

const POLL_PERIOD: Span = Span::from_millis(500);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Edit {
    Put { key: char, value: u8 },
}
impl Update for Edit {}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Row {
    key: char,
    value: u8,
    revision: u64,
    /// The number of the change that stored the row on this replica.
    seq: u64,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Poll { since: u64 },
    Changes { rows: Vec<Row>, last_seq: u64 },
}

pub struct Replica {
    rows: BTreeMap<char, Row>,
    last_seq: u64,
    cursors: BTreeMap<NodeId, u64>,
}

impl Node for Replica {
    type Workload = Convergence<Edit, BTreeMap<char, u8>>;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = BTreeMap<char, Row>;

    fn start(config: &Config, rows: Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        let highest = rows.values().map(|row| row.seq).max().unwrap_or(0);
        let last_seq = if config.bug { rows.len() as u64 } else { highest };

        ctx.set_timer((), POLL_PERIOD);
        Replica { rows, last_seq, cursors: ctx.peers().map(|peer| (peer, 0)).collect() }
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Update { update: Edit::Put { key, value } } => {
                let revision = self.rows.get(&key).map_or(1, |row| row.revision + 1);
                self.merge_row(Row { key, value, revision, seq: 0 });
                ctx.reply(call, Response::UpdateOk);
            }
            Request::Read => {
                let state = self.rows.values().map(|row| (row.key, row.value)).collect();
                ctx.reply(call, Response::ReadOk { state });
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Poll { since } => {
                let rows = self.rows.values().filter(|row| row.seq > since).cloned().collect();
                ctx.send(from, Message::Changes { rows, last_seq: self.last_seq });
            }
            Message::Changes { rows, last_seq } => {
                for row in rows {
                    self.merge_row(row);
                }
                self.cursors.insert(from, last_seq.max(self.cursors[&from]));
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for (&peer, &since) in &self.cursors {
            ctx.send(peer, Message::Poll { since });
        }
        ctx.set_timer((), POLL_PERIOD);
    }

    fn durable(&self) -> &Self::Durable {
        &self.rows
    }
}

impl Replica {
    fn merge_row(&mut self, row: Row) {
        if self.rows.get(&row.key).is_none_or(|old| (old.revision, old.value) < (row.revision, row.value)) {
            self.last_seq += 1;
            self.rows.insert(row.key, Row { seq: self.last_seq, ..row });
        }
    }
}
