//! The table of `bugs measure`: a row for each bug, and a column for each search.
//!
//! The columns take turns, so a change in the load of the machine affects them alike.

use clap::Parser;

use crate::Result;
use crate::subjects::{NO_BUG, Subject, list_subjects};

mod columns;
mod rates;

use columns::Column;
use rates::{Sample, format_mean_ratio};

/// Print the finds per CPU second for each bug, with 95 % intervals.
#[derive(Parser)]
pub(crate) struct Measurement {
    /// Measure only these bugs, or the bugs of these scenarios. `none` stands for the correct protocols.
    /// The bugs of files are measured only if they are named.
    bugs: Vec<String>,
    /// The columns: test, clients, harness or moonpool, or such a word with `:PATH` for another build of this
    /// program. Ratios compare with the first.
    #[arg(long, value_delimiter = ',', default_value = "harness,test,clients,moonpool")]
    columns: Vec<Column>,
    /// The most searches of a cell.
    #[arg(long, default_value_t = 20)]
    searches: u32,
    /// The most seconds of one search. A cell begins no further search after so much CPU time.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// The seed of the first search.
    #[arg(long, default_value_t = 0)]
    seed: u32,
}

/// A protocol in which one bug is switched on.
struct Row<'a> {
    subject: &'a Subject,
    bug: &'static str,
}

impl Measurement {
    pub(crate) fn print_table(&self) -> Result<()> {
        let subjects = list_subjects();
        let rows = self.list_rows(&subjects)?;
        let names: Vec<_> = self.columns.iter().map(|column| column.name.as_str()).collect();
        println!("| scenario | bug | {} |", names.join(" | "));
        println!("|---|---|{}", "---|".repeat(names.len()));

        let mut table = Vec::new();
        for row in rows {
            let cells = self.measure_row(&row)?;
            let texts: Vec<_> = cells.iter().map(|cell| cell.map_or_default(Sample::format_rate)).collect();
            println!("| {} | {} | {} |", row.subject.name, row.bug, texts.join(" | "));
            table.push(cells);
        }

        for (index, name) in names.iter().enumerate().skip(1) {
            let pairs = table.iter().filter_map(|cells| cells[index].zip(cells[0]));
            println!("\n{name} / {}: {}", names[0], format_mean_ratio(pairs));
        }
        Ok(())
    }

    fn list_rows<'a>(&self, subjects: &'a [Subject]) -> Result<Vec<Row<'a>>> {
        let mut rows = Vec::new();
        for subject in subjects {
            let has_all =
                (self.bugs.is_empty() && !subject.protocol.has_files()) || self.is_named(subject.name);
            for &bug in subject.bugs.iter().chain([&NO_BUG]) {
                if self.is_named(bug) || (has_all && bug != NO_BUG) {
                    rows.push(Row { subject, bug });
                }
            }
        }

        for name in &self.bugs {
            if !rows.iter().any(|row| row.bug == name || row.subject.name == name) {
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

    /// Returns the sum of the samples of each column, or `None` if the protocol lacks that search.
    fn measure_row(&self, row: &Row<'_>) -> Result<Vec<Option<Sample>>> {
        let to_cell = |column: &Column| row.subject.find_search(column.way).map(|_| Sample::default());
        let mut cells: Vec<_> = self.columns.iter().map(to_cell).collect();
        for seed in self.seed..self.seed + self.searches {
            for (column, cell) in self.columns.iter().zip(&mut cells) {
                if let Some(sum) = cell
                    && sum.seconds < self.seconds.into()
                {
                    *sum = *sum + column.take_sample(row, seed, self.seconds)?;
                }
            }
        }
        Ok(cells)
    }
}
