//! The generators that the versions of `rand` keep for each thread.

/// Seeds each generator from `getrandom`, and discards the numbers that it has made ahead.
pub(super) fn reseed() {
    #[cfg(feature = "rand-0-8")]
    reseed_version_0_8();
    #[cfg(feature = "rand-0-9")]
    rand_0_9::rng().reseed().expect("the system has random numbers");
    #[cfg(feature = "rand-0-10")]
    rand::rng().reseed().expect("the system has random numbers");
}

/// This version has no method for that, so the generator is replaced.
#[cfg(feature = "rand-0-8")]
fn reseed_version_0_8() {
    use std::cell::UnsafeCell;
    use std::rc::Rc;

    use rand_0_8::SeedableRng as _;
    use rand_0_8::rngs::OsRng;
    use rand_0_8::rngs::adapter::ReseedingRng;
    use rand_chacha_0_3::ChaCha12Core;

    /// After this many bytes, the generator asks for a new seed, as that of `rand` does.
    const BYTES_PER_SEED: u64 = 64 * 1024;

    let mut seed = [0; 32];
    super::fill(&mut seed);

    // A new generator takes another seed at its first use only if the process has ever forked. A clone always
    // does, so its numbers do not depend on that.
    let generator = ReseedingRng::new(ChaCha12Core::from_seed(seed), BYTES_PER_SEED, OsRng).clone();

    // SAFETY: in every release that Cargo.toml allows, a `ThreadRng` has one field, of this type.
    let shared: Rc<UnsafeCell<ReseedingRng<ChaCha12Core, OsRng>>> =
        unsafe { std::mem::transmute(rand_0_8::thread_rng()) };

    // SAFETY: `rand` borrows the generator only during its own calls, none of which runs a simulation.
    unsafe { *shared.get() = generator };
}
