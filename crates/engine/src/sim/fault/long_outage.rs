//! The kind "long-outage": one partition, kill or pause that fills most of a long run, so that retries and
//! leases run out.

use super::nemesis::draw_kind;
use super::{Fault, NemesisKind};
use crate::base::id::Members;
use crate::base::rng::Stream;
use crate::base::time::{Span, Time};

/// The least time for faults in which a long outage is drawn. It then outlasts the common timeout of 30 s.
pub const MIN_LONG_OUTAGE_WINDOW: Span = Span::from_secs(50);

/// Draws the outage of a run, or `None` if `window` is too short.
/// Some load comes before it, and some after it.
pub(super) fn draw_long_outage(window: Span, members: &Members, stream: &mut Stream) -> Option<Fault> {
    use NemesisKind::{Kill, Partition, Pause};
    if window < MIN_LONG_OUTAGE_WINDOW {
        return None;
    }

    let percent = |count: u64| Span::from_nanos(window.as_nanos() / 100 * count);
    let at = Time::ZERO + stream.span(percent(5), percent(12));
    let lasts = stream.span(percent(72), percent(80));
    let kind = stream.pick_one(&[Partition, Partition, Partition, Kill, Kill, Pause]);
    Some(Fault { at, lasts: Some(lasts), fault: draw_kind(kind, members, stream) })
}
