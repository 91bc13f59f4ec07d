//! Describes the violations of the strict rules for sets, and cites the operations that prove them.

use super::deliveries::PropagationLog;
use super::full::{Add, Read, SetHistory, Strict, last_final_reads};
use crate::base::hash::IndexMap;
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::value::{Value, ValueList};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, HistoryIndex, Problem, RunContext, node_slot};

/// Number of a node's first and last reads that are searched for a value that it has lost.
/// Searching all could take quadratic time.
const MAX_SEARCHED_READS: usize = 16;

/// What the judge uses, besides reads, to tell whether a node ever had a value.
pub(super) enum Holdings<'a> {
    /// The events that nodes emit when they receive a value.
    Events(&'a PropagationLog),
    /// Nothing, although nodes could have emitted events.
    NativeReads,
    /// Nothing, because nodes are external programs, which emit no events.
    ExternalReads,
}

/// What is known about a value at a node whose final read lacks it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Possession {
    /// Nothing shows that the node ever had the value.
    Never,
    /// The node has had the value, but perhaps only after it had answered the final read.
    Late,
    /// The node reported the value before the final read. It may hide the value until it is on disk.
    Reported,
    /// A read that ended before the final read began has shown the value.
    Shown,
}

impl<'a> Holdings<'a> {
    pub(super) fn new(log: &'a PropagationLog, run_context: &RunContext<'_>) -> Holdings<'a> {
        // `grace` is set if and only if the nodes are external programs.
        match run_context.grace {
            None if log.is_unknown() => Holdings::NativeReads,
            None => Holdings::Events(log),
            Some(_) => Holdings::ExternalReads,
        }
    }

    /// Returns the kind of problem for a value that has not reached a node in time.
    ///
    /// Shrinking must preserve the kind, and may turn a run with events into one without.
    pub(super) fn kind_of_absence(&self) -> ProblemKind {
        match self {
            Holdings::Events(_) | Holdings::NativeReads => ProblemKind::NeverArrived,
            Holdings::ExternalReads => ProblemKind::NeverShown,
        }
    }

    /// Classifies a value that a final read lacks. `shown` is the end of the node's first read that has it.
    fn find_possession(
        &self,
        value: &Value,
        final_read: &Read<'_>,
        shown: Option<HistoryIndex>,
    ) -> Possession {
        let reported_by = match self {
            Holdings::Events(log) => {
                log.track(value).and_then(|track| track.find_arrival_bound(final_read.node))
            }
            Holdings::NativeReads | Holdings::ExternalReads => None,
        };

        match (shown, reported_by) {
            (Some(shown), _) if shown < final_read.invoked => Possession::Shown,
            (_, Some(time)) if time < final_read.invoked.at => Possession::Reported,
            (Some(_), _) | (_, Some(_)) => Possession::Late,
            (None, None) => Possession::Never,
        }
    }

    /// Returns the kind of problem for a lost value, and a clause such as "n1 never got it".
    /// `lacking` are the nodes whose final reads lack the value, and `possessions` has an entry for each.
    fn explain_loss(&self, possessions: &[Possession], lacking: &[NodeId]) -> (ProblemKind, String) {
        let nodes = abbreviate_nodes(lacking);
        let never_held_count =
            possessions.iter().filter(|possession| **possession == Possession::Never).count();
        let none_held_it = never_held_count == lacking.len();

        let kind = self.kind_of_absence();
        let missing = format!("it is not in the final read of {nodes}");
        match (self, never_held_count) {
            (_, 0) if possessions.contains(&Possession::Late) => {
                (kind, format!("{missing}; it was still spreading then"))
            }
            (_, 0) => (ProblemKind::Vanished, format!("{nodes} had it and then lost it")),
            (Holdings::Events(_), _) if none_held_it => (kind, format!("{nodes} never got it")),
            (Holdings::Events(_), count) => (kind, format!("{missing}; {count} of them never got it")),
            _ if none_held_it => (kind, format!("no read of {nodes} ever showed it")),
            (_, count) => (kind, format!("{missing}; no read of {count} of them ever showed it")),
        }
    }
}

/// Returns for each lost value and each node that lacks it the end of the first read that has shown it.
fn find_first_showings<'a>(
    lost: &'a [(Value, Vec<NodeId>)],
    reads: &'a [Read<'a>],
) -> IndexMap<(&'a Value, NodeId), HistoryIndex> {
    let lost: IndexMap<&Value, &[NodeId]> =
        lost.iter().map(|(value, lacking)| (value, &lacking[..])).collect();
    let mut showings = IndexMap::default();
    scan_new_values(reads, |read, value| {
        if lost.get(value).is_some_and(|lacking| lacking.binary_search(&read.node).is_ok()) {
            showings.entry((value, read.node)).or_insert(read.completed);
        }
    });
    showings
}

