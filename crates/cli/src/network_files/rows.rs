//! Splits a table into rows and cells, as people, scripts and spreadsheets save it.
//! It does not know what the cells mean.
//!
//! Cells are separated by commas, semicolons, tabs, bars or spaces, and may be quoted.
//! Comments, empty rows and empty columns at the left are removed.

use csv_core::{ReadFieldResult, ReaderBuilder};

use super::graph::Attributes;
use super::latencies::is_quantity;
use super::{LineCounter, Message, Unit};

/// The delimiters apart from spaces.
/// Of two that are equally frequent, the later one applies: commas are also decimal signs.
const DELIMITERS: [char; 4] = [',', '|', ';', '\t'];

/// Number of lines from which the delimiter is inferred.
const SAMPLE_LINES: usize = 200;

#[derive(Debug)]
pub(super) struct Table {
    pub(super) rows: Vec<Row>,
    /// The cells of the last comment before the first row. SNAP and numpy write their headings there.
    pub(super) last_comment: Vec<String>,
    pub(super) delimiter: char,
}

#[derive(Debug)]
pub(super) struct Row {
    pub(super) line: usize,
    /// The trimmed cells, up to the last one that is not empty.
    pub(super) cells: Vec<String>,
    /// The entries of a Python dictionary at the end of the line, as networkx writes it.
    pub(super) dictionary: Option<Attributes>,
}

impl Row {
    pub(super) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    pub(super) fn filled_count(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_empty()).count()
    }
}

impl Table {
    /// Returns a message that quotes a row in place of its `§`.
    pub(super) fn message(&self, row: &Row, template: &str) -> Message {
        let delimiter = if self.delimiter == '\t' { ' ' } else { self.delimiter };
        Message::new(row.line, template).quoting(row.cells.join(&delimiter.to_string()).trim())
    }
}

/// Splits a text whose lines end with `\n`.
pub(super) fn split(text: &str) -> Table {
    let mut lines: Vec<&str> = text.lines().collect();
    // Excel declares the delimiter in a first line such as `sep=;`.
    let declared = lines.first().and_then(|line| line.trim_matches('"').strip_prefix("sep=")?.chars().next());
    let declared = declared.filter(char::is_ascii).inspect(|_| lines[0] = "");
    let mut last_comment = "";
    let mut has_rows = false;
    let mut dictionaries = Vec::new();
    let mut has_size_line = text.starts_with("%%MatrixMarket");
    for (number, line) in (1..).zip(&mut lines) {
        if is_comment(line) {
            last_comment =
                if has_rows { last_comment } else { line.trim_start().trim_start_matches(['#', '%']) };
            *line = "";
        } else if std::mem::take(&mut has_size_line) {
            *line = "";
        } else if let Some((cells, dictionary)) = split_dictionary(line) {
            dictionaries.push((number, dictionary));
            *line = cells;
        }
        has_rows |= !line.trim().is_empty();
    }

    let delimiter = declared.unwrap_or_else(|| detect_delimiter(&lines));
    let mut rows = parse_rows(&lines.join("\n"), delimiter);
    let mut dictionaries = dictionaries.into_iter().peekable();
    for row in &mut rows {
        while let Some((_, dictionary)) = dictionaries.next_if(|(line, _)| *line <= row.line) {
            row.dictionary = Some(dictionary);
        }
        // Some programs quote whole rows, and files that were edited may have another delimiter in some rows.
        if let [cell] = &row.cells[..]
            && let Some(other) = DELIMITERS.into_iter().rfind(|other| cell.contains(*other))
        {
            row.cells = split_line(cell, other);
        }
    }

    let margin =
        rows.iter().filter_map(|row| row.cells.iter().position(|cell| !cell.is_empty())).min().unwrap_or(0);
    for row in &mut rows {
        row.cells.drain(..margin.min(row.cells.len()));
    }

    Table { rows, last_comment: split_line(last_comment, delimiter), delimiter }
}

/// Returns whether a line begins with `#`, `%` or a fence of Markdown, but not with a spreadsheet error such
/// as `#REF!`.
fn is_comment(line: &str) -> bool {
    let line = line.trim_start_matches(' ');
    (line.starts_with(['#', '%']) || line.starts_with("```"))
        && !is_spreadsheet_error(line.split(DELIMITERS).next().unwrap_or(line))
}

pub(super) fn is_spreadsheet_error(cell: &str) -> bool {
    cell == "#N/A"
        || (cell.starts_with('#') && cell.ends_with(['!', '?']) && !cell.contains(char::is_lowercase))
}

/// Splits a line such as `0 1 {'weight': 3}` into the text before the dictionary, and its entries.
fn split_dictionary(line: &str) -> Option<(&str, Attributes)> {
    let (cells, entries) = line.trim_end().strip_suffix('}')?.split_once('{')?;
    if !cells.ends_with(|c| c == ' ' || DELIMITERS.contains(&c))
        || !(entries.is_empty() || entries.starts_with('\''))
    {
        return None;
    }

    let to_attribute = |entry: &str| {
        let (name, value) = entry.split_once("': ")?;
        // numpy writes its numbers as `np.float64(1.5)`.
        let number = value.strip_prefix("np.").and_then(|call| call.strip_suffix(')')?.split_once('('));
        Some((trim_cell(name), trim_cell(number.map_or(value, |(_, number)| number))))
    };

    Some((&cells[..cells.len() - 1], entries.split(", '").filter_map(to_attribute).collect()))
}

