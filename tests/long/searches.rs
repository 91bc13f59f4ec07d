//! What hunts and other searches find, and how they report it.

mod campaigns;
mod explore;
mod ext4;
mod hunt;
mod hunt_plan;
mod hunt_rules;
mod known_failures;
mod steps;
mod walks;
