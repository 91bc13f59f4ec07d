//! Keeps the effects of a handler in order with its calls on files.
//!
//! A simulated handler runs to its end before its disk performs any of these calls. So each effect remembers
//! how many have preceded it, and waits for them. This module does not know what the calls do.

use std::collections::VecDeque;

use super::count_calls;
use crate::node::{Context, Node, Outbox};

/// What an outbox knows of its handler's calls. `T` is the type of the node's timers.
#[derive(Debug)]
pub(crate) struct FileOrder<T> {
    pub(crate) marks: Vec<Mark>,
    /// The number of calls before the next effects, if a task has requested these earlier.
    pinned_count: Option<usize>,
    /// The timer that fires when a background sync has finished.
    pub(crate) timer: Option<T>,
}

impl<T> FileOrder<T> {
    pub(crate) const fn new() -> FileOrder<T> {
        FileOrder { marks: Vec::new(), pinned_count: None, timer: None }
    }
}

/// A position in an outbox, from which on effects wait for a number of calls.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mark {
    call_count: usize,
    effects_before: usize,
    receivers_before: usize,
}

/// The effects of a handler, divided by the calls for which they wait.
#[derive(Debug)]
pub struct OrderedEffects<N: Node> {
    /// Each has its number of calls, which is 0 for the first one.
    pub parts: VecDeque<(usize, Box<Outbox<N>>)>,
    /// The syncs of the durable state, and the effects that these hold back. They follow all calls, because
    /// a real host stores that state only after the handler.
    pub rest: Box<Outbox<N>>,
    /// The timer that fires when a background sync has finished.
    pub timer: Option<N::Timer>,
}

impl<N: Node> Outbox<N> {
    /// Makes later effects wait for the calls so far. Returns whether there are new calls.
    pub(crate) fn mark_file_calls(&mut self) -> bool {
        let call_count = self.files.pinned_count.unwrap_or_else(count_calls);
        let has_new_calls = call_count > self.files.marks.last().map_or(0, |mark| mark.call_count);
        if has_new_calls {
            let effects_before = self.effects.len();
            self.files.marks.push(Mark {
                call_count,
                effects_before,
                receivers_before: self.receivers.len(),
            });
        }
        has_new_calls
    }

    /// Moves the effects from this position on to a new outbox.
    fn split_off(&mut self, effects_before: usize, receivers_before: usize) -> Box<Outbox<N>> {
        let mut later = Box::new(Outbox::new());
        later.inherit_from(self);
        later.effects = self.effects.split_off(effects_before);
        later.receivers = self.receivers.split_off(receivers_before);
        later
    }
}

impl<N: Node> OrderedEffects<N> {
    /// Divides the outbox of a handler.
    pub fn new(mut outbox: Box<Outbox<N>>) -> OrderedEffects<N> {
        let mut rest = match outbox.syncs.iter().find(|sync| sync.timer.is_none()) {
            Some(blocking) => outbox.split_off(blocking.effects_before, blocking.receivers_before),
            None => outbox.split_off(outbox.effects.len(), outbox.receivers.len()),
        };
        rest.syncs = std::mem::take(&mut outbox.syncs);
        for sync in &mut rest.syncs {
            sync.effects_before = sync.effects_before.saturating_sub(outbox.effects.len());
            sync.receivers_before = sync.receivers_before.saturating_sub(outbox.receivers.len());
        }

        let mut parts = VecDeque::new();
        while let Some(Mark { call_count, effects_before, receivers_before }) = outbox.files.marks.pop() {
            if effects_before < outbox.effects.len() {
                parts.push_front((call_count, outbox.split_off(effects_before, receivers_before)));
            }
        }

        let timer = outbox.files.timer;
        parts.push_front((0, outbox));
        OrderedEffects { parts, rest, timer }
    }
}

/// Lets the next effects wait for only so many calls, or with `None` for all calls so far.
/// The number must not fall during a handler.
pub fn pin_calls<N: Node>(ctx: &mut Context<'_, N>, count: Option<usize>) {
    ctx.outbox.files.pinned_count = count;
}

/// Names the timer that fires after each background sync of this handler. Without one, those syncs block.
pub fn offer_sync_timer<N: Node>(ctx: &mut Context<'_, N>, timer: N::Timer) {
    ctx.outbox.files.timer = Some(timer);
}
