//! Swarm testing: each seed draws its own kinds and rates of faults (Groce et al., "Swarm Testing", ISSTA
//! 2012).
//!
//! One bug needs two short crashes within an election, another a long partition without any crash.
//! No fixed mixture makes both likely.

use super::cycles::draw_span;
use super::long_outage::{MIN_LONG_OUTAGE_WINDOW, draw_long_outage};
use super::nemesis::{draw_kind, draw_targets};
use super::table::{Drawn, KindRow};
use super::{Fault, FaultKind, Nemesis, NemesisKind};
use crate::base::hash::IndexSet;
use crate::base::id::Members;
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::sim::network::Profile;
use crate::sim::reactive::rules::Effect;

/// Number of the default kinds that a scenario draws by itself, which does not know what its nodes are.
const BASIC_KIND_COUNT: usize = 5;

/// Approximate maximum number of faults of one kind in a run, unless the scenario sets `max_faults`.
/// It is enforced through a lower bound on the mean gap between faults.
const MAX_FAULTS_OF_A_KIND: u32 = 512;

/// With the kinds "reactive" and "swarm", one in this many seeds is left to the swarm.
const SWARM_SHARE: u64 = 3;

/// Half of the stops follow the one before within about this time, because a server that still starts is
/// least prepared for a signal.
const STARTUP_TIME: Span = Span::from_millis(128);

/// Returns the length of the part of the storm that has faults: its first three quarters.
/// The last quarter has none, so that clients get responses that reveal the damage.
fn to_fault_window(storm_length: Span) -> Span {
    Span::from_nanos(storm_length.as_nanos() / 4 * 3)
}

/// Returns whether a kind is a plain crash, kill, wipe or stop. Its faults may then be more frequent and
/// shorter than others: even a short crash loses state, but a short partition does little.
fn is_outage(kind: NemesisKind) -> bool {
    matches!(kind, NemesisKind::Crash | NemesisKind::Kill | NemesisKind::Wipe | NemesisKind::Stop)
}

impl Nemesis {
    /// Returns the kinds that "swarm" and "reactive" choose from.
    /// These are the other kinds in the list, or the basic default kinds if the list has no others.
    #[doc(hidden)]
    pub fn kinds_to_mix(&self) -> Vec<NemesisKind> {
        let mut kinds = self.kinds.clone();
        kinds.retain(|kind| !matches!(kind, NemesisKind::Swarm | NemesisKind::Reactive));
        if kinds.is_empty() {
            KindRow::list_kinds(Drawn::ByDefault)[..BASIC_KIND_COUNT].to_vec()
        } else {
            kinds
        }
    }

    #[doc(hidden)]
    pub fn is_reactive(&self) -> bool {
        self.kinds.contains(&NemesisKind::Reactive)
    }

    /// Returns whether the run with this seed uses the nemesis "reactive", whose faults are not known in
    /// advance.
    /// If the kinds also include "swarm", the swarm takes one in three seeds, or all seeds if "reactive" has
    /// no fault to react with.
    pub(crate) fn reacts_with(&self, seed: u64) -> bool {
        if !self.is_reactive() {
            return false;
        }
        if !self.kinds.contains(&NemesisKind::Swarm) {
            return true;
        }

        let is_left_to_swarm = seed % SWARM_SHARE == SWARM_SHARE - 1 || self.effects().is_empty();
        !is_left_to_swarm
    }

    /// Returns the effects that the rules of "reactive" may have, such as a crash or a cut, without
    /// duplicates.
    #[doc(hidden)]
    pub fn effects(&self) -> Vec<Effect> {
        let effects: IndexSet<Effect> = self.kinds_to_mix().into_iter().filter_map(Effect::of).collect();
        effects.into_iter().collect()
    }

    /// Draws the faults that are planned in advance for a run with the nemesis "reactive".
    ///
    /// A third of the seeds get a swarm of those kinds that reactive rules cannot produce.
    /// Independently, if the kinds include "action", two thirds of the seeds get about one to eight actions
    /// per `interval`. They give the rules their cues, and many failures need several actions in a row.
    pub(super) fn draw_background(&self, seed: u64, storm_length: Span, members: &Members) -> Vec<Fault> {
        let mut kinds = self.kinds_to_mix();
        let stream = &mut Key::new(seed, "backdrop").stream();
        let has_swarm = stream.below(3) == 0;
        let has_actions = stream.below(3) > 0 && kinds.contains(&NemesisKind::Action);
        kinds.retain(|kind| Effect::of(*kind).is_none() && *kind != NemesisKind::Action);

        let mut faults = Vec::new();
        if has_swarm && !kinds.is_empty() {
            faults = Nemesis { kinds, ..*self }.draw_swarm(seed, storm_length, members);
        }

        if has_actions {
            // This is the longest mean gap between actions. `draw_series` may halve it a few times, and
            // leaves one or two more gaps for each action itself.
            let interval = Span::from_nanos(self.interval.as_nanos() / 4);
            let often = Nemesis { kinds: Vec::new(), interval, max_faults: None, ..*self };
            let window = to_fault_window(storm_length);
            faults.extend(often.draw_series(NemesisKind::Action, window, members, stream));
            faults.sort_by_key(|fault| fault.at);
        }
        faults
    }

