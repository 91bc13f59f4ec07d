//! Hosts and other threads share stdout, but none gets the text of another.

use std::io::{Write as _, stdout};

use rumormill_hosts::Test;
use rumormill_hosts::internal::check_script;

use crate::{assert_says, is_in_own_process, run_in_own_process};

#[test]
fn an_unfinished_line_stays_with_its_writer() {
    if !is_in_own_process() {
        let output = run_in_own_process("stdout::an_unfinished_line_stays_with_its_writer", &[]);
        let text = String::from_utf8_lossy(&output.stdout);
        assert_says(Some(&text), &["begun outside, ended outside\n", "1 passed"]);
        return assert!(!text.contains("by a host"), "{text}");
    }

    stdout().write_all(b"begun outside, ").unwrap();
    let test = Test::new("lines", |sim| {
        sim.host("db", async || Ok(stdout().write_all(b"ended by a host\nbegun by a host")?));
    });
    check_script(test, async |_| Ok(())).unwrap();
    stdout().write_all(b"ended outside\n").unwrap();
}
