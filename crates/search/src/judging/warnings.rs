//! Warnings: reasons why a passing verdict proves little, such as faults without effect or clients without
//! responses.
//!
//! Saved scenarios expect `"warnings": 0`, and must keep passing when new warnings are added. The figure
//! `warnings` therefore counts only those of the first release: faults and deviations without effect, and too
//! few results. The figure `all_warnings` counts every warning.

use std::fmt;
use std::mem::{Discriminant, discriminant};

use rumormill_engine::base::figure::Metric;
use rumormill_engine::base::hash::hash_of;
use rumormill_engine::base::id::{Members, NodeId};
use rumormill_engine::base::rounded::format_time;
use rumormill_engine::base::text::format_count;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::SettingsReview;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::{Fault, FaultKind, Nemesis, NemesisKind};
use rumormill_engine::sim::network::Latency;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::time_to_all::{IDLE_MESSAGES, IDLE_RATE, Idle};
use rumormill_engine::workload::{Evidence, Problem, Verdict};
use rumormill_harness::panics::catch_node_panic;
use rumormill_node::node::ambient::AmbientKind;

use super::Summary;
use super::fault_effects::{FaultEffect, NoEffectCause, fault_effects};
use super::figures::{ALL_WARNINGS, WARNINGS};
use super::rare_paths::list_unknown_paths;
use super::stats::ResponseCounts;
use super::summary::Finding;

mod cause;
pub mod groups;

pub use cause::WarningCause;

/// What follows the name of the key or the option that gives a date to a node which cannot see it.
pub const DATE_WITHOUT_EFFECT: &str = "has no effect, because the node does not set `AMBIENT`, and so has no \
    virtual date. Set it to `rumormill_ambient::VIRTUAL`, or remove the date";

/// The time for which a diagram shows endless messages, after nothing is new to any node.
const ENDLESS_SAMPLE: Span = Span::from_millis(500);

/// What a warning is about, the most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum WarningTopic {
    /// The verdict leaves out some operations, nodes or rules.
    LeftOut,
    /// The nodes or their settings are questionable. Such a warning may also explain a failure.
    Nodes,
    /// A fault had no effect, or the network is not as intended.
    Faults,
}

/// What similar warnings have in common. Reports show one warning of a kind, and count the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct WarningKind {
    /// What the warnings are about.
    pub topic: WarningTopic,
    /// Whether they only say that a random kind of fault did nothing in this run.
    /// It may do so in other seeds.
    pub is_about_drawn_kind: bool,
    cause: u64,
}

impl WarningKind {
    /// Returns the kind of all warnings about the nodes that have this cause, such as the variant of an enum.
    pub fn of<T: WarningCause>(cause: &T) -> WarningKind {
        WarningKind::about(WarningTopic::Nodes, cause)
    }

    /// Returns the kind of the warning that a listed fault with this name had no effect.
    pub fn of_idle_fault(name: &'static str, cause: NoEffectCause) -> WarningKind {
        WarningKind::about(WarningTopic::Faults, &(name, cause))
    }

    /// Returns the kind of all warnings with this topic and this cause.
    pub fn about<T: WarningCause>(topic: WarningTopic, cause: &T) -> WarningKind {
        WarningKind { topic, is_about_drawn_kind: false, cause: hash_of(&(T::ID, cause)) }
    }
}

/// Returns whether this is the kind of the warning that few operations had a result.
fn is_about_few_results(kind: WarningKind) -> bool {
    kind == Warning::FewResults { invoked: 0, answered: 0, noun: "", dropped: 0 }.kind()
}

/// Adds warnings with their kinds to a summary.
pub fn add_warnings(summary: &mut Summary, warnings: impl IntoIterator<Item = (String, WarningKind)>) {
    for (text, kind) in warnings {
        summary.warnings.push(text.clone());
        summary.warning_kinds.insert(text, kind);
    }
}

const DIFFERING_RUNS: &str = "differing runs";

/// Returns whether this is the kind of the warning that a node is not deterministic.
pub fn is_about_differing_runs(kind: WarningKind) -> bool {
    kind == WarningKind::of(&DIFFERING_RUNS)
}

