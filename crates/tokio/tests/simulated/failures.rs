//! Panics, endless loops, and what cannot be simulated.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;

use rumormill::cluster::ms;
use rumormill::run::{assert_seeds_pass, of, read};
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_tokio::prelude::*;
use tokio::sync::oneshot;
use tokio::task::{spawn_blocking, yield_now};

use crate::emulator::{new_own_command, skip_under_emulator};
use crate::script::{
    Message, ONE_REQUEST, assert_says, begin, catch_failure, report, run, sleep_ms, three_nodes,
};

#[test]
fn the_panic_of_a_detached_task_has_its_own_text_and_line() {
    let place = format!("{}:{}:", file!(), line!() + 1);
    let text = report(async |_| drop(tokio::spawn(async { panic!("nobody waits for this") })));
    assert_says(&text, &[&format!("n0 panicked at {place}"), "nobody waits for this"]);
}

#[test]
fn the_panic_of_a_blocking_task_has_its_own_text_and_line() {
    let place = format!("{}:{}:", file!(), line!() + 1);
    let text = report(async |_| drop(spawn_blocking(|| panic!("nobody waits for this"))));
    assert_says(&text, &[&format!("n0 panicked at {place}"), "nobody waits for this (in a blocking task)"]);
}

#[test]
fn a_caught_panic_fails_and_names_the_list() {
    let in_method = report(async |_| std::panic::catch_unwind(|| panic!("caught")).is_err());
    let in_task = report(async |_| {
        tokio::spawn(async { std::panic::catch_unwind(|| panic!("caught")).is_err() }).await.is_ok()
    });
    for text in [in_method, in_task] {
        assert_says(&text, &[&format!("n0 panicked at {}", file!()), "caught", "`ALLOWED_PANICS`"]);
    }
}

#[test]
fn a_panic_in_the_destructor_of_an_aborted_task_fails_the_run() {
    struct Guard;

    impl Drop for Guard {
        fn drop(&mut self) {
            panic!("half done");
        }
    }

    let text = report(async |_| {
        let task = tokio::spawn(async {
            let _guard = Guard;
            sleep_ms(1_000).await;
        });
        sleep_ms(10).await;
        task.abort();
    });
    assert_says(&text, &[&format!("n0 panicked at {}", file!()), "half done"]);
}

/// A node that handles the panics of two workers, and then makes the mistake that its setting names.
struct Supervisor;

impl AsyncNode for Supervisor {
    const ALLOWED_PANICS: &[&str] = &["a bad job"];

    type Workload = Echo;
    type Config = Option<String>;
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        assert!(spawn_blocking(|| panic!("a bad job: 1")).await.is_err());
        let result: Result<(), _> = tokio::spawn(async { panic!("a bad job: 2") }).await;
        match host.config().as_deref() {
            Some("the planted bug") => drop(tokio::spawn(panic_as_planted())),
            Some("not handled") => drop(tokio::spawn(async { result.expect("not handled") })),
            Some(text) => panic!("{text}"),
            None => assert!(result.is_err()),
        }
        Supervisor
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        Ok(Response::EchoOk { echo })
    }
}

#[test]
fn only_the_listed_panics_of_spawned_tasks_are_allowed() {
    fn supervise(mistake: Option<&str>) {
        let scenario = ONE_REQUEST.replace("null", &serde_json::json!(mistake).to_string());
        assert_seeds_pass::<Async<Supervisor>>(&scenario, 0..1);
    }

    supervise(None);
    for mistake in ["the planted bug", "not handled", "a bad job in `start`"] {
        assert_says(
            &catch_failure(|| supervise(Some(mistake))),
            &[&format!("panicked at {}", file!()), mistake],
        );
    }
}

const PLANTED_LINE: u32 = line!() + 2;
async fn panic_as_planted() {
    panic!("the planted bug")
}

#[track_caller]
fn assert_planted(text: &str) {
    assert_says(text, &[&format!("n0 panicked at {}:{PLANTED_LINE}:", file!()), "the planted bug", "seed 0"]);
}

/// Spawns idle tasks, each of which wakes all others when it is dropped.
async fn spawn_entangled(count: usize) {
    let mut senders: Vec<Vec<oneshot::Sender<()>>> = (0..count).map(|_| Vec::new()).collect();
    let mut all_receivers = Vec::new();
    for _ in 0..count {
        let mut receivers = Vec::new();
        for of_task in &mut senders {
            let (sender, receiver) = oneshot::channel();
            of_task.push(sender);
            receivers.push(receiver);
        }
        all_receivers.push(receivers);
    }

    for (senders, mut receivers) in senders.into_iter().zip(all_receivers) {
        tokio::spawn(poll_fn(move |cx| {
            let _owned = &senders;
            receivers.retain_mut(|receiver| Pin::new(receiver).poll(cx).is_pending());
            Poll::<()>::Pending
        }));
    }
    sleep_ms(10).await;
}

#[test]
fn tasks_that_wake_each_other_do_not_hide_a_panic() {
    assert_planted(&report(async |_| {
        spawn_entangled(3).await;
        panic_as_planted().await;
    }));
    assert_planted(&report(async |_| {
        spawn_entangled(3).await;
        tokio::spawn(panic_as_planted());
    }));
}

/// The watchdog ends the process, so this test starts itself again.
#[cfg(target_os = "linux")]
#[test]
fn an_abort_in_a_closure_has_its_node() {
    if skip_under_emulator("/proc shows the signals of the emulator") {
        return;
    }

    if std::env::var_os("ABORT_INSIDE").is_some() {
        report(async |_| spawn_blocking(|| std::process::abort()).await.is_ok());
    }

    let folder = tempfile::tempdir().unwrap();
    let mut test = new_own_command();
    test.args(["an_abort_in_a_closure", "--nocapture"]).env("ABORT_INSIDE", "1").current_dir(&folder);
    let output = test.output().unwrap();
    assert_says(
        &String::from_utf8_lossy(&output.stderr),
        &["FAIL", "n0 was handling", "aborted the process"],
    );
}

