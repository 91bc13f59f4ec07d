//! What a script can do to the hosts of its run. This module only checks and queues its commands.
//!
//! A script is a task of a host, and gets no answer to a fault. So it behaves the same in a repetition whose
//! scenario already lists those faults.

use std::any::{Any, type_name};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::panic::Location;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rumormill_steps::error::{to_error, to_unknown};
use rumormill_steps::plan::{Action, SCRIPT};
use tokio::sync::{Notify, SetOnce};

use crate::{Error, Fault, Promise, Result, Sim};

/// Maximum virtual time of a script, unless it sets another. A `connect` gives up after 127 s.
const DEFAULT_TIME_LIMIT: Duration = Duration::from_secs(180);

/// The longest limit that it can set. A scenario has at most 1,000 hours.
pub(crate) const MAX_TIME_LIMIT: Duration = Duration::from_secs(10 * 24 * 3_600);

/// The time that each call on another host takes at least, so that time passes in a loop of calls.
const CALL_TIME: Duration = Duration::from_millis(1);

/// The closure of [`Test::assert_script`](crate::Test::assert_script).
#[derive(Clone)]
pub(crate) struct ScriptPlan {
    pub(crate) place: &'static Location<'static>,
    pub(crate) body: Arc<dyn Fn(Script) -> ScriptTask + Send + Sync>,
}

type ScriptTask = Pin<Box<dyn Future<Output = Result>>>;

impl ScriptPlan {
    #[track_caller]
    pub(crate) fn new(body: impl AsyncFn(Script) -> Result + Send + Sync + 'static) -> ScriptPlan {
        let body = Arc::new(body);
        ScriptPlan {
            place: Location::caller(),
            body: Arc::new(move |script| {
                let body = Arc::clone(&body);
                Box::pin(async move { body(script).await })
            }),
        }
    }
}

/// Something that a script asks of the simulator. Hosts are the ids of their nodes.
pub(crate) enum Command {
    Partition(Vec<u32>, Vec<u32>),
    Heal,
    Hold { from: u32, to: u32 },
    Release { from: u32, to: u32 },
    Kill(u32),
    Crash(u32),
    Wipe(u32),
    Restart(u32),
    Pause(u32),
    Resume(u32),
    Call(Rc<HostCall>),
    Cancel(Rc<HostCall>),
    Await(Rc<PacketWait>),
}

/// One use of [`Script::await_packet`].
pub(crate) struct PacketWait {
    /// Its position among the waits of the script, from 1 on.
    pub(crate) id: u64,
    pub(crate) from: u32,
    pub(crate) to: u32,
    pub(crate) matches: Box<DataCondition>,
    /// The signal to the script.
    pub(crate) end: SetOnce<()>,
}

type DataCondition = dyn Fn(&[u8]) -> bool;

/// One use of [`Script::on`]. Only its own host may wake a task, so each signal is given by a handler of the
/// host that waits for it.
pub(crate) struct HostCall {
    /// Its position among the calls of the script, from 1 on.
    pub(crate) id: u64,
    pub(crate) host: u32,
    pub(crate) action: Action,
    /// The error of the closure, or of the `connect` before it.
    pub(crate) error: Cell<Option<Error>>,
    /// Whether the process of its host has ended before it.
    pub(crate) is_abandoned: Cell<bool>,
    /// The signal to its host.
    pub(crate) cancellation: Notify,
    /// The signal to the script.
    pub(crate) end: SetOnce<CallEnd>,
}

#[derive(Clone, Copy)]
pub(crate) enum CallEnd {
    Returned,
    HostIsDown,
}

