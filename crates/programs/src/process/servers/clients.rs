//! Client programs: each gets one request at a time as a line, and is started again after a timeout or an
//! exit.
//!
//! A client has a host of its own, or runs on its node if that has no server.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Setup;
use rumormill_linux::FIRST_CLIENT_HOST;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::rounded::format_span;
use rumormill_node::id::{ClientId, Members, NodeId};
use rumormill_node::node::client_hosts::HostedRequest;
use rumormill_node::node::{Call, ErrorCode, Rejection};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::describes_state;

use super::Event;
use super::agenda::EventId;
use super::client_links::{ArrivedPackets, Links, new_links};
use super::client_processes::ClientProcess;
use super::examination::ProbeTarget;
use super::keys::{EarlyRead, Finding, Keys};
use super::one_client::Aim;
use super::outcomes::{FailedRequest, Outcomes};
use super::site::Site;
use super::survivors::Survivor;
use crate::deployment::{Deployment, REQUESTS};
use crate::process::external_node::{Body, ExternalNode, NodeContext};
use crate::process::line::{shorten_line, type_tag};
use crate::process::system::ClientKind;
use crate::process::virtual_time::patience::stretch_pause;

/// Virtual time before a client is started again after an exit, or repeats a final read.
/// It doubles with each failure in a row.
const FIRST_BACKOFF: Span = Span::from_millis(100);

/// Maximum of that time. Each start takes real time, and a client may fail for as long as its server is down.
const MAX_BACKOFF: Span = Span::from_secs(1);

/// Number of times that a final read is repeated quickly.
/// A server that is ready may still have to find its leader.
pub(super) const QUICK_RETRIES: u32 = 4;

/// Virtual time between the later attempts at a final read.
const SLOW_RETRY_DELAY: Span = Span::from_secs(5);

/// The clients of a run, their links, and what their requests have got.
pub(super) struct Clients {
    pub(super) list: Vec<Client>,
    pub(super) kind: ClientKind,
    /// Whether the requests are the user's, and not those of a built-in workload.
    has_own_requests: bool,
    /// Number of clients that take turns.
    workers: u32,
    pub(super) timeout: Span,
    /// The node for which the latest final request of the user was meant.
    final_node: Option<NodeId>,
    /// `None` until the examination begins.
    pub(super) probe_target: Option<ProbeTarget>,
    pub(super) outcomes: Outcomes,
    keys: Keys,
    pub(super) links: Links,
    /// The faults of single clients, by their indices.
    pub(super) aims: IndexMap<usize, Aim>,
}

/// A place for one client process at a time.
pub(super) struct Client {
    /// The number in its name and its address.
    pub(super) number: u32,
    worker: u32,
    pub(super) node: NodeId,
    /// The client of the history that it acts for.
    pub(super) name: ClientId,
    pub(super) process: Option<ClientProcess>,
    pub(super) survivor: Survivor,
    pub(super) start_count: u32,
    has_had_final_request: bool,
    pub(super) request: Option<OpenRequest>,
    /// Number of exits and repeated final reads since the last response.
    pub(super) failure_count: u32,
    /// The time before which it gets no request.
    pub(super) backoff_until: Time,
    pub(super) wake_up: Option<EventId>,
}

pub(super) struct OpenRequest {
    call: Call,
    pub(super) body: Body,
    pub(super) is_written: bool,
    pub(super) is_final: bool,
    retry_count: u32,
    /// Number of times that the request has moved on to another node.
    move_count: usize,
    /// The timeout of the present attempt, if another one may follow.
    overdue: Option<EventId>,
    /// The write that the call is for, while the client reads the value that it would replace.
    waiting_write: Option<(Body, EarlyRead)>,
}

impl Client {
    pub(super) fn host(&self) -> NodeId {
        NodeId(FIRST_CLIENT_HOST + self.number)
    }
}

impl Clients {
    pub(super) fn new(
        deployment: &'static Deployment,
        scenario: &Scenario,
        setup: &Setup<ExternalNode>,
    ) -> Clients {
        Clients {
            list: Vec::new(),
            kind: ClientKind::for_workload(&scenario.workload.name),
            has_own_requests: scenario.workload.name == REQUESTS,
            workers: setup.workers.max(1),
            timeout: setup.timeout,
            final_node: None,
            probe_target: None,
            outcomes: Outcomes::default(),
            keys: Keys::new(deployment),
            links: Links {
                network: new_links(setup, None),
                cuts: Vec::new(),
                arrived: ArrivedPackets::default(),
            },
            aims: IndexMap::default(),
        }
    }

