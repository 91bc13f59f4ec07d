//! Stalls: a thread of a traced program waits before a system call, as if it had lost its processor, while
//! the others go on.
//!
//! Without stalls a program handles each input until it is idle, so two requests never overlap and no race
//! shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::base::id::NodeSet;
use crate::base::time::Span;

/// Now and then holds back a thread of a program before a system call, while its other threads go on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StallFault {
    /// The nodes whose threads stall.
    pub nodes: NodeSet,
    /// A thread stalls before one in this many system calls.
    #[serde(default = "default_one_in")]
    #[schemars(range(min = 1))]
    pub one_in: u32,
    /// Maximum length of a stall, at least 1 ms.
    /// The shortest is a thousandth of it, and each doubling in between is equally likely.
    #[serde(default = "default_longest")]
    pub longest: Span,
}

fn default_one_in() -> u32 {
    10
}

fn default_longest() -> Span {
    Span::from_millis(20)
}