    /// Picks a random subset of the fault kinds, and draws a series of faults for each.
    pub(super) fn draw_swarm(&self, seed: u64, storm_length: Span, members: &Members) -> Vec<Fault> {
        let key = Key::new(seed, "swarm");
        let stream = &mut key.stream();
        let mut kinds = self.kinds_to_mix();
        stream.shuffle(&mut kinds);

        let count = 1 + stream.below(kinds.len() as u64) as usize;
        let fault_window = to_fault_window(storm_length);

        // If the first kind is a long outage and the window is too short for one, that kind draws no fault.
        // Keep a second kind then, so that the seed is not left without faults.
        let is_first_void = kinds[0] == NemesisKind::LongOutage && fault_window < MIN_LONG_OUTAGE_WINDOW;
        kinds.truncate(if is_first_void { count.max(2) } else { count });

        let mut faults = Vec::new();
        for kind in kinds {
            // Churn has a schedule for each node, so it is drawn as it would be without a swarm.
            if kind == NemesisKind::Churn {
                let churn = Nemesis { kinds: vec![kind], ..*self };
                faults.extend(churn.draw_from_zero(seed, fault_window, members, Profile::Ideal));
            } else {
                let kind_stream = &mut key.with(kind as u64).stream();
                faults.extend(self.draw_series(kind, fault_window, members, kind_stream));
            }
        }

        faults.sort_by_key(|fault| fault.at);
        faults
    }

    /// Draws the faults of one kind within `fault_window`.
    ///
    /// For most kinds, a mean gap and a mean duration are drawn first, on a logarithmic scale, and then
    /// faults and gaps alternate. Long outages, some full disks and the kinds with a `Cycle` have other
    /// schedules.
    fn draw_series(
        &self,
        kind: NemesisKind,
        fault_window: Span,
        members: &Members,
        stream: &mut Stream,
    ) -> Vec<Fault> {
        if kind == NemesisKind::LongOutage {
            return draw_long_outage(fault_window, members, stream).into_iter().collect();
        }

        // A third of the time, a disk fills up early and stays full until the window ends. Under a light
        // load, a log needs seconds to reach the end of its last block, so a short fault would go unnoticed.
        if kind == NemesisKind::FullDisk && !fault_window.is_zero() && stream.below(3) == 0 {
            let at = Time::from_nanos(stream.below(1 + fault_window.as_nanos() / 4));
            let lasts = Some((Time::ZERO + fault_window).since(at));
            return vec![Fault { at, lasts, fault: draw_kind(kind, members, stream) }];
        }

        let mean_gap = self.draw_mean_gap(kind, fault_window, stream);
        if let Some(cycle) = kind.cycle() {
            return cycle.draw(Span::from_nanos(mean_gap), fault_window, members, stream);
        }

        // On average, an outage lasts from 1/128 of a gap to a whole gap, and any other fault one or two
        // gaps.
        let mean_duration =
            if is_outage(kind) { mean_gap >> stream.below(8) } else { mean_gap << stream.below(2) };
        // In half of the series, a crash hits any number of nodes, instead of at most a third.
        let may_crash_all = kind == NemesisKind::Crash && stream.below(2) == 1;
        let end = Time::ZERO + fault_window;

        let mut faults = Vec::new();
        let mut at = Time::ZERO + draw_span(mean_gap, stream);
        while at < end {
            let lasts = draw_span(mean_duration, stream).min(end.since(at));
            let fault = if may_crash_all {
                FaultKind::Crash(draw_targets(members, stream))
            } else {
                draw_kind(kind, members, stream)
            };
            faults.push(Fault { at, lasts: Some(lasts), fault });

            // Half of the stops are followed by another while the server may still be starting.
            let follows_at_once = kind == NemesisKind::Stop && stream.below(2) == 0;
            let gap = if follows_at_once { STARTUP_TIME.as_nanos() >> stream.below(8) } else { mean_gap };
            at = at + lasts + draw_span(gap, stream);
        }
        faults
    }

    /// Draws the mean time between two faults of a kind, in nanoseconds.
    ///
    /// The longest possible gap is halved a random number of times, but never so often that more than about
    /// `max_faults` gaps fit into the window. Kinds other than outages get at most half as many halvings.
    fn draw_mean_gap(&self, kind: NemesisKind, fault_window: Span, stream: &mut Stream) -> u64 {
        let longest_gap = self.interval.as_nanos().min(fault_window.as_nanos() / 4).max(1);
        let max_faults = u64::from(self.max_faults.unwrap_or(MAX_FAULTS_OF_A_KIND));
        let shortest_gap = (fault_window.as_nanos() / max_faults).clamp(1, longest_gap);

        let mut max_halvings = u64::from((longest_gap / shortest_gap).ilog2());
        if !is_outage(kind) {
            max_halvings /= 2;
        }
        longest_gap >> stream.below(1 + max_halvings)
    }
}