/// Returns the delimiter that most of the first lines have.
fn detect_delimiter(lines: &[&str]) -> char {
    let mut counts = [(' ', 0); DELIMITERS.len() + 1];
    for (count, delimiter) in counts[1..].iter_mut().zip(DELIMITERS) {
        count.0 = delimiter;
    }

    for line in lines.iter().filter(|line| !line.trim().is_empty()).take(SAMPLE_LINES) {
        let unquoted = line.trim().split('"').step_by(2).collect::<Vec<_>>().join("_");
        let word_count = unquoted.split_whitespace().count();

        // In `a b 1,5` and in `a;b;1,5` the comma is a decimal sign.
        let has_decimal_commas = (word_count > 2 || unquoted.contains(&DELIMITERS[1..]))
            && unquoted.split([' ', '|', ';', '\t']).filter(|word| word.contains(',')).all(is_quantity);
        let has = |delimiter| unquoted.contains(delimiter) && !(delimiter == ',' && has_decimal_commas);
        let has_only_spaces = word_count > 1 && !DELIMITERS.into_iter().any(has);
        for (delimiter, count) in &mut counts {
            *count += usize::from(if *delimiter == ' ' { has_only_spaces } else { has(*delimiter) });
        }
    }

    counts
        .into_iter()
        .filter(|(_, count)| *count > 0)
        .max_by_key(|(_, count)| *count)
        .map_or(',', |(delimiter, _)| delimiter)
}

fn split_line(line: &str, delimiter: char) -> Vec<String> {
    // Building a parser takes far longer than splitting a short line.
    if line.contains('"') {
        return parse_rows(line, delimiter).into_iter().flat_map(|row| row.cells).collect();
    }
    tidy_cells(
        line.split(|c| c == delimiter || (delimiter == ' ' && c == '\t')).map(trim_cell).collect(),
        delimiter,
    )
}

fn parse_rows(text: &str, delimiter: char) -> Vec<Row> {
    let spaced = (delimiter == ' ').then(|| text.replace('\t', " "));
    let text = spaced.as_deref().unwrap_or(text);

    // A quote that is never closed would swallow the rest of the file.
    let has_paired_quotes = text.matches('"').count().is_multiple_of(2);
    let mut parser = ReaderBuilder::new().delimiter(delimiter as u8).quoting(has_paired_quotes).build();
    let mut rows = Vec::new();
    let mut lines = LineCounter::new(text);
    let mut cells = Vec::new();

    // No cell is longer than the text, so the buffer never fills up.
    let mut buffer = vec![0; text.len() + 1];
    let mut length = 0;
    let mut offset = 0;
    let mut row_start = 0;
    loop {
        let (result, read, written) = parser.read_field(&text.as_bytes()[offset..], &mut buffer[length..]);
        offset += read;
        length += written;
        let record_end = match result {
            ReadFieldResult::InputEmpty | ReadFieldResult::OutputFull => continue,
            ReadFieldResult::Field { record_end } => record_end,
            ReadFieldResult::End => return rows,
        };

        cells.push(trim_cell(&String::from_utf8_lossy(&buffer[..std::mem::take(&mut length)])));
        if record_end {
            let empty_lines = text.as_bytes()[row_start..].iter().take_while(|byte| **byte == b'\n').count();
            let line = lines.line_at(std::mem::replace(&mut row_start, offset) + empty_lines);
            let cells = tidy_cells(std::mem::take(&mut cells), delimiter);
            // This also removes the line below the heading of a table in Markdown.
            if !cells.iter().all(|cell| cell.chars().all(|c| "-:=".contains(c))) {
                rows.push(Row { line, cells, dictionary: None });
            }
        }
    }
}

fn tidy_cells(cells: Vec<String>, delimiter: char) -> Vec<String> {
    let mut cells = if delimiter == ' ' { join_units(cells) } else { cells };
    while cells.pop_if(|cell| cell.is_empty()).is_some() {}
    cells
}

/// Makes cells of words: it joins `80 ms` and `delay (ms)`, and drops a comment at the end of the line.
fn join_units(words: Vec<String>) -> Vec<String> {
    let mut cells: Vec<String> = Vec::new();
    for word in words.into_iter().filter(|word| !word.is_empty()).take_while(|word| word != "#") {
        let is_unit = Unit::from_word(word.trim_matches(['(', ')', '[', ']'])).is_some();
        let follows_nodes = cells.len() > 1;
        match cells.last_mut() {
            Some(cell) if is_unit && (word.starts_with(['(', '[']) || follows_nodes && is_quantity(cell)) => {
                *cell += &format!(" {word}");
            }
            Some(_) | None => cells.push(word),
        }
    }
    cells
}

fn trim_cell(cell: &str) -> String {
    let is_padding = |c: char| c.is_whitespace() || "\"'“”„‘’\u{feff}\u{200b},;*".contains(c);
    // Excel keeps text from becoming a number by writing it as `="007"`.
    cell.trim_prefix("=\"").trim_matches(is_padding).replace(['\u{a0}', '\u{202f}'], " ")
}
