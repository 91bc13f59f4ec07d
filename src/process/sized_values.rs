//! Values with a size, for external programs: clients send real texts of that length.
//!
//! A text is the value's number, a `~`, and random letters, so it cannot be compressed much, and it cannot occur in a message by chance. That is
//! why redundant copies can be counted without help from the program.

use super::Body;
use super::external_node::PACKET_SENDER;
use crate::base::byte_size::ByteSize;
use crate::base::figure::Metric;
use crate::base::hash::{IndexMap, IndexSet, stable_hash};
use crate::base::id::NodeId;
use crate::base::ratio::Quotient;
use crate::base::rng::Key;
use crate::base::time::Time;
use crate::base::value::{self, Value, ValueSizes};
use crate::node::wire::Payload;
use crate::run::Summary;
use crate::sim::{Observer, TraceEvent};

/// The figures that [`CopyCounter`] measures.
pub(super) const FIGURES: [&str; 2] = ["redundant", "rmr"];

/// Separates the number of a value from its letters. No common JSON library escapes it.
const SEPARATOR: char = '~';
const LETTERS: &[u8; 52] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// Minimum number of letters in a text. They identify the value.
const MIN_LETTERS: usize = 8;
/// Maximum length of a text in bytes. It leaves room for quotes and escapes within the limit of a value.
pub(super) const MAX_TEXT_BYTES: usize = value::MAX_TEXT_BYTES - 1_000;
/// Maximum number of characters of a value that its text begins with.
const MAX_LABEL_CHARS: usize = 40;

/// Returns the text that stands for a value. Its length is the value's size, within [`MAX_TEXT_BYTES`] and the minimum that identifies it.
pub(super) fn text_for(value: &Value, sizes: &ValueSizes) -> Value {
    let label: String = value.text().trim_matches('"').chars().take(MAX_LABEL_CHARS).collect();
    let mut text = format!("{label}{SEPARATOR}");
    let length = (sizes.of(value).as_bytes() as usize).clamp(text.len() + MIN_LETTERS, MAX_TEXT_BYTES);
    let mut stream = Key::new(stable_hash(value), "letters").stream();
    while text.len() < length {
        text.push(char::from(LETTERS[stream.below(LETTERS.len() as u64) as usize]));
    }
    Value::of(&text).expect("the text is shorter than the limit of values")
}

/// Returns an error message if a program could not get values of these sizes, or could not return all of them in `max_read_bytes`.
pub(crate) fn size_problem(sizes: &[ByteSize], max_read_bytes: usize) -> Option<String> {
    let megabytes = |bytes: u64| format!("{:.1} MB", bytes as f64 / 1e6);
    let too_long = sizes.iter().filter(|size| size.as_bytes() > MAX_TEXT_BYTES as u64).count();
    // The tail of a distribution is cut off instead.
    if too_long > 0 && too_long * 2 >= sizes.len() {
        return Some(
            "programs get values as real texts, and a text has at most 1MB; write a smaller size".into(),
        );
    }
    let total: u64 = sizes.iter().map(|size| size.as_bytes().min(MAX_TEXT_BYTES as u64)).sum();
    (total > max_read_bytes as u64).then(|| {
        format!(
            "programs get values as real texts, and a read of these {} values would have {}, but the maximum is {}; lower the rate, the time \
             limit or the size",
            sizes.len(),
            megabytes(total),
            megabytes(max_read_bytes as u64)
        )
    })
}

/// An observer that counts the copies of values that messages bring to nodes.
#[derive(Debug, Default)]
pub(crate) struct CopyCounter {
    /// The letters of each value, by the first [`MIN_LETTERS`] of them.
    letters: IndexMap<String, String>,
    /// For each operation that adds a value, the index of the value in `letters`.
    operations: IndexMap<usize, usize>,
    /// The values that each node has had since its last start, as (node, index in `letters`).
    present: IndexSet<(NodeId, usize)>,
    /// Like `present`, but since the start of the run.
    ever_present: IndexSet<(NodeId, usize)>,
    first_copies: u64,
    redundant_copies: u64,
    /// Whether nodes have used sockets, whose packets may hold only a part of a value.
    has_packets: bool,
}

