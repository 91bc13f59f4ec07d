//! Former names of methods in `node`. Each forwards to the current name.

use crate::node::ErrorCode;
use crate::node::stdio::{ExtraRequestHandler, Stdio};
use crate::node::wire::NotSerializable;

impl ErrorCode {
    #[doc(hidden)]
    pub fn numbered(number: u64) -> Option<ErrorCode> {
        Self::from_number(number)
    }
}

impl Stdio {
    #[doc(hidden)]
    #[must_use]
    pub fn beside(self, handler: &'static dyn ExtraRequestHandler) -> Stdio {
        self.with_extra_handler(handler)
    }

    #[doc(hidden)]
    pub fn skipped(&self) -> u64 {
        self.skipped_lines()
    }

    #[doc(hidden)]
    pub fn stranded(&self) -> Option<&NotSerializable> {
        self.serialization_error()
    }

    #[doc(hidden)]
    pub fn too_long(&mut self) {
        self.skip_long_line()
    }
}
