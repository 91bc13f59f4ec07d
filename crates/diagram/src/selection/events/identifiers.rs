//! Finds the identifiers that programs give to requests, such as "n0.40" or "c10-3".
//!
//! An identifier ties an event to its request more surely than time does: a retry or an expiry follows a
//! timer, and the messages of two requests can arrive in the same instant.

use rumormill_engine::base::hash::{IndexMap, hash_of};

use super::indices::{Position, RequestId};
use super::origins::Origin;
use super::requests::Request;
use super::texts::Texts;
use crate::selection::timeline::{Entry, Event};
use crate::selection::wording::event_kind::has_digit;

/// Maximum number of identifiers that are kept of one text.
const MAX_PER_TEXT: usize = 16;
/// A token in more events than this names something that outlives a request, such as a session or a ballot.
const MAX_USES: usize = 100;

/// A number needs this many digits to identify a request.
const MIN_ID_DIGITS: usize = 4;

/// Iterates over the words with a digit, such as "7" or "order-38".
/// A word such as "lock-id38" also gives its part "id38".
pub fn find_values(text: &str) -> impl Iterator<Item = &str> {
    let words =
        text.split(|c: char| !c.is_alphanumeric() && c != '-' && c != '_').filter(|word| has_digit(word));
    words.flat_map(|word| std::iter::once(word).chain(find_parts(word)))
}

/// Iterates over the parts of a compound word that begin with a letter and have a digit.
fn find_parts(word: &str) -> impl Iterator<Item = &str> {
    word.split(['-', '_'])
        .filter(move |part| *part != word && has_digit(part) && part.starts_with(char::is_alphabetic))
}

/// Returns the values that identify a request, such as "order-38", each with the index of that request.
/// A value does so if it occurs in the body of no other request and is no small number.
pub(crate) fn find_request_ids<'a>(
    entries: &'a [Entry],
    requests: &[Request],
) -> IndexMap<&'a str, RequestId> {
    // A value that several requests have maps to `None`.
    let mut owners: IndexMap<&str, Option<RequestId>> = IndexMap::default();
    for (index, request) in RequestId::enumerate(requests) {
        for value in find_values(&entries[request.invoke].body) {
            let is_small_number = value.len() < MIN_ID_DIGITS && !value.contains(char::is_alphabetic);
            if is_small_number {
                continue;
            }

            let owner = owners.entry(value).or_insert(Some(index));
            if *owner != Some(index) {
                *owner = None;
            }
        }
    }

    owners.into_iter().filter_map(|(value, owner)| Some((value, owner?))).collect()
}

/// Returns the hashes of the tokens that have a letter and several groups of digits, and are not a quantity
/// such as "2.5ms".
pub(crate) fn find_identifiers(text: &str) -> Vec<u64> {
    let tokens = text.split(|c: char| !c.is_alphanumeric() && !".-_:/#".contains(c));
    let tokens = tokens.map(|token| token.trim_matches(|c: char| !c.is_alphanumeric()));
    tokens.filter(|token| is_identifier(token)).take(MAX_PER_TEXT).map(hash_of).collect()
}

/// Returns whether a token has a letter and several groups of digits, like "n0.40", and is no quantity.
fn is_identifier(token: &str) -> bool {
    let digit_groups = token.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty());
    if digit_groups.count() < 2 || !token.contains(char::is_alphabetic) {
        return false;
    }

    let is_quantity = token.trim_end_matches(char::is_alphabetic).parse::<f64>().is_ok();
    !is_quantity
}

/// Maps the hashes of the identifiers that programs give to requests to the positions of those requests.
/// An identifier belongs to a request if it first appears in an event that the request has caused, and is
/// used at most `MAX_USES` times.
pub(crate) fn find_owners(entries: &[Entry], texts: &Texts, origins: &[Origin]) -> IndexMap<u64, Position> {
    // For each identifier: the origin of its first use, and the number of uses.
    let mut uses: IndexMap<u64, (Origin, usize)> = IndexMap::default();
    for (position, origin) in Position::enumerate(origins) {
        for identifier in &texts.at(position).identifiers {
            let (_, count) = uses.entry(*identifier).or_insert((*origin, 0));
            *count += 1;
        }
    }

    let mut owners = IndexMap::default();
    for (identifier, (first, count)) in uses {
        let is_of_request = first.depth > 0 && matches!(entries[first.chain].event, Event::Invoke { .. });
        if is_of_request && count <= MAX_USES {
            owners.insert(identifier, first.chain);
        }
    }
    owners
}
