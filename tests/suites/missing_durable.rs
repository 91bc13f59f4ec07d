//! A node without `durable` and `to_durable`: fine if it stores nothing, and else refused before any run that
//! may need its state.

use rumormill::NodeId;
use rumormill::cluster::{Cluster, secs};
use rumormill::explore::{Bounds, Kind, explore};
use rumormill::node::{Context, Durability, Node, Role, Roles};
use rumormill::run::{assert_seeds_pass, of, read};
use rumormill::strategy::storms;
use rumormill::workload::echo::Echo;
use support::{Workspace, assert_says, capture_notes, catch_message, run_odd_nodes};

use crate::first_tries::Methodless;

const ADVICE: &str = "Methodless<u64>` has no method that returns its durable state. Add `fn durable(&self)";

const CRASHES: &str = r#", "nemesis": { "kinds": ["pause", "crash"], "interval": "100ms" }"#;

fn scenario(protocol: &str, keys: &str) -> String {
    format!(
        r#"{{ "name": "x", "nodes": 3, "protocol": {{ "{protocol}": {{}} }},
              "workload": {{ "echo": {{ "rate": 20.0, "time_limit": "1s" }} }} {keys} }}"#
    )
}

fn crash_of(node: &str) -> String {
    format!(r#", "faults": [{{ "at": "500ms", "for": "10ms", "fault": {{ "crash": ["{node}"] }} }}]"#)
}

impl Role for Methodless<()> {
    const NAME: &'static str = "stateless";
}

impl Role for Methodless<u64> {
    const NAME: &'static str = "methodless";
}

/// A role that syncs, and so makes the other roles sync after each handler.
struct Syncing;

impl Role for Syncing {
    const NAME: &'static str = "syncing";
    const HAS_CLIENTS: bool = false;
}

impl Node for Syncing {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = u8;

    fn start(_: &(), _: u8, ctx: &mut Context<'_, Self>) -> Self {
        ctx.sync(&1);
        Syncing
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn a_node_that_stores_nothing_restarts_without_a_method() {
    capture_notes(|| {
        let hunt =
            run_odd_nodes(&Workspace::new(), "hunt -w echo -p stateless --nemesis crash --seeds 0..2", "");
        assert_says(&hunt, 0, &["crashes"]);
        assert!(!hunt.stderr.contains("durable"), "{hunt:?}");

        assert_seeds_pass::<Roles<Syncing, Methodless<()>>>(&scenario("x", &crash_of("n1")), 0..1);
    });
}

#[test]
fn commands_refuse_the_runs_that_may_need_the_state() {
    let workspace = Workspace::with("calm.json", scenario("methodless", ""));
    workspace.write("crash.json", scenario("methodless", CRASHES));
    for command in [
        "hunt calm.json --seeds 0..2",
        "run crash.json",
        "regress crash.json",
        "sweep crash.json --seeds 0..2",
        "explore calm.json",
    ] {
        assert_says(&run_odd_nodes(&workspace, command, ""), 2, &["needs the state of a node, but", ADVICE]);
    }
    assert!(!workspace.path("failures").exists());

    let init =
        r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}"#;
    let served = run_odd_nodes(&workspace, "serve methodless --data data", init);
    assert_says(&served, 2, &[ADVICE]);
    assert_eq!(served.stdout, "");
    for command in ["serve methodless --memory", "serve stateless --data other"] {
        assert_says(&run_odd_nodes(&workspace, command, init), 0, &["init_ok"]);
    }
}

#[test]
fn runs_that_never_need_the_state_pass_with_one_warning() {
    let workspace = Workspace::with("crash.json", scenario("methodless", CRASHES));
    for command in ["run crash.json --set nemesis=null", "hunt crash.json --nemesis pause --seeds 0..2"] {
        let output = run_odd_nodes(&workspace, command, "");
        assert_says(&output, 0, &["warning: no crash can be tested"]);
        assert_eq!(output.stderr.matches(ADVICE).count(), 1, "{output:?}");
    }
}

#[test]
fn tests_refuse_the_runs_that_may_need_the_state() {
    type Counter = Methodless<u64>;
    let crashes = &scenario("x", CRASHES);
    let calm = read(of::<Counter>(), "calm", &scenario("x", "")).unwrap();
    let mut cluster = Cluster::<Counter>::new(1).start();
    cluster.pause(0);
    cluster.run_for(secs(1));

    for message in [
        catch_message(|| _ = storms::<Counter>(crashes)),
        catch_message(|| assert_seeds_pass::<Counter>(crashes, 0..1)),
        catch_message(|| _ = Cluster::<Counter>::from_scenario(crashes).start()),
        catch_message(|| cluster.crash(0)),
        catch_message(|| _ = explore(of::<Counter>(), &calm, &Bounds::new(1, [Kind::Lose]))),
    ] {
        assert!(message.contains("needs the state of a node") && message.contains(ADVICE), "{message}");
    }
}

#[test]
fn each_role_is_checked_against_the_faults_and_syncs_that_concern_it() {
    capture_notes(|| {
        type Both = Roles<Methodless<()>, Methodless<u64>>;
        assert_seeds_pass::<Both>(&scenario("x", &crash_of("n0")), 0..1);

        let crashed = catch_message(|| assert_seeds_pass::<Both>(&scenario("x", &crash_of("n2")), 0..1));
        assert!(crashed.starts_with("the fault `crash` needs") && crashed.contains(ADVICE), "{crashed}");

        let calm = scenario("x", "");
        let synced = catch_message(|| assert_seeds_pass::<Roles<Syncing, Methodless<u64>>>(&calm, 0..1));
        assert!(synced.starts_with("a run of this protocol needs") && synced.contains(ADVICE), "{synced}");
    });
}
