//! Reseeds Python's random number generators in processes that are forked from a template.
//!
//! Python's module `random` seeds a generator on import, early in most programs. Forking at that point would
//! save little startup time. So the template runs on, and each fork overwrites the generator with the state
//! for its own seed. This is correct as long as the template has neither drawn from the generator nor copied
//! its state.
//!
//! The generator is a Mersenne Twister, MT19937 (Matsumoto and Nishimura, 1998). CPython seeds it with 624
//! random words, and stores the index of the next word directly before the state (Modules/_randommodule.c).

use std::io;

use memchr::memmem;
use rumormill_node::base::rng::Stream;

use crate::ptrace::memory::{Mapping, Memory, read_mappings};

/// Number of 32-bit words in the state of a generator.
const STATE_WORDS: usize = 624;

/// Number of random bytes with which Python seeds a generator.
pub(crate) const SEED_BYTES: u64 = 4 * STATE_WORDS as u64;

/// Maximum number of bytes of memory searched for a generator.
/// A larger program must be forked before Python seeds the generator.
const MAX_SEARCHED_BYTES: u64 = 256 << 20;

/// A freshly seeded MT19937 in CPython's memory layout: the index of the next word, followed by the state.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Generator([u32; STATE_WORDS + 1]);

impl Generator {
    /// Returns the state after seeding with these words (`init_by_array`).
    fn seeded(seed: &[u32; STATE_WORDS]) -> Generator {
        let mut state = [0; STATE_WORDS];
        state[0] = 19_650_218;
        let mix = |previous: u32, factor: u32| (previous ^ (previous >> 30)).wrapping_mul(factor);
        for index in 1..STATE_WORDS {
            state[index] = mix(state[index - 1], 1_812_433_253).wrapping_add(index as u32);
        }

        // Two passes, with the constants of the reference implementation.
        // Only the first pass mixes in the seed.
        let mut index = 1;
        for step in 0..2 * STATE_WORDS - 1 {
            let (factor, addend) = match seed.get(step) {
                Some(word) => (1_664_525, word.wrapping_add(step as u32)),
                None => (1_566_083_941, (index as u32).wrapping_neg()),
            };
            state[index] = (state[index] ^ mix(state[index - 1], factor)).wrapping_add(addend);
            index += 1;
            if index == STATE_WORDS {
                state[0] = state[STATE_WORDS - 1];
                index = 1;
            }
        }

        state[0] = 1 << 31;
        // The index of the next word starts at `STATE_WORDS`, which makes Python regenerate the state on
        // first use.
        let mut generator = [STATE_WORDS as u32; STATE_WORDS + 1];
        generator[1..].copy_from_slice(&state);
        Generator(generator)
    }

    fn from_bytes(bytes: &[u8]) -> Option<Generator> {
        let words: Vec<u32> = bytes.as_chunks::<4>().0.iter().map(|word| u32::from_le_bytes(*word)).collect();
        words.first_chunk().map(Generator::seeded)
    }

    /// Returns some words of the state as they are in memory after `getstate`: as Python's integers, with two
    /// digits of 30 bits.
    fn sample_integers(&self) -> impl Iterator<Item = [u8; 8]> {
        let large_words = self.0[2..].iter().filter(|word| **word >> 30 != 0).step_by(STATE_WORDS / 4);
        large_words
            .map(|word| (u64::from(word >> 30) << 32 | u64::from(word & ((1 << 30) - 1))).to_le_bytes())
    }

    fn to_bytes(&self) -> Vec<u8> {
        self.0.map(u32::to_le_bytes).as_flattened().to_vec()
    }
}

/// The generators that a template has seeded, in the order of seeding.
#[derive(Clone, Debug, Default)]
pub(crate) struct Generators {
    /// Each generator with its address.
    locations: Vec<(u64, Generator)>,
    /// The generator that was seeded last. Its address is not known yet.
    newest: Option<Generator>,
    /// Whether a generator was used or could not be found in memory, so that forks cannot be reseeded.
    has_lost_generator: bool,
}

