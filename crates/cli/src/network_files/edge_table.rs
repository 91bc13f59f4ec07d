//! Reads a table with one link in each row: finds its heading, if it has one, and the two columns of nodes.

use rumormill_node::base::hash::{IndexMap, IndexSet};

use super::Message;
use super::graph::{Graph, is_node_name, node_number};
use super::headings::{self, Content};
use super::latencies::{is_missing, is_quantity};
use super::rows::{Row, Table, is_spreadsheet_error};

/// Headings that show that the first column only numbers the rows.
const ROW_IDS: [&str; 9] = ["", "#", "id", "index", "nr", "no", "number", "row", "link"];

/// Maximum number of rows above the first link.
const MAX_PREAMBLE_ROWS: usize = 20;

const NO_PAIR: &str = "`§` is no pair of nodes; write a line such as n0,n1 or Oslo,Rome";
const TOO_MANY_NODES: &str = "`§` may name more than two nodes; write a line for each pair, with quotes around names that have \
     spaces, or name the two columns `from` and `to` in the first line";

const SPLIT_NAME: &str =
    "`§` has a name that is split at a separator; put quotes around such names, or number the nodes";

/// The structure of a table.
struct Layout<'a> {
    /// The rows above the heading, or above the first link.
    titles: &'a [Row],
    /// Empty if there is no heading.
    headings: &'a [String],
    /// Whether the heading names the two columns of nodes, such as `from` and `to`.
    names_nodes: bool,
    node_columns: [usize; 2],
    data: &'a [Row],
}

pub(super) fn read(table: &Table) -> Result<Graph, Message> {
    let layout = Layout::detect(table);
    if layout.is_matrix() {
        let text =
            "this is a matrix; write one link in each line, or name this file in `regions.round_trips`";
        return Err(Message::new(None, text));
    }

    let mut graph = Graph::default();
    let mut column_names = layout.column_names();
    graph.notes.extend(layout.titles.iter().map(|row| table.message(row, "`§` is skipped as a title")));
    if let Some(row) = table.rows.get(layout.titles.len()).filter(|row| row.cells == layout.headings)
        && (!layout.names_nodes || may_be_link(row, layout.node_columns, layout.data))
    {
        graph.notes.push(table.message(row, "`§` is read as the heading"));
    }

    for row in layout.data {
        // Files that were joined repeat their heading.
        if row.cells == layout.headings {
            continue;
        }

        let ends = layout.node_columns.map(|column| row.cell(column));
        if graph.edges.is_empty() && is_row_of_units(row, ends) {
            for (name, unit) in column_names.iter_mut().zip(&row.cells).filter(|(_, unit)| !unit.is_empty()) {
                *name += &format!(" ({unit})");
            }
            continue;
        }

        if ends.iter().any(|cell| cell.is_empty() || is_spreadsheet_error(cell)) {
            return Err(table.message(row, NO_PAIR));
        }
        if ends.into_iter().any(has_open_bracket) {
            return Err(table.message(row, SPLIT_NAME));
        }
        if let Some(text) = layout.find_ambiguity(row, table.delimiter) {
            return Err(table.message(row, text));
        }

        let cells = row.cells.iter().enumerate().filter(|(column, _)| !layout.node_columns.contains(column));
        let cells = cells.map(|(column, cell)| (column_names[column].clone(), cell.clone()));
        graph.add_edge(ends, cells.chain(row.dictionary.iter().flatten().cloned()).collect(), Some(row.line));
    }

    let third = column_names.get(layout.node_columns[0].max(layout.node_columns[1]) + 1);
    graph.third_column = third.and_then(|name| graph.columns.get_index_of(name));
    if let Some((line, text)) = find_misspelt_node(&graph).or_else(|| find_third_node(&graph, &layout)) {
        let row = layout.data.iter().find(|row| row.line == line).expect("each link has a row");
        return Err(table.message(row, text));
    }

    graph.notes.extend(describe_similar_names(&graph));
    Ok(graph)
}

/// Returns whether a cell is the first part of a name such as `(0, 1)`, as networkx writes the nodes of a
/// grid.
fn has_open_bracket(cell: &str) -> bool {
    cell.matches(['(', '[']).count() > cell.matches([')', ']']).count()
}

/// Returns whether two names are equal, or differ only in the number at their end.
fn are_alike(a: &str, b: &str) -> bool {
    let [stem_a, stem_b] = [a, b].map(|name| name.trim_end_matches(|c: char| c.is_ascii_digit()));
    a == b || (stem_a == stem_b && stem_a != a && stem_b != b)
}

