//! What holds for the diagram of every failure, tried on runs that nobody has shrunk.

use std::collections::BTreeMap;

use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::run::{Protocol, of, read};
use rumormill::time::Span;
use rumormill::workload::Evidence;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill::{NodeId, Value};
use rumormill_diagram::selection::{Focus, Row, Selection, Shape, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{Colour, DiagramStyle, draw_diagram};
use serde::{Deserialize, Serialize};
use support::{choose_cases, few_or_many};
use unicode_width::UnicodeWidthStr as _;

/// A register that answers at once, and copies writes around a ring.
/// Each message and log line names its chain and its place in it.
pub(super) struct Ring {
    keys: BTreeMap<Value, Value>,
    chains: u32,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Message {
    Copy { chain: u32, place: u32, key: Value, value: Value },
    Beat,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct NoConfig {}

impl Ring {
    fn store(&mut self, chain: u32, place: u32, key: Value, value: Value, ctx: &mut Context<'_, Self>) {
        ctx.note(format_args!("stores chain {chain}, place {place}, 値 \x1b[2J"));
        self.keys.insert(key.clone(), value.clone());
        if place < 4 {
            let next = NodeId((ctx.me().0 + 1) % ctx.nodes().id_count());
            ctx.send(next, Message::Copy { chain, place: place + 1, key, value });
        }
    }
}

impl Node for Ring {
    type Config = NoConfig;
    type Workload = LinKv;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &NoConfig, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(200));
        Ring { keys: BTreeMap::new(), chains: 0 }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Read { key } => match self.keys.get(&key) {
                Some(value) => ctx.reply(call, Response::ReadOk { value: value.clone() }),
                None => ctx.reject(call, ErrorCode::KeyDoesNotExist, ""),
            },
            Request::Write { key, value } => {
                self.chains += 1;
                let chain = (ctx.now().as_nanos() / 1_000) as u32 + self.chains;
                self.store(chain, 0, key, value, ctx);
                ctx.reply(call, Response::WriteOk);
            }
            Request::Cas { .. } => ctx.reject(call, ErrorCode::NotSupported, ""),
        }
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if let Message::Copy { chain, place, key, value } = message {
            self.store(chain, place + 1, key, value, ctx);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.note("beat");
        ctx.send_to_peers(2, None, Message::Beat);
        ctx.set_timer((), Span::from_millis(200));
    }
}

struct FailedRun {
    timeline: Timeline,
    focus: Focus,
    evidence: Evidence,
}

fn run(protocol: &dyn Protocol, text: &str) -> Option<FailedRun> {
    let scenario = read(protocol, "a test's scenario", text).unwrap();
    let mut timeline = Timeline::default();
    let summary = protocol.run(&scenario, None, Some(&mut timeline));
    let evidence = summary.evidence()?.clone();
    Some(FailedRun { timeline, focus: Focus::new(Some(&evidence), &summary.problems), evidence })
}

fn failed_runs() -> Vec<FailedRun> {
    let ring = |seed: u64| {
        let nodes = [3, 4, 25][seed as usize % 3];
        let latency = ["0s", "5ms"][seed as usize % 2];
        let text = format!(
            r#"{{ "name": "ring", "seed": {seed}, "nodes": {nodes}, "protocol": {{ "ring": {{}} }},
              "network": {{ "latency": {{ "constant": "{latency}" }} }}, "workload": {{ "lin-kv": {{ "rate": 30.0, "time_limit": "4s" }} }},
              "faults": [{{ "at": "1s", "for": "1s", "fault": {{ "partition": "isolate-one" }} }},
                         {{ "at": "1.2s", "for": "300ms", "fault": {{ "crash": ["n1"] }} }},
                         {{ "at": "3.5s", "for": "300ms", "fault": {{ "pause": ["n2"] }} }}] }}"#
        );
        run(of::<Ring>(), &text)
    };

    let mut runs: Vec<FailedRun> = (0..few_or_many(9, 90)).filter_map(ring).collect();
    assert!(runs.len() >= 6, "only {} runs fail", runs.len());
    let gossip = include_str!("../../../scenarios/lossy-without-repair.json");
    runs.push(run(of::<rumormill::protocol::gossip::Gossip>(), gossip).unwrap());
    runs
}

