//! Finds passwords and tokens in a text, and replaces them with stars. [`masking`](super::masking) knows
//! which texts leave a run.
//!
//! A mask is as long as its secret, so lengths and sequence numbers of packets stay right. The cost is linear
//! in the text, whatever the number of secrets, because each position is looked up in one set of pieces.

use std::collections::BTreeSet;

use percent_encoding::percent_decode_str;
use rumormill_harness::secret_variables::MIN_SECRET_BYTES;
use rumormill_node::base::hash::{IndexSet, hash_of};
use rumormill_node::base::text::printable;
use serde_json::Value;

use crate::deployment::templates::Syntax;

/// Length from which any piece of a secret is masked, in bytes. Programs and quotes cut long texts.
const PIECE_BYTES: usize = 12;

/// The set of the starts of pieces has two to this power of bits.
const START_BITS: u32 = 18;

/// The words that follow a number if it is a time.
const TIME_UNITS: [&str; 5] = ["s", "ms", "µs", "us", "ns"];

/// The secrets of a run, in each form in which they may be written. The sets have hashes of bytes.
#[derive(Clone, Debug, Default)]
pub struct Secrets {
    /// Each short secret, and each piece of the long ones.
    pieces: IndexSet<u64>,
    /// One bit for the first bytes of each piece. The plain version looks each position up in `pieces`, once
    /// for each length, which would slow a test in real time. Empty without secrets.
    starts: Vec<u64>,
    /// The lengths of `pieces`, in bytes.
    lengths: BTreeSet<usize>,
    /// The beginnings that are shorter than a piece. They count only before a cut.
    heads: IndexSet<u64>,
    /// The ends that are shorter than a piece. They count only after a cut.
    tails: IndexSet<u64>,
}

impl Secrets {
    pub fn new(values: &[String]) -> Secrets {
        let mut secrets = Secrets::default();
        for value in values {
            secrets.add(value);
        }
        secrets
    }

    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    pub fn add(&mut self, secret: &str) {
        for form in list_forms(secret).iter().map(String::as_bytes) {
            if form.len() < MIN_SECRET_BYTES || secret.len() < MIN_SECRET_BYTES {
                continue;
            }

            let piece_length = form.len().min(PIECE_BYTES);
            self.lengths.insert(piece_length);
            self.pieces.extend(form.windows(piece_length).map(hash_of));
            self.starts.resize((1 << START_BITS) / 64, 0);
            for (word, bit) in form.windows(piece_length).map(locate_start) {
                self.starts[word] |= bit;
            }

            for length in MIN_SECRET_BYTES..piece_length {
                self.heads.insert(hash_of(&form[..length]));
                self.tails.insert(hash_of(&form[form.len() - length..]));
            }
        }
    }

    pub(super) fn merge(&mut self, other: &Secrets) {
        self.pieces.extend(&other.pieces);
        self.starts.resize(self.starts.len().max(other.starts.len()), 0);
        for (word, other_word) in self.starts.iter_mut().zip(&other.starts) {
            *word |= other_word;
        }

        self.lengths.extend(&other.lengths);
        self.heads.extend(&other.heads);
        self.tails.extend(&other.tails);
    }

    pub fn mask(&self, text: &str) -> String {
        to_text(text, &self.mask_bytes(text.as_bytes()))
    }

    /// Masks a part of a stream, such as a packet. A secret may begin in one part and end in the next.
    pub(super) fn mask_part(&self, data: &[u8]) -> Vec<u8> {
        let mut masked = self.mask_bytes(data);
        self.mask_cut(data, 0, &mut masked);
        self.mask_cut(data, data.len(), &mut masked);
        masked
    }

    /// Like [`mask_part`](Secrets::mask_part), for a text.
    pub(super) fn mask_text_part(&self, text: &str) -> String {
        to_text(text, &self.mask_part(text.as_bytes()))
    }

    fn mask_bytes(&self, data: &[u8]) -> Vec<u8> {
        let mut masked = data.to_vec();
        for (start, first_bytes) in data.windows(MIN_SECRET_BYTES).enumerate() {
            let (word, bit) = locate_start(first_bytes);
            if self.starts.get(word).is_none_or(|word| word & bit == 0) {
                continue;
            }

            for &length in &self.lengths {
                if data.get(start..start + length).is_some_and(|piece| self.pieces.contains(&hash_of(piece)))
                {
                    fill_with_stars(data, start, length, &mut masked);
                }
            }
        }

        // A shortened quote ends or begins with two or three dots, which a space may set off.
        for dots in memchr::memmem::find_iter(data, b"..") {
            let after = dots + data[dots..].iter().take(3).take_while(|byte| **byte == b'.').count();
            self.mask_cut(data, dots - usize::from(data[..dots].ends_with(b" ")), &mut masked);
            self.mask_cut(data, after + usize::from(data[after..].starts_with(b" ")), &mut masked);
        }
        masked
    }

    /// Masks the beginning of a secret before this position, and the end of one after it.
    fn mask_cut(&self, data: &[u8], cut: usize, masked: &mut [u8]) {
        for length in MIN_SECRET_BYTES..PIECE_BYTES {
            if cut >= length && self.heads.contains(&hash_of(&data[cut - length..cut])) {
                fill_with_stars(data, cut - length, length, masked);
            }
            if data.get(cut..cut + length).is_some_and(|tail| self.tails.contains(&hash_of(tail))) {
                fill_with_stars(data, cut, length, masked);
            }
        }
    }
}

