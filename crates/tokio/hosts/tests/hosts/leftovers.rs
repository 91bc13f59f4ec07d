//! Files that a real run has left decide no test, and those that hosts only read stay visible.

use std::fs;
use std::path::{Path, PathBuf};

use rumormill_hosts::probes::{check, check_script};
use rumormill_hosts::{Budget, Result, Test};

use crate::{assert_says, create_real_folder, new_test};

/// Returns a real folder in which each of these files has the text "real".
fn leave_files(name: &str, files: &[&str]) -> PathBuf {
    let folder = create_real_folder(name);
    for file in files {
        fs::write(folder.join(file), "real").expect("the folder is writable");
    }
    folder
}

fn to_test(folder: &Path, main: fn(&Path) -> Result, real_path: Option<PathBuf>) -> Test {
    let name = folder.file_name().expect("it has a name").to_string_lossy();
    let folder = folder.to_owned();
    new_test(&name, move |sim| {
        if let Some(path) = &real_path {
            sim.real_path(path);
        }
        let folder = folder.clone();
        sim.host("db", async move || main(&folder)).eventually(async |()| Ok(()));
    })
}

fn report(test: Test) -> String {
    check(test.seed(1), Budget::Cases(1)).unwrap_or_else(|report| report.to_string())
}

/// Creates the file `id` unless it exists, and demands that it is the host's own.
fn start_with_id(folder: &Path) -> Result {
    let has_id = folder.join("id").exists();
    assert_eq!(fs::read(folder.join("config"))?, b"real");
    if !has_id {
        fs::write(folder.join("id"), "own")?;
    }
    if fs::read(folder.join("id"))? == b"own" { Ok(()) } else { Err("a real id".into()) }
}

#[test]
fn a_file_that_a_host_would_create_is_hidden_and_one_that_it_only_reads_is_not() {
    let folder = leave_files("first-start", &["id", "config"]);
    let note = report(to_test(&folder, start_with_id, None));
    assert_says(Some(&note), &["passed", "first-start/id\", because they create", "`sim.real_path(path)`"]);
    assert_says(Some(&note), &["have found the real file \"", "first-start/config"]);

    let notes = check_script(to_test(&folder, start_with_id, None), async |_| Ok(())).unwrap();
    assert_says(Some(&notes.concat()), &["first-start/id\", because they create"]);

    let opted_out = report(to_test(&folder, start_with_id, Some(folder.join("id"))));
    assert_says(Some(&opted_out), &["FAIL", "a real id"]);
}

#[test]
fn an_optional_file_stays_visible() {
    let main = |folder: &Path| {
        let text = fs::read_to_string(folder.join("config")).unwrap_or_default();
        fs::write(folder.join("log"), "")?;
        Err(format!("it has read {text:?}").into())
    };
    assert_says(
        Some(&report(to_test(&leave_files("optional", &["config"]), main, None))),
        &["read \"real\""],
    );
}

#[test]
fn the_segments_of_an_earlier_log_are_hidden_and_unchanged() {
    let folder = leave_files("segments", &["7.log", "8.log", "lock"]);
    let main = |folder: &Path| {
        let count = fs::read_dir(folder)?.count();
        fs::write(folder.join("lock"), "")?;
        fs::write(folder.join(format!("{count}.log")), "")?;
        if count == 0 { Ok(()) } else { Err("it has found segments".into()) }
    };
    assert_says(Some(&report(to_test(&folder, main, None))), &["passed", "7.log", "8.log", "lock"]);
    assert_eq!(fs::read(folder.join("lock")).unwrap(), b"real");
}
