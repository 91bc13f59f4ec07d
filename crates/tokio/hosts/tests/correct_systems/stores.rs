//! Key-value stores that keep each acknowledged write through kills, crashes and errors of the disk.
//!
//! Each one handles a request at a time, and stops at the first error of its disk. At a start it syncs what
//! it has read, because a killed process may have left changes that are not durable yet.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::time::Duration;

use rumormill_hosts::{Fault, OrUnknown, Result, Sim};
use tokio::io::AsyncWriteExt;

use crate::table::{Table, is_write, parse_value};
use crate::wire::{Client, serve_in_turn};

/// A log with checksums on `std::fs`, which is synced before each reply and loses its torn end at a start.
pub(crate) fn write_ahead_log(sim: &mut Sim) {
    sim.host("db", async || {
        let log = File::options().create(true).append(true).open("store.log")?;
        let table = Table::default();
        let valid_length = replay(&fs::read("store.log")?, &table);

        log.set_len(valid_length as u64)?;
        log.sync_all()?;
        File::open(".")?.sync_all()?;
        serve_with_log(&table, log).await
    })
    .with_faults([Fault::Kill, Fault::Crash, Fault::FullDisk]);
    sim.clients("app", 2, async |_| Ok(Client::new("db:6000", Duration::from_secs(2))))
        .step("set", async |client, step| {
            let key = format!("k{}", step.random_below(3));
            let value = step.register(&key).begin_write();
            assert_eq!(client.call(&format!("SET {key} {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let key = format!("k{}", step.random_below(3));
            let reply = client.call(&format!("GET {key}")).await.or_unknown()?;
            step.register(&key).record_read(parse_value(&reply));
            Ok(())
        });
}

/// A snapshot on `tokio::fs`, which each write replaces by a synced draft and a rename that is synced, too.
pub(crate) fn renamed_snapshot(sim: &mut Sim) {
    async fn save(table: &Table) -> io::Result<()> {
        let mut draft = tokio::fs::File::create("snapshot.new").await?;
        draft.write_all(table.to_snapshot().as_bytes()).await?;
        // tokio writes in the background, and `sync_all` would not report an error of that write.
        draft.flush().await?;
        draft.sync_all().await?;

        tokio::fs::rename("snapshot.new", "snapshot.txt").await?;
        tokio::fs::File::open(".").await?.sync_all().await
    }

    sim.host("db", async || {
        tokio::fs::File::open(".").await?.sync_all().await?;
        let table = Table::default();
        for request in empty_if_missing(tokio::fs::read_to_string("snapshot.txt").await)?.lines() {
            table.apply(request);
        }

        serve_in_turn(async |request| {
            let reply = table.apply(request);
            if is_write(request) {
                save(&table).await?;
            }
            Ok(reply)
        })
        .await
    })
    .with_faults([Fault::Kill, Fault::Crash, Fault::FullDisk]);
    sim.clients("app", 2, async |_| Ok(Client::new("db:6000", Duration::from_secs(5))))
        .step("set", async |client, step| {
            let key = format!("k{}", step.random_below(3));
            let value = step.register(&key).begin_write();
            assert_eq!(client.call(&format!("SET {key} {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let key = format!("k{}", step.random_below(3));
            let reply = client.call(&format!("GET {key}")).await.or_unknown()?;
            step.register(&key).record_read(parse_value(&reply));
            Ok(())
        });
}

/// A log that stops after a failed sync and is copied at each start, so it never trusts the page cache.
pub(crate) fn copied_log(sim: &mut Sim) {
    sim.host("db", async || {
        let bytes = empty_if_missing(fs::read("store.log"))?;
        let table = Table::default();
        let valid_length = replay(&bytes, &table);

        let mut log = File::create("store.new")?;
        log.write_all(&bytes[..valid_length])?;
        log.sync_all()?;

        fs::rename("store.new", "store.log")?;
        File::open(".")?.sync_all()?;
        serve_with_log(&table, log).await
    })
    .with_faults([Fault::Kill, Fault::Crash, Fault::FullDisk, Fault::FailingDisk]);
    sim.clients("app", 2, async |_| Ok(Client::new("db:6000", Duration::from_secs(5))))
        .step("set", async |client, step| {
            let key = format!("k{}", step.random_below(3));
            let value = step.register(&key).begin_write();
            assert_eq!(client.call(&format!("SET {key} {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let key = format!("k{}", step.random_below(3));
            let reply = client.call(&format!("GET {key}")).await.or_unknown()?;
            step.register(&key).record_read(parse_value(&reply));
            Ok(())
        });
}

/// Serves `table`, and makes each write durable in `log` before it applies it.
async fn serve_with_log(table: &Table, mut log: File) -> Result<()> {
    serve_in_turn(async |request| {
        if is_write(request) {
            log.write_all(format!("{} {request}\n", checksum(request)).as_bytes())?;
            log.sync_data()?;
        }
        Ok(table.apply(request))
    })
    .await
}

/// Applies the records of `log` up to the first damaged one, and returns their length in bytes.
fn replay(log: &[u8], table: &Table) -> usize {
    let mut valid_length = 0;
    for record in log.split_inclusive(|&byte| byte == b'\n') {
        let Some(request) = parse_record(record) else { break };
        table.apply(request);
        valid_length += record.len();
    }
    valid_length
}

/// Returns the request in `record`, if the record is whole and has the right checksum.
fn parse_record(record: &[u8]) -> Option<&str> {
    let (sum, request) = str::from_utf8(record).ok()?.strip_suffix('\n')?.split_once(' ')?;
    (sum.parse() == Ok(checksum(request))).then_some(request)
}

/// Returns the 64-bit FNV-1a hash of `text`.
fn checksum(text: &str) -> u64 {
    text.bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}

/// Treats a file that does not exist as an empty one.
fn empty_if_missing<T: Default>(contents: io::Result<T>) -> io::Result<T> {
    match contents {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        contents => contents,
    }
}
