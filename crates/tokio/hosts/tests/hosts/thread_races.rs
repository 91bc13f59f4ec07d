//! Bugs between threads and tasks that a search must find, and the right systems next to them.

use std::io::{self, Write as _};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;

use rumormill_hosts::{Fault, Files, Result, Sim};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::{spawn_blocking, spawn_local};

use crate::register_log::{open_log, to_record};
use crate::sabotage::{assert_finds, assert_passes};
use crate::store::{Bug, add_clients};
use crate::threads::on_thread;

/// When a store lets a client know of a value.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Moment {
    /// It has only handed the value to its thread.
    Queued,
    BeforeSync,
    AfterSync,
}

/// Answers each number with what `call` returns for it.
async fn serve(call: impl AsyncFn(u64) -> Result<u64> + Clone + 'static) -> Result {
    async fn answer(mut stream: TcpStream, call: impl AsyncFn(u64) -> Result<u64>) -> Result {
        loop {
            let reply = call(stream.read_u64().await?).await?;
            stream.write_u64(reply).await?;
        }
    }

    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        spawn_local(answer(listener.accept().await?.0, call.clone()));
    }
}

/// Adds a store whose thread owns the log. Readers see what that thread has applied.
pub(crate) fn add_log_thread(sim: &mut Sim, moment: Moment, faults: &[Fault]) {
    let main = async move || {
        let (mut log, last) = open_log()?;
        let shown = Arc::new(AtomicU64::new(last));
        let applied = Arc::clone(&shown);
        let (jobs, queue) = mpsc::channel::<(u64, oneshot::Sender<()>)>();
        thread::spawn(move || -> io::Result<()> {
            for (value, done) in queue {
                log.write_all(&to_record(value))?;
                if moment == Moment::AfterSync {
                    log.sync_data()?;
                }
                applied.store(value, Ordering::Relaxed);
                _ = done.send(());
                log.sync_data()?;
            }
            Ok(())
        });

        let call = async move |value| {
            if value > 0 {
                let (done, is_done) = oneshot::channel();
                jobs.send((value, done))?;
                if moment != Moment::Queued {
                    is_done.await?;
                }
            }
            Ok(shown.load(Ordering::Relaxed))
        };
        serve(call).await
    };
    sim.files(Files::EXT4).host("db", main).with_faults(faults.to_vec());
    add_clients(sim, Bug::None);
}

#[test]
fn a_thread_must_sync_before_it_answers() {
    assert_finds("early-thread", &["\"k\""], |sim| add_log_thread(sim, Moment::BeforeSync, &[Fault::Crash]));
    assert_passes("log-thread", |sim| add_log_thread(sim, Moment::AfterSync, &[Fault::Kill, Fault::Crash]));
}

#[test]
fn a_task_must_not_answer_before_its_thread_has_done_the_work() {
    assert_finds("queued", &["\"k\""], |sim| add_log_thread(sim, Moment::Queued, &[]));
}

/// Adds a store that appends and syncs in one closure.
pub(crate) fn add_closure_store(sim: &mut Sim, moment: Moment) {
    let main = async move || {
        let (log, last) = open_log()?;
        let state = Arc::new((Mutex::new(log), AtomicU64::new(last)));
        let call = async move |value: u64| {
            let of_closure = Arc::clone(&state);
            let append = move || {
                let mut log = of_closure.0.lock().expect("no closure has panicked");
                if moment == Moment::BeforeSync {
                    of_closure.1.store(value, Ordering::Relaxed);
                }
                log.write_all(&to_record(value))?;
                log.sync_data().map(|()| of_closure.1.store(value, Ordering::Relaxed))
            };
            if value > 0 {
                spawn_blocking(append).await??;
            }
            Ok(state.1.load(Ordering::Relaxed))
        };
        serve(call).await
    };
    sim.files(Files::EXT4).host("db", main).with_faults([Fault::Crash]);
    add_clients(sim, Bug::None);
}

#[test]
fn a_closure_must_not_show_a_value_during_its_own_sync() {
    assert_finds("shown-in-closure", &["\"k\""], |sim| add_closure_store(sim, Moment::BeforeSync));
    assert_passes("shown-after-closure", |sim| add_closure_store(sim, Moment::AfterSync));
}

#[test]
fn an_update_that_two_threads_lose_at_a_yield_is_found() {
    assert_finds("lost-update", &["an update is lost"], |sim| {
        sim.host("app", async || Ok(())).step("add", async |(), _| {
            let count = Arc::new(AtomicU64::new(0));
            let add = |count: Arc<AtomicU64>| {
                let value = count.load(Ordering::Relaxed);
                thread::yield_now();
                count.store(value + 1, Ordering::Relaxed);
            };

            let [first, second] = [Arc::clone(&count), Arc::clone(&count)];
            tokio::join!(on_thread(move || add(first)), on_thread(move || add(second)));
            assert_eq!(count.load(Ordering::Relaxed), 2, "an update is lost");
            Ok(())
        });
    });
}
