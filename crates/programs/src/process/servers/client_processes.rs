//! The processes of clients: their start, their clocks, their steps and their packets.

use rumormill_engine::watch::log_sink::LineKind;
use rumormill_linux::{Incarnation, OrphanedSockets};
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};

use super::clients::{Clients, OpenRequest};
use super::exits::find_crashed_child;
use super::site::Site;
use super::survivors::{Activity, TypeRecords};
use super::{Event, write_to_log};
use crate::process::external_node::{Body, NodeContext};
use crate::process::http_client::HttpClient;
use crate::process::system::ClientKind;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::stepped_process::StepInput;
use crate::process::virtual_time::traced::{Host, TracedOutput, TracedProcess};
use crate::process::virtual_time::{SpawnMode, StartError};

/// Virtual time that a sync takes on the host of a client.
pub(super) const SYNC_TIME: Span = Span::from_millis(1);

/// The `restart_count` of the first client on a node.
/// Together with the node it gives a process its id, which must differ from the shell's.
const FIRST_START_ON_NODE: u32 = 512;

pub(super) struct ClientProcess {
    pub(super) traced: TracedProcess,
    /// The instant from which its monotonic clock counts.
    /// So that clock does not jump after the startup, which a template runs at time 0.
    origin: Time,
    pub(super) activity: Activity,
    pub(super) types: TypeRecords,
}

impl ClientProcess {
    fn to_own_clocks(&self, clocks: ClockReading) -> ClockReading {
        ClockReading {
            monotonic: Time::ZERO + clocks.monotonic.since(self.origin),
            wall_offset_nanos: clocks.wall_offset_nanos.saturating_add_unsigned(self.origin.as_nanos()),
            ..clocks
        }
    }
}

impl Clients {
    /// Sends the packets of a client.
    /// Those of a client on a node go nowhere, because it shares its address with other processes.
    fn send_client_packets(
        &mut self,
        site: &mut Site,
        index: usize,
        packets: Vec<(NodeId, Body)>,
        now: Time,
    ) {
        if site.has_clients_on_nodes() {
            let has_server =
                |node: &NodeId| node.index() < site.nodes.len() && site.role_of(*node).run.is_some();
            let receiver = packets.iter().map(|(receiver, _)| *receiver).find(has_server);
            self.outcomes.unreachable_node = self.outcomes.unreachable_node.or(receiver);
            return;
        }
        for (receiver, packet) in packets {
            if let Some(server) = site.nodes.get_mut(receiver.index()) {
                server.has_client_packets = true;
                site.contacts.connect(self.list[index].node, receiver);
            }
            self.schedule_packet(site, self.list[index].host(), receiver, packet, now);
        }
    }

    /// Ends the processes of a client, and closes its connections.
    pub(super) fn kill_client(&mut self, site: &mut Site, index: usize, now: Time) {
        if let Some(process) = self.list[index].process.take() {
            self.kill_process_of(site, index, process, now);
        }
    }

    pub(super) fn kill_process_of(
        &mut self,
        site: &mut Site,
        index: usize,
        process: ClientProcess,
        now: Time,
    ) {
        let clocks = self.read_client_clocks(site, index, now);
        let monotonic = process.to_own_clocks(clocks).monotonic;
        // Links of clients lose nothing, so the sockets need not stay to retransmit.
        if let Some(mut orphans) = process.traced.into_orphans() {
            self.send_client_packets(site, index, orphans.step(monotonic, None).0, now);
        }
    }

    /// Returns the host on which a client runs.
    pub(super) fn host_of_client(&self, site: &Site, index: usize) -> Host {
        let client = &self.list[index];
        Host { id: if site.has_clients_on_nodes() { client.node } else { client.host() }, node: client.node }
    }

    /// Returns the clocks of the host on which a client runs.
    fn read_client_clocks(&self, site: &Site, index: usize, now: Time) -> ClockReading {
        if site.has_clients_on_nodes() {
            site.run.read_clocks(self.list[index].node, now)
        } else {
            ClockReading::correct(now + site.run.boot_time.unwrap_or(Span::ZERO))
        }
    }

    /// A process with a disk cannot be forked, so clients that may start often have none, unless all their
    /// paths are private.
    fn has_client_disks(&self, site: &Site) -> bool {
        site.has_clients_on_nodes() || self.kind == ClientKind::Command || site.deployment.file.is_some()
    }

    fn spawn_client(
        &mut self,
        site: &mut Site,
        index: usize,
        clocks: ClockReading,
    ) -> Result<ClientProcess, StartError> {
        let pool = site.machines.pool;
        let client = &self.list[index];
        let mut invocation = pool.invocation.clone();
        match HttpClient::to_program(site.deployment, client.node, self.timeout) {
            Some(program) => invocation.program = program,
            None => {
                let script = site.scripts.for_client(self.kind, client.number, client.node);
                invocation.program.args = vec!["-c".to_owned(), script];
            }
        }

        let (node, restart_count) = if site.has_clients_on_nodes() {
            let on_node = self.list.iter().filter(|other| other.node == client.node);
            (client.node, FIRST_START_ON_NODE + on_node.map(|other| other.start_count).sum::<u32>())
        } else {
            // Only a first start reads the date of time 0 while it starts, which lets its template run
            // further.
            (client.host(), client.start_count + u32::from(self.kind == ClientKind::Command))
        };

        self.list[index].start_count += 1;
        let incarnation = site.machines.incarnation(node, restart_count);
        let disks = if self.has_client_disks(site) { site.machines.disks.as_ref() } else { None };
        let mut traced = match disks {
            None if site.run.spawn_mode == SpawnMode::Fork => {
                pool.client_templates.spawn(&invocation, incarnation)?
            }
            disks => TracedProcess::spawn(&invocation, incarnation, disks)?,
        };

        traced.join_run(site.machines.host.clone(), clocks);
        traced.allow_long_steps();
        Ok(ClientProcess {
            traced,
            origin: clocks.monotonic,
            activity: Activity::default(),
            types: TypeRecords::default(),
        })
    }

