//! Reads the real /proc: its files, fields and numbered folders. Systems other than Linux yield no data.

use std::fs::File;
use std::io::{self, Read as _};
use std::time::Duration;

/// Returns the text of a file below /proc, or an empty text if the file cannot be read.
pub fn read_proc(path: &str) -> String {
    // These files report a size of 0. `fs::read` would ask for it, and then read a few bytes at a time.
    // `take` hides the size.
    let mut bytes = Vec::with_capacity(4_096);
    let result =
        File::open(format!("/proc/{path}")).and_then(|file| file.take(u64::MAX).read_to_end(&mut bytes));
    // The kernel cuts the name of a thread after 15 bytes, also inside a character.
    result.map_or(String::new(), |_| String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the rest of the first line that begins with `key`, such as "1024 kB" for "VmRSS:" in
/// /proc/PID/status.
pub fn find_field<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(key)).map(str::trim)
}

/// Returns the numbers that are file names in a folder of /proc: process ids, thread ids or file descriptors.
pub fn list_ids(folder: &str) -> io::Result<Vec<i32>> {
    Ok(std::fs::read_dir(folder)?.filter_map(|file| file.ok()?.file_name().to_str()?.parse().ok()).collect())
}

/// Returns the thread ids of a process.
pub fn list_threads(pid: i32) -> Vec<i32> {
    list_ids(&format!("/proc/{pid}/task")).unwrap_or_default()
}

/// Returns how long a thread has run, and how long it has waited for a CPU.
/// `thread_folder` is a path below /proc.
pub fn read_cpu_time_and_wait(thread_folder: &str) -> (Duration, Duration) {
    let schedstat = read_proc(&format!("{thread_folder}/schedstat"));
    let mut durations =
        schedstat.split_whitespace().map(|nanos| Duration::from_nanos(nanos.parse().unwrap_or(0)));
    (durations.next().unwrap_or_default(), durations.next().unwrap_or_default())
}

/// Returns a thread's state from /proc: `R` (running), `D` (disk wait), `T` (stopped), `Z` (zombie) and so
/// on, or a space on failure.
pub fn read_thread_state(thread: i32) -> char {
    let stat = read_proc(&format!("{thread}/task/{thread}/stat"));
    // The state follows the thread's name, which may contain any character and ends at the last parenthesis.
    stat.rsplit(')').next().and_then(|fields| fields.trim_start().chars().next()).unwrap_or(' ')
}

/// Parses the numeric field `key` of /proc/PID/fdinfo/FD. Returns 0 on failure.
pub fn read_fdinfo(pid: i32, fd: i32, key: &str, radix: u32) -> u64 {
    let fdinfo = read_proc(&format!("{pid}/fdinfo/{fd}"));
    find_field(&fdinfo, key).and_then(|value| u64::from_str_radix(value, radix).ok()).unwrap_or(0)
}
