//! Finds the identifiers that programs give to requests, such as "n0.40" or "c10-3".
//!
//! An identifier ties an event to its request more surely than time does: a retry or an expiry follows a timer, and the messages of two
//! requests can arrive in the same instant.

use super::causes::Origin;
use super::texts::Texts;
use super::timeline::{Entry, Event};
use crate::base::hash::{IndexMap, hash_of};

/// Maximum number of identifiers that are kept of one text.
const MAX_PER_TEXT: usize = 16;
/// A token in more events than this names something that outlives a request, such as a session or a ballot.
const MAX_USES: usize = 100;

/// Returns the hashes of the tokens that have a letter and several groups of digits, and are not a quantity such as "2.5ms".
pub(super) fn find_identifiers(text: &str) -> Vec<u64> {
    let is_identifier = |token: &&str| {
        let groups = token.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty());
        groups.count() >= 2
            && token.contains(char::is_alphabetic)
            && token.trim_end_matches(char::is_alphabetic).parse::<f64>().is_err()
    };
    let tokens = text.split(|c: char| !c.is_alphanumeric() && !".-_:/#".contains(c));
    let tokens = tokens.map(|token| token.trim_matches(|c: char| !c.is_alphanumeric()));
    tokens.filter(is_identifier).take(MAX_PER_TEXT).map(hash_of).collect()
}

/// Returns for each identifier that first appears in the chain of a request the position of that request.
pub(super) fn find_owners(entries: &[Entry], texts: &Texts, origins: &[Origin]) -> IndexMap<u64, usize> {
    let mut uses: IndexMap<u64, (Origin, usize)> = IndexMap::default();
    for (position, origin) in origins.iter().enumerate() {
        for identifier in &texts.at(position).identifiers {
            uses.entry(*identifier).or_insert((*origin, 0)).1 += 1;
        }
    }
    let owner = |(identifier, (first, count)): (u64, (Origin, usize))| {
        let is_of_request = first.depth > 0 && matches!(entries[first.chain].event, Event::Invoke { .. });
        (is_of_request && count <= MAX_USES).then_some((identifier, first.chain))
    };
    uses.into_iter().filter_map(owner).collect()
}
