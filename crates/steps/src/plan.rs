//! The hosts of one run with their closures, as a test describes them. This module runs nothing.
//! The type of their state is erased here, so that the simulation is compiled once.

use std::any::{Any, type_name};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::panic::Location;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use rumormill_node::NodeId;
use rumormill_node::node::wire::round_trip::RESERVED_TYPES;
use rumormill_node::ratio::Rate;
use rumormill_search::judging::lost_requests;

use crate::fault::with_implied;
use crate::names::{assert_plain, intern};
use crate::session::ChannelPromise;
use crate::{Channel, Fault, NetworkFault, Promise, Result, Step};

/// The name of the final request.
pub const END_OF_RUN: &str = "end-of-run";

/// The name of the checks.
pub const EVENTUALLY: &str = "eventually";

/// The name of the calls of a script, and that of the host on which one runs.
pub const SCRIPT: &str = "script";

/// Time after the faults for which steps may still fail. TCP retransmits far sooner.
pub const DEFAULT_RECOVERY_TIME: Duration =
    Duration::from_nanos(lost_requests::DEFAULT_RECOVERY_TIME.as_nanos());

/// Maximum time to recover, which keeps later sums from overflowing.
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(10 * 24 * 3_600);

const DEFAULT_WARMUP: Duration = Duration::from_millis(100);

const SAME_TYPE: &str = "all closures of a role have the same type of state";

/// What `main` or `connect` has returned.
pub type State = Box<dyn Any>;
pub type Task<'a, T = ()> = Pin<Box<dyn Future<Output = Result<T>> + 'a>>;
/// A `main` or a `connect`, which gets the number of its host.
pub type Start = Box<dyn Fn(usize) -> Task<'static, State>>;
pub type Body = Box<dyn for<'a> Fn(&'a mut dyn Any, &'a Step) -> Task<'a>>;

/// The hosts and the network of one run.
pub struct Plan {
    pub roles: Vec<RolePlan>,
    /// The position of a host is the id of its node.
    pub hosts: Vec<HostPlan>,
    pub faults: BTreeSet<NetworkFault>,
    pub warmup: Duration,
    pub channels: BTreeMap<&'static str, BTreeSet<Promise>>,
    /// Whether a script takes the place of steps.
    pub has_script: bool,
    /// Whether some hosts have two versions.
    pub has_upgrade: bool,
    /// The settings that vary, each with the `Debug` texts of its values.
    pub choices: BTreeMap<&'static str, Vec<String>>,
    /// The texts of the values that this run has. Any other setting has its first value.
    pub chosen: Chosen,
}

/// The `Debug` text of the value of each setting that varies.
pub type Chosen = BTreeMap<String, String>;

#[derive(Clone, Copy, PartialEq)]
pub struct HostPlan {
    pub name: &'static str,
    /// The position of its role, and its own within that role.
    pub role: usize,
    pub index: usize,
}

impl Plan {
    /// Returns a plan without hosts, whose network has these faults.
    pub fn new(faults: BTreeSet<NetworkFault>) -> Plan {
        Plan {
            roles: Vec::new(),
            hosts: Vec::new(),
            faults,
            warmup: DEFAULT_WARMUP,
            channels: BTreeMap::new(),
            has_script: false,
            has_upgrade: false,
            choices: BTreeMap::new(),
            chosen: Chosen::new(),
        }
    }

    /// Returns the value that a setting has in this run.
    ///
    /// # Panics
    /// If the name is taken or is not one word, or unless there are values and their texts differ.
    #[track_caller]
    pub fn choose<T: Debug>(&mut self, name: &str, values: impl IntoIterator<Item = T>) -> T {
        assert_plain(name, "a setting");
        let mut values = Vec::from_iter(values);
        let texts: Vec<_> = values.iter().map(|value| format!("{value:?}")).collect();
        assert!(!values.is_empty(), "the setting `{name}` has no value; list at least one");
        let are_distinct = BTreeSet::from_iter(&texts).len() == texts.len();
        assert!(
            are_distinct,
            "two values of the setting `{name}` print alike, so a saved run could not name one"
        );

        let position = texts.iter().position(|text| Some(text) == self.chosen.get(name));
        let earlier = self.choices.insert(intern(name), texts);
        assert!(earlier.is_none(), "two settings have the name `{name}`; rename one");
        values.swap_remove(position.unwrap_or(0))
    }

