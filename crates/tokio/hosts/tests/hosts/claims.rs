//! What a test of hosts can say in the same words as one of nodes: settings, invariants, models, a bound on
//! latency, a steady load and damage. The tests of nodes have the details.

use std::cell::Cell;
use std::fs::{self, File, OpenOptions};
use std::io::Write as _;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Fault, Model, OrUnknown, Result, Test};
use serde::{Deserialize, Serialize};
use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::{SECOND, assert_says, check, new_test};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Counter(u64);

impl Model for Counter {
    type Request = ();
    type Response = u64;

    fn apply(&mut self, (): &()) -> u64 {
        self.0 += 1;
        self.0
    }
}

#[test]
fn a_model_fails_with_the_setting_that_breaks_it() {
    let test = new_test("chosen-model", |sim| {
        let stride = sim.choose("stride", [1, 2]);
        sim.host("db", async || Ok(0)).step("count", async move |count: &mut u64, step| {
            let next = async |()| {
                *count += stride;
                Ok(*count)
            };
            step.call::<Counter>((), next).await.map(drop)
        });
    });
    assert_says(check(test, 3).as_deref(), &["returned 2", "and returns 1", "needs   stride=2"]);
}

#[test]
fn an_invariant_is_checked_between_steps() {
    let test = new_test("holders", |sim| {
        let holder_count = Rc::new(Cell::new(0));
        let seen = Rc::clone(&holder_count);
        sim.always("one holder", move || seen.get() <= 1);
        sim.hosts("app", 2, async |_| Ok(())).step("hold", async move |(), _| {
            holder_count.update(|count| count + 1);
            sleep(SECOND).await;
            holder_count.update(|count| count - 1);
            Ok(())
        });
    });
    assert_says(check(test, 3).as_deref(), &[r#"the invariant "one holder""#]);
}

#[test]
fn a_step_may_exceed_its_latency_only_after_a_fault() {
    let to_test = |name, limit_millis| {
        new_test(name, move |sim| {
            let wait = async |(): &mut (), _: &_| {
                sleep(Duration::from_millis(20)).await;
                Ok(())
            };
            sim.host("app", async || Ok(()))
                .step("wait", wait)
                .max_latency(Duration::from_millis(limit_millis));
        })
    };
    assert_eq!(check(to_test("quick", 40), 3), None);
    assert_says(check(to_test("slow", 10), 3).as_deref(), &["`wait` on app", "`max_latency` allows 10 ms"]);
}

/// Answers 40 datagrams per second. It drops those that would have to wait for longer than `max_wait`.
async fn serve_slowly(max_wait: Duration) -> Result {
    let socket = std::sync::Arc::new(UdpSocket::bind("0.0.0.0:7").await?);
    let mut free_at = Instant::now();
    loop {
        let (_, client) = socket.recv_from(&mut [0]).await?;
        if free_at > Instant::now() + max_wait {
            continue;
        }

        free_at = free_at.max(Instant::now()) + Duration::from_millis(25);
        let socket = socket.clone();
        tokio::spawn(async move {
            sleep_until(free_at).await;
            socket.send_to(&[0], client).await
        });
    }
}

async fn ask_with_retries() -> Result {
    for _ in 0..3 {
        let socket = UdpSocket::bind("0.0.0.0:0").await?;
        socket.send_to(&[0], "server:7").await?;
        if timeout(SECOND / 2, socket.recv(&mut [0])).await.is_ok() {
            return Ok(());
        }
    }
    Err("no answer").or_unknown()
}

#[test]
fn a_retry_storm_fails_unless_the_server_sheds_load() {
    let to_test = |name, max_wait| {
        new_test(name, move |sim| {
            sim.host("server", async move || serve_slowly(max_wait).await).with_faults([Fault::Busy]);
            sim.clients("app", 1, async |_| Ok(()))
                .steady_load(20)
                .step("ask", async |(), _| ask_with_retries().await);
        })
    };
    assert_eq!(check(to_test("shedding", SECOND / 5), 3), None);
    assert_says(check(to_test("storm", 3_600 * SECOND), 10).as_deref(), &["is still collapsed"]);
}

/// Opens a log of records that have a value twice, and returns it with its last value.
fn open_log(detects_damage: bool) -> Result<(File, Option<u64>)> {
    let bytes = fs::read("log").unwrap_or_default();
    let read = |record: &[u8]| {
        let (first, second) = record.split_at_checked(8)?;
        let value = u64::from_le_bytes(first.try_into().ok()?);
        (value > 0 && first == second).then_some(value)
    };
    let values: Vec<_> = bytes.chunks(16).map_while(read).collect();
    if detects_damage && bytes.chunks(16).len() > values.len() + 1 {
        return Err("the log is damaged".into());
    }

    let file = OpenOptions::new().create(true).append(true).open("log")?;
    file.set_len(16 * values.len() as u64)?;
    file.sync_all()?;
    File::open(".")?.sync_all()?;
    Ok((file, values.last().copied()))
}

fn to_log_test(name: &str, detects_damage: bool) -> Test {
    new_test(name, move |sim| {
        sim.host("db", async move || open_log(detects_damage))
            .with_faults([Fault::Damage, Fault::LostWrite])
            .step("append", async |(file, last), step| {
                let value = step.register("last").begin_write();
                file.write_all(&value.to_le_bytes().repeat(2))?;
                file.sync_all()?;
                *last = Some(value);
                Ok(())
            })
            .step("read", async |(_, last), step| {
                step.register("last").record_read(*last);
                Ok(())
            });
    })
}

#[test]
fn a_host_may_stop_after_damage_but_must_not_lose_data() {
    assert_eq!(check(to_log_test("detects-damage", true), 10), None);
    assert_says(
        check(to_log_test("hides-damage", false), 30).as_deref(),
        &["synced byte", "of log at offset"],
    );
}
