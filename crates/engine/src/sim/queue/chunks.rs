//! An arena of unrolled linked lists: each list is a chain of fixed-size chunks in one vector, and freed
//! chunks are reused.
//!
//! A slot of the event queue holds between zero and thousands of events.
//! A vector for each slot would allocate often and would scatter the events over the memory.

use std::ops::{Index, Range};
use std::slice::SliceIndex;

/// Number of items in a chunk.
const CHUNK_LEN: usize = 16;

/// Initial capacity in items. Starting empty, a short run would spend much of its time growing the vector.
const INITIAL_CAPACITY: usize = 4_096;

/// Marks the end of a chain.
const NONE: u32 = u32::MAX;

/// Storage for all chunks, both used and free.
#[derive(Clone, Debug)]
pub(super) struct Chunks<T> {
    items: Vec<T>,
    /// For each chunk, the next one in its chain or in the list of free chunks.
    next: Vec<u32>,
    /// First chunk in the list of free chunks.
    free: u32,
}

/// A list of items. Its content is stored in [`Chunks`].
#[derive(Clone, Copy, Debug)]
pub(super) struct ChunkChain {
    first: u32,
    last: u32,
    len: u32,
}

impl ChunkChain {
    pub(super) const EMPTY: ChunkChain = ChunkChain { first: NONE, last: NONE, len: 0 };

    pub(super) const fn len(&self) -> usize {
        self.len as usize
    }
}

impl<T: Copy> Chunks<T> {
    pub(super) fn new() -> Chunks<T> {
        Chunks {
            items: Vec::with_capacity(INITIAL_CAPACITY),
            next: Vec::with_capacity(INITIAL_CAPACITY / CHUNK_LEN),
            free: NONE,
        }
    }

    #[inline]
    pub(super) fn push(&mut self, chain: &mut ChunkChain, item: T) {
        let offset = chain.len() % CHUNK_LEN;
        if offset == 0 {
            self.add_chunk(chain, item);
        }
        self.items[chain.last as usize * CHUNK_LEN + offset] = item;
        chain.len += 1;
    }

    /// Appends a free or new chunk to a chain. `filler` only initializes the memory of a new chunk.
    #[inline(never)]
    fn add_chunk(&mut self, chain: &mut ChunkChain, filler: T) {
        let chunk = if self.free == NONE {
            self.items.resize(self.items.len() + CHUNK_LEN, filler);
            self.next.push(NONE);
            u32::try_from(self.next.len() - 1).expect("fewer than 2^36 events are pending")
        } else {
            // Take the first chunk off the list of free chunks.
            let chunk = self.free;
            self.free = std::mem::replace(&mut self.next[chunk as usize], NONE);
            chunk
        };

        if chain.len == 0 {
            chain.first = chunk;
        } else {
            self.next[chain.last as usize] = chunk;
        }

        chain.last = chunk;
    }

    /// Advances `chain` past its first chunk, and returns the index range of that chunk's items.
    ///
    /// Returns `None` if the chain is empty. The chunk is not freed: pass a copy of the chain here, and the
    /// original to [`free_chain`](Chunks::free_chain) afterwards.
    #[inline]
    pub(super) fn pop_chunk(&self, chain: &mut ChunkChain) -> Option<Range<usize>> {
        if chain.len == 0 {
            return None;
        }
        let start = chain.first as usize * CHUNK_LEN;
        let count = chain.len().min(CHUNK_LEN);
        chain.first = self.next[chain.first as usize];
        chain.len -= count as u32;
        Some(start..start + count)
    }

    pub(super) fn iter(&self, mut chain: ChunkChain) -> impl Iterator<Item = T> {
        std::iter::from_fn(move || self.pop_chunk(&mut chain))
            .flat_map(|range| self.items[range].iter().copied())
    }

    /// Frees all chunks of a chain that is not empty.
    #[inline]
    pub(super) fn free_chain(&mut self, chain: ChunkChain) {
        self.next[chain.last as usize] = self.free;
        self.free = chain.first;
    }
}

impl<T, I: SliceIndex<[T]>> Index<I> for Chunks<T> {
    type Output = I::Output;
    #[inline]
    fn index(&self, range: I) -> &I::Output {
        &self.items[range]
    }
}
