//! One execution of a step: its number, its random choices, and what it records for a judge.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::rc::Rc;

use rumormill_engine::workload::HistoryIndex;
use rumormill_engine::workload::model::Model;
use rumormill_node::rng::{Key, Stream};
use rumormill_search::judging::claims::Attempts;

use crate::call_counts::{count_call, watch_calls};
use crate::judge::models::ModelCall;
use crate::judge::workload::{Event, Execution, Reading, TimedCall};
use crate::{Error, Result};

/// The logarithm of the largest random size, 256 KiB. That is four times the buffer of a connection and the
/// first window of HTTP/2.
const MAX_SIZE_BITS: u64 = 18;

/// The logarithms of the smallest size, of which so many consecutive ids share one. The ids of a run are
/// consecutive, so some runs have only large messages. A few among many small ones do not exhaust a window.
const MIN_SIZE_BITS: [u64; 3] = [0, 0, 15];
const IDS_PER_RANGE: u64 = 1_024;

/// The distance between the values that one step writes to one key. It exceeds the ids of a run.
const VALUE_STRIDE: u64 = 1_000_000;

/// The name under which the uses of [`Step::call`] are counted.
pub(crate) const MODEL_METHOD: &str = "call";

/// What a step needs of its host to tell the judge of a call.
pub(crate) trait Recorder {
    /// Returns the next position among the beginnings and ends of all steps and calls.
    fn take_position(&self) -> HistoryIndex;

    fn emit(&self, event: Event);

    /// Counts calls of the method of [`Register`] with this name.
    fn count_attempts(&self, method: &'static str, attempts: Attempts);
}

/// One attempt at a step or a check.
#[derive(Clone, Copy)]
pub struct Attempt {
    pub id: u64,
    /// The id of the first attempt. A retry has the same random numbers, so that it meets the same key.
    pub seed: u64,
}

impl Attempt {
    pub fn first(id: u64) -> Attempt {
        Attempt { id, seed: id }
    }
}

/// One execution of a step.
#[non_exhaustive]
pub struct Step {
    id: u64,
    seed: u64,
    host_index: usize,
    rng: RefCell<Stream>,
    calls: RefCell<BTreeMap<String, RegisterCall>>,
    /// The keys with calls that have times of their own, each with the number of its writes.
    timed_writes: RefCell<BTreeMap<String, u64>>,
    began: HistoryIndex,
    recorder: Rc<dyn Recorder>,
}

/// A call that lasts as long as its step.
#[derive(Clone, Copy, PartialEq)]
enum RegisterCall {
    Write,
    Read(Option<u64>),
}

impl Step {
    pub(crate) fn new(
        attempt: Attempt,
        host_index: usize,
        began: HistoryIndex,
        recorder: Rc<dyn Recorder>,
    ) -> Step {
        let Attempt { id, seed } = attempt;
        let rng = RefCell::new(Key::new(seed, "step").stream());
        Step {
            id,
            seed,
            host_index,
            rng,
            calls: RefCell::default(),
            timed_writes: RefCell::default(),
            began,
            recorder,
        }
    }

    /// Returns a number above 0 that no other step of the run has. Later steps may have lower numbers.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// Returns the number at the end of the name of its host or client, or 0 for a single host.
    pub fn host_index(&self) -> usize {
        self.host_index
    }

    /// Returns a random number below `bound`. Unlike those of `rand`, it stays the same while a run is
    /// shrunk, and when the step is retried after the faults. So take unique numbers from [`id`](Step::id).
    ///
    /// # Panics
    /// If `bound` is 0.
    #[track_caller]
    pub fn random_below(&self, bound: u64) -> u64 {
        assert!(bound > 0, "no number is below 0");
        self.rng.borrow_mut().below(bound)
    }

    /// Returns a random size for a message or a value, from 0 to 262,145 bytes.
    ///
    /// In most runs, each order of magnitude is as likely as any other. In some, all sizes are 32 KiB or
    /// more. A quarter of the sizes are within one byte of a power of two, where windows and buffers end. As
    /// with [`random_below`](Step::random_below), the size stays the same while a run is shrunk.
    pub fn random_size(&self) -> usize {
        let min_bits = Key::new(self.seed / IDS_PER_RANGE, "sizes").stream().pick_one(&MIN_SIZE_BITS);
        let mut rng = self.rng.borrow_mut();
        let size = if rng.below(4) == 0 {
            let power_of_two = 1 << (min_bits + rng.below(MAX_SIZE_BITS + 1 - min_bits));
            power_of_two + rng.below(3) - 1
        } else {
            let lowest = 1 << (min_bits + rng.below(MAX_SIZE_BITS - min_bits));
            lowest + rng.below(lowest)
        };
        size as usize
    }

