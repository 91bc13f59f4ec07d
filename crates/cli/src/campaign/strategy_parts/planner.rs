//! What strategies can ask about a hunt: what the user has chosen, what the calibration has measured, and the
//! scenario for some settings.
//!
//! A setting that the user has given holds in every run. A strategy that needs another value is left out.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::scope::FaultScope;
use rumormill_engine::sim::fault::tcp::TCP_KINDS;
use rumormill_engine::sim::fault::{Fault, NemesisKind};
use rumormill_engine::sim::script::effect::Absence;
use rumormill_engine::sim::script::look::RequestOrder;
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_engine::sim::step::{Arrival, StepEvent, TaskClass, Transport};
use rumormill_engine::sim::{FileCall, PacketHost};
use rumormill_engine::workload::ReadOrWrite;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_programs::deployment::{KindName, REQUESTS};
use rumormill_search::plan::loads::{BATCH_SIZES, Load, choose_delay};
use rumormill_search::plan::pace::{Cost, Pace, RequestLog, to_time_limit};

use super::size::Size;
use super::{Basis, to_scope};
use crate::campaign::hunt_setup::Hunt;
use crate::campaign::save::has_key;
use crate::campaign::settings::event_budget::EventBudget;
use crate::campaign::settings::{LatencyShape, NodeKind, Settings, kinds};
use crate::campaign::strategy_parts::strategy::{Refusal, require};
use crate::failure::Failure;
use crate::registry::command;
use crate::results::hunt_result::{Calibrated, NotTried};

/// The least length of a short run, in intervals.
const SHORT_INTERVALS: u64 = 5;

/// The factor by which a dense run has more requests per second.
const DENSE_FACTOR: f64 = 3.0;

/// The bounds of a batch where requests are few. Large batches would leave most faults without any.
const SMALL_BATCH_SIZES: [u32; 2] = [1, 3];

/// The latency of nodes in Rust where steps matter.
/// Without one, all steps of a request would share one instant.
const STEP_LATENCY: Span = Span::from_millis(2);

/// The share of the measured capacity that a light load uses at most.
const LIGHT_SHARE: f64 = 0.25;

/// The least requests per second of a light load. Slower requests mostly wait for something else than a turn.
const MIN_LIGHT_RATE: f64 = 0.25;

/// What a calibration has found.
pub(crate) struct Measurements {
    /// The run without faults.
    pub(crate) calm: RequestLog,
    /// The usual tasks with their reads of the wall clock, if the hunt steps clocks.
    pub(crate) clock_tasks: Vec<UsualTask>,
    pub(crate) pace: Pace,
    /// Whether the system has used TCP at any time of these runs, such as at a start.
    pub(crate) has_tcp: bool,
    /// The outage with which some runs begin, if the failover after it is slow.
    pub(crate) opening: Option<Fault>,
}

/// A checked scenario, with the size of its load.
#[derive(Clone)]
pub(in crate::campaign) struct TimedScenario {
    pub(in crate::campaign) scenario: Scenario,
    pub(in crate::campaign) time_limit: Span,
    /// The time before the first fault.
    pub(in crate::campaign) delay: Span,
    /// Requests per second.
    pub(in crate::campaign) rate: f64,
}

/// A hunt whose calibration has ended.
pub(in crate::campaign) struct Planner<'a> {
    pub(in crate::campaign) hunt: &'a Hunt<'a>,
    /// The settings as the user has given them, and the kinds of faults that the calibration has added or
    /// removed.
    pub(in crate::campaign) given: Settings,
    pub(in crate::campaign) measured: Measurements,
    pub(in crate::campaign) basis: Basis,
    /// The length and the requests per second of a run of medium size.
    pub(in crate::campaign) time_limit: Span,
    pub(in crate::campaign) rate: f64,
    /// The kinds that the hunt would draw if the system used TCP.
    needless_kinds: Vec<NemesisKind>,
}

