//! The one node of all tests. It connects the handlers of the simulator to a kernel and a runtime.

use std::rc::Rc;
use std::sync::Arc;

use rumormill_ambient::scope::{SEEDED_ON_DEMAND, seed_generators};
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::base::text::printable;
use rumormill_node::node::adapters::log_queue;
use rumormill_node::node::file_support::order::{offer_sync_timer, pin_calls};
use rumormill_node::node::file_support::{mend_damage, note_after_calls};
use rumormill_node::node::program_disks::DataLoss;
use rumormill_node::node::roles::layout::{HostFaults, RoleLayout, to_host_layout};
use rumormill_node::node::streams::{
    Disturbance, KernelFinder, Output, Segment, SharedStack, ShortReads, Stack, StreamKernel,
    to_kernel_finder, with_release_observer,
};
use rumormill_node::node::upgrade::rollout::FindRollout;
use rumormill_node::node::{Ambient, Call, Context, Files, Node};
use rumormill_node::time::{Span, Time};
use rumormill_steps::channel::Record;
use rumormill_steps::error::{text_of, to_error};
use rumormill_steps::judge::causes::{FLOOD_STEPS, FLOOD_TIME};
use rumormill_steps::judge::delivery::to_event;
use rumormill_steps::judge::workload::{Event, Request, Response, Steps, Success};
use rumormill_steps::outline::RoleOutline;
use rumormill_steps::plan::END_OF_RUN;
use rumormill_steps::process::ending::{REPORT_DELAY, end_run};
use rumormill_steps::process::{Process as _, StepEffect, admit, find_obstacle, serve};
use rumormill_tokio::host_runtime::HostRuntime;

use super::exit::{Exit, RESTART_DELAY};
use super::packet::Packet;
use super::process::{Effect, Process};
use super::program::Program;
use super::run::{Config, Run};
use crate::simulation::os::current::install_hooks;
use crate::simulation::os::identity::Identity;
use crate::simulation::os::kernel::Inheritance;
use crate::simulation::os::variables::Variables;
use crate::simulation::session::Session;
use crate::simulation::session::limit::{Limit, MAX_FILE_SIZE, MAX_INSTANT_PACKETS};
use crate::{Error, Fault, NetworkFault};

/// Even the smallest send buffer of Linux takes so many bytes at once, and libraries rely on that for their
/// handshakes.
const WHOLE_WRITE_BYTES: usize = 2_048;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Timer {
    /// A timer of tokio may be due, or tasks are still ready.
    Wake,
    /// Connections retransmit data, and check their timeouts.
    Streams,
    /// A background sync has finished.
    Files,
    Restart,
    Report,
}

pub(crate) struct Machine {
    pub(crate) run: Rc<Run>,
    stack: SharedStack,
    /// `None` after `main` has failed.
    program: Option<Program>,
    last_exit: Option<Exit>,
    /// The final requests that have no answer yet.
    final_calls: Vec<Call>,
    /// When the host has last got a packet from itself, and how many at that instant.
    own_packets: (Time, u64),
}

impl Machine {
    fn to_inheritance(&self, me: NodeId) -> Inheritance {
        let host = self.run.sim.plan.hosts[me.index()];
        let mut variables = Variables::default();
        for variable in &self.run.sim.programs[host.role].variables {
            variables.set(variable.name.as_bytes(), Some(&variable.values[host.index]));
        }

        let file_attributes = Arc::clone(&self.run.file_attributes[me.index()]);
        let identity = Identity::new(self.run.session.machines.ips[me.index()], self.run.process_count.get());
        Inheritance { identity, stack: self.stack.clone(), file_attributes, variables }
    }

    fn start_program(&mut self, ctx: &mut Context<'_, Self>) {
        assert!(self.run.session.stop.get().is_none(), "the test was refused");
        if self.run.system_causes.borrow_mut().impaired_hosts.remove(&ctx.me()) {
            self.run.progress.causes.borrow_mut().note_fault(ctx.host_time());
        }

        self.program = Some(Program::boot(&self.run, self.to_inheritance(ctx.me()), ctx));
        self.run.process_count.update(|count| count + 1);
        let uptime = ctx.host_time().since(Time::ZERO);
        self.run_tasks(ctx, |process| process.start(uptime.into()));
    }

