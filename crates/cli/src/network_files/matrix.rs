//! Reads measured round-trip times between places: a matrix, a table with one pair in each row, or JSON.

use rumormill_engine::scenario::document::nearest;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::time::Span;

use super::graph::Graph;
use super::latencies::{find_column, has_unit, is_quantity, is_time, parse_column, read_unit};
use super::links::{describe_unused, mean};
use super::rows::{self, Row, Table};
use super::{Format, LatencyColumn, Message, Unit, edge_table, headings, json, read_graph};

/// Round-trip times between named places.
#[derive(Debug)]
pub(crate) struct Matrix {
    /// The names of the places, by their [`to_key`].
    places: IndexMap<String, String>,
    /// The measurements by the indices of their origin and their destination.
    times: IndexMap<[usize; 2], Vec<Span>>,
    /// The places that have only a row or only a column, in a matrix that is not a triangle.
    one_sided: IndexSet<usize>,
    /// What was assumed or left out.
    pub(crate) notes: Vec<Message>,
}

impl Matrix {
    /// Reads a matrix in any format. The lines of `text` end with `\n`.
    pub(crate) fn read(text: &str) -> Result<Matrix, Message> {
        let mut graph = match Format::detect(text)? {
            Format::Table => read_table(&rows::split(text))?,
            Format::Json => json::read_matrix(&json::parse(text)?)?,
            Format::Gml | Format::Xml | Format::Pajek => read_graph(text)?,
        };

        let error = "there are no round trips; write a matrix with names in its first row and column, or lines such as eu,us,75";
        let column = find_column(&graph, &LatencyColumn::Detect)?.ok_or_else(|| Message::new(None, error))?;
        let mut places = IndexMap::default();
        let mut times = IndexMap::<_, Vec<Span>>::default();
        let mut notes = std::mem::take(&mut graph.notes);
        let labels = graph.labels();
        let names = labels.iter().map(|label| to_place_name(label));
        let indices: Vec<usize> =
            names.map(|name| places.insert_full(to_key(name), name.to_owned()).0).collect();
        let heading = &graph.columns[column];
        let is_one_way = headings::is_one_way(heading);
        let unit = read_unit(heading)?;
        let spans =
            parse_column(&graph, column, unit.unwrap_or(Unit::Ms)).map_err(|cell| cell.to_message())?;

        // The first edge between each two places.
        let mut spellings: IndexMap<[usize; 2], [usize; 2]> = IndexMap::default();
        for (edge, span) in graph.edges.iter().zip(spans) {
            let pair = edge.ends.map(|index| indices[index]);
            let first = *spellings.entry(pair).or_insert(edge.ends);
            if let Some((a, b)) = first.into_iter().zip(edge.ends).find(|(a, b)| a != b) {
                let text = "`§` and `§` count as the same place, but each has its own times; spell them alike, or rename one";
                return Err(Message::new(edge.line, text).quoting(labels[a]).quoting(labels[b]));
            }

            // Zero stands for a cell that was not measured, such as those of the diagonal.
            if let Some(span) = span.filter(|span| !span.is_zero()) {
                times.entry(pair).or_default().push(if is_one_way { span + span } else { span });
            }
        }

        let mut numbers =
            graph.edges.iter().filter_map(|edge| edge.cell(column)).filter(|cell| is_quantity(cell));
        if unit != Some(Unit::Ms) && !numbers.all(has_unit) {
            notes.push(Message::new(
                None,
                format!("the times are read in {}", unit.unwrap_or(Unit::Ms).symbol()),
            ));
        }

        notes.extend(
            is_one_way
                .then(|| Message::new(None, "the times are one-way, so a round trip takes twice as long")),
        );

        if times.values().any(|spans| spans.len() > 1) {
            notes.push(Message::new(None, "some pairs are measured several times; each gets its mean"));
        }

        notes.extend(describe_unused(&graph, Some(column)));
        let has_both_ways = times.keys().any(|[from, to]| from != to && times.contains_key(&[*to, *from]));
        let [rows, columns] =
            [0, 1].map(|side| spellings.keys().map(|pair| pair[side]).collect::<IndexSet<_>>());
        let one_sided = if graph.is_matrix && has_both_ways { &rows ^ &columns } else { IndexSet::default() };
        Ok(Matrix { places, times, one_sided, notes })
    }

