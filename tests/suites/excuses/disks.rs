//! What a node may do after an error of its disk, and the power loss that follows a failed sync.

use std::io::{self, Write as _};

use rumormill::fs::{self, File};
use rumormill::prelude::*;
use rumormill::run::{Summary, of, read};
use rumormill::workload::Verdict;
use rumormill::workload::g_set::{GSet, Request, Response};
use rumormill_engine::scenario::file::{FoundRun, ScenarioFile};
use rumormill_search::retest::{AnsweredRun, Effort, TrialVerdict, retest};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::run_text;

use super::{assert_fails, assert_passes};

/// The length of a record in bytes. It is longer than a page, so that the next one does not write it again.
const RECORD_BYTES: usize = 5_000;

/// What the store does so long after an error. Until then it refuses all requests.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Reaction {
    Panics(Span),
    /// It trusts what it reads, although only the page cache may have that.
    Reopens(Span),
    /// It panics, and each start writes the log again.
    Rewrites(Span),
    /// It answers reads from its memory at once, and refuses writes until it reopens its log.
    OnlyReads(Span),
}

struct Store {
    elements: ValueSet,
    log: Option<File>,
}

impl Store {
    fn open(&mut self, reaction: Reaction) -> io::Result<()> {
        let parse = |record: &[u8; RECORD_BYTES]| Value::parse(std::str::from_utf8(record).ok()?.trim()).ok();
        let log = File::options().append(true).create(true).open("log")?;
        let elements: Vec<Value> = fs::read("log")?.as_chunks().0.iter().map_while(parse).collect();
        log.set_len((elements.len() * RECORD_BYTES) as u64)?;
        if matches!(reaction, Reaction::Rewrites(_)) {
            File::options().write(true).open("log")?.write_all(&fs::read("log")?)?;
        }
        log.sync_all()?;
        File::open(".")?.sync_all()?;

        for element in elements {
            self.elements.insert(element);
        }
        self.log = Some(log);
        Ok(())
    }
}

impl Node for Store {
    const FILES: Files = Files::STRICT;
    type Workload = GSet;
    type Config = Reaction;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(reaction: &Reaction, (): (), _: &mut Context<'_, Self>) -> Self {
        let mut store = Store { elements: ValueSet::default(), log: None };
        store.open(*reaction).unwrap();
        store
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let may_read = self.log.is_some() || matches!(ctx.config(), Reaction::OnlyReads(_));
        let (element, log) = match (request, &mut self.log) {
            (Request::Add { element }, Some(log)) => (element, log),
            (Request::Read, _) if may_read => {
                return ctx.reply(call, Response::ReadOk { value: self.elements.list() });
            }
            _ => return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "closed"),
        };

        let record = format!("{:>RECORD_BYTES$}", element.text());
        if log.write_all(record.as_bytes()).and_then(|()| log.sync_data()).is_ok() {
            self.elements.insert(element);
            return ctx.reply(call, Response::AddOk);
        }

        let (Reaction::Panics(delay)
        | Reaction::Reopens(delay)
        | Reaction::Rewrites(delay)
        | Reaction::OnlyReads(delay)) = *ctx.config();
        self.log = None;
        ctx.set_timer((), delay);
        ctx.reject(call, ErrorCode::Crash, "the disk has failed");
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        assert!(matches!(ctx.config(), Reaction::Reopens(_) | Reaction::OnlyReads(_)), "it gives up");
        self.open(*ctx.config()).unwrap();
    }
}

fn run(config: &Json, fault: &Json) -> Summary {
    run_text::<Store>(&to_scenario(config, fault).to_string())
}

/// Adds one element before a fault, and one 50 ms before its end.
fn to_scenario(config: &Json, fault: &Json) -> Json {
    json!({
        "name": "disk", "nodes": 1, "protocol": { "store": config },
        "workload": { "g-set": { "time_limit": "3s" } },
        "operations": [
            { "at": "0.5s", "node": "n0", "request": { "type": "add", "element": 1 } },
            { "at": "1.95s", "node": "n0", "request": { "type": "add", "element": 2 } },
        ],
        "faults": [{ "at": "1s", "for": "1s", "fault": fault }],
    })
}

/// Returns a scenario in which a sync fails, and the power loss after that is late.
fn with_late_power_loss(mut config: Json) -> Json {
    config["@rare_paths"] = json!({ "late power loss": 1 });
    to_scenario(&config, &json!({ "disk": { "nodes": ["n0"], "fails": true } }))
}

/// Returns the runs of some seeds, because a power loss may spare a dropped page.
fn run_seeds(mut scenario: Json) -> impl Iterator<Item = Summary> {
    (0..8).map(move |seed| {
        scenario["seed"] = json!(seed);
        run_text::<Store>(&scenario.to_string())
    })
}

