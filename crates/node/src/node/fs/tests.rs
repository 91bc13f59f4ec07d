//! Compares the module with `std::fs`, and checks what kills, power losses and faults leave.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use super::disk::FileDisk;
use super::faults::{DiskFaults, FailingSyncs, LackOfSpace};
use crate::ByteSize;
use crate::base::rng::Key;
use crate::fs::{self, File, Root};
use crate::node::Files;
use crate::node::program_disks::DataLoss;

mod random_calls;

fn new_disk(files: Files) -> FileDisk {
    FileDisk::new(files.0.unwrap(), Key::new(0, "listing"))
}

/// Runs `work` as a handler, and performs its calls.
fn handle<T>(disk: &mut FileDisk, work: impl FnOnce() -> T) -> T {
    let _scope = disk.enter();
    let result = work();
    disk.finish_calls();
    result
}

/// Returns all paths below a folder, with the content of each file.
fn read_tree(folder: &Path) -> BTreeMap<PathBuf, Option<Vec<u8>>> {
    let mut tree = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        tree.insert(entry.path(), fs::read(entry.path()).ok());
        if entry.file_type().unwrap().is_dir() {
            tree.extend(read_tree(&entry.path()));
        }
    }
    tree
}

fn sync_everything() {
    for path in read_tree(Path::new(".")).into_keys().chain([".".into()]) {
        File::open(path).unwrap().sync_all().unwrap();
    }
}

#[cfg(target_os = "linux")]
#[test]
fn random_calls_have_the_results_of_std() {
    let mut outcomes = BTreeSet::new();
    for seed in 0..60 {
        let folder = tempfile::tempdir().unwrap();
        let plain = folder.path().join("plain");
        let plain_root = Root::open(&plain).unwrap();
        let expected = random_calls::on_std(&plain, seed);

        for root in [Root::in_memory(), Root::open(folder.path().join("real")).unwrap()] {
            let results = root.run(|| random_calls::on_ours(Path::new(""), seed));
            for (index, result) in results.iter().enumerate() {
                assert_eq!(*result, expected[index], "seed {seed}, after {:#?}", &expected[..index]);
            }
            assert!(root.run(|| read_tree(Path::new("."))) == plain_root.run(|| read_tree(Path::new("."))));
        }
        outcomes.extend(expected.into_iter().map(|(_, result)| result.err()));
    }
    assert!(outcomes.len() >= 10, "{outcomes:?}");
}

#[test]
fn a_kill_keeps_all_changes_and_a_power_loss_keeps_the_synced_ones() {
    for (files, first_seed) in [(Files::STRICT, 0), (Files::EXT4, 100)] {
        let mut disk = new_disk(files);
        for seed in first_seed..first_seed + 90 {
            handle(&mut disk, || random_calls::on_ours(Path::new(""), seed));
            let written = handle(&mut disk, || read_tree(Path::new(".")));
            disk.restart(DataLoss::Nothing);
            assert!(handle(&mut disk, || read_tree(Path::new("."))) == written, "seed {seed}");

            let is_synced = seed % 3 == 0;
            if is_synced {
                handle(&mut disk, sync_everything);
            }
            disk.take_down(DataLoss::SomeUnsynced, &mut Key::new(seed, "crash").stream());
            assert!(handle(&mut disk, || read_tree(Path::new("."))) == written || !is_synced, "seed {seed}");
            if seed % 6 == 0 {
                disk.restart(DataLoss::WholeDisk);
            }
        }
    }
}

/// Returns what power losses leave of a file "aa" that was overwritten with "bbbb", and how they say it.
fn list_remains(files: Files) -> BTreeMap<String, String> {
    let mut remains = BTreeMap::new();
    for seed in 0..2_000 {
        let mut disk = new_disk(files);
        handle(&mut disk, || {
            fs::write("log", "aa").unwrap();
            sync_everything();
            File::options().write(true).open("log").unwrap().write_all(b"bbbb").unwrap();
        });
        let text = disk.take_down(DataLoss::SomeUnsynced, &mut Key::new(seed, "crash").stream());
        remains.insert(handle(&mut disk, || fs::read_to_string("log").unwrap()), text.unwrap_or_default());
    }
    remains
}

