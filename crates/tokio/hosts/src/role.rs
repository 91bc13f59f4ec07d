//! What some hosts of one kind do, and what may happen to them.

use std::ffi::CString;
use std::marker::PhantomData;
use std::time::Duration;

use rumormill_node::node::upgrade::rollout::Rollbacks;
use rumormill_steps::plan::{RoleKind, RolePlan, Start, to_start};

use crate::{Fault, Result, Step};

/// What a role says about the processes of its hosts, besides their steps.
#[derive(Default)]
pub(crate) struct ProgramPlan {
    pub(crate) restarts: bool,
    pub(crate) allowed_panics: &'static [&'static str],
    pub(crate) drops_at_kill: bool,
    pub(crate) variables: Vec<Variable>,
    /// Each has one port for each host.
    pub(crate) local_ports: Vec<Vec<u16>>,
    /// The `main` of the new version.
    pub(crate) upgrade: Option<Start>,
    pub(crate) rollbacks: Rollbacks,
    /// The condition with which those end.
    pub(crate) rollback_limit: Option<Box<dyn Fn() -> bool>>,
}

/// An environment variable, with one value for each host.
pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) values: Vec<CString>,
}

/// Some hosts of one kind. `S` is what their `main` or `connect` returns.
#[non_exhaustive]
pub struct Role<'a, S> {
    plan: &'a mut RolePlan,
    program: &'a mut ProgramPlan,
    state: PhantomData<fn(S) -> S>,
}

impl<'a, S> Role<'a, S> {
    pub(crate) fn new(plan: &'a mut RolePlan, program: &'a mut ProgramPlan) -> Role<'a, S> {
        Role { plan, program, state: PhantomData }
    }
}

impl<S: 'static> Role<'_, S> {
    /// Adds something that these hosts do again and again, at times that the search chooses.
    ///
    /// A panic or an error fails the test, except an [unknown outcome](crate::OrUnknown) that has a
    /// cause. After the faults, every step that has begun must return, and each must succeed once more.
    ///
    /// # Panics
    /// If the name is taken, or is not one word.
    #[track_caller]
    pub fn step(self, name: &str, step: impl AsyncFn(&mut S, &Step) -> Result + 'static) -> Self {
        self.plan.add_step(name, step);
        self
    }

    /// Bounds the time of the step before this call, until the first fault of a run. The network then takes
    /// up to 6 ms for a packet.
    ///
    /// # Panics
    /// If these hosts have no step yet.
    #[track_caller]
    pub fn max_latency(self, time: Duration) -> Self {
        self.plan.limit_latency(time);
        self
    }

    /// Adds runs in which these clients together begin so many steps per second, however many are open. One
    /// fault interrupts that load. After the time to recover, half of the steps must succeed again, or ever
    /// fewer must be open. Each of its steps gets a clone of the state.
    ///
    /// # Panics
    /// Unless the rate is from 1 to 1,000, and these are [clients](crate::Sim::clients).
    #[track_caller]
    pub fn steady_load(self, steps_per_second: u32) -> Self
    where
        S: Clone,
    {
        self.plan.add_steady_load::<S>(steps_per_second);
        self
    }

    /// Adds a check that each of these hosts makes when all faults and steps have ended.
    ///
    /// Any error means "not yet": the check is repeated, and fails the test if it has not succeeded after
    /// about two minutes of virtual time. A panic fails the test at once.
    #[track_caller]
    pub fn eventually(self, check: impl AsyncFn(&mut S) -> Result + 'static) -> Self {
        self.plan.add_check(check);
        self
    }

    /// Gives each of these hosts an environment variable, whose value follows from the number of the host.
    ///
    /// Of the real variables, hosts see only a few such as `RUST_LOG`. But `std::env::vars` lists all real
    /// ones, and none of these.
    ///
    /// # Panics
    /// If the name is empty or contains `=`, or if a value contains a zero byte.
    #[track_caller]
    pub fn variable<V: ToString>(self, name: &str, value: impl Fn(usize) -> V) -> Self {
        assert!(!name.is_empty() && !name.contains(['=', '\0']), "{name:?} cannot be the name of a variable");
        let values = (0..self.plan.host_count).map(|index| CString::new(value(index).to_string()));
        let Ok(values) = values.collect() else { panic!("the value of `{name}` contains a zero byte") };
        self.program.variables.push(Variable { name: name.to_owned(), values });
        self
    }

    /// Gives each of these hosts a port of `localhost`, which follows from the number of the host.
    ///
    /// All hosts then reach it there, over the network and with its faults. So a cluster that is configured
    /// for one machine runs as it is. The test panics if two hosts have the same port.
    pub fn local_port(self, port: impl Fn(u16) -> u16) -> Self {
        self.program.local_ports.push((0..).take(self.plan.host_count).map(port).collect());
        self
    }

    /// Allows further faults of these hosts. By default they are paused, and if they sync a file, they also
    /// get [`Fault::Kill`] and [`Fault::Crash`].
    pub fn with_faults(self, faults: impl IntoIterator<Item = Fault>) -> Self {
        self.plan.allow(faults);
        self
    }