    fn run_tasks(&mut self, ctx: &mut Context<'_, Self>, spawn: impl FnOnce(Rc<Process>)) {
        let Some(program) = &mut self.program else { return };
        if self.run.progress.has_failed.get() {
            return;
        }
        if self.run.sim.plan.faults.contains(&NetworkFault::Split) {
            let mut disturbance = Disturbance::new(ctx);
            disturbance.whole_write_bytes = WHOLE_WRITE_BYTES;
            disturbance.short_reads =
                if self.run.has_whole_reads { ShortReads::Never } else { ShortReads::Noted };
            self.stack.lock().disturbance = Some(disturbance);
        }

        // The stack holds back the bytes that follow a call on files, so its segments precede all calls.
        offer_sync_timer(ctx, Timer::Files);
        pin_calls(ctx, Some(0));
        self.run.progress.now.set(ctx.host_time());
        program.run(ctx, spawn);
        program.process.report_use_of_disk();
        if self.stack.lock().disturbance.take().is_some_and(|disturbance| disturbance.has_filled_buffer) {
            self.run.progress.causes.borrow_mut().note_fault(ctx.host_time());
        }
        self.flush(ctx);

        if self.run.progress.has_ended(ctx.me()) {
            self.answer_final_calls(ctx);
        }
    }

    /// Spawns the task of a step. The step is skipped if the run has failed, if this host has no process, or
    /// if that does not admit it.
    fn begin_or_skip_step(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let is_admitted = !self.run.progress.has_failed.get()
            && self.program.as_ref().is_some_and(|program| admit(&*program.process, request));
        if !is_admitted {
            ctx.reply(call, Response::Skipped);
            return;
        }

        let begins_flood = self.run.progress.causes.borrow_mut().note_step(ctx.host_time());
        if begins_flood {
            ctx.note(format_args!("a flood begins: over {FLOOD_STEPS} steps within {FLOOD_TIME}"));
        }
        self.run_tasks(ctx, |process| HostRuntime::spawn(request.step, serve(process, request, call)));
    }

    /// Passes on the datagrams and the effects of the tasks, each after the calls on files that precede it.
    fn pass_effects(&mut self, ctx: &mut Context<'_, Self>) {
        let Some(program) = &self.program else { return };
        let mut kernel = lock(&program.kernel);
        let packets = kernel.take_outbox();
        if packets.is_empty() && kernel.records.is_empty() && program.process.effects.borrow().is_empty() {
            pin_calls(ctx, None);
            return;
        }

        let mut effects = Vec::new();
        for (call_count, record) in kernel.records.drain(..) {
            if self.admit_record(record, ctx.me()) {
                effects.push((call_count, Effect::OfStep(StepEffect::Emit(to_event(record)))));
            }
        }
        for (call_count, (to, segment)) in packets {
            effects.push((call_count, Effect::Send(to, Packet::new(segment))));
        }
        drop(kernel);
        effects.append(&mut program.process.effects.borrow_mut());
        effects.sort_by_key(|(call_count, _)| *call_count);

        for (call_count, effect) in effects {
            pin_calls(ctx, Some(call_count));
            match effect {
                Effect::Send(to, packet) => ctx.send(to, packet),
                Effect::OfStep(effect) => effect.apply(ctx),
                Effect::Exit(error) => self.exit(&error, ctx),
            }
        }
        pin_calls(ctx, None);
    }

    /// Keeps a record for a script, and returns whether the judge gets it.
    fn admit_record(&self, record: Record, me: NodeId) -> bool {
        let run = &self.run;
        if run.sim.script.is_some() {
            run.script_records.borrow_mut().push((run.progress.now.get(), me, to_event(record)));
        }
        run.progress.admit_record(&run.sim.plan, record, me)
    }

