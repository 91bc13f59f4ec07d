//! Reads of files that a failing disk stops or cuts short.

use std::cell::Cell;
use std::io::{self, Read as _};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill_hosts::{Fault, Sim};

use crate::excuses::{assert_passes_without_warning, report};
use crate::{assert_says, new_test};

static CONTENTS: [u8; 20_000] = [1; 20_000];

/// Adds a host whose step loads a file of several pages, and another host that checks what it has got.
fn add_reader(sim: &mut Sim, load: fn() -> io::Result<Vec<u8>>) {
    let loaded_length = Rc::new(Cell::new(CONTENTS.len()));
    let checked_length = Rc::clone(&loaded_length);
    sim.host("db", async || Ok(std::fs::write("data", CONTENTS)?)).with_faults([Fault::FailingDisk]).step(
        "load",
        async move |(), _| {
            loaded_length.set(load()?.len());
            Ok(())
        },
    );
    sim.clients("app", 1, async |_| Ok(())).step("check", async move |(), _| {
        assert_eq!(checked_length.get(), CONTENTS.len(), "data is missing");
        Ok(())
    });
}

#[test]
fn a_step_may_return_the_error_of_a_read() {
    static HAS_FAILED: AtomicBool = AtomicBool::new(false);

    let load = || std::fs::read("data").inspect_err(|_| HAS_FAILED.store(true, Ordering::Relaxed));
    assert_passes_without_warning(&report(new_test("careful-reads", move |sim| add_reader(sim, load)), 12));
    assert!(HAS_FAILED.load(Ordering::Relaxed));
}

#[test]
fn an_error_is_no_empty_file() {
    let load = || Ok(std::fs::read("data").unwrap_or_default());
    let test = new_test("swallowed-read", move |sim| add_reader(sim, load));
    assert_says(Some(&report(test, 12)), &["data is missing", "reads data", "EIO"]);
}

#[test]
fn one_read_may_get_only_a_part_of_a_file() {
    let load = || {
        let mut bytes = vec![0; CONTENTS.len()];
        let count = std::fs::File::open("data")?.read(&mut bytes)?;
        Ok(bytes[..count].to_vec())
    };
    let test = new_test("single-read", move |sim| add_reader(sim, load));
    assert_says(Some(&report(test, 12)), &["data is missing", "a short read of"]);
}
