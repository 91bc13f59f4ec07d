//! The times at which a hunt abandons runs of programs. A run of servers can take as long as the whole hunt,
//! so it cannot always be awaited.

use std::time::Duration;

/// The least time for which a hunt waits for its seeds after `--for`. A long hunt waits for a tenth of it.
const MIN_GRACE: Duration = Duration::from_secs(2);

/// The least time by which a hunt may outlast `--for` and `--budget` together.
/// A long hunt may outlast them by a tenth.
const MIN_MARGIN: Duration = Duration::from_secs(5);

/// Returns the time after which a hunt of this duration abandons the runs of its seeds.
pub(crate) fn with_grace(duration: Duration) -> Duration {
    duration + (duration / 10).max(MIN_GRACE)
}

/// Returns the time after which a hunt abandons all runs, given `--for` and `--budget` together.
pub(crate) fn with_margin(duration: Duration) -> Duration {
    duration + (duration / 10).max(MIN_MARGIN)
}
