//! Finds the entries of a text in EDN or JSON: in one vector, which may be in a map, or one after the other.
//! It holds only one entry in memory at a time.

use std::ops::Range;

use serde_json::value::RawValue;

use super::edn::EdnReader;
use super::entry::{Entry, Members, to_name};
use super::names::{Field, KeyMeaning, Names};
use super::pairing::Pairing;
use super::{HistoryError, Place, describe_json_error, quote, quote_keys};

/// Where the entries of a text begin.
#[derive(Clone, Copy)]
pub(super) struct Start {
    pub(super) offset: usize,
    /// The first line before them that is neither empty nor a comment.
    pub(super) title: Option<Place>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Notation {
    Edn,
    Json,
}

/// Returns the first line that begins with a map, or with a vector of maps.
pub(super) fn find_start(text: &str) -> Option<Start> {
    let mut offset = 0;
    let mut title = None;
    for (index, line) in text.split_inclusive('\n').enumerate() {
        let content = line.trim_start();
        let inner = content.strip_prefix(['[', '(']).map(str::trim_start);
        let is_vector = inner.is_some_and(|inner| {
            inner.is_empty() || inner.starts_with([';', ']', ')']) || begins_with_map(inner)
        });
        if is_vector || begins_with_map(content) {
            return Some(Start { offset: offset + line.len() - content.len(), title });
        }
        if !content.is_empty() && !content.starts_with(';') {
            title.get_or_insert(Place::at_line(index + 1));
        }

        offset += line.len();
    }
    None
}

fn begins_with_map(text: &str) -> bool {
    let is_in_tag = |c: char| c.is_alphanumeric() || "./-_".contains(c);
    let untagged = text.strip_prefix('#').map(|tagged| tagged.trim_start_matches(is_in_tag).trim_start());
    untagged.unwrap_or(text).starts_with('{')
}

/// Pairs all entries: in the order of their indices if each has its own, or else in that of the file.
pub(super) fn read(text: &str, start: Start, names: Names<'_>) -> Result<Pairing, HistoryError> {
    let (range, outer_keys) = find_entries(text, start.offset, names)?;
    let mut parser = EntryParser { text: &text[..range.end], names, json: String::new(), notation: None };
    let mut pairing = Pairing::default();
    let mut first_error = None;

    // The index, the offset and the place of each entry, as long as all operations have an index.
    let mut indexed: Option<Vec<(Option<u64>, usize, Place)>> = Some(Vec::new());
    let mut has_index = false;
    let cut_line = parser.for_each(range.start, |offset, place, entry| {
        let index = entry.index().filter(|_| !entry.is_of_nemesis());
        has_index |= index.is_some();
        indexed.take_if(|_| index.is_none() && !entry.is_of_nemesis());
        if let Some(indexed) = &mut indexed {
            indexed.push((index, offset, place));
        }
        if first_error.is_none() {
            first_error = pairing.add(place, entry).err();
        }

        // The error may vanish when the entries are sorted.
        first_error.take_if(|_| indexed.is_none()).map_or(Ok(()), Err)
    })?;

    let mut indexed = indexed.unwrap_or_default();
    let is_sorted = indexed.iter().filter_map(|(index, ..)| *index).is_sorted();
    indexed.sort_unstable();
    let is_distinct =
        indexed.array_windows().all(|[(index, ..), (next, ..)]| index.is_none() || index != next);

    if is_distinct && !is_sorted {
        pairing = Pairing::default();
        for (_, offset, place) in &indexed {
            let (entry, _) = parser.parse(*offset).map_err(|cause| HistoryError::at(*place, cause))?;
            pairing.add(*place, &entry)?;
        }
    } else if let Some(error) = first_error {
        return Err(error);
    }

    pairing.is_in_order_of_indices = is_distinct && !indexed.is_empty();
    let unused_index = (has_index && !pairing.is_in_order_of_indices).then_some("index");
    pairing.ignore_keys(outer_keys.iter().map(String::as_str).chain(unused_index));
    if let Some(title) = start.title {
        pairing.skip_line(title);
    }
    if let Some(line) = cut_line {
        pairing.skip_cut_line(line);
    }
    Ok(pairing)
}

/// Returns where the entries are. If the text is one map with a list of them, also returns its other keys.
fn find_entries(
    text: &str,
    offset: usize,
    names: Names<'_>,
) -> Result<(Range<usize>, Vec<String>), HistoryError> {
    let mut members = split_single_map(text, offset).unwrap_or_default();
    members.retain(|(key, _)| names.look_up_key(key) != KeyMeaning::Dropped);
    let is_process =
        |key: &str| matches!(names.look_up_key(key), KeyMeaning::Known { field: Field::Process, .. });
    let is_entry = members.iter().any(|(key, _)| is_process(key));
    let (lists, others): (Vec<_>, Vec<_>) = members.into_iter().partition(|(_, value)| {
        text[value.clone()].strip_prefix(['[', '(']).is_some_and(|inner| begins_with_map(inner.trim_start()))
    });

    match &lists[..] {
        _ if is_entry || lists.is_empty() => Ok((offset..text.len(), Vec::new())),
        [(_, list)] => Ok((list.clone(), others.into_iter().map(|(key, _)| key).collect())),
        _ => Err(HistoryError::new(format!(
            "each of {} may have the operations. Join the lists, or ignore the others with --rename KEY=",
            quote_keys(lists.iter().map(|(key, _)| key.as_str()))
        ))),
    }
}

/// Returns the keys of the map at `offset`, and where their values are.
/// Returns `None` unless the text ends after that map.
fn split_single_map(text: &str, offset: usize) -> Option<Vec<(String, Range<usize>)>> {
    let map = Some(&text[offset..]).filter(|map| map.starts_with('{'))?;
    if detect_notation(map) == Notation::Json {
        let Members(members) = serde_json::from_str(map).ok()?;
        let locate = |value: &str| {
            let start = value.as_ptr().addr() - text.as_ptr().addr();
            start..start + value.len()
        };

        return Some(
            members.iter().map(|(key, value)| (to_name(key.get()).into(), locate(value.get()))).collect(),
        );
    }

    let mut reader = EdnReader::new(text, offset + 1);
    let mut members = Vec::new();
    while reader.peek().ok()?? != b'}' {
        let mut key = String::new();
        reader.convert(&mut key).and_then(|()| reader.peek()).ok()?;
        let start = reader.offset;
        reader.convert(&mut String::new()).ok()?;
        members.push((to_name(&key).into(), start..reader.offset));
    }

    reader.offset += 1;
    reader.peek().ok()?.is_none().then_some(members)
}

struct EntryParser<'a> {
    text: &'a str,
    names: Names<'a>,
    /// The last entry, if it was converted from EDN.
    json: String,
    /// The notation of the first entry.
    notation: Option<Notation>,
}