/// Lets a fault come between any two steps of the runs with these settings, as far as they are open.
pub(in crate::campaign) fn separate_steps(settings: &mut Settings) {
    settings.separates_changes = true;
    if matches!(settings.nodes, NodeKind::Rust) && settings.is_latency_open() {
        settings.network.mean_latency.get_or_insert(STEP_LATENCY);
    }
}

impl Measurements {
    /// Returns whether the nodes are async ones that use byte streams, which only a run shows.
    fn has_streams(&self, nodes: NodeKind) -> bool {
        matches!(nodes, NodeKind::Rust) && self.has_tcp
    }
}

impl<'a> Planner<'a> {
    pub(in crate::campaign) fn new(
        hunt: &'a Hunt<'a>,
        mut given: Settings,
        measured: Measurements,
    ) -> Result<Self, Failure> {
        // Only a run shows whether a node in Rust without files says when it syncs.
        let has_default_kinds = hunt.named_kinds.iter().all(kinds::is_strategy);
        if matches!(given.nodes, NodeKind::Rust)
            && !given.has_rust_files
            && measured.calm.has_syncs
            && has_default_kinds
        {
            given.faults.kinds.push(NemesisKind::SlowSync);
            if given.faults.kinds.contains(&NemesisKind::Crash) {
                given.faults.kinds.push(NemesisKind::CrashInSync);
            }
        }

        if measured.has_streams(given.nodes) && given.faults.has_all {
            given.faults.kinds.retain(|kind| !TCP_KINDS.contains(kind));
            given.faults.kinds.extend(TCP_KINDS);
        }

        let needless_kinds = list_needless_kinds(hunt, &given, &measured);
        given.faults.excluded.extend(&needless_kinds);

        let unit = given.faults.interval.unwrap_or(measured.pace.to_unit());
        let Load { time_limit, rate } = choose_load(&given, unit, measured.calm.measure_cost());
        let rate = given.load.rate.unwrap_or(rate);

        let basis = Basis {
            nodes: given.nodes,
            kinds: Vec::new(),
            unit,
            usual: Vec::new(),
            variants: Vec::new(),
            opening: None,
            places_requests: false,
            request_order: None,
            reads: Vec::new(),
            judges_only_at_end: false,
            draws_disk: kinds::draws_disk(&given),
        };

        let mut planner = Planner { hunt, given, measured, basis, time_limit, rate, needless_kinds };
        planner.fill_basis()?;
        Ok(planner)
    }

    fn fill_basis(&mut self) -> Result<(), Failure> {
        self.basis.usual =
            Size::ALL.into_iter().map(|size| self.load_usual(size)).collect::<Result<_, _>>()?;

        let mut kinds = self.largest().nemesis.clone().unwrap_or_default().kinds;
        // Where they can, long outages have runs of their own.
        let has_own_runs = |kind| kind == NemesisKind::LongOutage && self.require_long_runs().is_ok();
        kinds.retain(|kind| !kinds::is_strategy(kind) && !has_own_runs(*kind));
        self.basis.kinds = kinds;
        self.basis.variants = super::variants::list_variants(self);

        // Faults end with the load, and a written one that would outlast it gets a warning.
        let end = Time::ZERO + self.largest().warmup + self.basis.usual(Size::Short).time_limit;
        if let Some(fault) = self.measured.opening.clone()
            && self.given.faults.delay.is_none()
            && fault.at < end
        {
            self.basis.opening = Some(Fault { lasts: fault.lasts.min(Some(end.since(fault.at))), ..fault });
        }

        self.basis.places_requests = self.given.nodes.system_file().is_some()
            && self.given.load.rate.is_none()
            && self.require_open_load().is_ok();

        if let Some(file) = self.given.nodes.system_file() {
            let has_own_requests = self.given.workload == REQUESTS;
            self.basis.judges_only_at_end = has_own_requests && !file.checks.is_empty();
            if self.measured.calm.has_requests() && self.largest().operations.is_none() {
                let order = if has_own_requests { RequestOrder::Fixed } else { RequestOrder::Free };
                self.basis.request_order = Some(order);
            }
        }

        for task in &self.measured.calm.tasks {
            if task
                .steps
                .first()
                .is_some_and(|(step, _)| step.class == TaskClass::Request(ReadOrWrite::Reads))
            {
                self.basis.reads.push(task.name.clone());
            }
        }
        Ok(())
    }

