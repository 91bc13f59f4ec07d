//! Evidence in special histories, in stopped runs, and in the files of runs with programs.
//! `tests/suites/liars/evidence.rs` checks that of each judge.

use rumormill::id::ClientId;
use rumormill::node::{Call, Context, ErrorCode, Invariants, Node, Rejection};
use rumormill::run::Summary;
use rumormill::sim::Counters;
use rumormill::time::{Span, Time};
use rumormill::workload::echo::{self, Echo};
use rumormill::workload::evidence::Proof;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill::workload::{Entry, EntryOf, HistoryIndex, Outcome, Phase, Problem, Reason, RunContext};
use rumormill::{Members, NodeId, Value};
use rumormill_search::summarize;
use serde::{Deserialize, Serialize};
use support::run_text;

fn at(millis: u64) -> Time {
    Time::ZERO + Span::from_millis(millis)
}

fn entry(from_ms: u64, to_ms: u64, request: Request, outcome: Outcome<Response>) -> EntryOf<LinKv> {
    let [invoked, completed] = [from_ms, to_ms].map(|millis| HistoryIndex { index: millis, at: at(millis) });
    Entry { client: ClientId(0), node: NodeId(0), request, phase: Phase::Storm, invoked, completed, outcome }
}

fn write(from_ms: u64, to_ms: u64, key: i64, value: i64) -> EntryOf<LinKv> {
    entry(
        from_ms,
        to_ms,
        Request::Write { key: key.into(), value: value.into() },
        Outcome::Ok(Response::WriteOk),
    )
}

fn read(from_ms: u64, to_ms: u64, key: i64, value: i64) -> EntryOf<LinKv> {
    entry(
        from_ms,
        to_ms,
        Request::Read { key: key.into() },
        Outcome::Ok(Response::ReadOk { value: value.into() }),
    )
}

fn judge(history: &[EntryOf<LinKv>]) -> Summary {
    let members = Members::all(1);
    summarize::<LinKv>(
        &Default::default(),
        history,
        &(),
        &RunContext::new(&members),
        Counters::default(),
        None,
    )
}

#[test]
fn a_read_of_a_rejected_write_is_wrong_only_from_the_rejection_on() {
    let error = Rejection { code: ErrorCode::Abort, text: String::new() };
    let rejected = Entry { outcome: Outcome::Fail(Reason::Rejected(error)), ..write(5, 20, 7, 1) };
    let mut history = vec![write(1, 2, 7, 1), write(3, 4, 7, 2), read(6, 7, 7, 1)];
    assert_eq!(judge(&history).evidence().unwrap().certain_at, at(7));
    history.insert(2, rejected);
    let summary = judge(&history);
    assert_eq!(summary.evidence().unwrap().certain_at, at(20));
    assert_eq!(summary.evidence().unwrap().operations[2].outcome_text, "error 14, aborted");
}

#[test]
fn the_proof_for_a_long_history_is_short_and_has_the_old_write() {
    let mut history = vec![write(1, 2, 7, 1)];
    history.extend((1..=1_000).map(|step| write(10 * step, 10 * step + 1, 7, 2)));
    history.push(read(20_000, 20_001, 7, 1));
    let summary = judge(&history);
    assert_eq!(
        summary.problems[0].text,
        "a read of key 7 via n0 returned 1 at 20.00 s, but 2 had been written at 10.00 s"
    );

    let evidence = summary.evidence().unwrap();
    assert_eq!(evidence.operations.iter().map(|cited| cited.index).collect::<Vec<_>>(), [0, 1_000, 1_001]);
    assert_eq!(evidence.keys, [Value::from(7)]);
    let Some(Proof::Linearizability(proof)) = &evidence.proof else { panic!("{evidence:?}") };
    assert!(proof.operations.len() < 20 && proof.order[0].after == "1", "{proof:?}");
    assert_eq!(proof.order.iter().map(|step| step.skipped + 1).sum::<usize>(), 1_001);
}

#[test]
fn the_first_hundred_problems_of_a_kind_keep_their_evidence_in_any_order() {
    let history: Vec<_> = (0..150).map(|key| read(2 * key, 2 * key + 1, key as i64, 9)).collect();
    let mut summary = judge(&history);
    summary.problems.reverse();
    summary.problems.insert(0, Problem::new("other", "no judge found this"));

    let keys: Vec<_> = summary
        .problems
        .iter()
        .filter_map(|problem| Some(summary.evidence_of(problem)?.keys[0].clone()))
        .collect();
    assert_eq!(keys, (0..100).rev().map(Value::from).collect::<Vec<_>>());
    assert_eq!(summary.evidence(), None);
}

