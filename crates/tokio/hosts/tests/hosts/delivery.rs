//! The judge of delivery: right senders that must pass, and broken ones that must fail for the right promise.

use std::collections::BTreeSet;

use rumormill_hosts::probes::{find_problem, limit_shrinking, run_calmly};
use rumormill_hosts::{Budget, Channel, Promise, Result, Sim, Test};
use tokio::net::UdpSocket;
use tokio::sync::mpsc::{self, UnboundedReceiver};
use tokio::time::{sleep, timeout};

use crate::{SECOND, assert_says, check, new_test};

const ALL: [Promise; 3] = [Promise::AtLeastOnce, Promise::AtMostOnce, Promise::InOrder];

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    NeverRetries,
    KeepsDuplicates,
}

async fn receive(channel: Channel, bug: Bug) -> Result {
    let socket = UdpSocket::bind("0.0.0.0:7").await?;
    let mut seen = BTreeSet::new();
    let mut bytes = [0; 8];
    loop {
        let (_, from) = socket.recv_from(&mut bytes).await?;
        if seen.insert(bytes) || bug == Bug::KeepsDuplicates {
            channel.record_receipt(u64::from_be_bytes(bytes));
        }
        socket.send_to(&bytes, from).await?;
    }
}

/// Sends one message after another, each until it is confirmed.
async fn forward(socket: UdpSocket, mut queue: UnboundedReceiver<u64>, bug: Bug) {
    while let Some(message) = queue.recv().await {
        let mut reply = [0; 8];
        while reply != message.to_be_bytes() {
            _ = socket.send_to(&message.to_be_bytes(), "db:7").await;
            let confirmation = async {
                while reply != message.to_be_bytes() {
                    _ = socket.recv(&mut reply).await;
                }
            };
            if timeout(SECOND, confirmation).await.is_err() && bug == Bug::NeverRetries {
                break;
            }
        }
    }
}

fn add_queue(sim: &mut Sim, promises: &[Promise], bug: Bug) {
    let channel = sim.channel("jobs", promises.iter().copied());
    sim.host("db", async move || receive(channel, bug).await);
    let connect = async move |_| {
        let (sender, queue) = mpsc::unbounded_channel();
        tokio::spawn(forward(UdpSocket::bind("0.0.0.0:0").await?, queue, bug));
        Ok(sender)
    };
    sim.clients("app", 2, connect).step("send", async move |queue, step| {
        channel.record_send(step.id());
        queue.send(step.id())?;
        channel.record_ack(step.id());
        Ok(())
    });
}

fn search_queue(name: &str, promises: &'static [Promise], bug: Bug, case_count: u32) -> Option<String> {
    find_problem(Test::new(name, move |sim| add_queue(sim, promises, bug)), Budget::Cases(case_count))
}

#[test]
fn a_right_queue_with_two_senders_passes() {
    assert_eq!(check(new_test("right-queue", |sim| add_queue(sim, &ALL, Bug::None)), 6), None);
}

#[test]
fn a_loss_and_a_duplicate_break_only_their_own_promises() {
    let loss = search_queue("loss", &[Promise::AtLeastOnce, Promise::AtMostOnce], Bug::NeverRetries, 30);
    assert_says(loss.as_deref(), &["`jobs` loses a message", "has never arrived"]);
    assert_eq!(search_queue("loss", &[Promise::AtMostOnce], Bug::NeverRetries, 3), None);

    let duplicate = search_queue("duplicate", &ALL, Bug::KeepsDuplicates, 30);
    assert_says(duplicate.as_deref(), &["`jobs` repeats a message", "at db"]);
    let promises = &[Promise::AtLeastOnce, Promise::InOrder];
    assert_eq!(search_queue("duplicate", promises, Bug::KeepsDuplicates, 3), None);
}

/// Adds a host that sends the messages 1 to 3, and receives these.
fn add_script(sim: &mut Sim, receipts: &'static [u64]) {
    let channel = sim.channel("jobs", ALL);
    sim.host("app", async move || {
        for message in 1..=3 {
            channel.record_send(message);
            channel.record_ack(message);
        }
        for message in receipts {
            sleep(SECOND / 10).await;
            channel.record_receipt(*message);
        }
        Ok(())
    });
}

#[test]
fn one_broken_promise_does_not_hide_another() {
    let test = limit_shrinking(new_test("all-broken", |sim| add_script(sim, &[3, 1, 1])), 5);
    let expected = [
        "FAIL  `jobs` reorders messages: app received message 1 after message 3",
        "FAIL  `jobs` repeats a message: message 1",
        "FAIL  `jobs` loses a message: message 2",
    ];
    assert_says(check(test.clone(), 1).as_deref(), &expected);
    assert_says(check(test, 1).as_deref(), &expected);
}

