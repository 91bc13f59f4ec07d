//! Unique ids: clients request ids from any node, and no id may be handed out twice (Maelstrom's unique-ids
//! workload).
//!
//! The workload knows no protocol, and no order or format of ids: any JSON value is valid.
//! There is no final read, because the responses contain everything that the judge needs.

use std::cmp::{Ordering, Reverse};

pub use rumormill_node::workload::unique_ids::{Event, Request, Response, UniqueIds};
use serde::Serialize;
use serde_json::Value as Json;

use crate::base::hash::IndexMap;
use crate::base::id::{Members, NodeId};
use crate::base::rng::Key;
use crate::base::rounded::TimeFormat;
use crate::base::value::Value;
use crate::workload::load::Load;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::validity::Validity;
use crate::workload::{
    Citation, EntryOf, Figure, HistoryIndex, Judged, Metric, Operation, Outcome, Problem, ReadOrWrite,
    RunContext, RunFigures, Synopsis, Verdict, Workload,
};

/// Figures of a unique-ids run, under Jepsen's names.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    valid: Validity,
    attempted_count: u64,
    acknowledged_count: u64,
    duplicated_count: u64,
    /// Each id that was handed out more than once, with the number of times; most frequent first.
    duplicated: Vec<(Value, u64)>,
    /// The smallest and the greatest id.
    range: Option<(Value, Value)>,
}

impl Workload for UniqueIds {
    const IS_IN_MAELSTROM: bool = true;
    const NAME: &'static str = "unique-ids";
    const ABOUT: &'static str = "clients request ids; every id must be unique";
    const METRICS: &'static [Figure] = &[
        Figure::count("attempts", "the requests for an id").headline(),
        Figure::gain("acknowledged", "the ids that clients received").headline(),
        Figure::count("duplicated", "the ids that clients received more than once").headline(),
    ];
    type Config = Load;
    type Witness = ();
    type Figures = Figures;

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        load.draw(members, clients, key, |_| (Request::Generate, ReadOrWrite::Changes))
    }

    fn recovery_plan(_: &Load, _: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        Some(RecoveryPlan::asking(Request::Generate))
    }

    fn ignores_late_response(_: ReadOrWrite) -> bool {
        true
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        Synopsis::new(run.describe_answers("right"))
    }

    fn witness(_: &Members) {}

    /// Fails the run if clients received an id more than once.
    /// The strict verdict is unknown if they received no id, and Maelstrom's if its checker cannot sort the
    /// ids.
    fn judge(history: &[EntryOf<UniqueIds>], (): &(), run_context: &RunContext<'_>) -> Judged<Figures> {
        let receipts_by_id = group_receipts(history);
        let attempts = history.len() as u64;
        let acknowledged = receipts_by_id.values().map(|receipts| receipts.len() as u64).sum();

        let duplicates = find_duplicates(&receipts_by_id);
        let verdict = if duplicates.is_empty() { Verdict::Pass } else { Verdict::Fail };
        let (range, is_comparable) = id_range(&receipts_by_id);

        // Jepsen's checker crashes when it compares ids of different types.
        let (maelstrom, maelstrom_reason) = if is_comparable {
            (verdict, None)
        } else {
            (Verdict::Unknown, Some("its checker crashes on ids that it cannot sort".to_owned()))
        };

        let problems =
            duplicates.iter().map(|(id, receipts)| duplicate_problem(id, receipts, run_context)).collect();
        let duplicated_count = duplicates.len() as u64;
        let duplicated =
            duplicates.iter().map(|(id, receipts)| ((*id).clone(), receipts.len() as u64)).collect();
        let summary = format!(
            "{attempts} requested, {acknowledged} received, {duplicated_count} ids received more than once"
        );

        let range_text = range.as_ref().map_or("-".to_owned(), |(min, max)| format!("{min} to {max}"));
        Judged {
            strict: if acknowledged == 0 { Verdict::Unknown } else { verdict },
            maelstrom,
            problems,
            figures: Figures {
                valid: maelstrom.into(),
                attempted_count: attempts,
                acknowledged_count: acknowledged,
                duplicated_count,
                duplicated,
                range,
            },
            metrics: vec![
                ("attempts", Metric::Count(attempts)),
                ("acknowledged", Metric::Count(acknowledged)),
                ("duplicated", Metric::Count(duplicated_count)),
            ],
            times: Vec::new(),
            rows: vec![("ids", summary), ("range", range_text)],
            omissions: Vec::new(),
            maelstrom_reason,
        }
    }
}

/// One delivery of an id: the node that generated it, and when the client received it.
#[derive(Clone, Copy)]
struct IdReceipt {
    node: NodeId,
    invoked: HistoryIndex,
    received: HistoryIndex,
}