    pub(in crate::campaign) fn to_calibrated(&self) -> Calibrated {
        let limits = [Size::Short, Size::Dense].map(|size| self.basis.usual(size).time_limit.as_nanos());
        Calibrated {
            pace: self.measured.pace,
            unit_ns: self.basis.unit.as_nanos(),
            time_limit_ns: self.time_limit.as_nanos(),
            time_limits_ns: Some(limits),
            rate: self.rate,
            stress: None,
            runs_for_steps: None,
        }
    }

    /// Returns what the hunt leaves out because of what it has measured, apart from whole strategies.
    pub(in crate::campaign) fn list_untried(&self) -> Vec<NotTried> {
        let to_entry = |kind: &NemesisKind| NotTried::new(kinds::name_of(*kind), "the system used only UDP");
        let mut entries: Vec<_> = self.needless_kinds.iter().map(to_entry).collect();
        if self.measured.has_streams(self.given.nodes) {
            entries.extend(kinds::list_untried_among(&TCP_KINDS, &self.given));
        }

        let mut steps = self.measured.calm.tasks.iter().flat_map(|task| &task.steps);
        let changes_files = steps.any(|(step, _)| matches!(step.event, StepEvent::Change(_)));
        if changes_files && !self.given.has_rust_files && self.given.nodes.system_file().is_none() {
            entries.push(NotTried::new("a fault between any two file calls", "needs a system file"));
        }
        entries
    }

    /// Returns the scenario of the largest runs, which has the nemesis.
    pub(in crate::campaign) fn largest(&self) -> &Scenario {
        &self.basis.usual(Size::Dense).scenario
    }

    /// Returns where faults may happen if a run has all nodes.
    pub(in crate::campaign) fn to_scope(&self) -> FaultScope {
        let mut scenario = self.largest().clone();
        if let Some(system) = &mut scenario.system {
            system.draws_counts = false;
        }
        to_scope(self.given.nodes, &scenario)
    }

    /// Returns the ways in which the kinds of the hunt may take some node away.
    pub(in crate::campaign) fn list_absences(&self) -> Vec<Absence> {
        let mut kinds = self.basis.kinds.clone();
        // Among the defaults, `kill-all` stands for all kills.
        // By its name it does not allow that of a single node.
        let allows_one = !self.is_named(NemesisKind::KillAll) || self.largest().nodes == 1;
        if kinds.contains(&NemesisKind::KillAll) && !kinds.contains(&NemesisKind::Kill) && allows_one {
            kinds.push(NemesisKind::Kill);
        }

        let scope = self.to_scope();
        let is_allowed = |absence: &Absence| {
            scope
                .served
                .iter()
                .copied()
                .chain(scope.nodes.iter())
                .any(|node| absence.is_allowed(node, &scope))
        };

        kinds.into_iter().flat_map(Absence::list_of).copied().filter(is_allowed).collect()
    }

    /// Returns whether the calibration has seen anything that a kind of fault could touch.
    pub(in crate::campaign) fn can_touch(&self, kind: NemesisKind) -> bool {
        let calm = &self.measured.calm;
        let has_step = |tasks: &[UsualTask], events: &[StepEvent]| {
            tasks.iter().flat_map(|task| &task.steps).any(|(step, _)| events.contains(&step.event))
        };

        match kind {
            NemesisKind::ClockStep => has_step(&self.measured.clock_tasks, &[StepEvent::ClockRead]),
            NemesisKind::Disk => calm.has_syncs,
            NemesisKind::FullDisk => has_step(
                &calm.tasks,
                &[FileCall::Create, FileCall::Write, FileCall::Extend].map(StepEvent::Change),
            ),
            NemesisKind::KillChild => calm.has_children,
            NemesisKind::Lookups | NemesisKind::NewAddress => list_arrivals(&calm.tasks).next().is_some(),
            _ if TCP_KINDS.contains(&kind) => self.measured.has_tcp,
            _ => true,
        }
    }