impl Generators {
    /// Records that Python seeds a generator with these random bytes.
    pub(crate) fn record_seeding(&mut self, bytes: &[u8], pid: i32, memory: &Memory) {
        // The new seed may replace the state of an earlier generator, and so hide its use.
        self.has_lost_generator |= !self.are_unused(pid, memory);
        self.newest = Generator::from_bytes(bytes);
        self.has_lost_generator |= self.newest.is_none();
    }

    /// Marks the generators seeded so far as lost, because exec has replaced the memory of the process.
    pub(crate) fn on_exec(&mut self) {
        self.has_lost_generator |= self.newest.is_some() || !self.locations.is_empty();
    }

    /// Searches the process's memory for the most recently seeded generator, and records its address.
    /// Also looks for copies of states.
    fn locate_newest(&mut self, pid: i32, memory: &Memory) -> Option<()> {
        let newest = self.newest.take();
        let mut addresses = Vec::new();
        let generators = self.locations.iter().map(|(_, generator)| generator).chain(&newest);
        let integers: Vec<[u8; 8]> = generators.flat_map(Generator::sample_integers).collect();
        if integers.is_empty() {
            return Some(());
        }

        let mappings = read_mappings(pid).ok()?;
        let mut searched_bytes = 0;
        for &Mapping { start, end, .. } in mappings.iter().filter(|mapping| mapping.permissions == "rw-p") {
            searched_bytes += end - start;
            if searched_bytes > MAX_SEARCHED_BYTES {
                return None;
            }

            // Pages that cannot be read hold no objects.
            let Ok(bytes) = memory.read(start, (end - start) as usize) else { continue };
            if integers.iter().any(|integer| memmem::find(&bytes, integer).is_some()) {
                return None;
            }

            if let Some(generator) = &newest {
                addresses.extend(
                    memmem::find_iter(&bytes, &generator.to_bytes()).map(|offset| start + offset as u64),
                );
            }
        }

        match (newest, &addresses[..]) {
            (Some(generator), [address]) => self.locations.push((*address, generator)),
            (Some(_), _) => return None,
            (None, _) => {}
        }
        Some(())
    }

    /// Returns whether no generator has been used since it was seeded.
    /// Only then can the process be forked for another seed.
    pub(crate) fn are_unused(&mut self, pid: i32, memory: &Memory) -> bool {
        self.has_lost_generator = self.has_lost_generator || self.locate_newest(pid, memory).is_none();
        let is_unused = |(index, (address, generator)): (usize, &(u64, Generator))| {
            let was_reseeded = self.locations[index + 1..].iter().any(|(later, _)| later == address);
            let seeded = generator.to_bytes();
            was_reseeded || memory.read(*address, seeded.len()).is_ok_and(|bytes| bytes == seeded)
        };
        !self.has_lost_generator && self.locations.iter().enumerate().all(is_unused)
    }

    /// Seeds the generators of a forked process with the random numbers of its own seed, as Python would have
    /// done.
    pub(crate) fn reseed(&self, memory: &Memory, rng: &mut Stream) -> io::Result<()> {
        for (address, _) in &self.locations {
            let bytes = random_bytes(SEED_BYTES, rng);
            let generator = Generator::from_bytes(&bytes).expect("there are as many bytes as in a seed");
            memory.write(*address, &generator.to_bytes())?;
        }
        Ok(())
    }
}

pub(crate) fn random_bytes(length: u64, rng: &mut Stream) -> Vec<u8> {
    let words: Vec<[u8; 8]> = (0..length.div_ceil(8)).map(|_| rng.next_word().to_le_bytes()).collect();
    let mut bytes = words.into_flattened();
    bytes.truncate(length as usize);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_is_that_of_cpython() {
        let seed = std::array::from_fn(|index| index as u32);
        let Generator(words) = Generator::seeded(&seed);
        // random.seed(sum(word << 32 * word for word in range(624))); random.getstate()[1]
        assert_eq!((words[0], words[1], words[2]), (624, 2_147_483_648, 3_874_381_428));
        assert_eq!((words[3], words[624]), (1_063_379_698, 228_273_189));
    }
}
