//! A lock with leases and fencing tokens, which guards a value. Each [`Bug`] breaks one of the two.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use rumormill::prelude::*;
use rumormill::test::{Sim, sleep};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, check, new_test};

const LEASE: Span = Span::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Bug {
    None,
    RestartForgetsLease,
    /// A write is fenced off only by a later write, and not by a later lease.
    WeakFencing,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Request {
    Acquire,
    Write { token: u64, value: u64 },
    Release { token: u64 },
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Response {
    Granted { token: u64, value: u64 },
    Done,
    Denied,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Claim { op: u32, token: u64 },
    Store { op: u32, token: u64, value: u64 },
    Free { token: u64 },
    Abandon { op: u32 },
    Yes { op: u32, stored: (u64, u64) },
    No { op: u32, promised: u64 },
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Disk {
    promised: u64,
    /// The latest value, after the token that has written it.
    stored: (u64, u64),
}

/// A request that waits for a majority.
struct Op {
    call: Call,
    claimed: Option<u64>,
    yes: BTreeMap<NodeId, (u64, u64)>,
    no: BTreeSet<NodeId>,
}

struct Lock {
    disk: Disk,
    leased_until: Time,
    leased_to: Option<u32>,
    highest: u64,
    ops: BTreeMap<u32, Op>,
}

fn send_to_all(ctx: &mut Context<'_, Lock>, message: Message) {
    for node in ctx.nodes().iter() {
        ctx.send(node, message.clone());
    }
}

impl Lock {
    fn give_up(&mut self, op: u32, ctx: &mut Context<'_, Self>) {
        let Some(Op { call, claimed, .. }) = self.ops.remove(&op) else { return };
        ctx.reply(call, Response::Denied);
        // Not by its token, which this node may have used before a crash.
        if claimed.is_some() {
            send_to_all(ctx, Message::Abandon { op });
        }
    }
}

impl Node for Lock {
    type Workload = Api<Request, Response>;
    type Config = Bug;
    type Message = Message;
    type Timer = u32;
    type Durable = Disk;
    const DURABILITY: Durability = Durability::OnSync;

    fn start(bug: &Bug, disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        // Leases are not stored, so a node that may have given one waits it out.
        let wait = if disk.promised > 0 && *bug != Bug::RestartForgetsLease { LEASE } else { Span::ZERO };
        Lock {
            leased_until: ctx.monotonic_now() + wait,
            leased_to: None,
            highest: disk.promised,
            disk,
            ops: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let op = ctx.rng().next_word() as u32;
        let mut claimed = None;
        match request {
            Request::Acquire => {
                self.highest = (self.highest / 10 + 1) * 10 + u64::from(ctx.me().0);
                claimed = Some(self.highest);
                send_to_all(ctx, Message::Claim { op, token: self.highest });
            }
            Request::Write { token, value } => send_to_all(ctx, Message::Store { op, token, value }),
            Request::Release { token } => {
                send_to_all(ctx, Message::Free { token });
                return ctx.reply(call, Response::Done);
            }
        }
        self.ops.insert(op, Op { call, claimed, yes: BTreeMap::new(), no: BTreeSet::new() });
        ctx.set_timer(op, Span::from_millis(300));
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let majority = ctx.nodes().majority() as usize;
        let fence = if *ctx.config() == Bug::WeakFencing { self.disk.stored.0 } else { self.disk.promised };
        match message {
            Message::Claim { op, token }
                if token > self.disk.promised && ctx.monotonic_now() >= self.leased_until =>
            {
                self.disk.promised = token;
                self.leased_until = ctx.monotonic_now() + LEASE;
                self.leased_to = Some(op);
                self.highest = self.highest.max(token);
                ctx.sync(&self.disk);
                ctx.send(from, Message::Yes { op, stored: self.disk.stored });
            }
            Message::Store { op, token, value } if token >= fence => {
                self.disk = Disk { promised: self.disk.promised.max(token), stored: (token, value) };
                ctx.sync(&self.disk);
                ctx.send(from, Message::Yes { op, stored: self.disk.stored });
            }
            Message::Claim { op, .. } | Message::Store { op, .. } => {
                ctx.send(from, Message::No { op, promised: self.disk.promised })
            }
            Message::Free { token } if token == self.disk.promised => self.leased_until = Time::ZERO,
            Message::Abandon { op } if self.leased_to == Some(op) => self.leased_until = Time::ZERO,
            Message::Free { .. } | Message::Abandon { .. } => {}
            Message::Yes { op, stored } => {
                let Some(Op { yes, .. }) = self.ops.get_mut(&op) else { return };
                yes.insert(from, stored);
                if yes.len() >= majority {
                    let Op { call, claimed, yes, .. } = self.ops.remove(&op).expect("it was just found");
                    let value = yes.into_values().max().unwrap_or_default().1;
                    ctx.reply(
                        call,
                        claimed.map_or(Response::Done, |token| Response::Granted { token, value }),
                    );
                }
            }
            Message::No { op, promised } => {
                self.highest = self.highest.max(promised);
                if self.ops.get_mut(&op).is_some_and(|op| op.no.insert(from) && op.no.len() >= majority) {
                    self.give_up(op, ctx);
                }
            }
        }
    }

    fn on_timer(&mut self, op: u32, ctx: &mut Context<'_, Self>) {
        self.give_up(op, ctx);
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().monotonic(
            "a promise stays",
            |node| node.disk.promised,
            |old, new| old <= new,
        )
    }
}

fn describe(sim: &mut Sim<Lock>, bug: Bug) {
    // The latest token, with a time before which its lease certainly lasts.
    let lease = Rc::new(Cell::new((0, Duration::ZERO)));
    sim.nodes(3, bug);
    sim.clients("app", 3, async |client| Ok(client)).step("replace", async move |client, step| {
        let replace = async |value| {
            let (token, old, until) = loop {
                let until = client.now() + Duration::from(LEASE) / 2; // a node's clock may run twice as fast
                match client.call(Request::Acquire).await? {
                    Response::Granted { token, value } => break (token, value, until),
                    _ => sleep(Duration::from_millis(step.random_below(300))).await,
                }
            };
            if client.now() < until {
                let (other, other_until) = lease.replace((token, until));
                assert!(other_until <= client.now(), "token {token} was granted during the lease of {other}");
            }

            sleep(Duration::from_millis(step.random_below(100))).await;
            let Response::Done = client.call(Request::Write { token, value }).await? else {
                return Err("fenced off").or_unknown();
            };
            lease.update(|held| if held.0 == token { (token, Duration::ZERO) } else { held });
            _ = client.try_call(Request::Release { token }).await;
            Ok(Some(old).filter(|old| *old > 0))
        };
        step.register("value").update(replace).await.map(drop)
    });
}

#[test]
fn a_correct_lock_passes() {
    capture_notes(|| {
        assert_passes(new_test("lock", |sim| describe(sim, Bug::None)));
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_lease_that_a_restart_forgets_is_granted_twice() {
    capture_notes(|| {
        let test = new_test("forgotten-lease", |sim| describe(sim, Bug::RestartForgetsLease));
        assert_fails(test, &["was granted during the lease of", "Acquire"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn weak_fencing_is_found_with_nine_of_ten_seeds() {
    capture_notes(|| {
        let is_found = |seed: &u64| {
            let test = new_test("weak-fencing", |sim| describe(sim, Bug::WeakFencing));
            check(test.seed(*seed), 100).is_some_and(|message| message.contains("an update of key"))
        };
        let found_count = (1..=10).filter(is_found).count();
        assert!(found_count >= 9, "{found_count}");
    });
}