impl EntryParser<'_> {
    /// Passes each entry from `start` on to `visit`, with its offset.
    /// Returns the place of the last line if it is cut off.
    fn for_each(
        &mut self,
        start: usize,
        mut visit: impl FnMut(usize, Place, &Entry<'_>) -> Result<(), HistoryError>,
    ) -> Result<Option<Place>, HistoryError> {
        let text = self.text;
        let mut reader = EdnReader::new(text, start);
        let mut places = Places::new(text);

        // The bracket that closes the vector around the entries.
        let mut vector: Option<u8> = None;
        loop {
            let before = reader.offset;
            let next =
                reader.peek().map_err(|error| HistoryError::at(places.next(before), error.to_string()))?;
            let offset = reader.offset;

            match (next, vector) {
                (None, None) => return Ok(None),
                (None, Some(close)) => {
                    let end = text.trim_end().len();
                    let text = format!(
                        "the file ends before the `{}` that closes the history; it is cut off",
                        char::from(close)
                    );
                    return Err(HistoryError::at(Place::at_line(places.line_at(end)), text));
                }
                (Some(open @ (b'[' | b'(')), None) => {
                    vector = Some(if open == b'[' { b']' } else { b')' });
                    reader.offset += 1;
                }
                (Some(byte), Some(close)) if byte == close => {
                    vector = None;
                    reader.offset += 1;
                }
                (Some(_), _) => {
                    let place = places.next(offset);
                    let has_own_line = offset > start && vector.is_none() && place.entry == 1;
                    match self.parse(offset) {
                        Ok((entry, end)) => {
                            visit(offset, place, &entry)?;
                            reader.offset = end;
                        }
                        Err(_) if has_own_line && is_cut_line(&text[offset..]) => return Ok(Some(place)),
                        Err(cause) => {
                            let line = quote(text[offset..].lines().next().unwrap_or_default());
                            let text = format!("this entry is damaged: {cause}. It begins with {line}");
                            return Err(HistoryError::at(place, text));
                        }
                    }
                }
            }
        }
    }

    /// Returns the entry at an offset, and the offset of its end.
    fn parse(&mut self, offset: usize) -> Result<(Entry<'_>, usize), String> {
        let rest = &self.text[offset..];
        if !rest.starts_with(['{', '#']) {
            return Err("a `{` is missing".to_owned());
        }

        let (json, end) = match *self.notation.get_or_insert_with(|| detect_notation(rest)) {
            Notation::Json => take_json(rest).map(|json| (json, offset + json.len()))?,
            Notation::Edn => {
                let mut reader = EdnReader::new(self.text, offset);
                self.json.clear();
                reader.convert(&mut self.json).map_err(|error| error.to_string())?;
                (self.json.as_str(), reader.offset)
            }
        };

        Ok((Entry::parse(json, self.names)?, end))
    }
}

