//! Messages per operation against latency, for four broadcast protocols: xtask/results/broadcast.csv, and
//! its table and plot.

use rayon::prelude::*;

pub mod cells;
pub mod challenge;
pub mod plot;
pub mod records;
pub mod table;

use cells::{Outcome, SIZES, Size};
use records::{Experiment, Record};

use super::{Generated, Scale, committed};

/// Runs all seeds of an experiment.
pub fn measure(experiment: Experiment) -> Record {
    let outcomes: Vec<Outcome> =
        (0..experiment.size.seeds).into_par_iter().map(|seed| experiment.run(seed)).collect();
    Record::new(experiment, &outcomes)
}

pub(super) fn generate(scale: Scale) -> Generated {
    let mut experiments = Experiment::all(&scale.choose(SIZES.to_vec(), vec![Size { seeds: 1, ..SIZES[0] }]));
    experiments.truncate(scale.choose(usize::MAX, 4));
    let measured: Vec<Record> = experiments.par_iter().copied().with_max_len(1).map(measure).collect();
    let has_failed =
        |record: &&Record| record.valid.min(record.strict) < record.experiment.size.seeds as usize;
    let missed_goals = measured.iter().filter(has_failed).count();
    let csv = records::to_csv(&measured);
    let rounded = records::from_csv(&experiments, &csv);
    let files = vec![
        ("xtask/results/broadcast.md", table::fill(&committed("xtask/results/broadcast.md"), &rounded)),
        ("xtask/results/broadcast.csv", csv),
        ("docs/images/broadcast.svg", plot::svg(&rounded)),
    ];
    Generated { files, missed_goals }
}
