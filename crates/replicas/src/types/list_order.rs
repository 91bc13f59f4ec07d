//! The strong list specification: a view has the elements that were inserted and not deleted, and one order
//! of all elements, deleted ones included, agrees with the view and with the result of every edit.
//!
//! Comparing with all those results would take quadratic time. So only the last edit of each replica counts
//! with its whole result, and the others with the neighbours of what they have inserted. A run judges many
//! views, in which different edits are the last ones.

use std::fmt::Debug;
use std::hash::Hash;
use std::ops::Range;

use rumormill_node::base::hash::IndexMap;

use super::SeenEdit;

/// An edit of a sequence in which no element occurs twice.
pub(super) struct Splice<T> {
    pub(super) start: usize,
    pub(super) deleted: Vec<T>,
    pub(super) inserted_count: usize,
    /// The sequence that the edit must leave at its replica.
    pub(super) result: Vec<T>,
}

impl<T> Splice<T> {
    pub(super) fn range(&self) -> Range<usize> {
        self.start..self.start + self.deleted.len()
    }

    pub(super) fn inserted(&self) -> &[T] {
        &self.result[self.start..][..self.inserted_count]
    }

    /// Returns the inserted elements with one more on each side.
    fn neighbourhood(&self) -> &[T] {
        let start = self.start.saturating_sub(1);
        let end = self.result.len().min(self.start + self.inserted_count + 1);
        &self.result[start..end]
    }
}

/// What is known about an element. Edits are indices into those of the view.
struct Element {
    inserted_by: usize,
    deleted_by: Option<usize>,
    position: Option<usize>,
}

/// Two elements, by their indices, that an edit has left next to each other in this order.
#[derive(Clone, Copy)]
struct Link {
    left: usize,
    right: usize,
    edit: usize,
}

type Elements<T> = IndexMap<T, Element>;

