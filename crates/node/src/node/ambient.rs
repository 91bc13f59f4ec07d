//! The interface through which a package gives handlers a virtual clock and seeded random numbers, also in
//! code that has no context. This module does not know how that is done.
//!
//! Only the simulator calls it, so a node that runs for real never sees virtual values.

use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::{HandlerEnv, Node, Outbox};
use crate::base::date::Date;
use crate::base::time::{Offset, Time};

/// The source of `Instant::now()`, `rand::rng()` and the like in a simulation. See [`Node::AMBIENT`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Ambient(Option<Hooks>);

#[derive(Clone, Copy, Debug)]
struct Hooks {
    enter: fn(AmbientValues),
    leave: fn(),
}

/// What a node's code sees in place of the machine's clocks and random numbers.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct AmbientValues {
    /// The time of [`Context::now`](super::Context::now).
    pub wall_time: Time,
    /// The time of [`Context::monotonic_now`](super::Context::monotonic_now).
    pub monotonic_time: Time,
    /// The seed of all random numbers.
    pub seed: u64,
    /// The date at which `wall_time` is zero, if the scenario sets one.
    pub start_date: Option<Date>,
}

impl Ambient {
    /// The clocks and the random numbers of the machine.
    pub const REAL: Ambient = Ambient(None);

    /// Creates a source. The simulator calls `enter` before it runs code of a node, and `leave` afterwards
    /// on the same thread, also after a panic.
    pub const fn new(enter: fn(AmbientValues), leave: fn()) -> Ambient {
        Ambient(Some(Hooks { enter, leave }))
    }

    /// Returns this source, or the other one if this one is real.
    pub(super) const fn or(self, other: Ambient) -> Ambient {
        if self.0.is_some() { self } else { other }
    }
}

/// Whether a node type has set [`Node::AMBIENT`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AmbientKind {
    /// It sees the clocks and the random numbers of the machine.
    #[default]
    Real,
    /// It sees those of the simulation.
    Virtual,
}

impl AmbientKind {
    /// Returns the kind of a node type.
    pub const fn of<N: Node>() -> AmbientKind {
        if N::AMBIENT.0.is_some() { AmbientKind::Virtual } else { AmbientKind::Real }
    }
}

/// A guard during which the thread sees the ambient values of a node of the type `N`.
#[derive(Debug)]
pub struct AmbientScope<N: Node>(PhantomData<*const N>);

impl<N: Node> Drop for AmbientScope<N> {
    #[inline(always)]
    fn drop(&mut self) {
        if let Some(hooks) = N::AMBIENT.0 {
            (hooks.leave)();
        }
    }
}

/// Prepares the clocks of a simulated handler, which must run while the result lives.
/// `drift` is how far its monotonic clock is ahead of the host's time.
#[inline(always)]
pub fn begin_handler<N: Node>(
    env: &mut HandlerEnv<'_>,
    outbox: &mut Outbox<N>,
    drift: Offset,
    start_date: Option<Date>,
) -> AmbientScope<N> {
    outbox.drift = drift;
    begin_ambient(|| AmbientValues {
        wall_time: env.now,
        monotonic_time: env.host_time + drift,
        seed: env.stream().next_word(),
        start_date,
    })
}

/// Begins the scope for any code of a node. It costs nothing if the node has the real source.
#[inline(always)]
pub fn begin_ambient<N: Node>(to_values: impl FnOnce() -> AmbientValues) -> AmbientScope<N> {
    if let Some(hooks) = N::AMBIENT.0 {
        (hooks.enter)(to_values());
    }
    AmbientScope(PhantomData)
}

/// Returns the values of code that has the true time.
pub fn ambient_values_at(now: Time, seed: u64, start_date: Option<Date>) -> AmbientValues {
    AmbientValues { wall_time: now, monotonic_time: now, seed, start_date }
}