    /// Returns the register with this key, for one call.
    pub fn register(&self, key: impl Display) -> Register<'_> {
        Register { step: self, key: key.to_string() }
    }

    /// Runs a closure that sends a request to the system, and returns its response. The test fails unless all
    /// calls on the [`Model`] `M` are linearizable: each takes effect at one instant within its closure, and
    /// has the response that the model gives then.
    ///
    /// # Errors
    /// Those of the closure. The request may then take effect at any later time, unless the error is a
    /// refusal, as for a [`Register`].
    pub async fn call<M: Model>(
        &self,
        request: M::Request,
        send: impl AsyncFnOnce(M::Request) -> Result<M::Response>,
    ) -> Result<M::Response> {
        let recorder = &self.recorder;
        recorder.count_attempts(MODEL_METHOD, Attempts::BEGUN);
        let call = ModelCall::begin::<M>(&request, self.id, recorder.take_position());
        recorder.emit(Event::Calls(call.clone()));

        let (result, calls) = watch_calls(send(request), |_| {}).await;
        let ended = recorder.take_position();
        match &result {
            Ok(response) => {
                recorder.count_attempts(MODEL_METHOD, Attempts::SUCCEEDED);
                recorder.emit(Event::Gets(call.end::<M>(Some(response), ended)));
            }
            Err(error) if error.rules_out_effect(calls) => {
                recorder.emit(Event::Gets(call.end::<M>(None, ended)))
            }
            Err(_) => {}
        }
        result.map_err(Error::leave_closure)
    }

    /// Says that this step uses a feature of the new version of an upgrade. It may then fail until all hosts
    /// are upgraded, and must succeed after that. Until then, the hosts need not converge or pass their
    /// checks.
    ///
    /// A request to a node that the old version cannot read, or that gets `NotSupported`, implies this call.
    pub fn needs_new_version(&self) {
        count_call(|counts| counts.new_features += 1);
    }

    pub(crate) fn has_used_registers(&self) -> bool {
        !self.calls.borrow().is_empty()
    }

    /// Tells the judge that the writes which last as long as this step have had no effect.
    pub(crate) fn refuse_writes(&self) {
        let execution =
            Some(Execution { id: self.id, began: self.began, ended: self.recorder.take_position() });
        for (key, call) in &*self.calls.borrow() {
            if *call == RegisterCall::Write {
                let call = TimedCall { key: key.clone(), finds: None, writes: Some(self.id), execution };
                self.recorder.emit(Event::Refused(call));
            }
        }
    }

    /// Returns the value that it has read from each register.
    pub(crate) fn into_reads(self) -> BTreeMap<String, Option<u64>> {
        let mut reads = BTreeMap::new();
        for (key, call) in self.calls.into_inner() {
            if let RegisterCall::Read(value) = call {
                reads.insert(key, value);
            }
        }
        reads
    }
}

/// One call on a register. The test fails unless the calls on each key are linearizable: each takes effect at
/// one instant. A register is empty at first, and each write has a new value.
///
/// For [`read`](Register::read), [`write`](Register::write), [`update`](Register::update) and
/// [`compare_and_set`](Register::compare_and_set), that instant lies within their closure, and a step may
/// make any number of them. They return the error of their closure. A write may then take effect at any later
/// time, unless that error is a refusal: one from [`or_refused`](crate::OrUnknown::or_refused), or the
/// definite rejection of a node, if each request of the closure has had one.
///
/// For [`begin_write`](Register::begin_write) and [`record_read`](Register::record_read), it lies within the
/// step, which may make no other call on that key.
#[must_use = "call one of its methods"]
#[non_exhaustive]
pub struct Register<'a> {
    step: &'a Step,
    key: String,
}