    pub(super) fn find_client(&self, host: NodeId) -> Option<usize> {
        self.list.iter().position(|client| client.host() == host)
    }

    /// Returns the index of a client of this worker and this node that has no request.
    /// Adds one if there is none.
    fn find_idle_client(&mut self, site: &mut Site, worker: u32, node: NodeId) -> usize {
        let is_idle =
            |client: &Client| (client.worker, client.node) == (worker, node) && client.request.is_none();
        if let Some(index) = self.list.iter().position(is_idle) {
            return index;
        }

        // A worker keeps its number when shrinking removes other workers.
        let served =
            site.deployment.nodes_of(site.deployment.served_role(), &Members::all(site.nodes.len() as u32));
        let is_usual = served[worker as usize % served.len()] == node
            && self.list.iter().all(|client| client.number != worker);
        let next_number = self.list.iter().map(|client| client.number + 1).fold(self.workers, u32::max);
        self.list.push(Client {
            number: if is_usual { worker } else { next_number },
            worker,
            node,
            name: ClientId(worker),
            process: None,
            survivor: Survivor::default(),
            start_count: 0,
            has_had_final_request: false,
            request: None,
            failure_count: 0,
            backoff_until: Time::ZERO,
            wake_up: None,
        });
        self.list.len() - 1
    }

    /// Lets the clients that run on a node continue.
    pub(super) fn wake_clients_on(&mut self, site: &mut Site, node: NodeId, now: Time) {
        for (index, client) in self.list.iter().enumerate() {
            let is_active = client.process.is_some() || client.request.is_some();
            if site.has_clients_on_nodes() && client.node == node && is_active {
                site.agenda.add(now, Event::Client(index));
            }
        }
    }

    /// Returns the other clients of a client's node that work on a request, and are not paused.
    fn list_waiting_beside(&self, site: &Site, index: usize, now: Time) -> Vec<usize> {
        let is_waiting = |other: &usize| {
            let Client { node, request, .. } = &self.list[*other];
            let is_busy = request.as_ref().is_some_and(|request| request.is_written);
            *other != index
                && *node == self.list[index].node
                && is_busy
                && self.end_of_pause(site, *other, now).is_none()
        };
        (0..self.list.len()).filter(is_waiting).collect()
    }

    pub(super) fn back_off(&mut self, index: usize, now: Time) {
        let client = &mut self.list[index];
        let doubled = Span::from_nanos(FIRST_BACKOFF.as_nanos() << client.failure_count.min(8));
        client.backoff_until =
            now + doubled.min(MAX_BACKOFF).min(Span::from_nanos(self.timeout.as_nanos() / 4));
        client.failure_count += 1;
    }

    /// Ends the request of a client, or schedules it again if it is a final read that has failed.
    pub(super) fn end_request(
        &mut self,
        site: &mut Site,
        index: usize,
        mut result: Result<Body, Rejection>,
        ctx: &mut NodeContext<'_>,
    ) {
        let Some(request) = &mut self.list[index].request else { return };
        if let Some((write, read)) = request.waiting_write.take() {
            request.body = write;
            let finding = self.keys.judge_read(site, &read, &result, ctx.host_time());
            return self.continue_write(site, index, finding, ctx);
        }

        if request.is_final {
            result = result.or_else(|error| self.keys.accept_absent_key(&request.body, error));
        } else {
            self.keys.note_response(index, &request.body, &result, ctx.host_time());
            if let Ok(response) = &result {
                self.keys.note_success(site, &request.body, response);
            }
        }

        if let Err(rejection) = &result
            && self.will_repeat(site, index, Some(rejection.code), ctx.host_time())
        {
            let has_had_retries = self.list[index]
                .request
                .as_ref()
                .is_some_and(|request| request.retry_count >= QUICK_RETRIES || request.move_count > 0);
            return if has_had_retries {
                self.move_request(site, index, ctx.host_time())
            } else {
                self.repeat_request(site, index, ctx.host_time())
            };
        }

        let Some(request) = self.take_request(site, index) else { return };
        if request.is_final && result.is_ok() {
            self.outcomes.final_servers.insert(self.list[index].node);
            if request.retry_count > 0 {
                site.timeline.recovered_at = ctx.host_time();
            }
            if self.has_own_requests && self.probe_target.is_none() {
                self.outcomes.own_final_servers.push(self.list[index].node);
            }
        }

        match result {
            Ok(response) => ctx.reply(request.call, response),
            Err(rejection) => ctx.reject(request.call, rejection.code, rejection.text),
        }
    }

