//! The characters and numbers that a run has not used yet.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

/// The characters of one to four bytes in UTF-8. Each is printable, is written from left to right, and forms
/// a grapheme by itself.
const ALPHABETS: [&[RangeInclusive<char>]; 4] = [
    &['a'..='z', 'A'..='Z', '0'..='9'],
    &['à'..='ö', 'Ā'..='ɏ', 'Ѐ'..='ҁ'],
    &['あ'..='ん', '一'..='龥'],
    &['😀'..='🙏', '𠀀'..='𪛖'],
];

/// Maximum number of values in a run. It is also the distance between their [`Band`]s.
const MAX_VALUES: i64 = 10_000;

/// The number of bytes of each character of an insertion. Shrinking prefers the shortest name.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
pub enum Width {
    #[serde(rename = "1")]
    One,
    #[serde(rename = "2")]
    Two,
    #[serde(rename = "3")]
    Three,
    #[serde(rename = "4")]
    Four,
    #[serde(rename = "mixed")]
    Mixed,
}

/// The range of a value. If later values were always larger, a map that keeps the largest one would pass.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Band {
    Low,
    High,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Supply {
    /// For each alphabet, the number of its used characters.
    char_counts: [usize; 4],
    value_count: i64,
    pub(super) last_char: Option<char>,
    pub(super) last_value: Option<i64>,
    /// Whether the edits are within a `ResetMapOf`, where a removal may hide that a value was put before.
    pub(super) forbids_repeats: bool,
}

impl Supply {
    /// Returns a new character. If none of this width is left, it is a wider one.
    pub(super) fn take_char(&mut self, width: Width) -> Option<char> {
        let narrowest = match width {
            Width::One => 0,
            Width::Two => 1,
            Width::Three => 2,
            Width::Four => 3,
            Width::Mixed => self.char_counts.iter().sum::<usize>() % ALPHABETS.len(),
        };

        for (alphabet, count) in ALPHABETS.iter().zip(&mut self.char_counts).skip(narrowest) {
            if let Some(letter) = find_letter(alphabet, *count) {
                *count += 1;
                self.last_char = Some(letter);
                return Some(letter);
            }
        }
        None
    }

    /// Returns a new positive number.
    pub(super) fn take_value(&mut self, band: Band) -> Option<i64> {
        if self.value_count == MAX_VALUES {
            return None;
        }

        self.value_count += 1;
        self.last_value = Some(match band {
            Band::Low => self.value_count,
            Band::High => self.value_count + MAX_VALUES,
        });
        self.last_value
    }
}

fn find_letter(alphabet: &[RangeInclusive<char>], mut index: usize) -> Option<char> {
    for letters in alphabet {
        let length = *letters.end() as usize - *letters.start() as usize + 1;
        if index < length {
            return letters.clone().nth(index);
        }
        index -= length;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_alphabet_has_its_width() {
        for (index, alphabet) in ALPHABETS.iter().enumerate() {
            assert!(alphabet.iter().cloned().flatten().all(|letter| letter.len_utf8() == index + 1));
        }
    }
}