/// Returns the word and the bit that stand for the start of a piece.
fn locate_start(piece: &[u8]) -> (usize, u64) {
    let first: &[u8; MIN_SECRET_BYTES] = piece.first_chunk().expect("no piece is shorter than a secret");
    let index = u32::from_le_bytes(*first).wrapping_mul(0x9e37_79b1) >> (32 - START_BITS);
    (index as usize / 64, 1 << (index % 64))
}

/// Returns a secret as clients, servers and quotes write it.
fn list_forms(secret: &str) -> BTreeSet<String> {
    let escape = |syntax: Syntax, text: &str| syntax.escape(&Value::from(text), "\"");
    let in_url = escape(Syntax::Url, secret);
    let in_json = escape(Syntax::Json, secret);

    let mut in_ascii_json = String::new();
    for unit in in_json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => in_ascii_json.push(byte.into()),
            Ok(_) | Err(_) => in_ascii_json += &format!("\\u{unit:04x}"),
        }
    }

    let mut forms = BTreeSet::from([
        secret.to_owned(),
        printable(secret),
        percent_decode_str(secret).decode_utf8_lossy().into_owned(),
        escape(Syntax::Xml, secret),
        in_url.replace("%20", "+"),
        in_url,
        // PHP escapes slashes, and Python all that is not ASCII.
        in_json.replace('/', "\\/"),
        in_ascii_json,
        in_json,
    ]);

    // A response is quoted as a string within JSON.
    forms.extend(forms.iter().map(|form| escape(Syntax::Json, form)).collect::<Vec<_>>());
    forms
}

/// Masks a match, unless it is a short number that is only a part of another number, or a time.
fn fill_with_stars(data: &[u8], start: usize, length: usize, masked: &mut [u8]) {
    let end = start + length;
    let is_number = data[start..end].iter().all(|byte| byte.is_ascii_digit() || *byte == b'.');
    if is_number && length < PIECE_BYTES {
        let before = data[..start].strip_suffix(b".").unwrap_or(&data[..start]);
        let after = data[end..].strip_prefix(b".").unwrap_or(&data[end..]);
        let is_part = before.last().into_iter().chain(after.first()).any(u8::is_ascii_digit);
        if is_part || begins_with_time_unit(&data[end..]) {
            return;
        }
    }

    masked[start..end].fill(b'*');
}

fn begins_with_time_unit(data: &[u8]) -> bool {
    let data = data.strip_prefix(b" ").unwrap_or(data);
    let mut rests = TIME_UNITS.iter().filter_map(|unit| data.strip_prefix(unit.as_bytes()));
    rests.any(|rest| !rest.first().is_some_and(u8::is_ascii_alphanumeric))
}

/// Returns the masked bytes of a text, in which a character is masked either whole or not at all.
fn to_text(original: &str, masked: &[u8]) -> String {
    let mut text = String::with_capacity(original.len());
    for (start, character) in original.char_indices() {
        let bytes = &masked[start..start + character.len_utf8()];
        if bytes.contains(&b'*') {
            text.extend(std::iter::repeat_n('*', bytes.len()));
        } else {
            text.push(character);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list_secrets() -> Secrets {
        Secrets::new(&["hunter2", "a \"long\" token/é", "1000", "abc", "äöüäöüäöü"].map(str::to_owned))
    }

    #[test]
    fn a_secret_is_masked_in_each_form_and_where_a_quote_has_cut_it() {
        for (text, expected) in [
            ("xhunter2x abc hunter", "x*******x abc hunter"),
            ("?t=a+%22long%22+token%2F%C3%A9&", "?t=***************************&"),
            (r#"["a \"long\" token/\u00e9"]"#, r#"["***********************"]"#),
            (r#"<a \\\"long\\\" token/é>"#, "<***********************>"),
            ("<\"long\" token>", "<************>"),
            ("has hunt.. and hunte ... and ..ter2", "has ****.. and ***** ... and ..****"),
            ("äöüäöüé", "**************"),
        ] {
            assert_eq!(list_secrets().mask(text), expected);
        }
        assert_eq!(list_secrets().mask_part(b"ter2 \xff hunt"), b"**** \xff ****");
    }

    #[test]
    fn many_secrets_with_the_same_beginning_need_only_one_pass_over_a_text() {
        let cookies: Vec<_> = (0..2000).map(|number| format!("eyJhbGciOiJIUzI1NiJ9.{number}")).collect();
        let secrets = Secrets::new(&cookies);
        assert_eq!(secrets.lengths.len(), 1, "each length takes a pass");
        assert!(secrets.mask(&cookies.concat()).bytes().all(|byte| byte == b'*'));
    }

    #[test]
    fn a_number_is_not_masked_in_a_time_or_in_a_longer_number() {
        let kept = "at 1.1000 s, 1000.5 s, 1000 ms or 1000s, id01000 has 10001";
        assert_eq!(list_secrets().mask(kept), kept);
        assert_eq!(list_secrets().mask("pin=1000, 1000 stars, 1000."), "pin=****, **** stars, ****.");
    }
}
