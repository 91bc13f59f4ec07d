//! The examination that ends a run of servers: the user's checks, and then the probes.
//!
//! These modules let the simulation run, and look at it in between.
//! So they must not hold the lock of the servers while they wait.

use std::sync::{Mutex, MutexGuard};

use rumormill_engine::workload::{Entry, Phase, Verdict};
use rumormill_node::base::rounded::format_span;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::recovery::RECOVERY_TIME;
use rumormill_search::judging::warnings::WarningKind;

use super::Servers;
use super::http_errors::describe_http_error;
use super::recovery::find_rejection;
use crate::deployment::Deployment;
use crate::deployment::http::HttpError;
use crate::deployment::templates::{RequestId, find_generated_id};
use crate::process::line::{shorten, type_tag};
use crate::process::virtual_time::checks::{
    CheckFailure, Cluster, ControlHistory, ControlPlan, EndedRun, Examination, Examine, RefusedRead,
};
use crate::process::virtual_time::patience::Patience;
use crate::process::{Body, lock};

mod checks;
mod coverage;
mod output;
mod probes;
mod survivors;

/// Virtual time between the requests to two nodes, so that they do not obstruct each other.
const REQUEST_INTERVAL: Span = Span::from_millis(10);

/// Which client sends the requests of an examination.
#[derive(Clone, Copy)]
pub(super) enum ProbeTarget {
    /// Any client may send them.
    Servers,
    /// The client with this index sends them.
    Client(usize),
}

/// The simulation cannot go on.
struct Stopped;

/// The examination of one run.
struct Examiner<'a, 'c> {
    servers: &'a Mutex<Servers>,
    deployment: &'static Deployment,
    patience: Patience,
    run: &'a EndedRun<'a>,
    cluster: &'a mut Cluster<'c>,
    result: Examination,
}

impl Examine for Mutex<Servers> {
    fn examine(&self, run: &EndedRun<'_>, cluster: &mut Cluster<'_>) -> Examination {
        let mut examiner = Examiner::new(self, run, cluster);
        let mut outcome = examiner.run_checks();
        // Without a verdict of the judge, the load has not shown what works.
        if outcome.is_ok() && run.judged != Verdict::Unknown {
            outcome = examiner.run_probes();
        }
        examiner.warn_of_slow_recovery();
        examiner.warn_of_late_errors();
        Examination { is_cut_short: outcome.is_err(), ..examiner.result }
    }

    fn follow_plan(
        &self,
        run: &EndedRun<'_>,
        cluster: &mut Cluster<'_>,
        plan: &ControlPlan,
    ) -> ControlHistory {
        Examiner::new(self, run, cluster).follow_plan(plan)
    }

    fn list_passing_checks(&self, run: &EndedRun<'_>, cluster: &mut Cluster<'_>, start: Time) -> Vec<String> {
        Examiner::new(self, run, cluster).list_passing_checks(start).unwrap_or_default()
    }

    fn find_failure_of(
        &self,
        run: &EndedRun<'_>,
        cluster: &mut Cluster<'_>,
        name: &str,
    ) -> Option<CheckFailure> {
        Examiner::new(self, run, cluster).find_failure_of(name)
    }

    fn find_refused_read(&self, history: &[Entry<Body, Body>]) -> Option<RefusedRead> {
        let site = &mut lock(self).site;
        if site.run.first_violation().is_some() {
            return None;
        }

        history.iter().filter(|entry| entry.phase == Phase::Final).find_map(|entry| {
            let error = find_rejection(entry)?;
            let request = &entry.request.text;
            if !HttpError::of(request, error)?.is_refusal() || site.deployment.find_reader(request).is_none()
            {
                return None;
            }

            let text = format!(
                "a check's request is refused even without faults: `{}` {}",
                shorten(&type_tag(request)),
                describe_http_error(site.deployment, &entry.request, error)
            );
            Some(RefusedRead { node: entry.node, text: printable(&text) })
        })
    }
}

impl<'a, 'c> Examiner<'a, 'c> {
    fn new(
        servers: &'a Mutex<Servers>,
        run: &'a EndedRun<'a>,
        cluster: &'a mut Cluster<'c>,
    ) -> Examiner<'a, 'c> {
        let mut locked = lock(servers);
        locked.clients.probe_target = Some(ProbeTarget::Servers);
        Examiner {
            servers,
            deployment: locked.site.deployment,
            patience: locked.site.timeline.patience,
            run,
            cluster,
            result: Examination::default(),
        }
    }

    fn servers(&self) -> MutexGuard<'a, Servers> {
        lock(self.servers)
    }

    /// Lends the servers to a call that needs two of their parts.
    fn with_servers<T>(&self, call: impl FnOnce(&mut Servers) -> T) -> T {
        call(&mut self.servers())
    }

    fn now(&self) -> Time {
        self.cluster.now()
    }

    fn wait_until(&mut self, time: Time) -> Result<(), Stopped> {
        self.cluster.run_until(time).ok_or(Stopped)
    }

    fn pause(&mut self, span: Span) -> Result<(), Stopped> {
        self.wait_until(self.now() + span)
    }

    /// Sends a request to these nodes, and returns the ended operations. They are the last of the history.
    ///
    /// If the request has `$ID`, each node gets a fresh one.
    fn ask(
        &mut self,
        request: &Body,
        nodes: &[NodeId],
        timeout: Span,
    ) -> Result<Vec<Entry<Body, Body>>, Stopped> {
        let Some(old_id) = find_generated_id(&request.text) else {
            return self.ask_all(request, nodes, timeout);
        };
        let mut entries = Vec::new();
        for (node, position) in nodes.iter().zip(self.cluster.history().len()..) {
            let fresh = Body::new(request.text.replace(&old_id, &RequestId::Probe(position).to_string()));
            entries.extend(self.ask_all(&fresh, &[*node], timeout)?);
        }
        Ok(entries)
    }

    fn ask_all(
        &mut self,
        request: &Body,
        nodes: &[NodeId],
        timeout: Span,
    ) -> Result<Vec<Entry<Body, Body>>, Stopped> {
        let times =
            std::iter::successors(Some(self.now() + REQUEST_INTERVAL), |time| Some(*time + REQUEST_INTERVAL));
        let targets: Vec<_> = times.zip(nodes.iter().copied()).collect();
        let entries = self.cluster.ask(request, self.run.judge.effect(request), &targets, timeout);
        if self.servers().site.duplicates.first_exit.is_some() {
            return Err(Stopped);
        }
        entries.ok_or(Stopped)
    }

    /// Names a server that has first ended with an error after the load.
    /// A run that fails lists all warnings anew.
    fn warn_of_late_errors(&self) {
        let servers = &mut *self.servers();
        if !servers.exits.has_warned && self.result.failures.is_empty() {
            servers.site.run.check_warnings.extend(servers.exits.warn_of_errors());
        }
    }

    /// Says when a system was seen to work again, if that was long after `settle`.
    /// It is asked at growing intervals, so it may have worked earlier.
    fn warn_of_slow_recovery(&mut self) {
        let site = &mut self.servers().site;
        let needed = site.timeline.recovered_at.since(site.timeline.storm_end.max(site.timeline.healed_at));
        if needed > self.run.scenario.settle + RECOVERY_TIME && self.result.failures.is_empty() {
            let text = format!(
                "the system recovered slowly, and was seen to work {} after the faults; to demand that sooner, lower \
                 `patience`",
                format_span(needed)
            );
            site.run.check_warnings.push((text, WarningKind::of(&"slow recovery")));
        }
    }
}
