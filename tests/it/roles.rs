//! Roles keep their own disks and invariants, and nodes without clients need not answer them.

use rumormill::cluster::{Cluster, secs};
use rumormill::node::{Call, Context, Durability, Invariants, Node, Role, Roles};
use rumormill::run::{explicit, of, read};
use rumormill::scenario::Scenario;
use rumormill::shrink::{Reason, Shrinker, shrink};
use rumormill::workload::Verdict;
use rumormill::workload::broadcast::{Broadcast, Request, Response};
use rumormill::workload::echo::{self, Echo};
use rumormill::{NodeId, Value};
use serde::{Deserialize, Serialize};
use serde_json::json;
use support::run_text;

type Tiers = Roles<Front, Roles<Store<true>, Store<false>>>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Copy { value: Value },
}

/// Stores each value without a sync, and sends it to all other nodes. Its settings are the nodes that ignore
/// requests.
struct Front(Vec<Value>);

impl Role for Front {
    const NAME: &'static str = "front";
    fn count(_: &Vec<NodeId>) -> u32 {
        2
    }
}

impl Node for Front {
    type Workload = Broadcast;
    type Config = Vec<NodeId>;
    type Message = Message;
    type Timer = ();
    type Durable = Vec<Value>;

    fn start(_: &Vec<NodeId>, values: Vec<Value>, _: &mut Context<'_, Self>) -> Self {
        Front(values)
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            _ if ctx.config().contains(&ctx.me()) => {}
            Request::Broadcast { message } => {
                self.0.push(message.clone());
                ctx.send_to_peers(usize::MAX, None, Message::Copy { value: message });
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read | Request::GossipStats => {
                ctx.reply(call, Response::ReadOk { messages: self.0.iter().cloned().collect() })
            }
        }
    }
    fn on_message(&mut self, _: NodeId, Message::Copy { value }: Message, _: &mut Context<'_, Self>) {
        self.0.push(value);
    }
    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
    fn durable(&self) -> &Vec<Value> {
        &self.0
    }
}

/// Writes each value to two files.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Store<const SYNCS: bool> {
    values: Vec<Value>,
    count: usize,
}

impl<const SYNCS: bool> Role for Store<SYNCS> {
    const NAME: &'static str = if SYNCS { "store" } else { "cache" };
    const HAS_CLIENTS: bool = false;
}

impl<const SYNCS: bool> Node for Store<SYNCS> {
    const DURABILITY: Durability = Durability::FilesOnSync;
    type Workload = Broadcast;
    type Config = Vec<NodeId>;
    type Message = Message;
    type Timer = usize;
    type Durable = Self;

    fn start(_: &Vec<NodeId>, stored: Self, _: &mut Context<'_, Self>) -> Self {
        stored
    }
    fn on_message(&mut self, _: NodeId, Message::Copy { value }: Message, ctx: &mut Context<'_, Self>) {
        self.values.push(value);
        self.count += 1;
        if SYNCS {
            ctx.start_sync(self, self.count);
        }
    }
    fn on_timer(&mut self, count: usize, ctx: &mut Context<'_, Self>) {
        ctx.note(format_args!("{} has synced {count}", ctx.me()));
    }
    fn durable(&self) -> &Self {
        self
    }
    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("a front has what is stored", |view| {
            let most = view.nodes_of::<Front>().map(|(_, front)| front.0.len()).max();
            view.nodes().all(|(_, store)| most.is_none_or(|most| store.count <= most))
        })
    }
}

fn to_scenario(nodes: u32, mute: &str, extra: &str) -> String {
    format!(
        r#"{{ "name": "x", "nodes": {nodes}, "protocol": {{ "tiers": [{mute}] }},
            "workload": {{ "broadcast": {{ "time_limit": "5s" }} }} {extra} }}"#
    )
}