    fn places(&self) -> Vec<&str> {
        self.places.values().map(String::as_str).collect()
    }

    /// Returns the places that become regions if the scenario names none, and a note for each sum or average
    /// that is left out.
    pub(crate) fn choose_places(&self) -> Result<(Vec<&str>, Vec<Message>), Message> {
        let mut chosen = Vec::new();
        let mut notes = Vec::new();
        for (index, name) in self.places().into_iter().enumerate() {
            if headings::is_summary(name) {
                notes.push(
                    Message::new(None, "`§` is left out as a summary of the other places").quoting(name),
                );
            } else if self.one_sided.contains(&index) {
                let text = "`§` has only a row or only a column, so it may be misspelt, or no place; correct or remove it, or \
                    choose the places in `regions.places`";
                return Err(Message::new(None, text).quoting(name));
            } else {
                chosen.push(name);
            }
        }
        Ok((chosen, notes))
    }

    /// Returns the index of a place. Case, spaces and punctuation do not matter.
    pub(crate) fn find(&self, place: &str) -> Result<usize, Message> {
        self.places.get_index_of(&to_key(to_place_name(place))).ok_or_else(|| {
            let places = self.places();
            let text = "there is no place `§`";
            match nearest(place, &places) {
                Some(similar) => {
                    Message::new(None, format!("{text}; did you mean `§`?")).quoting(place).quoting(similar)
                }
                None => {
                    let text =
                        format!("{text}; say in `regions.places` where each region is. The file has: §");
                    Message::new(None, text).quoting(place).quoting(&places.join(", "))
                }
            }
        })
    }

    /// Returns the round-trip time that was measured from one place to another.
    pub(crate) fn round_trip(&self, from: usize, to: usize) -> Option<Span> {
        mean(self.times.get(&[from, to])?)
    }

    /// Returns the error for two places without a measurement.
    pub(crate) fn describe_gap(&self, from: usize, to: usize) -> Message {
        let text = "there is no round trip between `§` and `§`; add it, or give it in `regions.pairs`";
        Message::new(None, text).quoting(&self.places[from]).quoting(&self.places[to])
    }
}

/// Returns the code in a label such as "Africa (Cape Town) af-south-1", or else the label. cloudping labels
/// only its rows in that way.
fn to_place_name(label: &str) -> &str {
    let is_code = |word: &&str| word.matches('-').count() > 1 && word.ends_with(|c: char| c.is_ascii_digit());
    label.split(|c: char| c.is_whitespace() || "()".contains(c)).find(is_code).unwrap_or(label)
}

/// Removes case, spaces and punctuation from a name, but keeps two numbers apart, as in an address.
fn to_key(name: &str) -> String {
    let mut key = String::new();
    for word in name.split(|c: char| !c.is_alphanumeric()) {
        if key.ends_with(char::is_numeric) && word.starts_with(char::is_numeric) {
            key.push('.');
        }
        key += &word.to_lowercase();
    }
    key
}

