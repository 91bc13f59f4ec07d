//! Explains a node that has stopped answering by what its threads wait for.
//!
//! Idle threads wait too. A wait counts if no idle thread would make it, as for a mutex, or if it has begun
//! after the node's last answer.

use rumormill_engine::watch::descriptions::describe_payload;
use rumormill_engine::workload::Entry;
use rumormill_linux::{Blocker, FIRST_CLIENT_HOST, Peer, Place, Runtime, Waiter, WaiterKind};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::{format_count, printable};
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::hang::{Hang, StackDump, Wait};

use super::TracedMachines;
use crate::process::Body;
use crate::process::virtual_time::hung_requests::{Silence, may_have_been_refused};
use crate::process::virtual_time::run_state::RunState;

/// Minimum length of a wait that counts.
/// It is also the time in which the threads of a new process become idle.
const MIN_WAIT: Span = Span::from_secs(1);

/// Maximum number of places that are named for one wait.
const MAX_PLACES: usize = 3;

/// Maximum length of a request in a report, in characters.
const MAX_REQUEST_CHARS: usize = 24;

/// How much a wait says about a hang, the most first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    /// No idle thread waits like this.
    Certain,
    Likely,
    /// Most such waiters are idle, so they are named only if there are no others.
    Doubtful,
}

fn weigh(blocker: &Blocker) -> Option<Weight> {
    use Blocker::*;
    match blocker {
        Mutex { .. } | Lock | FileLock(_) | Room(_) | PipeRoom | ChannelSend | Sync => Some(Weight::Certain),
        Futex | Reply(_) | MoreData(_) | Connect(_) | Child | PipeData => Some(Weight::Likely),
        OtherGoroutine | Sleep => Some(Weight::Doubtful),
        Input => None,
    }
}

impl TracedMachines {
    /// Returns the node whose requests have hung first, or else one that is stuck since its restart.
    pub(super) fn explain_silence(
        &self,
        run: &RunState,
        history: &[Entry<Body, Body>],
        now: Time,
    ) -> Option<Hang> {
        let find_silence = |node: NodeId| Silence::find(history, node, self.processes[&node].started_at);
        let nodes = || run.members.iter().filter(|node| self.processes.contains_key(node));
        let hung = nodes().filter_map(|node| Some((node, find_silence(node).first_hung?)));
        let is_stuck_since_restart = |node: &NodeId| {
            let has_restarted = self.processes[node].started_at > Time::ZERO;
            has_restarted
                && find_silence(*node).last_success.is_none()
                && !self.list_waits(run, *node, Time::ZERO, None, now).0.is_empty()
        };

        let (node, request) = match hung.min_by_key(|(_, request)| request.invoked) {
            Some((node, request)) => (node, Some(request)),
            None => (nodes().find(is_stuck_since_restart)?, None),
        };

        let idle_from =
            |request: &Entry<Body, Body>| request.invoked.at.min(self.processes[&node].started_at + MIN_WAIT);
        let last_good = find_silence(node).last_success.or(request.map(idle_from)).unwrap_or(Time::ZERO);
        let hung_at = request.map(|entry| entry.invoked.at);
        let (mut waits, peers) = self.list_waits(run, node, last_good, hung_at, now);
        if waits.is_empty() && request.is_some_and(may_have_been_refused) {
            return None;
        }

        for peer in nodes().filter(|peer| *peer != node && peers.contains(peer)) {
            waits.extend(self.list_waits(run, peer, last_good, None, now).0);
        }

        Some(Hang {
            node,
            observed_at: now,
            first_request: request
                .map(|entry| (describe_payload(&entry.request, MAX_REQUEST_CHARS), entry.invoked.at)),
            waits,
            stack_dump: self.processes[&node].tracer.list_runtimes().into_iter().find_map(to_stack_dump),
        })
    }

    /// Returns the waits of a node that count, the most telling first, and the hosts that they wait for.
    ///
    /// Goroutines do not tell since when they wait.
    /// If no idle one would wait like them, they get `hung_at`, the time of the first hung request.
    fn list_waits(
        &self,
        run: &RunState,
        node: NodeId,
        last_good: Time,
        hung_at: Option<Time>,
        now: Time,
    ) -> (Vec<Wait>, Vec<NodeId>) {
        let waiters = self.processes[&node].tracer.list_waiters();
        let node_time = run.read_clocks(node, now).monotonic;
        let find_start = |waiter: &Waiter| {
            let lasted = node_time.as_nanos().saturating_sub(waiter.since?);
            Some(Time::from_nanos(now.as_nanos().saturating_sub(lasted)))
        };

        // An older wait looks like that of an idle thread, unless several others have since got stuck behind
        // it.
        let is_followed = |waiter: &Waiter| {
            let is_later =
                |other: &&Waiter| other.futex == waiter.futex && find_start(other) >= Some(last_good);
            waiter.futex.is_some() && waiters.iter().filter(is_later).count() > 1
        };

        let mut counted = Vec::new();
        for waiter in &waiters {
            let holds_mutex = waiters.iter().any(|other| find_holder(&other.blocker) == Some(waiter.kind));
            let Some(weight) = holds_mutex.then_some(Weight::Certain).or(weigh(&waiter.blocker)) else {
                continue;
            };

            let is_telling = |start: Time| {
                start + MIN_WAIT <= now
                    && (weight == Weight::Certain || start >= last_good || is_followed(waiter))
            };

            if holds_mutex || find_start(waiter).is_none_or(is_telling) {
                counted.push((weight, waiter));
            }
        }

        counted.sort_by_key(|(weight, waiter)| (*weight, find_start(waiter)));
        if counted.first().is_some_and(|(weight, _)| *weight != Weight::Doubtful) {
            counted.retain(|(weight, _)| *weight != Weight::Doubtful);
        }

        let mut groups: IndexMap<String, Vec<&Waiter>> = IndexMap::default();
        for (_, waiter) in &counted {
            groups.entry(describe_blocker(waiter, &waiters)).or_default().push(waiter);
        }

        let estimate_start =
            |waiter: &Waiter| hung_at.filter(|_| weigh(&waiter.blocker) == Some(Weight::Certain));
        let to_wait = |(awaited, group): (String, Vec<&Waiter>)| Wait {
            node,
            waiter: printable(&describe_waiters(&group)),
            awaited: printable(&awaited),
            since: group.iter().copied().filter_map(find_start).min().or(estimate_start(group[0])),
        };

        let peers = counted.iter().filter_map(|(_, waiter)| find_peer(&waiter.blocker)?.host).collect();
        (groups.into_iter().map(to_wait).collect(), peers)
    }
}

