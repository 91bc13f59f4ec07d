//! Checks whether a program may speak the lockstep protocol, without sending it anything.
//!
//! The `init` message of that protocol has fields that Maelstrom's `init` does not have, and some programs
//! reject unknown fields. A program that speaks the protocol compares messages with the word `lockstep`, so
//! the word is in its memory by the time the program waits for its first line. Only such programs are sent
//! the extended `init`.

use std::fs::File;
use std::os::unix::fs::FileExt as _;

use memchr::memmem;
use rumormill_linux::{Mapping, read_mappings};

const LOCKSTEP_WORD: &[u8; 8] = b"lockstep";

/// Maximum size of a memory mapping that is searched, in bytes. Some runtimes reserve far more than they use.
const MAX_MAPPING_BYTES: u64 = 1 << 29;
/// Maximum total size of the searched mappings, in bytes.
const MAX_SCANNED_BYTES: u64 = 1 << 30;

/// Size of the pieces in which memory is read, in bytes.
const CHUNK_BYTES: usize = 1 << 20;

/// Returns whether the memory of one of these processes contains the word `lockstep`, or cannot be read.
pub(super) fn may_speak_lockstep(pids: &[i32]) -> bool {
    pids.iter().any(|pid| memory_contains(*pid, LOCKSTEP_WORD).unwrap_or(true))
}

/// Returns whether the executable of a process contains RDRAND or RDSEED.
/// Large executables are skipped, because language runtimes contain these instructions without using them.
pub(super) fn has_rdrand(pid: i32) -> bool {
    const MAX_EXECUTABLE_BYTES: u64 = 8 << 20;
    let path = format!("/proc/{pid}/exe");
    let is_small = std::fs::metadata(&path).is_ok_and(|metadata| metadata.len() <= MAX_EXECUTABLE_BYTES);
    let code = if is_small { std::fs::read(path).unwrap_or_default() } else { Vec::new() };

    // The opcode (0F C7 Fx) also occurs by chance.
    // Real uses test the carry flag next, with JC, JNC, CMOVC, CMOVNC or SETC.
    let uses_carry = |bytes: &[u8]| matches!(bytes, [0x0f, 0x42 | 0x43 | 0x92]);
    let tests_carry = |next_code: &[u8]| {
        matches!(next_code, [0x72 | 0x73, ..]) || next_code.windows(2).take(16).any(uses_carry)
    };

    memmem::find_iter(&code, b"\x0f\xc7")
        .any(|offset| matches!(&code[offset + 2..], [0xf0..=0xff, next_code @ ..] if tests_carry(next_code)))
}

/// Returns whether the memory of a process contains a word in UTF-8 or UTF-16, or `None` if the memory cannot
/// be read.
fn memory_contains(pid: i32, word: &[u8; 8]) -> Option<bool> {
    let mappings = read_mappings(pid).ok()?;
    let memory = File::open(format!("/proc/{pid}/mem")).ok()?;
    let pagemap = File::open(format!("/proc/{pid}/pagemap")).ok();
    let mut remaining_bytes = MAX_SCANNED_BYTES;

    // Chunks overlap, so that a word on a boundary is found.
    let mut chunk = vec![0; CHUNK_BYTES + 2 * word.len()];
    for Mapping { start, end, permissions, is_file_backed, name } in mappings {
        let is_too_large = end - start > MAX_MAPPING_BYTES.min(remaining_bytes);
        // Skip the stack: it holds the arguments and environment variables, and a path there may contain the
        // word by accident.
        if !permissions.starts_with('r') || name == "[stack]" || is_too_large {
            continue;
        }

        remaining_bytes -= end - start;
        for address in (start..end).step_by(CHUNK_BYTES) {
            let length = usize::try_from(end - address).unwrap_or(usize::MAX).min(chunk.len());
            // Large parts of a heap are often unused, and reading them would take most of the time.
            let is_chunk_unused = |pagemap| is_unused(pagemap, address, length);
            if !is_file_backed && pagemap.as_ref().is_some_and(is_chunk_unused) {
                continue;
            }

            let bytes = &mut chunk[..length];
            // Some pages that the kernel maps cannot be read.
            if memory.read_exact_at(bytes, address).is_ok() && contains_word(bytes, word) {
                return Some(true);
            }
        }
    }
    Some(false)
}

/// Returns whether no page in this range of anonymous memory is present or swapped.
/// `pagemap` is /proc/PID/pagemap.
fn is_unused(pagemap: &File, start: u64, length: usize) -> bool {
    /// The "present" and "swapped" bits of a pagemap entry.
    const ALLOCATED: u64 = 3 << 62;
    const ENTRY_BYTES: usize = size_of::<u64>();
    const PAGE_BYTES: usize = 4_096;
    let mut entries = vec![0; length.div_ceil(PAGE_BYTES) * ENTRY_BYTES];
    let offset = start / PAGE_BYTES as u64 * ENTRY_BYTES as u64;
    let is_unallocated = |page_flags: &[u8; ENTRY_BYTES]| u64::from_le_bytes(*page_flags) & ALLOCATED == 0;
    pagemap.read_exact_at(&mut entries, offset).is_ok() && entries.as_chunks().0.iter().all(is_unallocated)
}

/// Returns whether a text contains a word in UTF-8 or UTF-16.
fn contains_word(text: &[u8], word: &[u8; 8]) -> bool {
    let utf16 = word.map(|letter| [letter, 0]);
    memmem::find(text, word).is_some() || memmem::find(text, utf16.as_flattened()).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_found_at_any_offset() {
        for before in 0..17 {
            let text = |word: &[u8]| [&vec![b'o'; before], word, b"step"].concat();
            assert!(contains_word(&text(LOCKSTEP_WORD), LOCKSTEP_WORD), "{before}");
            assert!(!contains_word(&text(b"locksmith"), LOCKSTEP_WORD), "{before}");
            let utf16 = LOCKSTEP_WORD.map(|letter| [letter, 0]);
            assert!(contains_word(&text(utf16.as_flattened()), LOCKSTEP_WORD), "{before}");
        }
    }
}