    /// Returns the nodes of the roles whose nodes have exchanged messages without faults.
    pub(in crate::campaign) fn list_replicas(&self) -> Vec<NodeId> {
        let roles = rumormill_engine::scenario::system::roles_of(self.largest());
        let mut names = Vec::new();
        for arrival in list_arrivals(&self.measured.calm.tasks) {
            if let (PacketHost::Node(src), PacketHost::Node(dst)) = (arrival.src, arrival.dst)
                && src != dst
                && roles.name_of(src) == roles.name_of(dst)
            {
                names.push(roles.name_of(src));
            }
        }

        (0..self.largest().nodes).map(NodeId).filter(|node| names.contains(&roles.name_of(*node))).collect()
    }

    /// Returns the time that each message of the usual tasks has taken on the network.
    /// That of a node to itself does not count, because no latency applies to it.
    pub(in crate::campaign) fn list_latencies(&self) -> impl Iterator<Item = Span> {
        let steps = self.measured.calm.tasks.iter().flat_map(|task| &task.steps);
        steps.filter_map(|(step, _)| match step.event {
            StepEvent::Arrival(arrival) if arrival.src != arrival.dst => Some(step.at.since(arrival.sent)),
            _ => None,
        })
    }

    /// Refuses unless the hunt, and not the nemesis, may choose when its faults begin.
    pub(in crate::campaign) fn require_open_faults(&self) -> Result<(), Refusal> {
        let named = &self.hunt.named_kinds;
        // Both together are the default, which `all` also names.
        let has_one = named.contains(&NemesisKind::Swarm) != named.contains(&NemesisKind::Reactive);
        // The kinds of a file say how its own runs combine faults, which does not contradict other ways.
        let in_file = self.given.scenario_file.as_ref().and_then(|file| file.get("nemesis.kinds")?.ok());
        let is_chosen = has_one && in_file.as_ref() != Some(named);
        require(
            !is_chosen,
            Refusal::Choice("an option names only one of swarm and reactive; add the other"),
        )?;
        require(self.largest().nemesis.is_some(), Refusal::Choice("--set removes the nemesis"))?;

        // Churn changes the members for the whole run, which only the nemesis can do.
        require(
            !self.basis.kinds.contains(&NemesisKind::Churn),
            Refusal::Choice("the kinds have churn; leave it out"),
        )
    }

    /// Refuses unless scripts may fire one fault after the other.
    pub(in crate::campaign) fn require_scripts(&self) -> Result<(), Refusal> {
        self.require_open_faults()?;
        let is_limited =
            self.given.scenario_file.as_ref().is_some_and(|file| has_key(file, "nemesis.max_faults"))
                || (self.given.replaces("nemesis.max_faults")
                    && self.largest().nemesis.iter().any(|nemesis| nemesis.max_faults.is_some()));
        require(!is_limited, Refusal::Choice("max_faults is given; leave it out"))?;
        require(
            self.given.load.availability.is_none(),
            Refusal::Choice("--availability is given; leave it out"),
        )?;
        require(self.given.workload != command::NAME, Refusal::System("the command is one long request"))
    }

    /// Refuses unless runs may differ in length.
    pub(in crate::campaign) fn require_open_length(&self) -> Result<(), Refusal> {
        self.given.explain_fixed_length().map_or(Ok(()), |reason| Err(Refusal::Choice(reason)))
    }

    /// Refuses unless runs may be long enough for a long outage. A user who names that kind asks for them.
    pub(in crate::campaign) fn require_long_runs(&self) -> Result<(), Refusal> {
        let is_asked_for = self.is_named(NemesisKind::LongOutage) && self.given.explain_bounds().is_none();
        if is_asked_for { Ok(()) } else { self.require_open_length() }
    }

    /// Returns whether an option or a file names a kind of fault.
    pub(in crate::campaign) fn is_named(&self, kind: NemesisKind) -> bool {
        let in_file = self.given.nodes.servers().map_or_default(|file| &file.faults.kinds[..]);
        self.hunt.named_kinds.contains(&kind) || in_file.contains(&KindName::One(kind))
    }

