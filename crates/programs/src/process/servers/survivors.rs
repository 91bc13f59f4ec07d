//! Keeps track of the client processes that have lived through faults, so that probes can ask whether they
//! have recovered.
//!
//! Final requests come from a new process with the same name, address and disk. A survivor that may be broken
//! is frozen meanwhile: it gets no time and no packets, so it cannot change what the checks see.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::fault::program::{FaultTiming, ProgramFault};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::ClientId;
use rumormill_node::node::ErrorCode;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::describes_state;
use rumormill_search::judging::warnings::{WarningKind, WarningTopic};

use super::Event;
use super::client_processes::ClientProcess;
use super::clients::{Clients, QUICK_RETRIES};
use super::examination::ProbeTarget;
use super::recovery::{MIN_WAIT, Series};
use super::site::Site;
use crate::process::line::type_tag;

/// Virtual time after which a check or a `ready` that has not ended may be waiting for a frozen process.
pub(super) const MAX_WAIT_BESIDE_FROZEN: Span = Span::from_secs(5);

/// What a client process has done with its latest request.
#[derive(Clone, Copy, Default)]
pub(super) struct Activity {
    /// The name under which the process has last taken part in the load.
    name_in_load: Option<ClientId>,
    asked_at: Time,
    pub(super) has_sent_packets: bool,
    error: Option<ErrorCode>,
}

/// What a client process has done with each type of request that it has got.
/// A library may have one connection for each type.
#[derive(Default)]
pub(super) struct TypeRecords(IndexMap<String, TypeRecord>);

#[derive(Clone, Copy, Default)]
struct TypeRecord {
    /// When it got the latest request that has succeeded, or time 0.
    served_at: Time,
    /// Whether a request has had no answer since then.
    has_failed: bool,
    series: Series,
}

/// What a client keeps about processes that may not have recovered.
#[derive(Default)]
pub(super) struct Survivor {
    frozen: Option<ClientProcess>,
    /// If the process owes the response to a request that has timed out: until when it may print that.
    /// It gets no request meanwhile.
    pub(super) late_until: Option<Time>,
    /// A process that was killed for its silence, until the next one shows whether the server is to blame.
    suspect: Option<HungProcess>,
    /// The first such process whose successor has worked.
    pub(super) hung: Option<HungProcess>,
    failed_final_count: u32,
}

/// A process that has never answered a request.
#[derive(Clone, Copy)]
pub(super) struct HungProcess {
    pub(super) name: ClientId,
    pub(super) asked_at: Time,
}

impl Activity {
    /// Notes that the process gets a request. Only one of the load comes with a name.
    pub(super) fn note_request(&mut self, name: Option<ClientId>, now: Time) {
        let name_in_load = name.or(self.name_in_load);
        *self = Activity {
            name_in_load,
            asked_at: now,
            has_sent_packets: false,
            error: Some(ErrorCode::Timeout),
        };
    }

    fn is_unanswered(self) -> bool {
        self.error.is_some_and(|code| !code.is_definite())
    }
}

impl Clients {
    fn activity_of(&self, index: usize) -> Option<Activity> {
        self.list[index].process.as_ref().map(|process| process.activity)
    }

    fn find_oldest_process(&self, index: usize) -> Option<&ClientProcess> {
        let client = &self.list[index];
        client.survivor.frozen.as_ref().or(client.process.as_ref())
    }

    /// Returns whether a client's process from the load still exists, and has yet to show that it works.
    pub(super) fn has_unproven_survivor(&self, site: &Site, index: usize, now: Time) -> bool {
        self.find_oldest_process(index).is_some_and(|process| is_unproven(site, process, now))
    }

    /// Returns whether the oldest process of a client has yet to show that it can send this type of request.
    pub(super) fn must_survivor_repeat(
        &self,
        site: &Site,
        index: usize,
        request_type: &str,
        now: Time,
    ) -> bool {
        let record = self.find_oldest_process(index).and_then(|process| process.types.0.get(request_type));
        record.is_some_and(|record| is_type_unproven(site, *record, now))
    }

