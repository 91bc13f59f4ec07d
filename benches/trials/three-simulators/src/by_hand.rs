//! What a user of turmoil or madsim writes by hand: clients, a judge of registers, and random faults.
//! Its numbers were never tuned, but the pace and the second restart were chosen with the bugs in mind.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::runtime::sleep;
use crate::system::client::Client;
use crate::system::random::Random;
use crate::system::world::{World, lock};
use crate::system::{CLIENT_COUNT, KEY_COUNT, NODE_COUNT};

/// The nodes come first.
pub const HOST_COUNT: usize = NODE_COUNT + CLIENT_COUNT;
pub const RUN_LENGTH: Duration = Duration::from_secs(10);

/// A judge of registers whose written values are unique. Such a register is linearizable unless two values
/// each have a call that has ended before a call with the other has begun.
#[derive(Default)]
pub struct Judge {
    clock: u64,
    spans: [BTreeMap<u64, Span>; KEY_COUNT as usize],
    has_failed: bool,
}

/// The times of the calls that have written or read one value.
#[derive(Clone, Copy, Default)]
struct Span {
    first_end: u64,
    last_beginning: u64,
}

impl Judge {
    /// Returns the time at which a call begins.
    fn begin(&mut self, key: u64) -> u64 {
        self.clock += 1;
        self.spans[key as usize].entry(0).or_default();
        self.clock
    }

    /// Makes the latest call a write, and returns its value.
    fn begin_write(&mut self, key: u64) -> u64 {
        self.spans[key as usize].insert(self.clock, Span { first_end: u64::MAX, last_beginning: self.clock });
        self.clock
    }

    /// Ends a call that has written or read this value, and judges its register.
    fn end(&mut self, key: u64, value: u64, began: u64) {
        self.clock += 1;
        let spans = &mut self.spans[key as usize];
        let own = spans.get_mut(&value).expect("some client has written it");
        own.first_end = own.first_end.min(self.clock);
        own.last_beginning = own.last_beginning.max(began);

        let own = *own;
        self.has_failed |= spans.iter().any(|(other, span)| {
            *other != value && own.first_end < span.last_beginning && span.first_end < own.last_beginning
        });
    }
}

pub async fn run_client(index: usize, judge: Arc<Mutex<Judge>>, seed: u64) {
    let mut random = Random(seed);
    let mut client = Client::new(index);
    loop {
        sleep(Duration::from_millis(1 + random.below(50))).await;
        let key = random.below(KEY_COUNT);
        let began = lock(&judge).begin(key);
        let written = if random.below(2) == 0 { lock(&judge).begin_write(key) } else { 0 };
        if let Ok(value) = client.call(key, written).await {
            lock(&judge).end(key, value, began);
        }
    }
}

/// Fails if the run so far has shown a bug.
pub fn check(world: &World, judge: &Mutex<Judge>) -> Result<(), &'static str> {
    world.check()?;
    if lock(judge).has_failed { Err("not linearizable") } else { Ok(()) }
}

pub enum Fault {
    /// Replaces the partition. It lists the pairs of hosts that are cut, so an empty one heals.
    Partition(Vec<(usize, usize)>),
    Restart(usize),
}

/// Returns the number by which a run divides the times between its faults.
pub fn draw_pace(random: &mut Random) -> u32 {
    [1, 1, 2, 4][random.below(4) as usize]
}

/// Returns the time before the next fault, and that fault. Half of them come together with a restart.
pub fn draw_faults(pace: u32, random: &mut Random) -> (Duration, Vec<Fault>) {
    let mut faults = vec![draw_fault(random)];
    let wait = Duration::from_millis(100 + random.below(900)) / pace;
    if random.below(2) == 0 {
        faults.push(Fault::Restart(random.below(NODE_COUNT as u64) as usize));
    }
    (wait, faults)
}

fn draw_fault(random: &mut Random) -> Fault {
    let node = random.below(NODE_COUNT as u64) as usize;
    match random.below(5) {
        0 => Fault::Partition(Vec::new()),
        1 | 2 => Fault::Partition(
            (0..NODE_COUNT).filter(|other| *other != node).map(|other| (node, other)).collect(),
        ),
        3 => {
            let sides = random.below(1 << HOST_COUNT);
            let side_of = |host: usize| (sides >> host) & 1;
            Fault::Partition(list_pairs().filter(|&(a, b)| side_of(a) != side_of(b)).collect())
        }
        _ => Fault::Restart(node),
    }
}

/// Returns each pair of hosts once.
pub fn list_pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..HOST_COUNT).flat_map(|a| (0..a).map(move |b| (a, b)))
}
