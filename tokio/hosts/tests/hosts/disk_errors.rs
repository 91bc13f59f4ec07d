//! Failing and full disks. A host may stop at their errors, but must keep what it has acknowledged.

use std::cell::Cell;
use std::io::{self, Write as _};
use std::rc::Rc;

use rumormill_hosts::{Budget, Fault, OrUnknown as _, Result, Role, Sim, address, internal};
use rumormill_node::fs::{self, File};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use crate::sabotage::{assert_finds, assert_passes};
use crate::{SECOND, check, new_test};

const DISK_FAULTS: [Fault; 2] = [Fault::FailingDisk, Fault::FullDisk];

/// What the server does after an error of its disk.
#[derive(Clone, Copy, PartialEq)]
enum Reaction {
    Returns,
    Panics,
    Acknowledges,
    /// It returns the error, but only after longer than any fault and its excuse.
    ReturnsLate,
}

fn store(value: u64) -> io::Result<()> {
    let mut draft = File::create("draft")?;
    draft.write_all(&value.to_be_bytes())?;
    draft.sync_all()?;
    fs::rename("draft", "value")?;
    File::open(".")?.sync_all()
}

/// Returns the stored value, or 0. It is stored again, because an earlier process may have failed to sync it.
fn recover() -> io::Result<u64> {
    let value = u64::from_be_bytes(fs::read("value").unwrap_or_default().try_into().unwrap_or_default());
    store(value)?;
    Ok(value)
}

/// Stores each number apart from 0, and answers with the latest.
async fn serve(reaction: Reaction) -> Result {
    let mut value = recover()?;
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let mut stream = listener.accept().await?.0;
        let Ok(Ok(request)) = timeout(SECOND, stream.read_u64()).await else { continue };
        if request > 0 {
            match (store(request), reaction) {
                (Ok(()), _) => value = request,
                (Err(_), Reaction::Acknowledges) => {}
                (Err(error), Reaction::Returns) => return Err(error.into()),
                (Err(error), Reaction::Panics) => panic!("cannot store: {error}"),
                (Err(error), Reaction::ReturnsLate) => {
                    sleep(40 * SECOND).await;
                    return Err(error.into());
                }
            }
        }
        _ = stream.write_u64(value).await;
    }
}

async fn call(request: u64) -> Result<u64> {
    let mut stream = TcpStream::connect(address("db:80")).await.or_unknown()?;
    stream.write_u64(request).await.or_unknown()?;
    stream.read_u64().await.or_unknown()
}

fn add_store(sim: &mut Sim, reaction: Reaction) -> Role<'_, ()> {
    sim.clients("app", 1, async |_| Ok(()))
        .with_faults(DISK_FAULTS)
        .timeout(SECOND)
        .step("set", async |(), step| call(step.register("k").begin_write()).await.map(drop))
        .step("get", async |(), step| {
            let value = call(0).await?;
            step.register("k").record_read(Some(value).filter(|value| *value > 0));
            Ok(())
        });
    sim.host("db", async move || serve(reaction).await)
}

#[test]
fn a_write_that_the_disk_has_refused_must_not_be_acknowledged() {
    assert_finds("eio", &["\"k\""], |sim| {
        _ = add_store(sim, Reaction::Acknowledges).with_faults([Fault::FailingDisk])
    });
    assert_finds("enospc", &["\"k\""], |sim| {
        _ = add_store(sim, Reaction::Acknowledges).with_faults([Fault::FullDisk])
    });
    assert_passes("sound-disk", |sim| _ = add_store(sim, Reaction::Acknowledges));
}

#[test]
fn a_host_may_stop_soon_after_an_error_of_its_disk() {
    for reaction in [Reaction::Returns, Reaction::Panics] {
        let test = new_test("stops", move |sim| _ = add_store(sim, reaction).with_faults(DISK_FAULTS));
        let note = internal::check(test.seed(1), Budget::Cases(4));
        assert!(note.as_ref().is_ok_and(|note| note.contains("`main` failed")), "{note:?}");
    }
    assert_finds("stops-late", &["`main` on db failed"], |sim| {
        add_store(sim, Reaction::ReturnsLate).with_faults([Fault::FullDisk]);
    });
}

#[test]
fn a_write_of_a_step_counts_although_the_step_panics_at_an_error() {
    let test = new_test("local-panic", |sim| {
        sim.host("db", async || Ok(recover()?))
            .with_faults(DISK_FAULTS)
            .step("set", async |value, step| {
                *value = step.register("k").begin_write();
                store(*value).expect("the disk works");
                Ok(())
            })
            .step("get", async |value, step| {
                step.register("k").record_read(Some(*value).filter(|value| *value > 0));
                Ok(())
            });
    });
    assert_eq!(check(test, 4), None);
}

#[test]
fn a_host_may_be_slow_to_end_a_run_that_gets_a_late_power_loss() {
    assert_passes("slow-end", |sim| {
        sim.host("db", async || Ok(()))
            .with_faults([Fault::FailingDisk])
            .step("set", async |(), _| {
                _ = store(1);
                Ok(())
            })
            .eventually(async |()| {
                sleep(5 * SECOND).await;
                Ok(())
            });
    });
}

#[test]
fn the_checks_are_repeated_after_a_late_power_loss() {
    assert_finds("checked-again", &["the process has started after the first check"], |sim| {
        let has_checked = Rc::new(Cell::new(false));
        let of_main = Rc::clone(&has_checked);
        sim.host("db", async move || Ok(of_main.get()))
            .with_faults([Fault::FailingDisk])
            .step("set", async |_, _| store(1).or_unknown())
            .eventually(async move |is_late| {
                has_checked.set(true);
                if *is_late { Err("the process has started after the first check".into()) } else { Ok(()) }
            });
    });
}