    /// Sends or drops a write whose key has been read.
    fn continue_write(&mut self, site: &mut Site, index: usize, finding: Finding, ctx: &mut NodeContext<'_>) {
        let now = ctx.host_time();
        let Some(mut request) = self.take_request(site, index) else { return };
        request.is_written = false;
        match finding {
            Finding::Right => self.begin_request_of_load(site, index, request, now),
            Finding::Unreadable => {
                self.keys.note_request(site, index, &request.body, now);
                self.schedule_attempt(site, index, request, now);
            }
            Finding::Wrong(check) => {
                let text = format!("not sent, since it would replace a value that the check {check} doubts");
                ctx.reject(request.call, ErrorCode::TemporarilyUnavailable, text);
            }
        }
    }

    /// Schedules a request of the load, or the read that must come before it.
    fn begin_request_of_load(&mut self, site: &mut Site, index: usize, mut request: OpenRequest, now: Time) {
        // A read would only fail like the write, while the node is down.
        let is_up = site.machines.processes.contains_key(&self.list[index].node);
        let read = if is_up { self.keys.find_early_read(site, &request.body) } else { None };
        match read {
            Some(read) => {
                let write = std::mem::replace(&mut request.body, read.request.clone());
                request.waiting_write = Some((write, read));
            }
            None => self.keys.note_request(site, index, &request.body, now),
        }

        self.schedule_attempt(site, index, request, now);
    }

    fn take_request(&mut self, site: &mut Site, index: usize) -> Option<OpenRequest> {
        let mut request = self.list[index].request.take()?;
        if let Some(id) = request.overdue.take() {
            site.agenda.withdraw(id);
        }
        Some(request)
    }

    /// Returns whether the request of a client is repeated after an attempt that has ended now, with this
    /// error or with a timeout.
    pub(super) fn will_repeat(&self, site: &Site, index: usize, error: Option<ErrorCode>, now: Time) -> bool {
        let Some(request) = self.list[index].request.as_ref().filter(|request| request.is_final) else {
            return false;
        };

        // A follower may refuse forever, if another node serves. A request of the user moves on to that node.
        let is_follower = !self.has_own_requests
            && error.is_some_and(ErrorCode::is_definite)
            && self.outcomes.final_servers.iter().any(|node| *node != self.list[index].node)
            && request.retry_count >= QUICK_RETRIES;

        now < site.timeline.repeats_until
            && !is_follower
            && !error.is_some_and(describes_state)
            && !self.has_only_failed_without_faults(site)
    }

    /// Repeats a final request of the user on the next node, with a pause after each round.
    /// Other requests stay with their node.
    fn move_request(&mut self, site: &mut Site, index: usize, now: Time) {
        let nodes = site.list_reachable();
        // Nodes without a server share nothing, so none can answer for another.
        if !self.has_own_requests || site.has_clients_on_nodes() || nodes.len() < 2 {
            return self.repeat_request(site, index, now);
        }

        let Some(mut request) = self.take_request(site, index) else { return };
        request.is_written = false;
        request.move_count += 1;

        let Client { worker, node, name, .. } = self.list[index];
        let next_node = match self.outcomes.own_final_servers.last() {
            Some(server) if request.move_count == 1 && *server != node && nodes.contains(server) => *server,
            Some(_) | None => nodes.iter().copied().find(|other| *other > node).unwrap_or(nodes[0]),
        };
        let next = self.find_idle_client(site, worker, next_node);
        self.list[next].name = name;
        self.prepare_for_final_requests(site, next, now);

        if request.move_count.is_multiple_of(nodes.len()) {
            self.list[next].request = Some(request);
            self.repeat_request(site, next, now);
        } else {
            self.schedule_attempt(site, next, request, now);
        }
    }