#[track_caller]
fn assert_loses_an_element(scenario: Json) {
    let failure = run_seeds(scenario).find(|summary| summary.verdict == Verdict::Fail);
    assert_fails(&failure.expect("some seed fails"), "acknowledged");
}

#[test]
fn a_node_may_stop_until_ten_seconds_after_the_fault() {
    let full = json!({ "full_disk": { "nodes": ["n0"] } });
    for delay in ["10ms", "100ms", "10s"] {
        let summary = run(&json!({ "panics": delay }), &full);
        assert_passes(&summary);
        assert_eq!(
            rumormill_search::judging::summary::count_forgiven(&summary).describe(),
            ["1 exit because of a fault"]
        );
    }
    assert_fails(&run(&json!({ "panics": "10.1s" }), &full), "it gives up");
}

#[test]
fn a_late_power_loss_shows_a_log_that_was_trusted_after_a_failed_sync() {
    let failing = json!({ "disk": { "nodes": ["n0"], "fails": true } });
    assert_passes(&run(&json!({ "reopens": "5s" }), &failing));
    assert_loses_an_element(with_late_power_loss(json!({ "reopens": "5s" })));
}

#[test]
fn dropped_pages_stay_dropped_when_the_process_ends() {
    for delay in ["0s", "5s"] {
        assert_loses_an_element(with_late_power_loss(json!({ "panics": delay })));
    }

    let mut killed = with_late_power_loss(json!({ "panics": "1000s" }));
    let kill = json!({ "at": "2.5s", "for": "10ms", "fault": { "kill": ["n0"] } });
    killed["faults"].as_array_mut().unwrap().push(kill);
    assert_loses_an_element(killed);
}

#[test]
fn a_restart_that_writes_its_log_again_passes() {
    for delay in ["0s", "5s"] {
        for summary in run_seeds(with_late_power_loss(json!({ "rewrites": delay }))) {
            assert_passes(&summary);
        }
    }
}

#[test]
fn a_node_that_only_the_power_loss_would_free_fails() {
    let run = |config| run_text::<Store>(&with_late_power_loss(config).to_string());
    assert_fails(&run(json!({ "panics": "1000s" })), "read");
    assert_fails(&run(json!({ "only_reads": "1000s" })), "add");
}

/// A node that serves no client, and ignores the errors of its disk.
struct Ticker;

impl Node for Ticker {
    const FILES: Files = Files::STRICT;
    type Workload = GSet;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(1_500));
        Ticker
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { .. } => ctx.reject(call, ErrorCode::NotSupported, "it takes no elements"),
            Request::Read => ctx.reply(call, Response::ReadOk { value: ValueSet::default().list() }),
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {
        _ = File::create("tick").and_then(|file| file.sync_all());
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().monotonic("nothing changes", |_| 0, |old, new| old == new)
    }
}

#[test]
fn invariants_decide_a_run_without_a_load_despite_a_late_power_loss() {
    let mut scenario = with_late_power_loss(json!({}));
    scenario["operations"] = json!([]);
    let summary = run_text::<Ticker>(&scenario.to_string());
    assert_passes(&summary);
    assert_eq!(rumormill_search::judging::rare_paths::rare_path_uses(&summary)[0].taken_count, 1);
}

#[test]
fn a_saved_failure_whose_only_write_now_fails_still_shows_the_fix() {
    let text = r#"{
        "name": "saved", "nodes": 1, "protocol": { "store": { "panics": "0s" } },
        "workload": { "g-set": { "rate": 10, "time_limit": "300ms" } },
        "operations": [{ "at": "125ms", "node": "n0", "request": { "type": "add", "element": 3 } }],
        "faults": [{ "at": "124ms", "for": "80ms", "fault": { "disk": { "nodes": ["n0"], "fails": true } } }]
    }"#;
    let protocol = of::<Store>();
    let file = ScenarioFile {
        scenario: read(protocol, "saved", text).unwrap(),
        anchors: None,
        found: FoundRun::default(),
    };
    let own = AnsweredRun::run(protocol, protocol, &file.scenario, None);

    for runs in [1, 30] {
        let neighbours =
            retest(protocol, &file, &own, Effort { runs: Some(runs), jobs: 1 }, &mut |_, _| true).unwrap();
        assert_eq!(neighbours.best.verdict, TrialVerdict::Pass, "{runs} runs");

        // A store without a set would show the element twice.
        let operations = neighbours.best.scenario.operations.unwrap();
        let has_element = |text: &str| serde_json::from_str::<Json>(text).unwrap()["element"] == 3;
        assert_eq!(operations.iter().filter(|sent| has_element(&sent.request.0)).count(), 1);
    }
}
