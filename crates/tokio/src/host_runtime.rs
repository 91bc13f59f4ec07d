//! What `rumormill-hosts` needs from this crate. Nothing here is promised to users.

use std::sync::Arc;

use rumormill_node::node::adapters::SLOW_TASKS;
use rumormill_node::node::{Context, Node};
use rumormill_node::time::Span;

pub use crate::runtime::MAX_LAG;
use crate::runtime::Turn;
#[cfg(unix)]
pub use crate::runtime::simulated::is_crashing;
use crate::runtime::simulated::{self, Simulated};
pub use crate::runtime::simulated::{
    CleanupStep, SocketHooks, clean_up, defer_cleanup, is_cleaner, leave_cleaner_behind,
};

/// A simulated runtime whose tasks may use `tokio::net`.
pub struct HostRuntime(Simulated);

/// The time for which slow tasks wait although they are ready.
pub struct Lags {
    /// Its limit. With zero, tasks run in the order of tokio.
    pub max_length: Span,
    /// The length of the one that the handler has begun, or zero.
    pub begun: Span,
}

impl HostRuntime {
    pub fn start<N: Node>(
        sockets: SocketHooks,
        allowed_panics: &'static [&'static str],
        ctx: &mut Context<'_, N>,
    ) -> HostRuntime {
        HostRuntime(Simulated::start(
            ctx.monotonic_now(),
            ctx.rng().next_word(),
            allowed_panics,
            Some(sockets),
        ))
    }

    /// Calls `deliver`, and runs the tasks. Returns the delay after which they must run again, if any.
    pub fn run<N: Node>(
        &mut self,
        deliver: &mut dyn FnMut(),
        lags: &mut Lags,
        ctx: &mut Context<'_, N>,
    ) -> Option<Span> {
        let turn = Turn {
            now: ctx.monotonic_now(),
            host_time: ctx.host_time(),
            seed: ctx.rng().next_word(),
            max_lag: lags.max_length,
            may_lag: &mut |length| {
                let is_slow = ctx.rare_path(SLOW_TASKS);
                if is_slow {
                    lags.begun = length;
                }
                is_slow
            },
        };
        self.0.run(turn, deliver)
    }

    /// Spawns a task that reports call by this name. It must be called inside the runtime.
    pub fn spawn(name: &'static str, task: impl Future<Output = ()> + 'static) {
        simulated::spawn(name, task);
    }

    /// Returns a clause for each group of waiting tasks.
    pub fn describe_tasks(&self) -> Vec<String> {
        self.0.describe_tasks()
    }

    /// Returns the function that each thread of the host must call first, so that its panics fail the run.
    pub fn to_thread_hook(&self) -> Arc<dyn Fn() + Send + Sync> {
        self.0.to_thread_hook()
    }

    /// Advances tokio's clock within a task that has blocked for so long.
    pub fn skip_time(length: Span) {
        simulated::skip_time(length);
    }

    /// Returns whether it has failed with a panic that its list could have allowed.
    pub fn has_unlisted_panic(&self) -> bool {
        self.0.has_unlisted_panic()
    }

    /// Returns the place of the panic that has ended a task of [`spawn`](HostRuntime::spawn), if one has.
    pub fn find_method_panic(&self) -> Option<&str> {
        self.0.find_method_panic()
    }

    /// Returns the steps that drop all tasks, and then `state`.
    pub fn into_cleanup_steps(self, state: impl Sized + 'static) -> Vec<CleanupStep> {
        self.0.into_cleanup_steps(state)
    }
}
