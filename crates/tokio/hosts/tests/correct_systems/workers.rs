//! Queues that accept a job at once and deliver it later, checked by the promises of a channel.
//!
//! A producer never retries, so it knows only about the jobs that were acknowledged.

use std::collections::{BTreeMap, HashSet};
use std::fs::{self, File};
use std::io;
use std::time::Duration;

use rumormill_hosts::{Fault, OrUnknown, Promise, Result, Sim};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use crate::wire::{Client, parse_number, serve_in_turn};

/// One worker that takes 500 ms for each job of an unbounded queue, and so does each one once and in order.
pub(crate) fn slow_worker(sim: &mut Sim) {
    let jobs = sim.channel("jobs", [Promise::AtLeastOnce, Promise::AtMostOnce, Promise::InOrder]);

    sim.host("worker", async move || {
        let (queue, mut pending) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Some(id) = pending.recv().await {
                sleep(Duration::from_millis(500)).await;
                jobs.record_receipt(id);
            }
        });
        serve_in_turn(async |request| {
            queue.send(parse_number(request)).map_err(io::Error::other)?;
            Ok("OK".into())
        })
        .await
    });
    sim.clients("producer", 2, async |_| Ok(Client::new("worker:6000", Duration::from_secs(2)))).step(
        "submit",
        async move |client, step| {
            jobs.record_send(step.id());
            client.call(&step.id().to_string()).await.or_unknown()?;
            jobs.record_ack(step.id());
            Ok(())
        },
    );
}

/// Workers that poll a broker and may crash, which loses no job, because it is offered until it is done.
pub(crate) fn visibility_timeout(sim: &mut Sim) {
    let jobs = sim.channel("jobs", [Promise::AtLeastOnce]);

    sim.host("broker", serve_broker);
    sim.hosts::<()>("worker", 2, async move |_| {
        let mut broker = Client::new("broker:6000", Duration::from_secs(2));
        loop {
            match broker.call("TAKE").await {
                Ok(id) if !id.is_empty() => {
                    sleep(Duration::from_millis(300)).await;
                    jobs.record_receipt(parse_number(&id));
                    // If this request is lost, the job is done again.
                    let _ = broker.call(&format!("DONE {id}")).await;
                }
                Ok(_) | Err(_) => sleep(Duration::from_secs(1)).await,
            }
        }
    })
    .with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("producer", 1, async |_| Ok(Client::new("broker:6000", Duration::from_secs(2)))).step(
        "submit",
        async move |client, step| {
            jobs.record_send(step.id());
            client.call(&format!("PUT {}", step.id())).await.or_unknown()?;
            jobs.record_ack(step.id());
            Ok(())
        },
    );
}

/// Serves a queue that hides a job for 10 s after `TAKE`, and forgets it only after `DONE`.
async fn serve_broker() -> Result<()> {
    let mut visible_at = BTreeMap::new();
    serve_in_turn(async |request| {
        let now = Instant::now();
        if let Some(id) = request.strip_prefix("PUT ") {
            visible_at.insert(parse_number(id), now);
        } else if let Some(id) = request.strip_prefix("DONE ") {
            visible_at.remove(&parse_number(id));
        } else if let Some((id, time)) = visible_at.iter_mut().find(|(_, time)| **time <= now) {
            *time = now + Duration::from_secs(10);
            return Ok(id.to_string());
        }
        Ok(String::new())
    })
    .await
}

/// An outbox with a synced file for each order, which stays until a consumer that drops duplicates has it.
pub(crate) fn outbox(sim: &mut Sim) {
    let orders = sim.channel("orders", [Promise::AtLeastOnce, Promise::AtMostOnce]);

    sim.host("shop", async || {
        fs::create_dir_all("outbox")?;
        File::open(".")?.sync_all()?;

        let accepting = serve_in_turn(async |id| {
            File::create(format!("outbox/{id}"))?.sync_all()?;
            File::open("outbox")?.sync_all()?;
            Ok("OK".into())
        });
        tokio::select! {
            result = accepting => result,
            result = relay_orders() => result,
        }
    })
    .with_faults([Fault::Kill, Fault::Crash]);
    sim.host("warehouse", async move || {
        let mut seen = HashSet::new();
        serve_in_turn(async |request| {
            let id = parse_number(request);
            if seen.insert(id) {
                orders.record_receipt(id);
            }
            Ok("OK".into())
        })
        .await
    });
    sim.clients("customer", 2, async |_| Ok(Client::new("shop:6000", Duration::from_secs(2)))).step(
        "order",
        async move |client, step| {
            orders.record_send(step.id());
            client.call(&step.id().to_string()).await.or_unknown()?;
            orders.record_ack(step.id());
            Ok(())
        },
    );
}

/// Sends the orders of the outbox once a second, and removes those that the warehouse has confirmed.
async fn relay_orders() -> Result<()> {
    let mut warehouse = Client::new("warehouse:6000", Duration::from_secs(2));
    loop {
        for entry in fs::read_dir("outbox")?.collect::<io::Result<Vec<_>>>()? {
            if warehouse.call(&entry.file_name().to_string_lossy()).await.is_err() {
                break;
            }
            fs::remove_file(entry.path())?;
        }
        sleep(Duration::from_secs(1)).await;
    }
}
