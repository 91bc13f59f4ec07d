//! Echo: clients send a value and expect the same value back (Maelstrom's echo workload).
//!
//! The workload knows no protocol. The judge compares each response with its own request.
//! There is no final read, because a cluster keeps no state for an echo.
//!
//! Maelstrom expects an echo for every request that ended in ok or fail
//! (maelstrom/src/maelstrom/workload/echo.clj, with `pair-index` of knossos/src/knossos/history.clj). So
//! Maelstrom counts a rejected request as a wrong echo; the strict verdict does not. Both ignore requests
//! without a response.

pub use rumormill_node::workload::echo::{Echo, Event, Request, Response};
use serde::Serialize;

use crate::base::id::{Members, NodeId};
use crate::base::rng::Key;
use crate::base::rounded::format_time;
use crate::base::value::Value;
use crate::workload::load::Load;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::validity::{Validity, strict_verdict};
use crate::workload::{
    Citation, Entry, EntryOf, Figure, Judged, Metric, Operation, Outcome, Problem, ReadOrWrite, RunContext,
    RunFigures, Synopsis, Verdict, Workload,
};

/// Figures of an echo run.
/// `valid` and `errors` are the figures that Maelstrom reports; `strict` holds additional counts.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    valid: Validity,
    errors: Vec<Mismatch>,
    strict: StrictEchoFigures,
}

#[derive(Clone, Debug, Serialize)]
struct StrictEchoFigures {
    attempt_count: u64,
    acknowledged_count: u64,
}

#[derive(Clone, Debug, Serialize)]
struct Mismatch {
    expected: Value,
    /// Absent if the node rejected the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    received: Option<Value>,
    node: NodeId,
}

