//! Swarm testing: each seed draws its own kinds and rates of faults (Groce et al., "Swarm Testing", ISSTA 2012).
//!
//! One bug needs two short crashes within an election, another a long partition without any crash. No fixed mixture makes both likely.

use super::nemesis::{draw_kind, draw_targets};
use super::{Fault, FaultKind, Nemesis, NemesisKind};
use crate::base::id::Members;
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::sim::network::Profile;

/// The kinds of a swarm that names no others.
const DEFAULT_KINDS: [NemesisKind; 5] = {
    use NemesisKind::{Crash, Flaky, Partition, Pause, Slow};
    [Partition, Crash, Pause, Flaky, Slow]
};

/// The shortest mean gap between two faults of a kind is the length of the storm divided by this number.
const MAX_FAULTS_OF_A_KIND: u64 = 512;

impl Nemesis {
    pub(super) fn draw_swarm(&self, seed: u64, storm: Span, members: &Members) -> Vec<Fault> {
        let key = Key::new(seed, "swarm");
        let stream = &mut key.stream();
        let mut kinds = if self.kinds.len() == 1 { DEFAULT_KINDS.to_vec() } else { self.kinds.clone() };
        kinds.retain(|kind| *kind != NemesisKind::Swarm);
        stream.shuffle(&mut kinds);
        kinds.truncate(1 + stream.below(kinds.len() as u64) as usize);
        // The last quarter is calm, so that clients get answers that show the damage.
        let length = Span::from_nanos(storm.as_nanos() / 4 * 3);
        let mut faults = Vec::new();
        for kind in kinds {
            if kind == NemesisKind::Churn {
                let churn = Nemesis { kinds: vec![kind], ..*self };
                faults.extend(churn.draw(seed, length, members, Profile::Ideal));
            } else {
                faults.extend(self.draw_series(kind, length, members, &mut key.with(kind as u64).stream()));
            }
        }
        crate::base::sort::by_key(&mut faults, |fault| fault.at);
        faults
    }

    /// Draws a rate and a mean duration for one kind, and then its faults.
    fn draw_series(
        &self,
        kind: NemesisKind,
        length: Span,
        members: &Members,
        stream: &mut Stream,
    ) -> Vec<Fault> {
        let longest_gap = self.interval.as_nanos().min(length.as_nanos() / 4).max(1);
        let shortest_gap = (length.as_nanos() / MAX_FAULTS_OF_A_KIND).clamp(1, longest_gap);
        let max_halvings = u64::from((longest_gap / shortest_gap).ilog2());
        // A crash does its harm however short it is. Other faults need time to have an effect, so fewer and longer ones are drawn.
        let is_crash = matches!(kind, NemesisKind::Crash | NemesisKind::Kill | NemesisKind::Wipe);
        let gap = longest_gap >> stream.below(1 + if is_crash { max_halvings } else { max_halvings / 2 });
        let duration = if is_crash { gap >> stream.below(8) } else { gap << stream.below(2) };
        let may_crash_all = kind == NemesisKind::Crash && stream.below(2) == 1;
        let draw_span = |stream: &mut Stream, mean: u64| Span::from_nanos(1 + stream.below(2 * mean.max(1)));
        let (mut at, end) = (Time::ZERO + draw_span(stream, gap), Time::ZERO + length);
        let mut faults = Vec::new();
        while at < end {
            let lasts = draw_span(stream, duration).min(end.since(at));
            let fault = match may_crash_all {
                true => FaultKind::Crash(draw_targets(members, stream)),
                false => draw_kind(kind, members, stream),
            };
            faults.push(Fault { at, lasts: Some(lasts), fault });
            at = at + lasts + draw_span(stream, gap);
        }
        faults
    }
}
