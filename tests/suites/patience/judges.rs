//! Which problems of each judge get more time, and which do not.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

use rumormill::cluster::secs;
use rumormill::prelude::*;
use rumormill::run::{Summary, of, read};
use rumormill::workload::Verdict;
use rumormill::workload::counter::{self, GCounter};
use rumormill::workload::g_set::{self, GSet};
use rumormill::workload::kafka::{self, Kafka};
use rumormill_search::{Judgement, no_disk_left};
use serde::{Deserialize, Serialize};
use serde_json::json;
use support::run_text;

/// What the nodes do besides being slow. They gossip every 30 s, and a run settles at 12 s.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
enum Quirk {
    #[default]
    None,
    /// The write of 2 gets no response.
    DropsResponse,
    /// As before, and n0 forgets 2 at 13 s, before it has passed it on.
    DropsResponseAndValue,
    /// n1 has all values from the start, and forgets them at 5 s.
    Forgets,
    /// n1 refuses all reads until it has heard from n0.
    RefusesReads,
    /// n1 shows the value 50 until it has heard from n0.
    Invents,
    /// As before, and an `eventually` invariant waits for the gossip.
    InventsAndAwaits,
    /// n0 never passes 2 on.
    Withholds,
    /// n1 forgets 2 soon after each read, until it hears from n0 again.
    Flaps,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Config {
    quirk: Quirk,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Values { values: BTreeSet<i64> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Gossip,
    Forget,
}

/// A workload that a set of numbers can serve.
trait OfNumbers: Workload {
    /// Returns the request that writes a number.
    fn write(number: i64) -> serde_json::Value;
    fn find_written(request: &Self::Request) -> Option<i64>;
    fn respond(request: &Self::Request, numbers: &BTreeSet<i64>) -> Self::Response;
}

/// Keeps its numbers only in memory.
struct Slow<W> {
    numbers: BTreeSet<i64>,
    quirk: Quirk,
    has_heard: bool,
    workload: PhantomData<W>,
}

impl<W: OfNumbers> Node for Slow<W> {
    type Workload = W;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Durable = ();

    fn start(&Config { quirk }: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Timer::Gossip, secs(30));
        match (quirk, ctx.me().0) {
            (Quirk::Forgets, 1) => ctx.set_timer(Timer::Forget, secs(5)),
            (Quirk::DropsResponseAndValue, 0) => ctx.set_timer(Timer::Forget, secs(13)),
            _ => {}
        }
        Slow { numbers: BTreeSet::new(), quirk, has_heard: ctx.me() == NodeId(0), workload: PhantomData }
    }

    fn on_request(&mut self, request: W::Request, call: Call, ctx: &mut Context<'_, Self>) {
        let written = W::find_written(&request);
        self.numbers.extend(written);
        let mut shown = self.numbers.clone();
        match (self.quirk, written) {
            (Quirk::DropsResponse | Quirk::DropsResponseAndValue, Some(2)) => return,
            (Quirk::DropsResponse | Quirk::DropsResponseAndValue | Quirk::Forgets, Some(_)) => {
                self.gossip(ctx)
            }
            (Quirk::RefusesReads, None) if !self.has_heard => {
                return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "catching up");
            }
            (Quirk::Invents | Quirk::InventsAndAwaits, None) if !self.has_heard => shown.extend([50]),
            (Quirk::Flaps, None) if ctx.me() == NodeId(1) => {
                ctx.set_timer(Timer::Forget, Span::from_millis(300))
            }
            _ => {}
        }
        ctx.reply(call, W::respond(&request, &shown));
    }

    fn on_message(&mut self, _: NodeId, Message::Values { values }: Message, _: &mut Context<'_, Self>) {
        self.numbers.extend(values);
        self.has_heard = true;
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        if timer == Timer::Forget {
            self.numbers.remove(&2);
        } else {
            self.gossip(ctx);
            ctx.set_timer(Timer::Gossip, secs(30));
        }
    }

    fn durable(&self) -> &() {
        &()
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().eventually("all have heard", |view| {
            view.nodes().all(|(_, node)| node.has_heard || node.quirk != Quirk::InventsAndAwaits)
        })
    }
}

impl<W: OfNumbers> Slow<W> {
    fn gossip(&self, ctx: &mut Context<'_, Self>) {
        let mut values = self.numbers.clone();
        values.retain(|number| self.quirk != Quirk::Withholds || *number != 2);
        for peer in ctx.peers() {
            ctx.send(peer, Message::Values { values: values.clone() });
        }
    }
}

impl OfNumbers for GSet {
    fn write(number: i64) -> serde_json::Value {
        json!({ "type": "add", "element": number })
    }

    fn find_written(request: &g_set::Request) -> Option<i64> {
        let g_set::Request::Add { element } = request else { return None };
        element.text().parse().ok()
    }

