//! Small types that everything else is built from. Those that a node needs come from `rumormill-node`.

pub(crate) mod abandonment;
pub mod bit_rate;
pub(crate) mod bounds;
pub mod figure;
pub(crate) mod host_ip;
pub(crate) mod json_difference;
pub mod json_type;
pub(crate) mod percentage;
pub mod text;
pub mod thread_pool;
pub mod typed;

// Without this attribute, rustdoc links to pages of these modules that `rumormill-node` does not have.
#[doc(no_inline)]
pub use rumormill_node::base::{
    bit_set, byte_size, distribution, hash, id, ratio, rng, rounded, time, topology, value,
};