#[test]
fn short_writes_are_torn_unless_the_node_relies_on_sectors() {
    let remains = list_remains(Files::STRICT);
    assert_eq!(remains["bbb"], "1 unsynced byte of log (cut to 3 bytes)");
    assert_eq!(remains["bb\0\0"], "2 unsynced bytes of log (4 bytes left, and 2..4 are zeros)");
    assert_eq!(remains["babb"], "1 unsynced byte of log (4 bytes left, with old data in 1..2)");

    for files in [Files::STRICT.sector(512), Files::EXT4] {
        let remains = list_remains(files);
        assert!(remains.keys().all(|left| ["aa", "bb", "aa\0\0", "bbbb"].contains(&&**left)), "{remains:?}");
    }
}

#[test]
fn a_full_disk_cuts_a_write_and_allows_overwriting() {
    for (files, length) in [(Files::STRICT, 700), (Files::STRICT.sector(512), 512)] {
        let mut disk = new_disk(files);
        let space = Some(LackOfSpace { free_bytes: 700, refuses_appends: false, has_hit: false });
        disk.replace_faults(DiskFaults { syncs: None, space });
        handle(&mut disk, || {
            assert_eq!(fs::write("log", [1; 1_000]).unwrap_err().kind(), ErrorKind::StorageFull);
            assert_eq!(fs::metadata("log").unwrap().len(), length);
            assert_eq!(fs::create_dir("more").unwrap_err().kind(), ErrorKind::StorageFull);
            File::options().write(true).open("log").unwrap().write_all(&[2; 500]).unwrap();
        });
        assert!(disk.excuses_panic());
    }
}

#[test]
fn observers_see_the_present_name_of_an_open_file() {
    let mut disk = new_disk(Files::STRICT);
    let _scope = disk.enter();
    fs::create_dir("old").unwrap();
    let file = File::create("old/log").unwrap();
    fs::rename("old", "new").unwrap();
    file.sync_all().unwrap();
    fs::remove_file("new/log").unwrap();
    file.sync_all().unwrap();

    disk.queue_calls();
    let rows: Vec<_> =
        disk.queued_calls().iter().map(|call| call.to_operation().unwrap().to_string()).collect();
    assert_eq!(rows[3..], ["syncs new/log", "removes new/log", "syncs new/log (removed)"]);
}

#[test]
fn each_open_file_reports_a_failed_sync_once() {
    let mut disk = new_disk(Files::STRICT);
    let syncs =
        Some(FailingSyncs { rare_paths: None, now: crate::time::Time::ZERO, handler: 0, has_hit: false });
    disk.replace_faults(DiskFaults { syncs, space: None });
    handle(&mut disk, || {
        fs::write("log", "record").unwrap();
        for file in [File::open("log").unwrap(), File::open("log").unwrap()] {
            file.sync_all().unwrap_err();
            file.sync_all().unwrap();
        }
    });
}

#[test]
#[should_panic(expected = "with last, the node's files exceed the limit of 100,000 bytes")]
fn only_data_that_is_still_there_counts_for_the_limit() {
    let mut disk = new_disk(Files::STRICT.max_size(ByteSize::from_bytes(100_000)));
    handle(&mut disk, || {
        File::create("sparse").unwrap().set_len(1 << 40).unwrap();
        for _ in 0..30 {
            fs::write("draft", [1; 30_000]).unwrap();
            fs::rename("draft", "snapshot").unwrap();
        }
        _ = fs::write("last", [1; 70_000]);
    });
}

#[test]
fn no_path_leads_out_of_the_root() {
    let folder = tempfile::tempdir().unwrap();
    let outside = folder.path().join("outside");
    let real = Root::open(folder.path().join("node")).unwrap();
    let assert_refused = |path: &Path| {
        fs::write("inside", "").unwrap();
        for result in [fs::write(path, "x"), fs::create_dir_all(path), fs::rename("inside", path)] {
            assert_eq!(result.unwrap_err().kind(), ErrorKind::PermissionDenied, "{path:?}");
        }
    };

    for path in [&outside, Path::new("../outside"), Path::new("a/../../outside")] {
        real.run(|| assert_refused(path));
        Root::in_memory().run(|| assert_refused(path));
    }
    #[cfg(unix)]
    {
        std::os::unix::fs::symlink(folder.path(), folder.path().join("node/link")).unwrap();
        real.run(|| assert_refused(Path::new("link/outside")));
    }
    assert!(!outside.exists());
}

#[test]
#[should_panic(expected = "const FILES: Files = Files::STRICT")]
fn code_without_a_root_is_told_how_to_get_one() {
    _ = fs::read("log");
}
