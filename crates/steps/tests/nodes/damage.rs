//! Damaged data, on a log in a file. Its records have checksums, and it drops a torn one at its end.

use std::io::Write as _;

use rumormill::fs::{self, File, OpenOptions};
use rumormill::node::{Files, halt};
use rumormill::prelude::*;
use rumormill::test::{Fault, Sim};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, check, new_test};

/// What the log does with a bad record before its last one.
#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Reaction {
    Halts,
    /// It takes that for the torn end.
    Truncates,
    /// It also halts at a torn end.
    AlwaysHalts,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Request {
    Append { value: u64 },
    Last,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Response {
    Last { value: Option<u64> },
}

const RECORD_BYTES: usize = 16;
const WORKS: &str = "the disk has no errors";

/// A record is a value and its checksum.
fn to_record(value: u64) -> Vec<u8> {
    [value.to_le_bytes(), (value + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_le_bytes()].concat()
}

fn read_record(bytes: &[u8]) -> Option<u64> {
    let value = u64::from_le_bytes(*bytes.first_chunk()?);
    (value < u64::MAX && to_record(value) == bytes).then_some(value)
}

struct Log {
    file: File,
    last: Option<u64>,
}

impl Node for Log {
    const DURABILITY: Durability = Durability::OnSync;
    const FILES: Files = Files::STRICT;

    type Workload = Api<Request, Response>;
    type Config = Reaction;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(reaction: &Reaction, (): (), _: &mut Context<'_, Self>) -> Self {
        let bytes = fs::read("log").unwrap_or_default();
        let values: Vec<_> = bytes.chunks(RECORD_BYTES).map_while(read_record).collect();
        let bad_count = bytes.chunks(RECORD_BYTES).len() - values.len();
        match (reaction, bad_count) {
            (Reaction::Halts, 2..) | (Reaction::AlwaysHalts, 1..) => halt("the log is damaged"),
            _ => {}
        }

        let file = OpenOptions::new().create(true).append(true).open("log").expect(WORKS);
        file.set_len((values.len() * RECORD_BYTES) as u64).expect(WORKS);
        file.sync_all().expect(WORKS);
        File::open(".").expect(WORKS).sync_all().expect(WORKS);
        Log { file, last: values.last().copied() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if let Request::Append { value } = request {
            self.file.write_all(&to_record(value)).expect(WORKS);
            self.file.sync_all().expect(WORKS);
            self.last = Some(value);
        }
        ctx.reply(call, Response::Last { value: self.last });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

fn to_test(name: &str, reaction: Reaction, faults: &'static [Fault]) -> Test<Log> {
    new_test(name, move |sim: &mut Sim<Log>| {
        sim.nodes(1, reaction).with_faults(faults.iter().copied());
        sim.clients("app", 1, async |client| Ok(client))
            .step("append", async |client, step| {
                let append = async |value| client.call(Request::Append { value }).await.map(drop);
                step.register("last").write(append).await.map(drop)
            })
            .step("read", async |client, step| {
                let read = async || client.call(Request::Last).await.map(|Response::Last { value }| value);
                step.register("last").read(read).await.map(drop)
            });
    })
}

#[test]
fn a_log_that_takes_damage_for_its_torn_end_fails_only_with_that_fault() {
    capture_notes(|| {
        assert_eq!(check(to_test("undamaged", Reaction::Truncates, &[]), 3), None);

        let test = to_test("truncating", Reaction::Truncates, &[Fault::Damage]);
        let message = assert_fails(test, &["synced byte", "of log at offset"]);
        assert_eq!(message.matches("synced byte").count(), 1, "{message}");

        // Only a third of the cases are likely to lose a write.
        let message = check(to_test("lost-write", Reaction::Truncates, &[Fault::LostWrite]), 100).unwrap();
        assert!(message.contains("(lost write)"), "{message}");
    });
}

#[test]
fn a_log_that_halts_after_damage_passes() {
    capture_notes(|| assert_passes(to_test("halting", Reaction::Halts, &[Fault::Damage, Fault::LostWrite])));
}

#[test]
fn a_halt_without_a_cause_fails() {
    capture_notes(|| {
        assert_fails(
            to_test("needless-halt", Reaction::AlwaysHalts, &[Fault::Damage]),
            &["halts: the log is damaged"],
        );
    });
}