    fn repeat_request(&mut self, site: &mut Site, index: usize, now: Time) {
        let Some(mut request) = self.take_request(site, index) else { return };
        self.back_off(index, now);
        let delay = stretch_pause(SLOW_RETRY_DELAY, now.since(site.timeline.settled_at()));
        let client = &mut self.list[index];
        let at = if request.retry_count < QUICK_RETRIES { client.backoff_until } else { now + delay };
        client.backoff_until = at.min(site.timeline.repeats_until);
        request.is_written = false;
        request.retry_count += 1;
        self.schedule_attempt(site, index, request, now);
    }

    fn schedule_attempt(&mut self, site: &mut Site, index: usize, request: OpenRequest, now: Time) {
        let at = now.max(self.list[index].backoff_until);
        site.agenda.add(at, Event::Client(index));
        self.start_timeout(site, index, request, at);
    }

    /// Starts the timeout of a listing again, because each of its pages is a request of its own.
    pub(super) fn begin_next_page(&mut self, site: &mut Site, index: usize, now: Time) {
        let Some(request) = self.take_request(site, index) else { return };
        site.timeline.latest_page_at = now;
        self.start_timeout(site, index, request, now);
    }

    /// Gives a client its request, and schedules the end of this attempt if another one may follow.
    fn start_timeout(&mut self, site: &mut Site, index: usize, mut request: OpenRequest, at: Time) {
        // An attempt that is slow, and not stuck, must get its time in the end.
        let timeout =
            Span::from_nanos(self.timeout.as_nanos().saturating_mul(u64::from(request.retry_count) + 1));
        if request.is_final && at + timeout < site.timeline.repeats_until {
            request.overdue = Some(site.agenda.add(at + timeout, Event::Overdue(index)));
        }
        self.list[index].request = Some(request);
    }

    /// Records why the request of a client has had no success.
    pub(super) fn note_failure(
        &mut self,
        site: &mut Site,
        index: usize,
        words: String,
        log: Vec<String>,
        now: Time,
    ) {
        let Client { name, node, request: Some(request), .. } = &self.list[index] else { return };
        if request.waiting_write.is_some() {
            return;
        }
        let failure = FailedRequest { client: *name, node: *node, at: now, words, log };
        self.outcomes.add_failure(type_tag(&request.body.text), failure);
        if request.is_final {
            self.release_frozen_if_in_the_way(site, index, now);
        }
    }

    /// Lets a client that runs on the context's node continue.
    pub(super) fn step_client_on_node(&mut self, site: &mut Site, index: usize, ctx: &mut NodeContext<'_>) {
        self.step_client(site, index, None, ctx);
        // The others may wait for a lock that it has released. One that then answers has released its own.
        let mut waiting = self.list_waiting_beside(site, index, ctx.host_time());
        while !waiting.is_empty() {
            for other in &waiting {
                self.step_client(site, *other, None, ctx);
            }
            let still_waiting = self.list_waiting_beside(site, index, ctx.host_time());
            waiting = if still_waiting.len() < waiting.len() { still_waiting } else { Vec::new() };
        }

        site.machines.report_disk_use(ctx);
    }

    pub(super) fn accept_request(
        &mut self,
        site: &mut Site,
        request: HostedRequest<Body>,
        ctx: &mut NodeContext<'_>,
    ) {
        let HostedRequest { request: body, call, client: name, worker, is_final } = request;
        let now = ctx.host_time();
        let node = if is_final { self.choose_final_node(site, ctx.me()) } else { Some(ctx.me()) };
        let Some(node) = node else {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "the server has exited");
        };

        let is_running =
            |client: &Client| client.node == node && client.process.is_some() && client.request.is_none();
        let chosen = match self.probe_target {
            None => None,
            // To start a process takes real time.
            Some(ProbeTarget::Servers) => self.list.iter().position(is_running),
            Some(ProbeTarget::Client(index)) => Some(index),
        };

        let index = chosen.unwrap_or_else(|| self.find_idle_client(site, worker.0 % self.workers, node));
        self.list[index].name = name;
        if self.probe_target.is_some() {
            // Probes make their own pauses, and measure how long a request takes.
            self.list[index].backoff_until = now;
        }

        let request = OpenRequest {
            call,
            body,
            is_written: false,
            is_final,
            retry_count: 0,
            move_count: 0,
            overdue: None,
            waiting_write: None,
        };

        if !is_final {
            return self.begin_request_of_load(site, index, request, now);
        }