/// Visits the values of reads, in the order in which the reads have ended.
/// It skips most values that the previous read of the same node has shown.
pub(super) fn scan_new_values<'a>(reads: &'a [Read<'a>], mut visit: impl FnMut(&'a Read<'a>, &'a Value)) {
    let mut reads: Vec<&Read<'_>> = reads.iter().collect();
    reads.sort_by_key(|read| read.completed);

    let mut last_reads: Vec<Option<&ValueList>> = Vec::new();
    for read in reads {
        let previous = node_slot(&mut last_reads, read.node).replace(read.values);
        let mut previous_blocks = previous.into_iter().flat_map(ValueList::blocks);
        for block in read.values.blocks() {
            // Successive reads usually share their full blocks, and extend the last one.
            let scanned = previous_blocks.next().unwrap_or_default();
            if std::ptr::eq(scanned, block) {
                continue;
            }
            for value in block.trim_prefix(scanned) {
                visit(read, value);
            }
        }
    }
}

/// Returns a problem for each lost value, silent node, duplicated value and invented value, in this order.
pub(super) fn describe(
    set: &SetHistory<'_>,
    (adds, reads): (&[Add<'_>], &[Read<'_>]),
    strict: &Strict,
    holdings: &Holdings<'_>,
    run_context: &RunContext<'_>,
) -> Vec<Problem> {
    let mut problems = describe_losses((adds, reads), strict, holdings, run_context);
    problems.extend(strict.silent.iter().map(|node| run_context.silence(*node, "read")));

    for ((value, node), read) in set.duplicating_reads() {
        let text = value.to_short_text();
        let problem =
            Problem::new(ProblemKind::ShownTwice, format!("a read of {node} shows value {text} twice"));
        problems.push(run_context.cite(problem, || {
            let citation = Citation::of(read.invoked).noting(format!("has {text} twice"));
            match adds.iter().find(|add| add.value == value) {
                Some(add) => citation.compared_with(add.invoked),
                None => citation,
            }
        }));
    }

    for ((value, node), read) in set.inventing_reads() {
        let value = value.to_short_text();
        let text = format!("a read of {node} shows value {value}, which no client sent");
        let problem = Problem::new(ProblemKind::Invented, text);
        let problem = run_context.cite(problem, || Citation::of(read.invoked).noting(format!("has {value}")));
        problems.push(problem);
    }
    problems
}

/// Describes each lost value. Adds a hint if it reappears in another JSON form, such as 1.0 for 1.
fn describe_losses(
    (adds, reads): (&[Add<'_>], &[Read<'_>]),
    strict: &Strict,
    holdings: &Holdings<'_>,
    run_context: &RunContext<'_>,
) -> Vec<Problem> {
    let mut problems = Vec::new();
    if strict.lost.is_empty() {
        return problems;
    }

    // For the hints, group the invented values by the number that they denote: 1, 1.0 and "1" share a key.
    let mut invented_by_number: IndexMap<u64, Vec<&(Value, NodeId)>> = IndexMap::default();
    for invented @ (value, _) in &strict.invented {
        if let Some(number) = value.lookalike_key() {
            invented_by_number.entry(number).or_default().push(invented);
        }
    }

    // In reverse, so that the first add of a value remains.
    let acknowledged: IndexMap<&Value, &Add<'_>> =
        adds.iter().rev().filter(|add| add.acknowledged.is_some()).map(|add| (add.value, add)).collect();
    let final_reads = last_final_reads(reads);
    let showings = find_first_showings(&strict.lost, reads);

    for (value, lacking) in &strict.lost {
        let mut possessions = Vec::new();
        for read in lacking.iter().filter_map(|node| final_reads[node.index()]) {
            let shown = showings.get(&(value, read.node)).copied();
            possessions.push(holdings.find_possession(value, read, shown));
        }

        let (kind, loss) = holdings.explain_loss(&possessions, lacking);
        let hint = match value.lookalike_key().and_then(|number| invented_by_number.get(&number)) {
            Some(invented) => lookalike_hint(value, lacking, invented),
            None => String::new(),
        };

        let add = acknowledged[value];
        let text = format!("{} acknowledged value {}, but {loss}{hint}", add.node, value.to_short_text());
        let problem = Problem { kind: kind.into(), text, value: Some(value.clone()) };
        // A value may still arrive. But a node that has shown it may lack it only after a restart.
        let problem = run_context.mark_eventual_if(problem, || {
            !possessions.contains(&Possession::Shown) || run_context.may_have_restarted_since(add.invoked.at)
        });
        problems.push(run_context.cite(problem, || cite_loss(add, kind, lacking, &final_reads, reads)));
    }
    problems
}

