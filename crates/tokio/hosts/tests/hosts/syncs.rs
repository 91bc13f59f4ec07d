//! A host that syncs a file claims to survive a kill and a crash.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;

use rumormill_hosts::{Fault, Files, Role, Sim, Test};

use crate::excuses::report;
use crate::sabotage::{assert_finds, assert_passes};
use crate::{SECOND, assert_says, new_test};

/// When a store syncs its log. Most do not sync their folder, which ext4 does not need.
#[derive(Clone, Copy, PartialEq)]
enum Moment {
    AfterWrite,
    BeforeWrite,
    /// As a part of each write, because the log is opened with `O_DSYNC`.
    DuringWrite,
    /// Only once it has run for longer than the first runs of a test.
    Late,
}

/// Adds a register in a log, with the default faults.
fn add_store(sim: &mut Sim, moment: Moment) -> Role<'_, (File, tokio::time::Instant)> {
    let flags = if moment == Moment::DuringWrite { libc::O_DSYNC } else { 0 };
    let open = async move || {
        let log = File::options().append(true).create(true).custom_flags(flags).open("log")?;
        // A crash can leave a part of a record, or zeros if it has interrupted a sync.
        let bytes = fs::read("log")?;
        let last_record = bytes.as_chunks().0.iter().rposition(|record| *record != [0; 8]);
        log.set_len(last_record.map_or(0, |index| 8 * (index as u64 + 1)))?;
        // `O_DSYNC` does not protect the name of a new file.
        if moment == Moment::DuringWrite {
            File::open(".")?.sync_all()?;
        }
        Ok((log, tokio::time::Instant::now()))
    };
    sim.host("db", open)
        .step("set", async move |(log, started_at), step| {
            if moment == Moment::BeforeWrite || (moment == Moment::Late && started_at.elapsed() > 15 * SECOND)
            {
                log.sync_all()?;
            }
            log.write_all(&step.register("k").begin_write().to_be_bytes())?;
            if moment == Moment::AfterWrite {
                log.sync_all()?;
            }
            Ok(())
        })
        .step("get", async move |(log, _), step| {
            if matches!(moment, Moment::AfterWrite | Moment::DuringWrite) {
                log.sync_all()?;
            }
            let value = fs::read("log")?.last_chunk().map(|bytes| u64::from_be_bytes(*bytes));
            step.register("k").record_read(value);
            Ok(())
        })
}

#[test]
fn a_sync_before_the_write_fails_with_the_default_faults_until_the_test_rules_them_out() {
    let failure = report(new_test("early-sync", |sim| _ = add_store(sim, Moment::BeforeWrite)), 8);
    assert_says(Some(&failure), &["FAIL", "add `.without_faults([Fault::Kill, Fault::Crash])`"]);

    // The saved failure has its crash although no run has shown a sync yet.
    let test = Test::new("early-sync", |sim| _ = add_store(sim, Moment::BeforeWrite));
    assert_says(Some(&report(test, 1)), &["FAIL", "  file    "]);

    let cache = Test::new("early-sync", |sim| {
        add_store(sim, Moment::BeforeWrite).without_faults([Fault::Kill, Fault::Crash]);
    });
    assert_says(Some(&report(cache, 1)), &["passed"]);
}

#[test]
fn a_log_that_is_opened_with_o_dsync_survives_crashes() {
    let test = new_test("dsync", |sim| _ = add_store(sim, Moment::DuringWrite).with_faults([Fault::Crash]));
    assert_says(Some(&report(test, 4)), &["passed"]);
}

#[test]
fn a_late_first_sync_counts() {
    assert_says(Some(&report(new_test("late-sync", |sim| _ = add_store(sim, Moment::Late)), 4)), &["FAIL"]);
}

#[test]
fn such_a_host_has_ext4_unless_its_test_asks_for_more() {
    assert_passes("implied-ext4", |sim| _ = add_store(sim, Moment::AfterWrite));
    assert_finds("chosen-strict", &["\"k\""], |sim| {
        _ = add_store(sim.files(Files::STRICT), Moment::AfterWrite)
    });
    assert_finds("chosen-crash", &["\"k\""], |sim| {
        add_store(sim, Moment::AfterWrite).with_faults([Fault::Crash]);
    });
}