fn to_stack_dump((pid, runtime): (i32, Runtime)) -> Option<StackDump> {
    match runtime {
        Runtime::Go | Runtime::Java => Some(StackDump { signal: "QUIT", pid, variable: None }),
        Runtime::Python => Some(StackDump { signal: "ABRT", pid, variable: Some("PYTHONFAULTHANDLER=1") }),
        Runtime::Node | Runtime::Shell | Runtime::Other => None,
    }
}

fn find_holder(blocker: &Blocker) -> Option<WaiterKind> {
    if let Blocker::Mutex { holder, .. } = blocker { holder.map(WaiterKind::Thread) } else { None }
}

fn find_peer(blocker: &Blocker) -> Option<&Peer> {
    use Blocker::{Connect, MoreData, Reply, Room};
    if let Reply(peer) | MoreData(peer) | Room(peer) | Connect(peer) = blocker { Some(peer) } else { None }
}

/// Counts waiters by their places: "12 goroutines in execute, 1 in push".
fn describe_waiters(waiters: &[&Waiter]) -> String {
    let mut counts: IndexMap<&Option<Place>, u64> = IndexMap::default();
    for waiter in waiters {
        *counts.entry(&waiter.place).or_default() += 1;
    }

    let noun = match waiters[0].kind {
        WaiterKind::Thread(_) => "thread",
        WaiterKind::Goroutine => "goroutine",
        WaiterKind::Connection => "connection",
    };

    let mut parts = Vec::new();
    for (place, count) in counts.iter().take(MAX_PLACES) {
        let count = if parts.is_empty() { format_count(*count, noun) } else { count.to_string() };
        parts.push(count + &describe_place(place));
    }

    let others: u64 = counts.values().skip(MAX_PLACES).sum();
    parts.extend((others > 0).then(|| format!("{others} elsewhere")));
    parts.join(", ")
}

fn describe_place(place: &Option<Place>) -> String {
    match place {
        Some(Place::Function(name)) => format!(" in {name}"),
        Some(Place::Name(name)) => format!(" \"{name}\""),
        None => String::new(),
    }
}

/// Returns the words that follow "waiting for". `all` are the waiters of the node.
fn describe_blocker(waiter: &Waiter, all: &[Waiter]) -> String {
    match &waiter.blocker {
        Blocker::Mutex { name, .. } => {
            let holder = match find_holder(&waiter.blocker) {
                None => "by a thread that has ended".to_owned(),
                Some(holder) if holder == waiter.kind => "by that same thread".to_owned(),
                Some(holder) => match all.iter().find(|other| other.kind == holder).map(|other| &other.place)
                {
                    Some(Some(Place::Function(name))) => format!("in {name}"),
                    place => format!("by another thread{}", place.map_or_default(describe_place)),
                },
            };
            format!(
                "{} (held {holder})",
                name.as_ref().map_or("a lock".to_owned(), |name| format!("the lock {name}"))
            )
        }
        Blocker::Lock => "a lock".to_owned(),
        Blocker::Futex => "a lock or a condition".to_owned(),
        Blocker::FileLock(name) => format!("a lock on the file {name}"),
        Blocker::Reply(peer) => format!("a reply from {}", describe_peer(peer)),
        Blocker::MoreData(peer) => format!("more data from {}", describe_peer(peer)),
        Blocker::Room(peer) => format!("{} to read", describe_peer(peer)),
        Blocker::Connect(peer) => format!("a connection to {}", describe_peer(peer)),
        Blocker::Sync => "a sync".to_owned(),
        Blocker::Child => "a child process".to_owned(),
        Blocker::PipeData => "data in a pipe".to_owned(),
        Blocker::PipeRoom => "room in a pipe".to_owned(),
        Blocker::ChannelSend => "room in a channel".to_owned(),
        Blocker::OtherGoroutine => "a channel or a condition".to_owned(),
        Blocker::Sleep => "something in a loop of sleeps".to_owned(),
        Blocker::Input => "its next input".to_owned(),
    }
}

fn describe_peer(peer: &Peer) -> String {
    match peer.host {
        Some(host) if host.0 >= FIRST_CLIENT_HOST => "a client".to_owned(),
        Some(host) if peer.is_server => format!("{host}:{}", peer.address.port()),
        Some(host) => host.to_string(),
        None => peer.address.to_string(),
    }
}
