//! queue-file promises that each addition and removal is atomic, and is on the disk when it returns. A crash
//! in the middle of a write leaves a valid earlier header. So after a kill or a power loss the file opens,
//! and has the elements from before or after the interrupted call. The same must hold after a call that
//! fails.

use std::cell::RefCell;
use std::collections::HashMap;
use std::fs::File;

use queue_file::QueueFile;
use rumormill_hosts::{Budget, Fault, Files, OrUnknown, Result, Step, Test};

const PATH: &str = "queue";

/// The queue as one register. Each change is a write, and a read returns the last change that has led to
/// the elements which the queue has.
#[derive(Default)]
struct Versions(RefCell<HashMap<Vec<u64>, u64>>);

impl Versions {
    fn begin_change(&self, step: &Step, ids_after: Vec<u64>) {
        self.0.borrow_mut().insert(ids_after, step.register("queue").begin_write());
    }

    fn record_read(&self, step: &Step, ids: &[u64]) -> Result {
        let version = self.0.borrow().get(ids).copied();
        if version.is_none() && !ids.is_empty() {
            return Err(format!("no change has led to the elements {ids:?}").into());
        }
        step.register("queue").record_read(version);
        Ok(())
    }
}

/// Returns an element of up to 4 KB.
fn make_element(id: u64) -> Vec<u8> {
    id.to_be_bytes().repeat(1 + id as usize * 97 % 512)
}

fn read_ids(queue: &QueueFile) -> Result<Vec<u64>> {
    let mut ids = Vec::new();
    for element in queue {
        let id = u64::from_be_bytes(*element.first_chunk().ok_or("an element is too short")?);
        if element != make_element(id) {
            return Err(format!("the element {id} is damaged").into());
        }
        ids.push(id);
    }

    if ids.len() != queue.size() {
        return Err(format!("the queue has {} elements, but only {ids:?} can be read", queue.size()).into());
    }
    Ok(ids)
}

fn open() -> Result<QueueFile> {
    Ok(QueueFile::open(PATH)?)
}

/// Also syncs the file and its name, which `QueueFile::open` leaves out.
fn open_and_sync() -> Result<QueueFile> {
    let mut queue = open()?;
    queue.sync_all()?;
    File::open(".")?.sync_all()?;
    Ok(queue)
}

/// A removal leaves at least `min_len` elements.
fn test_queue(name: &str, open: fn() -> Result<QueueFile>, min_len: usize, faults: &'static [Fault]) {
    Test::new(name, move |sim| {
        sim.files(Files::EXT4);
        let versions = sim.share(Versions::default());
        sim.host("db", async move || Ok((open()?, versions.clone())))
            .without_faults([Fault::Kill, Fault::Crash])
            .with_faults(faults.iter().copied())
            .step("add", async |(queue, versions), step| {
                let mut ids = read_ids(queue)?;
                ids.push(step.id());
                versions.begin_change(step, ids);
                queue.add(&make_element(step.id())).or_unknown()
            })
            .step("remove", async move |(queue, versions), step| {
                let ids = read_ids(queue)?;
                let count = ids.len().saturating_sub(min_len).min(1 + step.random_below(2) as usize);
                if count == 0 {
                    return Ok(());
                }
                versions.begin_change(step, ids[count..].to_vec());
                queue.remove_n(count).or_unknown()
            })
            .step("list", async |(queue, versions), step| versions.record_read(step, &read_ids(queue)?));
    })
    .assert_pass_within(Budget::Seconds(15));
}

#[test]
fn defect_emptied_queue_does_not_open() {
    test_queue("queue-file-emptied", open, 0, &[Fault::Kill, Fault::Crash]);
}

#[test]
fn defect_kill_during_growth_damages_an_element() {
    test_queue("queue-file-growth", open_and_sync, 1, &[Fault::Kill]);
}

#[test]
fn defect_addition_after_a_short_write_is_misplaced() {
    test_queue("queue-file-short-write", open_and_sync, 1, &[Fault::FullDisk]);
}