/// Warns that a repetition of a run of nodes in Rust was another run, unless the summary already does.
pub fn warn_of_differing_runs(summary: &mut Summary) {
    const TEXT: &str = "the node is not deterministic, so this run may not repeat. `--check-determinism` shows \
        the first difference, and the usual causes";

    if !summary.warning_kinds.values().any(|kind| is_about_differing_runs(*kind)) {
        add_warnings(summary, [(TEXT.to_owned(), WarningKind::of(&DIFFERING_RUNS))]);
    }
}

/// When a nemesis could inject faults, and when the run left no more time for them.
#[derive(Clone, Copy)]
struct NemesisTiming {
    interval: Span,
    delay: Span,
    /// The time from the start of the load to the end of the storm, or of the run if that ended first.
    available: Span,
}

impl NemesisTiming {
    /// Returns what the user can change so that the nemesis injects faults before the load ends.
    fn advice(self) -> &'static str {
        if self.delay.is_zero() {
            "Shorten `nemesis.interval` (--nemesis-interval), or run longer"
        } else if self.delay >= self.available {
            "Shorten `nemesis.delay` (--nemesis-delay), or run longer"
        } else {
            "Shorten `nemesis.delay` or `nemesis.interval` (--nemesis-delay, --nemesis-interval), or run longer"
        }
    }
}

impl fmt::Display for NemesisTiming {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NemesisTiming { interval, delay, available } = *self;
        if !delay.is_zero() {
            write!(f, "its delay is {delay} and ")?;
        }
        write!(f, "its interval is {interval} on average, but the load lasts only {available}")
    }
}

/// A warning about the faults, the network or the results of a run. `Display` writes its message.
/// Stored hunts have hashes of the positions of these variants, so add a new one at the end.
enum Warning<'a> {
    IneffectiveFault { index: usize, name: &'static str, cause: NoEffectCause },
    ShortenedFault { index: usize, name: &'static str, written_end: Time, storm_end: Time },
    NoNemesisFaults(NemesisTiming),
    NoFaultsOfKind { kind: NemesisKind, timing: NemesisTiming },
    EndedBeforeFaults { ended: Time, first_fault: Time, timing: NemesisTiming },
    IneffectiveKind { kind: NemesisKind, count: u64, cause: NoEffectCause },
    MissedDeviation { index: usize, deviation: &'a Deviation },
    FewResults { invoked: u64, answered: u64, noun: &'static str, dropped: u64 },
    NoRegion(NodeId),
    EndlessMessages(Idle),
    LimitedSetback { index: usize, at: Time },
    MissedSteps { first_id: u32, count: usize },
}

impl WarningCause for Discriminant<Warning<'_>> {
    const ID: &'static str = "core::mem::Discriminant<rumormill_core::run::warnings::Warning<'_>>";
}

impl WarningCause for (Discriminant<Warning<'_>>, NemesisKind) {
    const ID: &'static str = "(core::mem::Discriminant<rumormill_core::run::warnings::Warning<'_>>, rumormill_core::sim::fault::nemesis::NemesisKind)";
}

impl WarningCause for (&str, NoEffectCause) {
    const ID: &'static str = "(&str, rumormill_core::run::fault_effects::NoEffectCause)";
}

impl Warning<'_> {
    /// Returns the kind under which reports group this warning with similar ones.
    fn kind(&self) -> WarningKind {
        use WarningTopic::{Faults, LeftOut, Nodes};
        let variant = discriminant(self);
        match *self {
            Warning::FewResults { .. } => WarningKind::about(LeftOut, &variant),
            Warning::EndlessMessages(_) => WarningKind::about(Nodes, &variant),
            Warning::IneffectiveFault { name, cause, .. } => WarningKind::of_idle_fault(name, cause),
            Warning::NoFaultsOfKind { kind, .. } | Warning::IneffectiveKind { kind, .. } => {
                WarningKind { is_about_drawn_kind: true, ..WarningKind::about(Faults, &(variant, kind)) }
            }
            Warning::NoNemesisFaults(_)
            | Warning::ShortenedFault { .. }
            | Warning::LimitedSetback { .. }
            | Warning::EndedBeforeFaults { .. }
            | Warning::MissedDeviation { .. }
            | Warning::MissedSteps { .. }
            | Warning::NoRegion(_) => WarningKind::about(Faults, &variant),
        }
    }
}

