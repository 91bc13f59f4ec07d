//! Makes visible which writes a check without `of` looks for: a pass names those that it leaves out, and a
//! failure keeps those that it covers for its saved file.
//!
//! `listed_writes` decides which these are.

use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::printable;
use rumormill_search::judging::warnings::{WarningKind, WarningTopic};
use serde_json::Value;

use super::Examiner;
use crate::deployment::Check;
use crate::process::servers::writes::{Write, list_writes};
use crate::process::virtual_time::listed_writes::{Baseline, to_deleted_kind};

impl Examiner<'_, '_> {
    /// Returns the writes of the run that a check covers, and the others.
    fn divide_writes(&self, name: &str) -> (Vec<Write>, Vec<Write>) {
        let writes = list_writes(&self.cluster.history(), None, &|_| true);
        let baseline = &self.servers().site.run.baseline;
        writes
            .into_iter()
            .partition(|write| baseline.covers(name, &write.kind, write.key.as_ref(), self.deployment))
    }

    /// Names the writes that a check has left out because of the run without faults, and the `of` that
    /// confirms this.
    pub(super) fn warn_of_omitted_writes(&self, name: &str, check: &Check) {
        let Baseline::Known(listed) = self.servers().site.run.baseline.clone() else { return };
        if !check.demand.is_about_writes() || check.of().is_some() {
            return;
        }

        let (covered, omitted) = self.divide_writes(name);
        if omitted.is_empty() {
            return;
        }

        let omitted = list_kinds(&omitted);
        let mut text = format!(
            "the check {name} leaves out `{}`, which it does not list without faults",
            omitted.join("` and `")
        );

        let kinds = list_kinds(&covered);
        // If all checks have `of`, nothing tells that one of them keeps deleted ids.
        let can_confirm = !kinds.is_empty() && !kinds.iter().any(|kind| listed.keeps_deleted(name, kind));
        if let Some(kind) = omitted.iter().find(|kind| !listed.acknowledged.contains(*kind)) {
            let advice = self.deployment.advise(&format!("checks.{name}"), "name its writes with `of`");
            text = format!(
                "the check {name} may leave out `{kind}`, since none succeeded in the run without faults that assigns writes to checks. {advice}"
            );
        } else if can_confirm {
            let value = if let [kind] = &kinds[..] { Value::from(kind.clone()) } else { Value::from(kinds) };
            let advice = format!("if that is right, add of = {value}");
            text += &format!(". {}", self.deployment.advise(&format!("checks.{name}"), &advice));
        }

        let kind = WarningKind::about(WarningTopic::LeftOut, &("omitted writes", name));
        self.servers().site.run.check_warnings.push((printable(&text), kind));
    }

    /// Records what a check has covered that has failed with these operations as its proof.
    pub(super) fn record_coverage(&self, name: &str, check: &Check, cited: &[usize]) {
        if !check.demand.is_about_writes() || check.of().is_some() {
            return;
        }

        let (mut covered, omitted) = self.divide_writes(name);
        covered.extend(omitted.into_iter().filter(|write| cited.contains(&write.position)));

        let run = &mut self.servers().site.run;
        let mut kinds = list_kinds(&covered);
        covered.retain(|write| write.may_be_deleted && !run.baseline.keeps_deleted(name, &write.kind));
        kinds.extend(list_kinds(&covered).iter().map(|kind| to_deleted_kind(kind)));
        run.incidents.covered_writes.insert(name.to_owned(), kinds);
    }
}

fn list_kinds(writes: &[Write]) -> Vec<String> {
    let mut kinds: Vec<_> =
        writes.iter().map(|write| write.kind.clone()).collect::<IndexSet<_>>().into_iter().collect();
    kinds.sort();
    kinds
}
