//! What the nodes say in a run that has served too little: their commonest rejection, and their log.
//!
//! This module does not know which line matters. It repeats the run with an observer, which gets the events
//! of programs with their secrets masked.

use rumormill_diagram::selection::Timeline;
use rumormill_diagram::selection::wording::event_kind::EventKind;
use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::rounded::format_time;
use rumormill_engine::base::text::{format_count, printable, truncate_chars};
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::outcomes::describes_state;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_harness::panics::QuietThread;
use rumormill_node::node::adapters::{DEAD_STREAM_NOTE, DROPPED_CALL_NOTE};
use serde::{Deserialize, Serialize};

use crate::advice::list_advice;
use crate::cures::find_cure_of_unserved;
use crate::judging::silence::list_waiting_rows;
use crate::protocol::Protocol;

/// Number of different lines that are quoted from the beginning of a log, where a failed start shows.
const FIRST_LINES: usize = 2;
/// Number of different lines that are quoted from the end of a log.
const LAST_LINES: usize = 3;
/// Maximum number of different lines that are remembered, and of different rejections.
const MAX_KINDS: usize = 100;
/// Maximum length of a quoted text, in characters.
const MAX_QUOTED_CHARS: usize = 200;

/// The rejections and the log of one run. It is part of a stored hunt.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RunQuotes {
    requests: u64,
    timeouts: u64,
    /// The commonest rejection. Errors that tell the state, such as a missing key, do not count.
    rejection: Option<CountedRejection>,
    /// Lines of the log, each with its node and its time. Of similar lines only the first is here.
    log: Vec<String>,
    /// The rows `cause`, `cure`, `waiting` and `note`. They are not stored.
    #[serde(skip)]
    advice: Vec<(&'static str, String)>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct CountedRejection {
    text: String,
    /// The number of rejections that differ from it at most in their numbers and ids.
    count: u64,
}

impl RunQuotes {
    /// Runs a scenario, and returns its quotes.
    pub fn collect(protocol: &dyn Protocol, scenario: &Scenario) -> RunQuotes {
        let _quiet = QuietThread::begin();
        let mut collector = QuoteCollector::default();
        let summary = protocol.run(scenario, None, Some(&mut collector));

        let QuoteCollector { requests, timeouts, rejections, lines, timeline } = collector;
        let mut log: Vec<String> = lines.into_values().collect();
        if log.len() > FIRST_LINES + LAST_LINES {
            log.splice(FIRST_LINES..log.len() - LAST_LINES, ["...".to_owned()]);
        }

        let rejection = rejections.into_values().rev().max_by_key(|rejection| rejection.count);
        let cures = Vec::from_iter(find_cure_of_unserved(protocol, scenario).map(|cure| ("note", cure)));
        let advice = [list_advice(&timeline, &summary), list_waiting_rows(&summary), cures].concat();
        RunQuotes { requests, timeouts, rejection, log, advice }
    }

    /// Returns the rows of a report, each with its label.
    pub fn to_rows(&self) -> Vec<(&'static str, String)> {
        let requests = format_count(self.requests, "request");
        let mut rows = Vec::new();
        if let Some(CountedRejection { text, count }) = &self.rejection {
            rows.push(("rejected", format!("{count} of {requests}, with {text}")));
        }
        if self.timeouts > 0 {
            rows.push(("timed out", format!("{} of {requests}", self.timeouts)));
        }

        rows.extend(self.advice.iter().cloned());
        for (index, line) in self.log.iter().enumerate() {
            rows.push((if index == 0 { "log" } else { "" }, line.clone()));
        }
        rows
    }
}

#[derive(Default)]
struct QuoteCollector {
    requests: u64,
    timeouts: u64,
    /// The rejections by their code and their words.
    rejections: IndexMap<(u64, EventKind), CountedRejection>,
    lines: IndexMap<EventKind, String>,
    timeline: Timeline,
}

impl Observer for QuoteCollector {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        self.timeline.see(now, event);
        match *event {
            TraceEvent::Invoke(..) => self.requests += 1,
            TraceEvent::TimedOut(..) => self.timeouts += 1,
            TraceEvent::Response(.., Err(rejection)) if !describes_state(rejection.code) => {
                let (code, words) = rejection.code_and_text();
                let kind = (code, EventKind::of_line(words));
                if let Some(counted) = self.rejections.get_mut(&kind) {
                    counted.count += 1;
                } else if self.rejections.len() < MAX_KINDS {
                    let text = to_quote(&rejection.to_string());
                    self.rejections.insert(kind, CountedRejection { text, count: 1 });
                }
            }
            TraceEvent::Log(_, "" | DEAD_STREAM_NOTE | DROPPED_CALL_NOTE) => {}
            TraceEvent::Log(node, text) => {
                let to_line = || format!("{node} at {}: {}", format_time(now), to_quote(text));
                self.lines.entry(EventKind::of_line(text)).or_insert_with(to_line);
                if self.lines.len() > MAX_KINDS {
                    self.lines.shift_remove_index(FIRST_LINES);
                }
            }
            _ => {}
        }
    }

    fn reset(&mut self) -> bool {
        *self = QuoteCollector::default();
        true
    }
}

fn to_quote(text: &str) -> String {
    printable(&truncate_chars(text, MAX_QUOTED_CHARS))
}