    /// Gives a client a packet, or its request, or only the time.
    /// Starts its process if the request needs one.
    pub(super) fn step_client(
        &mut self,
        site: &mut Site,
        index: usize,
        packet: Option<&str>,
        ctx: &mut NodeContext<'_>,
    ) {
        let me = ctx.me();
        let now = ctx.host_time();
        let place = self.host_of_client(site, index);
        let clocks = self.read_client_clocks(site, index, now);
        let stepped = site.machines.faults.apply_steps(place, now, clocks);
        let kind = self.kind;
        let client = &mut self.list[index];
        let is_due = |request: &&mut OpenRequest| {
            !request.is_written
                && packet.is_none()
                && now >= client.backoff_until
                && client.survivor.late_until.is_none()
        };

        let line = client.request.as_mut().filter(is_due).map(|request| {
            request.is_written = true;
            format!("{}\n", request.body.text)
        });

        let name = client.name;
        let host = client.host();
        let (mut process, startup) = match client.process.take() {
            Some(process) => (process, Ok(())),
            None if line.is_none() => {
                let packets = packet
                    .map(|packet| OrphanedSockets::none(Incarnation::first(host)).step(now, Some(packet)).0);
                return self.send_client_packets(site, index, packets.unwrap_or_default(), now);
            }
            None => match self.spawn_client(site, index, stepped) {
                Ok(mut process) => {
                    // Other clients may be forks, whose templates have run part of the start without faults.
                    if self.has_client_disks(site) {
                        site.machines.faults.begin_step(&mut process.traced, place, now);
                    }
                    let startup = process.traced.run_until_waiting();
                    site.machines.faults.end_step(&mut process.traced, place, ctx.host_time());
                    (process, startup)
                }
                Err(error) => return site.report_start_error(error, ctx),
            },
        };

        if line.is_some() {
            let is_final = self.list[index].request.as_ref().is_some_and(|request| request.is_final);
            // The built-in client is not under test, so it never has to show that it has recovered.
            let is_tested = !is_final && site.deployment.clients.http.is_none();
            process.activity.note_request(is_tested.then_some(name), now);
        }

        let input = match (&line, packet) {
            (Some(line), _) if kind == ClientKind::Lines => {
                site.run.log(LineKind::Received, format!("{name}: {line}").as_bytes(), ctx);
                StepInput::Line(line.as_bytes())
            }
            (_, Some(packet)) => StepInput::Packet(packet),
            (_, None) => StepInput::Time,
        };

        if let Some(processor) = site.run.processor.as_mut().filter(|_| line.is_some()) {
            process.traced.tracer.pin_to(processor.cpu());
        }

        if site.has_clients_on_nodes() {
            process.traced.retry_waits();
            process.traced.tracer.set_stall_pace(site.machines.stalls[me.index()].pace_at(now));
            if site.machines.separates_changes {
                process.traced.tracer.separate_changes();
            }
        }

        site.machines.faults.begin_step(&mut process.traced, place, now);
        let clocks = process.to_own_clocks(site.machines.faults.apply_steps(place, now, clocks));
        let result = startup.and_then(|()| process.traced.step(clocks, input));
        site.machines.faults.end_step(&mut process.traced, place, ctx.host_time());
        process.traced.report_splits(Some(name), &site.run.secrets, ctx);
        site.machines.record_gaps(me, &mut process.traced);

        // The simulator knows only the disks of nodes.
        if let Some(disks) = site.machines.disks.as_ref().filter(|disks| disks.take_new_syncs(host) > 0) {
            disks.end_syncs_of(host);
            site.agenda.add(now + SYNC_TIME, Event::Client(index));
        }

        match result {
            Ok(output) => {
                process.activity.has_sent_packets |= !output.packets.is_empty();
                let client_host = self.host_of_client(site, index).id;
                if let Some((end, words)) = find_crashed_child(site, &output.child_exits, client_host) {
                    let log = &process.traced.process.stderr_log;
                    self.report_crashed_client(
                        site,
                        index,
                        &words,
                        log.last_lines(),
                        log.locate_crash(end),
                        ctx,
                    );
                }

                write_to_log(
                    site.client_destination(ctx),
                    &name,
                    &process.traced.process.stderr_log.take_unassigned_text(),
                );

                self.list[index].process = Some(process);
                self.apply_client_output(site, index, output, ctx);
            }
            Err(failure) => self.handle_client_failure(site, index, process, failure, ctx),
        }
    }

    fn apply_client_output(
        &mut self,
        site: &mut Site,
        index: usize,
        mut output: TracedOutput,
        ctx: &mut NodeContext<'_>,
    ) {
        let now = ctx.host_time();
        site.machines.record_caveats_and_stalls(&mut output, ctx);
        if self.kind == ClientKind::Command
            && !site.has_clients_on_nodes()
            && let Some((peer, _)) = output.packets.iter().rfind(|(peer, _)| peer.index() < site.nodes.len())
        {
            site.run.command_peers.insert(self.list[index].name, *peer);
        }

        self.send_client_packets(site, index, output.packets, now);
        if let Some(id) = self.list[index].wake_up.take() {
            site.agenda.withdraw(id);
        }

        self.list[index].wake_up =
            output.wake_up.map(|delay| site.agenda.add(now + delay, Event::Client(index)));
        for line in output.lines {
            self.handle_client_line(site, index, &line, ctx);
        }
    }
}