    /// Ends the process after its `main` has failed, or a task has panicked at an error of the disk.
    /// Its connections close as after a kill.
    fn exit(&mut self, error: &Error, ctx: &mut Context<'_, Self>) {
        // Its row must follow those of the calls on files that have led to it.
        let text = printable(&format!("exits: {}", text_of(error)));
        if log_queue(ctx).is_some() && !note_after_calls(&text) {
            ctx.note(format_args!("exits: {}", text_of(error)));
        }
        let Some(program) = self.program.take() else { return };
        let exit = Exit::new(error, program.started_at..ctx.host_time(), self.last_exit.as_ref());
        self.run.progress.early_exit_count.update(|count| count + u64::from(exit.is_early));
        self.last_exit = Some(exit);
        self.run.progress.causes.borrow_mut().note_fault(ctx.host_time());

        if program.process.may_exit() {
            self.run.progress.counts.borrow_mut().restart_count += 1;
            ctx.set_timer(Timer::Restart, RESTART_DELAY);
        }

        let orphans = self.stack.lock().take_orphans();
        self.stack = SharedStack::new(orphans);
        program.kill();
        self.flush(ctx);
    }

    fn has_events(&self) -> bool {
        !self.run.progress.has_failed.get()
            && self.program.as_ref().is_some_and(|program| lock(&program.kernel).has_events())
    }

    /// Runs the tasks if a socket has changed for them. Most acknowledgements change none.
    fn follow_sockets(&mut self, ctx: &mut Context<'_, Self>) {
        if self.has_events() { self.run_tasks(ctx, drop) } else { self.flush(ctx) }
    }

    /// Sends what is due, and sets the timer of the connections.
    fn flush(&mut self, ctx: &mut Context<'_, Self>) {
        let Output { segments, delay } = self.stack.lock().flush(ctx.monotonic_now());
        for (to, segment) in segments {
            self.note_sent(ctx.me(), to, &segment, ctx.host_time());
            ctx.send(to, Packet::new(segment));
        }

        // A connection may have failed just now. Tasks that are still ready have a timer of their own.
        if self.has_events() && !self.is_about_to_wake(ctx.monotonic_now()) {
            ctx.set_timer(Timer::Streams, Span::ZERO);
        } else if let Some(delay) = delay {
            ctx.set_timer(Timer::Streams, delay);
        }
        self.pass_effects(ctx);
    }

    fn note_sent(&self, from: NodeId, to: NodeId, segment: &Segment, now: Time) {
        self.run.system_causes.borrow_mut().closings.note_sent(from, to, segment.as_packet(), now);
    }

    fn find_kernel(&self) -> Option<StreamKernel<Timer>> {
        Some(StreamKernel { stack: self.stack.clone(), timer: Timer::Streams })
    }

    fn is_about_to_wake(&self, now: Time) -> bool {
        let deadline = self.program.as_ref().and_then(|program| program.deadline);
        deadline.is_some_and(|deadline| deadline.since(now) <= Span::from_millis(2))
    }

    /// Lets the process do its part in the end of the run, if that is due.
    fn begin_ending(&mut self, ctx: &mut Context<'_, Self>) {
        if self.run.progress.is_ending.get()
            && !self.run.progress.has_ended(ctx.me())
            && let Some(program) = &self.program
            && !program.process.activity().is_ending.replace(true)
        {
            self.run_tasks(ctx, |process| HostRuntime::spawn(END_OF_RUN, end_run(process)));
        }
    }

    /// Begins the end of the run. The call gets its answer at once if this host has ended, and else later.
    fn accept_final_call(&mut self, call: Call, ctx: &mut Context<'_, Self>) {
        self.run.begin_ending(ctx.host_time());
        self.final_calls.push(call);
        ctx.set_timer(Timer::Report, REPORT_DELAY);

        self.restart_if_impaired(ctx);
        self.begin_ending(ctx);
        if self.run.progress.has_ended(ctx.me()) {
            self.answer_final_calls(ctx);
        }
    }

