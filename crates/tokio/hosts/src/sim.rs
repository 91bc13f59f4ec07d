//! The hosts and the network of one run, as a test describes them. This module runs nothing.

use std::any::{Any, type_name};
use std::cell::RefCell;
use std::fmt::Debug;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use rumormill_engine::scenario::names::is_usable_name;
use rumormill_node::NodeId;
use rumormill_node::node::Holds;
use rumormill_node::node::invariants::checks::to_result;
use rumormill_steps::fault::FaultSet as _;
use rumormill_steps::names::assert_plain;
use rumormill_steps::plan::{Plan, RoleKind, RolePlan};

use crate::address::to_ip;
use crate::role::ProgramPlan;
use crate::script::ScriptState;
use crate::{Channel, Files, NetworkFault, Promise, Result, Role};

/// The hosts and the network of one run. The closure of [`Test::new`](crate::Test::new) fills it.
#[non_exhaustive]
pub struct Sim {
    pub(crate) plan: Plan,
    /// One for each role.
    pub(crate) programs: Vec<ProgramPlan>,
    pub(crate) files: Option<Files>,
    pub(crate) real_paths: Vec<PathBuf>,
    /// The values for a script, each of another type.
    pub(crate) shared: Vec<Rc<dyn Any>>,
    pub(crate) script: Option<Rc<ScriptState>>,
    pub(crate) invariants: Vec<(&'static str, RefCell<Box<Condition>>)>,
}

/// A function whose error says why an invariant does not hold.
type Condition = dyn FnMut() -> Result<(), String>;

impl Sim {
    pub(crate) fn new() -> Sim {
        let faults =
            NetworkFault::ALL.into_iter().filter(|fault| *fault != NetworkFault::SilentDrop).collect();
        Sim {
            plan: Plan::new(faults),
            programs: Vec::new(),
            files: None,
            real_paths: Vec::new(),
            shared: Vec::new(),
            script: None,
            invariants: Vec::new(),
        }
    }

