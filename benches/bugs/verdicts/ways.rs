//! The test of a row in each way, as a user would write it. This module knows no verdict.

use std::time::Duration;

use rumormill::node::Rejection;
use rumormill::prelude::*;
use rumormill::strategy::storms;
use rumormill::test::{Client, Fault, NetworkFault, Nodes, Promise, Result, Sim, Step, sleep};
use rumormill::workload::{g_set, lin_kv};
use serde_json::json;

use crate::link::Link;
use crate::queue::{self, Queue};
use crate::row::{Check, Line, Row, System, Way};
use crate::set::Set;
use crate::store::{self, Store};
use crate::{Config, PRIMARY, to_hash};

const LONGER_TIMEOUT: Duration = Duration::from_secs(20);

/// The faults of a scenario whose nodes sync, if it has no `nemesis`.
const DEFAULT_KINDS: &str =
    "partition long-outage flaky slow pause skew kill kill-all slow-sync crash crash-all crash-in-sync";

/// Runs the `Test` of a row, with steps or with its workload.
pub fn run_test(row: Row, way: Way) {
    let has_steps = way == Way::Steps;
    match row.system {
        System::Store(behaviour) => assert_pass::<Store>(row, move |sim| {
            add_nodes(sim, row, Config { behaviour });
            if has_steps { add_store_clients(sim, row) } else { add_store_workload(sim, row) }
        }),
        System::Set(behaviour) => assert_pass::<Set>(row, move |sim| {
            add_set_check(add_nodes(sim, row, Config { behaviour }), row);
            if has_steps { add_set_clients(sim, row) } else { _ = sim.workload() }
        }),
        System::Queue(behaviour) => assert_pass::<Queue>(row, move |sim| {
            add_nodes(sim, row, behaviour);
            add_queue_clients(sim);
        }),
        System::Link(behaviour) => assert_pass::<Link>(row, move |sim| {
            add_nodes(sim, row, Config { behaviour });
            sim.workload();
        }),
    }
}

fn assert_pass<N: Node>(row: Row, describe: impl Fn(&mut Sim<N>) + Send + Sync + 'static) {
    Test::new("system", describe).assert_pass_within(Budget::Cases(row.case_count));
}

fn add_nodes<N: Node>(sim: &mut Sim<N>, row: Row, config: N::Config) -> Nodes<'_, N> {
    use NetworkFault::{Flaky, LongOutage, Partition, Slow};
    match row.line {
        Some(Line::WarmupSeconds(seconds)) => _ = sim.warmup(Duration::from_secs(seconds)),
        Some(Line::OnlyPauses) => _ = sim.without_faults([Partition, LongOutage, Flaky, Slow]),
        _ => {}
    }

    let nodes = sim.nodes(row.node_count, config);
    match row.line {
        Some(Line::RecoversWithinSeconds(seconds)) => nodes.recovers_within(Duration::from_secs(seconds)),
        Some(Line::MaxClockDrift) => nodes.max_clock_drift(0.05),
        Some(Line::Tolerates(count)) => nodes.tolerates(count),
        Some(Line::WithoutCrashes) => nodes.without_faults([Fault::Crash]),
        Some(Line::Wipes) => nodes.with_faults([Fault::Wipe]),
        Some(Line::OnlyPauses) => {
            nodes.without_faults([Fault::Kill, Fault::Crash, Fault::ClockSkew]).tolerates(0)
        }
        _ => nodes,
    }
}

fn adapt_client<N: Node>(client: &Client<N>, row: Row) -> Client<N> {
    match row.line {
        Some(Line::LongerTimeout) => client.with_timeout(LONGER_TIMEOUT),
        Some(Line::AtPrimary) => client.at(PRIMARY),
        _ => client.clone(),
    }
}

fn add_store_workload(sim: &mut Sim<Store>, row: Row) {
    sim.workload();
    if row.line == Some(Line::LongerTimeout) {
        sim.scenario(&json!({ "timeout": Span::from(LONGER_TIMEOUT) }).to_string());
    }
}