/// Returns whether one of the two node cells of a row is like a node in another row.
/// Copies of the row do not count.
fn has_known_node(row: &Row, columns: [usize; 2], rows: &[Row]) -> bool {
    let ends = columns.map(|column| row.cell(column));
    let mut others = rows.iter().filter(|other| other.cells != row.cells);
    others
        .any(|other| columns.iter().any(|column| ends.iter().any(|end| are_alike(end, other.cell(*column)))))
}

/// Returns whether a heading that names the columns of nodes could also be a link between named nodes.
fn may_be_link(heading: &Row, columns: [usize; 2], data: &[Row]) -> bool {
    let is_plain = columns.iter().all(|column| headings::is_node_word(heading.cell(*column)));
    let has_names = data.first().is_some_and(|row| node_number(row.cell(columns[0])).is_none());
    if is_plain { has_known_node(heading, columns, data) } else { has_names && heading.cells.len() == 2 }
}

/// Returns whether a row below the heading has units, and no nodes.
fn is_row_of_units(row: &Row, ends: [&str; 2]) -> bool {
    let is_blank = |cell: &str| is_missing(cell.trim_matches(['(', ')', '[', ']']));
    ends.into_iter().all(is_blank) && !row.cells.iter().any(|cell| is_quantity(cell))
}

/// Finds the line of a name among numbered nodes, such as `n1x` or `Total`, or of a decimal number among
/// names.
fn find_misspelt_node(graph: &Graph) -> Option<(usize, &'static str)> {
    let numbered = graph.nodes.keys().filter(|id| node_number(id).is_some()).count();
    let has_words = !graph.nodes.keys().all(|id| is_quantity(id));
    let is_odd = |id: &str| {
        2 * numbered >= graph.nodes.len() || (has_words && is_quantity(id) && id.contains(['.', ',']))
    };
    let (_, node) = graph.nodes.iter().find(|(id, _)| node_number(id).is_none() && is_odd(id))?;
    Some((node.line?, NO_PAIR))
}

/// Names the first two nodes that are probably two spellings of one name.
fn describe_similar_names(graph: &Graph) -> Option<Message> {
    let mut seen = IndexMap::default();
    let mut names = graph.nodes.iter().filter(|(id, _)| node_number(id).is_none());
    names.find_map(|(id, node)| {
        let other = seen.insert(blur(id), id)?;
        Some(
            Message::new(node.line, "`§` and `§` are read as two nodes; if they are one, spell them alike")
                .quoting(other)
                .quoting(id),
        )
    })
}

/// Removes what spellings of a name differ in: case, spaces, a final period, wide letters, and how accents
/// are encoded.
fn blur(name: &str) -> String {
    let mut blurred = String::new();
    for c in name.trim_end_matches('.').chars().filter(|c| !c.is_whitespace()) {
        match c {
            '\u{300}'..='\u{36f}' => {
                blurred.pop();
                blurred.push('?');
            }
            'À'..='ɏ' => blurred.push('?'),
            '！'..='～' => blurred.extend(char::from_u32(u32::from(c) - u32::from('！') + u32::from('!'))),
            _ => blurred.push(c),
        }
    }
    blurred.to_lowercase()
}

/// Finds the line that has the name of a node in a further column, as a list of neighbours does.
fn find_third_node(graph: &Graph, layout: &Layout<'_>) -> Option<(usize, &'static str)> {
    let is_node =
        |cell: &String| !is_quantity(cell) && (is_node_name(cell) || graph.nodes.contains_key(cell));
    let has_third_node = |row: &&Row| {
        row.cells
            .iter()
            .enumerate()
            .any(|(column, cell)| !layout.node_columns.contains(&column) && is_node(cell))
    };

    layout
        .data
        .iter()
        .find(has_third_node)
        .filter(|_| !layout.names_nodes)
        .map(|row| (row.line, TOO_MANY_NODES))
}

