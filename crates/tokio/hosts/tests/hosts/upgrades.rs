//! Rolling upgrades of a host whose second version changes the format of a file.

use std::fs::{self, File};
use std::io::Write as _;

use rumormill_hosts::{Result, Role, Sim};

use crate::{assert_says, check, new_test};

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
