//! Turns the lines of the crates `log` and `tracing` into [notes](super::Context::note), with their node and
//! virtual time. It needs the feature of the same name.
//!
//! Call `capture_log` or `capture_tracing` before the first line, for example in your node's `start`. Lines
//! from outside a handler are dropped. A program with a logger of its own calls [`write()`] from that
//! instead.

use std::cell::RefCell;
use std::fmt;

use super::log::LogQueue;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// Where the notes of one call of a handler go.
#[derive(Clone, Debug)]
pub(super) struct Destination {
    pub(super) queue: LogQueue,
    pub(super) node: NodeId,
    pub(super) at: Time,
}

thread_local! {
    /// `None` unless this thread runs a handler whose notes are read.
    static CURRENT: RefCell<Option<Destination>> = const { RefCell::new(None) };
}

/// A guard that restores the earlier destination, also after a panic.
#[derive(Debug)]
pub(super) struct Redirection(Option<Destination>);

impl Redirection {
    pub(super) fn to(destination: Destination) -> Redirection {
        Redirection(CURRENT.replace(Some(destination)))
    }
}

impl Drop for Redirection {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

/// Writes a note for the handler that this thread is running. Does nothing outside a handler.
pub fn write(text: impl fmt::Display) {
    // The destructor of another thread-local value may log.
    if let Ok(Some(Destination { queue, node, at })) = CURRENT.try_with(|current| current.borrow().clone()) {
        queue.push(at, node, &text);
    }
}

/// Installs a logger that turns the lines of `log` up to this level into notes. Does nothing if the process
/// has a logger already.
#[cfg(feature = "log")]
pub fn capture_log(level: log::LevelFilter) {
    // Other threads wait here until the level is set, so that they lose no line.
    static INSTALLED: std::sync::Once = std::sync::Once::new();
    INSTALLED.call_once(|| {
        if log::set_logger(&Logger).is_ok() {
            log::set_max_level(level);
        }
    });
}

#[cfg(feature = "log")]
struct Logger;

#[cfg(feature = "log")]
impl log::Log for Logger {
    // A node must not learn whether its notes are read.
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        write(format_args!("{} {}", record.level(), record.args()));
    }

    fn flush(&self) {}
}

/// Installs a subscriber that turns the events of `tracing` up to this level into notes. It ignores spans.
/// Does nothing if the process has a global subscriber already.
#[cfg(feature = "tracing")]
pub fn capture_tracing(level: tracing_core::Level) {
    static INSTALLED: std::sync::Once = std::sync::Once::new();
    INSTALLED.call_once(|| _ = tracing_core::dispatcher::set_global_default(subscriber::UpTo(level).into()));
}

#[cfg(feature = "tracing")]
mod subscriber {
    use std::fmt;

    use tracing_core::span::{Attributes, Id, Record};
    use tracing_core::{Event, Field, Level, Metadata, Subscriber};

    pub(super) struct UpTo(pub(super) Level);

    impl Subscriber for UpTo {
        fn enabled(&self, metadata: &Metadata<'_>) -> bool {
            !metadata.is_span() && *metadata.level() <= self.0
        }

        fn event(&self, event: &Event<'_>) {
            super::write(Line(event));
        }

        fn new_span(&self, _: &Attributes<'_>) -> Id {
            Id::from_u64(1)
        }

        fn record(&self, _: &Id, _: &Record<'_>) {}
        fn record_follows_from(&self, _: &Id, _: &Id) {}
        fn enter(&self, _: &Id) {}
        fn exit(&self, _: &Id) {}
    }

    /// An event, which prints like "INFO elected term=3".
    struct Line<'a>(&'a Event<'a>);

    impl fmt::Display for Line<'_> {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            let mut result = write!(f, "{}", self.0.metadata().level());
            self.0.record(&mut |field: &Field, value: &dyn fmt::Debug| {
                result = result.and_then(|()| match field.name() {
                    "message" => write!(f, " {value:?}"),
                    name => write!(f, " {name}={value:?}"),
                });
            });
            result
        }
    }
}

#[cfg(all(test, feature = "log", feature = "tracing"))]
mod tests {
    use super::*;
    use crate::base::time::Span;
    use crate::node::solo::Solo;
    use crate::node::{Call, Context, Node};
    use crate::workload::echo::{Echo, Request};

    struct Talker;

    impl Node for Talker {
        type Workload = Echo;
        type Config = ();
        type Message = ();
        type Timer = ();
        type Durable = ();

        fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
            capture_log(log::LevelFilter::Info);
            capture_tracing(tracing::Level::INFO);
            log::warn!("starts with {} values", 0);
            log::debug!("too detailed");
            ctx.set_timer((), Span::from_secs(2));
            Talker
        }
        fn on_request(&mut self, _: Request, _: Call, _: &mut Context<'_, Self>) {}
        fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
        fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {
            let _span = tracing::info_span!("election").entered();
            tracing::info!(term = 3, "elected");
            tracing::debug!("too detailed");
        }
    }

    #[test]
    fn lines_of_handlers_become_notes_with_their_node_and_time() {
        let mut node = Solo::<Talker>::new((), NodeId(1), 3, 0);
        log::error!("outside a handler");
        node.elapse(Span::from_secs(3));

        let lines: Vec<_> =
            node.notes().iter().map(|line| format!("{} {} {}", line.at, line.node, line.text)).collect();
        assert_eq!(lines, ["0.000s n1 WARN starts with 0 values", "2.000s n1 INFO elected term=3"]);
    }
}