    fn respond(request: &g_set::Request, numbers: &BTreeSet<i64>) -> g_set::Response {
        match request {
            g_set::Request::Add { .. } => g_set::Response::AddOk,
            g_set::Request::Read => {
                g_set::Response::ReadOk { value: numbers.iter().copied().map(Value::from).collect() }
            }
        }
    }
}

impl OfNumbers for GCounter {
    fn write(number: i64) -> serde_json::Value {
        json!({ "type": "add", "delta": number })
    }

    fn find_written(request: &counter::Request) -> Option<i64> {
        if let counter::Request::Add { delta } = request { Some(*delta) } else { None }
    }

    fn respond(request: &counter::Request, numbers: &BTreeSet<i64>) -> counter::Response {
        match request {
            counter::Request::Add { .. } => counter::Response::AddOk,
            counter::Request::Read => counter::Response::ReadOk { value: numbers.iter().sum() },
        }
    }
}

/// Each number is its own offset. A poll returns one message, so a reader needs several.
impl OfNumbers for Kafka {
    fn write(number: i64) -> serde_json::Value {
        json!({ "type": "send", "key": "k", "msg": number })
    }

    fn find_written(request: &kafka::Request) -> Option<i64> {
        let kafka::Request::Send { msg, .. } = request else { return None };
        msg.text().parse().ok()
    }

    fn respond(request: &kafka::Request, numbers: &BTreeSet<i64>) -> kafka::Response {
        if let Some(offset) = Kafka::find_written(request) {
            return kafka::Response::SendOk { offset };
        }
        let kafka::Request::Poll { offsets } = request else { return kafka::Response::CommitOffsetsOk };
        let mut msgs = BTreeMap::new();
        for (key, start) in offsets {
            let next = numbers.range(*start..).take(1);
            msgs.insert(key.clone(), next.map(|number| (*number, Value::from(*number))).collect());
        }
        kafka::Response::PollOk { msgs }
    }
}

/// A user's workload: each node must name 2 in the end, and never more.
struct Highest<const IS_PATIENT: bool>;

impl<const IS_PATIENT: bool> Interface for Highest<IS_PATIENT> {
    type Request = counter::Request;
    type Response = counter::Response;
    type Event = counter::Event;
}

impl<const IS_PATIENT: bool> Workload for Highest<IS_PATIENT> {
    const NAME: &'static str = "highest";
    const ABOUT: &'static str = "every node names the highest number";
    type Config = Load;
    type Witness = Vec<(Time, NodeId, counter::Event)>;
    type Figures = ();

    fn draw(_: &Load, _: &Members, _: u32, _: Key) -> Vec<Operation<counter::Request>> {
        Vec::new()
    }

    fn final_request() -> Option<counter::Request> {
        Some(counter::Request::Read)
    }

    fn witness(_: &Members) -> Self::Witness {
        Vec::new()
    }

    fn judge(history: &[EntryOf<Self>], _: &Self::Witness, context: &RunContext<'_>) -> Judged<()> {
        let mut problems = Vec::new();
        for entry in history.iter().filter(|entry| entry.phase == Phase::Final) {
            let Outcome::Ok(counter::Response::ReadOk { value }) = entry.outcome else { continue };
            let problem = Problem::new("wrong number", format!("{} names {value}", entry.node));
            if value < 2 && IS_PATIENT {
                problems.push(context.mark_eventual(problem));
            } else if value != 2 {
                problems.push(problem);
            }
        }
        Judged::new(problems)
    }
}

impl<const IS_PATIENT: bool> OfNumbers for Highest<IS_PATIENT> {
    fn write(number: i64) -> serde_json::Value {
        GCounter::write(number)
    }

    fn find_written(request: &counter::Request) -> Option<i64> {
        GCounter::find_written(request)
    }

    fn respond(request: &counter::Request, numbers: &BTreeSet<i64>) -> counter::Response {
        GCounter::respond(request, &numbers.last().copied().into_iter().collect())
    }
}

/// Returns a scenario that writes 1 and 2 to n0.
fn to_scenario<W: OfNumbers>(quirk: Quirk, faults: serde_json::Value, reads: &[&str]) -> String {
    let mut operations = vec![
        json!({ "at": "100ms", "client": 0, "node": "n0", "request": W::write(1) }),
        json!({ "at": "200ms", "client": 0, "node": "n0", "request": W::write(2) }),
    ];
    for at in reads {
        operations.push(json!({ "at": at, "client": 1, "node": "n1", "request": { "type": "read" } }));
    }

    let scenario = json!({
        "name": "slow", "nodes": 2, "protocol": { "slow": { "quirk": quirk } },
        "workload": { W::NAME: { "time_limit": "2s" } }, "operations": operations, "faults": faults,
    });
    scenario.to_string()
}

fn run_with<W: OfNumbers>(quirk: Quirk, faults: serde_json::Value, reads: &[&str]) -> Summary {
    run_text::<Slow<W>>(&to_scenario::<W>(quirk, faults, reads))
}

