//! A type of request that hangs in the end, in a model, in a workload of the user, and in `kafka`.

use rumormill::node::Interface;
use rumormill::prelude::*;
use rumormill::run::Summary;
use rumormill::workload::kafka::{self, Kafka};
use rumormill::workload::load::Load;
use rumormill::workload::model::{Linearizable, Model};
use rumormill::workload::{EntryOf, Judged, Operation, ReadOrWrite, RunContext, Workload};
use rumormill_node::id::Members;
use rumormill_node::rng::{Key, Stream};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::run_text;

use super::{assert_fails, assert_passes};

/// When the type in the settings begins to hang. A control has had all its requests by then.
const HANG_START: Time = Time::from_nanos(1_000_000_000);

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Push,
    Pop,
    Count,
    IsEmpty,
    Leave,
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    Done { count: u64 },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Stack(u64);

impl Model for Stack {
    const NAME: &'static str = "stack";
    type Request = Request;
    type Response = Response;

    fn apply(&mut self, request: &Request) -> Response {
        match request {
            Request::Push => self.0 += 1,
            Request::Pop => self.0 = self.0.saturating_sub(1),
            Request::Count | Request::IsEmpty | Request::Leave => {}
        }
        Response::Done { count: self.0 }
    }

    fn draw(rng: &mut Stream) -> Request {
        rng.pick_one(&[Request::Push, Request::Pop, Request::Count, Request::IsEmpty])
    }

    fn is_read(request: &Request) -> bool {
        matches!(request, Request::Count | Request::IsEmpty)
    }
}

/// A workload whose judge accepts everything.
struct Own<const HAS_FINAL_REQUEST: bool>;

impl<const HAS_FINAL_REQUEST: bool> Interface for Own<HAS_FINAL_REQUEST> {
    type Request = Request;
    type Response = Response;
    type Event = ();
}

impl<const HAS_FINAL_REQUEST: bool> Workload for Own<HAS_FINAL_REQUEST> {
    const NAME: &'static str = "stack";
    const ABOUT: &'static str = "clients use a stack";
    type Config = Load;
    type Witness = ();
    type Figures = ();

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        load.draw(members, clients, key, |rng| (Stack::draw(rng), ReadOrWrite::Changes))
    }

    fn final_request() -> Option<Request> {
        HAS_FINAL_REQUEST.then_some(Request::Count)
    }

    fn answers(_: &Request, _: &Response) -> bool {
        true
    }

    fn is_about_its_node(request: &Request) -> bool {
        *request == Request::Leave
    }

    fn witness(_: &Members) {}

    fn judge(_: &[EntryOf<Self>], (): &(), _: &RunContext<'_>) -> Judged<()> {
        Judged::new(Vec::new())
    }
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default)]
struct Config {
    /// The type that hangs.
    hanging: String,
    /// The number of elements from which a push waits.
    capacity: Option<u64>,
}

fn hangs<N: Node<Config = Config, Workload: Workload>>(name: &str, ctx: &Context<'_, N>) -> bool {
    ctx.config().hanging == name && ctx.now() >= HANG_START
}

struct Server<W> {
    stack: Stack,
    has_left: bool,
    workload: std::marker::PhantomData<W>,
}

impl<W: Workload<Request = Request, Response = Response>> Node for Server<W> {
    type Workload = W;
    type Config = Config;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), _: &mut Context<'_, Self>) -> Self {
        Server { stack: Stack(0), has_left: false, workload: std::marker::PhantomData }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let is_full = request == Request::Push && ctx.config().capacity == Some(self.stack.0);
        if !self.has_left && !is_full && !hangs(W::function(&request), ctx) {
            ctx.reply(call, self.stack.apply(&request));
        }
        self.has_left |= request == Request::Leave;
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

fn run<W: Workload<Request = Request, Response = Response>>(
    config: &Json,
    listed: &[(u32, &str)],
) -> Summary {
    let mut scenario = json!({
        "name": "types", "nodes": 1, "protocol": { "server": config },
        "workload": { "stack": { "rate": 20, "time_limit": "3s" } },
    });
    if !listed.is_empty() {
        let to_operation = |(index, (node, name)): (usize, &(u32, &str))| json!({ "at": format!("{}ms", index + 1), "node": format!("n{node}"), "request": { "type": name } });
        scenario["nodes"] = json!(2);
        scenario["operations"] = listed.iter().enumerate().map(to_operation).collect();
    }
    run_text::<Server<W>>(&scenario.to_string())
}

#[test]
fn each_type_of_a_model_or_of_an_own_workload_must_be_served() {
    for run in [run::<Linearizable<Stack>>, run::<Own<false>>, run::<Own<true>>] {
        assert_passes(&run(&json!({}), &[]));
        for name in ["push", "pop", "is_empty"] {
            assert_fails(&run(&json!({ "hanging": name }), &[]), name);
        }
    }
}

#[test]
fn a_request_of_an_own_workload_may_wait_for_room() {
    let pushes = [(0, "count"), (0, "push"), (0, "push"), (0, "push"), (0, "push"), (0, "push"), (0, "push")];
    assert_passes(&run::<Own<false>>(&json!({ "capacity": 5 }), &pushes));
}

#[test]
fn a_request_to_leave_excuses_only_its_own_node() {
    let listed = [(0, "push"), (1, "push"), (1, "leave")];
    assert_passes(&run::<Own<false>>(&json!({}), &listed));
    assert_fails(&run::<Own<false>>(&json!({ "hanging": "push" }), &listed), "n0 did not answer");
}

/// A log that keeps only the number of its messages, which is enough for the requests below.
struct Log(i64);

impl Node for Log {
    type Workload = Kafka;
    type Config = Config;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), _: &mut Context<'_, Self>) -> Self {
        Log(0)
    }

    fn on_request(&mut self, request: kafka::Request, call: Call, ctx: &mut Context<'_, Self>) {
        use kafka::{Request, Response};
        if hangs(Kafka::function(&request), ctx) {
            return;
        }

        let response = match request {
            Request::Send { .. } => {
                self.0 += 1;
                json!({ "send_ok": { "offset": self.0 - 1 } })
            }
            Request::Poll { offsets } => {
                let first = offsets.get("k").copied().unwrap_or(0);
                json!({ "poll_ok": { "msgs": { "k": (first..self.0).map(|index| [index; 2]).collect::<Vec<_>>() } } })
            }
            Request::CommitOffsets { .. } => json!("commit_offsets_ok"),
            Request::ListCommittedOffsets { .. } => json!({ "list_committed_offsets_ok": { "offsets": {} } }),
        };
        ctx.reply(call, serde_json::from_str::<Response>(&response.to_string()).unwrap());
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn a_log_must_still_list_its_committed_offsets() {
    let run = |hanging: &str| {
        let scenario = json!({
            "name": "log", "nodes": 1, "protocol": { "log": { "hanging": hanging } },
            "workload": { "kafka": { "time_limit": "2s" } },
            "operations": [
                { "at": "1ms", "node": "n0", "request": { "type": "send", "key": "k", "msg": 0 } },
                { "at": "2ms", "node": "n0", "request": { "type": "list_committed_offsets", "keys": ["k"] } },
            ],
        });
        run_text::<Log>(&scenario.to_string())
    };
    assert_passes(&run(""));
    assert_fails(&run("assign"), "list_committed_offsets");
}
