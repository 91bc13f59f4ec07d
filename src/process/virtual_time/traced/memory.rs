//! Access to the memory of another process through /proc.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use super::time::NANOS_PER_SECOND;

/// A range of a process's address space: a line of /proc/PID/maps.
pub(in super::super) struct Mapping {
    pub(in super::super) start: u64,
    pub(in super::super) end: u64,
    /// Four characters such as `rw-p`: read, write, execute, and private or shared.
    pub(in super::super) permissions: String,
    pub(in super::super) is_file_backed: bool,
    /// The path of the file, a name such as `[stack]`, or empty.
    pub(in super::super) name: String,
}

/// Returns the memory mappings of a process, by ascending address.
pub(in super::super) fn read_mappings(pid: i32) -> io::Result<Vec<Mapping>> {
    let mut mappings = Vec::new();
    for line in std::fs::read_to_string(format!("/proc/{pid}/maps"))?.lines() {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [range, permissions, _, _, inode, name @ ..] = fields.as_slice() else { continue };
        let Some((start, end)) = range.split_once('-') else { continue };
        let [Ok(start), Ok(end)] = [start, end].map(|hex| u64::from_str_radix(hex, 16)) else { continue };
        let (permissions, name) = (permissions.to_string(), name.join(" "));
        mappings.push(Mapping { start, end, permissions, is_file_backed: *inode != "0", name });
    }
    Ok(mappings)
}

/// The open file /proc/PID/mem of a process.
#[derive(Debug)]
pub(super) struct Memory(File);

impl Memory {
    pub(super) fn open(pid: i32) -> io::Result<Memory> {
        File::options().read(true).write(true).open(format!("/proc/{pid}/mem")).map(Memory)
    }

    /// Opens the memory of this process, for reading only.
    pub(super) fn of_simulator() -> io::Result<Memory> {
        File::open("/proc/self/mem").map(Memory)
    }

    /// Reads a string that ends with a zero byte, such as a path. Returns `None` if it is longer than PATH_MAX.
    pub(super) fn read_string(&self, address: u64) -> Option<Vec<u8>> {
        const PATH_MAX: usize = 4_096;
        let (mut text, mut chunk) = (Vec::new(), [0; 256]);
        while text.len() < PATH_MAX {
            // The read is short at the end of a mapping.
            let length =
                self.0.read_at(&mut chunk, address + text.len() as u64).ok().filter(|length| *length > 0)?;
            let end = memchr::memchr(0, &chunk[..length]);
            text.extend_from_slice(&chunk[..end.unwrap_or(length)]);
            if end.is_some() {
                return Some(text);
            }
        }
        None
    }

    pub(super) fn read(&self, address: u64, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.0.read_exact_at(&mut bytes, address)?;
        Ok(bytes)
    }

    pub(super) fn read_u32(&self, address: u64) -> Option<u32> {
        let mut bytes = [0; 4];
        self.0.read_exact_at(&mut bytes, address).ok()?;
        Some(u32::from_le_bytes(bytes))
    }

    pub(super) fn write(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all_at(bytes, address)
    }

    pub(super) fn write_words(&self, address: u64, words: &[u64]) -> io::Result<()> {
        let words: Vec<[u8; 8]> = words.iter().map(|word| word.to_le_bytes()).collect();
        self.write(address, words.as_flattened())
    }

    pub(super) fn read_words(&self, address: u64, count: usize) -> io::Result<Vec<u64>> {
        let bytes = self.read(address, 8 * count)?;
        Ok(bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect())
    }

    /// Reads an array of `struct iovec`: the address and the length of each buffer.
    pub(super) fn read_buffers(&self, address: u64, count: u64) -> io::Result<Vec<[u64; 2]>> {
        const IOV_MAX: u64 = 1_024;
        Ok(self.read_words(address, 2 * count.min(IOV_MAX) as usize)?.as_chunks().0.to_vec())
    }

    /// Writes `nanos` as a `timespec` (`unit_nanos` is 1) or a `timeval` (`unit_nanos` is 1,000).
    pub(super) fn write_nanos(&self, address: u64, nanos: u64, unit_nanos: u64) -> io::Result<()> {
        self.write_words(address, &[nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND / unit_nanos])
    }

    /// Like `read_nanos`, but fails with EFAULT or EINVAL as the kernel does.
    pub(super) fn read_valid_nanos(&self, address: u64, unit_nanos: u64) -> Result<u64, i32> {
        let words = self.read_words(address, 2).map_err(|_| nix::libc::EFAULT)?;
        let is_valid = words[0].cast_signed() >= 0 && words[1] < NANOS_PER_SECOND / unit_nanos;
        let nanos = || words[0].saturating_mul(NANOS_PER_SECOND).saturating_add(words[1] * unit_nanos);
        is_valid.then(nanos).ok_or(nix::libc::EINVAL)
    }

    /// Reads a `timespec` (`unit_nanos` is 1) or a `timeval` (`unit_nanos` is 1,000), and returns it in nanoseconds.
    pub(super) fn read_nanos(&self, address: u64, unit_nanos: u64) -> Option<u64> {
        let [seconds, fraction] = self.read_words(address, 2).ok()?[..] else { return None };
        // The fields are signed. Negative values count as 0.
        let [seconds, fraction] = [seconds, fraction].map(|word| word.cast_signed().max(0).cast_unsigned());
        Some(seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(fraction.saturating_mul(unit_nanos)))
    }
}
