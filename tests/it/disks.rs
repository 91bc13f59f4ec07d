//! Nodes that say when they sync: what waits for a sync, and what a crash leaves.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use rumormill::cluster::{Busy, Cluster, DiskFault, FaultKind, NodeSet, ms, secs};
use rumormill::explore::{Bounds, Class, Kind, LeftOut, explore};
use rumormill::node::{Call, Context, Durability, Node};
use rumormill::run::{Protocol, of, read, run_with_stories};
use rumormill::sim::deviations::When;
use rumormill::solo::Solo;
use rumormill::workload::Verdict;
use rumormill::workload::g_set::{GSet, Request, Response};
use rumormill::{NodeId, Value};
use rumormill_diagram::transcript::{Transcript, Window};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use support::{choose_cases, choose_size};

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize, JsonSchema)]
enum Order {
    SyncFirst,
    ReplyFirst,
    Background,
    TwoSyncs,
}

type Files = BTreeMap<String, Vec<Value>>;

/// Appends each element to two files. They are in a `RefCell`, as if a library owned them.
struct Store {
    files: RefCell<Files>,
    waiting: Vec<Call>,
}

impl Store {
    fn file(&self, name: &str) -> Vec<Value> {
        self.files.borrow().get(name).cloned().unwrap_or_default()
    }

    fn append(&self, name: &str, element: &Value) {
        self.files.borrow_mut().entry(name.to_owned()).or_default().push(element.clone());
    }
}

impl Node for Store {
    type Workload = GSet;
    type Config = Order;
    type Message = ();
    type Timer = ();
    type Durable = Files;
    const DURABILITY: Durability = Durability::FilesOnSync;

    fn start(_: &Order, files: Files, _: &mut Context<'_, Self>) -> Self {
        Store { files: files.into(), waiting: Vec::new() }
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.file("log").into_iter().collect() });
        };

        self.append("log", &element);
        if matches!(ctx.config(), Order::TwoSyncs) {
            ctx.sync(&self.to_durable());
        }

        self.append("index", &element);
        match ctx.config() {
            Order::SyncFirst | Order::TwoSyncs => {
                ctx.sync(&self.to_durable());
                ctx.reply(call, Response::AddOk);
            }
            Order::ReplyFirst => {
                ctx.reply(call, Response::AddOk);
                ctx.sync(&self.to_durable());
            }
            Order::Background => {
                self.waiting.push(call);
                ctx.start_sync(&self.to_durable(), ());
            }
        }
    }
    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.reply(self.waiting.remove(0), Response::AddOk);
    }
    fn to_durable(&self) -> Files {
        self.files.borrow().clone()
    }
}

fn add(element: i64) -> Request {
    Request::Add { element: element.into() }
}

fn store(order: Order, seed: u64) -> Cluster<Store> {
    Cluster::<Store>::new(1).config(&order).seed(seed).sync_time(ms(5)).start()
}

fn n0() -> NodeSet {
    NodeSet::from_nodes([NodeId(0)])
}

/// Sends a request, and returns the milliseconds until its response.
fn millis_for(cluster: &mut Cluster<Store>, request: Request) -> u64 {
    let start = cluster.now();
    cluster.call(0, request).unwrap();
    (cluster.now().since(start).as_nanos() + 1_000) / 1_000_000
}

/// Returns all lengths of the two files that a restart can find, after one request and `fail`.
fn lengths_after(order: Order, fail: impl Fn(&mut Cluster<Store>)) -> Vec<[usize; 2]> {
    let lengths = (0..choose_size(30, 200, 200)).map(|seed| {
        let mut cluster = store(order, seed);
        cluster.send(0, add(1));
        fail(&mut cluster);
        cluster.restart(0);
        ["log", "index"].map(|name| cluster.node(0).file(name).len())
    });
    lengths.collect::<BTreeSet<_>>().into_iter().collect()
}

fn scenario(order: Order, rest: &str) -> rumormill::scenario::Scenario {
    let text = format!(
        r#"{{ "name": "store", "nodes": 1, "protocol": {{ "store": "{order:?}" }}, "disk": {{ "sync": "20ms" }},
            "workload": {{ "g-set": {{ "rate": 10.0, "time_limit": "4s" }} }} {rest} }}"#
    );
    read(of::<Store>(), "store.json", &text).unwrap()
}