/// Returns a hint if a node that lacks `value` shows a similar invented value instead, such as 1.0 for 1.
/// Otherwise returns an empty string.
fn lookalike_hint(value: &Value, lacking: &[NodeId], invented: &[&(Value, NodeId)]) -> String {
    for (shown, node) in invented {
        if lacking.contains(node) && shown.is_confusable_with(value) {
            return format!(
                "; a read of {node} shows {shown}, which is another value: in JSON, 1, 1.0 and \"1\" are different"
            );
        }
    }
    String::new()
}

/// Cites the add of a lost value, the first final read that lacks it, and a read that has it, if there is
/// one.
fn cite_loss(
    add: &Add<'_>,
    kind: ProblemKind,
    lacking: &[NodeId],
    final_reads: &[Option<&Read<'_>>],
    reads: &[Read<'_>],
) -> Citation {
    let value = add.value.to_short_text();
    let offending = first_final_read(lacking, final_reads);
    let citation = Citation::of(offending.invoked).noting(format!("lacks {value}")).with(add.invoked);
    let citation = citation.with_nodes(lacking.iter().copied());

    let mut candidates: Vec<&Read<'_>> = Vec::new();
    // A value that vanished may be in an earlier read of the same node. To bound the cost, try only its last
    // few reads, and then its first few.
    if kind == ProblemKind::Vanished {
        let is_candidate = |read: &&Read<'_>| read.node == offending.node && read.completed > add.invoked;
        candidates.extend(reads.iter().rev().filter(is_candidate).take(MAX_SEARCHED_READS));
        candidates.extend(reads.iter().filter(is_candidate).take(MAX_SEARCHED_READS));
    }

    // Next, try the final reads of nodes that have the value, preferably of the node that accepted it. A read
    // that began after the offending one had ended would be left out of the evidence.
    let is_comparable = |read: &Read<'_>| {
        read.invoked.at <= offending.completed.at && lacking.binary_search(&read.node).is_err()
    };
    if let Some(Some(read)) = final_reads.get(add.node.index())
        && is_comparable(read)
    {
        candidates.push(read);
    }
    if let Some(read) = final_reads.iter().flatten().find(|read| is_comparable(read)) {
        candidates.push(read);
    }

    match candidates.into_iter().find(|read| read.values.contains(add.value)) {
        Some(read) => citation.compared_with(read.invoked).noting(format!("has {value}")),
        None => citation,
    }
}

/// Returns the final read that ended first among those of `lacking`, which are nodes whose final reads lack a
/// value.
pub(super) fn first_final_read<'a>(lacking: &[NodeId], final_reads: &[Option<&'a Read<'a>>]) -> &'a Read<'a> {
    let reads = lacking.iter().filter_map(|node| final_reads[node.index()]);
    reads.min_by_key(|read| read.completed).expect("a value is lost only if a final read lacks it")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Key;
    use crate::base::time::Time;
    use crate::base::value::ValueSet;
    use crate::workload::Phase;

    #[test]
    fn a_value_is_first_visited_with_the_first_read_that_ended_with_it() {
        for seed in 0..20 {
            let mut stream = Key::new(seed, "reads").stream();
            let mut set = ValueSet::default();
            let mut lists = Vec::new();
            for number in 0..150 {
                set.insert(Value::from(number));
                if stream.below(20) == 0 {
                    lists.push(set.list());
                }
            }

            let mut reads = Vec::new();
            for (index, values) in (0..).zip(&lists) {
                let invoked = HistoryIndex { index, at: Time::ZERO };
                let completed = HistoryIndex { index: 150 + stream.below(1_000), at: Time::ZERO };
                reads.push(Read { node: NodeId(0), phase: Phase::Storm, invoked, completed, values });
            }

            let mut first_ends = IndexMap::default();
            scan_new_values(&reads, |read, value| _ = first_ends.entry(value).or_insert(read.completed));
            for value in set.iter() {
                let ends = reads.iter().filter(|read| read.values.contains(value)).map(|read| read.completed);
                assert_eq!(first_ends.get(value).copied(), ends.min(), "seed {seed}");
            }
        }
    }
}
