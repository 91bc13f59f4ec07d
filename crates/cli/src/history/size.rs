//! Refuses a history that is too large, before it is unpacked into memory and parsed.
//!
//! Operations are counted from braces and a few words.
//! That is no parser: a text that it does not understand is left to the real one.

use std::io::Read;

use rumormill_node::base::text::format_thousands;

use super::names::{Names, Rename};
use super::{HistoryError, MAX_BYTES, MAX_OPERATIONS};

/// Size of the pieces in which the text is read, in bytes.
const CHUNK_BYTES: usize = 1 << 16;

const INVOKE: u64 = u64::from_be_bytes(*b"\0\0invoke");
const NEMESIS: u64 = u64::from_be_bytes(*b"\0nemesis");

pub(super) fn describe_operation_limit() -> String {
    format!("a history has at most {} operations; split it by key", format_thousands(MAX_OPERATIONS as u64))
}

/// Reads a text in constant memory, and returns an error as soon as it exceeds a limit.
/// Errors of `text` are left to the next reader.
pub(crate) fn check_size(mut text: impl Read, renames: &[Rename]) -> Result<(), HistoryError> {
    let mut chunk = vec![0; CHUNK_BYTES];
    let mut tally = Tally::default();
    let mut total = 0;
    let mut is_counted = !Names(renames).has_name_for_invoke();
    while let Ok(length @ 1..) = text.read(&mut chunk) {
        let bytes = &chunk[..length];
        // A trace has other entries, and UTF-16 has zero bytes.
        is_counted &= total > 0 || !(bytes.contains(&0) || bytes.windows(8).any(|key| key == b"{\"trace\""));
        total += length as u64;
        if total > MAX_BYTES {
            let limit = MAX_BYTES >> 20;
            return Err(HistoryError::new(format!("a history has at most {limit} MiB; split it by key")));
        }

        if is_counted {
            tally.add(bytes);
        }
        if tally.count_operations() > MAX_OPERATIONS {
            return Err(HistoryError::new(describe_operation_limit()));
        }
    }
    Ok(())
}

#[derive(Default)]
struct Tally {
    /// The number of open braces.
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
    is_in_comment: bool,
    /// The last eight letters of the current word, in lower case.
    word: u64,
    /// For the depths 0 to 2: how many maps have been closed there, and how often each of the two words has
    /// occurred.
    maps: [usize; 3],
    invocations: [usize; 3],
    nemesis_entries: [usize; 3],
}

impl Tally {
    fn add(&mut self, bytes: &[u8]) {
        let mut rest = bytes;
        while let [byte, tail @ ..] = rest {
            rest = tail;
            if matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'_') {
                self.word = self.word << 8 | (*byte | 0x20) as u64;
                self.is_escaped = false;
                continue;
            }

            match self.word {
                INVOKE if self.depth < 3 && !self.is_in_comment => self.invocations[self.depth] += 1,
                NEMESIS if self.depth < 3 => self.nemesis_entries[self.depth] += 1,
                _ => {}
            }

            self.word = 0;
            match byte {
                b'\n' => (self.is_in_string, self.is_escaped, self.is_in_comment) = (false, false, false),
                _ if self.is_escaped || self.is_in_comment => self.is_escaped = false,
                b'\\' => self.is_escaped = true,
                b'"' => self.is_in_string = !self.is_in_string,
                _ if self.is_in_string => {}
                b';' => self.is_in_comment = true,
                b'{' => self.depth += 1,
                b'}' if self.depth > 0 => {
                    self.depth -= 1;
                    if self.depth < 3 {
                        self.maps[self.depth] += 1;
                    }
                }
                _ => {}
            }
        }
    }

    /// Returns how many operations there are at least.
    /// Each invocation is one, and has at most one other entry.
    fn count_operations(&self) -> usize {
        // The operations of a log are outside of maps.
        if self.invocations[0] > 0 {
            return self.invocations[0];
        }
        // A single map may have the list of entries.
        let depth = usize::from(self.maps[0] + self.depth.min(1) == 1);
        let entries = self.maps[depth].saturating_sub(self.nemesis_entries[depth + 1]);
        let invocations = self.invocations[depth + 1].min(entries);
        invocations.max(entries - invocations)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_counts_as_its_two_operations() {
        for text in [
            "; {}\n{:type :invoke} {:type :ok :value #{{:a 1}}} {:process :nemesis} {:type :invoke} {:type :info}",
            r#"[{"op": "}\"{", "invoked_at": 1}, {"value": {"type": "invoke"}}]"#,
            r#"{"ops": [{"type": "Invoke"}, {"type": "ok"}, {"type": "invoke"}]}"#,
            "0 :invoke :read nil\n0 :ok :read [{} {} {}]\n0 :invoke :read nil\n",
        ] {
            let mut tally = Tally::default();
            for chunk in text.as_bytes().chunks(3) {
                tally.add(chunk);
            }
            assert_eq!(tally.count_operations(), 2, "{text}");
        }
    }
}
