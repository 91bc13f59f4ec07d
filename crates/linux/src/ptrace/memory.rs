//! Access to the memory of another process.

use std::fs::File;
use std::io::{self, IoSlice};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_writev};
use nix::unistd::Pid;

use crate::system::proc::{find_field, read_proc};

pub(crate) const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// A range of a process's address space: a line of /proc/PID/maps.
pub struct Mapping {
    pub start: u64,
    pub end: u64,
    /// Four characters such as `rw-p`: read, write, execute, and private or shared.
    pub permissions: String,
    pub is_file_backed: bool,
    /// The path of the file, a name such as `[stack]`, or empty.
    pub name: String,
}

/// Returns the memory mappings of a process, by ascending address.
pub fn read_mappings(pid: i32) -> io::Result<Vec<Mapping>> {
    let mut mappings = Vec::new();
    for line in String::from_utf8_lossy(&std::fs::read(format!("/proc/{pid}/maps"))?).lines() {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [range, permissions, _, _, inode, name @ ..] = fields.as_slice() else { continue };
        let Some((start, end)) = range.split_once('-') else { continue };
        let [Ok(start), Ok(end)] = [start, end].map(|hex| u64::from_str_radix(hex, 16)) else { continue };
        let permissions = permissions.to_string();
        let name = name.join(" ");
        mappings.push(Mapping { start, end, permissions, is_file_backed: *inode != "0", name });
    }
    Ok(mappings)
}

/// Returns words as they lie in memory.
pub(crate) fn encode_words(words: &[u64]) -> Vec<u8> {
    words.iter().map(|word| word.to_le_bytes()).collect::<Vec<_>>().into_flattened()
}

/// The memory of a process that has not been reaped.
#[derive(Debug)]
pub(crate) struct Memory {
    pid: Pid,
    /// /proc/PID/mem, which ignores the protection of pages.
    file: Arc<File>,
}

/// Bytes of a program that hold data of the tracer. They get their old content back when this is dropped.
#[derive(Debug)]
pub(crate) struct BorrowedBytes {
    pub(crate) address: u64,
    old_content: Vec<u8>,
    file: Arc<File>,
}

impl BorrowedBytes {
    /// Leaves the tracer's data in place.
    pub(crate) fn keep(mut self) {
        self.old_content.clear();
    }
}

impl Drop for BorrowedBytes {
    fn drop(&mut self) {
        // This fails only if the process has ended.
        _ = self.file.write_all_at(&self.old_content, self.address);
    }
}

impl Memory {
    pub(crate) fn open(pid: i32) -> io::Result<Memory> {
        let file = File::options().read(true).write(true).open(format!("/proc/{pid}/mem"))?;
        Ok(Memory { pid: Pid::from_raw(pid), file: Arc::new(file) })
    }

    /// Opens the memory of this process, for reading only.
    pub(crate) fn of_simulator() -> io::Result<Memory> {
        Ok(Memory { pid: Pid::this(), file: Arc::new(File::open("/proc/self/mem")?) })
    }

    /// Reads a string that ends with a zero byte, such as a path.
    /// Returns `None` if it is longer than PATH_MAX.
    pub(crate) fn read_string(&self, address: u64) -> Option<Vec<u8>> {
        const PATH_MAX: usize = 4_096;
        let mut text = Vec::new();
        let mut chunk = [0; 256];
        while text.len() < PATH_MAX {
            // The read is short at the end of a mapping.
            let length = self
                .file
                .read_at(&mut chunk, address + text.len() as u64)
                .ok()
                .filter(|length| *length > 0)?;
            let end = memchr::memchr(0, &chunk[..length]);
            text.extend_from_slice(&chunk[..end.unwrap_or(length)]);
            if end.is_some() {
                return Some(text);
            }
        }
        None
    }

    pub(crate) fn read(&self, address: u64, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.file.read_exact_at(&mut bytes, address)?;
        Ok(bytes)
    }

    pub(crate) fn read_u32(&self, address: u64) -> Option<u32> {
        let mut bytes = [0; 4];
        self.file.read_exact_at(&mut bytes, address).ok()?;
        Some(u32::from_le_bytes(bytes))
    }