pub(super) fn judge_sequence<T: Copy + Debug + Eq + Hash>(
    edits: &[SeenEdit<'_, Splice<T>>],
    view: &[T],
) -> Result<(), String> {
    let elements = check_content(edits, view)?;
    let Some(chain) = find_broken_chain(&elements, &list_links(edits, &elements)) else { return Ok(()) };

    let name = |index| elements.get_index(index).expect("a link has known elements").0;
    let reasons: Vec<String> = chain
        .iter()
        .map(|link| {
            format!("{} has left {:?} before {:?}", edits[link.edit], name(link.left), name(link.right))
        })
        .collect();

    // Of the two elements in the wrong order, the one that was inserted later is called misplaced.
    let first = chain[0].left;
    let last = chain[chain.len() - 1].right;
    let newer = edits[elements[first].inserted_by.max(elements[last].inserted_by)];
    let [first, last] = [first, last].map(name);
    Err(format!("{newer} is misplaced: {}, so {first:?} must stay before {last:?}", reasons.join(", and ")))
}

/// Returns all elements that the edits have inserted, without their positions in the view.
fn list_elements<T: Copy + Eq + Hash>(edits: &[SeenEdit<'_, Splice<T>>]) -> Elements<T> {
    let mut elements = Elements::default();
    elements.reserve(edits.iter().map(|seen| seen.edit.inserted_count).sum());
    for (index, seen) in edits.iter().enumerate() {
        for &value in seen.edit.inserted() {
            elements.insert(value, Element { inserted_by: index, deleted_by: None, position: None });
        }
        for value in &seen.edit.deleted {
            if let Some(element) = elements.get_mut(value) {
                element.deleted_by = Some(index);
            }
        }
    }
    elements
}

/// Checks that the view has the right elements, each of them once. Returns all that were inserted.
fn check_content<T: Copy + Debug + Eq + Hash>(
    edits: &[SeenEdit<'_, Splice<T>>],
    view: &[T],
) -> Result<Elements<T>, String> {
    let mut elements = list_elements(edits);
    let mut first_unknown = None;
    for (position, value) in view.iter().enumerate() {
        let Some(element) = elements.get_mut(value) else {
            first_unknown.get_or_insert(value);
            continue;
        };
        if let Some(deletion) = element.deleted_by {
            return Err(format!(
                "{} is lost: it deletes {value:?}, which the view still has",
                edits[deletion]
            ));
        }
        if element.position.replace(position).is_some() {
            return Err(format!(
                "{} inserts {value:?} once, but the view has it twice",
                edits[element.inserted_by]
            ));
        }
    }

    let lost =
        elements.iter().find(|(_, element)| element.deleted_by.is_none() && element.position.is_none());
    match (lost, first_unknown) {
        (Some((value, element)), _) => Err(format!(
            "{} is lost: it inserts {value:?}, and no edit deletes it",
            edits[element.inserted_by]
        )),
        (None, Some(value)) => Err(format!("the view has {value:?}, which no edit that it has seen inserts")),
        (None, None) => Ok(elements),
    }
}

/// Returns the links that the edits demand, sorted by their left element and then by their edit.
fn list_links<T: Eq + Hash>(edits: &[SeenEdit<'_, Splice<T>>], elements: &Elements<T>) -> Vec<Link> {
    let mut links = Vec::new();
    let mut replicas = Vec::new();
    for (edit, seen) in edits.iter().enumerate().rev() {
        let is_last = !replicas.contains(&seen.replica());
        if is_last {
            replicas.push(seen.replica());
        }

        let sequence = if is_last { &seen.edit.result } else { seen.edit.neighbourhood() };
        let mut previous = None;
        for right in sequence.iter().filter_map(|value| elements.get_index_of(value)) {
            if let Some(left) = previous {
                links.push(Link { left, right, edit });
            }
            previous = Some(right);
        }
    }
    links.sort_unstable_by_key(|link| (link.left, link.edit));
    links
}

/// Returns links that lead from an element of the view, through deleted ones, to one that is not after it.
///
/// The search starts from the end of the view. So each deleted element is first reached from the last visible
/// element that must precede it, and needs no second visit.
fn find_broken_chain<T>(elements: &Elements<T>, links: &[Link]) -> Option<Vec<Link>> {
    let mut visible: Vec<(usize, usize)> = elements
        .values()
        .enumerate()
        .filter_map(|(index, element)| Some((element.position?, index)))
        .collect();
    visible.sort_unstable();

    let mut reached_by: Vec<Option<Link>> = vec![None; elements.len()];
    let mut pending = Vec::new();
    for (start_position, start) in visible.into_iter().rev() {
        pending.push(start);
        while let Some(left) = pending.pop() {
            let later_links = &links[links.partition_point(|link| link.left < left)..];
            for &link in later_links.iter().take_while(|link| link.left == left) {
                let position = elements[link.right].position;
                if position.is_some_and(|position| position <= start_position) {
                    return Some(trace_chain(link, &reached_by));
                }

                let is_deleted = position.is_none();
                if is_deleted && reached_by[link.right].is_none() {
                    reached_by[link.right] = Some(link);
                    pending.push(link.right);
                }
            }
        }
    }
    None
}

/// Returns the links by which the search has come to `last`, from the first one on.
fn trace_chain(last: Link, reached_by: &[Option<Link>]) -> Vec<Link> {
    let mut chain: Vec<_> = std::iter::successors(Some(last), |link| reached_by[link.left]).collect();
    chain.reverse();
    chain
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find_chain(positions: [Option<usize>; 3], pairs: [(usize, usize); 2]) -> Option<Vec<usize>> {
        let elements: Elements<usize> = (0..)
            .zip(positions.map(|position| Element { inserted_by: 0, deleted_by: None, position }))
            .collect();
        let links: Vec<Link> =
            (0..).zip(pairs).map(|(edit, (left, right))| Link { left, right, edit }).collect();
        Some(find_broken_chain(&elements, &links)?.iter().map(|link| link.edit).collect())
    }

    #[test]
    fn a_deleted_element_still_orders_its_neighbours() {
        assert_eq!(find_chain([Some(0), None, Some(1)], [(0, 1), (1, 2)]), None);
        assert_eq!(find_chain([Some(1), None, Some(0)], [(0, 1), (1, 2)]), Some(vec![0, 1]));
        assert_eq!(find_chain([Some(1), None, Some(0)], [(0, 1), (2, 1)]), None);
    }
}