    /// Adds a host of the role that is added next.
    pub fn add_host(&mut self, name: &str, index: usize) {
        self.hosts.push(HostPlan { name: intern(name), role: self.roles.len(), index });
    }

    /// Adds the role of the latest hosts.
    pub fn add_role(&mut self, mut role: RolePlan) -> &mut RolePlan {
        role.host_count = self.hosts.iter().filter(|host| host.role == self.roles.len()).count();
        self.roles.push_mut(role)
    }

    /// # Panics
    /// If the name is taken, or is not one word.
    #[track_caller]
    pub fn add_channel(&mut self, name: &str, promises: BTreeSet<Promise>) -> Channel {
        assert_plain(name, "a channel");
        let name = intern(name);
        let earlier = self.channels.insert(name, promises);
        assert!(earlier.is_none(), "two channels have the name `{name}`; rename one");
        Channel { name }
    }

    /// Stops checking these promises, because the report has their failures.
    pub fn waive(&mut self, promises: &[ChannelPromise]) {
        for (channel, promise) in promises {
            self.channels.entry(channel).or_default().remove(promise);
        }
    }

    /// Returns the longest time to recover of any role.
    pub(crate) fn find_recovery_time(&self) -> Duration {
        self.roles.iter().map(|role| role.recovery_time).max().unwrap_or_default()
    }

    pub fn role_of(&self, host: NodeId) -> &RolePlan {
        &self.roles[self.hosts[host.index()].role]
    }
}

/// Whether the hosts of a role have a `main`, or a `connect`.
#[derive(Clone, Copy, PartialEq)]
pub enum RoleKind {
    Hosts,
    Clients,
}

/// What some hosts of one kind do, and what may happen to them.
pub struct RolePlan {
    pub name: &'static str,
    pub kind: RoleKind,
    pub place: &'static Location<'static>,
    pub host_count: usize,
    /// `main` or `connect`.
    pub start: Start,
    pub steps: Vec<Action>,
    pub checks: Vec<Action>,
    pub faults: BTreeSet<Fault>,
    /// Those of `without_faults`, which not even a sync implies.
    pub ruled_out_faults: BTreeSet<Fault>,
    pub recovery_time: Duration,
    /// The speeds that a skew may give their clocks.
    pub clock_rates: RangeInclusive<Rate>,
    pub timeout: Option<Duration>,
    pub reconnects: bool,
    /// Whether steps may overlap in every run, and not only in those with a steady load.
    pub is_concurrent: bool,
    /// `Some` if they may overlap in any.
    pub clone_state: Option<fn(&dyn Any) -> State>,
    /// The steps per second of all its hosts together, in the runs with a steady load.
    pub steady_rate: Option<u32>,
}