    /// Refuses unless the hunt may give a run a load of its own, apart from its rate.
    pub(in crate::campaign) fn require_open_load(&self) -> Result<(), Refusal> {
        require(self.given.workload != command::NAME, Refusal::System("the command is one long request"))?;
        self.require_open_length()?;
        require(self.largest().faults.is_empty(), Refusal::Choice("each run has an upgrade"))
    }

    /// Returns the rate of a run that would like this one.
    /// That of a system file is only the most that is sent.
    pub(in crate::campaign) fn choose_rate(&self, wanted: f64) -> f64 {
        match self.given.load.rate {
            Some(rate) if self.is_rate_given() => rate,
            Some(rate) => rate.min(wanted),
            None => wanted,
        }
    }

    /// Like [`choose_rate`](Planner::choose_rate), but well below the capacity of the system, so that it is
    /// often idle.
    pub(in crate::campaign) fn choose_light_rate(&self, wanted: f64) -> f64 {
        let light = LIGHT_SHARE * self.measured.calm.measure_least_capacity();
        self.choose_rate(wanted.min(((light * 100.0).floor() / 100.0).max(MIN_LIGHT_RATE)))
    }

    /// Returns whether every run must have the usual rate.
    pub(in crate::campaign) fn is_rate_given(&self) -> bool {
        self.given.load.rate != self.given.nodes.servers().and_then(|deployment| deployment.clients.rate)
    }

    /// Returns the length of a run that would like this one, but can afford to idle only for so long.
    pub(in crate::campaign) fn choose_length(&self, wanted: Span) -> Span {
        if self.require_open_load().is_err() {
            return self.time_limit;
        }
        let affordable = self.measured.calm.measure_cost().to_affordable_time();
        self.given.faults.delay.unwrap_or_default() + wanted.min(affordable).max(self.time_limit)
    }

    /// Returns the scenario of some settings, with this load.
    pub(in crate::campaign) fn load(
        &self,
        mut settings: Settings,
        time_limit: Span,
        rate: f64,
    ) -> Result<TimedScenario, Failure> {
        settings.load.time_limit = Some(time_limit);
        settings.load.rate = Some(rate);
        let interval = *settings.faults.interval.get_or_insert(self.basis.unit);
        let delay = *settings.faults.delay.get_or_insert(choose_delay(interval, time_limit));

        let mut scenario = (self.hunt.load)(&settings)?;
        if let Some(budget) = EventBudget::new(&settings) {
            budget.apply(
                &mut scenario,
                Some(self.measured.calm.measure_cost()),
                rate,
                time_limit.as_secs_f64(),
            );
        }

        let delay = scenario.nemesis.as_ref().map_or(delay, |nemesis| nemesis.delay);
        Ok(TimedScenario { scenario, time_limit, delay, rate })
    }

    /// Returns a scenario whose faults all come from scripts.
    pub(in crate::campaign) fn load_for_scripts(
        &self,
        time_limit: Span,
        rate: f64,
    ) -> Result<TimedScenario, Failure> {
        // The nemesis implies the ranges of the load, so it is loaded, too.
        let mut timed = self.load_with_steps(self.given.clone(), time_limit, rate)?;
        timed.scenario.nemesis = None;
        Ok(timed)
    }

    /// Like [`load`](Planner::load), but a fault can come between any two steps.
    pub(in crate::campaign) fn load_with_steps(
        &self,
        mut settings: Settings,
        time_limit: Span,
        rate: f64,
    ) -> Result<TimedScenario, Failure> {
        separate_steps(&mut settings);
        // Nodes that must survive slow links must also survive messages that overtake each other.
        let is_latency_drawn = self.given.network.mean_latency != settings.network.mean_latency;
        if is_latency_drawn && self.basis.kinds.contains(&NemesisKind::Slow) {
            settings.network.latency_shape.get_or_insert(LatencyShape::Exponential);
        }
        self.load(settings, time_limit, rate)
    }

