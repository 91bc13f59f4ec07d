//! Derives the time scale of a search from a run in which one node is away for a while.

use std::ops::{Range, RangeInclusive};

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rounded::format_span;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_engine::sim::{Observer, TraceEvent};
use serde::{Deserialize, Serialize};

use crate::judging::summary::describes_state;

/// The least unit of time. Systems that recover at once still have timeouts and retries.
pub(super) const MIN_UNIT: Span = Span::from_secs(1);

/// About how many events cost as much time as the starts and restarts of a run.
const EVENTS_OF_STARTS: f64 = 6_000.0;

/// The least number of requests per second. With fewer, a recovery is noticed late.
const MIN_RATE: f64 = 2.0;

/// A response is late if it takes this much longer than twice the slowest one in `WARM_PERIOD`.
const LATENESS: Span = Span::from_millis(100);

/// Time before an outage in which responses count as normal.
/// Earlier ones may have waited for the first election.
const WARM_PERIOD: Span = Span::from_secs(1);

/// How long the system took to serve again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pace {
    /// From the loss of a node until the others serve without it. `None` if they do not.
    pub failover_ns: Option<u64>,
    /// From that loss until the last sign that the others did not serve yet. `None` without such a sign,
    /// because `failover_ns` may then be only the gap between two requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_failover_ns: Option<u64>,
    /// From its return until the next success. `None` after a failover, or without a success.
    pub restart_ns: Option<u64>,
}

impl Pace {
    /// Says what the requests have shown. The text is empty if they have shown nothing.
    pub fn describe(self) -> String {
        let format = |nanos: u64| format_span(Span::from_nanos(nanos));
        let Some(most) = self.failover_ns.map(format) else {
            let Some(time) = self.restart_ns.map(format) else { return String::new() };
            return format!("no failover, and a success came {time} after an outage");
        };

        match self.min_failover_ns.map(format) {
            None => "the others served after a node's loss".to_owned(),
            Some(least) if least == most => format!("the others served {most} after a node's loss"),
            Some(least) => format!("the others served {least} to {most} after a node's loss"),
        }
    }

    /// Returns the unit of the rules, in whole tenths of a second.
    /// The longest faults then outlast a failover.
    pub fn to_unit(self) -> Span {
        let seconds = Span::from_nanos(self.failover_ns.or(self.restart_ns).unwrap_or(0)).as_secs_f64();
        let unit = (3.0 * seconds).min(2.0 * seconds + 2.0);
        Span::from_millis((unit * 10.0).round() as u64 * 100).max(MIN_UNIT)
    }
}

/// Returns how long clients send requests in a run: enough for a few rounds, or for one if those are long.
pub fn to_time_limit(unit: Span) -> Span {
    let unit = unit.as_secs_f64();
    Span::from_secs((10.0 * unit).min(60.0).max(5.0 * unit).ceil() as u64)
}

/// What the load costs, in events. Unlike CPU time, they are the same on every machine.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Cost {
    per_request: f64,
    per_idle_second: f64,
}

impl Cost {
    /// Returns the requests per second for a run of this many seconds.
    /// Within the bounds of their number, they cost as much as the rest of the run.
    pub fn to_rate(self, time_limit: f64, counts: RangeInclusive<f64>) -> f64 {
        let count = (EVENTS_OF_STARTS + self.per_idle_second * time_limit) / self.per_request.max(1.0);
        (count.clamp(*counts.start(), *counts.end()) / time_limit.max(1.0)).round().max(MIN_RATE)
    }

    /// Returns the events of a run without faults.
    pub fn to_event_count(self, request_count: f64, seconds: f64) -> f64 {
        self.per_request.max(1.0) * request_count + self.per_idle_second * seconds
    }

    /// Returns for how long the nodes can idle until that has cost as much as the starts of a run.
    pub fn to_affordable_time(self) -> Span {
        Span::from_secs((EVENTS_OF_STARTS / self.per_idle_second.max(1.0)) as u64)
    }
}

/// A sum of periods, with the number of their events.
#[derive(Clone, Copy, Debug, Default)]
struct Activity {
    seconds: f64,
    events: f64,
}

#[derive(Clone, Copy, Debug)]
struct Request {
    node: NodeId,
    sent: Time,
    /// When it got a result. An error that tells the state is one.
    served: Option<Time>,
}