    /// Records the response of a client, which is a success or an error with this code.
    pub(super) fn note_response(&mut self, index: usize, error: Option<ErrorCode>, now: Time) {
        let client = &mut self.list[index];
        let suspect = client.survivor.suspect.take();
        let Some(ClientProcess { activity, types, .. }) = &mut client.process else { return };
        activity.error = error.filter(|code| !describes_state(*code));

        if let Some(request) = &client.request {
            let record = types.0.entry(type_tag(&request.body.text)).or_default();
            if activity.error.is_none() {
                record.served_at = activity.asked_at;
                record.has_failed = false;
                record.series.add_success();
            } else if activity.is_unanswered() {
                record.has_failed = true;
                record.series.add_failure();
            }
        }

        let is_prompt = now.since(activity.asked_at).as_nanos() < self.timeout.as_nanos() / 2;
        if activity.error.is_none() && is_prompt {
            client.survivor.hung = client.survivor.hung.or(suspect);
        }
    }

    /// Makes room for a new process. The present one is frozen if it may be broken, and is otherwise killed.
    pub(super) fn replace_process(&mut self, site: &mut Site, index: usize, now: Time) {
        let Some(process) = &self.list[index].process else { return };
        let activity = process.activity;
        if self.list[index].survivor.late_until.is_some() {
            return;
        }

        // A frozen process keeps its connections, which a server may be short of.
        // So without `must_recover` there must be a reason.
        let node = self.list[index].node;
        let has_lost_server = site.list_faults_between(activity.asked_at, now).any(|fault| {
            matches!(&fault.fault, FaultKind::Kill(nodes) | FaultKind::Crash(nodes) if nodes.contains(node))
                || ProgramFault::find(&fault.fault)
                    .is_some_and(|facts| facts.timing == FaultTiming::Outage && facts.nodes.contains(node))
        });

        let has_reason = site.deployment.clients.must_recover
            || activity.error.is_some()
            || process.types.0.values().any(|record| record.has_failed)
            || has_lost_server;

        if has_reason && is_unproven(site, process, now) && self.list[index].survivor.frozen.is_none() {
            let client = &mut self.list[index];
            client.survivor.frozen = client.process.take();
        } else {
            self.kill_client(site, index, now);
        }
    }

    /// Replaces the processes whose latest request has failed, so that a broken client is not taken for a
    /// broken server.
    pub(super) fn replace_failed_processes(&mut self, site: &mut Site, now: Time) {
        for index in 0..self.list.len() {
            let Some(process) = &self.list[index].process else { continue };
            let activity = process.activity;
            let is_refused_survivor = activity.error.is_some() && is_unproven(site, process, now);
            if !site.has_clients_on_nodes() && (activity.is_unanswered() || is_refused_survivor) {
                self.replace_process(site, index, now);
            }
        }
    }

    /// Lets the frozen process of a client, if it has one, run again in place of the present one.
    pub(super) fn thaw(&mut self, site: &mut Site, index: usize, now: Time) {
        if let Some(process) = self.list[index].survivor.frozen.take() {
            self.kill_client(site, index, now);
            self.list[index].process = Some(process);
        }
    }

    /// Kills the frozen processes if a client's final request has waited in vain, or keeps failing.
    /// They may hold a lock that it needs.
    pub(super) fn release_frozen_if_in_the_way(&mut self, site: &mut Site, index: usize, now: Time) {
        let activity = self.activity_of(index);
        if matches!(self.probe_target, Some(ProbeTarget::Client(_)))
            || activity.is_some_and(|activity| activity.name_in_load.is_some())
        {
            return;
        }

        let has_waited = activity.is_some_and(|activity| now.since(activity.asked_at) >= MIN_WAIT);
        let survivor = &mut self.list[index].survivor;
        survivor.failed_final_count += 1;
        if has_waited || survivor.failed_final_count > 2 * QUICK_RETRIES {
            self.release_frozen(site, now);
        }
    }