fn add_store_clients(sim: &mut Sim<Store>, row: Row) {
    let clients = sim
        .clients("app", 2, async move |client| Ok(adapt_client(&client, row)))
        .step("read", async move |client, step| {
            take_step(row, step, async |key| read(client, step, key).await).await
        })
        .step("write", async move |client, step| {
            take_step(row, step, async |key| write(client, step, key).await).await
        });
    if !matches!(row.system, System::Store(store::Behaviour::LacksCas)) {
        clients.step("cas", async move |client, step| {
            take_step(row, step, async |key| cas(client, step, key).await).await
        });
    }
}

/// Makes the calls of a step on a random key.
async fn take_step<T>(row: Row, step: &Step, make_calls: impl AsyncFn(u64) -> Result<T>) -> Result {
    let key = step.random_below(4);
    let mut result = make_calls(key).await;
    for _ in 0..5 {
        if row.line == Some(Line::Retries) && result.is_err() {
            result = make_calls(key).await;
        }
    }

    if let Some(Line::StepsTakeSeconds(seconds)) = row.line {
        sleep(Duration::from_secs(seconds)).await;
    }
    result.map(drop)
}

fn to_value(number: u64) -> Value {
    Value::from(number.cast_signed())
}

/// Returns the error that `Client::call` makes of a rejection.
fn fail<T>(rejection: Rejection) -> Result<T> {
    match rejection.code {
        ErrorCode::TemporarilyUnavailable => Err(rejection).or_refused(),
        code if code.is_definite() => Err(rejection.into()),
        _ => Err(rejection).or_unknown(),
    }
}

async fn read(client: &Client<Store>, step: &Step, key: u64) -> Result<Option<u64>> {
    let call = async || match client.try_call(lin_kv::Request::Read { key: to_value(key) }).await {
        Ok(lin_kv::Response::ReadOk { value }) => Ok(Some(value.read()?)),
        Ok(response) => panic!("a read has returned {response:?}"),
        Err(Rejection { code: ErrorCode::KeyDoesNotExist, .. }) => Ok(None),
        Err(rejection) => fail(rejection),
    };
    step.register(key).read(call).await
}

async fn write(client: &Client<Store>, step: &Step, key: u64) -> Result<u64> {
    let to_request = |value| lin_kv::Request::Write { key: to_value(key), value: to_value(value) };
    step.register(key).write(async |value| client.call(to_request(value)).await.map(drop)).await
}

/// Writes a value, and tries to replace it.
async fn cas(client: &Client<Store>, step: &Step, key: u64) -> Result<bool> {
    let old = write(client, step, key).await?;
    let to_request =
        |new| lin_kv::Request::Cas { key: to_value(key), from: to_value(old), to: to_value(new) };
    let call = async |new| match client.try_call(to_request(new)).await {
        Ok(_) => Ok(true),
        Err(Rejection { code: ErrorCode::PreconditionFailed | ErrorCode::KeyDoesNotExist, .. }) => Ok(false),
        Err(rejection) => fail(rejection),
    };
    step.register(key).compare_and_set(Some(old), call).await
}

fn add_set_check(nodes: Nodes<'_, Set>, row: Row) {
    let Some(check) = row.check else { return };
    if let Check::Converges = check {
        nodes.converges(|node| node.elements.clone());
        return;
    }

    let lists = move |id: NodeId, element: &Value| {
        matches!(check, Check::ConvergesByKey) || to_hash(element) % 3 != u64::from(id.0)
    };
    nodes.converges_by_key(move |id, node| {
        Vec::from_iter(node.elements.iter().filter(|it| lists(id, it)).map(|it| (it.clone(), "present")))
    });
}

