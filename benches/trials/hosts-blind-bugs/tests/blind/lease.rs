//! A lock server with leases. The bug: it uses the wall clock, so a step forward ends a lease early.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use rumormill_hosts::{Budget, Fault, OrUnknown, Test};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};

const LEASE_TIME: Duration = Duration::from_secs(10);
const WORK_TIME: Duration = Duration::from_millis(100);

#[derive(Clone, Copy)]
enum Clock {
    Monotonic,
    Wall,
}

struct Lease {
    owner: String,
    granted: Instant,
    granted_date: SystemTime,
}

impl Lease {
    fn age(&self, clock: Clock) -> Duration {
        match clock {
            Clock::Monotonic => self.granted.elapsed(),
            Clock::Wall => self.granted_date.elapsed().unwrap_or_default(),
        }
    }
}

fn answer(lease: &mut Option<Lease>, request: &str, clock: Clock) -> &'static str {
    lease.take_if(|lease| lease.age(clock) >= LEASE_TIME);

    match request.split_once(' ') {
        Some(("ACQUIRE", _)) if lease.is_some() => "BUSY",
        Some(("ACQUIRE", owner)) => {
            let owner = owner.to_owned();
            *lease = Some(Lease { owner, granted: Instant::now(), granted_date: SystemTime::now() });
            "GRANTED"
        }
        Some(("RELEASE", owner)) => match lease.take_if(|lease| lease.owner == owner) {
            Some(_) => "RELEASED",
            None => "EXPIRED",
        },
        _ => "INVALID",
    }
}

async fn read_line(stream: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    line.strip_suffix('\n').map(str::to_owned).ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

async fn call(address: &str, request: &str) -> io::Result<String> {
    let mut stream = BufReader::new(TcpStream::connect(address).await?);
    stream.write_all(format!("{request}\n").as_bytes()).await?;
    read_line(&mut stream).await
}

async fn serve(clock: Clock) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:6000").await?;
    let lease = Arc::new(Mutex::new(None::<Lease>));
    loop {
        let mut stream = BufReader::new(listener.accept().await?.0);
        let lease = lease.clone();
        tokio::spawn(async move {
            let request = read_line(&mut stream).await?;
            let reply = answer(&mut lease.lock().unwrap(), &request, clock);
            stream.write_all(format!("{reply}\n").as_bytes()).await
        });
    }
}

/// Checks that a lease lasts for its whole time. That needs clocks of equal speed, hence no `ClockSkew`.
fn check(name: &'static str, clock: Clock) {
    Test::new(name, move |sim| {
        sim.host("locks", async move || Ok(serve(clock).await?)).with_faults([Fault::ClockStep]);
        sim.clients("app", 2, async |_| Ok(())).timeout(Duration::from_secs(5)).step(
            "work",
            async |_, step| {
                let owner = step.id();
                let asked = Instant::now();
                if call("locks:6000", &format!("ACQUIRE {owner}")).await.or_unknown()? == "BUSY" {
                    return Ok(());
                }

                sleep(WORK_TIME).await;

                let reply = call("locks:6000", &format!("RELEASE {owner}")).await.or_unknown()?;
                let elapsed = asked.elapsed();
                assert!(reply == "RELEASED" || elapsed >= LEASE_TIME, "the lease ended within {elapsed:?}");
                Ok(())
            },
        );
    })
    .assert_pass_within(Budget::Seconds(10));
}

#[test]
fn correct() {
    check("lease-correct", Clock::Monotonic);
}

#[test]
fn planted() {
    check("lease-planted", Clock::Wall);
}