impl fmt::Display for Warning<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name_of = |kind: NemesisKind| format!("`{}`", kind.name());
        match *self {
            Warning::IneffectiveFault { index, name, cause } => {
                write!(f, "faults[{index}] ({name}) had no effect: {}", cause.reason())
            }
            Warning::ShortenedFault { index, name, written_end, storm_end } => write!(
                f,
                "faults[{index}] ({name}) should last until {}, but faults end with the load, at {}. Raise `time_limit`, or shorten the fault",
                format_time(written_end),
                format_time(storm_end)
            ),
            Warning::LimitedSetback { index, at } => write!(
                f,
                "faults[{index}] sets a clock back by less than it says, because it begins at {}, and no clock shows a time before 0. Let it \
                 begin later, or set the other clocks ahead",
                format_time(at)
            ),
            Warning::NoNemesisFaults(timing) => {
                write!(f, "the nemesis injected no faults: {timing}. {}", timing.advice())
            }
            Warning::NoFaultsOfKind { kind, timing } => {
                let name = name_of(kind);
                let advice = timing.advice();
                write!(f, "the nemesis injected no {name} faults: {timing}. {advice}")
            }
            Warning::EndedBeforeFaults { ended, first_fault, timing } => {
                let ended = format_time(ended);
                let first = format_time(first_fault);
                let advice = timing.advice();
                write!(f, "the run ended at {ended}, before the first fault at {first}. {advice}")
            }
            Warning::IneffectiveKind { kind, count, cause } => {
                let faults = format_count(count, &format!("{} fault", name_of(kind)));
                write!(
                    f,
                    "the nemesis injected {faults} without effect: {}. {}",
                    cause.reason(),
                    advice_for(cause)
                )
            }
            Warning::MissedDeviation { index, deviation } => {
                write!(
                    f,
                    "deviations[{index}] had no effect: its message or input did not occur ({deviation})"
                )
            }
            Warning::MissedSteps { first_id, count } => {
                let steps = format_count(count as u64, "step");
                write!(
                    f,
                    "{steps} of `order` had no input or no time left, first that with the id {first_id}"
                )
            }
            Warning::FewResults { invoked, answered, noun, dropped } => {
                write!(f, "only {answered} of {invoked} {noun} had a result")?;
                if dropped > 0 {
                    write!(f, "; {} arrived while the node was down", format_count(dropped, "request"))?;
                }
                write!(f, ". The verdict covers only these")
            }
            Warning::NoRegion(node) => write!(
                f,
                "{node} is in no region, so its messages take no time, and values can take a short cut over it: name it in a region, or set \
                 network.latency"
            ),
            Warning::EndlessMessages(Idle { since, messages, .. }) => write!(
                f,
                "the nodes never stop sending: after {:.3} s nothing was new to any of them, but they sent {messages} more messages until the \
                 end of the run. Each one was sent because another one arrived, so this never ends. Forward only what is new to the node",
                since.as_nanos() as f64 / 1e9
            ),
        }
    }
}

impl Summary {
    /// Records whether external programs never stop sending. Checks only if they sent messages after
    /// converging.
    #[must_use]
    pub fn check_endless_messages(mut self, sends_forever: impl FnOnce() -> bool) -> Summary {
        if let Some(idle) = &mut self.idle
            && idle.messages > 0
        {
            // A panic after the end of the run does not make the run fail.
            idle.is_endless = catch_node_panic(sends_forever).unwrap_or(false);
        }
        self
    }

    /// Fails a run whose external programs answer each other for longer than any backlog explains. A shorter
    /// exchange is [a warning](Summary::check_endless_messages).
    pub fn fail_by_endless_messages(&mut self) {
        let Some(idle) = self.idle else { return };
        let text = format!(
            "livelock: {}. If the nodes are meant to be that busy, set max_events to 200000000",
            Warning::EndlessMessages(idle)
        );

        let problem = Problem::new(ProblemKind::Livelock, text);
        let evidence = Some(Evidence::at(self.storm_end.max(idle.since) + ENDLESS_SAMPLE, Vec::new()));
        self.verdict = Verdict::Fail;
        self.insert_finding(0, Finding { problem, evidence });
    }

