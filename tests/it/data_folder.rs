//! A node that runs for real keeps its durable state: under `serve --data`, and in an event loop of one's
//! own.

use std::io;

use rumormill::data_folder::DataFolder;
use rumormill::prelude::{Call, Context, Node, NodeId, Time};
use rumormill::stdio::{Stdio, serve_with_data};
use rumormill::workload::echo::{Echo, Request};
use serde_json::{Value, json};
use support::{BASIC_TRACING, CommandOutput, TIMEOUT, Workspace, example, fixed_command, skip_without};

/// A file of format 1, which every later version must read. Its checksum is that of Python's `zlib.crc32`.
const FORMAT_1: &str = r#"{"format":1,"crc32":1185195447,"data":{"protocol":"gossip","node":"n0","nodes":["n0"],"created_ns":1767225600000000000,"starts":1,"state":[42]}}"#;

/// Serves the first of `nodes` from the workspace's folder, with one request after `init`.
/// Options may follow the name of the protocol.
fn serve(workspace: &Workspace, protocol: &str, nodes: &[&str], mut request: Value) -> CommandOutput {
    request["msg_id"] = json!(2);
    let init = json!({ "type": "init", "msg_id": 1, "node_id": nodes[0], "node_ids": nodes });
    let lines =
        [init, request].map(|body| format!("{}\n", json!({ "src": "c0", "dest": nodes[0], "body": body })));
    let mut command = workspace.command();
    command.args(["serve", "--data", "."]).args(protocol.split(' ')).write_stdin(lines.concat());
    CommandOutput::new(command.output().unwrap())
}

fn broadcast(value: u32) -> Value {
    json!({ "type": "broadcast", "message": value })
}

#[test]
fn a_served_node_continues_from_its_file() {
    let workspace = Workspace::with("state.json", FORMAT_1);
    workspace.write("state.json.new", "half a file, from a crash");
    assert!(serve(&workspace, "gossip", &["n0"], broadcast(7)).contains("broadcast_ok"));
    let output = serve(&workspace, "gossip", &["n0"], json!({ "type": "read" }));
    assert!(output.contains("[42, 7]"), "{output:?}");
}

/// Asserts that its monotonic clock has reached the time in its settings.
struct Continuing(Vec<u32>);

impl Node for Continuing {
    type Workload = Echo;
    type Config = Time;
    type Message = ();
    type Timer = ();
    type Durable = Vec<u32>;

    fn start(earliest: &Time, stored: Vec<u32>, ctx: &mut Context<'_, Self>) -> Self {
        assert!(ctx.monotonic_now() >= *earliest);
        Continuing(stored)
    }

