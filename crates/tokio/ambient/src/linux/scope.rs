//! Switches a thread between real and virtual values.
//!
//! Generators that a thread keeps are seeded anew at each switch. So what a handler draws depends neither on
//! the thread nor on anything that ran on it before, such as an observer or another run.

use std::cell::Cell;

use rumormill_node::node::{Ambient, AmbientValues};

pub mod clock_loops;
mod hash_keys;
pub mod libc_functions;
mod thread_rngs;

use hash_keys::HashKeys;

/// Like [`VIRTUAL`](crate::VIRTUAL), for a node whose handlers often run no code that could use `rand`.
///
/// Seeding its generators is most of the cost of a switch. So this leaves them as they are: the node calls
/// [`seed_generators`] before it runs such code, and [`randomize_generators`] after its run.
pub const SEEDED_ON_DEMAND: Ambient = Ambient::new(enter_unseeded, leave_without_randomizing);

/// What the functions of the C library return on a thread.
#[derive(Clone, Copy)]
enum Source {
    Real,
    Virtual(AmbientValues),
    /// `getrandom` returns the next secret seed, with which a generator becomes unpredictable again.
    Secret,
}

/// What a thread has prepared at its first scope.
#[derive(Clone, Copy)]
struct Prepared {
    hash_keys: HashKeys,
    real_keys: [u64; 2],
    /// Real random words. The first one counts up, because a system call for each handler would take longer
    /// than the handler. ChaCha gives independent streams for keys that differ in any bit.
    secret: [u64; 4],
}

// These have no destructors, so the C library's functions can read them at any time.
thread_local! {
    static SOURCE: Cell<Source> = const { Cell::new(Source::Real) };
    static PREPARED: Cell<Option<Prepared>> = const { Cell::new(None) };
    /// Whether a scope is open, and has not seeded the generators.
    static LACKS_SEEDS: Cell<bool> = const { Cell::new(false) };
}

/// Gives the calling thread these clocks and random numbers.
///
/// # Panics
/// If a scope is open. Scopes cannot be nested, because the generators of `rand` cannot be saved.
pub fn enter(values: AmbientValues) {
    enter_unseeded(values);
    seed_generators();
}

fn enter_unseeded(values: AmbientValues) {
    assert!(
        virtual_values().is_none(),
        "a simulation has begun inside a handler of another one, and their clocks and random numbers would mix. \
         If handlers use rayon, start the runs on threads of their own, and not as tasks of rayon"
    );

    let mut prepared = PREPARED.get().unwrap_or_else(prepare);
    let mut seed = values.seed;
    prepared.real_keys = prepared.hash_keys.replace([next_word(&mut seed), next_word(&mut seed)]);
    PREPARED.set(Some(prepared));
    for _ in 0..thread_rngs::SKIPPED_WORDS {
        next_word(&mut seed);
    }

    clock_loops::begin_handler();
    SOURCE.set(Source::Virtual(values_with_seed(values, seed)));
    LACKS_SEEDS.set(true);
}

/// Seeds the generators of `rand` from the open scope, unless there is none, or it has done so.
pub fn seed_generators() {
    if LACKS_SEEDS.replace(false) {
        thread_rngs::reseed();
    }
}

/// Sets the clocks of the open scope, whose random numbers go on. Returns its previous values, or `None` if
/// there is no scope.
pub fn replace_clocks(clocks: AmbientValues) -> Option<AmbientValues> {
    let previous = virtual_values()?;
    clock_loops::begin_handler();
    SOURCE.set(Source::Virtual(values_with_seed(clocks, previous.seed)));
    Some(previous)
}

pub(crate) fn leave() {
    leave_without_randomizing();
    randomize_generators();
}

fn leave_without_randomizing() {
    let prepared = PREPARED.get().expect("a scope has begun");
    prepared.hash_keys.replace(prepared.real_keys);
    LACKS_SEEDS.set(false);
    SOURCE.set(Source::Real);
}

/// Makes the generators of `rand` unpredictable again, unless a scope is open.
pub fn randomize_generators() {
    if PREPARED.get().is_some() && virtual_values().is_none() {
        SOURCE.set(Source::Secret);
        thread_rngs::reseed();
        SOURCE.set(Source::Real);
    }
}

/// Does what a thread does only once, so that its first handler draws like all others.
#[cold]
fn prepare() -> Prepared {
    thread_rngs::reseed();
    let secret = [(); 4].map(|()| libc_functions::draw_real_word());
    Prepared { hash_keys: HashKeys::find(), real_keys: [0; 2], secret }
}

#[inline]
fn values_with_seed(mut values: AmbientValues, seed: u64) -> AmbientValues {
    values.seed = seed;
    values
}

/// Returns the values of the handler that is running on this thread, if any.
fn virtual_values() -> Option<AmbientValues> {
    match SOURCE.get() {
        Source::Virtual(values) => Some(values),
        Source::Real | Source::Secret => None,
    }
}

/// Returns whether the random bytes of this thread come from [`fill`], and not from the kernel.
fn has_own_bytes() -> bool {
    !matches!(SOURCE.get(), Source::Real)
}

/// Fills a buffer with the next random bytes of the scope.
fn fill(bytes: &mut [u8]) {
    match SOURCE.get() {
        Source::Virtual(values) => {
            let mut seed = values.seed;
            fill_with_words(bytes, || next_word(&mut seed));
            SOURCE.set(Source::Virtual(values_with_seed(values, seed)));
        }
        Source::Secret => {
            let mut prepared = PREPARED.get().expect("a scope has begun");
            prepared.secret[0] = prepared.secret[0].wrapping_add(1);
            PREPARED.set(Some(prepared));
            let mut words = prepared.secret.into_iter();
            fill_with_words(bytes, || words.next().unwrap_or_else(libc_functions::draw_real_word));
        }
        Source::Real => fill_with_words(bytes, libc_functions::draw_real_word),
    }
}

fn fill_with_words(bytes: &mut [u8], mut draw: impl FnMut() -> u64) {
    let (words, rest) = bytes.as_chunks_mut::<8>();
    for word in words {
        *word = draw().to_le_bytes();
    }
    if !rest.is_empty() {
        rest.copy_from_slice(&draw().to_le_bytes()[..rest.len()]);
    }
}

/// Returns the next number of SplitMix64.
#[inline]
fn next_word(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9E37_79B9_7F4A_7C15);
    let word = (*state ^ (*state >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let word = (word ^ (word >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    word ^ (word >> 31)
}