    /// Restarts a process that has had an error of its disk, as an operator would, if the run cannot end
    /// otherwise. A store may turn read-only until then.
    fn restart_if_impaired(&mut self, ctx: &mut Context<'_, Self>) {
        if self.run.needs_restarts.get()
            && self.run.system_causes.borrow().impaired_hosts.contains(&ctx.me())
            && let Some(program) = &self.program
        {
            let text = "it is restarted, because requests keep failing after an error of its disk";
            self.exit(&to_error(text.to_owned(), program.process.role().place), ctx);
            ctx.set_timer(Timer::Restart, RESTART_DELAY);
        }
    }

    fn answer_final_calls(&mut self, ctx: &mut Context<'_, Self>) {
        for call in std::mem::take(&mut self.final_calls) {
            self.report_deadlock(ctx);
            ctx.reply(call, self.to_final_response(ctx.me(), ctx.host_time()));
            ctx.cancel_timer(Timer::Report);
        }
    }

    /// Tells the judge of a deadlock on any host, whose own final request may have its answer already.
    /// After a failure no thread gets a turn, so a long wait shows nothing.
    fn report_deadlock(&self, ctx: &mut Context<'_, Self>) {
        if self.run.progress.has_failed.get() {
            return;
        }
        if let Some(threads) = self.run.deadlocks.borrow_mut().take_first(ctx.host_time()) {
            ctx.emit(Event::Deadlock(threads));
        }
    }

    fn to_final_response(&self, me: NodeId, now: Time) -> Response {
        if let Some(exit) = &self.last_exit
            && !self.run.progress.has_failed.get()
            && !exit.has_recovered(now)
        {
            return Response::NotYet(exit.failure.clone());
        }
        if self.run.progress.has_ended(me) {
            return Response::Ok(Success::default());
        }

        let obstacle = self.program.as_ref().and_then(|program| find_obstacle(&*program.process));
        obstacle.map_or(Response::Waiting, Response::NotYet)
    }

    fn count_own_packet(&mut self, now: Time) {
        let (last, count) = self.own_packets;
        self.own_packets = (now, if last == now { count + 1 } else { 1 });
        if count >= MAX_INSTANT_PACKETS
            && let Some(program) = &self.program
        {
            lock(&program.kernel).stop_at(Limit::InstantPackets);
        }
    }
}

fn list_roles(config: &Config) -> RoleLayout {
    let Session { test, outline, machines, .. } = &*config.session;
    let is_script = test.script.is_some();
    // A script has one seed, so a random loss could spare an unsynced write for good.
    let loss = if is_script { DataLoss::AllUnsynced } else { DataLoss::SomeUnsynced };
    let to_faults = |role: &RoleOutline| {
        let allows = |fault| role.allows(fault, &config.syncing_roles);
        // A test that does not ask for power losses has not claimed more than ext4 demands.
        let asks_for_loss = [Fault::Crash, Fault::FailingDisk].iter().any(|it| role.faults.contains(it));
        let usual_files = if allows(Fault::Crash) && !asks_for_loss { Files::EXT4 } else { Files::STRICT };
        HostFaults {
            pause: allows(Fault::Pause),
            kill: allows(Fault::Kill),
            crash: allows(Fault::Crash).then_some(loss),
            files: machines.files.unwrap_or(usual_files).max_size(MAX_FILE_SIZE),
            wipe: allows(Fault::Wipe),
            damage: allows(Fault::Damage),
            lost_write: allows(Fault::LostWrite),
            max_harmed_count: if is_script { u32::MAX } else { 1 },
            busy: allows(Fault::Busy),
            skew: allows(Fault::ClockSkew),
            min_rate: *role.clock_rates.start(),
            max_rate: *role.clock_rates.end(),
            clock_step: allows(Fault::ClockStep),
            disk: allows(Fault::FailingDisk),
            full_disk: allows(Fault::FullDisk),
            others: false,
        }
    };

    let faults: Vec<_> = outline.roles.iter().map(to_faults).collect();
    to_host_layout(outline.hosts.iter().map(|host| (host.name, faults[host.role])))
}

