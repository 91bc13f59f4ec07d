//! The generators that the versions of `rand` keep for each thread.

/// The words of a handler's random stream that come before the seeds of the generators, and are not used.
/// Without them, each seed would give another run, and saved failures would not repeat.
pub(super) const SKIPPED_WORDS: usize = if cfg!(feature = "rand-0-8") { 4 } else { 0 };

/// Seeds each generator from `getrandom`, and discards the numbers that it has made ahead.
pub(super) fn reseed() {
    #[cfg(feature = "rand-0-8")]
    reseed_version_0_8();
    #[cfg(feature = "rand-0-9")]
    rand_0_9::rng().reseed().expect("the system has random numbers");
    #[cfg(feature = "rand-0-10")]
    rand::rng().reseed().expect("the system has random numbers");
}

/// This version has no method for that. But a clone of its generator takes a new seed at its first use.
#[cfg(feature = "rand-0-8")]
fn reseed_version_0_8() {
    use std::cell::UnsafeCell;
    use std::rc::Rc;

    use rand_0_8::rngs::OsRng;
    use rand_0_8::rngs::adapter::ReseedingRng;
    use rand_chacha_0_3::ChaCha12Core;

    // SAFETY: in every release that Cargo.toml allows, a `ThreadRng` has one field, of this type.
    let shared: Rc<UnsafeCell<ReseedingRng<ChaCha12Core, OsRng>>> =
        unsafe { std::mem::transmute(rand_0_8::thread_rng()) };

    // SAFETY: `rand` borrows the generator only during its own calls, none of which runs a simulation.
    let generator = unsafe { &mut *shared.get() };
    *generator = generator.clone();
}
