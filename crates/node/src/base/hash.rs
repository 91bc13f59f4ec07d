//! A hasher that gives equal results on every machine and in every build.
//!
//! The hasher absorbs an integer as one 64-bit word (a 128-bit integer as two), and text as little-endian
//! words followed by its length. It serves digests, hash tables and fingerprints. It does not resist
//! deliberate collisions.
//!
//! Digests hash events through `serde`, so they do not depend on the standard library. Timer keys are not
//! serializable, so they use [`hash_of`], which depends on how Rust derives `Hash`. If a new toolchain
//! changes that, a test fails, and the engine version must be raised.

use std::hash::{BuildHasherDefault, Hash, Hasher};

mod serialized;

pub use serialized::{absorb, stable_hash};

/// Folded multiply: XORs the two halves of the 128-bit product of `word` and a constant.
/// All hashes and random keys are built on it.
#[inline]
pub const fn fold(word: u64) -> u64 {
    let product = (word as u128) * 0xA076_1D64_78BD_642F_u128;
    (product as u64) ^ (product >> 64) as u64
}

/// The `SplitMix64` finalizer (Stafford's variant 13): a bijection in which every input bit affects all
/// output bits.
#[inline]
pub const fn mix(word: u64) -> u64 {
    let word = (word ^ (word >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let word = (word ^ (word >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    word ^ (word >> 31)
}

/// A deterministic [`Hasher`].
pub type WordHasher = Words<u64>;

/// Builds [`WordHasher`]s for index maps.
pub type BuildWordHasher = BuildHasherDefault<WordHasher>;

/// A hash map that iterates in the order of insertion.
pub type IndexMap<K, V> = indexmap::IndexMap<K, V, BuildWordHasher>;

/// A hash set that iterates in the order of insertion.
pub type IndexSet<T> = indexmap::IndexSet<T, BuildWordHasher>;

/// Two hashers that absorb the same input in one pass.
/// The two hashes do not depend on each other, so the CPU computes them in parallel.
pub type DualHasher = Words<(u64, u64)>;

/// A hasher that absorbs words into one hash state, or into two at once.
#[derive(Clone, Debug)]
pub struct Words<C>(C);

/// Returns the 64-bit hash of a value. It is the same on every machine.
pub fn hash_of<T: Hash + ?Sized>(value: &T) -> u64 {
    let mut hasher = WordHasher::default();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Default for WordHasher {
    #[inline]
    fn default() -> WordHasher {
        Words(0x9E37_79B9_7F4A_7C15)
    }
}

impl DualHasher {
    /// Returns a hasher that continues the two given hashers from their current states.
    #[inline]
    pub fn new(a: &WordHasher, b: &WordHasher) -> DualHasher {
        Words((a.0, b.0))
    }

    /// Returns the two hashes.
    #[inline]
    pub fn finish_both(&self) -> (u64, u64) {
        (self.0.0.finalize(), self.0.1.finalize())
    }
}

/// The state of an unfinished hash.
pub trait HashState {
    fn absorb(&mut self, word: u64);
    fn finalize(&self) -> u64;
}

impl HashState for u64 {
    #[inline]
    fn absorb(&mut self, word: u64) {
        *self = fold(self.rotate_left(23) ^ word);
    }
    #[inline]
    fn finalize(&self) -> u64 {
        mix(*self)
    }
}

impl HashState for (u64, u64) {
    #[inline]
    fn absorb(&mut self, word: u64) {
        self.0.absorb(word);
        self.1.absorb(word);
    }
    #[inline]
    fn finalize(&self) -> u64 {
        self.0.finalize()
    }
}

/// Generates methods of `Hasher` that absorb an integer as one word. Signed integers are sign-extended.
macro_rules! write_as_one_word {
    ($($method:ident $integer:ty),*) => {
        $(#[inline]
        fn $method(&mut self, integer: $integer) {
            self.write_u64(integer as u64);
        })*
    };
}

impl<C: HashState> Hasher for Words<C> {
    #[inline]
    fn finish(&self) -> u64 {
        self.0.finalize()
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, tail) = bytes.as_chunks::<8>();
        for word in words {
            self.write_u64(u64::from_le_bytes(*word));
        }

        if !tail.is_empty() {
            // Packs the remaining bytes into a little-endian word.
            // For so few bytes, a loop is faster than `memcpy`.
            self.write_u64(tail.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)));
        }

        self.write_u64(bytes.len() as u64);
    }

    write_as_one_word!(write_u8 u8, write_u16 u16, write_u32 u32, write_usize usize);
    write_as_one_word!(write_i8 i8, write_i16 i16, write_i32 i32, write_i64 i64, write_isize isize);

    #[inline]
    fn write_u64(&mut self, word: u64) {
        self.0.absorb(word);
    }
    #[inline]
    fn write_u128(&mut self, word: u128) {
        self.write_u64(word as u64);
        self.write_u64((word >> 64) as u64);
    }
    #[inline]
    fn write_i128(&mut self, word: i128) {
        self.write_u128(word as u128);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn golden_hashes_hold_on_every_machine() {
        let tuple = (1_u8, [2_u64, 3]);
        let golden = [hash_of(&0_u64), hash_of(&1_u32), hash_of(&-1_i8), hash_of("rumour"), hash_of(&tuple)];
        expect_test::expect![
            "[ce08772110085e0c, 54a1d0a3d3dbd27e, 33e10187baea3250, 51cb872ab90c0287, f8ee55bd0b1361b3]"
        ]
        .assert_eq(&format!("{golden:016x?}"));
    }

    /// The hashed values cover each kind of type that a message may contain.
    #[test]
    fn golden_hashes_of_derived_implementations_hold() {
        #[derive(Hash)]
        enum Message {
            Ack,
            Tell { to: Option<u32>, values: Vec<u64>, text: String },
            Pair(Box<(i8, bool)>, std::collections::BTreeMap<u8, char>),
        }

        let tell = Message::Tell { to: Some(3), values: vec![1, 2, 3], text: "rumour".into() };
        let pair = Message::Pair(Box::new((-1, true)), [(1, 'a'), (2, 'b')].into());
        expect_test::expect!["[ce08772110085e0c, 79e3d29849a90de7, 19637ac375c6ad4b]"]
            .assert_eq(&format!("{:016x?}", [Message::Ack, tell, pair].map(|message| hash_of(&message))));
    }

    #[test]
    fn an_integer_hashes_the_same_at_every_width() {
        assert_eq!(hash_of(&7_u8), hash_of(&7_u64));
        assert_eq!(hash_of(&7_usize), hash_of(&7_u64));
        assert_eq!(hash_of(&-7_i8), hash_of(&-7_i64));
    }

    #[test]
    fn flipping_one_input_bit_changes_many_hash_bits() {
        for bit in 0..64 {
            let distance = (hash_of(&12_345_u64) ^ hash_of(&(12_345_u64 ^ (1 << bit)))).count_ones();
            assert!((12..=52).contains(&distance), "flipping bit {bit} changed {distance} bits");
        }
    }
}
