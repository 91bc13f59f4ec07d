//! The names that a system file gives to its nodes, such as "db" and "app1".
//!
//! They belong to one scenario or run, which owns a [`NodeLabels`]. `Display` takes no argument, so a thread
//! finds them by a weak reference, and only while their owner lives. Files, traces and digests have ids, as
//! `Debug` and `Serialize` write them. In every host, handlers print and parse the names of roles.

use std::cell::{Cell, RefCell};
use std::sync::{Arc, Weak};

use super::NodeId;

thread_local! {
    /// The labels that this thread has been asked to show, the latest last.
    static SHOWN: RefCell<Vec<Weak<Labels>>> = const { RefCell::new(Vec::new()) };
    /// Whether a [`NamedIds`] lives on this thread.
    static NAMES_IDS: Cell<bool> = const { Cell::new(false) };
}

#[derive(Clone, Debug, Default)]
struct Labels {
    names: Vec<String>,
    /// Whether the names parse as ids. Only handlers need that; files and programs must use ids.
    is_parsed: bool,
}

impl Labels {
    fn find(&self, name: &str) -> Option<NodeId> {
        let index = self.names.iter().position(|label| label == name)?;
        Some(NodeId(index as u32))
    }
}

/// The names of n0, n1 and so on in text for people.
#[derive(Debug, Default)]
#[must_use = "the labels are shown only as long as this value lives"]
pub struct NodeLabels(Arc<Labels>);

impl NodeLabels {
    /// Shows these names on the calling thread, until the result is dropped.
    /// Without names, nodes have their ids.
    pub fn show(names: Vec<String>) -> NodeLabels {
        NodeLabels::from_labels(Labels { names, is_parsed: false })
    }

    /// Like [`show`](NodeLabels::show), and the names also parse as ids.
    pub(crate) fn show_to_handlers(names: Vec<String>) -> NodeLabels {
        NodeLabels::from_labels(Labels { names, is_parsed: true })
    }

    /// Shows the labels on the calling thread until the result is dropped. They hide those shown earlier.
    fn from_labels(labels: Labels) -> NodeLabels {
        let labels = Arc::new(labels);
        SHOWN.with_borrow_mut(|shown| {
            shown.retain(|labels| labels.strong_count() > 0);
            shown.push(Arc::downgrade(&labels));
        });
        NodeLabels(labels)
    }

    /// Returns the node that a name refers to.
    /// Tries the name as a label ("app1"), then as a role ("app" means "app0"), then as an id ("n3").
    pub fn find(&self, name: &str) -> Option<NodeId> {
        self.0.find(name).or_else(|| self.0.find(&format!("{name}0"))).or_else(|| name.parse().ok())
    }

    /// Returns the labels that the calling thread shows.
    pub fn shown() -> NodeLabels {
        NodeLabels(find_shown().unwrap_or_default())
    }
}

/// Returns the latest labels that the calling thread shows and whose owner is still alive.
fn find_shown() -> Option<Arc<Labels>> {
    // The destructor of another thread-local value may print a node.
    SHOWN.try_with(|shown| shown.borrow().iter().rev().find_map(Weak::upgrade)).ok()?
}

/// Wraps `work` so that the thread that runs it shows the labels that the calling thread shows now.
pub fn with_shown_labels<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let labels = find_shown().map(Arc::unwrap_or_clone);
    move || {
        let _labels = labels.map(NodeLabels::from_labels);
        work()
    }
}

/// Returns the label that the calling thread shows for a node, if any.
pub fn label_of(node: NodeId) -> Option<String> {
    find_shown()?.names.get(node.index()).cloned()
}

/// A guard during which `Debug` and JSON also write labels in place of ids. Only text for people needs it.
#[must_use = "ids are named only as long as this value lives"]
pub struct NamedIds {
    was_naming: bool,
}

impl NamedIds {
    pub fn begin() -> NamedIds {
        NamedIds { was_naming: NAMES_IDS.replace(true) }
    }
}

impl Drop for NamedIds {
    fn drop(&mut self) {
        NAMES_IDS.set(self.was_naming);
    }
}

/// Returns the label that replaces an id within data, if it says more than the id.
pub(super) fn label_in_data(node: NodeId) -> Option<String> {
    if !NAMES_IDS.get() {
        return None;
    }
    label_of(node).filter(|label| node.with_name(|name| name != label))
}

/// Returns the node that a handler on the calling thread prints with this label.
pub(super) fn parse_label(label: &str) -> Option<NodeId> {
    find_shown().filter(|labels| labels.is_parsed)?.find(label)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_shown_only_while_their_owner_lives() {
        let name = || NodeId(0).to_string();
        let outer = NodeLabels::show(vec!["db".to_owned()]);
        let inner = NodeLabels::show(vec!["web".to_owned()]);
        let later = with_shown_labels(name);
        assert_eq!(name(), "web");
        drop(inner);
        assert_eq!(name(), "db");
        drop(outer);
        assert_eq!([later(), name()], ["web", "n0"]);
    }
}
