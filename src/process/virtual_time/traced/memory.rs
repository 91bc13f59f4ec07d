//! Access to the memory of another process through /proc.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

#[derive(Debug)]
pub(super) struct Memory(File);

impl Memory {
    pub(super) fn open(pid: i32) -> io::Result<Memory> {
        File::options().read(true).write(true).open(format!("/proc/{pid}/mem")).map(Memory)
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
        let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
        self.write(address, &bytes)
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

    /// Writes `nanos` as a `timespec` (`unit` is 1) or a `timeval` (`unit` is 1,000).
    pub(super) fn write_nanos(&self, address: u64, nanos: u64, unit: u64) -> io::Result<()> {
        self.write_words(address, &[nanos / 1_000_000_000, nanos % 1_000_000_000 / unit])
    }

    /// Reads a `timespec` (`unit` is 1) or a `timeval` (`unit` is 1,000), and returns it in nanoseconds.
    pub(super) fn read_nanos(&self, address: u64, unit: u64) -> Option<u64> {
        let [seconds, fraction] = self.read_words(address, 2).ok()?[..] else { return None };
        // The fields are signed. Negative values count as 0.
        let [seconds, fraction] = [seconds, fraction].map(|word| word.cast_signed().max(0).cast_unsigned());
        Some(seconds.saturating_mul(1_000_000_000).saturating_add(fraction.saturating_mul(unit)))
    }
}