impl RolePlan {
    #[track_caller]
    pub fn new<S: 'static>(
        name: &str,
        kind: RoleKind,
        start: impl AsyncFn(usize) -> Result<S> + 'static,
    ) -> RolePlan {
        RolePlan {
            name: intern(name),
            kind,
            place: Location::caller(),
            host_count: 0,
            start: to_start(start),
            steps: Vec::new(),
            checks: Vec::new(),
            faults: BTreeSet::from([Fault::Pause]),
            ruled_out_faults: BTreeSet::new(),
            recovery_time: DEFAULT_RECOVERY_TIME,
            clock_rates: to_rate(0.5)..=to_rate(2.0),
            timeout: None,
            reconnects: false,
            is_concurrent: false,
            clone_state: None,
            steady_rate: None,
        }
    }

    /// # Panics
    /// If the name is taken, or is not one word.
    #[track_caller]
    pub fn add_step<S: 'static>(
        &mut self,
        name: &str,
        step: impl AsyncFn(&mut S, &Step) -> Result + 'static,
    ) {
        assert_plain(name, "a step");
        let is_taken = [EVENTUALLY, END_OF_RUN].contains(&name)
            || RESERVED_TYPES.contains(&name)
            || self.find_step(name).is_some();
        assert!(!is_taken, "the name `{name}` is taken; choose another for this step");

        self.steps.push(Action::new(name, step));
    }

    #[track_caller]
    pub fn add_check<S: 'static>(&mut self, check: impl AsyncFn(&mut S) -> Result + 'static) {
        self.checks.push(Action::new(EVENTUALLY, async move |state, _| check(state).await));
    }

    pub(crate) fn find_step(&self, name: &str) -> Option<&Action> {
        self.steps.iter().find(|step| step.name == name)
    }

    /// Bounds the time of the step that was added last.
    ///
    /// # Panics
    /// If there is none.
    #[track_caller]
    pub fn limit_latency(&mut self, time: Duration) {
        let step = self.steps.last_mut().expect("`max_latency` bounds the step before it; call `step` first");
        step.max_latency = Some(time);
    }

    /// Gives its hosts a steady load. `S` is the type of their state.
    ///
    /// # Panics
    /// Unless the rate is from 1 to 1,000, and these are clients.
    #[track_caller]
    pub fn add_steady_load<S: Clone + 'static>(&mut self, steps_per_second: u32) {
        assert!(self.kind == RoleKind::Clients, "only the hosts of `Sim::clients` can have a `steady_load`");
        assert!(
            (1..=1_000).contains(&steps_per_second),
            "a steady load has from 1 to 1,000 steps per second; for a higher one, make the nodes slower instead"
        );
        self.clone_state = Some(clone_state::<S>);
        self.steady_rate = Some(steps_per_second);
    }

    pub fn allow(&mut self, faults: impl IntoIterator<Item = Fault>) {
        self.faults.extend(with_implied(faults));
    }

    pub fn rule_out(&mut self, faults: impl IntoIterator<Item = Fault>) {
        for fault in faults {
            self.faults.remove(&fault);
            self.ruled_out_faults.insert(fault);
        }
    }

    pub fn set_recovery_time(&mut self, time: Duration) {
        self.recovery_time = time.min(MAX_RECOVERY_TIME);
    }

    /// # Panics
    /// Unless the fraction is from 0.000001 to 0.5.
    #[track_caller]
    pub fn limit_clock_drift(&mut self, fraction: f64) {
        assert!(
            (0.000_001..=0.5).contains(&fraction),
            "a drift of {fraction} is not from 0.000001 to 0.5; write 0.01 for clocks that are off by 1 %"
        );
        self.clock_rates = to_rate(1.0 - fraction)..=to_rate(1.0 + fraction);
    }

    /// Lets the steps of a host overlap. `S` is the type of its state.
    pub fn allow_overlap<S: Clone + 'static>(&mut self) {
        self.is_concurrent = true;
        self.clone_state = Some(clone_state::<S>);
    }
}

/// Erases the type of the state that a `main` or a `connect` returns.
pub fn to_start<S: 'static>(start: impl AsyncFn(usize) -> Result<S> + 'static) -> Start {
    let start = Rc::new(start);
    Box::new(move |index| {
        let start = Rc::clone(&start);
        Box::pin(async move { Ok(Box::new(start(index).await?) as State) })
    })
}

fn to_rate(speed: f64) -> Rate {
    Rate::new(speed).expect("a speed from 0.5 to 2 is valid")
}

/// A step or a check.
pub struct Action {
    pub name: &'static str,
    pub place: &'static Location<'static>,
    pub body: Body,
    /// The time that it may take while no fault has happened.
    pub(crate) max_latency: Option<Duration>,
}

impl Action {
    #[track_caller]
    fn new<S: 'static>(name: &str, body: impl AsyncFn(&mut S, &Step) -> Result + 'static) -> Action {
        let body = Rc::new(body);
        let body: Body = Box::new(move |state, step| {
            let body = Rc::clone(&body);
            Box::pin(async move { body(state.downcast_mut().expect(SAME_TYPE), step).await })
        });
        Action { name: intern(name), place: Location::caller(), body, max_latency: None }
    }

    /// Returns the call of a script on a host. It can run once, and leaves the closure's result in `value`.
    #[track_caller]
    pub fn of_script<S: 'static, T: 'static>(
        closure: impl AsyncFnOnce(&mut S) -> Result<T> + 'static,
        value: Rc<Cell<Option<T>>>,
        host: &str,
    ) -> Action {
        let place = Location::caller();
        let host = intern(host);
        let parts = Cell::new(Some((closure, value)));
        let body: Body = Box::new(move |state, _| {
            let (closure, value) = parts.take().expect("a call runs once");
            Box::pin(async move {
                let Some(state) = state.downcast_mut() else {
                    let name = type_name::<S>();
                    panic!("the closure at {place} takes `{name}`, but {host} has returned another type")
                };
                value.set(Some(closure(state).await?));
                Ok(())
            })
        });
        Action { name: SCRIPT, place, body, max_latency: None }
    }
}

fn clone_state<S: Clone + 'static>(state: &dyn Any) -> State {
    Box::new(state.downcast_ref::<S>().expect(SAME_TYPE).clone())
}
