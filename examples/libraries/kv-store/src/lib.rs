//! The key-value store that the `raft` and `omnipaxos` examples replicate. It knows nothing about consensus.

pub mod storms;

use std::collections::{BTreeMap, BTreeSet};

use rumormill::Value;
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::rand::RngExt as _;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings of a node.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// `None` for a correct node.
    pub bug: Option<Bug>,
}

/// A mistake in the use of a consensus library, planted for the tests to find.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Bug {
    /// A node acknowledges entries and votes before they are on its disk.
    SendBeforeSync,
    /// A leader answers reads from its own store, although another node may have replaced it.
    StaleRead,
    /// A node applies a command again if the log has it twice.
    AppliesTwice,
    /// A node numbers its commands with a counter that a restart resets.
    ReusesIds,
}

/// An entry of the replicated log.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Command {
    /// Random, because a counter would repeat after a crash.
    id: u64,
    request: Request,
}

/// The state machine, and the calls that wait for it. After a crash it is rebuilt from the log.
#[derive(Debug, Default)]
pub struct Store {
    values: BTreeMap<Value, Value>,
    applied_ids: BTreeSet<u64>,
    pending: BTreeMap<u64, Call>,
    proposals: u64,
}

impl Store {
    /// Returns the local value of a key.
    pub fn value(&self, key: &Value) -> Option<&Value> {
        self.values.get(key)
    }

    /// Passes a request to `append`, and keeps its call until the command is applied.
    pub fn propose<N: Node<Config = Config>, E: std::fmt::Debug>(
        &mut self,
        request: Request,
        call: Call,
        ctx: &mut Context<'_, N>,
        append: impl FnOnce(Command) -> Result<(), E>,
    ) {
        self.proposals += 1;
        let id = if ctx.config().bug == Some(Bug::ReusesIds) {
            self.proposals * ctx.nodes().iter().count() as u64 + u64::from(ctx.me().0)
        } else {
            ctx.rng().random()
        };

        match append(Command { id, request }) {
            Ok(()) => _ = self.pending.insert(id, call),
            Err(error) => ctx.reject(call, ErrorCode::TemporarilyUnavailable, format!("{error:?}")),
        }
    }

    /// Applies a committed command, and answers its client if this node proposed it.
    pub fn apply<N>(&mut self, command: Command, ctx: &mut Context<'_, N>)
    where
        N: Node<Workload = LinKv, Config = Config>,
    {
        // The network may duplicate a proposal on its way to the leader.
        if !self.applied_ids.insert(command.id) && ctx.config().bug != Some(Bug::AppliesTwice) {
            return;
        }
        match self.pending.remove(&command.id) {
            Some(call) => self.answer(command.request, call, ctx),
            None => _ = self.execute(command.request),
        }
    }

    /// Executes a request on the local values, and answers its client.
    pub fn answer<N: Node<Workload = LinKv>>(
        &mut self,
        request: Request,
        call: Call,
        ctx: &mut Context<'_, N>,
    ) {
        match self.execute(request) {
            Ok(response) => ctx.reply(call, response),
            Err(code) => ctx.reject(call, code, ""),
        }
    }

    fn execute(&mut self, request: Request) -> Result<Response, ErrorCode> {
        match request {
            Request::Read { key } => {
                let value = self.value(&key).ok_or(ErrorCode::KeyDoesNotExist)?.clone();
                Ok(Response::ReadOk { value })
            }
            Request::Write { key, value } => {
                self.values.insert(key, value);
                Ok(Response::WriteOk)
            }
            Request::Cas { key, from, to } => {
                let value = self.values.get_mut(&key).ok_or(ErrorCode::KeyDoesNotExist)?;
                if *value != from {
                    return Err(ErrorCode::PreconditionFailed);
                }
                *value = to;
                Ok(Response::CasOk)
            }
        }
    }
}
