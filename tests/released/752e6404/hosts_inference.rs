//! Uses what hosts_api.rs leaves out: the closures and the generic arguments of scripts, channels, variables
//! and ports. The calls are those of docs/guides/hosts.md.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Budget, Channel, Fault, Files, NetworkFault, OrUnknown, Promise, Result, Script, Sim, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

struct Node(Rc<Cell<u64>>);

async fn count(node: &mut Node) -> Result<u64> {
    Ok(node.0.get())
}

fn add_nodes(sim: &mut Sim) {
    let total = sim.share(Cell::new(0));
    sim.hosts("node", 3, async move |_| Ok(Node(total.clone())))
        .variable("NODE_ID", |index| index + 1)
        .variable("PEERS", |_| "127.0.0.1:7000,127.0.0.1:7001,127.0.0.1:7002")
        .variable("DATA", |index| format!("data/{}", ["a", "b", "c"][index]))
        .local_port(|index| 7000 + index)
        .with_faults([Fault::ClockSkew, Fault::ClockStep, Fault::FailingDisk, Fault::FullDisk]);
    sim.files(Files::EXT4).without_faults([NetworkFault::LostReset]);
}

fn channels() {
    Test::new("jobs", |sim| {
        let jobs = sim.channel("jobs", [Promise::AtLeastOnce, Promise::InOrder]);
        let _: [Channel; 2] = [sim.channel("none", []), sim.channel("once", vec![Promise::AtMostOnce])];

        sim.host("worker", async move || Ok(tokio::spawn(async move { jobs.record_receipt(1) })));
        sim.clients("app", 2, async |_| TcpStream::connect("worker:80").await.or_unknown()).step(
            "send",
            async move |stream, step| {
                jobs.record_send(step.id());
                stream.write_u64(step.id()).await.or_unknown()?;
                jobs.record_ack(step.id());
                Ok(())
            },
        );
    })
    .capture_logs()
    .assert_pass_within(Budget::Cases(1));
}

async fn isolate(script: Script) -> Result {
    let others: Vec<String> = (1..3).map(|index| format!("node{index}")).collect();
    script.partition(["node0"], &others);
    script.partition(others.iter().map(String::as_str), vec!["script".to_owned()]);
    script.partition(Some("script"), others);
    Ok(())
}

fn scripts() {
    Test::new("function", add_nodes).assert_script(isolate);

    let limit = Duration::from_secs(600);
    Test::new("closure", add_nodes).seed(1).assert_script(async move |script| {
        script.set_time_limit(limit);
        let mut stream = TcpStream::connect("node0:7000").await?;
        let total: Rc<Cell<u64>> = script.shared();
        assert_eq!(stream.read_u64().await?, script.shared::<Cell<u64>>().get());

        // A closure may consume what it has captured, and neither that nor its result need be `Send`.
        let old = script.on("node0", async move |node: &mut Node| Ok(std::mem::replace(&mut node.0, total))).await?;
        assert_eq!(old.get(), script.on("node1", count).await?);
        script.on::<Node, (), _>("node1", async |node| Ok(node.0.set(1))).await.or_unknown()?;

        // The future borrows neither the script nor the name.
        let call = tokio::task::spawn_local(script.clone().on(&format!("node{}", 2), count));
        tokio::time::timeout(limit, call).await???;
        tokio::task::spawn_local(isolate(script.clone())).await?
    });
}
