//! The judge of a model agrees with a brute-force search, and says so when it cannot decide.

use std::collections::VecDeque;

use rumormill::id::ClientId;
use rumormill::node::{Call, Context, Node};
use rumormill::rng::{Key, Stream};
use rumormill::run::Summary;
use rumormill::time::Time;
use rumormill::workload::model::{Linearizable, Model};
use rumormill::workload::{Entry, HistoryIndex, Outcome, Phase, Reason, RunContext, Verdict};
use rumormill::{Members, NodeId, Value};
use rumormill_search::summarize;
use serde::{Deserialize, Serialize};
use support::{choose_size, run_text};

/// Two queues. With `HINTS`, the model declares its reads and its keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Queues<const HINTS: bool>([VecDeque<u64>; 2]);

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
enum Request {
    Push { queue: usize, item: u64 },
    Pop { queue: usize },
    List { queue: usize },
    Swap,
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Response {
    Items { items: Vec<u64> },
}

type History = Vec<Entry<Request, Response>>;

impl<const HINTS: bool> Model for Queues<HINTS> {
    const NAME: &'static str = "queues";
    type Request = Request;
    type Response = Response;

    fn apply(&mut self, request: &Request) -> Response {
        let mut items = Vec::new();
        match *request {
            Request::Push { queue, item } => self.0[queue].push_back(item),
            Request::Pop { queue } => items.extend(self.0[queue].pop_front()),
            Request::List { queue } => items.extend(&self.0[queue]),
            Request::Swap => self.0.reverse(),
        }
        Response::Items { items }
    }

    fn draw(rng: &mut Stream) -> Request {
        let queue = usize::from(rng.below(4) == 0);
        match rng.below(16) {
            0 => Request::Swap,
            1..6 => Request::Push { queue, item: rng.below(3) },
            6..12 => Request::Pop { queue },
            _ => Request::List { queue },
        }
    }

    fn is_read(request: &Request) -> bool {
        HINTS && matches!(request, Request::List { .. })
    }