impl Register<'_> {
    /// Runs a closure that reads the register, and returns its value, or `None` if it is empty.
    pub async fn read(self, read: impl AsyncFnOnce() -> Result<Option<u64>>) -> Result<Option<u64>> {
        let call = self.begin_call("read");
        let value = read().await.map_err(Error::leave_closure)?;
        self.complete_call("read", TimedCall { finds: Some(value.into()), ..call });
        Ok(value)
    }

    /// Runs a closure that writes the value which it gets, and returns that value.
    pub async fn write(self, write: impl AsyncFnOnce(u64) -> Result) -> Result<u64> {
        let (value, call) = self.begin_change("write", None);
        self.await_change(&call, write(value)).await?;
        self.complete_call("write", call);
        Ok(value)
    }

    /// Runs a closure that reads, modifies and writes as one atomic operation, as under a lock or in a
    /// transaction. The closure writes the value which it gets, and returns the one that it has replaced.
    /// This method returns the same.
    pub async fn update(self, update: impl AsyncFnOnce(u64) -> Result<Option<u64>>) -> Result<Option<u64>> {
        let (value, call) = self.begin_change("update", None);
        let replaced = self.await_change(&call, update(value)).await?;
        self.complete_call("update", TimedCall { finds: Some(replaced.into()), ..call });
        Ok(replaced)
    }

    /// Runs a closure that writes the value which it gets only if the register has the `expected` one.
    /// The closure and this method return whether it has written. A refusal must have no effect, but needs no
    /// reason.
    pub async fn compare_and_set(
        self,
        expected: Option<u64>,
        write: impl AsyncFnOnce(u64) -> Result<bool>,
    ) -> Result<bool> {
        let (value, call) = self.begin_change("compare_and_set", Some(expected.into()));
        let has_written = self.await_change(&call, write(value)).await?;
        if has_written {
            self.complete_call("compare_and_set", call);
        } else {
            self.end_call(Event::Refused, call);
        }
        Ok(has_written)
    }

    /// Runs the closure of a call that writes, and tells the judge if its error is a refusal.
    async fn await_change<T>(&self, call: &TimedCall, change: impl Future<Output = Result<T>>) -> Result<T> {
        let (result, calls) = watch_calls(change, |_| {}).await;
        if result.as_ref().is_err_and(|error| error.rules_out_effect(calls)) {
            self.end_call(Event::Refused, call.clone());
        }
        result.map_err(Error::leave_closure)
    }

    fn begin_call(&self, method: &'static str) -> TimedCall {
        let Step { id, calls, timed_writes, recorder, .. } = self.step;
        assert!(!calls.borrow().contains_key(&self.key), "{}", self.describe_second_call());
        timed_writes.borrow_mut().entry(self.key.clone()).or_default();
        recorder.count_attempts(method, Attempts::BEGUN);

        let began = recorder.take_position();
        let execution = Some(Execution { id: *id, began, ended: began });
        TimedCall { key: self.key.clone(), finds: None, writes: None, execution }
    }

    /// Returns a new value, and the call that writes it. The judge gets the call at once, because its closure
    /// may never return.
    fn begin_change(&self, method: &'static str, expected: Option<Reading>) -> (u64, TimedCall) {
        let call = self.begin_call(method);
        let mut timed_writes = self.step.timed_writes.borrow_mut();
        let write_count = timed_writes.entry(self.key.clone()).or_default();
        let value = self.step.id + VALUE_STRIDE * *write_count;
        *write_count += 1;

        let call = TimedCall { finds: expected, writes: Some(value), ..call };
        self.step.recorder.emit(Event::Begins(call.clone()));
        (value, call)
    }

    fn complete_call(&self, method: &'static str, call: TimedCall) {
        self.step.recorder.count_attempts(method, Attempts::SUCCEEDED);
        self.end_call(Event::Completes, call);
    }

    fn end_call(&self, to_event: fn(TimedCall) -> Event, call: TimedCall) {
        let ended = self.step.recorder.take_position();
        let execution = call.execution.map(|execution| Execution { ended, ..execution });
        self.step.recorder.emit(to_event(TimedCall { execution, ..call }));
    }

    /// Records that the step is about to write, and returns the value that it must write.
    /// If the step succeeds, the write must have taken effect. Otherwise it may do so at any later time,
    /// unless the error of the step is a refusal.
    ///
    /// # Panics
    /// If the step has already made a call on this key.
    #[must_use = "the step must write this value"]
    #[track_caller]
    pub fn begin_write(self) -> u64 {
        self.record(RegisterCall::Write);

        // The judge hears of it at once, because the step may never return.
        let Step { id, began, recorder, .. } = self.step;
        recorder.emit(Event::Writes { key: self.key, value: *id, began: Some(*began) });
        *id
    }

    /// Records the value that the step has read, or `None` for an empty register.
    /// It counts only if the step succeeds.
    ///
    /// # Panics
    /// If the step has already made a call on this key.
    #[track_caller]
    pub fn record_read(self, value: Option<u64>) {
        self.record(RegisterCall::Read(value));
    }

    #[track_caller]
    fn record(&self, call: RegisterCall) {
        let earlier = self.step.calls.borrow_mut().insert(self.key.clone(), call);
        let has_timed_call = self.step.timed_writes.borrow().contains_key(&self.key);
        assert!(earlier.is_none() && !has_timed_call, "{}", self.describe_second_call());
    }

    fn describe_second_call(&self) -> String {
        format!(
            "a step has two calls on the register `{}`, whose order the judge cannot see; use only `read`, \
             `write`, `update` and `compare_and_set`, or make them two steps",
            self.key
        )
    }
}