    /// Adds a host that runs `main` at each start. Other hosts reach it by its name.
    ///
    /// `main` may run forever. If it returns a value, the tasks that it has spawned go on, and the host's
    /// steps get that value. If it returns an error, the test fails, unless the host may
    /// [`restart`](Role::restart).
    ///
    /// # Panics
    /// If the name is taken, or is not a valid name for a host.
    #[track_caller]
    pub fn host<S: 'static>(
        &mut self,
        name: &str,
        main: impl AsyncFn() -> Result<S> + 'static,
    ) -> Role<'_, S> {
        self.add_host(name, 0);
        self.add_role(RolePlan::new(name, RoleKind::Hosts, async move |_| main().await))
    }

    /// Adds hosts like that of [`host`](Sim::host), whose names end in 0, 1 and so on. `main` gets that
    /// number.
    ///
    /// # Panics
    /// As `host` does, and if `count` is 0.
    #[track_caller]
    pub fn hosts<S: 'static>(
        &mut self,
        name: &str,
        count: usize,
        main: impl AsyncFn(usize) -> Result<S> + 'static,
    ) -> Role<'_, S> {
        self.add_numbered_hosts(name, count);
        self.add_role(RolePlan::new(name, RoleKind::Hosts, main))
    }

    /// Adds numbered hosts that call `connect` after the [`warmup`](Sim::warmup). Their steps get its result.
    ///
    /// If `connect` has an [unknown outcome](crate::OrUnknown), the next step calls it again. Once it has
    /// succeeded, the client is kept even after errors, so that the test covers how it recovers.
    /// [`reconnect`](Role::reconnect) changes that.
    ///
    /// # Panics
    /// As [`hosts`](Sim::hosts) does.
    #[track_caller]
    pub fn clients<S: 'static>(
        &mut self,
        name: &str,
        count: usize,
        connect: impl AsyncFn(usize) -> Result<S> + 'static,
    ) -> Role<'_, S> {
        self.add_numbered_hosts(name, count);
        self.add_role(RolePlan::new(name, RoleKind::Clients, connect))
    }

    /// Adds a record of messages, for a queue or a subscription that makes these promises.
    ///
    /// # Panics
    /// If the name is taken, or is not one word.
    #[track_caller]
    pub fn channel(&mut self, name: &str, promises: impl IntoIterator<Item = Promise>) -> Channel {
        self.plan.add_channel(name, promises.into_iter().collect())
    }

    /// Returns a handle to plain data, such as a `Cell<u64>`, that a script finds by its type with
    /// [`Script::shared`](crate::Script::shared). Move a clone into each host that needs it.
    ///
    /// # Panics
    /// If a value of this type is shared already.
    #[track_caller]
    pub fn share<T: 'static>(&mut self, value: T) -> Rc<T> {
        let is_taken = self.shared.iter().any(|other| other.is::<T>());
        assert!(!is_taken, "two shared values have the type `{}`; put both in a struct", type_name::<T>());

        let value = Rc::new(value);
        self.shared.push(value.clone());
        value
    }

    /// Returns one of these values for a setting. The search tries each, and shrinking prefers the first. A
    /// saved failure keeps its value, and the report says whether the failure needs it. A script has the
    /// first.
    ///
    /// The values may change what hosts and steps do, but not which of them exist.
    ///
    /// # Panics
    /// If the name is taken or is not one word, or unless there are values and their `Debug` texts differ.
    #[track_caller]
    pub fn choose<T: Debug>(&mut self, name: &str, values: impl IntoIterator<Item = T>) -> T {
        self.plan.choose(name, values)
    }

    /// Adds a condition that must hold after every event. It returns a `bool`, or a `Result` whose error says
    /// what is wrong. It runs on no host, so it looks only at plain data that it shares with hosts and steps.
    pub fn always<H: Holds>(
        &mut self,
        name: &'static str,
        mut holds: impl FnMut() -> H + 'static,
    ) -> &mut Sim {
        self.invariants.push((name, RefCell::new(Box::new(move || to_result(holds())))));
        self
    }

    /// Allows further faults of the network.
    pub fn with_faults(&mut self, faults: impl IntoIterator<Item = NetworkFault>) -> &mut Sim {
        self.plan.faults.extend(faults);
        self
    }

    /// Rules out faults of the network that the code does not claim to survive.
    pub fn without_faults(&mut self, faults: impl IntoIterator<Item = NetworkFault>) -> &mut Sim {
        for fault in faults {
            self.plan.faults.remove(&fault);
        }
        self
    }

    /// Sets the time that hosts get to start, before any client, step or fault. The default is 100 ms.
    pub fn warmup(&mut self, time: Duration) -> &mut Sim {
        self.plan.warmup = time;
        self
    }

    /// Sets what a crash may leave of the files of each host. The default is [`Files::STRICT`], but
    /// [`Files::EXT4`] for hosts that lose power only because they sync a file.
    ///
    /// # Panics
    /// If it is [`Files::NONE`].
    #[track_caller]
    pub fn files(&mut self, model: Files) -> &mut Sim {
        assert!(model != Files::NONE, "every host has a disk; write `Files::STRICT` or `Files::EXT4`");
        self.files = Some(model);
        self
    }

    /// Lets the hosts read a real file, or all files of a real folder, although they would create it if it
    /// were missing, as with a default configuration. By default such a file counts as left from a real run,
    /// and the hosts do not see it.
    pub fn real_path(&mut self, path: impl Into<PathBuf>) -> &mut Sim {
        self.real_paths.push(path.into());
        self
    }

    #[track_caller]
    fn add_numbered_hosts(&mut self, name: &str, count: usize) {
        assert!(count > 0, "`{name}` has no host; write a count of at least 1");
        for index in 0..count {
            self.add_host(&format!("{name}{index}"), index);
        }
    }

    #[track_caller]
    fn add_host(&mut self, name: &str, index: usize) {
        assert_plain(name, "a host");
        let ip = to_ip(name);
        assert!(is_usable_name(name) && !ip.is_loopback(), "the name `{name}` is reserved; choose another");
        if let Some(other) = self.plan.hosts.iter().find(|other| to_ip(other.name) == ip) {
            panic!("the hosts `{}` and `{name}` would have the same address; rename one", other.name);
        }

        self.plan.add_host(name, index);
    }

    fn add_role<S>(&mut self, role: RolePlan) -> Role<'_, S> {
        Role::new(self.plan.add_role(role), self.programs.push_mut(ProgramPlan::default()))
    }

    pub(crate) fn program_of(&self, host: NodeId) -> &ProgramPlan {
        &self.programs[self.plan.hosts[host.index()].role]
    }
}
