//! Chain replication without reconfiguration. A gateway sends each request to the first replica, which
//! appends it to its log. Each replica passes its log on to the next, and the last one answers. While a
//! replica is down, requests wait.

use std::collections::BTreeMap;

use rumormill::prelude::*;
use rumormill::workload::model::Linearizable;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Bank;
use crate::accounts::{Accounts, Request, Response};

const RETRY_INTERVAL: Span = Span::from_millis(300);

#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Config {
    /// Number of gateways. The other nodes are replicas.
    pub(crate) gateways: u32,
    /// Maximum number of open requests of a gateway. It refuses further ones.
    window: usize,
    /// A bug: any replica answers reads from its own state.
    local_reads: bool,
}

impl Default for Config {
    fn default() -> Config {
        Config { gateways: 2, window: 4, local_reads: false }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
pub(crate) struct Command {
    gateway: NodeId,
    id: u64,
    request: Request,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    Submit {
        id: u64,
        request: Request,
    },
    Append {
        index: usize,
        command: Command,
    },
    /// Asks the previous replica for the command at this index.
    Missing {
        index: usize,
    },
    Done {
        id: u64,
        response: Response,
    },
}

pub(crate) struct Gateway {
    last_id: u64,
    open: BTreeMap<u64, (Request, Call)>,
}

impl Gateway {
    fn submit(id: u64, request: Request, ctx: &mut Context<'_, Self>) {
        let replicas = Bank::nodes_of::<Replica>(ctx);
        let is_local = ctx.config().local_reads && request == Request::Read;
        let replica = if is_local { ctx.rng().pick_one(&replicas) } else { replicas[0] };
        ctx.send(replica, Message::Submit { id, request });
        ctx.set_timer(id, RETRY_INTERVAL);
    }
}

impl Node for Gateway {
    type Workload = Linearizable<Accounts>;
    type Config = Config;
    type Message = Message;
    /// The id of the request to send again.
    type Timer = u64;
    type Durable = u64;

    fn start(_: &Config, last_id: u64, _: &mut Context<'_, Self>) -> Self {
        Gateway { last_id, open: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.open.len() >= ctx.config().window {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "too many open requests");
        }
        self.last_id += 1;
        self.open.insert(self.last_id, (request, call));
        Gateway::submit(self.last_id, request, ctx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if let Message::Done { id, response } = message
            && let Some((_, call)) = self.open.remove(&id)
        {
            ctx.cancel_timer(id);
            ctx.reply(call, response);
        }
    }

    fn on_timer(&mut self, id: u64, ctx: &mut Context<'_, Self>) {
        if let Some((request, _)) = self.open.get(&id) {
            Gateway::submit(id, *request, ctx);
        }
    }

    fn durable(&self) -> &u64 {
        &self.last_id
    }

    fn inspect_state(&self) -> impl Serialize {
        serde_json::json!({ "open": self.open.len() })
    }
}

#[derive(Default)]
pub(crate) struct Replica {
    log: Vec<Command>,
    accounts: Accounts,
    /// The index and the response of each command, by its gateway and its id. A retry must not be executed
    /// again.
    executed: BTreeMap<(NodeId, u64), (usize, Response)>,
}

impl Replica {
    /// Appends and executes a command, unless the log has it. Returns its index.
    fn append(&mut self, command: Command) -> usize {
        let (index, _) = self.executed.entry((command.gateway, command.id)).or_insert_with(|| {
            self.log.push(command);
            (self.log.len() - 1, self.accounts.execute(&command.request))
        });
        *index
    }

    fn pass_on(&self, index: usize, ctx: &mut Context<'_, Self>) {
        let command = self.log[index];
        if let Some(next) = Bank::nodes_of::<Replica>(ctx).into_iter().find(|node| *node > ctx.me()) {
            return ctx.send(next, Message::Append { index, command });
        }
        let (_, response) = self.executed[&(command.gateway, command.id)].clone();
        ctx.send(command.gateway, Message::Done { id: command.id, response });
    }
}

impl Node for Replica {
    type Workload = Linearizable<Accounts>;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = Vec<Command>;

    fn start(_: &Config, log: Vec<Command>, _: &mut Context<'_, Self>) -> Self {
        let mut replica = Replica::default();
        for command in log {
            replica.append(command);
        }
        replica
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Submit { id, request: Request::Read } if ctx.config().local_reads => {
                ctx.send(from, Message::Done { id, response: self.accounts.execute(&Request::Read) });
            }
            Message::Submit { id, request } => {
                let index = self.append(Command { gateway: from, id, request });
                self.pass_on(index, ctx);
            }
            Message::Append { index, .. } if index > self.log.len() => {
                ctx.send(from, Message::Missing { index: self.log.len() });
            }
            Message::Append { index, command } => {
                self.append(command);
                self.pass_on(index, ctx);
            }
            Message::Missing { index } if index < self.log.len() => self.pass_on(index, ctx),
            Message::Missing { .. } | Message::Done { .. } => {}
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &Vec<Command> {
        &self.log
    }

    fn inspect_state(&self) -> impl Serialize {
        serde_json::json!({ "entries": self.log.len() })
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("no replica is ahead of the one before it", |view| {
            view.nodes().is_sorted_by(|(_, earlier), (_, later)| earlier.log.len() >= later.log.len())
        })
    }
}