    fn on_request(&mut self, _: Request, _: Call, _: &mut Context<'_, Self>) {}
    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &Vec<u32> {
        &self.0
    }
}

#[test]
fn the_monotonic_clock_continues_after_a_restart() {
    let workspace = Workspace::with("state.json", FORMAT_1);
    let folder = DataFolder::open(workspace.path("."), "gossip").unwrap();
    let node = Stdio::new::<Continuing>(Time::ZERO + folder.age(), 1);

    let init =
        br#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}"#;
    let mut output = Vec::new();
    serve_with_data(node, folder, Box::new(&init[..]), &mut output, &mut io::sink()).unwrap();
    assert!(String::from_utf8(output).unwrap().contains("init_ok"));
}

#[test]
fn one_folder_serves_all_nodes_of_a_cluster() {
    let workspace = Workspace::new();
    let _busy = DataFolder::open_in(workspace.path("."), "gossip", "n2").unwrap();
    for (nodes, value) in [(["n0", "../n1"], 7), (["../n1", "n0"], 8)] {
        assert!(serve(&workspace, "gossip", &nodes, broadcast(value)).contains("broadcast_ok"));
        let output = serve(&workspace, "gossip", &nodes, json!({ "type": "read" }));
        assert!(output.contains(&format!("\"messages\": [{value}]")), "{output:?}");
    }
    assert!(workspace.path("n0/state.json").exists() && !workspace.path("../n1").exists());
}

#[test]
fn a_cluster_that_may_grow_keeps_its_state_but_never_shrinks() {
    let workspace = Workspace::with("state.json", FORMAT_1);
    let read = |protocol, nodes| serve(&workspace, protocol, nodes, json!({ "type": "read" }));
    for protocol in ["gossip --grow", "gossip"] {
        support::assert_says(&read(protocol, &["n0", "n1"]), 0, &["[42]"]);
    }
    support::assert_says(&read("gossip --grow", &["n0"]), 74, &["the cluster n0 n1, not of"]);
}

#[test]
fn a_node_that_its_peers_do_not_repair_needs_a_folder_or_memory() {
    let workspace = Workspace::new();
    support::assert_says(&workspace.run(["serve", "caspaxos"]), 64, &["--data", "--memory"]);
    for arguments in [&["serve", "caspaxos", "--memory"][..], &["serve", "gossip"]] {
        support::assert_says(&workspace.run(arguments), 0, &[]);
    }
}

#[test]
fn a_file_that_cannot_be_used_is_explained_and_kept() {
    for (file, protocol, nodes, error) in [
        (&*FORMAT_1.replace("[42]", "[43]"), "gossip", &["n0"][..], "damaged (its checksum does not match)"),
        ("", "gossip", &["n0"], "state.json: the file is damaged"),
        (r#"{"format":2}"#, "gossip", &["n0"], "cannot read format 2"),
        (FORMAT_1, "plumtree", &["n0"], "the state of the protocol gossip, not of plumtree"),
        (FORMAT_1, "gossip", &["n1"], "the state of n0 in the cluster n0, not of n1"),
        (FORMAT_1, "gossip", &["n0", "n1"], "a cluster without n1; if the protocol is safe"),
        (FORMAT_1, "gossip --grow", &["n0", "a"], "not of n0 in the cluster a n0"),
    ] {
        let workspace = Workspace::with("state.json", file);
        let output = serve(&workspace, protocol, nodes, broadcast(7));
        assert!(output.code == 74 && output.stdout.is_empty() && output.stderr.contains(error), "{output:?}");
        assert_eq!(workspace.read("state.json"), file);
    }
}

#[test]
fn a_state_of_another_type_is_kept() {
    let workspace = Workspace::with("state.json", FORMAT_1);
    let mut folder = DataFolder::open(workspace.path("."), "gossip").unwrap();
    let error = folder.load::<String>("n0", &["n0".to_owned()]).unwrap_err();
    assert!(error.to_string().contains("does not fit the node's type"), "{error}");
    assert_eq!(workspace.read("state.json"), FORMAT_1);
}

#[test]
fn a_folder_in_use_is_refused() {
    let workspace = Workspace::with("state.json", FORMAT_1);
    let _folder = DataFolder::open(workspace.path("."), "gossip").unwrap();
    let output = serve(&workspace, "gossip", &["n0"], broadcast(7));
    assert!(output.code == 74 && output.stderr.contains("another process uses this folder"), "{output:?}");
    assert_eq!(workspace.read("state.json"), FORMAT_1);
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "slow without the optimiser"]
fn served_caspaxos_survives_power_losses_only_with_a_folder() {
    if skip_without(&[BASIC_TRACING]) {
        return;
    }

    let scenario = json!({
        "name": "power", "nodes": 3, "settle": "1s",
        "workload": { "lin-kv": { "rate": 15, "time_limit": "3s" } },
        "nemesis": { "kinds": ["crash-all", "crash-in-sync"] },
    });
    let workspace = Workspace::with("power.json", scenario.to_string());
    let program = support::program().to_str().unwrap();
    let run = |seed, options: &[&str]| {
        let command = ["run", "power.json", "--seed", seed, "--virtual", "--disk=strict", "--bin", program];
        workspace.run([&command[..], &["--", "serve", "caspaxos"], options].concat())
    };

    for seed in ["1", "2"] {
        let output = run(seed, &["--data", "/simdisk/data/new/folder"]);
        assert_eq!(output.code, 0, "{output:?}");
    }

    let output = run("1", &["--memory"]);
    assert!(output.code == 1 && output.contains("linearizable"), "{output:?}");
}

#[test]
fn three_processes_replicate_over_udp_and_survive_a_kill() {
    let workspace = Workspace::new();
    let mut command = assert_cmd::Command::from_std(fixed_command(example("udp_cluster")));
    command.arg(workspace.path("data")).timeout(TIMEOUT).assert().success().stdout(
        "n0 has 42\nn1 has 42\nn2 has 42\nall nodes are killed\nn0 has kept [42]\nn1 has kept [42]\nn2 has kept [42]\n",
    );
}