impl Workload for Echo {
    const IS_IN_MAELSTROM: bool = true;
    const NAME: &'static str = "echo";
    const ABOUT: &'static str = "clients send values; each must come back as it was sent";
    const METRICS: &'static [Figure] = &[
        Figure::count("attempts", "the requests that clients sent").headline(),
        Figure::gain("acknowledged", "the requests that were answered").headline(),
        Figure::count("wrong", "the responses with another value than the request").headline(),
    ];
    type Config = Load;
    type Witness = ();
    type Figures = Figures;

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        load.draw(members, clients, key, |stream| {
            // The text that Maelstrom sends.
            let text = format!("\"Please echo {}\"", stream.below(128));
            let echo = Value::parse(&text).expect("a sentence in quotes is JSON");
            // An echo counts as a write, so that its outcome after a timeout is `info`, as in Maelstrom.
            (Request::Echo { echo }, ReadOrWrite::Changes)
        })
    }

    fn recovery_plan(_: &Load, history: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        Some(RecoveryPlan::asking(history.last()?.request.clone()))
    }

    fn ignores_late_response(_: ReadOrWrite) -> bool {
        false
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        Synopsis::new(run.describe_answers("right"))
    }

    fn witness(_: &Members) {}

    /// Compares each response with its request.
    /// A different value fails both verdicts, and a rejected request fails only Maelstrom's. Requests without
    /// a response count in neither.
    fn judge(history: &[EntryOf<Echo>], (): &(), run_context: &RunContext<'_>) -> Judged<Figures> {
        let attempts = history.len() as u64;
        let mut acknowledged = 0;
        let mut wrong = Vec::new();
        let mut rejected = Vec::new();
        let mut problems = Vec::new();
        for Entry { node, request, invoked, completed, outcome, .. } in history {
            let Request::Echo { echo: sent } = request;
            match outcome {
                Outcome::Ok(Response::EchoOk { echo: received }) => {
                    acknowledged += 1;
                    if sent != received {
                        wrong.push(Mismatch {
                            expected: sent.clone(),
                            received: Some(received.clone()),
                            node: *node,
                        });
                        let end = format_time(completed.at);
                        let text =
                            format!("{node} was asked to echo {sent}, and answered {received} at {end}");
                        let problem = Problem::new(ProblemKind::WrongEcho, text);
                        problems.push(run_context.cite(problem, || Citation::of(*invoked)));
                    }
                }
                Outcome::Fail(_) => {
                    rejected.push(Mismatch { expected: sent.clone(), received: None, node: *node })
                }
                Outcome::Open | Outcome::Info(_) => {}
            }
        }

        let maelstrom = if wrong.is_empty() && rejected.is_empty() { Verdict::Pass } else { Verdict::Fail };
        let mut summary = format!("{attempts} sent, {acknowledged} answered, {} wrong", wrong.len());
        let mut maelstrom_reason = None;
        if !rejected.is_empty() {
            summary += &format!(", {} rejected (which Maelstrom counts as wrong)", rejected.len());
            if wrong.is_empty() {
                maelstrom_reason = Some("it counts a rejected request as a wrong echo".to_owned());
            }
        }

        Judged {
            strict: strict_verdict(wrong.len(), acknowledged),
            maelstrom,
            problems,
            metrics: vec![
                ("attempts", Metric::Count(attempts)),
                ("acknowledged", Metric::Count(acknowledged)),
                ("wrong", Metric::Count(wrong.len() as u64)),
            ],
            times: Vec::new(),
            rows: vec![("echoes", summary)],
            figures: Figures {
                valid: maelstrom.into(),
                errors: [wrong, rejected].concat(),
                strict: StrictEchoFigures { attempt_count: attempts, acknowledged_count: acknowledged },
            },
            omissions: Vec::new(),
            maelstrom_reason,
        }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;
    use crate::base::id::ClientId;
    use crate::base::time::Span;
    use crate::workload::{HistoryIndex, Phase, Reason};

    fn value(text: &str) -> Value {
        Value::parse(text).unwrap()
    }

    /// Parses a history with one operation per line: "10ms n0 7 ok 12ms 7".
    /// "info 5.01s", "fail 12ms" or "open 10ms" can replace "ok 12ms 7".
    fn history(text: &str) -> Vec<EntryOf<Echo>> {
        let lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let entry = |(index, words): (u64, Vec<&str>)| {
            let [invoked, node, sent, outcome, completed, received @ ..] = &words[..] else {
                panic!("{words:?}")
            };

            let stamp = |at: &str, index| HistoryIndex { index, at: at.parse().unwrap() };
            Entry {
                client: ClientId(0),
                node: NodeId(node[1..].parse().unwrap()),
                request: Request::Echo { echo: value(sent) },
                phase: Phase::Storm,
                invoked: stamp(invoked, index * 2),
                completed: stamp(completed, index * 2 + 1),
                outcome: match *outcome {
                    "ok" => Outcome::Ok(Response::EchoOk { echo: value(received[0]) }),
                    "info" => Outcome::Info(Reason::TimedOut),
                    "fail" => Outcome::Fail(Reason::TimedOut),
                    _ => Outcome::Open,
                },
            }
        };

        (0..).zip(lines).map(entry).collect()
    }

    fn judge(text: &str) -> Judged<Figures> {
        Echo::judge(&history(text), &(), &RunContext::new(&Members::all(3)))
    }

    fn verdicts(text: &str) -> (Verdict, Verdict) {
        let judged = judge(text);
        (judged.maelstrom, judged.strict)
    }

    #[test]
    fn correct_echoes_pass() {
        let story = "10ms n0 7 ok 12ms 7
                     11ms n1 \"x\" ok 13ms \"x\"
                     12ms n2 [1,2] ok 13ms [1,2]
                     13ms n2 7 info 5.013s
                     15ms n2 9 open 15ms";
        let judged = judge(story);
        assert_eq!((judged.maelstrom, judged.strict), (Verdict::Pass, Verdict::Pass));
        assert_eq!(judged.problems, []);
    }

    #[test]
    fn one_wrong_echo_fails() {
        for wrong in ["8", "\"7\"", "7.0", "null", "[7]"] {
            let text = format!("10ms n0 7 ok 12ms 7\n 11ms n1 7 ok 13ms {wrong}");
            assert_eq!(verdicts(&text), (Verdict::Fail, Verdict::Fail), "{wrong}");
        }
    }

    #[test]
    fn the_echo_of_another_request_is_wrong() {
        assert_eq!(verdicts("10ms n0 7 ok 12ms 8\n 10ms n0 8 ok 12ms 7"), (Verdict::Fail, Verdict::Fail));
    }

    #[test]
    fn without_a_response_the_strict_verdict_is_unknown() {
        for text in ["", "10ms n0 7 info 5.01s", "10ms n0 7 open 10ms"] {
            assert_eq!(verdicts(text), (Verdict::Pass, Verdict::Unknown), "{text}");
        }
        assert_eq!(verdicts("10ms n0 7 ok 12ms 7"), (Verdict::Pass, Verdict::Pass));
    }

    #[test]
    fn a_rejection_fails_only_maelstroms_verdict() {
        assert_eq!(verdicts("10ms n0 7 fail 11ms"), (Verdict::Fail, Verdict::Unknown));
        let judged = judge("10ms n0 7 ok 12ms 7\n 11ms n1 8 fail 12ms\n 12ms n1 9 info 5.012s");
        assert_eq!((judged.maelstrom, judged.strict), (Verdict::Fail, Verdict::Pass));
        assert_eq!(judged.problems, []);
        let expected = "3 sent, 1 answered, 0 wrong, 1 rejected (which Maelstrom counts as wrong)";
        assert_eq!(judged.rows[0].1, expected);
        expect![[r#"{"valid":false,"errors":[{"expected":8,"node":1}],"strict":{"attempt_count":3,"acknowledged_count":1}}"#]]
        .assert_eq(&serde_json::to_string(&judged.figures).unwrap());
    }

    #[test]
    fn the_report_lists_every_wrong_echo() {
        let story = "10ms n0 7 ok 12ms 7
                     11ms n1 8 ok 13ms 9
                     12ms n2 \"x\" ok 5.011s \"y\"
                     13ms n2 7 info 5.013s";
        let judged = judge(story);
        let names: Vec<&str> = judged.metrics.iter().map(|(name, _)| *name).collect();
        assert_eq!(names, Echo::METRICS.iter().map(|figure| figure.name).collect::<Vec<_>>());

        let metrics = judged.metrics.iter().map(|(name, metric)| format!("{name} {metric}"));
        let rows = judged.rows.iter().map(|(label, text)| format!("{label}: {text}"));
        let problems = judged.problems.iter().map(|problem| problem.text.clone());
        let figures = serde_json::to_string(&judged.figures).unwrap();
        let all: Vec<String> = metrics.chain(rows).chain(problems).chain([figures]).collect();
        expect![[r#"
            attempts 4
            acknowledged 3
            wrong 2
            echoes: 4 sent, 3 answered, 2 wrong
            n1 was asked to echo 8, and answered 9 at 0.013 s
            n2 was asked to echo "x", and answered "y" at 5.01 s
            {"valid":false,"errors":[{"expected":8,"received":9,"node":1},{"expected":"x","received":"y","node":2}],"strict":{"attempt_count":4,"acknowledged_count":3}}"#]].assert_eq(&all.join("\n"));
    }

    #[test]
    fn valid_is_maelstroms_verdict() {
        let valid = |text| serde_json::to_value(&judge(text).figures).unwrap()["valid"].clone();
        assert_eq!(valid("10ms n0 7 ok 12ms 7"), true);
        assert_eq!(valid("10ms n0 7 ok 12ms 8"), false);
        assert_eq!(valid("10ms n0 7 info 5.01s"), true, "Maelstrom passes runs without errors");
    }

    #[test]
    fn clients_send_maelstroms_text_and_no_final_request() {
        let load = Load { rate: 100.0, time_limit: Span::from_secs(20), ..Load::default() };
        let operations = Echo::draw(&load, &Members::all(5), 5, Key::new(1, "load"));
        assert!((1_900..2_100).contains(&operations.len()), "{}", operations.len());

        let mut seen = [false; 128];
        for operation in &operations {
            let Request::Echo { echo } = &operation.request;
            let text = echo.text();
            let number = text.strip_prefix("\"Please echo ").and_then(|rest| rest.strip_suffix('"'));
            seen[number.unwrap().parse::<usize>().unwrap()] = true;
            assert_eq!((operation.effect, operation.phase), (ReadOrWrite::Changes, Phase::Storm));
            assert!(!Echo::is_read(&operation.request));
            assert_eq!(Echo::function(&operation.request), "echo");
        }

        assert_eq!(seen, [true; 128], "0 to 127");
        assert_eq!(Echo::final_request(), None);
    }

    #[test]
    fn config_methods_delegate_to_the_load() {
        let load = Load { rate: -1.0, time_limit: Span::from_secs(7), ..Load::default() };
        assert_eq!(Echo::problem(&load), load.validation_error());
        assert_eq!(Echo::problem(&Load::default()), None);
        assert_eq!((Echo::time_limit(&load), Echo::expected(&load)), (Span::from_secs(7), -7.0));
    }
}
