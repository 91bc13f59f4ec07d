//! Wrong clocks hit only the hosts that allow them.

use std::time::{Duration, UNIX_EPOCH};

use rumormill_hosts::{Budget, Fault, OrUnknown as _, Result, Sim, address, probes};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, timeout};

use crate::sabotage::{assert_finds, assert_passes};
use crate::{SECOND, assert_says, echo, new_test};

/// Serves a register in which the write with the latest timestamp wins.
async fn serve() -> Result {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    let mut latest = 0;
    loop {
        let mut socket = listener.accept().await?.0;
        if let Ok(Ok(offer)) = timeout(SECOND, socket.read_u128()).await {
            latest = offer.max(latest);
            _ = socket.write_u64(latest as u64).await;
        }
    }
}

/// Offers a value with a timestamp, and returns the value that the server has then.
async fn offer(time: Duration, value: u64) -> Result<u64> {
    let mut socket = TcpStream::connect(address("db:7")).await.or_unknown()?;
    socket.write_u128(time.as_nanos() << 64 | u128::from(value)).await.or_unknown()?;
    socket.read_u64().await.or_unknown()
}

fn add_register(sim: &mut Sim, of_server: &[Fault], of_clients: &[Fault]) {
    sim.host("db", serve).with_faults(of_server.to_vec());
    sim.clients("app", 2, async |_| Ok(()))
        .with_faults(of_clients.to_vec())
        .timeout(SECOND)
        .step("set", async |(), step| {
            offer(UNIX_EPOCH.elapsed()?, step.register("k").begin_write()).await.map(drop)
        })
        .step("get", async |(), step| {
            let value = offer(Duration::ZERO, 0).await?;
            step.register("k").record_read(Some(value).filter(|value| *value > 0));
            Ok(())
        });
}

#[test]
fn timestamps_of_clients_lose_writes_only_if_their_clocks_may_be_wrong() {
    assert_finds("skewed", &["\"k\""], |sim| add_register(sim, &[], &[Fault::ClockSkew]));
    assert_finds("stepped", &["\"k\""], |sim| add_register(sim, &[], &[Fault::ClockStep]));
    assert_passes("server-clock", |sim| add_register(sim, &[Fault::ClockSkew, Fault::ClockStep], &[]));
}

/// Adds a host whose monotonic clock must agree with that of a second one.
fn add_stopwatch(sim: &mut Sim, fault: Fault) {
    sim.host::<()>("clock", async || {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        let started = Instant::now();
        loop {
            _ = listener.accept().await?.0.write_u64(started.elapsed().as_millis() as u64).await;
        }
    })
    .with_faults([fault]);

    sim.host("app", async || Ok(Instant::now())).timeout(SECOND).step("compare", async |started, _| {
        let mut socket = TcpStream::connect(address("clock:7")).await.or_unknown()?;
        let millis = socket.read_u64().await.or_unknown()?;
        assert!(u128::from(millis) <= started.elapsed().as_millis() + 20, "the other clock is ahead");
        Ok(())
    });
}

#[test]
fn only_a_skew_changes_the_monotonic_clock() {
    assert_finds("drifting", &["the other clock is ahead"], |sim| add_stopwatch(sim, Fault::ClockSkew));
    assert_passes("steady", |sim| add_stopwatch(sim, Fault::ClockStep));
}

#[test]
fn a_pass_lists_the_faults_that_it_has_not_tried() {
    let test = new_test("untried", |sim| {
        sim.host("db", echo).with_faults([Fault::Kill, Fault::Crash]);
        sim.host("app", async || Ok(())).step("idle", async |(), _| Ok(()));
    });
    let list = "Fault::Kill, Crash of `app`, Fault::ClockSkew, ClockStep, FailingDisk, FullDisk, Wipe, Damage, LostWrite, Busy of `db` or `app`";
    assert_says(probes::check(test, Budget::Cases(1)).ok().as_deref(), &[list]);
}

#[test]
fn a_loop_that_waits_for_the_clock_is_refused() {
    let message = super::run_on_host(async || {
        let start = std::time::Instant::now();
        while start.elapsed() < super::SECOND {}
        Ok(())
    });
    let parts = ["REFUSED  app reads the clock 2,000,000 times", "::a_loop_that_waits_for_the", "sleep"];
    super::assert_says(message.as_deref(), &parts);
}