    fn load_usual(&self, size: Size) -> Result<TimedScenario, Failure> {
        let mut time_limit = self.time_limit;
        if self.require_open_length().is_ok() {
            let has_upgrade =
                self.given.nodes.system_file().is_some_and(|file| file.to_upgrade(time_limit).is_some());
            let short = Span::from_nanos(self.basis.unit.as_nanos().saturating_mul(SHORT_INTERVALS));
            time_limit = match size {
                Size::Short if !has_upgrade => time_limit
                    .min(short + self.given.faults.delay.unwrap_or_default())
                    .max(limit_of_file(&self.given)),
                Size::Short | Size::Medium => time_limit,
                Size::Long | Size::Dense => time_limit + time_limit,
            };
        }

        let is_costly = self.given.nodes.servers().is_some();
        let is_sparse = is_costly && self.given.load.rate.is_none();
        let rate = if size == Size::Dense && is_sparse { DENSE_FACTOR * self.rate } else { self.rate };

        let mut settings = self.given.clone();
        settings.load.batch =
            Some(if is_sparse && size != Size::Dense { SMALL_BATCH_SIZES } else { BATCH_SIZES });
        let usual = self.load(settings, time_limit, rate)?;
        Ok(if is_costly && size != Size::Dense { self.with_few_clients(usual) } else { usual })
    }

    /// Keeps the least number of clients with which requests can overlap, unless the user has chosen a range.
    /// Each client is a process.
    pub(in crate::campaign) fn with_few_clients(&self, mut timed: TimedScenario) -> TimedScenario {
        let is_given = self.given.load.varies
            || self.given.scenario_file.is_some()
            || self.given.replaces("load_ranges");
        if let Some(ranges) = &mut timed.scenario.load_ranges
            && !is_given
        {
            ranges.concurrency = ranges.concurrency.map(|[least, _]| [least.max(2); 2]);
        }
        timed
    }
}

/// Returns the load of a run of medium size, if its rate is open.
fn choose_load(given: &Settings, unit: Span, cost: Cost) -> Load {
    let request_counts = match given.nodes {
        NodeKind::Rust => {
            return Load::usual(unit, given.faults.delay.unwrap_or_default(), given.load.time_limit, cost);
        }
        NodeKind::Program { .. } => 150.0..=200.0,
        NodeKind::Servers(_) => 80.0..=120.0,
    };
    let time_limit = given.load.time_limit.unwrap_or(to_time_limit(unit).max(limit_of_file(given)));
    Load { time_limit, rate: cost.to_rate(time_limit.as_secs_f64(), request_counts) }
}

fn limit_of_file(settings: &Settings) -> Span {
    settings.nodes.system_file().and_then(|file| file.time_limit).unwrap_or_default()
}

fn list_arrivals(tasks: &[UsualTask]) -> impl Iterator<Item = Arrival> {
    let steps = tasks.iter().flat_map(|task| &task.steps);
    steps.filter_map(
        |(step, _)| if let StepEvent::Arrival(arrival) = step.event { Some(arrival) } else { None },
    )
}

/// Returns the kinds of TCP that the hunt would draw by default, if the system has used only UDP.
fn list_needless_kinds(hunt: &Hunt<'_>, given: &Settings, measured: &Measurements) -> Vec<NemesisKind> {
    let transports: Vec<_> = list_arrivals(&measured.calm.tasks).map(|arrival| arrival.transport).collect();
    let is_only_udp = !measured.has_tcp
        && !transports.is_empty()
        && transports.iter().all(|transport| *transport == Transport::Datagram);
    let is_chosen = !hunt.named_kinds.iter().all(kinds::is_strategy)
        || kinds::has_all(given)
        || given.nodes.system_file().is_some_and(|file| !file.faults.kinds.is_empty());
    if !is_only_udp || is_chosen {
        return Vec::new();
    }

    kinds::to_drawn(given).into_iter().filter(|kind| TCP_KINDS.contains(kind)).collect()
}
