//! What all runs of a traced program share.
//! A first process, the probe, shows how later ones can be started or forked.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Setup;
use rumormill_linux::system::proc::read_proc;
use rumormill_linux::{Disks, KeptDisks};

use super::buffering::needs_unbuffered_python;
use super::client_templates::ClientTemplates;
use super::fork_server::ForkServer;
use super::machines::TracedMachines;
use super::{Invocation, Launch, TracedProcess, probe};
use crate::process::external_node::ExternalNode;
use crate::process::lock;
use crate::process::servers::{Preparations, Preparer, Servers, boot};
use crate::process::system::{Software, System};
use crate::process::virtual_time::message_nodes::MessageNodes;
use crate::process::virtual_time::nodes::SharedRunState;
use crate::process::virtual_time::run_state::RunState;
use crate::process::virtual_time::{BegunRun, Launcher, PreparationError, Probe, StartError};

#[derive(Debug)]
pub(crate) struct TracedPool {
    /// How the first process of each node is started.
    pub invocation: Invocation,
    /// The probe, until [`prepare`](Launcher::prepare) has examined it.
    /// It stays if new processes copy its command line.
    probe: Mutex<Option<TracedProcess>>,
    /// The server that forks processes from templates. `None` if the program cannot be forked.
    pub(super) fork_server: Option<ForkServer>,
    pub client_templates: ClientTemplates,
    pub preparations: Preparations,
    pub(super) kept_disks: KeptDisks,
    /// Whether the executable contains the instruction RDRAND or RDSEED.
    pub(super) has_rdrand: bool,
    runs_python: bool,
    /// Whether a run has met a [restriction of the system](rumormill_linux::Caveat::is_system_restriction).
    pub(super) is_restricted: AtomicBool,
}

/// Starts a traced process of the system's first node, and examines it.
pub(crate) fn start_probe(system: &System) -> Result<Probe, StartError> {
    let invocation = Invocation::of_node(system);
    let disks = system.disk.as_ref().map(Disks::new);
    let process = TracedProcess::start_alone(&invocation, system.probe_date, disks.as_ref())?;
    let pids = process.tracer.pids();
    Ok(Probe {
        may_speak_lockstep: !system.needs_tracing() && probe::may_speak_lockstep(&pids),
        process_count: pids.len() as u64,
        launcher: Box::new(TracedPool {
            invocation,
            fork_server: None,
            client_templates: ClientTemplates::default(),
            preparations: Preparations::default(),
            kept_disks: KeptDisks::default(),
            has_rdrand: pids.iter().any(|pid| probe::has_rdrand(*pid)),
            runs_python: pids.iter().any(|pid| read_proc(&format!("{pid}/maps")).contains("python")),
            is_restricted: AtomicBool::new(false),
            // This may end the process, so it comes after all that examines it.
            // With disks a template could not be shared, because the working directory is on the disk of one
            // run.
            probe: Mutex::new(disks.is_none().then_some(process)),
        }),
    })
}

impl TracedPool {
    fn to_preparer<'a>(&'a self, system: &'a System) -> Option<Preparer<'a>> {
        Some(Preparer { pool: self, deployment: system.file()?, disk: system.disk.as_ref()? })
    }
}

impl Launcher for TracedPool {
    fn prepare(&mut self, system: &System) {
        let Some(probe) = lock(&self.probe).take() else { return };
        // Wrapper scripts are slow. If the probe has started children but only one process is left, assume
        // that a wrapper has launched the real program. Later processes then copy the command line of that
        // process, and skip the wrapper.
        if let [pid] = probe.tracer.pids()[..]
            && self.invocation.launch == Launch::Plain
            && probe.tracer.has_started_children()
            // The program may need the files that its wrapper has made.
            && !probe.tracer.has_disk()
        {
            let direct = Invocation { launch: Launch::SameAs(pid), ..self.invocation.clone() };
            if TracedProcess::start_alone(&direct, system.probe_date, None).is_ok() {
                self.invocation = direct;
            }
        }

        self.fork_server = probe.tracer.can_fork().then(|| ForkServer::start(&self.invocation)).flatten();
        *lock(&self.probe) = matches!(self.invocation.launch, Launch::SameAs(_)).then_some(probe);
    }

    fn begin_run(
        &'static self,
        mut run: RunState,
        setup: Setup<ExternalNode>,
        scenario: &Scenario,
    ) -> BegunRun {
        let system = run.system;
        let machines = TracedMachines::new(self, &run, &setup, scenario);
        let disks = machines.disks.clone().map(|disks| Arc::new(disks) as _);
        let with_hardware = |state| SharedRunState { has_sockets: system.has_sockets, disks, ..state };

        match &system.software {
            Software::Program(_) => {
                let config = with_hardware(MessageNodes::share(run, Box::new(machines), &setup));
                (Setup { config, ..setup }, None)
            }
            Software::Servers(deployment) => {
                if let Some((preparer, disks)) = self.to_preparer(system).zip(machines.disks.as_ref())
                    && run.first_violation().is_none()
                    && let Err(error) = preparer.prepare_disks(disks, scenario)
                {
                    run.report_preparation_error(error);
                }

                let servers = Arc::new(Mutex::new(Servers::new(deployment, run, machines, scenario, &setup)));
                let state = SharedRunState {
                    client_hosts: Some(servers.clone()),
                    examiner: Some(servers.clone()),
                    ..SharedRunState::new(servers.clone())
                };
                boot(&servers, Setup { config: with_hardware(state), ..setup })
            }
        }
    }

    fn print_requests(
        &self,
        system: &System,
        command: &str,
        scenario: &Scenario,
        count: u64,
    ) -> Result<Vec<Vec<u8>>, PreparationError> {
        self.to_preparer(system)
            .map_or(Ok(Vec::new()), |preparer| preparer.print_requests(command, scenario, count))
    }

    fn needs_unbuffered_python(&self, system: &System) -> bool {
        self.runs_python && needs_unbuffered_python(system)
    }

    fn has_fork_server(&self) -> bool {
        self.fork_server.is_some()
    }

    fn is_restricted(&self) -> bool {
        self.is_restricted.load(Ordering::Relaxed)
    }
}
