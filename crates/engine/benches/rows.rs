//! Selection of the rows of a benchmark table by command-line arguments.
//!
//! This module does not know what the rows measure.

/// Number of different seeds in a row. The turns of a row cycle through them.
pub(crate) const SEEDS: u64 = 8;

/// Command-line arguments. Each selects the rows whose names begin with it.
pub(crate) struct Asked(Vec<String>);

impl Asked {
    /// Checks the arguments against the names of the rows.
    ///
    /// # Errors
    /// Returns a message if no name begins with one of the arguments.
    pub(crate) fn new(words: Vec<String>, names: &[&str]) -> Result<Asked, String> {
        let begins = |word: &String| names.iter().any(|name| name.starts_with(word.as_str()));
        match words.iter().find(|word| !begins(word)) {
            Some(word) => Err(format!("no row begins with `{word}`: the rows are {}", names.join(", "))),
            None => Ok(Asked(words)),
        }
    }

    /// Returns whether there are no arguments.
    pub(crate) fn is_silent(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether an argument selects this row.
    pub(crate) fn names(&self, row: &str) -> bool {
        self.0.iter().any(|word| row.starts_with(word.as_str()))
    }
}
