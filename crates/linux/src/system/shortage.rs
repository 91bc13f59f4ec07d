//! Notices that the machine cannot carry out a run of programs: it is about to run out of memory or of room
//! for disks, or denies a right.
//!
//! Such a run has no result. Its processes are killed, and it is repeated alone or ends the command with an
//! error. So a node never sees a shortage in a run that counts. A run stays on one thread, and the state here
//! belongs to the run of the calling thread.

use std::cell::RefCell;
use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::free_space::{self, Space};

/// Bytes of memory that stay free, or an eighth of all if that is less.
/// They cover what nodes can take between two checks.
const MEMORY_RESERVE_BYTES: u64 = 256 << 20;
/// The same for the file system with the disks.
const FILE_RESERVE_BYTES: u64 = 32 << 20;

/// The machine is checked again after this real time. A check reads several files.
const CHECK_PERIOD: Duration = Duration::from_millis(10);
/// It is also checked when a run has claimed one part in this many of the reserve for files.
/// So that reserve is enough for as many runs.
const RESERVE_PARTS: u64 = 32;

const ADVICE: &str = "run fewer nodes or fewer jobs, or let them store less (--disk-size)";

/// The folder with the files behind all simulated disks, once there are any.
pub static DISK_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// The sum of `RunWatch::promised_bytes` of all runs.
static PROMISED_BYTES: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static WATCH: RefCell<RunWatch> = RefCell::default();
}

#[derive(Default)]
struct RunWatch {
    /// What the machine lacks.
    shortage: Option<String>,
    checked_at: Option<Instant>,
    /// Bytes that have been claimed since then.
    unchecked_bytes: u64,
    /// The number of such bytes at which the next check is due.
    max_unchecked_bytes: u64,
    /// The claim of the last check, which the machine may not show as used yet.
    promised_bytes: u64,
    /// The machine's count of kills for lack of memory, when the run began.
    memory_kills: Option<u64>,
}

impl RunWatch {
    #[expect(clippy::disallowed_methods, reason = "the machine is checked in real time")]
    fn check(&mut self, bytes: u64) {
        if self.checked_at.replace(Instant::now()).is_none() {
            self.memory_kills = free_space::count_memory_kills();
        }

        self.unchecked_bytes = 0;
        PROMISED_BYTES.fetch_sub(std::mem::replace(&mut self.promised_bytes, bytes), Ordering::Relaxed);
        let needed_bytes = PROMISED_BYTES.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let files = DISK_FOLDER.get().and_then(|folder| free_space::of_file_system(folder));
        let file_reserve_bytes =
            files.map_or(FILE_RESERVE_BYTES, |space| reserve_of(space, FILE_RESERVE_BYTES));
        self.max_unchecked_bytes = file_reserve_bytes.div_ceil(RESERVE_PARTS);
        self.shortage = self.shortage.take().or_else(|| find_shortage(needed_bytes, files));
    }
}

impl Drop for RunWatch {
    fn drop(&mut self) {
        PROMISED_BYTES.fetch_sub(self.promised_bytes, Ordering::Relaxed);
    }
}

fn reserve_of(space: Space, max_bytes: u64) -> u64 {
    max_bytes.min(space.total / 8)
}

/// Says what the machine lacks to store this many bytes. `files` is the room in the folder of the disks.
fn find_shortage(needed_bytes: u64, files: Option<Space>) -> Option<String> {
    let describe_lack = |space @ Space { free, total }, reserve_bytes: u64| {
        let needed_bytes = needed_bytes + reserve_of(space, reserve_bytes);
        let [free_mib, total_mib, needed_mib] = [free >> 20, total >> 20, needed_bytes.div_ceil(1 << 20)];
        (free < needed_bytes)
            .then(|| format!("{free_mib} of {total_mib} MiB are free, and {needed_mib} must be"))
    };

    if let Some(lack) = free_space::of_machine().and_then(|space| describe_lack(space, MEMORY_RESERVE_BYTES))
    {
        return Some(format!("this machine is running out of memory: {lack}; {ADVICE}"));
    }

    if let Some(lack) =
        free_space::of_control_groups().find_map(|space| describe_lack(space, MEMORY_RESERVE_BYTES))
    {
        return Some(format!(
            "this container or cgroup is running out of memory: {lack}; raise its limit, {ADVICE}"
        ));
    }

    let folder = DISK_FOLDER.get()?;
    let lack = describe_lack(files?, FILE_RESERVE_BYTES)?;
    Some(format!(
        "{}, which holds the disks of the nodes, is running out of space: {lack}; make room, {ADVICE}",
        folder.display()
    ))
}

/// Announces that the run is about to store this many bytes.
/// With 0, only looks at what its processes have taken.
///
/// # Errors
/// If the run has a shortage. The caller must then not store the bytes.
pub fn claim(bytes: u64) -> io::Result<()> {
    WATCH.with_borrow_mut(|watch| {
        watch.unchecked_bytes += bytes;
        let is_due = watch.unchecked_bytes >= watch.max_unchecked_bytes
            || watch.checked_at.is_none_or(|time| time.elapsed() >= CHECK_PERIOD);
        if is_due && watch.shortage.is_none() {
            watch.check(bytes);
        }
        watch.shortage.clone().map_or(Ok(()), |text| Err(io::Error::other(text)))
    })
}

/// Records that the machine cannot carry out the run, for this reason.
pub fn report(reason: String) {
    WATCH.with_borrow_mut(|watch| _ = watch.shortage.get_or_insert(reason));
}

/// Looks for a shortage that has ended a process between two checks: the kernel has killed it, or a mapped
/// file could not grow.
pub fn examine_exit(status: ExitStatus) {
    let kills_before = WATCH.with_borrow(|watch| watch.memory_kills);
    match status.signal().and_then(Signal::from_named_raw) {
        Some(Signal::KILL) if kills_before.is_some() && free_space::count_memory_kills() > kills_before => {
            report(format!("the system has killed a process for lack of memory; {ADVICE}"));
        }
        Some(Signal::BUS) => WATCH.with_borrow_mut(|watch| watch.check(0)),
        _ => {}
    }
}

/// Ends the run, and returns its shortage.
pub fn take() -> Option<io::Error> {
    WATCH.take().shortage.take().map(io::Error::other)
}