impl CopyCounter {
    /// Sets the [`FIGURES`] of a run, and adds a row to its report, unless no message has shown a value.
    pub(crate) fn add_figures(&self, summary: &mut Summary) {
        let CopyCounter { first_copies, redundant_copies, .. } = *self;
        if first_copies == 0 || self.has_packets {
            return;
        }
        let rmr = Quotient::of(redundant_copies, first_copies).as_f64();
        for (name, value) in FIGURES.into_iter().zip([Metric::Count(redundant_copies), Metric::Number(rmr)]) {
            if let Some((_, metric)) = summary.metrics.iter_mut().find(|(figure, _)| figure.name == name) {
                *metric = value;
            }
        }
        let row = format!(
            "{first_copies} first deliveries; {redundant_copies} redundant ({rmr:.2} per first delivery), as messages show them"
        );
        summary.rows.push(("deliveries", row));
    }

    /// Remembers the value of a client's request, if it has one.
    fn record_request(&mut self, operation: usize, request: &str) {
        let Some((_, rest)) = request.rsplit_once(SEPARATOR) else { return };
        let letters = rest.split('"').next().unwrap_or_default();
        if let Some(prefix) = letters.get(..MIN_LETTERS) {
            let (value, _) = self.letters.insert_full(prefix.to_owned(), letters.to_owned());
            self.operations.insert(operation, value);
        }
    }

    /// Counts each value whose complete text is in a message.
    fn record_message(&mut self, receiver: NodeId, message: &Body) {
        self.has_packets |= message.sender.as_deref() == Some(PACKET_SENDER);
        for part in message.text.split(SEPARATOR).skip(1) {
            let entry = part.get(..MIN_LETTERS).and_then(|prefix| self.letters.get_full(prefix));
            let Some((value, ..)) = entry.filter(|(.., letters)| part.starts_with(*letters)) else {
                continue;
            };
            self.redundant_copies += u64::from(!self.present.insert((receiver, value)));
            self.first_copies += u64::from(self.ever_present.insert((receiver, value)));
        }
    }
}

impl Observer for CopyCounter {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(operation, _, _, request, _) => {
                as_body(request).into_iter().for_each(|body| self.record_request(operation, &body.text));
            }
            TraceEvent::Request(operation, _, node) => {
                if let Some(value) = self.operations.get(&operation) {
                    self.present.insert((node, *value));
                    self.ever_present.insert((node, *value));
                }
            }
            TraceEvent::Deliver(envelope, message) => {
                as_body(message).into_iter().for_each(|body| self.record_message(envelope.dst, body));
            }
            TraceEvent::Crash(node) | TraceEvent::Wipe(node) => {
                self.present.retain(|(other, _)| *other != node)
            }
            _ => {}
        }
    }
}

fn as_body(payload: &dyn Payload) -> Option<&Body> {
    payload.as_any()?.downcast_ref()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(value: i64, bytes: u64) -> String {
        text_for(&value.into(), &ValueSizes::new(ByteSize::from_bytes(bytes).into(), 1)).read().unwrap()
    }

    #[test]
    fn a_text_has_the_size_of_its_value_within_limits() {
        assert!(text(17, 10_000).starts_with("17~"));
        assert_eq!([10_000, 0, 5_000_000].map(|bytes| text(17, bytes).len()), [10_000, 11, MAX_TEXT_BYTES]);
    }

    #[test]
    fn only_complete_texts_count_as_copies() {
        let (mut counter, text) = (CopyCounter::default(), text(1, 100));
        counter.record_request(0, &format!(r#"{{"type": "broadcast", "message": "{text}"}}"#));
        for body in
            [format!(r#"{{"id": "{}"}}"#, &text[..50]), format!(r#"{{"a": ["{text}"], "{text}": 1}}"#)]
        {
            counter.record_message(NodeId(1), &Body::new(body));
        }
        assert_eq!((counter.first_copies, counter.redundant_copies), (1, 1));
    }
}