/// Returns whether the rest of a file is one line with a map that is not closed, as a program leaves it that
/// is killed while it writes.
fn is_cut_line(rest: &str) -> bool {
    !rest.trim_end().contains('\n') && rest.matches('{').count() > rest.matches('}').count()
}

/// Returns JSON if the first key of the map is a string with a colon after it.
fn detect_notation(map: &str) -> Notation {
    let key = map.strip_prefix('{').and_then(|rest| rest.trim_start().strip_prefix('"'));
    let after_key = key.and_then(|key| key.split_once('"')).map(|(_, rest)| rest.trim_start());
    let value = after_key.and_then(|rest| rest.strip_prefix(':'));
    // In EDN, a keyword may follow a string.
    let is_keyword = |value: &str| {
        value.starts_with(char::is_alphabetic)
            && !["null", "true", "false"].iter().any(|word| value.starts_with(word))
    };
    if value.is_some_and(|value| !is_keyword(value)) { Notation::Json } else { Notation::Edn }
}

/// Returns the JSON value with which a text begins.
fn take_json(text: &str) -> Result<&str, String> {
    match serde_json::Deserializer::from_str(text).into_iter::<&RawValue>().next() {
        Some(Ok(value)) => Ok(value.get()),
        Some(Err(error)) if !error.is_eof() => Err(describe_json_error(&error)),
        Some(Err(_)) | None => Err("the file ends in it".to_owned()),
    }
}

/// Turns ascending offsets into places.
struct Places<'a> {
    text: &'a str,
    offset: usize,
    line: usize,
    last: Option<Place>,
}

impl<'a> Places<'a> {
    fn new(text: &'a str) -> Places<'a> {
        Places { text, offset: 0, line: 1, last: None }
    }

    fn line_at(&mut self, offset: usize) -> usize {
        self.line += self.text[self.offset..offset.max(self.offset)].matches('\n').count();
        self.offset = offset.max(self.offset);
        self.line
    }

    /// Returns the place of the next entry.
    fn next(&mut self, offset: usize) -> Place {
        let mut place = Place::at_line(self.line_at(offset));
        place.entry += self.last.filter(|last| last.line == place.line).map_or(0, |last| last.entry);
        *self.last.insert(place)
    }
}