fn add_set_clients(sim: &mut Sim<Set>, row: Row) {
    let clients = sim.clients("app", 2, async |client| Ok((client, Vec::new())));
    let clients = clients.step("add", async move |(client, added), step| {
        let element = to_value(step.id());
        adapt_client(client, row).call(g_set::Request::Add { element: element.clone() }).await?;
        added.push(element);
        Ok(())
    });
    if row.check.is_some() {
        return;
    }

    clients.eventually(async |(client, added)| match client.call(g_set::Request::Read).await? {
        g_set::Response::ReadOk { value } if added.iter().all(|element| value.contains(element)) => Ok(()),
        _ => Err(format!("{} lacks an element", client.node()).into()),
    });
}

fn add_queue_clients(sim: &mut Sim<Queue>) {
    use queue::{Request, Response};
    let channel = sim.channel("queue", [Promise::AtLeastOnce]);
    sim.clients("producer", 1, async |client| Ok(client)).step("put", async move |client, step| {
        channel.record_send(step.id());
        client.call(Request::Put { id: step.id() }).await?;
        channel.record_ack(step.id());
        Ok(())
    });
    sim.clients("consumer", 1, async |client| Ok(client)).step("drain", async move |client, _| {
        let mut done = None;
        while let Response::Head { id: Some(id) } = client.call(Request::Poll { done }).await? {
            channel.record_receipt(id);
            done = Some(id);
        }
        Ok(())
    });
}

pub fn run_storms(row: Row) {
    let to_storms = match row.system {
        System::Store(_) => storms::<Store>,
        System::Set(_) => storms::<Set>,
        System::Link(_) => storms::<Link>,
        System::Queue(_) => unreachable!("a queue has no workload"),
    };
    to_storms(&to_scenario(row)).assert_pass_within(Budget::Cases(row.case_count));
}

/// Returns the scenario for `storms` and `hunt`, with the network and the disk that a `Test` has.
pub fn to_scenario(row: Row) -> String {
    let (protocol, behaviour, workload) = match row.system {
        System::Store(behaviour) => ("table-store", json!(behaviour), "lin-kv"),
        System::Set(behaviour) => ("table-set", json!(behaviour), "g-set"),
        System::Link(behaviour) => ("table-link", json!(behaviour), "channel"),
        System::Queue(_) => unreachable!("a queue has no workload"),
    };
    let mut scenario = json!({
        "name": "system",
        "nodes": row.node_count,
        "protocol": { protocol: { "behaviour": behaviour } },
        "workload": { workload: {} },
        "network": { "latency": { "uniform": { "min": "1ms", "max": "20ms" } } },
    });
    if let System::Store(_) = row.system {
        scenario["disk"] = json!({ "sync": "5ms" });
    }

    let kinds = DEFAULT_KINDS.split(' ');
    let without =
        |word| json!({ "kinds": Vec::from_iter(kinds.clone().filter(|kind| !kind.contains(word))) });
    match row.line {
        Some(Line::LongerTimeout) => scenario["timeout"] = json!(Span::from(LONGER_TIMEOUT)),
        Some(Line::WarmupSeconds(seconds)) => scenario["warmup"] = json!(Span::from_secs(seconds)),
        Some(Line::RecoversWithinSeconds(seconds)) => scenario["settle"] = json!(Span::from_secs(seconds)),
        Some(Line::Tolerates(count)) => scenario["tolerates"] = json!(count),
        // A scenario cannot bound the drift, so a lease must do without wrong clocks.
        Some(Line::MaxClockDrift) => scenario["nemesis"] = without("skew"),
        Some(Line::WithoutCrashes) => scenario["nemesis"] = without("crash"),
        Some(Line::Wipes) => scenario["nemesis"] = json!({ "kinds": Vec::from_iter(kinds.chain(["wipe"])) }),
        Some(Line::OnlyPauses) => {
            scenario["nemesis"] = json!({ "kinds": ["pause"] });
            scenario["tolerates"] = json!(0);
        }
        _ => {}
    }
    scenario.to_string()
}
