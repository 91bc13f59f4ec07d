//! Small types that nodes are built from: ids, times, chances, random streams, values, text.
//! They know nothing of nodes, files or clocks.

pub mod bit_set;
pub mod byte_size;
pub mod date;
pub mod distribution;
pub mod hash;
pub mod id;
mod identifiers;
pub mod ratio;
pub mod rng;
pub mod rounded;
pub mod text;
pub mod time;
pub mod topology;
pub mod value;