    fn key(request: &Request) -> Option<Value> {
        let (Request::Push { queue, .. } | Request::Pop { queue } | Request::List { queue }) = request else {
            return None;
        };
        HINTS.then(|| Value::from(*queue as i64))
    }
}

fn to_entry(request: Request, indices: [u64; 2], outcome: Outcome<Response>) -> Entry<Request, Response> {
    let [invoked, completed] = indices.map(|index| HistoryIndex { index, at: Time::from_nanos(index) });
    Entry {
        client: ClientId(0),
        node: NodeId((invoked.index / 2 % 3) as u32),
        request,
        phase: Phase::Storm,
        invoked,
        completed,
        outcome,
    }
}

/// Draws a linearizable history. Of `one_in` operations, one fails, one times out without an effect, and one
/// takes effect after its timeout.
fn draw_history(rng: &mut Stream, count: u64, one_in: u64) -> History {
    let mut model = Queues::<false>::default();
    let mut history = Vec::new();
    for number in 0..count {
        let request = Queues::<false>::draw(rng);
        let to_index = |instant: u64| 2 * (instant * count + number);
        let invoked = to_index(number + 3 - rng.below(4));
        let completed = to_index(number + 3 + rng.below(3)) + 1;
        history.push(match rng.below(one_in) {
            0 => to_entry(request, [invoked, completed], Outcome::Fail(Reason::NoAnswer)),
            1 => to_entry(request, [invoked, completed], Outcome::Info(Reason::TimedOut)),
            2 => {
                model.apply(&request);
                to_entry(request, [invoked, invoked + 1], Outcome::Info(Reason::TimedOut))
            }
            _ => to_entry(request, [invoked, completed], Outcome::Ok(model.apply(&request))),
        });
    }

    history.sort_by_key(|entry| entry.invoked);
    history
}

/// The definition: tries each operation that no acknowledged one precedes as the next.
fn has_order(model: &Queues<false>, rest: &[Entry<Request, Response>]) -> bool {
    let acknowledged = rest.iter().filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
    let Some(first_end) = acknowledged.map(|entry| entry.completed).min() else { return true };
    rest.iter().enumerate().any(|(index, entry)| {
        let mut next = model.clone();
        let response = next.apply(&entry.request);
        let is_legal = matches!(entry.outcome, Outcome::Info(_)) || entry.outcome == Outcome::Ok(response);
        is_legal
            && entry.invoked < first_end
            && has_order(&next, &[&rest[..index], &rest[index + 1..]].concat())
    })
}

fn judge<const HINTS: bool>(history: &History) -> Summary {
    let members = Members::all(3);
    summarize::<Linearizable<Queues<HINTS>>>(
        &Default::default(),
        history,
        &(),
        &RunContext::new(&members),
        Default::default(),
        None,
    )
}

#[test]
fn the_judge_agrees_with_brute_force() {
    let count = choose_size(300, 2_000, 20_000);
    let mut failure_count = 0;
    for seed in 0..count {
        let mut rng = Key::new(seed, "models").stream();
        let length = 2 + rng.below(8);
        let mut history = draw_history(&mut rng, length, 8);
        let items = (0..rng.below(2)).map(|_| rng.below(3)).collect();
        let changed = &mut history[rng.below(length) as usize];
        changed.outcome = Outcome::Ok(Response::Items { items });

        let expected = if has_order(&Queues::default(), &history) { Verdict::Pass } else { Verdict::Fail };
        failure_count += u64::from(expected == Verdict::Fail);
        for summary in [judge::<false>(&history), judge::<true>(&history)] {
            assert_eq!(summary.verdict, expected, "seed {seed}: {history:#?}");
            if expected == Verdict::Pass {
                continue;
            }

            // What clients knew at the time of the evidence already has no order.
            let certain_at = summary.evidence().unwrap().certain_at;
            let mut known = history.clone();
            for entry in known.iter_mut().filter(|entry| entry.completed.at > certain_at) {
                entry.outcome = Outcome::Info(Reason::TimedOut);
            }

            assert!(!has_order(&Queues::default(), &known), "seed {seed}: {history:#?}");
        }
    }

    assert!((count / 4..3 * count / 4).contains(&failure_count), "{failure_count}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn long_histories_with_unknown_outcomes_pass() {
    for seed in 0..10 {
        let history = draw_history(&mut Key::new(seed, "models").stream(), 500, 30);
        assert_eq!(judge::<true>(&history).verdict, Verdict::Pass, "seed {seed}");
    }
}

/// Returns pushes of different items that all time out, and then a read.
fn list_after_timeouts(count: u64, items: Vec<u64>) -> History {
    let push = |item| {
        to_entry(Request::Push { queue: 0, item }, [2 * item, 2 * item + 1], Outcome::Info(Reason::TimedOut))
    };
    let read = to_entry(
        Request::List { queue: 0 },
        [2 * count, 2 * count + 1],
        Outcome::Ok(Response::Items { items }),
    );
    (0..count).map(push).chain([read]).collect()
}

#[test]
#[ignore = "slow without the optimiser"]
fn timeouts_that_took_effect_in_their_order_pass() {
    assert_eq!(judge::<true>(&list_after_timeouts(12, (0..12).collect())).verdict, Verdict::Pass);
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_search_that_is_too_large_has_no_verdict() {
    assert_eq!(judge::<true>(&list_after_timeouts(4, vec![999])).verdict, Verdict::Fail);
    let summary = judge::<true>(&list_after_timeouts(200, vec![999]));
    assert_eq!(summary.verdict, Verdict::Unknown);
    assert!(summary.problems[0].text.contains("200 updates with an unknown outcome"));
}

#[test]
fn a_model_that_panics_fails_the_run() {
    let outcome = Outcome::Ok(Response::Items { items: Vec::new() });
    let summary = judge::<true>(&vec![to_entry(Request::Pop { queue: 2 }, [0, 1], outcome)]);
    assert_eq!((summary.verdict, &*summary.problems[0].kind), (Verdict::Fail, "broken model"));
}

/// A node whose queues stay empty.
struct Forgetful;

impl Node for Forgetful {
    type Workload = Linearizable<Queues<true>>;
    type Config = ();
    type Message = Request;
    type Timer = ();
    type Durable = ();

    fn start((): &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Forgetful
    }
    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, Response::Items { items: Vec::new() });
    }
    fn on_message(&mut self, _: NodeId, _: Request, _: &mut Context<'_, Self>) {}
    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn the_last_update_is_read_even_after_a_run_without_faults() {
    let summary = run_text::<Forgetful>(
        r#"{ "name": "x", "nodes": 1, "protocol": { "forgetful": {} }, "workload": { "queues": { "time_limit": "1s" } },
             "operations": [{ "at": "0s", "node": "n0", "request": { "type": "Push", "queue": 0, "item": 1 } }] }"#,
    );
    assert_eq!(summary.verdict, Verdict::Fail);
    assert_eq!(summary.problems[0].kind, "no order");
}