    /// Adds a warning for each setting that the protocol does not use as written, and for each listed rare
    /// path about which no node has asked.
    /// Call it before [`with_run_warnings`](Summary::with_run_warnings), which counts the warnings.
    pub(crate) fn with_setting_warnings(mut self, scenario: &Scenario, review: &SettingsReview) -> Summary {
        let name = &scenario.protocol.name;
        self.warnings.extend(review.warnings.iter().map(|warning| format!("protocol.{name}.{warning}")));
        self.warnings.extend(list_unknown_paths(scenario, &self));
        self
    }

    /// Adds a warning if the scenario has a date that its nodes in Rust cannot see.
    /// Call it before [`with_run_warnings`](Summary::with_run_warnings), which counts the warnings.
    pub(crate) fn with_date_warning(mut self, scenario: &Scenario, ambient: AmbientKind) -> Summary {
        if scenario.start_date.is_some() && ambient == AmbientKind::Real {
            self.warnings.push(format!("start_date {DATE_WITHOUT_EFFECT}"));
        }
        self
    }

    /// Adds the warnings for this run of `scenario`.
    #[must_use]
    pub fn with_run_warnings(self, scenario: &Scenario) -> Summary {
        let newer_warnings = self.warnings.len() as u64;
        self.with_warnings(newer_warnings, scenario)
    }

    /// Adds the warnings about a run, and the figures `all_warnings` and `warnings`.
    ///
    /// The figure `warnings` counts only the kinds that the first release had, so that saved bounds keep
    /// holding. `newer_warnings` says how many of the warnings that are already listed are of other kinds.
    ///
    /// This is the last step of every engine. So it also fails a run in which nodes did not answer the final
    /// request, and adds the row of varied settings and the figures for idle messages.
    pub fn with_warnings(mut self, mut newer_warnings: u64, scenario: &Scenario) -> Summary {
        newer_warnings += self.check_coverage(scenario);
        self.list_varied_settings(scenario);
        let members = scenario.members();
        self.measure_idle(members.present_count());

        let (mut warnings, newer_fault_warnings) = self.fault_warnings(scenario);
        newer_warnings += newer_fault_warnings;
        for &index in &self.missed {
            if let Some(deviation) = scenario.deviations.get(index) {
                warnings.push(Warning::MissedDeviation { index, deviation });
            }
        }

        if let Some(warning) = self.find_few_results() {
            warnings.push(warning);
        }

        // The first release had none of the following kinds.
        let count_before = warnings.len();
        if let Some(&first_id) = self.missed_steps.first() {
            warnings.push(Warning::MissedSteps { first_id, count: self.missed_steps.len() });
        }
        if let Some(warning) = self.find_shortened_fault(scenario) {
            warnings.push(warning);
        }
        // The faults of a scenario that lists its requests were drawn or shrunk.
        if scenario.operations.is_none() {
            warnings.extend(self.find_limited_setback(scenario));
        }
        if let Some(warning) = no_region_warning(scenario, &members) {
            warnings.push(warning);
        }
        if let Some(idle) = self.idle
            && idle.is_endless
        {
            warnings.push(Warning::EndlessMessages(idle));
        }
        newer_warnings += (warnings.len() - count_before) as u64;

        add_warnings(&mut self, warnings.iter().map(|warning| (warning.to_string(), warning.kind())));
        let total = self.warnings.len() as u64;
        self.metrics.push((WARNINGS, Metric::Count(total - newer_warnings)));
        self.metrics.push((ALL_WARNINGS, Metric::Count(total)));
        self
    }

    /// Returns a warning if fewer than half of the operations of the load had a result.
    fn find_few_results(&self) -> Option<Warning<'static>> {
        let ResponseCounts { invoked, answered, are_reads } = self.stats.load_responses;
        if 2 * answered >= invoked {
            return None;
        }

