//! Former names of methods in `base`. Each forwards to the current name.

use crate::base::figure::{Figure, Unit};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::ratio::Rate;
use crate::base::rng::Stream;
use crate::base::time::Span;
use crate::base::value::{Value, ValueSet};

impl Figure {
    #[doc(hidden)]
    pub fn shown(&self) -> String {
        self.display_name()
    }
}

impl Unit {
    #[doc(hidden)]
    pub const fn less_is_worse(self) -> bool {
        self.is_lower_worse()
    }
}

impl NodeSet {
    #[doc(hidden)]
    pub fn greatest(&self) -> Option<NodeId> {
        self.max_node()
    }
}

impl Members {
    #[doc(hidden)]
    pub const fn present(&self) -> u32 {
        self.present_count()
    }
}

impl Rate {
    #[doc(hidden)]
    pub const TRUE: Rate = Self::ONE;

    #[doc(hidden)]
    pub fn counted(self, span: Span) -> Span {
        self.to_local_span(span)
    }

    #[doc(hidden)]
    pub fn takes(self, span: Span) -> Span {
        self.to_real_span(span)
    }
}

impl Stream {
    #[doc(hidden)]
    pub fn word(&mut self) -> u64 {
        self.next_word()
    }
}

impl Span {
    #[doc(hidden)]
    pub const EVER: Span = Self::FOREVER;

    #[doc(hidden)]
    pub const LONGEST: Span = Self::MAX_PARSED;
}

impl Value {
    #[doc(hidden)]
    pub fn looks_like(&self, other: &Value) -> bool {
        self.is_confusable_with(other)
    }
}

impl ValueSet {
    #[doc(hidden)]
    pub fn differ(&mut self, modulus: u64, buckets: &[u64], remote: &[u64]) -> (Vec<Value>, Vec<u64>) {
        self.diff_buckets(modulus, buckets, remote)
    }

    #[doc(hidden)]
    pub fn with_prints(&mut self, hashes: &[u64]) -> Vec<Value> {
        self.values_with_fingerprints(hashes)
    }
}
