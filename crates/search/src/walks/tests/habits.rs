//! Walks adapt to whether nodes read their wall clocks, and to how many of them ignore clients.

use rumormill_engine::node::ErrorCode;
use rumormill_engine::workload::lin_kv::{LinKv, Request, Response};
use serde::{Deserialize, Serialize};

use super::*;

const TICK: Span = Span::from_millis(50);

#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
enum Quirk {
    #[default]
    None,
    ReadsClockAtRestart,
    NeedsRightClockAtRestart,
    NeedsExactTimers,
    FollowersAreSilent,
    /// A follower stays silent if it has restarted exactly five times.
    FollowerDies,
}

/// A store on n0. The other nodes refuse clients.
struct Store {
    disk: Disk,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Disk {
    start_count: u32,
    writes: Vec<(rumormill_node::Value, rumormill_node::Value)>,
}

impl Node for Store {
    type Workload = LinKv;
    type Config = Quirk;
    type Message = ();
    /// The true time at which it is due.
    type Timer = Time;
    type Durable = Disk;

    fn start(quirk: &Quirk, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        match quirk {
            Quirk::ReadsClockAtRestart if disk.start_count > 0 => _ = ctx.now(),
            Quirk::NeedsRightClockAtRestart if disk.start_count > 0 => assert_eq!(ctx.now(), ctx.host_time()),
            _ => {}
        }
        ctx.set_timer(ctx.host_time() + TICK, TICK);
        disk.start_count += 1;
        Store { disk }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if ctx.me() != NodeId(0) {
            let is_dead = *ctx.config() == Quirk::FollowerDies && self.disk.start_count == 6;
            if !is_dead && *ctx.config() != Quirk::FollowersAreSilent {
                ctx.reject(call, ErrorCode::TemporarilyUnavailable, "ask n0");
            }
            return;
        }

        match request {
            Request::Read { key } => match self.disk.writes.iter().rfind(|(written, _)| *written == key) {
                Some((_, value)) => ctx.reply(call, Response::ReadOk { value: value.clone() }),
                None => ctx.reject(call, ErrorCode::KeyDoesNotExist, "no such key"),
            },
            Request::Write { key, value } => {
                self.disk.writes.push((key, value));
                ctx.reply(call, Response::WriteOk);
            }
            Request::Cas { .. } => ctx.reject(call, ErrorCode::NotSupported, "use a write"),
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, due: Time, ctx: &mut Context<'_, Self>) {
        assert!(*ctx.config() != Quirk::NeedsExactTimers || ctx.host_time() == due);
        ctx.set_timer(ctx.host_time() + TICK, TICK);
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

fn prepare(quirk: Quirk, kinds: &[&str], seed: u64) -> Walks {
    let file = json!({
        "name": "x", "seed": seed, "nodes": 3, "protocol": { "store": quirk },
        "settle": "1s", "timeout": "100ms",
        "workload": { "lin-kv": { "rate": 20.0, "time_limit": "4s" } },
        "nemesis": { "kinds": kinds, "interval": "500ms" }
    });
    let scenario = read(of::<Store>(), "x", &file.to_string()).unwrap();
    Walks::new(&scenario, OpenSettings::default(), SMALL_BATCH_COUNT).unwrap()
}

fn search(quirk: Quirk, kinds: &[&str], seed: u64) -> ChosenWalk {
    prepare(quirk, kinds, seed).search(of::<Store>()).unwrap()
}

/// Returns the faults of the first walk of a batch.
fn list_first_faults(quirk: Quirk, kinds: &[&str], seed: u64) -> Vec<Fault> {
    screen_first_walk(of::<Store>(), &prepare(quirk, kinds, seed)).0.faults
}

fn count_skews(faults: &[Fault]) -> usize {
    faults.iter().filter(|fault| matches!(fault.fault, FaultKind::Skew(_))).count()
}

#[test]
fn wrong_clocks_take_no_turn_of_nodes_that_read_none() {
    for seed in 0..20 {
        // A read in another run of this thread does not count.
        rumormill_node::node::wall_clock::note_wall_clock_read();
        let faults = list_first_faults(Quirk::None, &["crash", "skew"], seed);
        if count_skews(&faults) == 0 {
            assert_eq!(faults, list_first_faults(Quirk::None, &["crash"], seed));
        } else {
            assert_eq!(count_skews(&faults[1..]), 0, "only the drift of the whole walk, in seed {seed}");
        }
    }
}

#[test]
fn wrong_clocks_take_turns_after_a_read_or_if_nothing_else_can() {
    for (quirk, kinds) in [(Quirk::ReadsClockAtRestart, &["crash", "skew"][..]), (Quirk::None, &["skew"])] {
        assert!((0..10).any(|seed| count_skews(&list_first_faults(quirk, kinds, seed)) > 1), "{quirk:?}");
    }
}

#[test]
fn bugs_with_a_rare_read_of_the_clock_and_with_drifting_timers_are_found() {
    for quirk in [Quirk::NeedsRightClockAtRestart, Quirk::NeedsExactTimers] {
        assert!(search(quirk, &["crash", "skew"], 0).failing.is_some(), "{quirk:?}");
    }
}

#[test]
fn the_screening_notices_a_node_that_has_gone_silent() {
    assert!(search(Quirk::FollowerDies, &["crash"], 0).failing.is_some());
}

#[test]
fn followers_that_are_always_silent_cost_no_whole_runs() {
    let silent = search(Quirk::FollowersAreSilent, &["crash"], 0);
    let refusing = search(Quirk::None, &["crash"], 0);
    assert!(silent.failing.is_none() && 5 * silent.walk_count > 4 * refusing.walk_count);
}
