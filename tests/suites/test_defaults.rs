//! What a test of nodes does where its scenario is silent, what its pass says, and how it keeps a failure.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::catch_unwind;
use std::path::PathBuf;
use std::sync::Mutex;

use rumormill::library::Opaque;
use rumormill::node::Data;
use rumormill::prelude::*;
use rumormill::run::{assert_all_fixed, assert_fixed, assert_seeds_pass};
use rumormill::solo::Solo;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::convergence::{self, Convergence, Update};
use rumormill::workload::echo::{Echo, Request, Response};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::{CommandOutput, Workspace, assert_says, fixed_command, is_quick};

const IS_CHILD: &str = "TEST_DEFAULTS_CHILD";

/// Runs `body` in a new process with an empty folder and fixed seeds. Returns the notes that it has printed.
fn run_alone(body: fn()) -> CommandOutput {
    if std::env::var_os(IS_CHILD).is_some() {
        body();
        std::process::exit(0);
    }

    let workspace = Workspace::new();
    let mut command = fixed_command(std::env::current_exe().unwrap());
    command.current_dir(workspace.path("")).env(IS_CHILD, "1").env("PROPTEST_RNG_SEED", "1");
    command.args(["--exact", std::thread::current().name().unwrap(), "--nocapture"]);
    let output = CommandOutput::new(command.output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    output
}

#[track_caller]
fn assert_fails(test: impl FnOnce() + std::panic::UnwindSafe, parts: &[&str]) -> String {
    let message = *catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
    assert!(parts.iter().all(|part| message.contains(part)), "{parts:?} are not all in {message}");
    message
}

fn search<N: Node<Workload: rumormill::workload::Workload>>(scenario: &Json) {
    storms::<N>(&scenario.to_string()).assert_pass_within(Budget::Cases(2));
}

fn list_files(folder: &str) -> Vec<PathBuf> {
    std::fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path()).collect()
}

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Flaw {
    None,
    FearsRestarts,
    FearsRequests,
    Overflows,
    /// It refuses all requests for a while after it has been paused.
    Sulks,
}

/// A node that echoes, and keeps a state of the type `D`.
struct Mirror<D = ()> {
    state: D,
    refuses_until: Time,
    ticked_at: Time,
}

/// The text of a file that a run of a `Mirror` has seen in the folder of its test.
static SEEN_FILE: Mutex<Option<String>> = Mutex::new(None);
const FOLDER: &str = "failures/suites.test_defaults.Mirror/mirror";
const TICK: Span = Span::from_millis(500);

impl<D: Data + Default> Node for Mirror<D> {
    type Workload = Echo;
    type Config = Flaw;
    type Message = ();
    type Timer = ();
    type Durable = D;

    fn start(flaw: &Flaw, state: D, ctx: &mut Context<'_, Self>) -> Self {
        assert!(*flaw != Flaw::FearsRestarts || ctx.now() < Time::ZERO + Span::from_nanos(1), "restarted");
        if *flaw == Flaw::Sulks {
            ctx.set_timer((), TICK);
        }
        if *flaw == Flaw::FearsRequests
            && let Some(text) = list_files(FOLDER).first().and_then(|path| std::fs::read_to_string(path).ok())
        {
            SEEN_FILE.lock().unwrap().get_or_insert(text);
        }
        Mirror { state, refuses_until: Time::ZERO, ticked_at: ctx.now() }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        assert!(*ctx.config() != Flaw::FearsRequests, "a request");
        std::hint::black_box(u8::MAX + u8::from(*ctx.config() == Flaw::Overflows));
        if ctx.now() < self.refuses_until {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not now");
        }
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if ctx.now().since(self.ticked_at) > TICK {
            self.refuses_until = ctx.now() + Span::from_secs(10);
        }
        self.ticked_at = ctx.now();
        ctx.set_timer((), TICK);
    }

    fn durable(&self) -> &D {
        &self.state
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .always("anything goes", |_| true)
            .sometimes("a node is up", |view| view.nodes().count() > 0)
            .sometimes("pigs fly", |_| false)
    }
}

/// Returns a scenario for one `Mirror`, with further keys.
fn to_scenario(flaw: Flaw, keys: &Json) -> Json {
    let mut scenario =
        json!({ "name": "mirror", "nodes": 1, "protocol": { "mirror": flaw }, "workload": { "echo": {} } });
    scenario.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    scenario
}

