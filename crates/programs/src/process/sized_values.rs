//! Values with a size, for external programs.
//! The simulator only pretends that a value is large, but a program gets a text of that length.
//!
//! A text consists of the value's number, a `~`, and random letters. Such a text hardly compresses, and never
//! occurs in a message by chance. So redundant copies can be counted without help from the program.

use rumormill_engine::base::figure::Metric;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_node::base::byte_size::ByteSize;
use rumormill_node::base::hash::{IndexMap, IndexSet, stable_hash};
use rumormill_node::id::NodeId;
use rumormill_node::ratio::Quotient;
use rumormill_node::rng::Key;
use rumormill_node::time::Time;
use rumormill_node::value::{self, Value, ValueSizes};
use rumormill_node::wire::Payload;
use rumormill_search::Summary;

use super::Body;
use super::external_node::is_packet;

/// The figures that [`CopyCounter`] measures.
pub(super) const FIGURES: [&str; 2] = ["redundant", "rmr"];

/// Separates the number of a value from its letters. No common JSON library escapes it.
const SEPARATOR: char = '~';
const LETTERS: &[u8; 52] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// Minimum number of random letters in a text. This many letters are enough to identify the value.
const MIN_LETTERS: usize = 8;
/// Maximum length of a text in bytes. It leaves room for quotes and escapes within the limit of a value.
pub(super) const MAX_TEXT_BYTES: usize = value::MAX_TEXT_BYTES - 1_000;
/// Maximum length of the label at the start of a text, in characters. The label is the original value.
const MAX_LABEL_CHARS: usize = 40;

/// Returns the text that stands for a value, such as "17~kQzTbwXe..." for 17. Its length is the value's size,
/// but is raised to fit [`MIN_LETTERS`] letters and capped at [`MAX_TEXT_BYTES`].
pub(super) fn to_sized_text(value: &Value, sizes: &ValueSizes) -> Value {
    let label: String = value.text().trim_matches('"').chars().take(MAX_LABEL_CHARS).collect();
    let mut text = format!("{label}{SEPARATOR}");
    let length = (sizes.size_of(value).as_bytes() as usize).clamp(text.len() + MIN_LETTERS, MAX_TEXT_BYTES);
    let mut stream = Key::new(stable_hash(value), "letters").stream();
    while text.len() < length {
        text.push(char::from(LETTERS[stream.below(LETTERS.len() as u64) as usize]));
    }
    Value::from_serialize(&text).expect("the text is shorter than the limit of values")
}

/// Returns an error message if at least half of these sizes are too large for a text, or if their total
/// exceeds `max_read_bytes`.
pub fn size_error(sizes: &[ByteSize], max_read_bytes: usize) -> Option<String> {
    let megabytes = |bytes: u64| format!("{:.1} MB", bytes as f64 / 1e6);
    let oversized_count = sizes.iter().filter(|size| size.as_bytes() > MAX_TEXT_BYTES as u64).count();

    // If fewer than half of the values are too long, they are truncated without an error.
    if oversized_count > 0 && oversized_count * 2 >= sizes.len() {
        let error = "programs get values as real texts, and a text has at most 1MB; write a smaller size";
        return Some(error.into());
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
pub struct CopyCounter {
    /// The random letters of each value. The key is their first [`MIN_LETTERS`] letters.
    letters_by_prefix: IndexMap<String, String>,
    /// For each operation that adds a value, the index of the value in `letters_by_prefix`.
    value_by_operation: IndexMap<usize, usize>,
    /// The values that each node has had since its last start, as (node, index in `letters_by_prefix`).
    known_values: IndexSet<(NodeId, usize)>,
    /// Like `known_values`, but since the start of the run.
    ever_known_values: IndexSet<(NodeId, usize)>,
    first_copies: u64,
    redundant_copies: u64,
    /// Whether nodes have used sockets.
    /// Copies then cannot be counted, because a value may be split across packets.
    has_packets: bool,
}

impl CopyCounter {
    /// Sets the [`FIGURES`] of a run, and adds a row to its report.
    /// Does nothing if no message contained a value, or if nodes used sockets.
    pub fn add_figures(&self, summary: &mut Summary) {
        let CopyCounter { first_copies, redundant_copies, .. } = *self;
        if first_copies == 0 || self.has_packets {
            return;
        }

        let rmr = Quotient::from_fraction(redundant_copies, first_copies).as_f64();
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
        let Some((_, after_separator)) = request.rsplit_once(SEPARATOR) else { return };
        let letters = after_separator.split('"').next().unwrap_or_default();
        if let Some(prefix) = letters.get(..MIN_LETTERS) {
            let (value, _) = self.letters_by_prefix.insert_full(prefix.to_owned(), letters.to_owned());
            self.value_by_operation.insert(operation, value);
        }
    }

    /// Counts each value whose complete text is in a message.
    fn record_message(&mut self, receiver: NodeId, message: &Body) {
        self.has_packets |= is_packet(message);
        for suffix in message.text.split(SEPARATOR).skip(1) {
            let Some(prefix) = suffix.get(..MIN_LETTERS) else { continue };
            let Some((value, _, letters)) = self.letters_by_prefix.get_full(prefix) else { continue };
            if !suffix.starts_with(letters) {
                continue;
            }
            self.redundant_copies += u64::from(!self.known_values.insert((receiver, value)));
            self.first_copies += u64::from(self.ever_known_values.insert((receiver, value)));
        }
    }
}

impl Observer for CopyCounter {
    fn wants_logs(&self) -> bool {
        false
    }

    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(operation, _, _, request, _) => {
                if let Some(body) = as_body(request) {
                    self.record_request(operation, &body.text);
                }
            }
            TraceEvent::Request(operation, _, node) => {
                if let Some(value) = self.value_by_operation.get(&operation) {
                    self.known_values.insert((node, *value));
                    self.ever_known_values.insert((node, *value));
                }
            }
            TraceEvent::Deliver(envelope, message) => {
                if let Some(body) = as_body(message) {
                    self.record_message(envelope.dst, body);
                }
            }
            TraceEvent::Crash(node) | TraceEvent::Wipe(node) => {
                self.known_values.retain(|(holder, _)| *holder != node)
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
        to_sized_text(&value.into(), &ValueSizes::new(ByteSize::from_bytes(bytes).into(), 1)).read().unwrap()
    }

    #[test]
    fn a_text_has_the_size_of_its_value_within_limits() {
        assert!(text(17, 10_000).starts_with("17~"));
        assert_eq!([10_000, 0, 5_000_000].map(|bytes| text(17, bytes).len()), [10_000, 11, MAX_TEXT_BYTES]);
    }

    #[test]
    fn only_complete_texts_count_as_copies() {
        let mut counter = CopyCounter::default();
        let text = text(1, 100);
        counter.record_request(0, &format!(r#"{{"type": "broadcast", "message": "{text}"}}"#));
        for body in
            [format!(r#"{{"id": "{}"}}"#, &text[..50]), format!(r#"{{"a": ["{text}"], "{text}": 1}}"#)]
        {
            counter.record_message(NodeId(1), &Body::new(body));
        }
        assert_eq!((counter.first_copies, counter.redundant_copies), (1, 1));
    }
}
