//! A graph as a file has it: nodes and attributes are text, and links may be repeated.

use rumormill_node::base::hash::{IndexMap, IndexSet};

use super::Message;

#[derive(Debug, Default)]
pub(super) struct Graph {
    /// The nodes by their ids, in the order in which the file first mentions them.
    pub(super) nodes: IndexMap<String, Node>,
    pub(super) edges: Vec<Edge>,
    /// The names of the edges' attributes. In a table these are headings.
    pub(super) columns: IndexSet<String>,
    /// The column that has the latencies if no name says so: the one after the nodes of a table.
    pub(super) third_column: Option<usize>,
    /// The names of the nodes' attributes, apart from ids and labels.
    pub(super) node_attributes: IndexSet<String>,
    /// Whether the file lists its nodes. A table has only those that have a link.
    pub(super) has_node_list: bool,
    pub(super) is_directed: bool,
    /// Whether each edge is a cell of a matrix, from its row to its column.
    pub(super) is_matrix: bool,
    pub(super) notes: Vec<Message>,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) label: Option<String>,
    /// The line that first mentions the node.
    pub(super) line: Option<usize>,
    is_listed: bool,
}

#[derive(Debug)]
pub(super) struct Edge {
    /// Indices into [`Graph::nodes`].
    pub(super) ends: [usize; 2],
    pub(super) line: Option<usize>,
    /// The attributes, each with its index in [`Graph::columns`].
    cells: Vec<(usize, String)>,
}

impl Edge {
    pub(super) fn cell(&self, column: usize) -> Option<&str> {
        self.cells.iter().find(|(index, _)| *index == column).map(|(_, cell)| cell.as_str())
    }
}

/// Names and values of attributes.
pub(super) type Attributes = Vec<(String, String)>;

/// Removes the first of these attributes that exists, in any case of letters, and returns its value.
pub(super) fn take_attribute(attributes: &mut Attributes, names: &[&str]) -> Option<String> {
    let find = |name: &&str| attributes.iter().position(|(key, _)| key.eq_ignore_ascii_case(name));
    let index = names.iter().find_map(find)?;
    Some(attributes.remove(index).1)
}

impl Graph {
    /// Adds an entry of the file's list of nodes.
    /// Its attributes have its `id`, and perhaps a `label` or a `name`.
    pub(super) fn add_listed_node(
        &mut self,
        mut attributes: Attributes,
        line: Option<usize>,
    ) -> Result<(), Message> {
        let id =
            take_attribute(&mut attributes, &["id"]).ok_or_else(|| Message::new(line, "a node has no id"))?;
        let index = self.index_of(&id, line);
        let node = &mut self.nodes[index];
        if std::mem::replace(&mut node.is_listed, true) {
            return Err(Message::new(line, "two nodes have the id `§`").quoting(&id));
        }

        node.label = take_attribute(&mut attributes, &["label", "name"]).filter(|label| !label.is_empty());
        self.node_attributes.extend(attributes.into_iter().map(|(name, _)| name));
        self.has_node_list = true;
        Ok(())
    }

    /// Adds an edge whose attributes have its `source` and its `target`.
    pub(super) fn add_listed_edge(
        &mut self,
        mut attributes: Attributes,
        line: Option<usize>,
    ) -> Result<(), Message> {
        let source = take_attribute(&mut attributes, &["source"]);
        let Some((source, target)) = source.zip(take_attribute(&mut attributes, &["target"])) else {
            return Err(Message::new(line, "a link lacks its source or its target"));
        };
        self.add_edge([&source, &target], attributes, line);
        Ok(())
    }

    pub(super) fn add_edge(&mut self, ends: [&str; 2], attributes: Attributes, line: Option<usize>) {
        let ends = ends.map(|id| self.index_of(id, line));
        let filled = attributes.into_iter().filter(|(_, value)| !value.is_empty());
        let cells = filled.map(|(name, value)| (self.columns.insert_full(name).0, value)).collect();
        self.edges.push(Edge { ends, line, cells });
    }

    fn index_of(&mut self, id: &str, line: Option<usize>) -> usize {
        let new_node = Node { label: None, line, is_listed: false };
        self.nodes.get_index_of(id).unwrap_or_else(|| self.nodes.insert_full(id.to_owned(), new_node).0)
    }

    /// Returns the graph, unless a link names a node that the list of nodes lacks.
    pub(super) fn finish(self) -> Result<Graph, Message> {
        match self.nodes.iter().find(|(_, node)| self.has_node_list && !node.is_listed) {
            Some((id, node)) => {
                Err(Message::new(node.line, "a link names the node `§`, but no node has this id").quoting(id))
            }
            None => Ok(self),
        }
    }

    /// Returns the label of each node, or else its id.
    pub(super) fn labels(&self) -> Vec<&str> {
        self.nodes.iter().map(|(id, node)| node.label.as_deref().unwrap_or(id)).collect()
    }
}

/// Parses a node that is written as `n3` or as `3`.
/// Some programs write whole numbers as `3.0` or as `3.0e+00`.
pub(super) fn node_number(label: &str) -> Option<u64> {
    let digits = label.strip_prefix(['n', 'N']).unwrap_or(label);
    if digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return digits.parse().ok();
    }
    let is_float =
        label.starts_with(|c: char| c.is_ascii_digit()) && (label.ends_with(".0") || label.contains("e+"));
    label.parse::<f64>().ok().filter(|number| is_float && number.fract() == 0.0).map(|number| number as u64)
}

/// Returns whether a label has the form of the name of a simulated node, such as `n3`.
pub(super) fn is_node_name(label: &str) -> bool {
    label.starts_with(['n', 'N']) && node_number(label).is_some()
}
