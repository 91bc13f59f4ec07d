//! What the passing runs of a test of replicas have tried, and what the test leaves out.

use std::collections::BTreeSet;

use rumormill_harness::overflow_checks;
use rumormill_node::base::text::{format_count, format_thousands, printable};

use super::Order;
use super::edits::EditKind;
use super::runner::PassedSteps;
use super::subject::Subject;

#[derive(Debug, Default)]
pub(super) struct Coverage {
    pub(super) run_count: u64,
    max_edit_count: u64,
    /// The kinds of edits that were seen to change a view.
    effective_kinds: BTreeSet<EditKind>,
}

impl Coverage {
    pub(super) fn of(run: PassedSteps) -> Coverage {
        let max_edit_count = run.rows.iter().filter(|row| row.step.is_edit()).count() as u64;
        Coverage { run_count: 1, max_edit_count, effective_kinds: run.effective_kinds }
    }

    pub(super) fn add(&mut self, other: Coverage) {
        self.run_count += other.run_count;
        self.max_edit_count = self.max_edit_count.max(other.max_edit_count);
        self.effective_kinds.extend(other.effective_kinds);
    }

    pub(super) fn has_changed_view(&self) -> bool {
        !self.effective_kinds.is_empty()
    }

    /// Returns words such as "52 runs of up to 233 edits".
    pub(super) fn describe_runs(&self) -> String {
        format!(
            "{} runs of up to {}",
            format_thousands(self.run_count),
            format_count(self.max_edit_count, "edit")
        )
    }

    /// Returns words that continue "it does not check", each with its remedy or its reason.
    pub(super) fn list_omissions(&self, subject: &Subject) -> Vec<String> {
        let mut omissions = Vec::new();
        if subject.rules.is_empty() {
            let demand =
                if subject.intentions.is_empty() { "have the right effect" } else { "survive a merge" };
            omissions.push(format!("that edits {demand} (begin with `Replicas::of`, or add a `.rule`)"));
        }
        if subject.reloads.is_empty() {
            omissions.push("saving and loading (add `.reload`)".to_owned());
        }
        if subject.updates.as_ref().is_some_and(|updates| updates.order != Order::Any) {
            omissions.push("updates in any order (use `Order::Any`, if the code allows that)".to_owned());
        }
        if subject.forbids_duplicates() {
            omissions
                .push("updates that arrive twice (add `.duplicates`, if the code allows that)".to_owned());
        }
        if !(subject.has_overflow_checks)() {
            omissions.push(overflow_checks::describe_omission());
        }
        for (kind, name) in subject.edits.list_kinds() {
            if !self.effective_kinds.contains(&kind) {
                omissions.push(format!("the edit `{}` (it never changed a view)", printable(name)));
            }
        }
        omissions
    }
}
