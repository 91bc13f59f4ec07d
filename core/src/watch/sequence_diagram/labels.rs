//! The label of each message and response in a sequence diagram, and its relevance, which decides whether the diagram shows it.
//! Both depend on the *followed* values: those that the diagram is about, such as a lost value.

use super::{MAX_LABEL_CHARS, Relevance, SequenceDiagram};
use crate::base::text::{printable, truncate_chars};
use crate::base::value::Value;
use crate::node::wire::Payload;
use crate::sim::Envelope;
use crate::watch::descriptions::{PacketKind, describe_payload, packet_kind, payload_type};
use crate::workload::ReadOrWrite;

impl SequenceDiagram<'_> {
    /// Lists those of `self.values` that a payload mentions, such as "3, 7". Returns `None` if it mentions none.
    pub(super) fn followed_values_in(&self, payload: &dyn Payload) -> Option<String> {
        let values: Vec<&Value> = self.values.iter().filter(|value| payload.mentions(value)).collect();
        (!values.is_empty()).then(|| format_values(values))
    }

    /// Returns a message's label and relevance: `Essential` if it carries one of `self.values`, otherwise `default`.
    fn label_payload(&self, message: &dyn Payload, default: Relevance) -> (String, Relevance) {
        match self.followed_values_in(message) {
            Some(values) => (format!("{} {values}", payload_type(message)), Relevance::Essential),
            None if self.values.is_empty() => (describe_payload(message, MAX_LABEL_CHARS), default),
            None => (payload_type(message), default),
        }
    }

    /// Returns a message's label and relevance. If A sent B one of `self.values`, B's next message to A without one is a `Reply`.
    pub(super) fn label_message(
        &mut self,
        envelope: &Envelope,
        message: &dyn Payload,
        default: Relevance,
    ) -> (String, Relevance) {
        let (label, relevance) = self.label_payload(message, default);
        let Envelope { src, dst, .. } = *envelope;
        match packet_kind(&message.body()) {
            Some(PacketKind::TcpControl) => return (label, Relevance::TcpControl),
            Some(PacketKind::Opaque) => return (label, relevance),
            Some(_) | None => {}
        }
        if relevance == Relevance::Essential {
            *self.unanswered.entry((src, dst)).or_default() += 1;
        } else if let Some(count) = self.unanswered.get_mut(&(dst, src)).filter(|count| **count > 0) {
            *count -= 1;
            return (describe_payload(message, MAX_LABEL_CHARS), Relevance::Reply);
        }
        (label, relevance)
    }

    /// Returns a delivered message's label and relevance. If it carries one of `self.values`, adds its receiver to `holders`.
    pub(super) fn label_delivery(
        &mut self,
        envelope: &Envelope,
        message: &dyn Payload,
    ) -> (String, Relevance) {
        let (label, relevance) = self.label_message(envelope, message, Relevance::Message);
        let Envelope { src, dst, .. } = *envelope;
        if relevance == Relevance::Essential {
            self.holders.insert(dst);
            return (label, relevance);
        }
        let is_readable = packet_kind(&message.body()).is_none_or(|kind| kind == PacketKind::Decoded);
        let only_sender_has_value = self.holders.contains(&src) && !self.holders.contains(&dst);
        if is_readable && !self.values.is_empty() && only_sender_has_value {
            return (format!("{label} without {}", format_values(self.values)), Relevance::CouldCarry);
        }
        (label, relevance)
    }

    /// Returns a response's label and relevance. It is `Essential` if it has one of `self.values`, or is a read that lacks them all.
    pub(super) fn label_response(&self, response: &dyn Payload, access: ReadOrWrite) -> (String, Relevance) {
        match (self.followed_values_in(response), access) {
            (Some(values), _) => (format!("{} with {values}", payload_type(response)), Relevance::Essential),
            (None, ReadOrWrite::Reads) if !self.values.is_empty() => {
                let label = format!("{} without {}", payload_type(response), format_values(self.values));
                (label, Relevance::Essential)
            }
            (None, _) => (describe_payload(response, MAX_LABEL_CHARS), Relevance::Request),
        }
    }
}

/// Formats values as a comma-separated list that fits into a label.
fn format_values<'a>(values: impl IntoIterator<Item = &'a Value>) -> String {
    let values: Vec<String> = values.into_iter().map(|value| printable(&value.text())).collect();
    truncate_chars(&values.join(", "), MAX_LABEL_CHARS).into_owned()
}