/// Returns the number that follows `name` in the text of a row.
fn number(row: &Row, name: &str) -> Option<u32> {
    row.label.to_string().split_once(name)?.1.split(',').next()?.trim().parse().ok()
}

#[test]
fn every_selection_has_its_evidence_in_causal_order_and_ends_at_the_violation() {
    let mut causal_pairs = 0;
    for FailedRun { timeline, focus, evidence } in failed_runs() {
        for max_rows in [0, 5, 17, 60] {
            let selection = timeline.select(&focus, max_rows);
            let rows = &selection.rows;
            for cited in &evidence.operations {
                assert!(rows.iter().any(|row| row.operation == Some(cited.index)), "{selection:#?}");
            }

            let offending: Vec<_> =
                rows.iter().filter(|row| row.is_offending).map(|row| row.operation).collect();
            assert_eq!(offending, [evidence.offending_operation().map(|cited| cited.index)]);
            assert!(rows.len() <= max_rows.max(2 * evidence.operations.len()));
            assert!(
                rows.is_sorted_by_key(|row| row.at) && rows.iter().all(|row| row.at <= evidence.certain_at)
            );

            assert!(max_rows > 17 || selection.lanes.len() <= 6.max(evidence.operations.len()));
            let mut places = BTreeMap::new();
            for (chain, place) in rows.iter().filter_map(|row| number(row, "chain").zip(number(row, "place")))
            {
                if let Some(earlier) = places.insert(chain, place) {
                    assert!(earlier < place, "{selection:#?}");
                    causal_pairs += 1;
                }
            }
        }
    }

    assert!(causal_pairs > 20, "{causal_pairs}");
}

#[test]
fn the_terminal_keeps_to_its_room_and_shows_text_as_text() {
    for FailedRun { timeline, focus, evidence } in choose_cases(2, failed_runs()) {
        for (width, lines) in [(20, 12), (47, 19), (80, 6), (100, 19), (170, 50)] {
            let draw = |colour| draw_diagram(&timeline, &focus, DiagramStyle { width, lines, colour });
            let text = draw(Colour::Plain);
            assert!(text.lines().all(|line| line.width() <= width), "{width}\n{text}");
            assert!(
                width < 80 || text.lines().count() <= lines.max(1 + 2 * evidence.operations.len()),
                "{text}"
            );

            assert!(text.contains('✗') && !text.contains('\x1b'), "{text}");
            let without_colours = ["0", "2", "31", "33"]
                .iter()
                .fold(draw(Colour::Ansi), |text, code| text.replace(&format!("\x1b[{code}m"), ""));
            assert_eq!(without_colours, text);
        }
    }
}

#[test]
fn a_wide_terminal_has_the_rows_that_the_page_draws() {
    let mut run_count = 0;
    let mut with_arrows = 0;
    for FailedRun { timeline, focus, .. } in failed_runs() {
        let text =
            draw_diagram(&timeline, &focus, DiagramStyle { width: 400, lines: 20, colour: Colour::Plain });
        let Selection { rows, omitted, .. } = timeline.select(&focus, 18);
        run_count += 1;
        with_arrows += usize::from(rows.iter().any(|row| matches!(row.shape, Shape::Arrows(_))));
        assert_eq!(text.lines().count(), 1 + rows.len() + omitted.lines().count());
        for (line, row) in text.lines().skip(1).zip(rows) {
            assert!(line.contains(&row.label.to_string()) && line.contains(&row.remark), "{line}\n{row:?}");
        }
    }

    // A run may fail before any message has been sent.
    assert!(10 * with_arrows > 9 * run_count, "{with_arrows} of {run_count} diagrams have arrows");
}
