//! Checks whether a program may speak the lockstep protocol, without sending it anything.
//!
//! The `init` message of that protocol has fields that Maelstrom's `init` does not have, and some programs reject unknown fields. A program
//! that speaks the protocol compares messages with the word `lockstep`, so the word is in its memory by the time the program waits for its
//! first line. Only such programs are sent the extended `init`.

use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::time::Duration;

use super::stepped_process::{Process, STARTUP_TIMEOUT};
use crate::process::process_tree::{ProcessTimeout, thread_state, threads, with_descendants};

const WORD: &[u8; 8] = b"lockstep";

/// Interval between two checks of a program that starts.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Maximum size of one memory mapping that is searched, and of all searched mappings together, in bytes. Some runtimes reserve far more
/// than they use.
const MAX_MAPPING_BYTES: u64 = 1 << 29;
const MAX_SCANNED_BYTES: u64 = 1 << 30;

/// Size of the pieces in which memory is read, in bytes.
const CHUNK_BYTES: usize = 1 << 20;

/// Waits until the program waits for its first line, or has ended. Then returns whether the memory of the program or of one of its child
/// processes contains the word `lockstep`. Returns true if the memory cannot be read.
pub(super) fn may_speak_lockstep(process: &mut Process) -> bool {
    let mut limit = ProcessTimeout::start(STARTUP_TIMEOUT);
    let input =
        std::fs::read_link(format!("/proc/self/fd/{}", process.stdin.as_raw_fd())).unwrap_or_default();
    loop {
        let pids = process.handle.pid().map(with_descendants).unwrap_or_default();
        let is_ready = || (0..2).all(|_| is_waiting_for_input(&input, &pids));
        if is_ready() || process.handle.exit_status().is_some() || limit.is_expired(&process.handle) {
            return pids.iter().any(|pid| memory_contains(*pid, WORD).unwrap_or(true));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Returns whether all threads of these processes sleep, and at least one of them in a system call that may read stdin. Stdin must be the
/// pipe `input`: a wrapper script that is still looking for an interpreter reads other files.
fn is_waiting_for_input(input: &Path, pids: &[i32]) -> bool {
    let threads = pids.iter().flat_map(|pid| threads(*pid).into_iter().map(|thread| (*pid, thread)));
    let mut is_reading = false;
    for (pid, thread) in threads {
        let read_proc = |name: &str| {
            std::fs::read_to_string(format!("/proc/{pid}/task/{thread}/{name}")).unwrap_or_default()
        };
        if thread_state(&read_proc("stat")) != 'S' {
            return false;
        }
        is_reading |= may_read_input(&read_proc("syscall"))
            && std::fs::read_link(format!("/proc/{pid}/fd/0")).is_ok_and(|stdin| stdin == input);
    }
    is_reading
}

/// Returns whether a thread is blocked in read on stdin, or in poll, select, epoll_wait, pselect6, ppoll, epoll_pwait or epoll_pwait2.
/// `call` is the content of /proc/PID/task/TID/syscall: the number of the system call and its arguments.
fn may_read_input(call: &str) -> bool {
    let mut words = call.split_whitespace();
    match words.next() {
        Some("0") => words.next() == Some("0x0"),
        Some(number) => ["7", "23", "232", "270", "271", "281", "441"].contains(&number),
        None => false,
    }
}

/// Returns whether the memory of a process contains a word in UTF-8 or UTF-16, or `None` if the memory cannot be read.
fn memory_contains(pid: i32, word: &[u8; 8]) -> Option<bool> {
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).ok()?;
    let memory = File::open(format!("/proc/{pid}/mem")).ok()?;
    let pages = File::open(format!("/proc/{pid}/pagemap")).ok();
    let mut budget = MAX_SCANNED_BYTES;
    let mut chunk = vec![0; CHUNK_BYTES + 2 * word.len()];
    for map in maps.lines() {
        let fields: Vec<&str> = map.split_whitespace().collect();
        let [range, permissions, _, _, inode, path @ ..] = fields.as_slice() else { continue };
        let Some((begin, end)) = range.split_once('-') else { continue };
        let [Ok(begin), Ok(end)] = [begin, end].map(|hex| u64::from_str_radix(hex, 16)) else { continue };
        // Skip the stack: it holds the arguments and environment variables, and a path there may contain the word by accident.
        if !permissions.starts_with('r') || path == ["[stack]"] || end - begin > MAX_MAPPING_BYTES.min(budget)
        {
            continue;
        }
        budget -= end - begin;
        let is_file_backed = *inode != "0";
        for address in (begin..end).step_by(CHUNK_BYTES) {
            let length = usize::try_from(end - address).unwrap_or(usize::MAX).min(chunk.len());
            // Large parts of a heap are often unused, and reading them would take most of the time.
            if !is_file_backed && pages.as_ref().is_some_and(|pages| is_unused(pages, address, length)) {
                continue;
            }
            // Some pages that the kernel maps cannot be read.
            if memory.read_exact_at(&mut chunk[..length], address).is_ok() && contains(&chunk[..length], word)
            {
                return Some(true);
            }
        }
    }
    Some(false)
}

/// Returns whether the kernel has not allocated any page of this memory, which belongs to no file. `pages` is /proc/PID/pagemap.
fn is_unused(pages: &File, begin: u64, length: usize) -> bool {
    /// Bits of a page that is in memory or in the swap space.
    const ALLOCATED: u64 = 3 << 62;
    const ENTRY: usize = size_of::<u64>();
    let size = rustix::param::page_size();
    let mut entries = vec![0; length.div_ceil(size) * ENTRY];
    pages.read_exact_at(&mut entries, begin / size as u64 * ENTRY as u64).is_ok()
        && entries.as_chunks::<ENTRY>().0.iter().all(|entry| u64::from_le_bytes(*entry) & ALLOCATED == 0)
}

/// Returns whether a text contains a word in UTF-8 or UTF-16. All letters of the word must differ. Only every eighth byte of the text is
/// looked up in the word, because a plain search through the memory of Node.js takes seconds in an unoptimized build.
fn contains(text: &[u8], word: &[u8; 8]) -> bool {
    let utf16 = word.map(|letter| [letter, 0]);
    (0..text.len()).step_by(word.len()).any(|offset| {
        let Some(index) = word.iter().position(|letter| *letter == text[offset]) else { return false };
        let matches_at = |needle: &[u8], before: usize| {
            offset.checked_sub(before).is_some_and(|start| text[start..].starts_with(needle))
        };
        matches_at(word, index) || matches_at(utf16.as_flattened(), 2 * index)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_found_at_any_offset() {
        for before in 0..17 {
            let text = |word: &[u8]| [&vec![b'o'; before], word, b"step"].concat();
            assert!(contains(&text(WORD), WORD), "{before}");
            assert!(!contains(&text(b"locksmith"), WORD), "{before}");
            let utf16 = WORD.map(|letter| [letter, 0]);
            assert_eq!(contains(&text(utf16.as_flattened()), WORD), before % 2 == 0, "{before}");
        }
    }
}
