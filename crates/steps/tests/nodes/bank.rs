//! What a test can say besides its steps, on a bank with a server and an auditor: a model, invariants,
//! settings, faults of one role, bounds and scripts.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use rumormill::cluster::secs;
use rumormill::node::{Role, Roles};
use rumormill::prelude::*;
use rumormill::test::{Client, Clients, Fault, Sim};
use rumormill::workload::model::Model;
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, find_panic, new_test};

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Bug {
    None,
    Overdraws,
    NeverSyncs,
    TellsAuditorOften,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Request {
    Transfer { from: usize, amount: i64 },
    Balances,
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Response {
    Moved { serial: u64 },
    TooPoor,
    Balances { cents: [i64; 2] },
}

/// The accounts begin with 10 cents each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Accounts {
    first_gain: i64,
    transfer_count: u64,
}

impl Accounts {
    fn transfer(&mut self, from: usize, amount: i64) -> Response {
        self.first_gain += if from == 0 { -amount } else { amount };
        self.transfer_count += 1;
        Response::Moved { serial: self.transfer_count }
    }
}

impl Model for Accounts {
    type Request = Request;
    type Response = Response;

    fn apply(&mut self, request: &Request) -> Response {
        let cents = [10 + self.first_gain, 10 - self.first_gain];
        match *request {
            Request::Transfer { from, amount } if cents[from] >= amount => self.transfer(from, amount),
            Request::Transfer { .. } => Response::TooPoor,
            Request::Balances => Response::Balances { cents },
        }
    }

    fn is_read(request: &Request) -> bool {
        matches!(request, Request::Balances)
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Count { transfers: u64 },
}

struct Server(Accounts);

impl Node for Server {
    const DURABILITY: Durability = Durability::OnSync;

    type Workload = Api<Request, Response>;
    type Config = Bug;
    type Message = Message;
    type Timer = ();
    type Durable = Accounts;

    fn start(_: &Bug, accounts: Accounts, _: &mut Context<'_, Self>) -> Self {
        Server(accounts)
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let bug = *ctx.config();
        let response = match request {
            Request::Transfer { from, amount } if bug == Bug::Overdraws => self.0.transfer(from, amount),
            _ => self.0.apply(&request),
        };
        if bug != Bug::NeverSyncs {
            ctx.sync(&self.0);
        }

        for _ in 0..if bug == Bug::TellsAuditorOften { 9 } else { 1 } {
            ctx.send_to_peers(usize::MAX, None, Message::Count { transfers: self.0.transfer_count });
        }
        ctx.reply(call, response);
    }

    fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &Accounts {
        &self.0
    }
}

impl Role for Server {
    const NAME: &'static str = "server";
}

struct Auditor(u64);

impl Node for Auditor {
    type Workload = Api<Request, Response>;
    type Config = Bug;
    type Message = Message;
    type Timer = ();
    type Durable = u64;

    fn start(_: &Bug, count: u64, _: &mut Context<'_, Self>) -> Self {
        Auditor(count)
    }

    fn on_message(&mut self, _: NodeId, Message::Count { transfers }: Message, _: &mut Context<'_, Self>) {
        self.0 = self.0.max(transfers);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &u64 {
        &self.0
    }
}

impl Role for Auditor {
    const NAME: &'static str = "auditor";
    const HAS_CLIENTS: bool = false;
}

type Bank = Roles<Server, Auditor>;

fn add_clients(sim: &mut Sim<Bank>) -> Clients<'_, Client<Bank>> {
    sim.clients("app", 2, async |client| Ok(client))
        .step("look", async |client, step| {
            step.call::<Accounts>(Request::Balances, async |request| client.call(request).await)
                .await
                .map(drop)
        })
        .step("move", async |client, step| {
            let request = Request::Transfer { from: step.random_below(2) as usize, amount: 7 };
            step.call::<Accounts>(request, async |request| client.call(request).await).await.map(drop)
        })
}

fn to_test(name: &str, bug: Bug) -> Test<Bank> {
    new_test(name, move |sim| {
        sim.nodes(2, bug);
        add_clients(sim);
    })
}

#[test]
fn a_right_bank_passes_with_bounds_and_a_wiped_auditor() {
    capture_notes(|| {
        assert_passes(new_test("bank", |sim| {
            sim.nodes(2, Bug::None).role::<Auditor>().with_faults([Fault::Wipe]);
            sim.max_messages_per_step(4);
            add_clients(sim).max_latency(Duration::from_millis(80));
        }));
    });
}

#[test]
fn a_model_judges_the_calls_in_the_words_of_the_user() {
    capture_notes(|| {
        let parts = ["Transfer { from: ", "returned Moved", "returns TooPoor", "/not-linearizable-"];
        assert_fails(to_test("overdraft", Bug::Overdraws), &parts);
    });
}

#[test]
fn the_faults_of_a_role_hit_only_that_role() {
    capture_notes(|| {
        let test = new_test("wiped-server", |sim| {
            sim.nodes(2, Bug::None).role::<Server>().with_faults([Fault::Wipe]);
            add_clients(sim);
        });
        assert_fails(test, &["no order of the operations", "disk"]);

        assert_passes(new_test("spared-server", |sim| {
            sim.nodes(2, Bug::NeverSyncs).role::<Server>().without_faults([Fault::Crash]);
            add_clients(sim);
        }));
    });
}

#[test]
fn an_invariant_of_the_test_sees_the_nodes_and_what_clients_know() {
    capture_notes(|| {
        let test = new_test("told", |sim: &mut Sim<Bank>| {
            sim.nodes(2, Bug::NeverSyncs);
            let told = Rc::new(Cell::new(0));
            let known = Rc::clone(&told);
            sim.always("no client is ahead", move |view| {
                view.nodes()
                    .filter_map(|(_, node)| node.as_role::<Server>())
                    .all(|server| server.0.transfer_count >= known.get())
            });

            sim.clients("app", 1, async |client| Ok(client)).step("move", async move |client, _| {
                if let Response::Moved { serial } =
                    client.call(Request::Transfer { from: 0, amount: 0 }).await?
                {
                    told.set(serial);
                }
                Ok(())
            });
        });
        assert_fails(test, &[r#"the invariant "no client is ahead""#, "/invariant-no-client-is-ahead-"]);
    });
}

#[test]
fn a_failure_keeps_and_names_the_setting_that_it_needs() {
    fn describe(sim: &mut Sim<Bank>, bugs: [Bug; 2]) {
        let bug = sim.choose("bug", bugs);
        sim.choose("unused", [1, 2, 3]);
        sim.nodes(2, bug);
        add_clients(sim);
    }

    capture_notes(|| {
        let rows = ["  with    bug=Overdraws, unused=1\n", "  needs   bug=Overdraws\n"];
        assert_fails(new_test("chosen", |sim| describe(sim, [Bug::None, Bug::Overdraws])), &rows);
        assert_fails(
            Test::new("chosen", |sim| describe(sim, [Bug::Overdraws, Bug::None])),
            &["FAIL", "  file    "],
        );
        assert_fails(
            Test::new("chosen", |sim| describe(sim, [Bug::None, Bug::NeverSyncs])),
            &["UNKNOWN", "no longer chooses bug=Overdraws"],
        );
    });
}

#[test]
fn a_step_that_is_slow_without_faults_fails() {
    capture_notes(|| {
        let test = new_test("slow-bank", |sim| {
            sim.nodes(2, Bug::None);
            add_clients(sim).max_latency(Duration::from_millis(20));
        });
        assert_fails(test, &["`move` on app", "without any fault, and `max_latency` allows 20 ms"]);
    });
}

#[test]
fn too_many_messages_fail_until_they_are_fewer() {
    fn describe(sim: &mut Sim<Bank>, bug: Bug) {
        sim.nodes(2, bug);
        add_clients(sim.max_messages_per_step(4));
    }

    capture_notes(|| {
        assert_fails(
            new_test("chatty", |sim| describe(sim, Bug::TellsAuditorOften)),
            &["messages for each step, which misses its bound, <=4", "/bound-on-messages-"],
        );
        Test::new("chatty", |sim| describe(sim, Bug::None)).assert_pass_within(Budget::Cases(1));
    });
}

fn count_audited(script: &rumormill::test::Script<Bank>) -> u64 {
    script.node(1).as_role::<Auditor>().expect("it is the auditor").0
}

#[test]
fn a_script_controls_single_messages_and_the_clients_of_its_test() {
    to_test("scripted", Bug::None).assert_script(|script| {
        let transfer =
            async |client: &mut Client<Bank>| client.call(Request::Transfer { from: 0, amount: 1 }).await;
        let spawned = script.spawn_on("app0", transfer);
        script.run_until(secs(1), |cluster| !cluster.in_flight().is_empty())?;
        let count = script.pick(|message| message.to == 1);
        script.hold_message(count);
        assert_eq!(script.wait(spawned)?, Response::Moved { serial: 1 });

        script.run_for(secs(1));
        assert_eq!(count_audited(script), 0);
        script.deliver_message(count);
        assert_eq!(count_audited(script), 1);

        script.lose_next_response("app1");
        let asked_at = script.now();
        assert!(script.on("app1", transfer).is_err());
        assert!(script.now().since(asked_at) >= secs(1));
        assert_eq!(count_audited(script), 2);
        Ok(())
    });
}

#[test]
fn the_steps_of_a_script_are_judged() {
    let play = |bug| {
        find_panic(|| {
            to_test("judged-script", bug).assert_script(|script| {
                script.take_step("app0", "move")?;
                script.crash(0);
                script.restart(0);
                script.take_step("app1", "look")
            });
        })
    };
    assert_eq!(play(Bug::None), None);
    assert!(play(Bug::NeverSyncs).is_some_and(|message| message.contains("Balances via app1 returned")));
}
