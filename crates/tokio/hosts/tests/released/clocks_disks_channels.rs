//! The failing tests that need a fault of a clock or a disk, or that have a channel.
#![allow(clippy::unwrap_used, reason = "a test may stop at what it did not expect")]

use std::io::{self, Write as _};
use std::time::{Duration, UNIX_EPOCH};

use rumormill_hosts::{Fault, OrUnknown as _, Promise, Result, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::failures::{FailingTest, READ};

/// Answers one request on each connection.
async fn serve(mut answer: impl FnMut(u64) -> u64) -> Result {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let mut stream = listener.accept().await?.0;
        if let Ok(Ok(request)) = tokio::time::timeout(Duration::from_secs(1), stream.read_u64()).await {
            _ = stream.write_u64(answer(request)).await;
        }
    }
}

async fn call(request: u64) -> io::Result<u64> {
    let mut stream = TcpStream::connect("db:80").await?;
    stream.write_u64(request).await?;
    stream.read_u64().await
}

fn add_client(sim: &mut Sim) {
    sim.clients("app", 1, async |_| Ok(()))
        .timeout(Duration::from_secs(1))
        .step("set", async |(), step| call(step.register("k").begin_write()).await.map(drop).or_unknown())
        .step("get", async |(), step| {
            let value = call(READ).await.or_unknown()?;
            step.register("k").record_read(Some(value).filter(|value| *value > 0));
            Ok(())
        });
}

/// Keeps the write with the latest time on the wall clock.
async fn serve_by_clock() -> Result {
    let mut latest = (Duration::ZERO, 0);
    serve(|request| {
        let now = UNIX_EPOCH.elapsed().unwrap();
        if request != READ && now >= latest.0 {
            latest = (now, request);
        }
        latest.1
    })
    .await
}

fn save(number: u64) -> io::Result<()> {
    let mut file = std::fs::File::create("number")?;
    file.write_all(&number.to_be_bytes())?;
    file.sync_all()
}

/// Acknowledges a write that it has failed to save.
async fn serve_despite_errors() -> Result {
    let mut number = 0;
    serve(|request| {
        if request != READ && save(request).is_ok() {
            number = request;
        }
        number
    })
    .await
}

/// Sends each job again after an error, although its first copy may have arrived.
fn add_repeating_sender(sim: &mut Sim) {
    let jobs = sim.channel("jobs", [Promise::AtMostOnce]);
    let receive = move |id| {
        jobs.record_receipt(id);
        id
    };
    sim.host("db", async move || serve(receive).await);
    sim.clients("app", 1, async |_| Ok(())).timeout(Duration::from_secs(1)).step(
        "send",
        async move |(), step| {
            jobs.record_send(step.id());
            if call(step.id()).await.is_err() {
                call(step.id()).await.or_unknown()?;
            }
            jobs.record_ack(step.id());
            Ok(())
        },
    );
}

pub(crate) fn list_failing_tests() -> Vec<FailingTest> {
    let mut tests = Vec::new();
    for (name, fault) in [("skewed-clock", Fault::ClockSkew), ("stepped-clock", Fault::ClockStep)] {
        let test = Test::new(name, move |sim| {
            sim.host("db", serve_by_clock).with_faults([fault]);
            add_client(sim);
        });
        tests.push(FailingTest { test, symptom: "had been written" });
    }
    for (name, fault) in [("failing-disk", Fault::FailingDisk), ("full-disk", Fault::FullDisk)] {
        let test = Test::new(name, move |sim| {
            sim.host("db", serve_despite_errors).with_faults([fault]);
            add_client(sim);
        });
        tests.push(FailingTest { test, symptom: "found no key" });
    }

    let test = Test::new("repeated-job", add_repeating_sender);
    tests.push(FailingTest { test, symptom: "repeats a message" });
    tests
}