    /// Kills the frozen processes, which closes their connections.
    pub(super) fn release_frozen(&mut self, site: &mut Site, now: Time) {
        for index in 0..self.list.len() {
            let Some(process) = self.list[index].survivor.frozen.take() else { continue };
            if site.deployment.clients.must_recover {
                let name = ClientId(self.list[index].number);
                let text = format!(
                    "not checked: whether the client {name} recovers. It was killed, because a request or a command may have waited for it; try a longer `settle`"
                );
                site.run
                    .check_warnings
                    .push((text, WarningKind::about(WarningTopic::LeftOut, &"must_recover")));
            }

            self.kill_process_of(site, index, process, now);
        }
    }

    /// Kills a process whose request has timed out, or gives it more time if it must recover.
    pub(super) fn handle_silent_process(&mut self, site: &mut Site, index: usize, now: Time) {
        let Some(activity) = self.activity_of(index) else { return };
        let is_survivor = activity.name_in_load.is_some()
            && !site.has_clients_on_nodes()
            && site.list_faults_between(Time::ZERO, now).next().is_some();

        // A successor may have got its request just before that timed out.
        if now.since(activity.asked_at).as_nanos() >= self.timeout.as_nanos() / 2 {
            self.list[index].survivor.suspect = None;
        }
        if is_survivor && site.deployment.clients.must_recover {
            return self.await_late_response(site, index, now + site.timeline.patience.limit);
        }

        // A process that has sent packets may only have been waiting for the server.
        let was_delayed = site.list_faults_between(activity.asked_at, now).any(|fault| {
            matches!(
                fault.fault,
                FaultKind::PauseClients(_) | FaultKind::OneClient(_) | FaultKind::Lookups(_)
            )
        });

        if is_survivor && !activity.has_sent_packets && !was_delayed {
            self.suspect_process(index);
        }

        self.kill_client(site, index, now);
    }

    fn suspect_process(&mut self, index: usize) {
        if let Some(Activity { name_in_load: Some(name), asked_at, .. }) = self.activity_of(index) {
            self.list[index].survivor.suspect = Some(HungProcess { name, asked_at });
        }
    }

    fn await_late_response(&mut self, site: &mut Site, index: usize, deadline: Time) {
        self.list[index].survivor.late_until = Some(deadline);
        site.agenda.add(deadline, Event::LateResponseDue(index));
    }

    /// Lets a client that owed a response take requests again. Returns whether it owed one.
    pub(super) fn stop_awaiting_late_response(&mut self, site: &mut Site, index: usize, now: Time) -> bool {
        let was_late = self.list[index].survivor.late_until.take().is_some();
        if was_late {
            site.agenda.add(now, Event::Client(index));
        }
        was_late
    }

    /// Kills a process that still owes its response, unless a recent fault excuses that.
    pub(super) fn miss_late_response(&mut self, site: &mut Site, index: usize, now: Time) {
        if self.list[index].survivor.late_until.is_none_or(|deadline| now < deadline) {
            return;
        }

        let healed = site
            .list_faults_between(Time::ZERO, now)
            .map(|fault| fault.period(site.timeline.storm_end).1)
            .max();

        match healed {
            Some(Time::MAX) => {}
            Some(healed) if now < healed + site.timeline.patience.limit => {
                return self.await_late_response(site, index, healed + site.timeline.patience.limit);
            }
            Some(_) | None => self.suspect_process(index),
        }

        self.kill_client(site, index, now);
        self.stop_awaiting_late_response(site, index, now);
    }
}

/// Returns whether a process of the load has yet to show that it works.
fn is_unproven(site: &Site, process: &ClientProcess, now: Time) -> bool {
    let activity = process.activity;
    let since = if activity.error.is_some() { Time::ZERO } else { activity.asked_at };
    activity.name_in_load.is_some()
        && (activity.is_unanswered()
            || process.types.0.values().any(|record| is_type_unproven(site, *record, now))
            || site.list_faults_between(since, now).next().is_some())
}

/// Returns whether a process has yet to show that it can send a type of request. If it must recover, only a
/// series of successes that ends after the last fault shows that.
fn is_type_unproven(site: &Site, record: TypeRecord, now: Time) -> bool {
    let has_met_fault = site.list_faults_between(record.served_at, now).next().is_some();
    record.has_failed
        || (site.deployment.clients.must_recover && (has_met_fault || !record.series.is_long_enough()))
}