#[test]
fn a_blocking_sync_delays_later_effects_and_inputs() {
    use Order::{Background, ReplyFirst, SyncFirst, TwoSyncs};
    for (order, add_time, read_time) in
        [(SyncFirst, 5, 5), (ReplyFirst, 0, 5), (Background, 5, 0), (TwoSyncs, 10, 10)]
    {
        assert_eq!(millis_for(&mut store(order, 0), add(1)), add_time, "{order:?}");
        let mut cluster = store(order, 0);
        cluster.send(0, add(1));
        assert_eq!(millis_for(&mut cluster, Request::Read), read_time, "{order:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_crash_keeps_any_mixture_of_unsynced_files_a_kill_all_and_a_wipe_none() {
    assert_eq!(lengths_after(Order::SyncFirst, |cluster| cluster.crash(0)), [[0, 0], [0, 1], [1, 0], [1, 1]]);
    assert_eq!(lengths_after(Order::SyncFirst, |cluster| cluster.begin(FaultKind::Kill(n0()))), [[1, 1]]);
    assert_eq!(lengths_after(Order::SyncFirst, |cluster| cluster.wipe(0)), [[0, 0]]);
}

#[test]
fn a_sync_orders_two_files() {
    assert_eq!(lengths_after(Order::TwoSyncs, |cluster| cluster.crash(0)), [[0, 0], [1, 0]]);
    let crash_in_second_sync = |cluster: &mut Cluster<Store>| {
        cluster.run_for(ms(7));
        cluster.crash(0);
    };
    assert_eq!(lengths_after(Order::TwoSyncs, crash_in_second_sync), [[1, 0], [1, 1]]);
}

#[test]
fn a_sync_finishes_during_a_pause_but_its_effects_wait() {
    for pause in [FaultKind::Pause(n0()), FaultKind::Busy(Busy { nodes: n0(), every: secs(1) })] {
        let mut cluster = store(Order::SyncFirst, 0);
        let [first, second] = [1, 2].map(|element| cluster.send(0, add(element)));
        cluster.begin(pause);
        cluster.run_for(ms(50));
        assert!(cluster.outcome(&first).is_none());
        cluster.resume(0);
        assert!(cluster.outcome(&first).is_some() && cluster.outcome(&second).is_none());
        cluster.wait_for(ms(5), |cluster| cluster.outcome(&second)).unwrap().unwrap();
    }
}

#[test]
fn disks_are_slow_or_fail_and_the_scenario_repeats_it() {
    let mut cluster = store(Order::SyncFirst, 0);
    let slow = FaultKind::Disk(DiskFault { nodes: n0(), sync: Some(ms(200).into()), fails: false });
    cluster.begin(slow.clone());
    assert_eq!(millis_for(&mut cluster, add(1)), 200);
    cluster.end(&slow);

    let full = FaultKind::Disk(DiskFault { nodes: n0(), sync: None, fails: true });
    cluster.begin(full.clone());
    assert!(cluster.call(0, add(2)).is_err() && !cluster.is_up(0));
    cluster.end(&full);
    assert_eq!(millis_for(&mut cluster, add(3)), 5);

    let mut replay = Cluster::<Store>::from_scenario(&cluster.scenario().to_concise_json()).start();
    replay.run_for(cluster.now().since(replay.now()));
    assert_eq!(replay.digest(), cluster.digest());
}

#[test]
fn a_sync_from_before_a_crash_does_not_finish_a_later_one() {
    let mut cluster = store(Order::SyncFirst, 0);
    cluster.send(0, add(1));
    cluster.run_for(ms(2));
    cluster.crash(0);
    cluster.restart(0);
    assert_eq!(millis_for(&mut cluster, add(2)), 5);
}

#[test]
#[ignore = "slow without the optimiser"]
fn explore_finds_an_early_reply_with_one_crash_and_the_story_says_why() {
    let explored = |order| explore(of::<Store>(), &scenario(order, ""), &Bounds::new(1, [Kind::Crash]));
    explored(Order::SyncFirst).assert_survived();
    let found = explored(Order::ReplyFirst);
    let (crashes, failure) = found.minimal_failure(Class::Broken).unwrap();
    assert_eq!(crashes, 1);
    let replay = read(of::<Store>(), "explored.json", failure.scenario.as_ref().unwrap()).unwrap();
    let stories = run_with_stories(of::<Store>(), &replay, None).stories;
    assert!(stories[0].contains("lost unsynced writes in a crash"), "{stories:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn storms_fail_only_the_wrong_order() {
    let failures = |order| {
        let mut scenario =
            scenario(order, r#", "nemesis": { "kinds": ["swarm", "crash", "disk", "pause", "kill"] }"#);
        let fails = |seed: &u64| {
            scenario.seed = *seed;
            run_with_stories(of::<Store>(), &scenario, None).verdict == Verdict::Fail
        };
        (0..200).filter(fails).count()
    };

    assert_eq!(failures(Order::SyncFirst) + failures(Order::TwoSyncs), 0);
    assert!(failures(Order::ReplyFirst) > 20);
}

#[test]
fn a_transcript_names_the_changes_that_a_crash_loses() {
    let events = r#", "operations": [{ "at": "1s", "node": "n0", "request": { "type": "add", "element": 7 } }],
        "faults": [{ "at": "1001ms", "for": "10ms", "fault": { "crash": ["n0"] } }]"#;
    let transcribe = |seed| {
        let scenario = scenario(Order::ReplyFirst, &format!(r#"{events}, "seed": {seed}"#));
        let mut text = Vec::new();
        let mut transcript = Transcript::new(&mut text, Window::ALL);
        let summary = run_with_stories(of::<Store>(), &scenario, Some(&mut transcript));
        transcript.finish().unwrap();
        assert_eq!(summary.digest, run_with_stories(of::<Store>(), &scenario, None).digest);
        (summary.verdict, String::from_utf8(text).unwrap())
    };

    let runs: Vec<_> = (0..10).map(transcribe).collect();
    assert!(runs.iter().any(|(verdict, _)| *verdict == Verdict::Fail));
    for (verdict, text) in runs {
        assert_eq!(text.contains("change_lost   log: nothing -> [7]"), verdict == Verdict::Fail, "{text}");
    }
}

/// Returns a scenario with syncs of 1 ms, which a crash at a random time rarely hits.
fn with_fast_syncs(order: Order, kinds: &str, seed: u64) -> rumormill::scenario::Scenario {
    let scenario = scenario(order, &format!(r#", "seed": {seed}, "nemesis": {{ "kinds": [{kinds}] }}"#));
    rumormill::scenario::Scenario { disk: Default::default(), ..scenario }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_crash_in_a_sync_fails_only_the_wrong_order() {
    let failures = |order, kinds| {
        let runs = (0..20).map(|seed| of::<Store>().run(&with_fast_syncs(order, kinds, seed), None, None));
        runs.filter(|summary| summary.verdict == Verdict::Fail).count()
    };
    assert!(failures(Order::ReplyFirst, r#""crash-all""#) <= 2);
    assert!(failures(Order::ReplyFirst, r#""crash-in-sync""#) >= 15);
    assert_eq!(failures(Order::ReplyFirst, r#""kill-in-sync""#), 0);
    for order in [Order::SyncFirst, Order::TwoSyncs] {
        assert_eq!(failures(order, r#""crash-in-sync", "kill-in-sync", "slow-sync", "crash-all""#), 0);
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn each_sync_of_a_request_is_hit_equally_often() {
    /// Counts the crashes by the sync that they hit, the first or the second of a request.
    #[derive(Default)]
    struct Hits {
        syncs: usize,
        counts: [u32; 3],
    }

    impl rumormill::sim::Observer for Hits {
        fn see(&mut self, _: rumormill::time::Time, event: &rumormill::sim::TraceEvent<'_>) {
            match event {
                rumormill::sim::TraceEvent::Sync { .. } => self.syncs = self.syncs % 2 + 1,
                rumormill::sim::TraceEvent::Crash(_) => self.counts[std::mem::take(&mut self.syncs)] += 1,
                _ => {}
            }
        }
    }

    for kinds in choose_cases(1, [r#""crash-in-sync""#, r#""kill-in-sync""#]) {
        let mut hits = Hits::default();
        for seed in 0..100 {
            of::<Store>().run(&with_fast_syncs(Order::TwoSyncs, kinds, seed), None, Some(&mut hits));
        }
        let [_, first, second] = hits.counts;
        assert!(first + second > 200 && first.abs_diff(second) < first / 3, "{kinds}: {:?}", hits.counts);
    }
}

#[test]
fn an_aimed_crash_shrinks_to_one_request() {
    use rumormill::shrink::{Reason, Shrinker, shrink};
    let protocol = of::<Store>();
    let failing =
        rumormill::run::explicit(protocol, &with_fast_syncs(Order::ReplyFirst, r#""crash-in-sync""#, 0));
    let (reason, _) = Reason::from_run(protocol, &failing).unwrap();
    let mut shrinker = Shrinker::new(failing);
    shrink(&mut shrinker, 1, |candidate| reason.is_reproduced_by(protocol, candidate), |_| true);

    let smallest = shrinker.smallest();
    assert_eq!(smallest.operations.as_ref().unwrap().len(), 1);
    assert!(matches!(&smallest.faults[..], [only] if matches!(only.fault, FaultKind::Aimed(_))));
}

#[test]
fn a_cluster_repeats_an_aimed_crash_once() {
    let aimed = r#"{ "aimed": { "fault": "crash", "nodes": ["n0"], "during": "sync", "down": "10ms" } }"#;
    let mut cluster = store(Order::SyncFirst, 0);
    cluster.begin(serde_json::from_str(aimed).unwrap());
    assert!(cluster.call(0, add(1)).is_err());
    cluster.call(0, add(2)).unwrap();
    assert_eq!(cluster.scenario().faults.len(), 1);
    assert_eq!(cluster.judge().counters.crashes, 1);
}

#[test]
fn an_aimed_crash_waits_for_a_sync_of_its_own_node() {
    let aimed = r#"{ "aimed": { "fault": "crash", "nodes": ["n0"], "during": "sync", "down": "10ms" } }"#;
    let mut cluster = Cluster::<Store>::new(2).config(&Order::SyncFirst).sync_time(ms(5)).start();
    cluster.begin(serde_json::from_str(aimed).unwrap());
    cluster.call(1, add(1)).unwrap();
    cluster.run_for(secs(1));
    assert!(cluster.call(0, add(2)).is_err());
}

#[test]
fn syncs_of_a_solo_node_take_no_time() {
    let mut node = Solo::<Store>::new(Order::Background, NodeId(0), 1, 0);
    node.request(add(1));
    assert_eq!(node.elapse(ms(0)).len(), 1);
    node.node().append("log", &2.into());
    node.crash_and_restart();
    assert_eq!(node.node().file("log"), [Value::from(1)]);
}

#[test]
fn a_disk_fault_without_syncs_is_a_warning() {
    let mut cluster = Cluster::<rumormill::protocol::gossip::Gossip>::new(1).start();
    cluster.begin(FaultKind::Disk(DiskFault { nodes: n0(), sync: None, fails: true }));
    assert_eq!(cluster.judge().warnings, ["faults[0] (disk) had no effect: no node calls `ctx.sync`"]);
}

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize, JsonSchema)]
enum Compaction {
    SnapshotFirst,
    TruncateFirst,
    OneSync,
    NoSync,
    /// Like `OneSync`, but only when the node starts.
    OnStart,
    /// Like `SnapshotFirst`, and writes twenty other files with the snapshot.
    ManyFiles,
}

/// A log that is moved to a snapshot after 300 ms.
struct Compacting<const MIXES_FILES: bool>(Files);

impl<const MIXES_FILES: bool> Compacting<MIXES_FILES> {
    fn elements(&self) -> Vec<Value> {
        self.0.values().flatten().cloned().collect::<BTreeSet<_>>().into_iter().collect()
    }

    fn compact(&mut self, ctx: &mut Context<'_, Self>) {
        let mut writes = [("snapshot", self.elements()), ("log", Vec::new())];
        match ctx.config() {
            Compaction::TruncateFirst => writes.reverse(),
            Compaction::ManyFiles => self.0.extend((0..20).map(|name| (name.to_string(), Vec::new()))),
            _ => {}
        }

        for (name, content) in writes {
            self.0.insert(name.to_owned(), content);
            match (ctx.config(), name) {
                (Compaction::NoSync, _) | (Compaction::OneSync | Compaction::OnStart, "snapshot") => {}
                _ => ctx.sync(&self.0),
            }
        }
    }
}

impl<const MIXES_FILES: bool> Node for Compacting<MIXES_FILES> {
    type Workload = GSet;
    type Config = Compaction;
    type Message = ();
    type Timer = ();
    type Durable = Files;
    const DURABILITY: Durability = if MIXES_FILES { Durability::FilesOnSync } else { Durability::OnSync };

    fn start(config: &Compaction, files: Files, ctx: &mut Context<'_, Self>) -> Self {
        let mut node = Compacting(files);
        match config {
            Compaction::OnStart => node.compact(ctx),
            _ => ctx.set_timer((), ms(300)),
        }
        node
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.elements().into_iter().collect() });
        };
        self.0.entry("log".to_owned()).or_default().push(element);
        ctx.sync(&self.0);
        ctx.reply(call, Response::AddOk);
    }
    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.compact(ctx);
    }
    fn durable(&self) -> &Files {
        &self.0
    }
}

fn one_add(protocol: &dyn Protocol, compaction: Compaction) -> rumormill::scenario::Scenario {
    let text = format!(
        r#"{{ "name": "log", "nodes": 1, "protocol": {{ "log": "{compaction:?}" }}, "disk": {{ "sync": "5ms" }},
            "workload": {{ "g-set": {{ "rate": 10.0, "time_limit": "2s" }} }},
            "operations": [{{ "at": "100ms", "node": "n0", "request": {{ "type": "add", "element": 1 }} }}] }}"#
    );
    read(protocol, "log.json", &text).unwrap()
}

#[test]
fn explore_crashes_between_syncs_and_with_each_mix_of_files_and_its_scenario_repeats_it() {
    let whole = of::<Compacting<false>>();
    let mixed = of::<Compacting<true>>();
    for (protocol, compaction, fewest) in choose_cases(
        3,
        [
            (whole, Compaction::SnapshotFirst, None),
            (whole, Compaction::OneSync, None),
            (whole, Compaction::TruncateFirst, Some(1)),
            (mixed, Compaction::SnapshotFirst, None),
            (mixed, Compaction::TruncateFirst, Some(1)),
            (mixed, Compaction::OneSync, Some(1)),
            (mixed, Compaction::NoSync, Some(1)),
            (mixed, Compaction::OnStart, Some(2)),
        ],
    ) {
        let results = explore(protocol, &one_add(protocol, compaction), &Bounds::new(3, [Kind::Crash]));
        let failure = results.minimal_failure(Class::Broken);
        assert_eq!(failure.map(|(crashes, _)| crashes), fewest, "{compaction:?}\n{results}");
        let Some((_, failure)) = failure else { continue };
        let saved = read(protocol, "explored.json", failure.scenario.as_ref().unwrap()).unwrap();
        let summary = protocol.run(&saved, None, None);
        assert_eq!(summary.fingerprint(&saved).as_ref(), Some(&failure.fingerprint));
        assert!(summary.missed.is_empty() && failure.fingerprint.starts_with("g-set"), "{results}");
    }
}

#[test]
fn a_correct_log_survives_crashes_and_pauses_at_all_syncs_and_writes() {
    let protocol = of::<Compacting<true>>();
    let bounds = Bounds { lasting: ms(50), ..Bounds::new(2, [Kind::Crash, Kind::Pause]) };
    explore(protocol, &one_add(protocol, Compaction::SnapshotFirst), &bounds).assert_survived();
}

#[test]
#[ignore = "slow without the optimiser"]
fn explore_says_if_there_are_too_many_mixes_of_files() {
    let protocol = of::<Compacting<true>>();
    let bounds = Bounds::new(1, [Kind::Crash]);
    for (compaction, has_too_many) in [(Compaction::SnapshotFirst, false), (Compaction::ManyFiles, true)] {
        let results = explore(protocol, &one_add(protocol, compaction), &bounds);
        results.assert_survived();
        assert_eq!(results.left_out(&bounds).contains(&LeftOut::DiskStates(1)), has_too_many, "{results}");
    }
}

#[test]
fn events_of_a_disk_are_written_as_they_are_read() {
    for text in ["before sync", "after sync", "after write, state 1", "after write, state 256"] {
        assert_eq!(text.parse::<When>().unwrap().to_string(), text);
    }
    for text in
        ["before write, state 1", "after write, state 0", "after write, state 257", "after n4294967295"]
    {
        assert!(text.parse::<When>().is_err(), "{text}");
    }
}
