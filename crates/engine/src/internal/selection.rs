//! The parts of the selection for diagrams on which the reader of packets builds.

pub use crate::watch::selection::choice::call_rows::{
    CHECK_LANE, CLIENT_LANE, CallPlaces, CallRows, LaneRank,
};
pub use crate::watch::selection::choice::candidates::{Candidate, Subject, find_candidates};
pub use crate::watch::selection::choice::choose;
pub use crate::watch::selection::choice::grouping::count_rows;
pub use crate::watch::selection::choice::rules::{Proposals, propose};
pub use crate::watch::selection::events::contrast::FEW;
pub use crate::watch::selection::events::identifiers::find_values;
pub use crate::watch::selection::events::indices::{Position, RequestId};
pub use crate::watch::selection::events::requests::Role;
pub use crate::watch::selection::events::{Events, MIN_HANG};
pub use crate::watch::selection::ranking::Ranking;
pub use crate::watch::selection::rows::{Layout, describe_fate};
pub use crate::watch::selection::timeline::{Fate, Life, Note};
pub use crate::watch::selection::wording::event_kind::EventKind;
pub use crate::watch::selection::wording::labels::Content;
pub use crate::watch::selection::wording::log_lines::{is_about_access, is_noise, is_of_client};