#[test]
fn a_message_that_overlaps_two_others_does_not_hide_their_disorder() {
    let test = new_test("overlap", |sim| {
        let channel = sim.channel("jobs", ALL);
        sim.host("app", async move || {
            channel.record_send(2);
            for message in [1, 3] {
                channel.record_send(message);
                channel.record_ack(message);
            }
            channel.record_ack(2);

            for message in [3, 2, 1] {
                channel.record_receipt(message);
            }
            Ok(())
        });
    });
    assert_says(check(limit_shrinking(test, 5), 1).as_deref(), &["received message 1 after message 3"]);
}

#[test]
fn a_gap_is_a_loss_and_no_disorder() {
    let message = check(new_test("gap", |sim| add_script(sim, &[1, 3])), 1).unwrap();
    assert!(message.contains("loses a message: message 2") && !message.contains("reorders"), "{message}");
}

#[test]
fn a_message_that_was_never_sent_fails() {
    let message = run_calmly(Test::new("invented", |sim| add_script(sim, &[1, 2, 3, 4])));
    assert_says(message.as_deref(), &["invents a message", "message 4", "`record_send`"]);
}

#[test]
fn the_last_steps_do_not_push_a_stuck_message_through() {
    let message = run_calmly(Test::new("stuck", |sim| {
        let channel = sim.channel("jobs", ALL);
        sim.clients("app", 1, async |_| Ok(None)).step("send", async move |held, step| {
            channel.record_send(step.id());
            channel.record_ack(step.id());
            if let Some(earlier) = held.replace(step.id()) {
                channel.record_receipt(earlier);
            }
            Ok(())
        });
    }));
    assert_says(message.as_deref(), &["loses a message"]);
}

#[test]
fn a_task_that_sends_forever_passes() {
    let message = run_calmly(Test::new("endless", |sim| {
        let channel = sim.channel("jobs", ALL);
        let main = async move || {
            tokio::spawn(async move {
                for message in 1..=u64::MAX {
                    channel.record_send(message);
                    channel.record_ack(message);
                    if message > 1 {
                        channel.record_receipt(message - 1);
                    }
                    sleep(SECOND / 2).await;
                }
            });
            Ok(())
        };
        sim.host("app", main).step("idle", async |(), _| Ok(()));
    }));
    assert_eq!(message, None);
}

#[test]
fn a_channel_without_messages_proves_nothing() {
    let test = new_test("unused-channel", |sim| {
        sim.channel("jobs", ALL);
        sim.host("app", async || Ok(())).step("idle", async |(), _| Ok(()));
    });
    assert_says(check(test, 1).as_deref(), &["UNKNOWN", "no message on the channel `jobs`"]);
}

#[test]
#[should_panic(expected = "UNKNOWN")]
fn a_search_that_proves_nothing_is_not_taken_for_one_without_a_problem() {
    let test = Test::new("unproven", |sim| {
        sim.channel("jobs", ALL);
        sim.host("app", async || Ok(())).step("idle", async |(), _| Ok(()));
    });
    find_problem(test, Budget::Cases(1));
}

/// Adds a worker that takes this time for each job of its queue, and may drop one.
fn add_slow_worker(sim: &mut Sim, time: std::time::Duration, dropped_job: Option<usize>) {
    let jobs = sim.channel("jobs", [Promise::AtLeastOnce]);
    let worker = sim.host("app", async move || {
        let (queue, mut waiting) = tokio::sync::mpsc::unbounded_channel();
        tokio::spawn(async move {
            for number in 0.. {
                let Some(id) = waiting.recv().await else { break };
                if dropped_job != Some(number) {
                    jobs.record_receipt(id);
                }
                tokio::time::sleep(time).await;
            }
        });
        Ok(queue)
    });
    worker.step("push", async move |queue, step| {
        jobs.record_send(step.id());
        queue.send(step.id())?;
        jobs.record_ack(step.id());
        Ok(())
    });
}

#[test]
fn a_run_goes_on_while_messages_arrive() {
    // The 300 jobs of a run take 100 minutes.
    let slow = new_test("slow-worker", |sim| add_slow_worker(sim, 20 * SECOND, None));
    assert_eq!(check(slow, 1), None);

    let lossy = Test::new("lossy-worker", |sim| add_slow_worker(sim, 20 * SECOND, Some(20)));
    assert_says(find_problem(lossy, Budget::Cases(1)).as_deref(), &["`jobs` loses a message"]);
}
