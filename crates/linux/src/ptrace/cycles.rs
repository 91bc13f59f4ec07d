//! Finds out whether a thread runs in a cycle, and brings it to one fixed state of that cycle.
//!
//! While a thread runs, no other changes its memory. So if its registers and the memory that it touches
//! repeat, it spins until another thread acts, and the number of rounds is invisible. The search begins at a
//! random instruction, but its result depends only on the cycle.
//!
//! The plain version steps through every instruction. But Redis counts to a million in each round, so an
//! inner loop runs at full speed to a breakpoint on one of its exits.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nix::libc::{self, SIGSTOP, SIGTRAP};
use rumormill_node::base::hash::{IndexMap, IndexSet, hash_of};

use super::instructions::{Instruction, LOCK_PREFIX, MAX_INSTRUCTION_BYTES, list_general_registers};
use super::memory::Memory;
use super::tracee::{RESTART_ALWAYS, TraceStop, Tracee};
use super::watchdog::Watchdog;
use crate::system::proc::read_cpu_time_and_wait;

/// Number of times that an instruction is stepped in a round before it may be skipped.
/// So lower counts are exact.
const EXACT_VISITS: u32 = 4;

/// Number of successive steps through instructions that may be skipped after which they count as an inner
/// loop.
const STEPS_BEFORE_SKIP: u32 = 12;

/// CPU time of the thread after which a search gives up on an inner loop.
const MAX_SKIPPED_TIME: Duration = Duration::from_millis(300);

/// Number of bytes on each side of the stack pointer that belong to a state.
/// Unoptimised code keeps its counters there.
const NEAR_STACK_BYTES: u64 = 128;

/// The bits of RFLAGS that instructions compute, and the direction flag.
const PROGRAM_FLAGS: u64 = 0xcd5;

const BREAKPOINT: u8 = 0xcc;

/// The words that a cycle touches, by their addresses, with the values of one moment.
/// A word that is not mapped has none.
#[derive(Debug, Default)]
pub(crate) struct Footprint(BTreeMap<u64, Option<u64>>);

impl Footprint {
    fn add(&mut self, memory: &Memory, addresses: impl IntoIterator<Item = u64>) {
        for address in addresses {
            self.0.entry(address).or_insert_with(|| read_word(memory, address));
        }
    }

    pub(crate) fn has_changed(&self, memory: &Memory) -> bool {
        self.0.iter().any(|(address, value)| read_word(memory, *address) != *value)
    }
}

fn read_word(memory: &Memory, address: u64) -> Option<u64> {
    memory.read_words(address, 1).ok()?.pop()
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct State {
    address: u64,
    registers: [u64; 16],
    flags: u64,
    stack_hash: u64,
}

/// What a round has shown of the instruction at one address.
struct Site {
    first: Instruction,
    visit_count: u32,
    /// Whether it has always touched the same memory, and all places that it can lead to are known.
    is_regular: bool,
    has_lock_prefix: bool,
    successors: BTreeSet<u64>,
}

impl Site {
    fn may_be_skipped(&self) -> bool {
        self.is_regular && self.visit_count > EXACT_VISITS
    }
}

/// The record of the instructions since some state.
#[derive(Default)]
struct Round {
    sites: BTreeMap<u64, Site>,
    /// How often each state was stepped from.
    states: IndexMap<State, u32>,
    /// The states before atomic instructions, each after the value of its operand.
    atomic_states: BTreeSet<(Option<u32>, State)>,
    /// Each word as it was before it was first touched.
    footprint: Footprint,
    step_count: u32,
    skippable_streak: u32,
    has_skipped: bool,
}

impl Round {
    /// Returns the states of a whole cycle at which its thread may rest, the best first.
    ///
    /// A loop that polls under a lock should rest before it takes that, and the word of a free lock is
    /// usually the lowest. Any other loop rests at its rarest instruction.
    fn list_resting_states(&self) -> Vec<State> {
        let count = |state: &State| self.sites[&state.address].visit_count;
        let is_unique = |state: &State| self.states[state] == 1;
        let atomic = self.atomic_states.iter().map(|(_, state)| *state);

        let mut states: Vec<State> =
            atomic.filter(|state| is_unique(state) && count(state) <= EXACT_VISITS).collect();
        if states.is_empty() {
            let rarest =
                self.states.keys().copied().filter(is_unique).min_by_key(|state| (count(state), *state));
            states.extend(rarest.filter(|state| count(state) <= EXACT_VISITS || !self.has_skipped));
        }
        states
    }

    /// Returns the addresses that end a run through the instructions that may be skipped.
    fn list_exits(&self) -> BTreeSet<u64> {
        let may_be_skipped = |address: &u64| self.sites.get(address).is_some_and(Site::may_be_skipped);
        let mut exits = BTreeSet::new();
        for site in self.sites.values() {
            // A skipped function may return to any call.
            exits.extend(&site.first.continuations);
            if site.may_be_skipped() {
                exits.extend(&site.successors);
            }
        }

        exits.retain(|address| !may_be_skipped(address));
        exits
    }
}

/// A search in a thread that is stopped outside any call, has no signal to receive, and neither blocks nor
/// ignores SIGTRAP.
pub(crate) struct CycleSearch<'a> {
    tracee: Tracee,
    memory: &'a Memory,
    watchdog: &'a mut Watchdog,
    /// Maximum number of steps in a round.
    max_steps: u32,
    cpu_deadline: Duration,
    /// The stop that has reported the thread's end, if it was killed during the search.
    pub(crate) exit: Option<TraceStop>,
}

