//! Rolling upgrades of a counter. Each flaw is a way in which its second version does not fit the first.

use rumormill::node::Data;
use rumormill::prelude::*;
use rumormill::test::{Encoding, Fault, Sim};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::set::{Repair, Set};
use crate::{assert_fails, assert_passes, check, new_test};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Request {
    Raise { to: u64 },
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Response {
    Done,
}

/// A format of the highest number so far, on disk and in messages.
trait Format: Data + Default {
    fn new(highest: u64) -> Self;
    fn highest(&self) -> u64;
}

macro_rules! format_with {
    ($name:ident { $(#[$attribute:meta])* $field:ident $(, $(#[$more:meta])* $other:ident)? }) => {
        #[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
        struct $name {
            $(#[$attribute])*
            $field: u64,
            $($(#[$more])* $other: u64,)?
        }

        impl Format for $name {
            fn new(highest: u64) -> Self {
                $name { $field: highest, $($other: 0)? }
            }
            fn highest(&self) -> u64 {
                self.$field
            }
        }
    };
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

format_with!(First { highest });
format_with!(WithOptionalField {
    highest,
    #[serde(default)]
    epoch
});
format_with!(WithRequiredField { highest, epoch });
format_with!(Renamed {
    #[serde(alias = "highest")]
    max
});
format_with!(SilentlyRenamed {
    #[serde(default)]
    max
});

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message<Wire> {
    Share(Wire),
}

struct Counter<Disk, Wire>(Disk, std::marker::PhantomData<Wire>);

impl<Disk: Format, Wire: Format> Counter<Disk, Wire> {
    fn raise(&mut self, to: u64) {
        self.0 = Disk::new(self.0.highest().max(to));
    }
}

impl<Disk: Format, Wire: Format> Node for Counter<Disk, Wire> {
    type Workload = Api<Request, Response>;
    type Config = ();
    type Message = Message<Wire>;
    type Timer = ();
    type Durable = Disk;

    fn start(_: &(), disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_secs(1));
        Counter(disk, std::marker::PhantomData)
    }

    fn on_request(&mut self, Request::Raise { to }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.raise(to);
        ctx.reply(call, Response::Done);
    }

    fn on_message(&mut self, _: NodeId, Message::Share(wire): Self::Message, _: &mut Context<'_, Self>) {
        self.raise(wire.highest());
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(usize::MAX, None, Message::Share(Wire::new(self.0.highest())));
        ctx.set_timer((), Span::from_secs(1));
    }

    fn durable(&self) -> &Disk {
        &self.0
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts("it never falls", |node| node.0.highest(), |old, new| old <= new)
            .always("each member is seen", |view| {
                view.nodes().count() + view.down_nodes().count() == view.members().len()
            })
    }
}

type Rollout<Disk, Wire> = Upgrade<Counter<First, First>, Counter<Disk, Wire>>;

fn to_test<Disk: Format, Wire: Format>(name: &str, versions: Versions<(), ()>) -> Test<Rollout<Disk, Wire>> {
    new_test(name, move |sim: &mut Sim<Rollout<Disk, Wire>>| {
        sim.nodes(3, versions.clone())
            .converges(|node| node.either(|old| old.0.highest(), |new| new.0.highest()));
        sim.clients("app", 1, async |client| Ok(client)).step("raise", async |client, step| {
            client.call(Request::Raise { to: step.id() }).await.map(drop)
        });
    })
}

#[test]
fn a_renamed_field_survives_an_upgrade_but_no_rollback() {
    capture_notes(|| {
        let versions = Versions::new((), ());
        assert_passes(to_test::<Renamed, WithOptionalField>("upgrade", versions.clone()));
        assert_fails(
            to_test::<Renamed, WithOptionalField>("rollback", versions.with_rollbacks()),
            &["the old version cannot read the stored state", "`max`", "starts as the new version"],
        );
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_rollback_needs_an_old_version_that_knows_the_new_field() {
    capture_notes(|| {
        let versions = Versions::new((), ()).with_rollbacks();
        assert_fails(
            to_test::<WithOptionalField, First>("unknown-field", versions.clone()),
            &["the old version cannot read the stored state", "`epoch`", "#[serde(default)]"],
        );

        format_with!(Prepared {
            highest,
            #[serde(default, skip_serializing_if = "is_zero")]
            epoch
        });
        assert_passes(to_test::<Prepared, First>("prepared", versions.clone()));

        type Cured = Upgrade<Counter<Prepared, First>, Counter<WithOptionalField, First>>;
        assert_passes(new_test("known-field", move |sim: &mut Sim<Cured>| {
            sim.nodes(1, versions.clone());
            sim.clients("app", 1, async |client| Ok(client)).step("raise", async |client, step| {
                client.call(Request::Raise { to: step.id() }).await.map(drop)
            });
        }));
    });
}

#[test]
fn versions_exchange_the_encoding_that_the_test_names() {
    struct Unreadable;

    impl Encoding for Unreadable {
        fn convert<T: Data>(_: &impl Data) -> Result<T, Box<dyn std::error::Error>> {
            Err("a stray byte".into())
        }
    }

    capture_notes(|| {
        type Rollout = Upgrade<Counter<First, First>, Counter<First, WithOptionalField>, Unreadable>;
        let to_test = |name, versions: Versions<(), ()>| {
            new_test(name, move |sim: &mut Sim<Rollout>| {
                sim.nodes(2, versions.clone());
            })
        };
        assert_fails(to_test("encoding", Versions::new((), ())), &["cannot read `Share", "a stray byte"]);
        assert_passes(to_test("dropped", Versions::new((), ()).drop_unreadable_messages()));
    });
}

#[test]
fn a_message_that_the_new_version_cannot_read_fails() {
    capture_notes(|| {
        assert_fails(
            to_test::<First, WithRequiredField>("new-field", Versions::new((), ())),
            &["the new version cannot read `Share", "`epoch`", "starts as the new version"],
        );
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_message_that_is_misread_keeps_the_versions_apart() {
    capture_notes(|| {
        type Lenient = Upgrade<Counter<First, SilentlyRenamed>, Counter<First, OptionalFirst>>;
        format_with!(OptionalFirst {
            #[serde(default)]
            highest
        });

        let test = new_test("misread", |sim: &mut Sim<Lenient>| {
            sim.nodes(2, Versions::new((), ()))
                .converges(|node| node.either(|old| old.0.highest, |new| new.0.highest));
            sim.clients("app", 1, async |client| Ok(client)).step("raise", async |client, step| {
                client.call(Request::Raise { to: step.id() }).await.map(drop)
            });
        });
        assert_fails(test, &["the nodes do not converge", "starts as the new version"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn an_upgrade_without_restarts_proves_nothing() {
    capture_notes(|| {
        let test = new_test("no-upgrade", |sim: &mut Sim<Upgrade<Set, Set>>| {
            sim.nodes(2, Versions::new(Repair::Periodic, Repair::Periodic))
                .without_faults([Fault::Kill, Fault::Crash]);
            sim.workload();
        });
        assert!(check(test, 20).is_some_and(|report| report.contains("no node has run the new version")));
    });
}
