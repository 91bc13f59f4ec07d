//! Failing and full disks. A host may stop at their errors, but must keep what it has acknowledged.

use std::cell::Cell;
use std::future::pending;
use std::io::{self, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::rc::Rc;

use rumormill_hosts::{Budget, Fault, Files, OrUnknown as _, Result, Role, Sim, address, probes};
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
    /// It hangs up on all further requests.
    Refuses,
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
                (Err(_), Reaction::Refuses) => loop {
                    drop(listener.accept().await?);
                },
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
        let note = probes::check(test.seed(1), Budget::Cases(4));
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
fn an_error_of_the_disk_excuses_no_assertion_of_a_step() {
    assert_finds("ignored-error", &["assertion `left == right` failed"], |sim| {
        sim.host("db", async || Ok(())).with_faults([Fault::FullDisk]).step("set", async |(), step| {
            _ = store(step.id());
            assert_eq!(fs::read("value").unwrap_or_default(), step.id().to_be_bytes());
            Ok(())
        });
    });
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

#[test]
fn a_host_that_only_the_power_loss_would_free_fails() {
    assert_finds("hangs", &["`set` on db", "does not return"], |sim| {
        sim.host("db", async || Ok(())).with_faults([Fault::FailingDisk]).step("set", async |(), _| {
            if store(1).is_err() {
                pending::<()>().await;
            }
            Ok(())
        });
    });
    assert_finds("hangs-behind-timeout", &["`set` on db", "keeps failing"], |sim| {
        let db = sim.host("db", async || Ok(false)).with_faults([Fault::FullDisk]).timeout(SECOND);
        db.step("set", async |is_stuck, _| {
            *is_stuck = *is_stuck || store(1).is_err();
            if *is_stuck { pending().await } else { Ok(()) }
        });
    });
}

#[test]
fn a_store_may_turn_read_only_until_it_is_restarted() {
    for fault in DISK_FAULTS {
        let test =
            new_test("read-only", move |sim| _ = add_store(sim, Reaction::Refuses).with_faults([fault]));
        assert_eq!(check(test, 4), None, "{fault:?}");
    }
}

/// The length of a record in bytes. It fills a page, so that the next one does not write it again.
const RECORD_BYTES: usize = 4_096;

/// What a start does with the log before it syncs it.
#[derive(Clone, Copy)]
enum Restart {
    TrustsCache,
    Rewrites,
    DropsCache,
    BypassesCache,
}

/// Returns the log, and the value of the last record before the first hole.
#[expect(unsafe_code, reason = "std does not call `posix_fadvise`")]
fn open_log(restart: Restart) -> io::Result<(std::fs::File, Option<u64>)> {
    let options = std::fs::File::options;
    let log = options().append(true).create(true).open("log")?;
    match restart {
        Restart::TrustsCache => {}
        Restart::Rewrites => options().write(true).open("log")?.write_all(&std::fs::read("log")?)?,
        Restart::DropsCache => {
            // SAFETY: The call takes no pointer.
            _ = unsafe { libc::posix_fadvise(log.as_raw_fd(), 0, 0, libc::POSIX_FADV_DONTNEED) }
        }
        Restart::BypassesCache => _ = options().read(true).custom_flags(libc::O_DIRECT).open("log")?,
    }

    let bytes = std::fs::read("log")?;
    let parse = |record: &[u8; RECORD_BYTES]| str::from_utf8(record).ok()?.trim().parse().ok();
    let values: Vec<u64> = bytes.as_chunks().0.iter().map_while(parse).collect();
    log.set_len((values.len() * RECORD_BYTES) as u64)?;
    log.sync_all()?;
    File::open(".")?.sync_all()?;
    Ok((log, values.last().copied()))
}

/// Adds a register in a log, which stops at an error of its disk.
fn add_log(sim: &mut Sim, restart: Restart) {
    sim.files(Files::STRICT.sector(RECORD_BYTES))
        .host("db", async move || Ok(open_log(restart)?))
        .with_faults([Fault::FailingDisk, Fault::Kill])
        .step("set", async |(log, latest), step| {
            let value = step.register("k").begin_write();
            log.write_all(format!("{value:>RECORD_BYTES$}").as_bytes())?;
            log.sync_data().expect("the disk works");
            *latest = Some(value);
            Ok(())
        })
        .step("get", async |(_, latest), step| {
            step.register("k").record_read(*latest);
            Ok(())
        });
}

#[test]
fn a_restart_must_not_trust_the_pages_that_a_failed_sync_has_dropped() {
    assert_finds("trusts", &["\"k\""], |sim| add_log(sim, Restart::TrustsCache));
    assert_passes("rewrites", |sim| add_log(sim, Restart::Rewrites));
    assert_passes("drops-cache", |sim| add_log(sim, Restart::DropsCache));
    assert_passes("bypasses-cache", |sim| add_log(sim, Restart::BypassesCache));
}
