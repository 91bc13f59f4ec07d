//! The order in which seeds take the strategies and the sizes of runs. It knows no scenario.
//!
//! Most failures show in a short run, so those come first. Later runs are longer, so that less of their cost is the boot.

use crate::campaign::steps::Tasks;

/// The number of seeds after which the rotation begins again with its shortest runs. It is round, like the seeds at which people and shards begin.
pub(crate) const SEEDS_PER_CYCLE: u64 = 100;

/// The runs of a round that each requested kind has for itself. With all kinds, that is about half of the cost.
const RUNS_PER_REQUESTED_KIND: usize = 4;

/// The kind of run that a seed gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// The scenario's nemesis as it is.
    Nemesis,
    /// Only its faults that react.
    Reactive,
    /// Faults at random times, of the kinds whose turn it is.
    Swarm,
    /// Faults of one default kind. Among twenty kinds they are rare, and restarts erase their damage.
    DefaultKind,
    /// The same for a kind that is drawn only on request.
    RequestedKind,
    /// One outage of a minute or more, with few requests.
    LongOutage,
    /// Faults of one kind that last as long as in `test`, so that retries run out.
    SlowFaults,
    /// No faults, but all clients busy. Races between requests and lagging replicas need many requests that overlap.
    Stress,
    /// One fault after the other, each at a step of a task.
    Steps(Tasks),
    /// One replica after the other is taken away.
    Failovers,
    /// Actions are interrupted, run again, and followed by restarts.
    ResumedActions,
    /// One client after the other is paused while it works on a write.
    ClientPauses,
}

impl Strategy {
    /// Returns the strategies that take the place of this one if it does not apply, the most similar first.
    fn list_substitutes(self) -> &'static [Strategy] {
        use Strategy::*;
        match self {
            Steps(_) | DefaultKind => &[Reactive],
            Stress | SlowFaults | LongOutage => &[Swarm],
            Nemesis | Reactive | Swarm | RequestedKind | Failovers | ResumedActions | ClientPauses => &[],
        }
    }
}

/// How much a run may cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Size {
    Short,
    Medium,
    Long,
    /// Long, and with more requests per second. Some failures need a full log or a compaction.
    Dense,
}

impl Size {
    pub(super) const ALL: [Size; 4] = [Size::Short, Size::Medium, Size::Long, Size::Dense];

    /// Returns the length of a run, and its restarts, as a multiple of those of a short one.
    pub(super) fn to_factor(self) -> u32 {
        match self {
            Size::Short => 1,
            Size::Medium => 2,
            Size::Long | Size::Dense => 4,
        }
    }

    fn lengthen(self) -> Size {
        match self {
            Size::Short => Size::Medium,
            Size::Medium | Size::Long => Size::Long,
            Size::Dense => Size::Dense,
        }
    }
}

/// The first round of a cycle, if all strategies apply.
const ROUND: [(Strategy, Size); 25] = {
    use Size::{Dense, Long, Medium, Short};
    use Strategy::{DefaultKind, LongOutage, Reactive, SlowFaults, Steps, Stress, Swarm};
    [
        (Steps(Tasks::Requests), Short),
        (Swarm, Short),
        (Stress, Short),
        (Reactive, Medium),
        (Swarm, Short),
        (Steps(Tasks::Maintenance), Medium),
        (Swarm, Short),
        (Reactive, Medium),
        (Steps(Tasks::Requests), Medium),
        (LongOutage, Medium),
        (DefaultKind, Short),
        (SlowFaults, Medium),
        (Reactive, Long),
        (DefaultKind, Short),
        (Swarm, Medium),
        (Steps(Tasks::Requests), Medium),
        (Reactive, Dense),
        (Stress, Dense),
        (LongOutage, Medium),
        (Swarm, Long),
        (DefaultKind, Short),
        (Steps(Tasks::Requests), Medium),
        (Reactive, Long),
        (SlowFaults, Medium),
        (Swarm, Dense),
    ]
};

/// The strategies that only some systems have, each with the places of a round after which it gets a run.
const EXTRA_PLACES: [(Strategy, &[usize]); 3] = [
    (Strategy::ClientPauses, &[1, 6, 14]),
    (Strategy::ResumedActions, &[1, 4, 8, 18]),
    (Strategy::Failovers, &[0, 1, 3, 4, 7, 10, 13, 16, 19, 22]),
];

/// The places after which transactions get a large stress run. A cycle of conflicts needs no fault, but thousands of requests.
const TRANSACTION_PLACES: [usize; 4] = [3, 5, 7, 11];