impl<'a> CycleSearch<'a> {
    pub(crate) fn new(
        tracee: Tracee,
        memory: &'a Memory,
        watchdog: &'a mut Watchdog,
        max_steps: u32,
    ) -> CycleSearch<'a> {
        let cpu_deadline = read_cpu_time(tracee) + MAX_SKIPPED_TIME;
        CycleSearch { tracee, memory, watchdog, max_steps, cpu_deadline, exit: None }
    }

    /// Brings the thread to a resting state of its cycle, and returns the memory that can end that cycle.
    /// `choice` is the index of the state, and wraps around. Without a cycle, the thread has only computed a
    /// little further.
    pub(crate) fn bring_to_rest(&mut self, choice: usize) -> Option<Footprint> {
        let mut seen = IndexSet::default();
        self.run_until(|state| !seen.insert(state))?;

        let start = self.read_state()?;
        let vectors = self.tracee.vector_registers()?;
        let cycle = self.run_until(|state| state == start)?;
        if cycle.footprint.has_changed(self.memory) || self.tracee.vector_registers()? != vectors {
            return None;
        }

        let states = cycle.list_resting_states();
        let goal = states[choice.checked_rem(states.len())?];
        if goal != start {
            self.run_until(|state| state == goal)?;
        }

        let mut footprint = Footprint::default();
        footprint.add(self.memory, cycle.footprint.0.into_keys());
        Some(footprint)
    }

    fn read_state(&self) -> Option<State> {
        let registers = self.tracee.registers()?;
        let stack =
            self.memory.read(registers.rsp.wrapping_sub(NEAR_STACK_BYTES), 2 * NEAR_STACK_BYTES as usize);
        Some(State {
            address: registers.rip,
            registers: list_general_registers(&registers),
            flags: registers.eflags & PROGRAM_FLAGS,
            stack_hash: hash_of(&stack.unwrap_or_default()),
        })
    }

    /// Runs at least one instruction, and then up to a state that is a goal.
    fn run_until(&mut self, mut is_goal: impl FnMut(State) -> bool) -> Option<Round> {
        let mut round = Round::default();
        let mut state = self.read_state()?;
        while round.step_count < self.max_steps {
            let may_skip = round.sites.get(&state.address).is_some_and(Site::may_be_skipped);
            round.skippable_streak = if may_skip { round.skippable_streak + 1 } else { 0 };
            state = if round.skippable_streak > STEPS_BEFORE_SKIP {
                self.skip_inner_loop(&mut round)?
            } else {
                self.step(&mut round, state)?
            };

            if is_goal(state) {
                return Some(round);
            }
        }
        None
    }

    /// Records and executes one instruction, and returns the next state.
    fn step(&mut self, round: &mut Round, state: State) -> Option<State> {
        let code = self.memory.read(state.address, MAX_INSTRUCTION_BYTES).ok()?;
        let instruction = Instruction::decode(&code, &self.tracee.registers()?)?;
        round.step_count += 1;
        *round.states.entry(state).or_default() += 1;
        round.footprint.add(self.memory, instruction.words.iter().copied());
        round
            .atomic_states
            .extend(instruction.atomic_operand.map(|address| (self.memory.read_u32(address), state)));

        self.run_to_trap(|search| search.tracee.step(0))?;
        let next = self.read_state()?;
        let site = round.sites.entry(state.address).or_insert_with(|| Site {
            first: instruction.clone(),
            visit_count: 0,
            is_regular: !instruction.is_computed_jump,
            has_lock_prefix: code[0] == LOCK_PREFIX,
            successors: BTreeSet::new(),
        });

        site.visit_count += 1;
        site.is_regular &= site.first == instruction;
        site.successors.insert(next.address);
        Some(next)
    }

    /// Runs to the next instruction that must be stepped, and returns the state there.
    fn skip_inner_loop(&mut self, round: &mut Round) -> Option<State> {
        let exits = round.list_exits();
        round.has_skipped = true;
        let mut breakpoints = Vec::new();
        for address in &exits {
            // The C library may jump over a lock prefix. A breakpoint there would lie inside an instruction.
            if round
                .sites
                .get(&address.wrapping_sub(1))
                .is_some_and(|site| site.has_lock_prefix && site.may_be_skipped())
            {
                return None;
            }
            breakpoints.push(self.memory.borrow_bytes(*address, &[BREAKPOINT]).ok()?);
        }

        self.run_to_trap(|search| {
            search.tracee.resume_until_call(0);
            search.watchdog.wait(search.tracee)
        })?;

        drop(breakpoints);

        let registers = self.tracee.registers()?;
        self.tracee.set_registers(libc::user_regs_struct { rip: registers.rip - 1, ..registers });
        self.read_state().filter(|state| exits.contains(&state.address))
    }

    /// Resumes the thread until it has a SIGTRAP.
    /// After any other stop, it is left so that the same happens when it continues.
    fn run_to_trap(&mut self, resume: fn(&mut Self) -> TraceStop) -> Option<()> {
        loop {
            match resume(self) {
                TraceStop::Signal(SIGTRAP) => return Some(()),
                TraceStop::Signal(SIGSTOP) | TraceStop::Interrupted
                    if read_cpu_time(self.tracee) < self.cpu_deadline =>
                {
                    continue;
                }
                TraceStop::Syscall => self.tracee.postpone_call(RESTART_ALWAYS),
                stop @ TraceStop::Exited(_) => self.exit = Some(stop),
                // An instruction that has caused a signal does so again.
                _ => {}
            }
            return None;
        }
    }
}

fn read_cpu_time(tracee: Tracee) -> Duration {
    read_cpu_time_and_wait(&tracee.0.to_string()).0
}