impl Request {
    /// Returns whether it was served, but took much longer than `usual`.
    fn is_late(&self, usual: Span) -> bool {
        self.served.is_some_and(|at| at > self.sent + usual + usual + LATENESS)
    }
}

/// The bounds that requests put on the length of a failover.
#[derive(Clone, Copy, Debug)]
struct Failover {
    /// `None` if no request has failed or was late meanwhile.
    least: Option<Span>,
    most: Span,
}

/// The requests of a run.
#[derive(Debug, Default)]
pub struct RequestLog {
    requests: IndexMap<usize, Request>,
    open_count: usize,
    max_open_count: usize,
    /// The sum of the times for which requests were open.
    open_seconds: f64,
    latest_event: Time,
    /// While no request is open, and while any is.
    idle: Activity,
    busy: Activity,
    /// Whether a node has synced.
    pub has_syncs: bool,
    /// Whether a program has started another process.
    pub has_children: bool,
    /// Whether a program has used TCP.
    pub has_tcp: bool,
    /// The usual steps of its requests and timers.
    pub tasks: Vec<UsualTask>,
}

impl RequestLog {
    /// Returns whether any request was sent.
    pub fn has_requests(&self) -> bool {
        !self.requests.is_empty()
    }

    /// Returns the events that requests and idling have caused.
    pub fn measure_cost(&self) -> Cost {
        let per_idle_second = self.idle.events / self.idle.seconds.max(1.0);
        let of_requests = self.busy.events - per_idle_second * self.busy.seconds;
        Cost { per_request: of_requests / self.requests.len().max(1) as f64, per_idle_second }
    }

    /// Returns the requests per second that this many clients send if none is ever idle.
    /// It is infinite if responses take no time.
    pub fn measure_capacity(&self, client_count: u32) -> f64 {
        f64::from(client_count) * self.requests.len().max(1) as f64 / self.open_seconds
    }

    /// Returns the requests per second that the system serves at least, judging by those that overlapped.
    pub fn measure_least_capacity(&self) -> f64 {
        self.measure_capacity(self.max_open_count.max(1) as u32)
    }

    /// Returns how the system has dealt with the outage of a node.
    pub fn measure(&self, absent: NodeId, outage: &Range<Time>) -> Pace {
        let failover = self.find_failover(absent, outage);
        let served =
            self.requests.values().filter_map(|request| request.served).filter(|at| *at >= outage.end);
        let restart = served.min().filter(|_| failover.is_none()).map(|at| at.since(outage.end));
        Pace {
            failover_ns: failover.map(|failover| failover.most.as_nanos()),
            min_failover_ns: failover.and_then(|failover| failover.least).map(Span::as_nanos),
            restart_ns: restart.map(Span::as_nanos),
        }
    }

    /// Returns whether another node has behaved differently during an outage: it has failed a request or
    /// served it late, or has begun to serve.
    pub fn has_disturbance(&self, absent: NodeId, outage: &Range<Time>) -> bool {
        let mut slowest = Span::ZERO;
        let mut serving = IndexSet::default();
        let mut failing = IndexSet::default();
        for request in self.requests.values().filter(|request| request.sent < outage.start) {
            if request.served.is_some() { &mut serving } else { &mut failing }.insert(request.node);
            let is_warm = request.sent + WARM_PERIOD >= outage.start;
            if let Some(at) = request.served.filter(|at| is_warm && *at < outage.start) {
                slowest = slowest.max(at.since(request.sent));
            }
        }

        let during = |request: &&Request| request.node != absent && outage.contains(&request.sent);
        self.requests.values().filter(during).any(|request| match request.served {
            // The failures of a node that has them anyway say nothing.
            None => !failing.contains(&request.node),
            Some(_) if failing.contains(&request.node) && !serving.contains(&request.node) => true,
            Some(_) => request.is_late(slowest),
        })
    }

