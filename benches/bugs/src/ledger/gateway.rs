//! A node that takes the requests of clients, and retries each under the same number until a leader answers.

use std::collections::BTreeMap;

use rumormill::prelude::*;

use super::bank::Request;
use super::{Command, Ctx, Message, REPLICAS, Timer};

const RETRY_DELAY: Span = Span::from_millis(100);
const MAX_ATTEMPTS: u32 = 12;

/// A gateway. It has no disk, so each start begins a new session.
pub struct Gateway {
    session: u64,
    seq: u64,
    leader: NodeId,
    pending: BTreeMap<u64, PendingRequest>,
}

struct PendingRequest {
    call: Call,
    request: Request,
    attempts: u32,
}

impl Gateway {
    pub(super) fn start(ctx: &mut Ctx) -> Gateway {
        Gateway { session: ctx.rng().below(1 << 40), seq: 0, leader: REPLICAS[0], pending: BTreeMap::new() }
    }

    pub(super) fn on_request(&mut self, request: Request, call: Call, ctx: &mut Ctx) {
        self.seq += 1;
        self.pending.insert(self.seq, PendingRequest { call, request, attempts: 0 });
        self.submit(self.seq, self.leader, ctx);
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Done { session, seq, response } if session == self.session => {
                let Some(pending) = self.pending.remove(&seq) else { return };
                self.leader = from;
                ctx.cancel_timer(Timer::Retry(seq));
                ctx.reply(pending.call, response);
            }
            Message::Redirect { seq, leader } => self.submit(seq, leader, ctx),
            _ => {}
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx) {
        let Timer::Retry(seq) = timer else { return };
        let to = ctx.rng().pick_one(&REPLICAS);
        self.submit(seq, to, ctx);
    }

    fn submit(&mut self, seq: u64, to: NodeId, ctx: &mut Ctx) {
        let floor = self.pending.keys().next().copied().unwrap_or(0);
        let Some(mut pending) = self.pending.remove(&seq) else { return };
        if pending.attempts == MAX_ATTEMPTS {
            return ctx.reject(pending.call, ErrorCode::Timeout, "no leader answered");
        }

        let command = Command { session: self.session, seq, floor, request: pending.request.clone() };
        ctx.send(to, Message::Submit { command });
        ctx.set_timer(Timer::Retry(seq), RETRY_DELAY);
        pending.attempts += 1;
        self.pending.insert(seq, pending);
    }
}