/// Does what the value of a request says.
struct Obedient {
    is_broken: bool,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {}

impl Node for Obedient {
    type Workload = Echo;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Obedient { is_broken: false }
    }
    fn on_request(
        &mut self,
        echo::Request::Echo { echo }: echo::Request,
        call: Call,
        ctx: &mut Context<'_, Self>,
    ) {
        match echo.read::<String>().unwrap().as_str() {
            "panic" => panic!("as requested"),
            "invariant" => self.is_broken = true,
            "wrong" => ctx.reply(call, echo::Response::EchoOk { echo: 0.into() }),
            _ => ctx.reply(call, echo::Response::EchoOk { echo }),
        }
    }
    fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {}
    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("whole", |view| view.nodes().all(|(_, node)| !node.is_broken))
    }
}

/// Returns a scenario in which n1 gets `word` at 1 s.
/// This request is the first in the file, but the second in the history.
fn scenario_with(protocol: &str, word: &str) -> String {
    format!(
        r#"{{ "name": "x", "nodes": 3, "protocol": {{ "{protocol}": {{}} }}, "workload": {{ "echo": {{ "time_limit": "2s" }} }},
              "operations": [{{ "at": "1s", "client": 1, "node": "n1", "request": {{ "type": "echo", "echo": "{word}" }} }},
                             {{ "at": "500ms", "node": "n0", "request": {{ "type": "echo", "echo": "fine" }} }}] }}"#
    )
}

#[test]
fn evidence_names_the_node_and_the_time_and_numbers_operations_as_traces_do() {
    for (word, operations) in [("panic", &[][..]), ("invariant", &[]), ("wrong", &[0])] {
        let summary = run_text::<Obedient>(&scenario_with("obedient", word));
        let evidence = summary.evidence().unwrap();
        assert_eq!((evidence.certain_at, &evidence.nodes[..]), (at(1_000), &[NodeId(1)][..]), "{word}");
        assert_eq!(evidence.operations.iter().map(|cited| cited.index).collect::<Vec<_>>(), operations);
    }
}

#[cfg(unix)]
mod programs {
    use serde_json::{Value as Json, json};
    use support::{BASIC_TRACING, Workspace, choose_cases, skip_without};

    /// Echoes, but n1 answers wrongly, or exits if the program has an argument.
    const NODE: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if "echo" in body:
        if message["dest"] == "n1" and sys.argv[1:]:
            sys.exit(3)
        answer["echo"] = 0 if message["dest"] == "n1" else body["echo"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

    #[test]
    fn reports_and_traces_have_the_evidence_in_real_and_virtual_time() {
        if skip_without(&["python3", BASIC_TRACING]) {
            return;
        }

        let workspace = Workspace::with("node.py", NODE);
        for time in choose_cases(1, ["--virtual", ""]) {
            let test =
                format!("$RUMORMILL test -w echo --node-count 2 --rate 20 --time-limit 1 --json {time}");
            let report =
                workspace.shell(&format!("{test} --trace t.jsonl --bin python3 -- -S node.py")).json();
            let wrong = report["evidence"]
                .as_array()
                .unwrap()
                .iter()
                .find(|evidence| evidence["kind"] == "wrong")
                .unwrap();

            let cited = &wrong["operations"][0];
            let trace: Vec<Json> =
                workspace.read("t.jsonl").lines().map(|line| line.parse().unwrap()).collect();
            let invocation = trace.iter().find(|line| line["operation"] == cited["operation"]).unwrap();
            assert_eq!((&invocation["body"], &cited["node"]), (&cited["request"], &json!("n1")), "{time}");

            let stored =
                &trace.last().unwrap()["result"]["problems"][wrong["problem"].as_u64().unwrap() as usize];
            assert_eq!(stored["evidence"]["operations"], wrong["operations"], "{time}");

            let report = workspace.shell(&format!("{test} --bin python3 -- -S node.py exit")).json();
            let exit = &report["evidence"][0];
            assert_eq!(
                (&exit["kind"], &exit["nodes"]),
                (&json!("ended"), &json!(["n1"])),
                "{time}: {report}"
            );

            assert!(exit["certain_at_ns"].as_u64() > Some(0), "{time}: {exit}");
        }
    }
}