        // Other rows of a report count all operations, so a part of them has another name.
        let noun = if invoked == self.stats.outcomes().iter().sum::<u64>() {
            "operations"
        } else if are_reads {
            "reads during the load"
        } else {
            "writes during the load"
        };
        Some(Warning::FewResults { invoked, answered, noun, dropped: self.counters.requests_dropped })
    }

    /// Returns the warnings about faults without effect, and how many of them the figure `warnings` does not
    /// count.
    fn fault_warnings(&self, scenario: &Scenario) -> (Vec<Warning<'static>>, u64) {
        let mut warnings = Vec::new();
        let mut newer_count = 0;
        let mut nemesis_faults = Vec::new();
        for (index, (fault, effect)) in self.faults.iter().zip(fault_effects(self, scenario)).enumerate() {
            let cause = match effect {
                // A fault that a failure has cut short needs no advice. It still gets a warning if the figure
                // `warnings` counts it, because that figure must not change.
                FaultEffect::None(cause) if !self.stopped_at_failure() || self.is_counted(fault, cause) => {
                    Some(cause)
                }
                FaultEffect::None(_) | FaultEffect::TookEffect => None,
            };
            // The faults of the nemesis follow the written ones, and are reported by kind.
            if index >= scenario.faults.len() {
                nemesis_faults.push((fault, cause));
            } else if let Some(cause) = cause {
                newer_count += u64::from(!self.is_counted(fault, cause));
                warnings.push(Warning::IneffectiveFault { index, name: fault.fault.name(), cause });
            }
        }

        if let Some(nemesis) = &scenario.nemesis {
            let of_nemesis = self.nemesis_warnings(scenario, nemesis, &nemesis_faults);

            // The first release warned once, and only if no fault of the nemesis had an effect.
            // Any further warnings are newer ones.
            let had_no_effect = nemesis_faults
                .iter()
                .all(|(fault, cause)| cause.is_some_and(|cause| self.is_counted(fault, cause)));
            let older_count = if had_no_effect { 1 } else { 0 };
            newer_count += (of_nemesis.len() as u64).saturating_sub(older_count);
            warnings.extend(of_nemesis);
        }
        (warnings, newer_count)
    }

    /// Returns the warnings about a nemesis. In `faults`, each ineffective fault comes with the cause.
    fn nemesis_warnings(
        &self,
        scenario: &Scenario,
        nemesis: &Nemesis,
        faults: &[(&Fault, Option<NoEffectCause>)],
    ) -> Vec<Warning<'static>> {
        let available = self.storm_end.min(self.ended).since(Time::ZERO + scenario.warmup);
        let timing = NemesisTiming { interval: nemesis.interval, delay: nemesis.delay, available };
        match faults.iter().map(|(fault, _)| fault.at).min() {
            None => vec![Warning::NoNemesisFaults(timing)],
            Some(first_fault) if first_fault > self.ended && self.verdict != Verdict::Fail => {
                vec![Warning::EndedBeforeFaults { ended: self.ended, first_fault, timing }]
            }
            Some(_) => warn_by_kind(nemesis, faults, timing),
        }
    }

    /// Returns a warning about the first written fault that the time limit cuts short.
    fn find_shortened_fault(&self, scenario: &Scenario) -> Option<Warning<'static>> {
        // A saved scenario lists its requests.
        // Its faults were drawn or shrunk, so nobody has chosen their durations.
        if scenario.operations.is_some() {
            return None;
        }

        let storm_end = self.storm_end;
        for (index, fault) in scenario.faults.iter().enumerate() {
            let Some(duration) = fault.lasts.filter(|span| *span != Span::FOREVER) else { continue };
            let written_end = fault.at + duration;
            if fault.at < storm_end && storm_end < written_end {
                let name = fault.fault.name();
                return Some(Warning::ShortenedFault { index, name, written_end, storm_end });
            }
        }
        None
    }

    /// Returns a warning about the first written fault that would have set a clock to a time before 0.
    fn find_limited_setback(&self, scenario: &Scenario) -> Option<Warning<'static>> {
        let is_limited = |(written, played): (&Fault, &Fault)| match (&written.fault, &played.fault) {
            (FaultKind::Skew(written), FaultKind::Skew(played)) => written.offset != played.offset,
            (FaultKind::ClockStep(written), FaultKind::ClockStep(played)) => written.by != played.by,
            _ => false,
        };
        let index = scenario.faults.iter().zip(&self.faults).position(is_limited)?;
        Some(Warning::LimitedSetback { index, at: scenario.faults[index].at })
    }

    /// Returns whether the figure `warnings` counts a fault that had no effect for this cause.
    /// Saved scenarios have bounds on that figure, so these cases must not change.
    fn is_counted(&self, fault: &Fault, cause: NoEffectCause) -> bool {
        use NoEffectCause::{MissedSyncs, NoStalls, NodesAbsent, NodesIdle, NotBegun};
        match fault.fault {
            FaultKind::Link(_) | FaultKind::Hold { .. } | FaultKind::Skew(_) => false,
            FaultKind::Aimed(_) => self.counters.crashes == 0 || cause == NodesAbsent,
            _ => !matches!(cause, NotBegun | NodesIdle | MissedSyncs | NoStalls),
        }
    }

    /// Adds a row with the settings that the seed has drawn, if there are any.
    fn list_varied_settings(&mut self, scenario: &Scenario) {
        let settings: Vec<String> =
            scenario.varied_settings().map(|(key, value)| format!("{key} {value}")).collect();
        if !settings.is_empty() {
            self.rows.push(("varied", settings.join(", ")));
        }
    }

    /// Sets the figures for idle messages: those sent after the last node learned something new.
    fn measure_idle(&mut self, node_count: u32) {
        let Some(Idle { since, messages, .. }) = self.idle else { return };
        let node_seconds = f64::from(node_count) * self.ended.since(since).as_secs_f64();
        let rate =
            if node_seconds > 0.0 { Metric::Number(messages as f64 / node_seconds) } else { Metric::None };

        for (figure, metric) in &mut self.metrics {
            match figure.name {
                IDLE_MESSAGES => *metric = Metric::Count(messages),
                IDLE_RATE => *metric = rate,
                _ => {}
            }
        }
    }
}

