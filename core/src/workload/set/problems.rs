//! Describes the violations of the strict rules for sets, and cites the operations that prove them.

use super::deliveries::PropagationLog;
use super::full::{Add, Read, SetHistory, Strict, last_final_reads};
use crate::base::hash::IndexMap;
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::value::{Value, ValueList};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, Problem, RunContext, node_slot};

/// Number of a node's first and last reads that are searched for a value that it has lost.
/// Searching all could take quadratic time.
const MAX_SEARCHED_READS: usize = 16;

/// What the judge uses to tell whether a node ever had a value.
pub(super) enum Holdings<'a> {
    /// The events that nodes emit when they receive a value.
    Events(&'a PropagationLog),
    /// Client reads, used when nodes could have emitted events but did not.
    NativeReads(&'a [Read<'a>]),
    /// Client reads, used when nodes are external programs, which emit no events.
    ExternalReads(&'a [Read<'a>]),
}

impl Holdings<'_> {
    /// Returns for each lost value how many of the nodes that lack it never had it.
    /// `lost` pairs each value with the nodes whose final reads lack it.
    fn count_never_held(&self, lost: &[(Value, Vec<NodeId>)]) -> Vec<usize> {
        match self {
            Holdings::Events(log) => count_never_reached(lost, log),
            Holdings::NativeReads(reads) | Holdings::ExternalReads(reads) => count_never_shown(lost, reads),
        }
    }

    /// Returns the kind of problem for a lost value, and a clause such as "n1 never got it".
    /// `lacking` are the nodes whose final reads lack the value, and `never_held_count` of them never had it.
    fn explain_loss(&self, never_held_count: usize, lacking: &[NodeId]) -> (ProblemKind, String) {
        let nodes = abbreviate_nodes(lacking);
        let none_held_it = never_held_count == lacking.len();

        // Shrinking must preserve the kind, and may turn a run with events into one without.
        // So `Events` and `NativeReads` share a kind.
        let is_external = matches!(self, Holdings::ExternalReads(_));
        let kind = if is_external { ProblemKind::NeverShown } else { ProblemKind::NeverArrived };
        let missing = format!("it is not in the final read of {nodes}");
        match (self, never_held_count) {
            (_, 0) => (ProblemKind::Vanished, format!("{nodes} had it and then lost it")),
            (Holdings::Events(_), _) if none_held_it => (kind, format!("{nodes} never got it")),
            (Holdings::Events(_), count) => (kind, format!("{missing}; {count} of them never got it")),
            _ if none_held_it => (kind, format!("no read of {nodes} ever showed it")),
            (_, count) => (kind, format!("{missing}; no read of {count} of them ever showed it")),
        }
    }
}

/// Returns for each lost value how many of the nodes that lack it never emitted an event for it.
fn count_never_reached(lost: &[(Value, Vec<NodeId>)], log: &PropagationLog) -> Vec<usize> {
    let mut counts = Vec::new();
    for (value, lacking) in lost {
        counts.push(match log.track(value) {
            Some(track) => lacking.iter().filter(|node| !track.has_reached(**node)).count(),
            None => lacking.len(),
        });
    }
    counts
}

/// Returns for each lost value how many of the nodes that lack it never showed it in a read.
fn count_never_shown(lost: &[(Value, Vec<NodeId>)], reads: &[Read<'_>]) -> Vec<usize> {
    // The pairs of a lost value and a lacking node that no read has shown yet, each with its index in `lost`.
    let mut never_shown: IndexMap<(&Value, NodeId), usize> = IndexMap::default();
    for (index, (value, lacking)) in lost.iter().enumerate() {
        for node in lacking {
            never_shown.insert((value, *node), index);
        }
    }

    // Start with all lacking nodes, and subtract each node when one of its reads first shows the value.
    let mut counts: Vec<usize> = lost.iter().map(|(_, lacking)| lacking.len()).collect();
    let mut last_reads: Vec<Option<&ValueList>> = Vec::new();
    for read in reads {
        // Most reads extend the node's previous read, so look up only the values that differ.
        let previous_read = node_slot(&mut last_reads, read.node).replace(read.values);
        let mut previous_values = previous_read.map(ValueList::iter);
        for value in read.values.iter() {
            let previous_value = previous_values.as_mut().and_then(Iterator::next);
            if previous_value != Some(value)
                && let Some(index) = never_shown.swap_remove(&(value, read.node))
            {
                counts[index] -= 1;
            }
        }
    }
    counts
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
        if let Some(number) = value.number() {
            invented_by_number.entry(number).or_default().push(invented);
        }
    }

    // In reverse, so that the first add of a value remains.
    let acknowledged: IndexMap<&Value, &Add<'_>> =
        adds.iter().rev().filter(|add| add.acknowledged.is_some()).map(|add| (add.value, add)).collect();
    let final_reads = last_final_reads(reads);
    let never_held_counts = holdings.count_never_held(&strict.lost);

    for ((value, lacking), never_held_count) in strict.lost.iter().zip(never_held_counts) {
        let (kind, loss) = holdings.explain_loss(never_held_count, lacking);
        let hint = match value.number().and_then(|number| invented_by_number.get(&number)) {
            Some(invented) => lookalike_hint(value, lacking, invented),
            None => String::new(),
        };

        let add = acknowledged[value];
        let text = format!("{} acknowledged value {}, but {loss}{hint}", add.node, value.to_short_text());
        let problem = Problem { kind: kind.into(), text, value: Some(value.clone()) };
        // A value may still arrive. But a node that has had it may lack it only after a restart.
        let problem = run_context.mark_eventual_if(problem, || {
            never_held_count > 0 || run_context.may_have_restarted_since(add.invoked.at)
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