/// Returns the receipts of each id, in the order of the history.
fn group_receipts(history: &[EntryOf<UniqueIds>]) -> IndexMap<&Value, Vec<IdReceipt>> {
    let mut receipts_by_id: IndexMap<&Value, Vec<IdReceipt>> = IndexMap::default();
    for op in history {
        if let Outcome::Ok(Response::GenerateOk { id }) = &op.outcome {
            let receipt = IdReceipt { node: op.node, invoked: op.invoked, received: op.completed };
            receipts_by_id.entry(id).or_default().push(receipt);
        }
    }
    receipts_by_id
}

/// Returns each repeated id with its receipts, oldest receipt first.
/// The most frequent id comes first; of equally frequent ids, the one that was repeated first.
fn find_duplicates<'a>(
    receipts_by_id: &IndexMap<&'a Value, Vec<IdReceipt>>,
) -> Vec<(&'a Value, Vec<IdReceipt>)> {
    let mut duplicates = Vec::new();
    for (id, receipts) in receipts_by_id.iter().filter(|(_, receipts)| receipts.len() > 1) {
        let mut receipts = receipts.clone();
        receipts.sort_by_key(|receipt| receipt.received);
        duplicates.push((*id, receipts));
    }
    duplicates.sort_by_key(|(_, receipts)| (Reverse(receipts.len()), receipts[1].received));
    duplicates
}

/// Returns the smallest and the greatest id, and whether all ids are comparable in Jepsen's checker.
/// The range is `None` if there are no ids.
fn id_range(receipts_by_id: &IndexMap<&Value, Vec<IdReceipt>>) -> (Option<(Value, Value)>, bool) {
    let mut ids = receipts_by_id.keys().map(|id| (*id, id.read::<Json>().unwrap_or_default()));
    let Some(first) = ids.next() else { return (None, true) };
    let (mut min, mut min_json) = first.clone();
    let (mut max, mut max_json) = first;

    let mut is_comparable = true;
    for (id, json) in ids {
        let order_to_min = compare_ids(&json, &min_json);
        let order_to_max = compare_ids(&json, &max_json);
        is_comparable &= order_to_min.is_some() && order_to_max.is_some();

        // Ids that Jepsen cannot compare are ordered by their types.
        if order_to_min.unwrap_or_else(|| compare_types(&json, &min_json)).is_lt() {
            min = id;
            min_json = json;
        } else if order_to_max.unwrap_or_else(|| compare_types(&json, &max_json)).is_gt() {
            max = id;
            max_json = json;
        }
    }

    (Some((min.clone(), max.clone())), is_comparable)
}

/// Compares two ids like Clojure's `compare`, which Jepsen's checker uses.
/// Returns `None` if that function throws an exception.
fn compare_ids(a: &Json, b: &Json) -> Option<Ordering> {
    match (a, b) {
        (Json::Null, _) | (_, Json::Null) => Some(compare_types(a, b)),
        (Json::Bool(a), Json::Bool(b)) => Some(a.cmp(b)),
        (Json::Number(a), Json::Number(b)) => match (a.as_i64(), b.as_i64()) {
            (Some(a), Some(b)) => Some(a.cmp(&b)),
            _ => a.as_f64()?.partial_cmp(&b.as_f64()?),
        },
        (Json::String(a), Json::String(b)) => Some(a.cmp(b)),
        (Json::Array(a), Json::Array(b)) if a.len() == b.len() => {
            for (a, b) in a.iter().zip(b) {
                let order = compare_ids(a, b)?;
                if order.is_ne() {
                    return Some(order);
                }
            }
            Some(Ordering::Equal)
        }
        (Json::Array(a), Json::Array(b)) => Some(a.len().cmp(&b.len())),
        _ => None,
    }
}

/// Orders JSON values by their type alone, with null first.
fn compare_types(a: &Json, b: &Json) -> Ordering {
    type_rank(a).cmp(&type_rank(b))
}

fn type_rank(value: &Json) -> u8 {
    match value {
        Json::Null => 0,
        Json::Bool(_) => 1,
        Json::Number(_) => 2,
        Json::String(_) => 3,
        Json::Array(_) => 4,
        Json::Object(_) => 5,
    }
}