fn run<W: OfNumbers>(quirk: Quirk) -> Summary {
    run_with::<W>(quirk, json!([]), &[])
}

#[track_caller]
fn assert_passes_late(summary: Summary) {
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    assert!(summary.warnings[0].starts_with("the nodes were right only"), "{:?}", summary.warnings);
}

#[track_caller]
fn assert_fails(summary: Summary, words: &str) {
    assert_eq!(summary.verdict, Verdict::Fail, "{:?}", summary.warnings);
    assert!(summary.problems[0].text.contains(words), "{:?}", summary.problems);
}

#[test]
fn a_value_without_an_acknowledgement_may_arrive_late() {
    assert_passes_late(run::<GSet>(Quirk::DropsResponse));
    assert_passes_late(run::<GCounter>(Quirk::DropsResponse));
}

#[test]
fn a_value_that_a_final_read_has_shown_must_not_vanish_during_the_wait() {
    assert_fails(run::<GSet>(Quirk::DropsResponseAndValue), "must not vanish");
}

#[test]
fn only_a_restart_excuses_a_value_that_is_lost_and_comes_back() {
    let crash = json!([{ "at": "1s", "for": "100ms", "fault": { "crash": ["n1"] } }]);
    assert_passes_late(run_with::<GSet>(Quirk::Forgets, crash, &["500ms"]));
    assert_fails(run_with::<GSet>(Quirk::Forgets, json!([]), &["500ms"]), "had it and then lost it");
}

#[test]
fn a_replica_of_a_log_may_lag() {
    assert_passes_late(run::<Kafka>(Quirk::None));
    assert_fails(run::<Kafka>(Quirk::Withholds), "Nodes had `settle` (10 s) and another");
}

#[test]
fn a_replica_of_a_log_that_has_caught_up_must_keep_its_messages() {
    assert_fails(run::<Kafka>(Quirk::Flaps), "the final polls of n1 lack");
}

#[test]
fn a_node_may_refuse_its_final_request_while_it_catches_up() {
    assert_passes_late(run::<GSet>(Quirk::RefusesReads));
    assert_passes_late(run::<GCounter>(Quirk::RefusesReads));
    assert_passes_late(run::<Kafka>(Quirk::RefusesReads));
    assert_passes_late(run::<Highest<false>>(Quirk::RefusesReads));
}

#[test]
fn a_judge_of_a_user_gets_more_time_if_it_says_so() {
    assert_passes_late(run::<Highest<true>>(Quirk::None));
    assert_fails(run::<Highest<true>>(Quirk::Withholds), "Nodes had `settle` (10 s) and another");
    assert_fails(run::<Highest<false>>(Quirk::None), "n1 names 0");
}

#[test]
fn an_unmet_invariant_gives_time_to_a_judge_that_marks_nothing() {
    assert_eq!(run::<Highest<false>>(Quirk::InventsAndAwaits).verdict, Verdict::Pass);
}

#[test]
fn an_answer_that_is_wrong_at_any_time_is_not_waited_away() {
    assert_fails(run::<Highest<true>>(Quirk::Invents), "n1 names 50");
    for quirk in [Quirk::Invents, Quirk::InventsAndAwaits] {
        assert_fails(run::<GCounter>(quirk), "shows 50");
        assert_eq!(run::<GSet>(quirk).verdict, Verdict::Fail);
    }
}

#[test]
fn a_failure_after_a_wait_is_about_a_value_that_has_not_arrived() {
    assert_fails(run::<GSet>(Quirk::Withholds), "acknowledged value 2");
}

/// Returns whether a search excuses the failure of a run in which n0 is wiped at this time.
fn is_excused_by_wipe(quirk: Quirk, at: &str) -> bool {
    let protocol = of::<Slow<GSet>>();
    let wipe = json!([{ "at": at, "for": "10ms", "fault": { "wipe": ["n0"] } }]);
    let scenario = read(protocol, "slow", &to_scenario::<GSet>(quirk, wipe, &[])).unwrap();

    let judgement = Judgement::from_summary(&protocol.run(&scenario, None, None), &scenario);
    assert_eq!(judgement.verdict, Verdict::Fail);
    no_disk_left(protocol, &scenario, &judgement.values)
}

#[test]
fn a_wipe_excuses_a_lost_value_even_if_another_one_is_late() {
    assert!(is_excused_by_wipe(Quirk::None, "150ms"));
    assert!(!is_excused_by_wipe(Quirk::Withholds, "150ms"));
}

#[test]
fn a_wipe_excuses_only_the_problems_that_a_loss_explains() {
    assert!(is_excused_by_wipe(Quirk::None, "500ms"));
    assert!(is_excused_by_wipe(Quirk::RefusesReads, "500ms"));
    assert!(!is_excused_by_wipe(Quirk::Invents, "500ms"));
}
