//! What another test changes on the real disk while hosts run.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use rumormill_hosts::probes::check_script;
use rumormill_hosts::{Result, Test};

use crate::{SECOND, assert_says, create_real_folder, is_in_own_process, run_in_own_process};

/// Runs some code in a script, and returns the notes of its pass.
fn run(folder: &Path, code: impl Fn(&Path) -> Result + Send + Sync + 'static) -> String {
    let name = folder.file_name().expect("it has a name").to_string_lossy();
    let test = Test::new(&name, |sim| _ = sim.host("db", async || Ok(())));
    let folder = folder.to_owned();
    check_script(test, async move |_| code(&folder)).expect("the script passes").concat()
}

/// Returns a function with which a host lets another thread make a change, once. Neither waits on a futex.
fn prepare_change(
    change: impl FnOnce() -> io::Result<()> + Send + 'static,
) -> impl Fn() + Clone + Send + Sync + 'static {
    let flags = Arc::new([AtomicBool::new(false), AtomicBool::new(false)]);
    let of_thread = Arc::clone(&flags);
    thread::spawn(move || {
        let [is_due, is_done] = &*of_thread;
        while !is_due.load(Ordering::Acquire) {
            thread::sleep(Duration::from_millis(1));
        }
        change().expect("the real folder is writable");
        is_done.store(true, Ordering::Release);
    });

    move || {
        let [is_due, is_done] = &*flags;
        is_due.store(true, Ordering::Release);
        while !is_done.load(Ordering::Acquire) {
            thread::yield_now();
        }
    }
}

fn list_names(folder: &Path) -> io::Result<Vec<PathBuf>> {
    fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().into())).collect()
}

#[test]
fn a_real_folder_that_appears_hides_no_file_of_any_host() {
    let folder = create_real_folder("appearing");
    let data = folder.join("data");
    let change = prepare_change(move || fs::create_dir(&data).and(fs::write(data.join("log"), "real")));

    let test = Test::new("appearing", |sim| _ = sim.host("db", async || Ok(())));
    let notes = check_script(test, async move |script| {
        let data = folder.join("data");
        fs::create_dir(&data)?;
        fs::write(data.join("log"), "own")?;
        change();
        assert_eq!(fs::read(data.join("log"))?, b"own");
        assert_eq!(list_names(&folder)?, [Path::new("data")]);

        assert!(!script.on("db", async move |(): &mut ()| Ok(data.exists())).await?);
        Ok(())
    });
    assert!(!notes.unwrap().concat().contains("warning"));
}

#[test]
fn a_real_folder_that_disappears_keeps_the_files_of_a_host() {
    let folder = create_real_folder("disappearing");
    let removed = folder.clone();
    let change = prepare_change(move || fs::remove_dir(removed));

    let notes = run(&folder, move |folder| {
        fs::write(folder.join("log"), "own")?;
        let opened = File::open(folder)?;
        change();
        assert_eq!(fs::read(folder.join("log"))?, b"own");
        assert_eq!(list_names(folder)?, [Path::new("log")]);
        fs::create_dir_all(folder)?;
        opened.sync_all()?;
        Ok(File::open(folder)?.sync_all()?)
    });
    assert!(!notes.contains("warning"), "{notes}");
}

#[test]
fn a_pass_warns_of_a_real_file_that_has_appeared() {
    let folder = create_real_folder("late-file");
    let path = folder.join("settings");
    let change = prepare_change(move || fs::write(path, ""));

    let notes = run(&folder, move |folder| {
        assert!(!folder.join("settings").exists());
        change();
        assert!(folder.join("settings").exists());
        Ok(())
    });
    assert_says(Some(&notes), &["warning: something outside the hosts", "late-file/settings"]);
}

#[test]
fn another_working_folder_of_the_program_hides_no_file() {
    if !is_in_own_process() {
        let output =
            run_in_own_process("real_changes::another_working_folder_of_the_program_hides_no_file", &[]);
        return assert!(output.status.success(), "{output:?}");
    }

    let before = std::env::current_dir().unwrap().join("state");
    let change = prepare_change(|| std::env::set_current_dir(create_real_folder("elsewhere")));
    let test = Test::new("elsewhere", |sim| _ = sim.host("db", async || Ok(())));
    test.assert_script(async move |script| {
        script.on("db", async |(): &mut ()| Ok(fs::write("state", "own")?)).await?;
        change();
        script.kill("db");
        script.restart("db");
        tokio::time::sleep(SECOND).await;

        let path = before.clone();
        assert!(script.on("db", async move |(): &mut ()| Ok(path.exists())).await?);
        Ok(())
    });
}
