//! What a node may do after an error of its disk, and the power loss that follows a failed sync.

use std::io::{self, Write as _};

use rumormill::fs::{self, File};
use rumormill::internal::retest::{AnsweredRun, Effort, TrialVerdict, retest};
use rumormill::internal::{FoundRun, ScenarioFile};
use rumormill::prelude::*;
use rumormill::run::{Summary, of, read};
use rumormill::workload::g_set::{GSet, Request, Response};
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
}

struct Store {
    elements: ValueSet,
    log: Option<File>,
}

impl Store {
    fn open(&mut self) -> io::Result<()> {
        let parse = |record: &[u8]| Value::parse(std::str::from_utf8(record).ok()?.trim()).ok();
        let log = File::options().append(true).create(true).open("log")?;
        let elements: Vec<Value> = fs::read("log")?.chunks_exact(RECORD_BYTES).map_while(parse).collect();
        log.set_len((elements.len() * RECORD_BYTES) as u64)?;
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

    fn start(_: &Reaction, (): (), _: &mut Context<'_, Self>) -> Self {
        let mut store = Store { elements: ValueSet::default(), log: None };
        store.open().unwrap();
        store
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Some(log) = &mut self.log else {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "closed");
        };
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.elements.list() });
        };

        let record = format!("{:>RECORD_BYTES$}", element.text());
        if log.write_all(record.as_bytes()).and_then(|()| log.sync_data()).is_ok() {
            self.elements.insert(element);
            return ctx.reply(call, Response::AddOk);
        }

        let (Reaction::Panics(delay) | Reaction::Reopens(delay)) = *ctx.config();
        self.log = None;
        ctx.set_timer((), delay);
        ctx.reject(call, ErrorCode::Crash, "the disk has failed");
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        assert!(matches!(ctx.config(), Reaction::Reopens(_)), "it gives up");
        self.open().unwrap();
    }
}

/// Adds one element before a fault, and one 50 ms before its end.
fn run(config: &Json, fault: &Json) -> Summary {
    let scenario = json!({
        "name": "disk", "nodes": 1, "protocol": { "store": config },
        "workload": { "g-set": { "time_limit": "3s" } },
        "operations": [
            { "at": "0.5s", "node": "n0", "request": { "type": "add", "element": 1 } },
            { "at": "1.95s", "node": "n0", "request": { "type": "add", "element": 2 } },
        ],
        "faults": [{ "at": "1s", "for": "1s", "fault": fault }],
    });
    run_text::<Store>(&scenario.to_string())
}

#[test]
fn a_node_may_stop_until_ten_seconds_after_the_fault() {
    let full = json!({ "full_disk": { "nodes": ["n0"] } });
    for delay in ["10ms", "100ms", "10s"] {
        let summary = run(&json!({ "panics": delay }), &full);
        assert_passes(&summary);
        assert_eq!(rumormill::internal::count_forgiven(&summary).describe(), ["1 exit because of a fault"]);
    }
    assert_fails(&run(&json!({ "panics": "10.1s" }), &full), "it gives up");
}

#[test]
fn a_late_power_loss_shows_a_log_that_was_trusted_after_a_failed_sync() {
    let failing = json!({ "disk": { "nodes": ["n0"], "fails": true } });
    let late = json!({ "late power loss": 1 });
    assert_passes(&run(&json!({ "reopens": "5s" }), &failing));
    assert_fails(&run(&json!({ "reopens": "5s", "@rare_paths": late }), &failing), "acknowledged");

    // The second store waits for its restart.
    for delay in ["5s", "1000s"] {
        assert_passes(&run(&json!({ "panics": delay, "@rare_paths": late }), &failing));
    }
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