#[test]
fn roles_without_clients_get_no_request() {
    for nodes in 4..8 {
        let summary = run_text::<Tiers>(&to_scenario(nodes, "", ""));
        assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
        let scenario = read(of::<Tiers>(), "x", &to_scenario(nodes, "", "")).unwrap();
        assert!(scenario.setup::<Tiers>().operations.iter().all(|operation| operation.node.0 < 2));
    }
    let summary = run_text::<Tiers>(&to_scenario(4, "1", ""));
    assert!(summary.problems[0].text.starts_with("front1 did not answer its final read"), "{summary:?}");
}

#[test]
fn a_group_without_clients_need_not_answer_but_its_answers_are_judged() {
    let group = r#", "groups": [{ "nodes": ["n1"], "clients": 0 }]"#;
    assert_eq!(run_text::<Tiers>(&to_scenario(4, "1", group)).verdict, Verdict::Pass);
    let cut = format!(
        r#"{group}, "faults": [{{ "at": "0s", "fault": {{ "partition": [["front1"], ["rest"]] }} }}]"#
    );
    assert_eq!(run_text::<Tiers>(&to_scenario(4, "", &cut)).verdict, Verdict::Fail);
}

#[test]
fn a_run_in_which_only_nodes_without_clients_are_left_has_no_verdict() {
    let faults = r#", "faults": [{ "at": "4s", "for": "ever", "fault": { "crash": ["front"] } }]"#;
    assert_eq!(run_text::<Tiers>(&to_scenario(4, "", faults)).verdict, Verdict::Unknown);
}

#[test]
fn an_invariant_of_one_role_sees_the_others() {
    let faults = r#", "faults": [{ "at": "3s", "for": "1s", "fault": { "wipe": ["front"] } }]"#;
    let summary = run_text::<Tiers>(&to_scenario(4, "", faults));
    assert_eq!(summary.problems[0].kind, "invariant: a front has what is stored");
}