    /// Rules out faults of these hosts.
    pub fn without_faults(self, faults: impl IntoIterator<Item = Fault>) -> Self {
        self.plan.rule_out(faults);
        self
    }

    /// Says for how long after the faults these hosts may still make steps fail, as with a long backoff.
    ///
    /// The default is 10 s. Any step may depend on these hosts, so the longest time of a test applies to all
    /// its steps. They also get as long as the faults have lasted.
    pub fn recovers_within(self, time: Duration) -> Self {
        self.plan.set_recovery_time(time);
        self
    }

    /// Bounds how much [`Fault::ClockSkew`] changes the speed of the clocks and timers of these hosts: with
    /// 0.1, they run at 0.9 to 1.1 times the correct speed. By default they run at half to twice that speed.
    ///
    /// # Panics
    /// Unless the fraction is from 0.000001 to 0.5.
    #[track_caller]
    pub fn max_clock_drift(self, fraction: f64) -> Self {
        self.plan.limit_clock_drift(fraction);
        self
    }

    /// Cancels a step, a check or a `connect` after this time, which gives it an unknown outcome.
    ///
    /// By default nothing is cancelled, so the test finds code that lacks a timeout of its own.
    pub fn timeout(self, time: Duration) -> Self {
        self.plan.timeout = Some(time);
        self
    }

    /// Starts a host again a second after its `main` has returned an error, as a supervisor would.
    /// A `main` that keeps failing within 30 s of its start, even after the faults, still fails the test.
    ///
    /// # Panics
    /// If these are [clients](crate::Sim::clients).
    #[track_caller]
    pub fn restart(self) -> Self {
        assert!(self.plan.kind == RoleKind::Hosts, "clients have no `main` to restart; use `reconnect`");
        self.program.restarts = true;
        self
    }

    /// Tests a rolling upgrade, after which a host runs this `main` instead, with the same files. It gets the
    /// number of the host, or 0 for a single one. This also allows [`Fault::Kill`].
    ///
    /// The search decides at each kill or crash whether it is the upgrade, and in a script each is. A run is
    /// checked with the versions that it has at its end, and again when the remaining hosts have been
    /// upgraded.
    ///
    /// # Panics
    /// If these are [clients](crate::Sim::clients).
    #[track_caller]
    pub fn upgrade(self, main: impl AsyncFn(usize) -> Result<S> + 'static) -> Self {
        assert!(self.plan.kind == RoleKind::Hosts, "clients have no `main` to upgrade");
        self.program.upgrade = Some(to_start(main));
        self.with_faults([Fault::Kill])
    }

    /// Lets a kill or a crash also bring the old version back, which then starts from the files of the new
    /// one.
    ///
    /// # Panics
    /// Unless [`upgrade`](Role::upgrade) was called before.
    #[track_caller]
    pub fn with_rollbacks(self) -> Self {
        assert!(self.program.upgrade.is_some(), "call `upgrade` before `with_rollbacks`");
        self.program.rollbacks = Rollbacks::Allowed;
        self
    }

    /// Allows rollbacks until this holds when a host restarts, as when the new version has turned on a
    /// feature.
    /// The condition can share an `Rc` with the hosts or the steps.
    ///
    /// # Panics
    /// Unless [`upgrade`](Role::upgrade) was called before.
    #[track_caller]
    pub fn with_rollbacks_until(self, holds: impl Fn() -> bool + 'static) -> Self {
        self.program.rollback_limit = Some(Box::new(holds));
        self.with_rollbacks()
    }

    /// Drops a client after an unknown outcome, so that its next step calls `connect` again.
    /// This suits a plain connection, which does not claim to recover.
    ///
    /// # Panics
    /// Unless these are [clients](crate::Sim::clients).
    #[track_caller]
    pub fn reconnect(self) -> Self {
        assert!(self.plan.kind == RoleKind::Clients, "only the hosts of `Sim::clients` can `reconnect`");
        self.plan.reconnects = true;
        self
    }

    /// Lets the steps of a host overlap, each with a clone of its state. By default they take turns.
    ///
    /// Most runs have up to 16 open steps on a host, and some have up to 600.
    pub fn concurrent(self) -> Self
    where
        S: Clone,
    {
        self.plan.allow_overlap::<S>();
        self
    }

    /// Lets tasks and threads panic with a message that has one of these beginnings. By default any panic
    /// fails the test, even one that is caught. A second call replaces the list.
    pub fn allow_panics(self, beginnings: &'static [&'static str]) -> Self {
        self.program.allowed_panics = beginnings;
        self
    }

    /// Runs the destructors and the threads of a process to their end as soon as it is killed or exits.
    ///
    /// By default that happens after the run, so that no check sees it. Use this if the test needs it, as
    /// when a guard marks a host as alive, or a task holds an async lock that all starts share.
    pub fn drop_at_kill(self) -> Self {
        self.program.drops_at_kill = true;
        self
    }
}