    /// A failover is over when each other node that serves at all has begun to serve several requests in a
    /// row.
    fn find_failover(&self, absent: NodeId, outage: &Range<Time>) -> Option<Failover> {
        let mut by_node: IndexMap<NodeId, Vec<Request>> = IndexMap::default();
        for request in
            self.requests.values().filter(|request| request.node != absent && request.sent < outage.end)
        {
            let served = request.served.filter(|at| *at < outage.end);
            by_node.entry(request.node).or_default().push(Request { served, ..*request });
        }

        let is_served = |request: &Request| request.served.is_some();
        let mut end = None;
        let mut last_wait = None;
        for requests in by_node.values() {
            let (before, during) =
                requests.split_at(requests.partition_point(|request| request.sent < outage.start));
            if during.iter().any(is_served) {
                // The failures of a node that has them anyway say nothing.
                let length = if before.iter().all(is_served) {
                    (during.len() / 4).clamp(3, 12).min(during.len())
                } else {
                    1
                };
                let streak = during.windows(length).find(|streak| streak.iter().all(is_served))?;
                let first_success = streak.iter().filter_map(|request| request.served).min()?;
                end = end.max(Some(first_success));
                last_wait = last_wait.max(find_last_wait(requests, outage.start, first_success));
            }
        }

        Some(Failover { least: last_wait.map(|at| at.since(outage.start)), most: end?.since(outage.start) })
    }
}

/// Returns the last time from `loss` to `end` at which a node was sent a request in vain, or served one late.
/// Its slowest response to a later request counts as usual.
fn find_last_wait(requests: &[Request], loss: Time, end: Time) -> Option<Time> {
    let later = requests.iter().filter(|request| request.sent >= end);
    let usual = later.filter_map(|request| Some(request.served?.since(request.sent))).max();

    let unusual = requests
        .iter()
        .filter(|request| request.served.is_none() || usual.is_some_and(|usual| request.is_late(usual)));
    let times = unusual.map(|request| request.served.unwrap_or(request.sent));
    times.filter(|at| (loss..=end).contains(at)).max()
}

impl Observer for RequestLog {
    fn wants_logs(&self) -> bool {
        false
    }

    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        // These are reported only on request, so they are no part of the cost.
        if matches!(event, TraceEvent::Log(..) | TraceEvent::Packet { .. }) {
            return;
        }

        let activity = if self.open_count == 0 { &mut self.idle } else { &mut self.busy };
        let seconds = now.since(std::mem::replace(&mut self.latest_event, now)).as_secs_f64();
        self.open_seconds += seconds * self.open_count as f64;
        activity.seconds += seconds;
        activity.events += 1.0;