/// Returns the problem that `id` was given more than once, citing its first two `receipts`.
fn duplicate_problem(id: &Value, receipts: &[IdReceipt], run_context: &RunContext<'_>) -> Problem {
    let times = if receipts.len() == 2 { "twice".to_owned() } else { format!("{} times", receipts.len()) };
    let first = receipts[0];
    let second = receipts[1];
    let format = TimeFormat::telling_apart([first.received.at, second.received.at]);
    let text = format!(
        "id {id} was given {times}, first by {} at {} and again by {} at {}",
        first.node,
        format.format(first.received.at),
        second.node,
        format.format(second.received.at)
    );

    run_context.cite(Problem::new(ProblemKind::RepeatedId, text), || {
        Citation::of(second.invoked).with(first.invoked)
    })
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;
    use crate::base::id::ClientId;
    use crate::base::time::{Span, Time};
    use crate::workload::{Entry, Phase, Reason};

    fn value(text: &str) -> Value {
        Value::parse(text).unwrap()
    }

    /// Parses a history with one operation per line: "10ms n0 ok 12ms 7".
    /// "info 5.01s", "fail 12ms" or "open 10ms" can replace "ok 12ms 7".
    fn history(text: &str) -> Vec<EntryOf<UniqueIds>> {
        let lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let entry = |words: Vec<&str>| {
            let [invoked, node, outcome, completed, id @ ..] = &words[..] else { panic!("{words:?}") };
            // The index is derived from the time, so that both have the same order.
            let stamp = |at: &str| {
                let at: Time = at.parse().unwrap();
                HistoryIndex { index: at.as_nanos(), at }
            };

            Entry {
                client: ClientId(0),
                node: NodeId(node[1..].parse().unwrap()),
                request: Request::Generate,
                phase: Phase::Storm,
                invoked: stamp(invoked),
                completed: stamp(completed),
                outcome: match *outcome {
                    "ok" => Outcome::Ok(Response::GenerateOk { id: value(id[0]) }),
                    "info" => Outcome::Info(Reason::TimedOut),
                    "fail" => Outcome::Fail(Reason::TimedOut),
                    _ => Outcome::Open,
                },
            }
        };
        lines.map(entry).collect()
    }

    fn judge(text: &str) -> Judged<Figures> {
        UniqueIds::judge(&history(text), &(), &RunContext::new(&Members::all(3)))
    }

    fn verdicts(text: &str) -> (Verdict, Verdict) {
        let judged = judge(text);
        (judged.maelstrom, judged.strict)
    }

    fn problem_texts(text: &str) -> Vec<String> {
        judge(text).problems.into_iter().map(|problem| problem.text).collect()
    }

    #[test]
    fn ids_that_differ_pass() {
        let text = "10ms n0 ok 12ms 7
                    10ms n0 ok 12ms \"7\"
                    10ms n1 ok 12ms 7.0
                    11ms n1 ok 13ms [7]
                    12ms n1 info 5.012s
                    12ms n1 info 5.012s
                    13ms n1 fail 14ms
                    14ms n2 open 14ms";
        assert_eq!((verdicts(text), problem_texts(text)), ((Verdict::Unknown, Verdict::Pass), vec![]));
    }

    /// Jepsen's checker compares all ids to find the smallest and the greatest one.
    #[test]
    fn ids_of_different_types_make_maelstroms_verdict_unknown() {
        let judge_ids = |ids: [&str; 3]| {
            let lines = ids.iter().map(|id| format!("10ms n0 ok 12ms {id}")).collect::<Vec<_>>();
            let judged = judge(&lines.join("\n"));
            let range = judged.rows.last().map_or_default(|(_, text)| text.clone());
            (judged.maelstrom, judged.strict, range)
        };

        let pass = |range: &str| (Verdict::Pass, Verdict::Pass, range.to_owned());
        assert_eq!(judge_ids(["3", "1.5", "20"]), pass("1.5 to 20"));
        assert_eq!(judge_ids(["\"b\"", "\"a\"", "null"]), pass("null to \"b\""));
        assert_eq!(judge_ids(["[2]", "[1,9]", "[1]"]), pass("[1] to [1, 9]"));
        assert_eq!(judge_ids(["1", "\"1\"", "true"]).0, Verdict::Unknown);
        assert_eq!(judge_ids(["{\"a\":1}", "{\"a\":2}", "{\"a\":1}"]).0, Verdict::Unknown);
        assert_eq!(judge_ids(["[1]", "[\"1\"]", "[1]"]).1, Verdict::Fail);
    }

    #[test]
    fn a_duplicate_id_from_any_node_fails() {
        for node in ["n0", "n2"] {
            let text = format!("10ms n0 ok 12ms 7\n 11ms n1 ok 13ms 8\n 2s {node} ok 2.5s 7");
            assert_eq!(verdicts(&text), (Verdict::Fail, Verdict::Fail));
            let expected =
                format!("id 7 was given twice, first by n0 at 0.012 s and again by {node} at 2.500 s");
            assert_eq!(problem_texts(&text), [expected]);
        }
    }

    #[test]
    fn ids_are_compared_as_json_ignoring_whitespace() {
        assert_eq!(verdicts("10ms n0 ok 12ms [7,8]\n 10ms n1 ok 12ms [7,8]").1, Verdict::Fail);
        let mut history = history("10ms n0 ok 12ms 1\n 10ms n1 ok 12ms 2");
        history[0].outcome = Outcome::Ok(Response::GenerateOk { id: value("[7,8]") });
        history[1].outcome = Outcome::Ok(Response::GenerateOk { id: value("[ 7, 8 ]") });
        assert_eq!(UniqueIds::judge(&history, &(), &RunContext::new(&Members::all(3))).strict, Verdict::Fail);
    }

    #[test]
    fn duplicates_are_ordered_by_completion_not_invocation() {
        let text = "10ms n0 ok 90ms 7\n 11ms n1 ok 13ms 7";
        let expected = ["id 7 was given twice, first by n1 at 0.013 s and again by n0 at 0.090 s"];
        assert_eq!(problem_texts(text), expected);
    }

    #[test]
    fn without_an_id_the_strict_verdict_is_unknown() {
        for text in ["", "10ms n0 info 5.01s", "10ms n0 fail 11ms", "10ms n0 open 10ms"] {
            let judged = judge(text);
            assert_eq!((judged.maelstrom, judged.strict), (Verdict::Pass, Verdict::Unknown), "{text}");
            let figures = serde_json::to_value(&judged.figures).unwrap();
            assert_eq!(figures["valid"], true, "Jepsen passes runs without duplicates");
            assert!(figures["range"].is_null());
        }
        assert_eq!(verdicts("10ms n0 ok 12ms 7"), (Verdict::Pass, Verdict::Pass));
    }

    #[test]
    fn problems_are_listed_worst_first_and_figures_use_jepsens_names() {
        let story = "10ms n0 ok 12ms 12
                     11ms n1 ok 13ms 7
                     12ms n2 ok 14ms \"x\"
                     13ms n0 ok 15ms 9
                     14ms n1 ok 16ms 7
                     15ms n2 ok 17ms 12
                     16ms n0 ok 18ms 9
                     17ms n0 ok 19ms 9
                     18ms n1 info 5.018s";

        let judged = judge(story);
        let names: Vec<&str> = judged.metrics.iter().map(|(name, _)| *name).collect();
        assert_eq!(names, UniqueIds::METRICS.iter().map(|figure| figure.name).collect::<Vec<_>>());
        let metrics = judged.metrics.iter().map(|(name, metric)| format!("{name} {metric}"));
        let rows = judged.rows.iter().map(|(label, text)| format!("{label}: {text}"));
        let rows = rows.chain(judged.maelstrom_reason.iter().map(|text| format!("Maelstrom: {text}")));
        let problems = judged.problems.iter().map(|problem| problem.text.clone());
        let figures = serde_json::to_string(&judged.figures).unwrap();
        let all: Vec<String> = metrics.chain(rows).chain(problems).chain([figures]).collect();
        expect![[r#"
            attempts 9
            acknowledged 8
            duplicated 3
            ids: 9 requested, 8 received, 3 ids received more than once
            range: 7 to "x"
            Maelstrom: its checker crashes on ids that it cannot sort
            id 9 was given 3 times, first by n0 at 0.015 s and again by n0 at 0.018 s
            id 7 was given twice, first by n1 at 0.013 s and again by n1 at 0.016 s
            id 12 was given twice, first by n0 at 0.012 s and again by n2 at 0.017 s
            {"valid":"unknown","attempted_count":9,"acknowledged_count":8,"duplicated_count":3,"duplicated":[[9,3],[7,2],[12,2]],"range":[7,"x"]}"#]].assert_eq(&all.join("\n"));
    }

    #[test]
    fn clients_request_ids_and_send_no_final_request() {
        let load = Load { rate: 100.0, time_limit: Span::from_secs(20), ..Load::default() };
        let operations = UniqueIds::draw(&load, &Members::all(5), 5, Key::new(1, "load"));
        assert!((1_900..2_100).contains(&operations.len()), "{}", operations.len());
        for operation in &operations {
            assert_eq!((operation.effect, operation.phase), (ReadOrWrite::Changes, Phase::Storm));
            assert!(!UniqueIds::is_read(&operation.request));
            assert_eq!(UniqueIds::function(&operation.request), "generate");
        }
        assert_eq!(UniqueIds::final_request(), None);
    }

    #[test]
    fn config_methods_delegate_to_the_load() {
        let load = Load { rate: -1.0, time_limit: Span::from_secs(7), ..Load::default() };
        assert_eq!(UniqueIds::problem(&load), load.validation_error());
        assert_eq!(UniqueIds::problem(&Load::default()), None);
        assert_eq!((UniqueIds::time_limit(&load), UniqueIds::expected(&load)), (Span::from_secs(7), -7.0));
    }
}