/// Reads a matrix, or else a table with a pair of places in each row.
fn read_table(table: &Table) -> Result<Graph, Message> {
    let rows = &table.rows[..];
    let has_times = |row: &Row| row.cells.iter().skip(1).any(|cell| is_quantity(cell));
    let is_data = |row: &Row| is_time(row.cell(1)) && has_times(row);
    let is_pair = |row: &Row| !is_time(row.cell(1)) && has_times(row);
    let is_matrix =
        rows.iter().filter(|row| is_data(row)).count() > rows.iter().filter(|row| is_pair(row)).count();
    let Some(first) = rows.iter().position(is_data).filter(|_| is_matrix) else {
        return edge_table::read(table);
    };

    let is_names = |row: &Row| {
        row.cells.iter().skip(1).any(|cell| !is_time(cell)) && !has_times(row) && !is_unit_row(row)
    };
    let Some(start) = rows[..first].iter().rposition(is_names) else {
        return Err(Message::new(
            rows[first].line,
            "the matrix has no names; write those of the places above its columns",
        ));
    };

    let titles = &rows[..start];
    let heading = &rows[start];
    let column_name = describe_times(&rows[..first])?;
    let data: Vec<&Row> = rows[start + 1..].iter().filter(|row| !is_unit_row(row) || is_data(row)).collect();
    let names = column_names(heading, &data);
    let has_row_names = !is_time(rows[first].cell(0));
    if !has_row_names && data.len() != names.len() {
        let text = format!("the matrix has {} rows without names, but {} columns", data.len(), names.len());
        return Err(Message::new(heading.line, text));
    }

    let mut graph = Graph { is_matrix: true, ..Graph::default() };
    graph.notes.extend(titles.iter().map(|row| table.message(row, "`§` is skipped as a title")));
    let first_column = usize::from(has_row_names);
    let has_only_text = |column: &usize| {
        let mut cells =
            data.iter().map(|row| row.cell(first_column + column)).filter(|cell| !cell.is_empty()).peekable();
        cells.peek().is_some() && !cells.any(is_time)
    };
    let remarks: IndexSet<usize> = (0..names.len()).filter(has_only_text).collect();
    graph.notes.extend(
        remarks
            .iter()
            .map(|column| Message::new(heading.line, "the column `§` has no times").quoting(names[*column])),
    );

    for (index, row) in data.iter().enumerate() {
        let from = if has_row_names { row.cell(0) } else { names[index] };
        let cells = &row.cells[first_column..];
        if cells.len() > names.len() || from.is_empty() {
            let text = "`§` does not fit the heading; a row has a name, and a time for each column. Put quotes around decimal commas";
            return Err(table.message(row, text));
        }

        if cells.is_empty() && !names.contains(&from) {
            graph.notes.push(table.message(row, "`§` is skipped, because it has no times"));
        }

        for (_, (to, cell)) in
            names.iter().zip(cells).enumerate().filter(|(column, _)| !remarks.contains(column))
        {
            graph.add_edge([from, to], vec![(column_name.clone(), cell.clone())], Some(row.line));
        }
    }
    Ok(graph)
}

/// Returns whether a row repeats one unit in all its columns of times.
fn is_unit_row(row: &Row) -> bool {
    row.cells.len() > 2
        && headings::has_unit(row.cell(1))
        && row.cells[2..].iter().all(|cell| cell == row.cell(1))
}

/// Returns the names above the columns of times, without the cell in the corner and without units.
fn column_names<'a>(heading: &'a Row, data: &[&Row]) -> Vec<&'a str> {
    let without_unit = |cell: &'a String| match cell.rsplit_once(['(', '[']) {
        Some((name, unit)) if headings::has_unit(unit) => name.trim_end(),
        Some(_) | None => cell,
    };
    // R writes no cell in the corner, and with spaces between cells an empty one cannot be seen.
    let first = without_unit(&heading.cells[0]);
    let is_place = |name: &str| data.iter().any(|row| row.cell(0) == name);
    let has_no_corner = !first.is_empty() && (is_place(first) || data.iter().all(|row| is_time(row.cell(0))));
    heading.cells[usize::from(!has_no_corner)..].iter().map(without_unit).collect()
}

/// Returns a heading for the times, from what the rows above them say: a title, the corner, the headings or a
/// row of units.
fn describe_times(above: &[Row]) -> Result<String, Message> {
    let mut unit = None;
    for row in above {
        // A place may be called "us" or "ns".
        let has_units = is_unit_row(row);
        for cell in row.cells.iter().filter(|cell| has_units || cell.len() > 2 || *cell == "ms") {
            let found = read_unit(cell).map_err(|error| Message { line: Some(row.line), ..error })?;
            if unit.zip(found).is_some_and(|(unit, found)| unit != found) {
                let text = "`§` has another unit of time than the text before it; keep one";
                return Err(Message::new(row.line, text).quoting(cell));
            }
            unit = unit.or(found);
        }
    }

    let unit = unit.map_or_else(String::new, |unit| format!("({})", unit.symbol()));
    let way = if above.iter().flat_map(|row| &row.cells).any(|cell| headings::is_one_way(cell)) {
        "one way"
    } else {
        ""
    };
    Ok(format!("latency {way} {unit}"))
}
