//! The files of nodes in Rust: the order of calls and effects, crashes inside handlers, and errors of disks.
//! `benches/bugs/tests/reachable/files.rs` has the searches.

use std::collections::BTreeSet;
use std::io::{self, Write as _};

use expect_test::expect;
use rumormill::cluster::{Cluster, ms};
use rumormill::driver::Driver;
use rumormill::fs::{self, File, Root};
use rumormill::prelude::*;
use rumormill::run::{of, read};
use rumormill::solo::Solo;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_engine::sim::fault::FaultKind;
use serde_json::json;

/// A node that performs the commands in its setting at each start, and those in each request.
struct Scripted {
    count: u64,
    remembers: bool,
}

impl Node for Scripted {
    const FILES: Files = Files::STRICT;
    type Workload = Echo;
    type Config = Option<String>;
    type Message = ();
    type Timer = ();
    type Durable = u64;

    fn start(script: &Option<String>, count: u64, ctx: &mut Context<'_, Self>) -> Self {
        let mut node = Scripted { count, remembers: false };
        if let Some(script) = script {
            node.perform(script, None, ctx).unwrap();
        }
        node
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.perform(echo.text().trim_matches('"'), Some(call), ctx).unwrap();
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn inspect_state(&self) -> impl serde::Serialize {
        self.remembers
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().monotonic_across_restarts(
            "no write is forgotten",
            |node| node.remembers,
            |old, new| old <= new,
        )
    }

    fn durable(&self) -> &u64 {
        &self.count
    }
}

impl Scripted {
    fn perform(
        &mut self,
        script: &str,
        mut call: Option<Call>,
        ctx: &mut Context<'_, Self>,
    ) -> io::Result<()> {
        for command in script.split(", ") {
            match command.split(' ').collect::<Vec<_>>()[..] {
                ["append", path, text] => {
                    File::options().append(true).create(true).open(path)?.write_all(text.as_bytes())?;
                }
                ["sync", path] => File::open(path)?.sync_all()?,
                ["try-sync", path] => _ = File::open(path)?.sync_all(),
                ["try-write", path] => _ = fs::write(path, "1"),
                ["try-read", path] => _ = fs::read(path),
                ["remember"] => self.remembers = true,
                ["rename", from, to] => fs::rename(from, to)?,
                ["count"] => {
                    self.count += 1;
                    ctx.sync(&self.count);
                }
                ["reply"] => ctx.reply(call.take().unwrap(), Response::EchoOk { echo: 0.into() }),
                _ => panic!("no such command"),
            }
        }
        Ok(())
    }
}

impl Drop for Scripted {
    fn drop(&mut self) {
        fs::write("closed", "").unwrap();
    }
}

fn to_request(script: &str) -> Request {
    Request::Echo { echo: Value::parse(&format!("{script:?}")).unwrap() }
}

fn start(script: Option<&str>) -> Cluster<Scripted> {
    Cluster::new(1).config(&script.map(str::to_owned)).sync_time(Span::from_nanos(2_000)).start()
}

/// Returns all files as "name=content".
fn show(root: &Root) -> String {
    let names: BTreeSet<_> =
        root.run(|| fs::read_dir(".")).unwrap().map(|it| it.unwrap().file_name()).collect();
    let show = |name: &str| format!("{name}={}", root.run(|| fs::read_to_string(name)).unwrap());
    names.iter().map(|name| show(name.to_str().unwrap())).collect::<Vec<_>>().join(" ")
}

/// Returns the distinct states that kills during a request leave, in the order of their times.
fn list_states(script: &str) -> Vec<String> {
    let mut states = Vec::new();
    for nanos in (100..12_000).step_by(500) {
        let mut cluster = start(None);
        let sent = cluster.send(0, to_request(script));
        cluster.run_for(Span::from_nanos(nanos));
        cluster.kill(0);
        cluster.restart(0);
        cluster.run_for(ms(1));

        let counted = if cluster.node(0).count > 0 { " counted" } else { "" };
        let replied = if cluster.outcome(&sent).is_some() { " replied" } else { "" };
        states.push(format!("{}{counted}{replied}", show(&cluster.files(0))));
    }
    states.dedup();
    states
}

fn to_fault(fault: &serde_json::Value) -> FaultKind {
    serde_json::from_str(&fault.to_string()).unwrap()
}

#[test]
fn a_kill_can_fall_between_any_two_calls_and_effects() {
    assert_eq!(
        list_states("append a 1, append a 2, rename a b, sync b, reply"),
        ["a=", "a=1", "a=12", "b=12", "b=12 replied"]
    );
    assert_eq!(list_states("reply, append a 1"), [" replied", "a= replied", "a=1 replied"]);
}

#[test]
fn the_durable_state_is_stored_after_all_calls_as_under_a_real_host() {
    assert_eq!(
        list_states("count, reply, append a 1, sync a"),
        ["a=", "a=1", "a=1 counted", "a=1 counted replied"]
    );
}

#[test]
fn a_pause_stops_a_handler_between_two_calls() {
    let mut cluster = start(Some("append a 1, append a 2"));
    cluster.run_for(Span::from_nanos(1_500));
    cluster.pause(0);
    cluster.run_for(ms(5));
    assert_eq!(show(&cluster.files(0)), "a=1");

    cluster.resume(0);
    cluster.call(0, to_request("append a 3, reply")).unwrap();
    assert_eq!(show(&cluster.files(0)), "a=123");
}

#[test]
fn a_node_that_panics_after_an_error_starts_again_when_its_disk_works() {
    for fault in
        [json!({ "disk": { "nodes": ["n0"], "fails": true } }), json!({ "full_disk": { "nodes": ["n0"] } })]
    {
        let fault = to_fault(&fault);
        let mut cluster = start(Some("append a s, sync a"));
        cluster.call(0, to_request("count, reply")).unwrap();
        cluster.begin(fault.clone());
        cluster.call(0, to_request("reply, append a 1, sync a")).unwrap_err();
        assert!(!cluster.is_up(0));
        cluster.end(&fault);
        cluster.call(0, to_request("reply")).unwrap();

        // Now the error comes during the start.
        cluster.crash(0);
        cluster.begin(fault.clone());
        cluster.end(&to_fault(&json!({ "crash": ["n0"] })));
        assert!(!cluster.is_up(0));
        cluster.end(&fault);
        assert_eq!(cluster.node(0).count, 1);
    }
}

#[test]
#[should_panic(expected = "no such command")]
fn a_fault_that_has_given_no_error_excuses_no_panic() {
    let mut cluster = start(None);
    cluster.begin(to_fault(&json!({ "disk": { "nodes": ["n0"], "fails": true } })));
    _ = cluster.call(0, to_request("append a 1, explode"));
}

#[test]
#[should_panic(expected = "no such command")]
fn an_error_excuses_no_panic_long_after_its_fault() {
    let fault = to_fault(&json!({ "full_disk": { "nodes": ["n0"] } }));
    let mut cluster = start(None);
    cluster.begin(fault.clone());
    cluster.call(0, to_request("try-write a, reply")).unwrap();
    cluster.end(&fault);
    cluster.run_for(ms(10_001));
    _ = cluster.call(0, to_request("explode"));
}

#[test]
#[should_panic(expected = "no write is forgotten")]
fn a_value_must_survive_a_restart_if_all_files_were_synced() {
    let mut cluster = start(None);
    cluster.call(0, to_request("append a 1, sync a, sync ., remember, reply")).unwrap();
    cluster.crash(0);
    cluster.restart(0);
}

#[test]
fn a_repeated_sync_succeeds_without_the_data() {
    let fault = to_fault(&json!({ "disk": { "nodes": ["n0"], "fails": true } }));
    let mut states = BTreeSet::new();
    for millis in 1..20 {
        let mut cluster = start(None);
        cluster.call(0, to_request("append a 1, sync a, sync ., reply")).unwrap();
        cluster.begin(fault.clone());
        cluster.call(0, to_request("append a 2, try-sync a, sync a, reply")).unwrap();
        cluster.run_for(ms(millis));
        cluster.end(&fault);
        states.insert(show(&cluster.files(0)));
    }
    assert!(states.contains("a=1\0"), "{states:?}");
}

#[test]
fn a_diagram_has_the_offsets_of_writes_a_lost_renaming_and_what_reads_find() {
    let echo = |at, script| json!({ "at": at, "node": "n0", "request": { "type": "echo", "echo": script } });
    let scenario = json!({
        "name": "files", "nodes": 1, "protocol": { "scripted": null }, "workload": { "echo": { "time_limit": "1s" } },
        "operations": [
            echo("100ms", "append a 1, append a 22, sync a, sync ., rename a b"),
            echo("300ms", "remember"),
            echo("500ms", "try-read a, try-read b"),
        ],
        "faults": [
            { "at": "200ms", "for": "10ms", "fault": { "kill": ["n0"] } },
            { "at": "400ms", "for": "10ms", "fault": { "crash": ["n0"] } },
        ],
    });
    let scenario = read(of::<Scripted>(), "files", &scenario.to_string()).unwrap();
    let mut timeline = Timeline::default();
    of::<Scripted>().run(&scenario, None, Some(&mut timeline));

    // Without its first line, `expect!` would remove the indentation.
    let diagram = format!(".\n{}", draw_diagram(&timeline, &Focus::default(), DiagramStyle::default()));
    expect![[r#"
        .
                   n0
          0.100 s  ●  c0: echo "append a 1, append a 22, sync a, sync ., rename a b"
                   ◦  creates a
                   ◦  writes 1 byte to a at offset 0
                   ◦  writes 2 bytes to a at offset 1, and syncs it
          0.101 s  ◦  syncs the folder .
          0.102 s  ◦  renames a to b  (lost in the crash)
          0.200 s  ┴  n0 is killed, and restarts at 0.210 s
          0.300 s  ●  c1: echo remember  ⇒ state false → true
          0.400 s  ┴  n0 crashes, loses the renaming of a to b, and restarts at 0.410 s
                        ⇒ state true → false
          0.500 s  ●  c2: echo "try-read a, try-read b"
                   ◦  reads a, which has 3 bytes
                   ◦  tries to read b, which does not exist
                   ┆  4.6 s later
          5.100 s  ●  c0: echo → no answer
          5.300 s  ●  c1: echo remember → no answer
          5.500 s  ●  c2: echo "try-read a, try-read b" → no answer
                   not shown: 2 disk operations
    "#]]
    .assert_eq(&diagram);
}

#[test]
fn a_solo_node_keeps_unsynced_writes_only_through_a_kill() {
    let mut solo = Solo::<Scripted>::new(None, NodeId(0), 1, 7);
    solo.request(to_request("append a 1, sync a, sync ., append a 2, append b 3, sync b"));
    solo.kill_and_restart();
    assert_eq!(show(&solo.files()), "a=12 b=3");
    solo.crash_and_restart();
    assert_eq!(show(&solo.files()), "a=1");
    solo.wipe_and_restart();
    assert_eq!(show(&solo.files()), "");
}

#[test]
fn each_driver_keeps_the_real_folder_in_which_it_has_started() {
    let folder = tempfile::tempdir().unwrap();
    let mut drivers = ["x", "y"].map(|name| {
        let root = Root::open(folder.path().join(name)).unwrap();
        root.run(|| Driver::<Scripted>::start(None, 0, NodeId(0), Members::all(1), 7, Time::ZERO))
    });
    drivers[0].request(0, to_request("append a 1, sync a"), Time::ZERO);
    drivers[1].request(0, to_request("append a 2"), Time::ZERO);
    drop(drivers);

    let read = |path| std::fs::read_to_string(folder.path().join(path)).unwrap();
    assert_eq!([read("x/a"), read("y/a"), read("y/closed")], ["1", "2", ""]);
}