#[test]
fn a_task_that_is_always_ready_is_named() {
    async fn spin() {
        loop {
            yield_now().await;
        }
    }
    let place = format!("{}:{}:", file!(), line!() + 1);
    let text = catch_failure(|| _ = run(0, async |_| tokio::spawn(spin()).await));
    assert_says(&text, &[&format!("spawned at {place}"), "keeps running"]);
}

/// The watchdog ends the process, so this test starts itself again.
#[test]
fn a_task_that_never_yields_is_reported() {
    if std::env::var_os("NEVER_YIELD").is_some() {
        report(async |_| while std::hint::black_box(true) {});
    }

    let mut test = new_own_command();
    test.env("RUMORMILL_HANDLER_LIMIT", "1s");
    let output = test.args(["never_yields", "--nocapture"]).env("NEVER_YIELD", "1").output().unwrap();
    assert!(!output.status.success());
    assert_says(&String::from_utf8_lossy(&output.stderr), &["n0 was handling the request", "endless loop"]);
}

/// The watchdog ends the process, so this test starts itself again.
#[test]
fn a_blocking_closure_that_waits_for_a_task_is_named() {
    if skip_under_emulator("/proc shows the system calls of the emulator") {
        return;
    }

    if std::env::var_os("WAIT_FOR_TASK").is_some() {
        report(async |_| {
            let (sender, receiver) = oneshot::channel();
            spawn_blocking(|| receiver.blocking_recv());
            sleep_ms(10).await;
            sender.send(())
        });
    }

    let folder = tempfile::tempdir().unwrap();
    let mut test = new_own_command();
    test.env("RUMORMILL_HANDLER_LIMIT", "300ms").env("WAIT_FOR_TASK", "1").current_dir(&folder);
    let output = test.args(["waits_for_a_task", "--nocapture"]).output().unwrap();
    assert_says(&String::from_utf8_lossy(&output.stderr), &["FAIL", "for a closure of `spawn_blocking`"]);
}

#[test]
fn real_sockets_and_files_are_named() {
    let text = report(async |_| tokio::net::TcpListener::bind("127.0.0.1:0").await.is_ok());
    assert_says(&text, &["`tokio::net`", "`Host::listen`"]);

    let text = report(async |_| tokio::fs::metadata("Cargo.toml").await.is_ok());
    assert_says(&text, &["`tokio::fs`", "`Host::disk`"]);
}

#[test]
fn another_thread_that_wakes_a_task_is_named() {
    async fn spawn_waiter(_: Host<crate::script::Scripted>) -> oneshot::Sender<()> {
        let (sender, receiver) = oneshot::channel();
        tokio::spawn(async { tokio::join!(receiver, sleep_ms(100)) });
        sleep_ms(10).await;
        sender
    }
    fn wake_from_thread(sender: oneshot::Sender<()>) {
        std::thread::spawn(|| sender.send(())).join().unwrap().unwrap();
    }

    let during_handler = report(async |host| wake_from_thread(spawn_waiter(host).await));
    let between_handlers = catch_failure(|| {
        let mut cluster = three_nodes().start();
        wake_from_thread(begin(&mut cluster, 0, spawn_waiter).wait(&mut cluster));
        cluster.run_for(ms(200));
    });
    for text in [during_handler, between_handlers] {
        assert_says(&text, &["another thread has woken a task"]);
    }
}

#[tokio::test]
async fn a_simulation_inside_tokio_says_what_to_do() {
    assert_says(&catch_failure(|| run(0, async |_| ())), &["Use `#[test]`"]);
}

#[test]
fn a_wrong_use_of_the_host_is_reported_at_its_line() {
    let text = report(async |host| host.disk(|_| host.disk(|_| ())));
    assert_says(&text, &[&format!("panicked at {}", file!()), "`disk` is called inside `disk`"]);

    let text = report(async |host| host.call(NodeId(3), Message::Stored).await);
    assert_says(&text, &[&format!("panicked at {}", file!()), "n3 is not a node"]);
}

#[test]
fn a_single_run_says_that_its_repetitions_differ() {
    static STARTS: AtomicU64 = AtomicU64::new(1);
    struct Unseeded;

    impl AsyncNode for Unseeded {
        const AMBIENT: Ambient = Ambient::new(|_| {}, || {});

        type Workload = Echo;
        type Config = ();
        type Message = ();
        type Durable = ();

        async fn start(_: Host<Self>) -> Self {
            sleep_ms(STARTS.fetch_add(1, Ordering::Relaxed)).await;
            Unseeded
        }
    }

    let protocol = of::<Async<Unseeded>>();
    let summary = protocol.run(&read(protocol, "one", ONE_REQUEST).unwrap(), None, None);
    assert_says(&summary.warnings.concat(), &["not deterministic"]);
}

#[test]
fn the_first_message_of_each_variant_must_have_a_form_in_json() {
    let text = report(async |host| {
        for _ in 0..42 {
            host.send(NodeId(1), Message::Sleep(0));
        }
        host.send(NodeId(1), Message::Pairs([((1, 2), 3)].into()));
    });
    assert_says(&text, &["Pairs cannot be sent between processes"]);
}

#[test]
fn a_variant_may_have_a_name_that_maelstrom_reserves() {
    rumormill_node::wire::check_round_trip(&rumormill_tokio::Envelope::of_send(Message::Error)).unwrap();
}
