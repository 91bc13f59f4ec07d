//! The simulation in which servers start, before time 0 of the scenario, and the handover of their processes
//! to the scenario.

use std::io::{self, Write as _};
use std::sync::Mutex;
use std::time::Duration;

use rumormill_engine::sim::{Setup, WhenBusy};
use rumormill_engine::workload::Phase;
use rumormill_node::id::{Members, NodeId, NodeSet};
use rumormill_node::node::adapters::log_queue;
use rumormill_node::time::{Span, Time};
use rumormill_search::execution::run_to_end::run_until;

use super::agenda::Agenda;
use super::client_links::new_links;
use super::readiness::Stage;
use super::{Event, Servers};
use crate::cancellation::Cancellation;
use crate::process::external_node::ProgramSim;
use crate::process::external_node::{ExternalNode, NodeContext, Timer};
use crate::process::system::ClientKind;
use crate::process::virtual_time::BegunRun;
use crate::process::{lock, read_clock};
use crate::report::ci_log::escape_commands;
use crate::test_mode::extend_in_tests;

/// Real time after which a boot first says what it waits for.
const FIRST_NOTE_DELAY: Duration = Duration::from_secs(20);

/// Starts the servers, and runs them until they are ready and set up.
pub(crate) fn boot(servers: &Mutex<Servers>, setup: Setup<ExternalNode>) -> BegunRun {
    let count = setup.members.id_count();
    let is_absent = |node: &NodeId| !lock(servers).readiness.first_nodes.contains(node);
    let limit = lock(servers).site.timeline.patience.limit;
    let role_count = lock(servers).readiness.role_stages.len() as u64;
    let boot_setup: Setup<ExternalNode> = Setup {
        members: Members::all(count).without(&NodeSet::from_nodes((0..count).map(NodeId).filter(is_absent))),
        // Each role may start and be set up after another. Then the disks are synced.
        end: Time::ZERO + Span::from_nanos(limit.as_nanos() * (2 * role_count + 1)),
        max_events: setup.max_events,
        ..Setup::new(setup.seed, count, setup.config.clone())
    };

    lock(servers).begin_boot();
    let mut sim = ProgramSim::with_start_date(boot_setup, (), None);
    let cancellation = Cancellation::begin();
    let began = read_clock();
    let mut next_note = extend_in_tests(FIRST_NOTE_DELAY);
    let problem = run_until(&mut sim, setup.max_events, || {
        let servers = &mut *lock(servers);
        servers.site.report_forbidden_line();
        let elapsed = read_clock() - began;
        if elapsed >= next_note
            && let Some(state) = servers.readiness.describe_boot(&servers.site)
        {
            next_note = 2 * elapsed;
            // This note cannot wait for the end of the run, where all else is masked.
            let state = servers.site.run.secrets.mask(&state);

            // A failed write to stderr cannot be reported anywhere.
            _ = writeln!(
                io::stderr(),
                "{}",
                escape_commands(&format!(
                    "seed {} has booted for {} s: {state}",
                    setup.seed,
                    elapsed.as_secs()
                ))
            );
        }

        servers.readiness.stage == Stage::Running
            || servers.site.run.first_violation().is_some()
            || cancellation.check().is_some()
    });

    let setup = lock(servers).end_boot(sim.now().since(Time::ZERO), setup);
    (setup, cancellation.check().or(problem))
}

impl Servers {
    fn begin_boot(&mut self) {
        self.readiness.advance_stage(&mut self.site, Time::ZERO);
    }

    /// Returns the setup for the scenario. If the servers are not ready, it is empty.
    fn end_boot(&mut self, boot_time: Span, mut setup: Setup<ExternalNode>) -> Setup<ExternalNode> {
        if let Some(disks) = &self.site.machines.disks {
            for node in &self.readiness.first_nodes {
                disks.end_syncs_of(*node);
            }
        }

        self.site.run.boot_time = Some(boot_time);
        if self.readiness.stage != Stage::Running || self.site.run.first_violation().is_some() {
            self.readiness.stage = Stage::Failed;
            self.site.agenda = Agenda::default();
            let operations = Vec::new();
            let faults = Vec::new();
            let deviations = Vec::new();
            return Setup { operations, faults, deviations, end: Time::ZERO, ..setup };
        }

        // Otherwise the processes would end with the nodes of this simulation.
        self.booted = std::mem::take(&mut self.site.machines.processes);
        self.site.agenda.move_earlier(boot_time);
        self.clients.links.network = new_links(&setup, setup.reseed);
        for index in 0..self.site.faults.list.len() {
            self.schedule_fault(index);
        }

        if let Some(inspection) = &self.site.run.inspection {
            self.site.agenda.add(inspection.at, Event::Timer(inspection.node, Timer::Tick));
        }
        if setup.operations.iter().any(|operation| operation.phase == Phase::Final) {
            self.site.agenda.add(setup.end, Event::Settled);
        }
        if self.clients.kind == ClientKind::Command {
            setup.end = Time::ZERO;
        }

        // A client is a process, so a request waits for its client.
        if setup.when_busy == WhenBusy::StandIn {
            setup.when_busy = WhenBusy::Waits;
        }
        setup
    }

    /// Gives the context's node the process with which it has booted, and passes on what that has logged.
    /// Returns whether there was one.
    pub(super) fn take_over_booted(&mut self, ctx: &NodeContext<'_>) -> bool {
        let lines = self.site.run.boot_logs[ctx.me().index()].take();
        if let Some(queue) = log_queue(ctx) {
            for line in lines {
                queue.push(ctx.host_time(), line.node, &line.text);
            }
        }
        let Some(process) = self.booted.swap_remove(&ctx.me()) else { return false };
        self.site.machines.processes.insert(ctx.me(), process);
        true
    }
}
