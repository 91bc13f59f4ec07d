//! What the `Debug` text of an error says beyond its `Display` text.
//!
//! Many errors display only their outermost layer, as in "client error (Connect)". A conversion from any type
//! cannot call `source`, but a derived `Debug` text has the whole chain.

use std::fmt::{self, Debug, Write as _};

use rumormill_node::base::text::truncate_chars;

/// Maximum length of the details, in characters.
const MAX_CHARS: usize = 200;
/// Number of bytes after which formatting stops. Most of them are indentation.
const MAX_FORMATTED_BYTES: usize = 2_000;

/// The names of wrappers, which say nothing about a cause.
const WRAPPER_WORDS: [&str; 9] = ["custom", "err", "error", "io", "kind", "none", "os", "other", "some"];

#[derive(Clone, Debug, Default, PartialEq)]
pub enum Details {
    #[default]
    None,
    /// The error is a string, so it is probably a check of the test, and not the error of a library.
    Message,
    /// A short form of a `Debug` text that has words which the `Display` text lacks.
    Cause(String),
}

impl Details {
    /// Returns the details of an error that displays as `text`.
    pub(super) fn find(error: &dyn Debug, text: &str) -> Details {
        // For `{:?}`, anyhow and eyre would format a backtrace. The writer fails once it has enough.
        let mut beginning = Beginning(String::new());
        _ = write!(beginning, "{error:#?}");

        let line = join_lines(&beginning.0);
        let text = text.to_lowercase();
        if line.starts_with('"') {
            Details::Message
        } else if list_words(&line).iter().all(|word| text.contains(word)) {
            Details::None
        } else {
            Details::Cause(cut_middle(&line))
        }
    }

    pub(crate) fn without_cause(&self) -> Details {
        match self {
            Details::None | Details::Cause(_) => Details::None,
            Details::Message => Details::Message,
        }
    }
}

/// Shortens a long text. It keeps more of the end, where the innermost cause is.
fn cut_middle(line: &str) -> String {
    let length = line.chars().count();
    if length <= MAX_CHARS {
        return line.to_owned();
    }
    let start = truncate_chars(line, MAX_CHARS / 4);
    start.chars().chain(line.chars().skip(length - 3 * MAX_CHARS / 4)).collect()
}

/// Returns the words of a `Debug` text in lower case. It leaves out paths, wrappers, the names of fields, and
/// the field `kind`, which a `Display` text says in its own words.
fn list_words(line: &str) -> Vec<String> {
    let line = line.replace("\\n", " ");
    let mut words = Vec::new();
    let mut previous = "";
    for token in line.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c)).filter(|it| !it.is_empty()) {
        if previous != "kind:" {
            words.extend(split_camel_case(token.rsplit(':').next().unwrap_or_default()));
        }
        previous = token;
    }
    words.retain(|word| !WRAPPER_WORDS.contains(&word.as_str()));
    words
}

fn split_camel_case(name: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for letter in name.chars() {
        match words.last_mut() {
            Some(word) if !letter.is_uppercase() => word.push(letter),
            Some(_) | None => words.push(letter.to_lowercase().collect()),
        }
    }
    words
}

/// Turns the text of `{:#?}` into that of `{:?}`.
fn join_lines(text: &str) -> String {
    let mut joined = String::new();
    for line in text.lines().map(str::trim) {
        if line.starts_with([')', ']', '}']) && joined.ends_with(',') {
            joined.pop();
        }
        if !joined.is_empty() && !joined.ends_with(['(', '[']) && !line.starts_with([')', ']']) {
            joined.push(' ');
        }
        joined += line;
    }
    joined
}

/// The beginning of a text. It ends before a backtrace, whose symbols take long to find.
struct Beginning(String);

impl fmt::Write for Beginning {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for character in text.chars() {
            if self.0.len() >= MAX_FORMATTED_BYTES || self.0.ends_with("backtrace") {
                self.0 += "..";
                return Err(fmt::Error);
            }
            self.0.push(character);
        }
        Ok(())
    }
}