#[test]
fn each_role_needs_a_node() {
    let find_error =
        |nodes, extra| read(of::<Tiers>(), "x", &to_scenario(nodes, "", extra)).unwrap_err().to_string();
    assert!(find_error(2, "").contains("no node is left for the role `store`; use at least 4 nodes"));
    assert!(find_error(4, r#", "absent": ["store0"]"#).contains("role `store` are absent"));
}

#[test]
fn each_role_keeps_its_own_durability() {
    let mut has_torn_files = false;
    for seed in 0..20 {
        let mut cluster = Cluster::<Tiers>::new(4).config(&Vec::new()).seed(seed).start();
        cluster.call(0, Request::Broadcast { message: 7.into() }).unwrap();
        cluster.run_for(secs(1));
        assert_eq!(cluster.notes()[0].text, "store0 has synced 1");
        for node in 0..4 {
            cluster.crash(node);
        }

        for node in 0..4 {
            cluster.restart(node);
        }

        assert_eq!(cluster.node(0).as_role::<Front>().unwrap().0, [7.into()]);
        assert_eq!(cluster.node(2).as_role::<Store<true>>().unwrap().values, [7.into()]);
        let cache = cluster.node(3).as_role::<Store<false>>().unwrap();
        has_torn_files |= cache.count != cache.values.len();
    }

    assert!(has_torn_files);
}

#[test]
fn shrinking_removes_nodes_but_no_role() {
    let protocol = of::<Tiers>();
    let scenario = explicit(protocol, &read(protocol, "x", &to_scenario(7, "1", "")).unwrap());
    let (reason, _) = Reason::from_run(protocol, &scenario).unwrap();
    let mut shrinker = Shrinker::new(scenario);
    shrink(&mut shrinker, 1, |candidate| reason.is_reproduced_by(protocol, candidate), |_| true);

    let small = read(protocol, "x", &shrinker.smallest().to_concise_json()).unwrap();
    assert!((3..=4).contains(&small.members().present_count()));
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StrictConfig {
    gateways: u32,
    has_bug: bool,
}

/// A gateway syncs, answers, and sends a copy. The inner node may return the copy, which is then sent again.
struct Echoer<const IS_GATEWAY: bool>(u64);

type Echoers = Roles<Echoer<true>, Echoer<false>>;

impl<const IS_GATEWAY: bool> Role for Echoer<IS_GATEWAY> {
    const NAME: &'static str = if IS_GATEWAY { "gateway" } else { "inner" };
    const HAS_CLIENTS: bool = IS_GATEWAY;
    fn count(config: &StrictConfig) -> u32 {
        config.gateways
    }
}

impl<const IS_GATEWAY: bool> Node for Echoer<IS_GATEWAY> {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Echo;
    type Config = StrictConfig;
    type Message = Message;
    type Timer = ();
    type Durable = u64;

    fn start(_: &StrictConfig, count: u64, _: &mut Context<'_, Self>) -> Self {
        Echoer(count)
    }
    fn on_request(
        &mut self,
        echo::Request::Echo { echo }: echo::Request,
        call: Call,
        ctx: &mut Context<'_, Self>,
    ) {
        let inner = NodeId(ctx.config().gateways);
        assert!(ctx.me() < inner, "only gateways get requests");
        self.0 += 1;
        ctx.sync(&self.0);
        ctx.send(inner, Message::Copy { value: echo.clone() });
        let echo = if ctx.rare_path("evict") && ctx.config().has_bug { Value::from(-1) } else { echo };
        ctx.reply(call, echo::Response::EchoOk { echo });
    }
    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if IS_GATEWAY || ctx.rare_path("busy") {
            ctx.send(from, message);
        }
    }
    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
    fn durable(&self) -> &u64 {
        &self.0
    }
}

fn to_echo_scenario(settings: serde_json::Value) -> String {
    let workload = json!({ "echo": { "rate": 10.0, "time_limit": "2s" } });
    json!({ "name": "x", "nodes": 3, "protocol": { "echoers": settings }, "workload": workload, "network": { "latency": "0ms" } }).to_string()
}

#[test]
#[ignore = "slow without the optimiser"]
fn roles_work_with_varied_settings_and_rare_paths() {
    let protocol = of::<Echoers>();
    let settings = json!({ "gateways": 2, "has_bug": { "@vary": [false, true] }, "@rare_paths": "random" });
    let template = read(protocol, "x", &to_echo_scenario(settings)).unwrap();

    let mut failure_count = 0;
    for seed in 0..40 {
        let scenario = Scenario { seed, ..template.clone() };
        assert!(scenario.setup::<Echoers>().operations.iter().all(|operation| operation.node.0 < 2));

        let summary = protocol.run(&scenario, None, None);
        let repeated = run_text::<Echoers>(&explicit(protocol, &scenario).to_concise_json());
        assert_eq!((repeated.verdict, repeated.digest), (summary.verdict, summary.digest));
        failure_count += u32::from(summary.verdict == Verdict::Fail);
    }

    assert!((1..20).contains(&failure_count), "{failure_count}");
}

#[test]
fn a_list_of_values_must_not_change_the_roles() {
    for (values, expected) in [(json!([1, 2]), "number of nodes of a role"), (json!([]), "write a list")] {
        let text = to_echo_scenario(json!({ "gateways": { "@vary": values }, "has_bug": false }));
        let error = read(of::<Echoers>(), "x", &text).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_forced_rare_path_does_not_keep_nodes_resending_forever() {
    let text = to_echo_scenario(json!({ "gateways": 2, "has_bug": false, "@rare_paths": { "busy": 1 } }));
    assert_eq!(run_text::<Echoers>(&text).verdict, Verdict::Pass);
}

#[test]
fn clients_use_all_nodes_of_a_program() {
    let mut scenario = read(of::<Tiers>(), "x", &to_scenario(4, "", "")).unwrap();
    scenario.traits = rumormill_engine::scenario::traits::Traits::OF_PROGRAMS;
    assert!(scenario.setup::<Tiers>().operations.iter().any(|operation| operation.node.0 >= 2));
}
