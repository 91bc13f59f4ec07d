//! The table of `bugs measure`: a row for each bug, and a column for each search.
//!
//! The work is counted in seeds, so the finds are the same on every machine. The columns take turns, so a
//! change in the load of the machine affects them alike.

use std::path::PathBuf;

use clap::Parser;

use crate::Result;
use crate::subjects::{NO_BUG, list_subjects};

mod columns;
mod rates;
mod sampling;

use columns::Column;
use rates::{Sample, format_mean_ratio};
pub(crate) use sampling::Sampling;

/// The seeds of a column's turn. They are one cycle of a hunt's strategies.
const TURN_SEEDS: u64 = 100;

/// Print the finds per CPU second for each bug, with 95 % intervals.
#[derive(Parser)]
pub(crate) struct Measurement {
    /// Measure only these bugs, or the bugs of these scenarios. `none` stands for the correct protocols.
    /// The bugs of files are measured only if they are named.
    bugs: Vec<String>,
    /// The columns: hunt, test, start, harness, the PATH of a program that hunts, or test:PATH and start:PATH
    /// for the property test of another build. `start` includes the start of each test, and ends it at its
    /// first failure. Ratios compare with the first.
    #[arg(long, value_delimiter = ',', default_value = "hunt,test,harness")]
    columns: Vec<Column>,
    /// The most seeds of a cell.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// End a row after the turn in which each column has reached so many finds.
    #[arg(long, default_value_t = 30)]
    finds: u64,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Measure this scenario file instead. The columns must be programs that have its protocol.
    #[arg(long, conflicts_with = "bugs", requires = "columns")]
    scenario: Option<PathBuf>,
}

/// A scenario in which one bug is switched on.
struct Row {
    subject: String,
    bug: &'static str,
    scenario_text: String,
}

impl Measurement {
    pub(crate) fn print_table(&self) -> Result<()> {
        let rows = self.list_rows()?;
        let names: Vec<_> = self.columns.iter().map(|column| column.name.as_str()).collect();
        println!("| scenario | bug | {} |", names.join(" | "));
        println!("|---|---|{}", "---|".repeat(names.len()));

        let mut table = Vec::new();
        for row in rows {
            let cells = self.measure_row(&row)?;
            let texts: Vec<_> =
                cells.iter().map(|cell| cell.map_or("at once".to_owned(), Sample::format_rate)).collect();
            println!("| {} | {} | {} |", row.subject, row.bug, texts.join(" | "));
            table.push(cells);
        }

        for (index, name) in names.iter().enumerate().skip(1) {
            let pairs = table.iter().filter_map(|cells| cells[index].zip(cells[0]));
            println!("\n{name} / {}: {}", names[0], format_mean_ratio(pairs));
        }
        Ok(())
    }

    fn list_rows(&self) -> Result<Vec<Row>> {
        if let Some(path) = &self.scenario {
            let subject = path.display().to_string();
            let scenario_text =
                std::fs::read_to_string(path).map_err(|error| format!("cannot read {subject}: {error}"))?;
            return Ok(vec![Row { subject, bug: "", scenario_text }]);
        }

        let mut rows = Vec::new();
        for subject in list_subjects() {
            let has_all =
                (self.bugs.is_empty() && !subject.protocol.has_files()) || self.is_named(subject.name);
            for &bug in subject.bugs.iter().chain([&NO_BUG]) {
                if self.is_named(bug) || (has_all && bug != NO_BUG) {
                    let scenario_text = subject.to_scenario_text(bug)?;
                    rows.push(Row { subject: subject.name.to_owned(), bug, scenario_text });
                }
            }
        }

        for name in &self.bugs {
            if !rows.iter().any(|row| row.bug == name || row.subject == *name) {
                return Err(
                    format!("no bug or scenario is called {name}; `bugs scenarios` lists them").into()
                );
            }
        }
        Ok(rows)
    }

    fn is_named(&self, name: &str) -> bool {
        self.bugs.iter().any(|named| named == name)
    }

    /// Returns the sum of the samples of each column, or `None` for a hunt that fails before its first seed.
    fn measure_row(&self, row: &Row) -> Result<Vec<Option<Sample>>> {
        let mut cells = vec![Some(Sample::default()); self.columns.len()];
        let end = self.seed + self.seeds;
        for first in (self.seed..end).step_by(TURN_SEEDS as usize) {
            for (column, cell) in self.columns.iter().zip(&mut cells) {
                let Some(sum) = *cell else { continue };
                *cell =
                    column.take_sample(row, first..end.min(first + TURN_SEEDS))?.map(|sample| sum + sample);
            }

            if cells.iter().flatten().all(|sum| sum.finds >= self.finds) {
                break;
            }
        }
        Ok(cells)
    }
}