/// What a script shares with the simulator during one run.
pub(crate) struct ScriptState {
    pub(crate) plan: ScriptPlan,
    /// The names of the hosts. The last one is the script's own.
    pub(crate) hosts: Vec<&'static str>,
    pub(crate) commands: RefCell<VecDeque<Command>>,
    pub(crate) calls: RefCell<Vec<Rc<HostCall>>>,
    pub(crate) waits: RefCell<Vec<Rc<PacketWait>>>,
    pub(crate) time_limit: Cell<Duration>,
    pub(crate) has_returned: Cell<bool>,
    pub(crate) has_timed_out: Cell<bool>,
    /// The line of the latest command.
    pub(crate) last_place: Cell<Option<&'static Location<'static>>>,
    shared: Vec<Rc<dyn Any>>,
    down: RefCell<BTreeSet<u32>>,
    paused: RefCell<BTreeSet<u32>>,
    held: RefCell<BTreeSet<(u32, u32)>>,
}

impl ScriptState {
    /// Adds the host of a script, allows all faults that it can cause, and removes what only a search runs.
    pub(crate) fn install(plan: &ScriptPlan, sim: &mut Sim) {
        let is_taken = sim.plan.hosts.iter().any(|host| host.name == SCRIPT);
        assert!(!is_taken, "a script runs on a host with the name `{SCRIPT}`; rename yours");
        sim.host(SCRIPT, async || Ok(()));

        // A script may end before a message has had the time to arrive.
        for promises in sim.plan.channels.values_mut() {
            promises.remove(&Promise::AtLeastOnce);
        }
        for role in &mut sim.plan.roles {
            role.faults.extend([Fault::Kill, Fault::Crash, Fault::Wipe, Fault::Pause]);
            role.steps.clear();
            role.checks.clear();
        }

        sim.plan.has_script = true;
        sim.script = Some(Rc::new(ScriptState {
            plan: plan.clone(),
            hosts: sim.plan.hosts.iter().map(|host| host.name).collect(),
            commands: RefCell::default(),
            calls: RefCell::default(),
            waits: RefCell::default(),
            time_limit: Cell::new(DEFAULT_TIME_LIMIT),
            has_returned: Cell::new(false),
            has_timed_out: Cell::new(false),
            last_place: Cell::new(None),
            shared: sim.shared.clone(),
            down: RefCell::default(),
            paused: RefCell::default(),
            held: RefCell::default(),
        }));
    }

    pub(crate) fn own_host(&self) -> u32 {
        self.hosts.len() as u32 - 1
    }
}

/// The control of one run, which [`Test::assert_script`](crate::Test::assert_script) gives to its closure.
///
/// Hosts are known by their names, and the script's own is `"script"`. Faults take effect in their order as
/// soon as the script waits, and before any packet that it has just sent arrives. A clone controls the same
/// run, for example from a task of `tokio::task::spawn_local`.
///
/// # Panics
/// Each method does if no host has a name that it gets.
#[derive(Clone)]
#[non_exhaustive]
pub struct Script(pub(crate) Rc<ScriptState>);

impl Script {
    /// Drops all packets between two groups of hosts, until [`heal`](Script::heal). Other hosts still reach
    /// both. Connections notice this only by their timeouts.
    ///
    /// # Panics
    /// If a group is empty, or if a host is in both.
    #[track_caller]
    pub fn partition(
        &self,
        group: impl IntoIterator<Item: AsRef<str>>,
        others: impl IntoIterator<Item: AsRef<str>>,
    ) {
        let group = self.find_group(group);
        let others = self.find_group(others);
        if let Some(host) = group.iter().find(|host| others.contains(host)) {
            panic!("`{}` is on both sides of the partition", self.0.hosts[*host as usize]);
        }
        self.push(Command::Partition(group, others));
    }

    /// Ends all partitions and holds.
    #[track_caller]
    pub fn heal(&self) {
        self.0.held.take();
        self.push(Command::Heal);
    }

    /// Keeps back the packets from one host to another, until [`release`](Script::release) or
    /// [`heal`](Script::heal). Those in the other direction still arrive.
    ///
    /// # Panics
    /// If both are the same host.
    #[track_caller]
    pub fn hold(&self, from: &str, to: &str) {
        let link = (self.find_host(from), self.find_host(to));
        assert!(from != to, "the packets from `{from}` to itself cannot be held");
        self.0.held.borrow_mut().insert(link);
        self.push(Command::Hold { from: link.0, to: link.1 });
    }

