//! What reports say about `[[known]]`: which entries have matched, and which one would accept a new failure.

use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::{format_count, printable};

use super::describe_subject;
use super::pass::Pass;
use crate::report::terminal::{Row, Screen, Terminal, join_facts};
use crate::report::{Report, system};
use crate::results::tally::{CountedEntry, KnownTally};

/// The reason why runs with only known failures do not pass.
pub(crate) const NOTHING_TO_JUDGE: &str = "known failures have left the checks nothing to judge";

impl CountedEntry {
    /// Returns words such as "nothing-lost · needs crash".
    pub(crate) fn describe(&self) -> String {
        let needs = match self.needs.as_deref() {
            None => String::new(),
            Some([]) => "needs no fault".to_owned(),
            Some(names) => format!("needs {}", names.join(", ")),
        };
        let text = self.text.as_ref().map_or_else(String::new, |text| format!("text '{text}'"));
        let requests: Vec<_> = self.requests.iter().flatten().map(|request| format!("`{request}`")).collect();
        let role = self.role.as_ref().map_or_else(String::new, |role| format!("role {role}"));
        join_facts([&self.failure, &role, &requests.join(", "), &needs, &text])
    }
}

impl KnownTally {
    /// Returns words for a headline, such as "3 runs had a known failure". They are empty if none had.
    pub(crate) fn describe_count(&self) -> String {
        match self.runs {
            0 => String::new(),
            count => format!("{} had a known failure", format_count(count, "run")),
        }
    }

    /// Returns rows for the entries that have matched, and then for those that have not.
    pub(crate) fn to_rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        for entry in &self.entries {
            let Some(first) = &entry.first else { continue };
            let count = format!("in {}", format_count(entry.runs, "run"));
            rows.push(Row::text("known", &join_facts([&entry.describe(), &count, &entry.because])));
            rows.push(Row::text("", &format!("seed {}: {}", first.seed, first.message)));
        }

        for entry in self.entries.iter().filter(|entry| entry.runs == 0) {
            rows.push(Row::text("never matched", &format!("[[known]] {}", entry.describe())));
        }

        if self.unjudged_runs > 0 {
            let runs = format_count(self.unjudged_runs, "run");
            rows.push(Row::warning(&format!("known failures kept {runs} from being judged in full")));
        }

        let names: Vec<_> = self.list_never_judged().into_iter().map(|group| group.names()[1]).collect();
        if !names.is_empty() {
            rows.push(Row::warning(&format!("no run was judged in full after {}", names.join(", "))));
        }
        rows
    }
}

impl Report<'_> {
    /// Returns the short report of a run that passes because all its failures are known.
    pub(crate) fn known_text(&self, terminal: Terminal, known: &KnownTally) -> String {
        let seed = format!("seed {}", self.scenario.seed);
        let pass = Pass {
            verdict: Verdict::Pass,
            heading: join_facts([known.describe_count(), describe_subject(self.scenario), seed]),
            sentence: "The run has no new failure.".to_owned(),
            requested: known.to_rows(),
            warnings: self.relevant_warnings(),
            rows: system::to_rows(self.scenario, self.summary),
        };
        pass.render(terminal)
    }
}

/// Adds the entry that would accept a failure. `name` is what the report calls that, such as "failure 1".
pub(crate) fn add_entry(screen: &mut Screen, name: &str, entry: &str) {
    screen.blank();
    screen.paragraph(2, &format!("To accept {name} until it is fixed, add this to the system file:"));
    for line in entry.lines() {
        screen.verbatim(&format!("    {}\n", printable(line)));
    }
}
