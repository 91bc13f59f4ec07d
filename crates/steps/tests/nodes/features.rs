//! Rolling upgrades that turn on a feature. A member asks its peers for their versions, and turns the feature
//! on when enough of them have the new one.

use std::collections::BTreeMap;

use rumormill::node::{Data, halt};
use rumormill::prelude::*;
use rumormill::test::Sim;
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, new_test};

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Habit {
    Right,
    /// An old member that starts takes the feature for enabled if all others support it.
    MisjudgesAtStart,
    /// A majority turns the feature on, and an old member halts when it hears of that.
    HaltsInMinority,
    /// It already halts when it hears of any new member.
    HaltsAtOnce,
    ResetsTerm,
    /// The new version never serves its request.
    NeverUses,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum OldRequest {
    Ping,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Request {
    Ping,
    UseFeature,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Response {
    Done,
}

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Status { is_new: bool, is_enabled: bool },
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Disk {
    is_enabled: bool,
    term: u64,
}

/// `Q` is the type of its requests, and tells the versions apart.
struct Member<Q> {
    disk: Disk,
    new_peers: BTreeMap<NodeId, bool>,
    requests: std::marker::PhantomData<Q>,
}

trait Version: Data {
    const IS_NEW: bool;

    fn uses_feature(&self) -> bool;
}

impl Version for OldRequest {
    const IS_NEW: bool = false;

    fn uses_feature(&self) -> bool {
        false
    }
}

impl Version for Request {
    const IS_NEW: bool = true;

    fn uses_feature(&self) -> bool {
        matches!(self, Request::UseFeature)
    }
}

impl<Q: Version> Node for Member<Q> {
    type Workload = Api<Q, Response>;
    type Config = Habit;
    type Message = Message;
    type Timer = ();
    type Durable = Disk;

    fn start(habit: &Habit, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        assert!(Q::IS_NEW || !disk.is_enabled, "the old version cannot read the new format");
        disk.term = if Q::IS_NEW && *habit == Habit::ResetsTerm { 0 } else { disk.term + 1 };
        ctx.set_timer((), Span::from_secs(1));
        Member { disk, new_peers: BTreeMap::new(), requests: std::marker::PhantomData }
    }

    fn on_request(&mut self, request: Q, call: Call, ctx: &mut Context<'_, Self>) {
        if request.uses_feature() && (!self.disk.is_enabled || *ctx.config() == Habit::NeverUses) {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not enabled");
        }
        ctx.reply(call, Response::Done);
    }

    fn on_message(&mut self, peer: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let Message::Status { is_new, is_enabled } = message;
        let habit = *ctx.config();
        let is_first_status = self.new_peers.insert(peer, is_new).is_none();
        let new_count = self.new_peers.values().filter(|is_new| **is_new).count();
        let are_others_new = new_count == ctx.peers().count();

        match habit {
            Habit::HaltsInMinority if Q::IS_NEW => self.disk.is_enabled |= new_count > 0,
            _ if Q::IS_NEW => self.disk.is_enabled |= are_others_new,
            Habit::HaltsInMinority if is_enabled => {
                // No disk gets what a handler has changed before it halts.
                self.disk.term = u64::MAX;
                halt("the cluster uses a feature that it lacks")
            }
            Habit::HaltsAtOnce if is_new => halt("a peer has another version"),
            Habit::MisjudgesAtStart => assert!(!(is_first_status && are_others_new), "cannot join"),
            _ => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(
            usize::MAX,
            None,
            Message::Status { is_new: Q::IS_NEW, is_enabled: self.disk.is_enabled },
        );
        ctx.set_timer((), Span::from_secs(1));
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().monotonic_across_restarts(
            "a term never falls",
            |node| node.disk.term,
            |old, new| old <= new,
        )
    }
}

type Old = Member<OldRequest>;
type New = Member<Request>;

fn describe(sim: &mut Sim<Upgrade<Old, New>>, versions: Versions<Habit, Habit>) {
    sim.nodes(3, versions).tolerates(0);
    sim.clients("app", 1, async |client| Ok(client))
        .step("ping", async |client, _| client.call(Request::Ping).await.map(drop))
        .step("use", async |client, _| client.call(Request::UseFeature).await.map(drop));
}

fn to_test(name: &str, habit: Habit) -> Test<Upgrade<Old, New>> {
    new_test(name, move |sim| describe(sim, Versions::new(habit, habit)))
}

#[test]
fn a_new_request_must_succeed_only_when_all_nodes_are_upgraded() {
    capture_notes(|| {
        assert_passes(to_test("feature", Habit::Right));
        assert_fails(to_test("no-feature", Habit::NeverUses), &["`use` on app0", "not enabled"]);
    });
}

#[test]
fn the_old_version_restarts_too() {
    capture_notes(|| {
        assert_fails(to_test("old-restart", Habit::MisjudgesAtStart), &["cannot join"]);
    });
}

#[test]
fn an_invariant_remembers_the_old_version() {
    capture_notes(|| {
        assert_fails(to_test("reset-term", Habit::ResetsTerm), &["a term never falls"]);
    });
}

#[test]
fn an_old_node_may_halt_only_in_a_minority() {
    capture_notes(|| {
        assert_passes(to_test("late-halt", Habit::HaltsInMinority));
        assert_fails(to_test("early-halt", Habit::HaltsAtOnce), &["halts: a peer has another version"]);
    });
}

#[test]
fn rollbacks_end_where_the_test_says() {
    capture_notes(|| {
        let versions = || Versions::new(Habit::Right, Habit::Right);
        let unlimited = new_test("any-rollback", move |sim| describe(sim, versions().with_rollbacks()));
        assert_fails(unlimited, &["cannot read the new format"]);

        assert_passes(new_test("early-rollback", move |sim| {
            describe(sim, versions().with_rollbacks_until(|node: &New| node.disk.is_enabled));
        }));
    });
}