        self.schedule_attempt(site, index, request, now);
        if self.probe_target.is_none() {
            self.prepare_for_final_requests(site, index, now);
        }
    }

    /// Returns the node that first gets a final request for `asked`, or `None` if that server has exited.
    ///
    /// A request of the user needs only one node. It follows the one before it, so that a final read sees a
    /// final write, unless the two are meant for different nodes.
    fn choose_final_node(&mut self, site: &mut Site, asked: NodeId) -> Option<NodeId> {
        let mut candidates = vec![asked];
        if self.has_own_requests && self.probe_target.is_none() {
            if self.final_node.replace(asked) == Some(asked) {
                candidates.splice(..0, self.outcomes.own_final_servers.last().copied());
            }
            candidates.extend(site.list_served());
        }
        candidates.into_iter().find(|node| !site.nodes[node.index()].has_left)
    }

    /// Gives the final requests of a client a new process after faults.
    /// A library that has not recovered says nothing about the server.
    fn prepare_for_final_requests(&mut self, site: &mut Site, index: usize, now: Time) {
        let is_first = !std::mem::replace(&mut self.list[index].has_had_final_request, true);
        if is_first && !site.has_clients_on_nodes() && !site.faults.list.is_empty() {
            self.replace_process(site, index, now);
        }
    }

    /// Ends a call that its client has not answered in time.
    pub(super) fn give_up_request(&mut self, site: &mut Site, call: &Call, ctx: &NodeContext<'_>) {
        let has_call = |client: &Client| client.request.as_ref().is_some_and(|request| request.call == *call);
        let Some(index) = self.list.iter().position(has_call) else { return };
        self.time_out_client(site, index, ctx.host_time());
        self.take_request(site, index);
        self.keys.note_timeout();
        self.wake_clients_on(site, ctx.me(), ctx.host_time());
    }

    /// Repeats a final read with a new process, because its client has not answered in time.
    /// Ends it if no request has ever succeeded.
    pub(super) fn repeat_overdue_request(
        &mut self,
        site: &mut Site,
        index: usize,
        ctx: &mut NodeContext<'_>,
    ) {
        let now = ctx.host_time();
        let will_repeat = self.will_repeat(site, index, None, now);
        if !will_repeat && !self.has_only_failed_without_faults(site) {
            return;
        }

        self.time_out_client(site, index, now);
        if will_repeat {
            self.move_request(site, index, now);
        } else if let Some(request) = self.take_request(site, index) {
            ctx.reject(request.call, ErrorCode::Timeout, "no response");
        }

        self.wake_clients_on(site, ctx.me(), now);
    }

    /// Records that a client has not answered the request that it has got, and ends its process unless that
    /// must recover.
    fn time_out_client(&mut self, site: &mut Site, index: usize, now: Time) {
        let client = &self.list[index];
        let is_written = client.request.as_ref().is_some_and(|request| request.is_written);
        if let Some(ClientProcess { traced, .. }) = client.process.as_ref().filter(|_| is_written) {
            let log = traced.process.stderr_log.last_lines();
            let words = match &traced.process.output[..] {
                [] if traced.tracer.is_reading_stdin() => {
                    "waited for the next request without a response to this one; print one line for each request, and flush stdout".to_owned()
                }
                [] if site.deployment.clients.http.is_some() => {
                    format!("got no HTTP response within {}", format_span(self.timeout))
                }
                [] => format!("printed no response within {} (--timeout)", format_span(self.timeout)),
                output => format!("printed {} without an end of line", shorten_line(output)),
            };

            if self.kind == ClientKind::Command {
                self.outcomes
                    .logs_of_failure
                    .push((format!("The output of {} ends with", client.name), log.clone()));
            }

            self.note_failure(site, index, words, log, now);
            self.handle_silent_process(site, index, now);
        }
    }

    /// Kills the clients that run on a node which goes down.
    pub(super) fn kill_clients_on_node(&mut self, site: &Site, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        let are_on_nodes = site.has_clients_on_nodes();
        for client in self.list.iter_mut().filter(|client| are_on_nodes && client.node == me) {
            client.process = None;
            if let Some(request) = client.request.take_if(|request| request.is_written) {
                ctx.reject(request.call, ErrorCode::Crash, "the client went down with its node");
            }
        }
    }
}