    /// Writes the result of a call. As in the kernel, this fails at a page that the program may not write.
    pub(crate) fn write(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        let target = [RemoteIoVec { base: address as usize, len: bytes.len() }];
        let attempt = || process_vm_writev(self.pid, &[IoSlice::new(bytes)], &target);
        let result = attempt().or_else(|_| {
            // Only an access through the file makes the stack grow.
            _ = self.read_u32(address);
            attempt()
        });

        match result {
            Ok(count) if count == bytes.len() => Ok(()),
            Ok(_) | Err(Errno::EFAULT) => Err(Errno::EFAULT.into()),
            // Some sandboxes forbid the call.
            Err(_) => self.patch(address, bytes),
        }
    }

    /// Writes even to code and constants.
    pub(crate) fn patch(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, address)
    }

    /// Puts `data` at `address` until the result is dropped.
    pub(crate) fn borrow_bytes(&self, address: u64, data: &[u8]) -> io::Result<BorrowedBytes> {
        let old_content = self.read(address, data.len())?;
        let borrowed = BorrowedBytes { address, old_content, file: Arc::clone(&self.file) };
        self.patch(address, data).map(|()| borrowed)
    }

    /// Returns the number of descriptors for which the process's table has room.
    pub(crate) fn read_descriptor_table_size(&self) -> Option<u32> {
        find_field(&read_proc(&format!("{}/status", self.pid)), "FDSize:")?.parse().ok()
    }

    pub(crate) fn write_words(&self, address: u64, words: &[u64]) -> io::Result<()> {
        self.write(address, &encode_words(words))
    }

    pub(crate) fn read_words(&self, address: u64, count: usize) -> io::Result<Vec<u64>> {
        let bytes = self.read(address, 8 * count)?;
        Ok(bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect())
    }

    /// Reads an array of `struct iovec`: the address and the length of each buffer.
    pub(crate) fn read_buffers(&self, address: u64, count: u64) -> io::Result<Vec<[u64; 2]>> {
        const IOV_MAX: u64 = 1_024;
        Ok(self.read_words(address, 2 * count.min(IOV_MAX) as usize)?.as_chunks().0.to_vec())
    }

    /// Writes as much of `data` as fits into the buffers, and returns the number of bytes.
    pub(crate) fn scatter(&self, buffers: &[[u64; 2]], data: &[u8]) -> io::Result<usize> {
        let mut rest = data;
        for [address, capacity] in buffers {
            let chunk;
            (chunk, rest) = rest.split_at(rest.len().min(*capacity as usize));
            self.write(*address, chunk)?;
        }
        Ok(data.len() - rest.len())
    }

    /// Writes `nanos` as a `timespec` (`unit_nanos` is 1) or a `timeval` (`unit_nanos` is 1,000).
    pub(crate) fn write_nanos(&self, address: u64, nanos: u64, unit_nanos: u64) -> io::Result<()> {
        self.write_words(address, &[nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND / unit_nanos])
    }

    /// Like `read_nanos`, but fails with EFAULT or EINVAL as the kernel does.
    pub(crate) fn read_valid_nanos(&self, address: u64, unit_nanos: u64) -> Result<u64, i32> {
        let words = self.read_words(address, 2).map_err(|_| nix::libc::EFAULT)?;
        let is_valid = words[0].cast_signed() >= 0 && words[1] < NANOS_PER_SECOND / unit_nanos;
        let nanos = || words[0].saturating_mul(NANOS_PER_SECOND).saturating_add(words[1] * unit_nanos);
        is_valid.then(nanos).ok_or(nix::libc::EINVAL)
    }

    /// Reads a `timespec` (`unit_nanos` is 1) or a `timeval` (`unit_nanos` is 1,000), and returns it in
    /// nanoseconds.
    pub(crate) fn read_nanos(&self, address: u64, unit_nanos: u64) -> Option<u64> {
        let [seconds, fraction] = self.read_words(address, 2).ok()?[..] else { return None };
        // The fields are signed. Negative values count as 0.
        let [seconds, fraction] = [seconds, fraction].map(|word| word.cast_signed().max(0).cast_unsigned());
        Some(seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(fraction.saturating_mul(unit_nanos)))
    }
}