    /// Ends a [`hold`](Script::hold). Its packets arrive at once.
    ///
    /// # Panics
    /// If there is no such hold.
    #[track_caller]
    pub fn release(&self, from: &str, to: &str) {
        let link = (self.find_host(from), self.find_host(to));
        let was_held = self.0.held.borrow_mut().remove(&link);
        assert!(was_held, "the packets from `{from}` to `{to}` are not held; a hold has one direction");
        self.push(Command::Release { from: link.0, to: link.1 });
    }

    /// Kills the process of a host, until [`restart`](Script::restart). Its connections close, and its files
    /// stay.
    #[track_caller]
    pub fn kill(&self, host: &str) {
        let host = self.find_other_host(host);
        self.0.down.borrow_mut().insert(host);
        self.push(Command::Kill(host));
    }

    /// Cuts the power of a host, until [`restart`](Script::restart). Its peers are not told, and it loses
    /// all that it has not synced.
    #[track_caller]
    pub fn crash(&self, host: &str) {
        let host = self.find_other_host(host);
        self.0.down.borrow_mut().insert(host);
        self.push(Command::Crash(host));
    }

    /// Cuts the power of a host and erases its disk. After [`restart`](Script::restart), it has no files.
    #[track_caller]
    pub fn wipe(&self, host: &str) {
        let host = self.find_other_host(host);
        self.0.down.borrow_mut().insert(host);
        self.push(Command::Wipe(host));
    }

    /// Starts a host again after a [`kill`](Script::kill), a [`crash`](Script::crash) or a
    /// [`wipe`](Script::wipe).
    ///
    /// # Panics
    /// If the host is not down.
    #[track_caller]
    pub fn restart(&self, host: &str) {
        let id = self.find_other_host(host);
        let was_down = self.0.down.borrow_mut().remove(&id);
        assert!(was_down, "`{host}` is not down; call `kill`, `crash` or `wipe` before `restart`");
        self.0.paused.borrow_mut().remove(&id);
        self.push(Command::Restart(id));
    }

    /// Stops the tasks of a host, until [`resume`](Script::resume). Its kernel still acknowledges data.
    #[track_caller]
    pub fn pause(&self, host: &str) {
        let host = self.find_other_host(host);
        self.0.paused.borrow_mut().insert(host);
        self.push(Command::Pause(host));
    }

    /// Ends a [`pause`](Script::pause).
    ///
    /// # Panics
    /// If the host is not paused.
    #[track_caller]
    pub fn resume(&self, host: &str) {
        let id = self.find_other_host(host);
        let was_paused = self.0.paused.borrow_mut().remove(&id);
        assert!(was_paused, "`{host}` is not paused");
        self.push(Command::Resume(id));
    }

