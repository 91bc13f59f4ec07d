//! A random number generator that a library can store.
//! It forwards to the generator of the current handler, which changes with each input.

use std::cell::RefCell;

use rand::{Rng as _, SeedableRng, TryRng};

use crate::base::rng::{Key, Stream};
use crate::node::{Context, Node};

thread_local! {
    /// The random numbers of the handler that is running in [`Context::lend_rng`].
    static CURRENT_RNG: RefCell<Option<Stream>> = const { RefCell::new(None) };
}

/// A random number generator for libraries that store theirs.
///
/// It has no state of its own. Inside [`Context::lend_rng`], every copy draws from the current handler's
/// generator, so the run stays deterministic. It implements the traits of the current version of `rand`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct HandlerRng;

impl HandlerRng {
    /// Returns a random number, for adapters to older versions of `rand`.
    ///
    /// # Panics
    /// Outside of [`Context::lend_rng`].
    #[track_caller]
    pub fn next_u64(&mut self) -> u64 {
        draw(Stream::next_word)
    }
}

/// Draws from the generator of the running handler.
#[track_caller]
fn draw<T>(sample: impl FnOnce(&mut Stream) -> T) -> T {
    CURRENT_RNG.with_borrow_mut(|rng| match rng {
        Some(stream) => sample(stream),
        None => panic!("the library draws a random number outside of `ctx.lend_rng(|ctx| ...)`"),
    })
}

impl TryRng for HandlerRng {
    type Error = !;
    fn try_next_u32(&mut self) -> Result<u32, !> {
        Ok(draw(Stream::next_u32))
    }
    fn try_next_u64(&mut self) -> Result<u64, !> {
        Ok(draw(Stream::next_u64))
    }
    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), !> {
        draw(|stream| stream.fill_bytes(bytes));
        Ok(())
    }
}

/// Lets libraries derive one generator from another. The seed is ignored.
impl SeedableRng for HandlerRng {
    type Seed = [u8; 8];
    fn from_seed(_: [u8; 8]) -> HandlerRng {
        HandlerRng
    }
}

impl<'a, N: Node> Context<'a, N> {
    /// Calls `action`, in which every [`HandlerRng`] draws from the random numbers of the current input.
    ///
    /// ```
    /// # use rumormill_node::node::{Context, Node};
    /// # fn call_library<N: Node>(_: &[u8], _: &mut Context<'_, N>) {}
    /// # fn example<N: Node>(bytes: &[u8], ctx: &mut Context<'_, N>) {
    /// ctx.lend_rng(|ctx| call_library(bytes, ctx))
    /// # }
    /// ```
    pub fn lend_rng<T>(&mut self, action: impl FnOnce(&mut Context<'a, N>) -> T) -> T {
        /// Guard that restores the previous generator, even after a panic.
        struct Restore(Option<Stream>);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT_RNG.set(self.0.take());
            }
        }

        // Derive a separate stream, because `action` may also draw from `ctx.rng()`.
        let stream = Key::new(self.rng().next_word(), "library").stream();
        let _restore = Restore(CURRENT_RNG.replace(Some(stream)));
        action(self)
    }
}
