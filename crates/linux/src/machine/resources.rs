//! The machine that programs see: idle, with half of its memory and its disks free.
//! Real values change all the time, and servers put them into messages or size their caches by them.

use rumormill_node::base::date::Date;

use super::clocks::NANOS_PER_TICK;
use crate::MachineOptions;
use crate::ptrace::memory::{Memory, NANOS_PER_SECOND};

pub(crate) const MEMORY_BYTES: u64 = 8 << 30;
const DISK_BYTES: u64 = 256 << 30;
const INODE_COUNT: u64 = 1 << 24;
const PAGE_BYTES: u64 = 4_096;

/// Size of the address space of every process.
const PROCESS_BYTES: u64 = 1 << 30;
/// Resident memory of every process.
pub(crate) const RESIDENT_BYTES: u64 = 32 << 20;

/// Returns the words of a `struct sysinfo`.
pub(crate) fn system_info(uptime_nanos: u64) -> [u64; 14] {
    let mut words = [0; 14];
    // The uptime, the total and the free memory, the number of processes, and the unit of memory.
    [words[0], words[4], words[5], words[10], words[13]] =
        [uptime_nanos / NANOS_PER_SECOND, MEMORY_BYTES, MEMORY_BYTES / 2, 1, 1];
    words
}

/// Returns the words of a `struct timex` for a clock that is synchronized and has no error.
pub(crate) fn clock_state(wall_nanos: u64) -> [u64; 26] {
    let mut words = [0; 26];
    // The precision, the time in seconds and microseconds, and the microseconds of a tick.
    [words[7], words[9], words[10], words[11]] =
        [1, wall_nanos / NANOS_PER_SECOND, wall_nanos % NANOS_PER_SECOND / 1_000, NANOS_PER_TICK / 1_000];
    words
}

/// Replaces the sizes in the `struct statfs` at `address`, unless the file system has none, like /proc.
pub(crate) fn fix_disk_space(memory: &Memory, address: u64) -> Option<()> {
    let [_, block_bytes, (1..)] = memory.read_words(address, 3).ok()?[..] else { return None };
    let blocks = DISK_BYTES.checked_div(block_bytes)?;
    memory.write_words(address + 16, &[blocks, blocks / 2, blocks / 2, INODE_COUNT, INODE_COUNT / 2]).ok()
}

/// What the files of /proc take from the clocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Times {
    pub(crate) start_date: Date,
    /// The uptime at that date. It is negative if the node has booted since.
    pub(crate) first_uptime_nanos: i64,
    pub(crate) uptime_nanos: u64,
    /// CPU time of the process that a file describes.
    pub(crate) cpu_nanos: u64,
}

/// A file of /proc that has nothing but measurements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UsageFile {
    Memory,
    Load,
    Uptime,
    Processors,
    ProcessMemory,
    ProcessIo,
}

impl UsageFile {
    /// Returns the content as the program sees it. `real_text` is the real content.
    pub(crate) fn format(self, real_text: &str, times: Times, machine: &MachineOptions) -> String {
        let uptime_ticks = times.uptime_nanos / NANOS_PER_TICK;
        match self {
            UsageFile::Memory => {
                let total = MEMORY_BYTES >> 10;
                let sizes = [("MemTotal", total), ("MemFree", total / 2), ("MemAvailable", total / 2)];
                let unused = "Buffers Cached SwapCached Active Inactive SwapTotal SwapFree Dirty Shmem Slab SReclaimable";
                let lines = sizes.into_iter().chain(unused.split(' ').map(|key| (key, 0)));
                let lines = lines.chain([
                    ("CommitLimit", total),
                    ("Committed_AS", total / 2),
                    ("Hugepagesize", 2_048),
                ]);

                lines
                    .map(|(key, kib)| format!("{:16}{kib:8} kB\n", format!("{key}:")))
                    .collect::<Vec<_>>()
                    .concat()
            }
            UsageFile::Load => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            UsageFile::Uptime => format!("{0}.{1:02} {0}.{1:02}\n", uptime_ticks / 100, uptime_ticks % 100),
            UsageFile::Processors => {
                let count = u64::from(machine.processor_count);
                // The first line has the sums. The fourth number is the idle time.
                let mut lines = vec![format!("cpu  0 0 0 {} 0 0 0 0 0 0\n", uptime_ticks * count)];
                lines
                    .extend((0..count).map(|index| format!("cpu{index} 0 0 0 {uptime_ticks} 0 0 0 0 0 0\n")));

                let boot = times
                    .start_date
                    .as_unix_seconds()
                    .saturating_add_signed(-times.first_uptime_nanos / NANOS_PER_SECOND.cast_signed());

                let counters = "processes 1\nprocs_running 1\nprocs_blocked 0\nsoftirq 0 0 0 0 0 0 0 0 0 0 0";
                format!("{}intr 0\nctxt 0\nbtime {boot}\n{counters}\n", lines.concat())
            }
            UsageFile::ProcessMemory => {
                format!("{} {1} 0 0 0 {1} 0\n", PROCESS_BYTES / PAGE_BYTES, RESIDENT_BYTES / PAGE_BYTES)
            }
            UsageFile::ProcessIo => {
                let keys = real_text.lines().filter_map(|line| line.split(' ').next());
                keys.map(|key| key.to_owned() + " 0\n").collect()
            }
        }
    }
}

/// Returns the mask of all processors as Linux prints it, with a comma between words of 32 bits.
pub(crate) fn format_processor_mask(machine: &MachineOptions) -> String {
    let mask = machine.processor_mask();
    if mask >> 32 == 0 { format!("{mask:x}") } else { format!("{:x},ffffffff", mask >> 32) }
}

/// Returns the value of a field of proc_pid_stat(5), numbered from 1, if it is a measurement.
pub(crate) fn stat_field(number: usize, times: Times) -> Option<u64> {
    match number {
        // The terminal, page faults, times in the kernel and of children, the processor, and delays.
        7 | 8 | 10..=13 | 15..=17 | 39 | 42..=44 => Some(0),
        14 => Some(times.cpu_nanos / NANOS_PER_TICK),
        22 => Some(times.first_uptime_nanos.max(0).cast_unsigned() / NANOS_PER_TICK),
        23 => Some(PROCESS_BYTES),
        24 => Some(RESIDENT_BYTES / PAGE_BYTES),
        _ => None,
    }
}

/// Returns the value of a line of proc_pid_status(5), if it is a measurement.
pub(crate) fn status_field(key: &str, machine: &MachineOptions) -> Option<String> {
    let bytes = match key {
        "VmPeak" | "VmSize" => PROCESS_BYTES,
        "VmHWM" | "VmRSS" | "VmData" | "RssAnon" => RESIDENT_BYTES,
        "RssFile" | "RssShmem" | "VmPTE" | "VmSwap" => 0,
        "voluntary_ctxt_switches" | "nonvoluntary_ctxt_switches" => return Some("0".to_owned()),
        "Cpus_allowed" => return Some(format_processor_mask(machine)),
        "Cpus_allowed_list" => return Some(machine.processor_list()),
        "Mems_allowed" => return Some("1".to_owned()),
        "Mems_allowed_list" => return Some("0".to_owned()),
        "SigQ" => return Some("0/32768".to_owned()),
        _ => return None,
    };
    Some(format!("{:8} kB", bytes >> 10))
}