/// The reasons for further runs of a strategy.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Emphasis {
    /// The number of kinds that are drawn only on request.
    pub(super) requested_count: usize,
    pub(super) has_transactions: bool,
}

/// The place of a seed in the rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Turn {
    pub(super) strategy: Strategy,
    pub(super) size: Size,
    /// The number of smaller seeds with this strategy.
    pub(super) number: u64,
}

/// The strategies and sizes of one cycle.
pub(super) struct Rotation(Vec<(Strategy, Size)>);

impl Rotation {
    /// Returns the rotation of the strategies that apply.
    pub(super) fn new(applies: impl Fn(Strategy) -> bool, emphasis: Emphasis) -> Rotation {
        let Emphasis { requested_count, has_transactions } = emphasis;
        let count_further =
            |places: usize| (places * requested_count * RUNS_PER_REQUESTED_KIND).div_ceil(ROUND.len());
        let mut round = Vec::new();
        for (index, (wanted, size)) in ROUND.into_iter().enumerate() {
            let mut candidates = std::iter::once(&wanted).chain(wanted.list_substitutes()).copied();
            round.push((candidates.find(|strategy| applies(*strategy)).unwrap_or(Strategy::Nemesis), size));
            for (strategy, places) in EXTRA_PLACES {
                if applies(strategy) && places.contains(&index) {
                    round.push((strategy, Size::Medium));
                }
            }
            if has_transactions && applies(Strategy::Stress) && TRANSACTION_PLACES.contains(&index) {
                round.push((Strategy::Stress, Size::Dense));
            }
            if applies(Strategy::RequestedKind) {
                let count = count_further(index + 1) - count_further(index);
                round.extend(std::iter::repeat_n((Strategy::RequestedKind, Size::Medium), count));
            }
        }

        let later = round.iter().map(|(strategy, size)| (*strategy, size.lengthen())).cycle();
        Rotation(round.iter().copied().chain(later).take(SEEDS_PER_CYCLE as usize).collect())
    }

    pub(super) fn of_one(strategy: Strategy) -> Rotation {
        Rotation(vec![(strategy, Size::Medium); SEEDS_PER_CYCLE as usize])
    }

    pub(super) fn turn_of(&self, seed: u64) -> Turn {
        let place = (seed % SEEDS_PER_CYCLE) as usize;
        let (strategy, size) = self.0[place];
        let count = |places: &[(Strategy, Size)]| {
            places.iter().filter(|(other, _)| *other == strategy).count() as u64
        };
        Turn { strategy, size, number: seed / SEEDS_PER_CYCLE * count(&self.0) + count(&self.0[..place]) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applies_to_a_service(strategy: Strategy) -> bool {
        !matches!(strategy, Strategy::Failovers | Strategy::ResumedActions | Strategy::ClientPauses)
    }

    #[test]
    fn each_cycle_begins_with_short_runs_and_ends_with_longer_ones() {
        let rotation = Rotation::new(applies_to_a_service, Emphasis::default());
        let is_short = |seed| rotation.turn_of(seed).size == Size::Short;
        assert!([0, 1, 2, 100, 101, 1_000_000_000].into_iter().all(is_short));
        assert!(!(50..100).any(is_short));
    }

    #[test]
    fn each_requested_kind_has_a_run_among_the_first_twenty() {
        for kind_count in 1..=10 {
            let rotation = Rotation::new(
                applies_to_a_service,
                Emphasis { requested_count: kind_count, has_transactions: false },
            );
            let seeds = (0..20).filter(|seed| rotation.turn_of(*seed).strategy == Strategy::RequestedKind);
            assert!((kind_count..=3 * kind_count).contains(&seeds.count()));
        }
    }

    #[test]
    fn transactions_get_more_of_the_early_runs_for_stress() {
        let count_stress = |has_transactions| {
            let rotation =
                Rotation::new(applies_to_a_service, Emphasis { requested_count: 0, has_transactions });
            (0..12).filter(|seed| rotation.turn_of(*seed).strategy == Strategy::Stress).count()
        };
        assert_eq!([false, true].map(count_stress), [1, 4]);
    }

    #[test]
    fn the_runs_of_a_strategy_are_numbered_without_a_gap() {
        let rotation = Rotation::new(|strategy| strategy == Strategy::Swarm, Emphasis::default());
        let turns = (0..300).map(|seed| rotation.turn_of(seed));
        let numbers = turns.filter(|turn| turn.strategy == Strategy::Swarm).map(|turn| turn.number);
        assert!(numbers.take(100).eq(0..100));
    }
}
