//! Rolling upgrades of a host whose second version changes the format of a file.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::Write as _;
use std::rc::Rc;

use rumormill_hosts::{OrUnknown, Result, Role, Sim};

use crate::{SECOND, assert_says, check, new_test};

/// Starts from a file in one of the known formats, and replaces it atomically with one in the last format.
fn migrate(known: &[&str]) -> Result {
    if let Ok(format) = fs::read_to_string("format") {
        assert!(known.contains(&format.as_str()), "unknown format {format}");
    }

    let mut file = File::create("next")?;
    file.write_all(known[known.len() - 1].as_bytes())?;
    file.sync_all()?;
    fs::rename("next", "format")?;
    Ok(File::open(".")?.sync_all()?)
}

fn add_versions<'a>(sim: &'a mut Sim, known_later: &'static [&str]) -> Role<'a, ()> {
    sim.host("db", async || migrate(&["v1"]))
        .upgrade(async move |_| migrate(known_later))
        .eventually(async |()| Ok(()))
}

#[test]
fn the_new_version_starts_from_the_files_of_the_old_one() {
    let message = check(new_test("no-migration", |sim| _ = add_versions(sim, &["v2"])), 30);
    assert_says(message.as_deref(), &["unknown format v1", "new version"]);
}

#[test]
fn a_migration_survives_an_upgrade_but_no_rollback() {
    assert_eq!(check(new_test("migration", |sim| _ = add_versions(sim, &["v1", "v2"])), 3), None);

    let test = new_test("rollback", |sim| _ = add_versions(sim, &["v1", "v2"]).with_rollbacks());
    assert_says(check(test, 30).as_deref(), &["unknown format v2", "old version"]);
}

#[test]
fn rollbacks_end_when_the_new_format_is_in_use() {
    let test = new_test("limited-rollback", |sim| {
        let is_in_use = Rc::new(Cell::new(false));
        let flag = Rc::clone(&is_in_use);
        let upgraded = async move |_| {
            flag.set(true);
            migrate(&["v1", "v2"])
        };
        let db = sim.host("db", async || migrate(&["v1"])).upgrade(upgraded);
        db.with_rollbacks_until(move || is_in_use.get()).eventually(async |()| Ok(()));
    });
    assert_eq!(check(test, 3), None);
}

#[test]
fn a_step_that_needs_the_new_version_must_succeed_after_the_upgrade() {
    let to_test = |name, new_version: u32| {
        new_test(name, move |sim| {
            sim.hosts("db", 2, async |_| Ok(1))
                .upgrade(async move |_| Ok(new_version))
                .step("ping", async |_, _| Ok(()))
                .step("use", async |version, step| {
                    step.needs_new_version();
                    if *version == 2 { Ok(()) } else { Err("unknown command".into()) }
                });
        })
    };
    assert_eq!(check(to_test("new-command", 2), 3), None);
    assert_says(check(to_test("no-command", 1), 3).as_deref(), &["`use` on db", "unknown command"]);
}

#[test]
fn an_old_host_may_halt_once_half_of_the_hosts_are_upgraded() {
    let to_test = |name, limit: u32| {
        new_test(name, move |sim| {
            let new_hosts = Rc::new(Cell::new(0_u32));
            let seen = Rc::clone(&new_hosts);
            let old = async move |_| {
                while seen.get().count_ones() < limit {
                    tokio::time::sleep(SECOND).await;
                }
                Err::<(), _>("too old").or_halt()
            };
            let new = async move |index| {
                new_hosts.update(|bits| bits | 1_u32 << index);
                Ok(())
            };
            sim.hosts("db", 3, old).upgrade(new);
            sim.host("app", async || Ok(())).eventually(async |()| Ok(()));
        })
    };
    assert_eq!(check(to_test("late-halt", 2), 3), None);
    assert_says(check(to_test("early-halt", 1), 30).as_deref(), &["`main` on db", "too old"]);
}