impl<'a> Layout<'a> {
    fn detect(table: &'a Table) -> Layout<'a> {
        let rows = &table.rows[..];
        let begins_with_number =
            |row: &Row| row.cells.iter().take(2).any(|cell| is_quantity(cell) || is_node_name(cell));
        let text_rows =
            rows.iter().take(MAX_PREAMBLE_ROWS).take_while(|row| !begins_with_number(row)).count();
        let named = |index: usize| {
            let row = &rows[index];
            let is_heading = !row.cells.iter().any(|cell| is_quantity(cell)) && row.dictionary.is_none();
            let columns = headings::node_columns(&row.cells).filter(|_| is_heading)?;
            // Nodes may have names such as `src-1` and `West End`.
            let is_plain = columns.iter().all(|column| headings::is_node_word(row.cell(*column)));
            (is_plain || !has_known_node(row, columns, rows)).then_some((index, columns))
        };

        // With spaces between cells, a title such as "from A to B" looks like a heading, too.
        let mut candidates = (0..rows.len().min(MAX_PREAMBLE_ROWS)).filter_map(named).peekable();
        while let Some((index, node_columns)) = candidates.next() {
            if table.delimiter != ' ' || candidates.peek().is_none() {
                let titles = &rows[..index];
                let headings = &rows[index].cells[..];
                let data = &rows[index + 1..];
                return Layout { titles, headings, names_nodes: true, node_columns, data };
            }
        }

        if let Some(node_columns) = headings::node_columns(&table.last_comment)
            && rows.first().is_some_and(|row| row.cells.len() == table.last_comment.len())
        {
            return Layout {
                titles: &[],
                headings: &table.last_comment,
                names_nodes: true,
                node_columns,
                data: rows,
            };
        }

        let is_numbered =
            2 * rows.iter().filter(|row| begins_with_number(row)).count() >= rows.len() - text_rows.min(1);
        let preamble =
            if is_numbered && text_rows < rows.len() { text_rows } else { count_rows_above_names(rows) };
        let (above, data) = rows.split_at(preamble);
        let is_heading = |row: &Row| {
            row.filled_count() > 1
                && (table.delimiter != ' '
                    || data.first().is_some_and(|first| first.cells.len() == row.cells.len()))
        };

        let (titles, headings) = match above.split_last() {
            Some((last, titles)) if is_heading(last) => (titles, &last.cells[..]),
            Some(_) | None => (above, &[][..]),
        };
        let first = usize::from(headings.len() > 2 && ROW_IDS.contains(&headings[0].to_lowercase().as_str()));
        Layout { titles, headings, names_nodes: false, node_columns: [first, first + 1], data }
    }

    /// Returns a distinct name for each column.
    fn column_names(&self) -> Vec<String> {
        let width = self.data.iter().map(|row| row.cells.len()).max().unwrap_or(0);
        let mut names = IndexSet::default();
        for column in 0..width {
            let mut name = self.headings.get(column).cloned().unwrap_or_default();
            while name.is_empty() || names.contains(&name) {
                name = format!("{name} column {}", column + 1).trim_start().to_owned();
            }
            names.insert(name);
        }
        names.into_iter().collect()
    }

    /// Returns whether the table has a row and a column for each node.
    fn is_matrix(&self) -> bool {
        let size = self.data.len();
        let rows = self.data;
        if self.names_nodes || size < 2 {
            return false;
        }

        let headings: IndexSet<&str> = self.headings.iter().map(String::as_str).collect();
        let has_zero_diagonal =
            |(index, row): (usize, &Row)| row.cells.len() == size && row.cell(index).parse() == Ok(0.0);
        rows.iter().all(|row| headings.contains(row.cell(0)))
            || (size > 2 && rows.iter().enumerate().all(has_zero_diagonal))
    }

    /// Says why a row may mean something else than one link, as `0,1,2` does in a list of neighbours.
    fn find_ambiguity(&self, row: &Row, delimiter: char) -> Option<&'static str> {
        let width = row.cells.len();
        if !self.headings.is_empty() {
            let text =
                "`§` has more cells than the heading; put quotes around cells that contain the separator";
            // Below a heading for the nodes alone, a third cell is the latency.
            return (width > self.headings.len().max(3)).then_some(text);
        }

        let has_only_numbers = row.cells.iter().all(|cell| node_number(cell).is_some());
        let has_split_name =
            delimiter == ' ' && width > 2 && !is_quantity(row.cell(2)) && !is_missing(row.cell(2));
        (has_split_name || (width > 2 && width != self.data[0].cells.len() && has_only_numbers))
            .then_some(TOO_MANY_NODES)
    }
}

/// Counts the titles and the heading of a table whose nodes have names. They differ from links in that they
/// have no latency, and that none of their cells is like a node further down.
fn count_rows_above_names(rows: &[Row]) -> usize {
    let has_latency =
        |row: &Row| row.dictionary.is_some() || row.cells.len() == 3 && is_quantity(row.cell(2));
    let is_above = |index: &usize| {
        let row = &rows[*index];
        let below = &rows[index + 1..];
        let names_latency = row
            .cells
            .iter()
            .skip(2)
            .any(|cell| headings::content(cell) >= Content::Weight && !is_quantity(cell));
        if row.filled_count() < 2 || names_latency {
            return true;
        }

        let nodes: IndexSet<&str> = below.iter().flat_map(|row| [row.cell(0), row.cell(1)]).collect();
        let names = || row.cells.iter().filter(|cell| !cell.is_empty());
        let is_graph_below = nodes.len() < 2 * below.len() || below.first().is_some_and(has_latency);
        is_graph_below
            && !has_latency(row)
            && !nodes.iter().any(|node| names().any(|name| are_alike(node, name)))
    };

    (0..rows.len().min(MAX_PREAMBLE_ROWS)).take_while(is_above).count()
}
