//! The figures of a row over all its seeds, and the CSV file that stores them.
//!
//! The table and the plot are made from this file, so a test can check them without measuring.

use std::fmt::{self, Write as _};

use rumormill_engine::sim::network::Profile;

use super::cells::{Load, Network, Outcome, Row, Size, profile_name, rows};

const HEADER: &str = "nodes,seeds,profile,network,protocol,setting,valid,strict,\
    msgs_per_op,msgs_per_op_min,msgs_per_op_max,median_ms,median_ms_min,median_ms_max,slowest_ms,slowest_ms_min,slowest_ms_max,\
    bytes_per_op,busiest_msgs_per_s,busiest_kb_per_s,mean_msgs_per_s";

/// Formats a figure with two decimals below 10, one below 100, and none above.
pub fn number(figure: f64) -> String {
    let digits = match figure {
        ..9.995 => 2,
        ..99.95 => 1,
        _ => 0,
    };
    format!("{figure:.digits$}")
}

/// A figure over the seeds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Spread {
    pub mean: f64,
    pub min: f64,
    pub max: f64,
}

impl Spread {
    fn of<T>(runs: &[T], figure: impl Fn(&T) -> f64) -> Spread {
        let figures = || runs.iter().map(&figure);
        Spread {
            mean: figures().sum::<f64>() / runs.len() as f64,
            min: figures().fold(f64::MAX, f64::min),
            max: figures().fold(f64::MIN, f64::max),
        }
    }
}

impl fmt::Display for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} to {})", number(self.mean), number(self.min), number(self.max))
    }
}

/// The runs that one line of the file covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Experiment {
    pub size: Size,
    pub profile: Profile,
    pub network: Network,
    pub row: Row,
}

impl Experiment {
    /// Returns the experiments for these sizes, in the order of the file.
    pub fn all(sizes: &[Size]) -> Vec<Experiment> {
        let mut all = Vec::new();
        for &size in sizes {
            for profile in [Profile::Maelstrom, Profile::Ideal] {
                for row in rows(size.nodes) {
                    all.extend([Network::Whole, Network::Cut].map(|network| Experiment {
                        size,
                        profile,
                        network,
                        row,
                    }));
                }
            }
        }
        all
    }

    pub fn run(self, seed: u64) -> Outcome {
        self.row.run(self.size.nodes, self.profile, self.network, seed)
    }

    /// Returns the first columns of its line, which identify it.
    fn key(self) -> String {
        let Experiment { size: Size { nodes, seeds }, profile, network, row } = self;
        let profile = profile_name(profile);
        let network = network.name();
        format!("{nodes},{seeds},{profile},{network},{},{},", row.family.title(), row.setting())
    }
}

/// A line of the file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Record {
    pub experiment: Experiment,
    /// Number of runs that pass by Maelstrom's rules.
    pub valid: usize,
    /// Number of runs that pass by the strict verdict.
    pub strict: usize,
    pub msgs_per_op: Spread,
    pub median_ms: Spread,
    pub slowest_ms: Spread,
    /// The means over the seeds, if the runs measure the load.
    pub load: Option<Load>,
}

impl Record {
    pub fn new(experiment: Experiment, outcomes: &[Outcome]) -> Record {
        let loads: Vec<Load> = outcomes.iter().filter_map(|outcome| outcome.load).collect();
        let mean = |figure: fn(&Load) -> f64| Spread::of(&loads, figure).mean;
        Record {
            experiment,
            valid: outcomes.iter().filter(|outcome| outcome.is_valid).count(),
            strict: outcomes.iter().filter(|outcome| outcome.is_strict).count(),
            msgs_per_op: Spread::of(outcomes, |outcome| outcome.msgs_per_op),
            median_ms: Spread::of(outcomes, |outcome| outcome.median),
            slowest_ms: Spread::of(outcomes, |outcome| outcome.most),
            load: (!loads.is_empty()).then(|| Load {
                bytes_per_op: mean(|load| load.bytes_per_op),
                busiest_messages: mean(|load| load.busiest_messages),
                busiest_bytes: mean(|load| load.busiest_bytes),
                mean_messages: mean(|load| load.mean_messages),
            }),
        }
    }

    /// Returns whether the table and the plot can show this record: the profile `maelstrom`, without a
    /// partition.
    pub fn is_shown_for(&self, nodes: u32) -> bool {
        let Experiment { size, profile, network, .. } = self.experiment;
        size.nodes == nodes && profile == Profile::Maelstrom && network == Network::Whole
    }

    fn parse(experiment: Experiment, line: &str) -> Option<Record> {
        let cells: Vec<&str> = line.strip_prefix(&experiment.key())?.split(',').collect();
        let figure = |at: usize| cells.get(at)?.parse::<f64>().ok();
        let spread = |at| Some(Spread { mean: figure(at)?, min: figure(at + 1)?, max: figure(at + 2)? });
        let load = || {
            Some(Load {
                bytes_per_op: figure(11)?,
                busiest_messages: figure(12)?,
                busiest_bytes: figure(13)? * 1e3,
                mean_messages: figure(14)?,
            })
        };

        Some(Record {
            experiment,
            valid: figure(0)? as usize,
            strict: figure(1)? as usize,
            msgs_per_op: spread(2)?,
            median_ms: spread(5)?,
            slowest_ms: spread(8)?,
            load: load(),
        })
    }
}

/// Returns the text of the file, with rounded figures.
pub fn to_csv(records: &[Record]) -> String {
    let mut csv = format!("{HEADER}\n");
    for record in records {
        _ = write!(csv, "{}{},{}", record.experiment.key(), record.valid, record.strict);
        for Spread { mean, min, max } in [record.msgs_per_op, record.median_ms, record.slowest_ms] {
            _ = write!(csv, ",{}", [mean, min, max].map(number).join(","));
        }

        let load = record.load.map(|load| {
            [load.bytes_per_op, load.busiest_messages, load.busiest_bytes / 1e3, load.mean_messages]
                .map(number)
        });
        _ = writeln!(csv, ",{}", load.unwrap_or_default().join(","));
    }
    csv
}

/// Parses the text of the file.
///
/// # Panics
/// If it does not have a line for each of these experiments, in their order.
pub fn from_csv(experiments: &[Experiment], csv: &str) -> Vec<Record> {
    let mut lines = csv.lines().skip(1);
    let record = |&experiment: &Experiment| {
        let record = lines.next().and_then(|line| Record::parse(experiment, line));
        record.unwrap_or_else(|| panic!("broadcast.csv lacks the line {}", experiment.key()))
    };
    experiments.iter().map(record).collect()
}
