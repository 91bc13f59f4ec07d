//! Groups the findings of a hunt into the entries of its report.
//!
//! An entry is one failure, and each of its findings is a way to reach it, with other kinds of faults.
//! Grouping removes no finding: each keeps its file, its test case and its entry for `[[known]]`.

use rumormill_engine::workload::problem_kind::{Fingerprint, ProblemKind};

use super::{Finding, HuntResult};

/// Kinds of problems that name the same damage. Which of them a judge reports depends on what clients have
/// happened to read, or on which of their requests were acknowledged.
const EQUIVALENT_KINDS: [&[ProblemKind]; 3] = [
    &[ProblemKind::NeverShown, ProblemKind::NeverArrived, ProblemKind::Vanished],
    &[ProblemKind::Unacceptable, ProblemKind::Disagree],
    &[ProblemKind::Silent, ProblemKind::NoFinalAnswer, ProblemKind::NoMemberList],
];

impl Finding {
    /// Returns whether both findings belong to one entry. Those that were stored without an identity do not.
    fn has_symptom_of(&self, other: &Finding) -> bool {
        if self.identity == other.identity {
            return !self.identity.is_empty();
        }

        let Some((own, others)) = self.to_problem_kind().zip(other.to_problem_kind()) else { return false };
        EQUIVALENT_KINDS.iter().any(|kinds| kinds.contains(&own) && kinds.contains(&others))
    }

    /// Returns whether this is the crash or the panic of `other`, as versions before 0.1.8 have stored it.
    ///
    /// Their identities have no place. That of a panic is read from the message, whose wording is fixed in
    /// such files.
    fn is_older_form_of(&self, other: &Finding) -> bool {
        // The size was first stored together with the place.
        let is_older = self.size.is_none() && other.size.is_some();
        if !is_older || self.kind != other.kind {
            return false;
        }

        let Some((problem, place)) = other.identity.rsplit_once(": ") else { return false };
        self.identity == problem
            || (self.identity.starts_with(problem) && self.message.contains(&format!(" {place},")))
    }

    /// Returns the built-in kind of problem, if the identity has nothing else.
    fn to_problem_kind(&self) -> Option<ProblemKind> {
        match Fingerprint::parse(&self.identity)? {
            Fingerprint::Fail { kind, .. } => ProblemKind::from_id(kind),
            Fingerprint::Bound { .. } | Fingerprint::Unknown { .. } => None,
        }
    }
}

impl HuntResult {
    /// Gives each finding the number of its entry, and sorts them by it. Within an entry, the smallest run
    /// comes first.
    pub(super) fn group_failures(&mut self) {
        // An older form may fit several places. It comes last, so that it joins one entry and starts none.
        let mut findings = self.failures.clone();
        findings
            .sort_by_cached_key(|finding| self.failures.iter().any(|other| finding.is_older_form_of(other)));
        self.failures.clear();

        let mut entries: Vec<Vec<Finding>> = Vec::new();
        for finding in findings {
            let same = entries.iter().position(|entry| finding.has_symptom_of(&entry[0]));
            match same.or_else(|| entries.iter().position(|entry| finding.is_older_form_of(&entry[0]))) {
                Some(index) => entries[index].push(finding),
                None => entries.push(vec![finding]),
            }
        }

        for (number, mut entry) in (1..).zip(entries) {
            entry.sort_by_key(|finding| (finding.size.unwrap_or(usize::MAX), !finding.is_minimal));
            self.failures.extend(entry.into_iter().map(|finding| Finding { number, ..finding }));
        }
    }

    /// Corrects the counts of a stored hunt in which each variant of a run counts as a further run.
    pub(super) fn uncount_variants(&mut self) {
        for index in (0..self.failures.len()).rev() {
            let total: u64 = self.failures.iter().map(|finding| finding.runs).sum();
            let Finding { seed, identity, runs, .. } = &self.failures[index];
            let counted = self.failures.iter().filter(|other| other.runs > 0);
            let way_count =
                counted.filter(|other| other.seed == *seed && other.identity == *identity).count();
            if total > self.tally.failed_runs && *runs == 1 && way_count > 1 {
                self.failures[index].runs = 0;
                self.failures[index].untested_runs = 0;
            }
        }
    }

    /// Returns the findings of each entry. None of these lists is empty.
    pub(crate) fn list_entries(&self) -> impl Iterator<Item = &[Finding]> {
        self.failures.chunk_by(|a, b| a.number == b.number)
    }

    /// Returns all findings, each with the label of its logs.
    pub(crate) fn label_failures(&self) -> impl Iterator<Item = (String, &Finding)> {
        self.list_entries().flat_map(label_findings)
    }
}

/// Returns the findings of an entry with their labels: "3", "3.2", "3.3" and so on.
fn label_findings(entry: &[Finding]) -> impl Iterator<Item = (String, &Finding)> {
    (1..).zip(entry).map(|(rank, finding)| match rank {
        1 => (finding.number.to_string(), finding),
        _ => (format!("{}.{rank}", finding.number), finding),
    })
}