impl Node for Machine {
    const AMBIENT: Ambient = SEEDED_ON_DEMAND;
    const FILES: Files = Files::STRICT;
    const LIST_ROLES: Option<fn(&Config) -> RoleLayout> = Some(list_roles);
    const FIND_STREAM_KERNEL: Option<KernelFinder<Self>> = Some(with_release_observer(
        to_kernel_finder::<Self>(Self::find_kernel, |packet| Some(&mut packet.0), Packet::new),
        Self::note_sent,
    ));
    const FIND_ROLLOUT: Option<FindRollout<Config>> = Some(|config| Some(&config.run.0.get()?.rollout));

    type Workload = Steps;
    type Config = Config;
    type Message = Packet;
    type Timer = Timer;
    type Durable = ();

    fn start(config: &Config, (): (), ctx: &mut Context<'_, Self>) -> Machine {
        install_hooks();
        seed_generators();

        let mut machine = Machine {
            run: config.find_run(),
            stack: SharedStack::new(Stack::new(ctx.me(), None, Time::ZERO)),
            program: None,
            last_exit: None,
            final_calls: Vec::new(),
            own_packets: (Time::ZERO, 0),
        };
        machine.run.begin_handler(ctx.me());
        if !machine.run.sim.plan.faults.contains(&NetworkFault::LostReset) {
            machine.stack.lock().repeat_resets();
        }
        machine.run.progress.has_late_restart.set(machine.run.progress.is_ending.get());
        machine.run.progress.awaited.borrow_mut().forget_host(ctx.me());
        machine.run.choose_version(ctx);
        machine.start_program(ctx);
        machine
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.run.begin_handler(ctx.me());
        if request.step == END_OF_RUN {
            self.accept_final_call(call, ctx);
        } else if let Some(script) = self.run.sim.script.clone() {
            self.run_tasks(ctx, super::script_tasks::to_handler(script, request, call));
        } else {
            self.begin_or_skip_step(request, call, ctx);
        }
    }

    fn on_message(&mut self, from: NodeId, Packet(segment): Packet, ctx: &mut Context<'_, Self>) {
        self.run.begin_handler(ctx.me());
        self.run.time_meter.borrow_mut().count_packet(from, ctx.me(), segment.as_packet());
        self.run.count_event(ctx.host_time());
        if from == ctx.me() {
            self.count_own_packet(ctx.host_time());
        }
        self.run.system_causes.borrow_mut().note_received(
            from,
            ctx.me(),
            segment.as_packet(),
            ctx.host_time(),
        );
        self.stack.note_dead_stream(from, &segment, ctx);
        if let Some(program) = &self.program
            && !segment.as_packet().data.is_empty()
        {
            program.process.received_at.set(ctx.host_time());
        }

        match (segment.as_datagram(), &self.program) {
            (Some(datagram), Some(program)) => lock(&program.kernel).deliver_datagram(from, datagram.clone()),
            (None, _) | (_, None) => self.stack.lock().receive(from, *segment, ctx.monotonic_now()),
        }
        self.follow_sockets(ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        self.run.begin_handler(ctx.me());
        self.run.count_event(ctx.host_time());
        match timer {
            Timer::Wake => {
                if let Some(program) = &mut self.program {
                    program.deadline = None;
                }
                self.run_tasks(ctx, drop);
            }
            Timer::Streams => {
                self.stack.lock().handle_timer(ctx.monotonic_now());
                self.follow_sockets(ctx);
            }
            Timer::Files => self.run_tasks(ctx, drop),
            Timer::Restart => {
                if let Some(text) = mend_damage() {
                    ctx.note(format_args!("{text}"));
                }
                self.start_program(ctx);
                self.begin_ending(ctx);
            }
            Timer::Report => self.answer_final_calls(ctx),
        }
    }

    fn explain_silence(&self) -> Vec<String> {
        self.program.as_ref().map_or_default(Program::describe_waits)
    }

    fn is_tick(timer: &Timer) -> bool {
        matches!(timer, Timer::Files | Timer::Report)
    }

    fn classify_message(_: &Packet) -> u64 {
        0
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        if let Some(program) = self.program.take() {
            program.kill();
        }
    }
}
