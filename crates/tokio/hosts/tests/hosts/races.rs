//! Races between requests that real tokio shows. Each server is right if it keeps a lock throughout.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use rumormill_hosts::probes::find_problem;
use rumormill_hosts::{Budget, OrUnknown as _, Result, Sim, Test, address};
use rumormill_node::fs::File;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::sleep;

use crate::{SECOND, assert_says, check, new_test};

const PING: u8 = 0;
const COUNT: u8 = 1;
const REWRITE: u8 = 2;

/// What happens between the read of the counter and its write.
#[derive(Clone, Copy, Debug)]
enum Gap {
    Lock,
    Yield,
    Channel,
    Blocking,
    Sync,
}

/// What a request for the next count races with.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Rival {
    SameRequest,
    /// A request that writes back what it has read, after a longer way through the server.
    OtherRequest,
    /// A task that does the same now and then.
    Timer,
}

#[derive(Clone, Copy, Debug)]
struct Design {
    gap: Gap,
    rival: Rival,
    is_locked: bool,
}

struct Counter {
    design: Design,
    value: AtomicU64,
    guard: Mutex<()>,
    unrelated: Mutex<()>,
    helper: mpsc::UnboundedSender<oneshot::Sender<()>>,
}

impl Counter {
    /// Adds an amount, and returns the sum. Only the rival has a gap.
    async fn add(&self, amount: u64, caller: Rival) -> io::Result<u64> {
        let _guard = if self.design.is_locked { Some(self.guard.lock().await) } else { None };
        drop(self.unrelated.lock().await);
        let sum = self.value.load(SeqCst) + amount;
        if caller == self.design.rival {
            self.pass_gap().await?;
        }
        self.value.store(sum, SeqCst);
        Ok(sum)
    }

    async fn pass_gap(&self) -> io::Result<()> {
        match self.design.gap {
            Gap::Lock => drop(self.unrelated.lock().await),
            Gap::Yield => yield_now().await,
            Gap::Channel => {
                let (sender, reply) = oneshot::channel();
                _ = self.helper.send(sender);
                _ = reply.await;
            }
            Gap::Blocking => spawn_blocking(|| {}).await?,
            Gap::Sync => File::create("log")?.sync_in_background().await?,
        }
        Ok(())
    }
}

async fn answer(mut stream: TcpStream, counter: Arc<Counter>) -> io::Result<()> {
    loop {
        let reply = match stream.read_u8().await? {
            COUNT => counter.add(1, Rival::SameRequest).await?,
            REWRITE => {
                for _ in 0..4 {
                    drop(counter.unrelated.lock().await);
                }
                counter.add(0, Rival::OtherRequest).await?
            }
            _ => 0,
        };
        stream.write_u64(reply).await?;
    }
}

async fn serve(design: Design) -> Result {
    let (helper, mut jobs) = mpsc::unbounded_channel();
    let value = AtomicU64::new(0);
    let counter =
        Arc::new(Counter { design, value, guard: Mutex::new(()), unrelated: Mutex::new(()), helper });
    tokio::spawn(async move {
        while let Some(reply) = jobs.recv().await {
            _ = reply.send(());
        }
    });

    if design.rival == Rival::Timer {
        let counter = Arc::clone(&counter);
        tokio::spawn(async move {
            while counter.add(0, Rival::Timer).await.is_ok() {
                sleep(SECOND / 5).await;
            }
        });
    }

    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        tokio::spawn(answer(listener.accept().await?.0, Arc::clone(&counter)));
    }
}

async fn call(stream: &mut TcpStream, request: u8) -> Result<u64> {
    stream.write_u8(request).await.or_unknown()?;
    stream.read_u64().await.or_unknown()
}

fn add_counter(sim: &mut Sim, design: Design) {
    sim.host("db", async move || serve(design).await);
    let seen = Rc::new(RefCell::new(BTreeSet::new()));
    sim.clients("app", 2, async |_| TcpStream::connect(address("db:80")).await.or_unknown())
        .reconnect()
        .timeout(SECOND)
        .step("ping", async |stream, _| call(stream, PING).await.map(drop))
        .step("rewrite", async |stream, _| call(stream, REWRITE).await.map(drop))
        .step("count", async move |stream, _| {
            let count = call(stream, COUNT).await?;
            assert!(seen.borrow_mut().insert(count), "two clients got {count}");
            Ok(())
        });
}

const GAPS: [Gap; 5] = [Gap::Lock, Gap::Yield, Gap::Channel, Gap::Blocking, Gap::Sync];

#[track_caller]
fn assert_finds_each_gap(rival: Rival) {
    for gap in GAPS {
        let design = Design { gap, rival, is_locked: false };
        let test = Test::new(&format!("race-{rival:?}-{gap:?}"), move |sim| add_counter(sim, design));
        assert_says(find_problem(test, Budget::Cases(20)).as_deref(), &["two clients got"]);
    }
}

#[test]
fn two_requests_of_one_kind_collide() {
    assert_finds_each_gap(Rival::SameRequest);
}

#[test]
fn a_request_collides_with_one_of_another_kind() {
    assert_finds_each_gap(Rival::OtherRequest);
}

#[test]
fn a_request_collides_with_the_task_of_a_timer() {
    assert_finds_each_gap(Rival::Timer);
}

#[test]
fn a_lock_around_the_gap_passes() {
    for (gap, rival) in
        [(Gap::Lock, Rival::SameRequest), (Gap::Blocking, Rival::OtherRequest), (Gap::Yield, Rival::Timer)]
    {
        let design = Design { gap, rival, is_locked: true };
        assert_eq!(check(new_test("no-race", move |sim| add_counter(sim, design)), 2), None, "{design:?}");
    }
}

#[test]
fn a_timeout_that_slow_tasks_cause_is_no_failure() {
    let test = new_test("lagging", |sim| {
        sim.host("db", crate::echo);
        let connect = async |_| TcpStream::connect(address("db:7")).await.or_unknown();
        // Without slow tasks, 30 round trips take 180 ms on average, and hardly ever 330 ms.
        sim.clients("app", 2, connect).reconnect().timeout(SECOND / 3).step("chat", async |stream, _| {
            for _ in 0..30 {
                stream.write_u8(1).await.or_unknown()?;
                stream.read_u8().await.or_unknown()?;
            }
            Ok(())
        });
    });
    assert_eq!(check(test, 1), None);
}