/// Returns a warning for each fault kind of the nemesis that had no effect.
/// In `faults`, each ineffective fault comes with the cause.
fn warn_by_kind(
    nemesis: &Nemesis,
    faults: &[(&Fault, Option<NoEffectCause>)],
    timing: NemesisTiming,
) -> Vec<Warning<'static>> {
    let mut warnings = Vec::new();
    for &kind in &nemesis.kinds {
        let of_kind = faults.iter().filter(|(fault, _)| kind.can_draw(&fault.fault));
        let causes: Vec<_> = of_kind.map(|(_, cause)| *cause).collect();
        if causes.is_empty() {
            // A swarm or a reactive nemesis need not use each of its kinds in every run.
            let skips_kinds = nemesis.kinds.contains(&NemesisKind::Swarm) || nemesis.is_reactive();
            if !skips_kinds {
                warnings.push(Warning::NoFaultsOfKind { kind, timing });
            }
        } else if let Some(cause) = causes[0]
            && causes.iter().all(Option::is_some)
        {
            warnings.push(Warning::IneffectiveKind { kind, count: causes.len() as u64, cause });
        }
    }
    warnings
}

/// Returns a warning if a node is outside all regions and therefore has zero latency.
fn no_region_warning(scenario: &Scenario, members: &Members) -> Option<Warning<'static>> {
    if scenario.network.latency != Latency::ZERO {
        return None;
    }
    scenario.regions.as_ref()?.first_unassigned(members).map(Warning::NoRegion)
}

/// Returns what the user can do to make the faults of a nemesis take effect.
fn advice_for(cause: NoEffectCause) -> &'static str {
    use NoEffectCause::*;
    match cause {
        NotBegun => "Try a longer run",
        DropsNothing | LinksUnused => "Try another seed, more nodes or a longer run",
        NothingBetweenNodes => "Choose faults that concern single nodes, such as kill or pause",
        SingleNode => "Add nodes",
        NodesAbsent => "Try another seed",
        NoSyncs => "See docs/guides/disks.md",
        NoThreads => "Use --bin PROGRAM --virtual",
        NodesIdle | MissedSyncs | NoStalls | NeverTriggered => "Try a higher rate of requests",
        NoClientPrograms => "Use --client",
        ActionFailed => "--log-stderr shows its output",
        NoPrograms => "Use a system file",
        NoConnection | NoTcpData | ClockUnread | NoSpaceNeeded | ClientsIdle => {
            "Try a longer run, or a higher rate of requests"
        }
        NoServer => "Try another seed",
        NoLookups | FixedAddress => "Let the programs reach each other by name, and not by address",
        NoChild => "For a program with a single process, use kill",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_has_the_hash_with_which_released_versions_have_stored_it() {
        let cause = ("kill", NoEffectCause::NotBegun);
        let stored = hash_of(&("(&str, rumormill_core::run::fault_effects::NoEffectCause)", cause));
        assert_eq!(WarningKind::of_idle_fault(cause.0, cause.1).cause, stored);
    }
}
