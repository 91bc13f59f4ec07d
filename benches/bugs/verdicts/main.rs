//! The table of verdicts: small correct and broken systems, each tested in every way that can take it.
//!
//! `verdicts` lists the cells of the table that are wrong, with one seed, or with five if
//! `RUMORMILL_THOROUGH=1`. `verdicts TEXT` runs only the rows whose names contain the text, and prints their
//! reports. Each test is a child process in a folder of its own, because it saves its failures there.

use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::path::Path;
use std::process::{Command, ExitCode};

use row::{Row, Verdict, Way};
use rumormill::{NodeId, cli, protocol};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

mod link;
mod queue;
mod row;
mod set;
mod store;
mod table;
mod ways;

const PRIMARY: NodeId = NodeId(0);

/// The variable that tells a child its test. The arguments belong to `hunt`.
const CHILD_VARIABLE: &str = "VERDICTS_CHILD";
/// The runs of a hunt for each case of a test.
const HUNT_SEEDS_PER_CASE: u64 = 3;
/// The cases within which steps must raise the false alarm of a correct system that lacks its cure.
const CASES_OF_ALARM: u32 = 400;

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config<B> {
    behaviour: B,
}

fn to_hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// The form in which a row is tested.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Form {
    AsWritten,
    WithoutCure,
    AfterFix,
}

impl Form {
    fn apply(self, row: Row, way: Way) -> Row {
        match self {
            Form::AsWritten => row,
            Form::WithoutCure if way == Way::Steps => Row { line: None, case_count: CASES_OF_ALARM, ..row },
            Form::WithoutCure => Row { line: None, ..row },
            Form::AfterFix => Row { system: row.fix.expect("the row has a fix"), case_count: 1, ..row },
        }
    }
}

struct Report {
    /// It has none if the test has ended in another way, as with an invalid scenario.
    verdict: Option<Verdict>,
    text: String,
}

impl Report {
    fn list_headlines(&self) -> impl Iterator<Item = &str> {
        self.text.lines().filter(|line| ["FAIL", "UNKNOWN"].iter().any(|word| line.starts_with(word)))
    }

    fn first_line(&self) -> &str {
        self.list_headlines().chain(self.text.lines()).find(|line| !line.is_empty()).unwrap_or_default()
    }
}

/// One row in one way, with one seed.
struct Cell {
    index: usize,
    row: Row,
    way: Way,
    seed: u64,
    prints_reports: bool,
}

impl Cell {
    /// Returns what is wrong, with the report that shows it.
    fn find_mistake(&self) -> Option<(String, Report)> {
        let Cell { row, way, .. } = *self;
        let folder = tempfile::tempdir().expect("there is room for temporary files");
        if let Some(mistake) = self.find_missing_cure(folder.path()) {
            return Some(mistake);
        }

        // A `Test` now begins with what it has saved without its cure.
        let report = self.run(Form::AsWritten, folder.path());
        if !report.verdict.is_some_and(|verdict| row.verdicts.contains(&verdict)) {
            return Some((format!("is not {:?}", row.verdicts), report));
        }

        if row.fix.is_some() && matches!(way, Way::Steps | Way::Workload) {
            let report = self.run(Form::AfterFix, folder.path());
            return (report.verdict != Some(Verdict::Pass))
                .then(|| ("is red after its fix".to_owned(), report));
        }

        None
    }

    /// Tests a correct system without its cure. A false alarm must name that, and steps must raise one.
    fn find_missing_cure(&self, folder: &Path) -> Option<(String, Report)> {
        if !self.row.is_correct() {
            return None;
        }

        let cure = self.row.line?.as_cure(self.way)?;
        let report = self.run(Form::WithoutCure, folder);
        let may_pass = self.way != Way::Steps && report.verdict == Some(Verdict::Pass);

        // A key may stand in the quotes of JSON.
        let is_right = may_pass || report.text.replace('"', "`").contains(cure);
        (!is_right).then(|| (format!("without its cure, does not name {cure}"), report))
    }

    fn run(&self, form: Form, folder: &Path) -> Report {
        let row = form.apply(self.row, self.way);
        let mut command = Command::new(std::env::current_exe().expect("this program has a path"));
        command.current_dir(folder).env_clear().env("RUMORMILL_TEST_MODE", "1");
        command.env("PROPTEST_RNG_SEED", self.seed.to_string());
        command.env(CHILD_VARIABLE, serde_json::json!((self.index, self.way, form)).to_string());
        if self.way == Way::Hunt {
            std::fs::write(folder.join("system.json"), ways::to_scenario(row)).expect("the folder exists");
            let first = 1_000 * self.seed;
            let seeds = format!("{first}..{}", first + HUNT_SEEDS_PER_CASE * u64::from(row.case_count));
            command.args(["hunt", "system.json", "--fail-fast", "--budget", "20runs", "--seeds", &seeds]);
        }

        let output = command.output().expect("this program can be started");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        if self.prints_reports {
            println!("## {row}, {:?}, {form:?}, seed {}\n{text}", self.way, self.seed);
        }

        let mut report = Report { verdict: None, text };
        report.verdict = match report.first_line() {
            _ if output.status.success() => Some(Verdict::Pass),
            line if line.starts_with("FAIL") => Some(Verdict::Fail),
            line if line.starts_with("UNKNOWN") => Some(Verdict::Unknown),
            _ => None,
        };
        report
    }
}

fn run_child(test: &str) -> ExitCode {
    let (index, way, form): (usize, Way, Form) =
        serde_json::from_str(test).expect("the parent has written it");
    let row = form.apply(table::list_rows()[index], way);
    match way {
        Way::Steps | Way::Workload => ways::run_test(row, way),
        Way::Storms => ways::run_storms(row),
        Way::Hunt => {
            let protocols = protocol::all().and::<store::Store>("table-store").and::<set::Set>("table-set");
            return cli::main(protocols.and::<link::Link>("table-link"));
        }
    }
    ExitCode::SUCCESS
}

fn main() -> ExitCode {
    if let Ok(test) = std::env::var(CHILD_VARIABLE) {
        return run_child(&test);
    }

    let filter = std::env::args().nth(1);
    let is_thorough = std::env::var_os("RUMORMILL_THOROUGH").is_some_and(|value| value == "1");
    let mut cells = Vec::new();
    for (index, row) in table::list_rows().into_iter().enumerate() {
        for &way in row.ways {
            let seeds = 1..=if is_thorough { 5 } else { 1 };
            cells.extend(seeds.map(|seed| Cell { index, row, way, seed, prints_reports: filter.is_some() }));
        }
    }
    cells.retain(|cell| format!("{}, {:?}", cell.row, cell.way).contains(filter.as_deref().unwrap_or("")));

    let mut wrong_count = 0;
    for cell in &cells {
        if let Some((mistake, report)) = cell.find_mistake() {
            println!(
                "{}, {:?}, seed {}: {mistake}\n    {}",
                cell.row,
                cell.way,
                cell.seed,
                report.first_line()
            );
            wrong_count += 1;
        }
    }
    println!("{wrong_count} of {} cells are wrong", cells.len());
    ExitCode::from(u8::from(wrong_count > 0 || cells.is_empty()))
}
