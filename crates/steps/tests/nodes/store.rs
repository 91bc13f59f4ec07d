//! A store with compare-and-set, in which one node owns each key. Its clients read, modify and write.

use std::collections::BTreeMap;

use rumormill::prelude::*;
use rumormill::test::{Client, Fault, Result, Sim};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, check, new_test};

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Bug {
    None,
    IgnoresExpectedValue,
    WritesDespiteConflict,
    NeverSyncs,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Request {
    Get { key: u64 },
    Put { key: u64, value: u64, expected: Option<u64> },
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Response {
    Found { value: Option<u64> },
    Stored,
    Conflict,
    Moved { owner: NodeId },
}

struct Store(BTreeMap<u64, u64>);

impl Node for Store {
    const DURABILITY: Durability = Durability::OnSync;

    type Workload = Api<Request, Response>;
    type Config = Bug;
    type Message = ();
    type Timer = ();
    type Durable = BTreeMap<u64, u64>;

    fn start(_: &Bug, values: Self::Durable, _: &mut Context<'_, Self>) -> Self {
        Store(values)
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let (Request::Get { key } | Request::Put { key, .. }) = request;
        let owner = ctx.nodes().iter().nth(key as usize % ctx.nodes().len()).expect("it is below the count");
        if owner != ctx.me() {
            return ctx.reply(call, Response::Moved { owner });
        }

        let bug = *ctx.config();
        let found = self.0.get(&key).copied();
        let Request::Put { value, expected, .. } = request else {
            return ctx.reply(call, Response::Found { value: found });
        };
        let is_accepted = found == expected || bug == Bug::IgnoresExpectedValue;
        if is_accepted || bug == Bug::WritesDespiteConflict {
            self.0.insert(key, value);
        }
        if bug != Bug::NeverSyncs {
            ctx.sync(&self.0);
        }
        ctx.reply(call, if is_accepted { Response::Stored } else { Response::Conflict });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &Self::Durable {
        &self.0
    }
}

async fn ask_owner(client: &Client<Store>, request: Request) -> Result<Response> {
    match client.call(request.clone()).await? {
        Response::Moved { owner } => client.at(owner).call(request).await,
        response => Ok(response),
    }
}

fn add_clients(sim: &mut Sim<Store>, key_count: u64) {
    sim.clients("app", 3, async |client| Ok(client)).step("modify", async move |client, step| {
        let key = step.random_below(key_count);
        let get = async || match ask_owner(client, Request::Get { key }).await? {
            Response::Found { value } => Ok(value),
            other => Err(format!("`Get` has returned {other:?}").into()),
        };
        let expected = step.register(key).read(get).await?;

        let put = async |value| {
            Ok(ask_owner(client, Request::Put { key, value, expected }).await? == Response::Stored)
        };
        step.register(key).compare_and_set(expected, put).await.map(drop)
    });
}

fn describe(sim: &mut Sim<Store>, bug: Bug) {
    sim.nodes(3, bug).tolerates(0);
    add_clients(sim, 2);
}

#[test]
fn a_correct_store_passes() {
    capture_notes(|| {
        assert_passes(new_test("store", |sim| describe(sim, Bug::None)));
    });
}

#[test]
fn a_lost_update_is_shrunk_to_one_node_and_two_clients() {
    capture_notes(|| {
        let test = new_test("lost-update", |sim| describe(sim, Bug::IgnoresExpectedValue));
        let message =
            assert_fails(test, &["an update of key", "Put key", "Stored", "`.seed(1)` makes the same runs"]);

        let header = message.lines().find(|line| line.trim_start().starts_with('n')).unwrap();
        let columns = header.split_whitespace().take_while(|word| *word != "●");
        assert_eq!(columns.count(), 3, "{message}");
        assert!(!message.contains("end-of-run"), "{message}");
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_refused_write_must_have_no_effect() {
    capture_notes(|| {
        assert_fails(
            new_test("refusal", |sim| describe(sim, Bug::WritesDespiteConflict)),
            &["had been refused"],
        );
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_saved_failure_fails_until_its_bug_is_fixed() {
    capture_notes(|| {
        assert_fails(
            new_test("unsynced", |sim| describe(sim, Bug::NeverSyncs)),
            &["node-failures/unsynced/"],
        );

        let again = |describe: fn(&mut Sim<Store>)| check(Test::new("unsynced", describe).seed(2), 1);
        let message = again(|sim| describe(sim, Bug::NeverSyncs)).unwrap();
        assert!(message.contains("  file    ") && !message.contains("  search  "), "{message}");

        let message = again(|sim| {
            sim.nodes(3, Bug::None);
            sim.clients("app", 3, async |client| Ok(client)).step("renamed", async |_, _| Ok(()));
        });
        assert!(message.as_ref().is_some_and(|it| it.contains("UNKNOWN")), "{message:?}");

        assert_eq!(again(|sim| describe(sim, Bug::None)), None);
    });
}

#[test]
fn a_fault_that_is_ruled_out_does_not_happen() {
    capture_notes(|| {
        assert_passes(new_test("without-crashes", |sim| {
            sim.nodes(3, Bug::NeverSyncs).tolerates(0).without_faults([Fault::Crash]);
            add_clients(sim, 2);
        }));
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_node_that_is_gone_forever_fails_a_test_that_tolerates_one() {
    capture_notes(|| {
        let test = new_test("gone-owner", |sim| {
            sim.nodes(3, Bug::None).tolerates(1);
            add_clients(sim, 1);
        });
        assert_fails(test, &["`modify` on app", "keeps failing", "no answer from n"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_scenario_file_supplies_the_network_and_the_faults() {
    capture_notes(|| {
        const LOSSY: &str =
            r#"{ "network": { "latency": { "constant": "3ms" }, "loss": 0.1 }, "nemesis": null }"#;
        assert_passes(new_test("lossy", |sim| describe(sim.scenario(LOSSY), Bug::NeverSyncs)));

        const WIPE: &str =
            r#"{ "faults": [{ "at": "5s", "for": "1s", "fault": { "wipe": ["n0"] } }], "nemesis": null }"#;
        assert_fails(new_test("wiped", |sim| describe(sim.scenario(WIPE), Bug::None)), &["FAIL", "disk"]);
    });
}