    /// Runs a closure on another host, with what its `main` or `connect` has returned.
    ///
    /// The closure runs as a [step](crate::Role::step) would, so it waits for that `main` and for earlier
    /// calls. No partition keeps it from its host. Dropping the future cancels it.
    ///
    /// # Errors
    /// Those of the closure, and if the host is down or goes down before the closure has returned.
    ///
    /// # Panics
    /// If the host has returned another type than `S`.
    #[track_caller]
    pub fn on<S: 'static, T: 'static, F: AsyncFnOnce(&mut S) -> Result<T> + 'static>(
        &self,
        host: &str,
        closure: F,
    ) -> impl Future<Output = Result<T>> + use<S, T, F> {
        let place = Location::caller();
        let host = self.find_other_host(host);
        let name = self.0.hosts[host as usize];
        let value = Rc::new(Cell::new(None));
        let action = Action::of_script(closure, Rc::clone(&value), name);

        let script = self.clone();
        async move {
            match script.call(host, action).await {
                (CallEnd::Returned, None) => Ok(value.take().expect("the closure has returned a value")),
                (CallEnd::Returned, Some(error)) => Err(error),
                (CallEnd::HostIsDown, _) => {
                    let text = format!("{name} was down before the call had returned");
                    Err(to_unknown(to_error(text, place)))
                }
            }
        }
    }

    /// Waits until one host sends another a packet whose data meets a condition. It looks only at packets
    /// with data that are sent after this call.
    ///
    /// The packet is in flight when the script goes on. So a [`hold`](Script::hold), a
    /// [`partition`](Script::partition) or a [`kill`](Script::kill) that follows at once precedes its
    /// arrival.
    #[track_caller]
    pub fn await_packet<F: Fn(&[u8]) -> bool + 'static>(
        &self,
        from: &str,
        to: &str,
        matches: F,
    ) -> impl Future<Output = ()> + use<F> {
        let wait = Rc::new(PacketWait {
            id: self.0.waits.borrow().len() as u64 + 1,
            from: self.find_host(from),
            to: self.find_host(to),
            matches: Box::new(matches),
            end: SetOnce::new(),
        });
        self.0.waits.borrow_mut().push(Rc::clone(&wait));
        self.push(Command::Await(Rc::clone(&wait)));
        async move { *wait.end.wait().await }
    }

    /// Returns the value of this type that [`Sim::share`] has got.
    ///
    /// # Panics
    /// If there is none.
    #[track_caller]
    pub fn shared<T: 'static>(&self) -> Rc<T> {
        let Some(value) = self.0.shared.iter().find_map(|value| Rc::clone(value).downcast().ok()) else {
            panic!("`Sim::share` has got no value of the type `{}`", type_name::<T>())
        };
        value
    }

    /// Sets the virtual time from the start of the script after which it fails. The default is 3 minutes,
    /// and more than 10 days count as that.
    pub fn set_time_limit(&self, time: Duration) {
        self.0.time_limit.set(time.min(MAX_TIME_LIMIT));
    }

    /// Runs an action on a host, and returns how it has ended, with its error.
    async fn call(&self, host: u32, action: Action) -> (CallEnd, Option<Error>) {
        let call = Rc::new(HostCall {
            id: self.0.calls.borrow().len() as u64 + 1,
            host,
            action,
            error: Cell::new(None),
            is_abandoned: Cell::new(false),
            cancellation: Notify::new(),
            end: SetOnce::new(),
        });
        self.0.calls.borrow_mut().push(Rc::clone(&call));
        self.0.last_place.set(Some(call.action.place));
        self.0.commands.borrow_mut().push_back(Command::Call(Rc::clone(&call)));

        let _guard = CancelOnDrop { state: &self.0, call: &call };
        let end = *call.end.wait().await;
        tokio::time::sleep(CALL_TIME).await;
        (end, call.error.take())
    }

    #[track_caller]
    fn push(&self, command: Command) {
        self.0.last_place.set(Some(Location::caller()));
        self.0.commands.borrow_mut().push_back(command);
    }

    #[track_caller]
    fn find_host(&self, name: &str) -> u32 {
        let Some(position) = self.0.hosts.iter().position(|host| *host == name) else {
            panic!("no host has the name `{name}`; the hosts are {}", self.0.hosts.join(", "))
        };
        position as u32
    }

    #[track_caller]
    fn find_other_host(&self, name: &str) -> u32 {
        assert!(name != SCRIPT, "a script cannot do that to its own host");
        self.find_host(name)
    }

    #[track_caller]
    fn find_group(&self, names: impl IntoIterator<Item: AsRef<str>>) -> Vec<u32> {
        // A closure would hide the line of the caller.
        let mut hosts = BTreeSet::new();
        for name in names {
            hosts.insert(self.find_host(name.as_ref()));
        }
        assert!(!hosts.is_empty(), "one side of the partition has no host");
        hosts.into_iter().collect()
    }
}

impl fmt::Debug for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Script").field("hosts", &self.0.hosts).finish_non_exhaustive()
    }
}

/// A guard that cancels a call which has not ended.
struct CancelOnDrop<'a> {
    state: &'a ScriptState,
    call: &'a Rc<HostCall>,
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if !self.call.end.initialized() {
            self.state.commands.borrow_mut().push_back(Command::Cancel(Rc::clone(self.call)));
        }
    }
}
