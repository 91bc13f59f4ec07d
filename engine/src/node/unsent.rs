//! The payload of a message that never left its sender, as observers see it.

use std::hash::Hasher;

use super::wire::{Payload, SendFailure};
use crate::base::value::Value;

/// A message that could not be sent.
#[derive(Debug)]
pub(crate) struct Unsent<'a>(pub(crate) &'a dyn Payload, pub(crate) SendFailure);

impl Payload for Unsent<'_> {
    fn write(&self, text: &mut Vec<u8>) {
        self.0.write(text);
    }

    fn mentions(&self, value: &Value) -> bool {
        self.0.mentions(value)
    }

    fn may_hide_values(&self) -> bool {
        self.0.may_hide_values()
    }

    fn hashed(&self) -> u64 {
        self.0.hashed()
    }

    fn hash_into(&self, hasher: &mut dyn Hasher) {
        self.0.hash_into(hasher);
    }

    fn send_failure(&self) -> Option<SendFailure> {
        Some(self.1)
    }

    fn printed_length(&self) -> Option<u32> {
        self.0.printed_length()
    }
}
