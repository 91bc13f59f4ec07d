//! The end of `--for` for runs that are under way. A run of servers can take as long as the whole hunt, so it
//! cannot always be awaited.

use std::time::Duration;

/// The least time for which a hunt waits for its runs after `--for`.
/// A long hunt waits for a tenth of its time.
const MIN_GRACE: Duration = Duration::from_secs(2);

/// Returns the time after which a hunt of this duration abandons its runs.
pub(crate) fn with_grace(duration: Duration) -> Duration {
    duration + (duration / 10).max(MIN_GRACE)
}