        let has_ended = matches!(event, TraceEvent::Response(..) | TraceEvent::TimedOut(..));
        self.open_count = self.open_count.saturating_sub(usize::from(has_ended));
        match *event {
            TraceEvent::Invoke(operation, _, node, ..) => {
                self.open_count += 1;
                self.max_open_count = self.max_open_count.max(self.open_count);
                self.requests.entry(operation).or_insert(Request { node, sent: now, served: None });
            }
            TraceEvent::Response(operation, _, _, response)
                if response.err().is_none_or(|error| describes_state(error.code)) =>
            {
                self.requests.entry(operation).and_modify(|request| request.served = Some(now));
            }
            TraceEvent::Sync { .. } => self.has_syncs = true,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::base::id::ClientId;
    use rumormill_engine::base::rng::{Key, Stream};
    use rumormill_engine::workload::{ReadOrWrite, broadcast};

    use super::*;

    fn at(second: usize) -> Time {
        Time::ZERO + Span::from_secs(second as u64)
    }

    /// Each text is a node, with a request in each second: `+` is served at once, and `~` after a second. n0
    /// is away from 2 s to 11 s.
    fn to_log(nodes: &[&str]) -> RequestLog {
        let requests = (0..).zip(nodes).flat_map(|(node, text)| {
            let to_request = move |(second, mark)| Request {
                node: NodeId(node),
                sent: at(second),
                served: "+~".find(mark).map(|delay| at(second + delay)),
            };
            text.chars().enumerate().map(to_request)
        });
        RequestLog { requests: requests.enumerate().collect(), ..RequestLog::default() }
    }

    fn measure(nodes: &[&str]) -> (Option<f64>, Option<f64>) {
        let pace = to_log(nodes).measure(NodeId(0), &(at(2)..at(11)));
        [pace.failover_ns, pace.restart_ns].map(|time| time.map(|nanos| nanos as f64 / 1e9)).into()
    }

    #[test]
    fn an_outage_disturbs_a_node_that_fails_or_is_late_or_begins_to_serve() {
        let is_disturbed =
            |node| to_log(&["++.........++", node]).has_disturbance(NodeId(0), &(at(2)..at(11)));
        assert_eq!(["+++.+++++++++", "~++~+++++++++", ".....++++++++"].map(is_disturbed), [true; 3]);
        assert_eq!(["+++++++++++.+", "+.++.+++.++++", "............."].map(is_disturbed), [false; 3]);
    }

    /// Returns the trace of two nodes that cannot serve during `stop`. They drop its requests, or queue them.
    fn draw_trace(
        stream: &mut Stream,
        stop: &Range<Time>,
        latency: Span,
    ) -> Vec<(Time, TraceEvent<'static>)> {
        let max_gap = 20 + stream.below(1_000);
        let has_queue = stream.below(2) == 0;
        let body = &broadcast::Request::Read;

        let mut trace = Vec::new();
        let mut now = Time::ZERO;
        while now < at(20) {
            now = now + Span::from_millis(1 + stream.below(max_gap));
            let node = NodeId(1 + stream.below(2) as u32);
            let operation = trace.len();
            trace.push((now, TraceEvent::Invoke(operation, ClientId(0), node, body, ReadOrWrite::Changes)));

            let response = TraceEvent::Response(operation, ClientId(0), node, Ok(body));
            if !stop.contains(&now) {
                trace.push((now + latency, response));
            } else if has_queue {
                trace.push((stop.end + latency, response));
            }
        }

        trace.sort_by_key(|(time, _)| *time);
        trace
    }

    #[test]
    fn a_claimed_time_of_waiting_is_in_the_trace() {
        let mut claim_count = 0;
        for seed in 0..300 {
            let stream = &mut Key::new(seed, "failover").stream();
            let stop = at(3)..at(3) + Span::from_millis(seed % 3 * stream.below(2_000));
            let latency = Span::from_millis(stream.below(300));
            let trace = draw_trace(stream, &stop, latency);
            let mut log = RequestLog::default();
            for (time, event) in &trace {
                log.see(*time, event);
            }

            let pace = log.measure(NodeId(0), &(at(3)..at(20)));
            let text = pace.describe();
            let Some(least) = pace.min_failover_ns.map(Span::from_nanos) else {
                assert!(!text.contains(char::is_numeric), "{seed}: {text}");
                continue;
            };

            let most = Span::from_nanos(pace.failover_ns.unwrap());
            for claimed in [least, most] {
                assert!(text.contains(&format_span(claimed)), "{seed}: {text}");
                assert!(trace.iter().any(|(time, _)| *time == stop.start + claimed), "{seed}: {text}");
            }
            let real = (stop.end + latency).since(stop.start);
            assert!(!stop.is_empty() && (least..=most).contains(&real), "{seed}: {text}, but {real:?}");
            claim_count += 1;
        }

        assert!(claim_count > 100, "{claim_count}");
    }

    #[test]
    fn costly_requests_are_fewer_unless_idling_costs_as_much() {
        let rate =
            |per_request, per_idle_second| Cost { per_request, per_idle_second }.to_rate(10.0, 150.0..=600.0);
        assert_eq!(
            [rate(5.0, 0.0), rate(20.0, 0.0), rate(80.0, 0.0), rate(80.0, 2_600.0)],
            [60.0, 30.0, 15.0, 40.0]
        );
    }

    #[test]
    fn a_failover_ends_when_the_other_nodes_serve_steadily() {
        let absent = "++...........+";
        assert_eq!(measure(&[absent]), (None, Some(2.0)));
        assert_eq!(measure(&[absent, "++...+++++++++", "++....++++++++"]), (Some(4.0), None));
        assert_eq!(measure(&[absent, "++.+++++.+++++"]), (Some(1.0), None));
        // Only a leader serves.
        assert_eq!(measure(&[absent, ".....+++++++++", ".............."]), (Some(3.0), None));
        // The other shards go on serving.
        assert_eq!(measure(&[absent, "+++.+.++++++++"]), (Some(4.0), None));
        assert_eq!(measure(&[absent, "+++.+.++.+.+++"]), (None, Some(0.0)));
    }
}