#[test]
fn without_a_nemesis_only_a_node_that_stores_something_is_restarted() {
    let output = run_alone(|| {
        let silent = to_scenario(Flaw::FearsRestarts, &json!({}));
        assert_fails(|| search::<Mirror<u8>>(&silent), &["FAIL", "restarted", r#"write "nemesis": null"#]);
        search::<Mirror<u8>>(&to_scenario(Flaw::FearsRestarts, &json!({ "nemesis": null })));
        search::<Mirror>(&silent);
    });
    assert_says(&output, 0, &["does not try random faults", "faults: none"]);
    assert!(!output.stderr.contains("try crash"), "{output:?}");
}

#[test]
fn a_pass_names_its_successes_its_faults_and_the_conditions_that_never_held() {
    let output = run_alone(|| {
        let scenario = to_scenario(Flaw::None, &json!({ "nemesis": { "kinds": ["crash"] } }));
        search::<Mirror<u8>>(&scenario);
        assert_seeds_pass::<Mirror>(&to_scenario(Flaw::None, &json!({})).to_string(), 0..1);
    });

    let find = |label| output.stderr.lines().find_map(|line| line.strip_prefix(label)).unwrap();
    assert!(find("successful requests: echo ").contains(" % of "), "{output:?}");
    assert!(find("faults: ").contains("crash"), "{output:?}");
    assert_eq!(output.stderr.matches("\nnever seen: pigs fly\n").count(), 2, "{output:?}");
}

#[test]
fn an_empty_list_of_operations_means_no_request() {
    run_alone(|| search::<Mirror>(&to_scenario(Flaw::FearsRequests, &json!({ "operations": [] }))));
}

#[test]
fn a_missed_bound_fails_a_property_test_and_its_saved_run_passes_with_the_fix() {
    run_alone(|| {
        let keys = json!({
            "workload": { "echo": { "rate": 2, "time_limit": "20s" } },
            "faults": [
                { "at": "1s", "for": "1s", "fault": { "crash": ["n0"] } },
                { "at": "4s", "for": "1s", "fault": { "pause": ["n0"] } },
            ],
            "expect": { "availability": ">0.8" },
        });
        let broken = to_scenario(Flaw::Sulks, &keys);
        assert_fails(|| storms::<Mirror>(&broken.to_string()).assert_pass(1), &["`availability`"]);
        assert_fails(
            || search::<Mirror>(&broken),
            &["`availability`", "the bounds apply", "bound-on-availability-"],
        );

        let saved = std::fs::read_to_string(&list_files(FOLDER)[0]).unwrap();
        assert!(saved.contains("pause") && !saved.contains("crash"), "{saved}");
        assert!(saved.matches("\"request\"").count() > 30, "{saved}");
        assert_fails(|| assert_fixed::<Mirror>(&saved), &["`availability`"]);

        // The variations of a retest are slow without the optimiser.
        let fixed = saved.replace("sulks", "none");
        assert_seeds_pass::<Mirror>(&fixed, 0..1);
        if !is_quick() {
            assert_fixed::<Mirror>(&fixed);
        }
    });
}

#[test]
fn a_failure_is_saved_before_it_is_shrunk_and_replaced_afterwards() {
    let output = run_alone(|| {
        let scenario = to_scenario(Flaw::FearsRequests, &json!({}));
        let tests: [fn(&Json); 3] = [
            search::<Mirror>,
            |scenario| storms::<Mirror>(&scenario.to_string()).assert_pass(1),
            |scenario| assert_seeds_pass::<Mirror>(&scenario.to_string(), 0..1),
        ];

        for test in tests {
            assert_fails(|| test(&scenario), &["a request", "(\"failures/suites.test_defaults.Mirror\")"]);
            let [file] = &list_files(FOLDER)[..] else { panic!("{:?}", list_files(FOLDER)) };
            assert!(file.file_name().unwrap().to_string_lossy().starts_with("panic-"), "{file:?}");
            std::fs::remove_file(file).unwrap();

            let unshrunk = SEEN_FILE.lock().unwrap().take().unwrap();
            assert_fails(|| assert_fixed::<Mirror>(&unshrunk), &["a request"]);
        }
    });
    assert_says(&output, 0, &["/mirror/unshrunk-panic-", "until a smaller run replaces it"]);
}

#[test]
fn each_type_of_node_has_a_folder_and_failures_has_them_all() {
    run_alone(|| {
        let scenario = to_scenario(Flaw::FearsRequests, &json!({}));
        assert_fails(|| search::<Mirror<u8>>(&scenario), &["(\"failures/suites.test_defaults.Mirror-u8\")"]);

        assert_all_fixed::<Mirror>("failures/suites.test_defaults.Mirror");
        for folder in ["failures", "failures/suites.test_defaults.Mirror-u8"] {
            assert_fails(|| assert_all_fixed::<Mirror<u8>>(folder), &["FAIL", "a request"]);
        }
    });
}

#[test]
fn a_saved_failure_that_cannot_be_run_is_unknown() {
    let mut saved = json!({
        "name": "old", "nodes": 1, "protocol": { "gossip": { "@rare_paths": { "renamed": 1 } } },
        "workload": { "broadcast": { "rate": 10, "time_limit": "1s" } },
    });
    let retest = |saved: &Json| assert_fixed::<rumormill::protocol::gossip::Gossip>(&saved.to_string());
    assert_fails(|| retest(&saved), &["UNKNOWN", "rare path `renamed`"]);

    saved["protocol"]["gossip"] = json!({ "renamed": 1 });
    assert_fails(|| retest(&saved), &["UNKNOWN", "renamed"]);
}

#[test]
fn the_file_of_an_overflow_says_that_it_needs_the_checks() {
    run_alone(|| {
        let scenario = to_scenario(Flaw::Overflows, &json!({})).to_string();
        assert_fails(|| assert_seeds_pass::<Mirror>(&scenario, 0..1), &[r#""overflow": true"#]);
    });
}

#[derive(Clone, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
struct HalfStored {
    kept: u8,
    #[serde(skip)]
    skipped: u8,
}

/// A node that adds 1 to both fields of its state at each start.
struct Starter(HalfStored);

impl Node for Starter {
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = HalfStored;

    fn start((): &(), state: HalfStored, _: &mut Context<'_, Self>) -> Self {
        Starter(HalfStored { kept: state.kept + 1, skipped: state.skipped + 1 })
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &HalfStored {
        &self.0
    }
}

#[test]
fn a_restart_refuses_a_state_that_a_served_node_would_not_store() {
    let restart = || _ = Solo::<Starter>::new((), NodeId(0), 1, 7).kill_and_restart();
    assert_fails(restart, &["HalfStored` does not survive a restart", "#[serde(skip)]"]);
}

/// A state that JSON cannot hold.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct PairKeys(BTreeMap<(u8, u8), u8>);

impl Default for PairKeys {
    fn default() -> PairKeys {
        PairKeys([((1, 2), 3)].into())
    }
}

#[test]
fn a_state_without_a_form_in_json_must_be_opaque() {
    fn restart<D: Data + Default>() {
        Solo::<Mirror<D>>::new(Flaw::None, NodeId(0), 1, 7).crash_and_restart();
    }
    assert_fails(restart::<PairKeys>, &["PairKeys` does not survive a restart", "Opaque"]);
    restart::<Opaque<PairKeys>>();
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Insert(u16);

impl Update for Insert {}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Insert { key: u16 },
}

/// A replicated set that has room only for the numbers 0 to 7.
struct SmallSet(BTreeSet<u16>);

impl Node for SmallSet {
    type Workload = Convergence<Insert, BTreeSet<u16>>;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start((): &(), (): (), _: &mut Context<'_, Self>) -> Self {
        SmallSet(BTreeSet::new())
    }

    fn on_request(&mut self, request: convergence::Request<Insert>, call: Call, ctx: &mut Context<'_, Self>) {
        let convergence::Request::Update { update: Insert(key) } = request else {
            return ctx.reply(call, convergence::Response::ReadOk { state: self.0.clone() });
        };
        assert!(key < 8, "no room");
        self.0.insert(key);
        ctx.send_to_peers(1, None, Message::Insert { key });
        ctx.reply(call, convergence::Response::UpdateOk);
    }

    fn on_message(&mut self, _: NodeId, Message::Insert { key }: Message, _: &mut Context<'_, Self>) {
        self.0.insert(key);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn updates_have_many_keys_unless_the_scenario_says_otherwise() {
    run_alone(|| {
        let mut scenario = json!({
            "name": "set", "nodes": 2, "protocol": { "set": {} }, "workload": { "convergence": {} },
            "nemesis": { "kinds": ["pause"] },
        });
        assert_fails(|| search::<SmallSet>(&scenario), &["no room", r#"{ "key_count": [8, 8] }"#]);

        scenario["load_ranges"] = json!({ "key_count": [8, 8] });
        search::<SmallSet>(&scenario);
    });
}
