//! Laws that hold for all scenarios, as seeded property tests. A failure prints its scenario.

mod sentences;
mod set_node;
mod shrinking;
mod slowness;
