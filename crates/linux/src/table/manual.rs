//! Checks the list in `system-calls.md` against the table. `UPDATE_EXPECT=1` writes it.

use std::collections::BTreeMap;

use nix::libc::EPERM;

use super::row::{Condition, Row};
use super::{Owner, ROWS};

const HEADING: &str = "| calls | in virtual time |\n|---|---|\n";

/// Says what happens to a call. Returns `None` if it is left to the kernel without a stop.
fn describe(row: &Row) -> Option<String> {
    let columns = [&row.trap_in_any_run, &row.trap_with_disk, &row.trap_with_sockets];
    let runs = match columns.map(|condition| *condition != Condition::Never) {
        [false, false, false] => return None,
        [false, true, false] => "with `--disk`: ",
        [false, false, true] => "with `--sockets`: ",
        [false, true, true] => "with `--disk` or `--sockets`: ",
        [true, ..] => "",
    };

    let name_errno = |errno| if errno == EPERM { "EPERM" } else { "ENOSYS" };
    if let Some(errno) = row.errno_with_disk {
        let gap = match (row.owner, row.gap) {
            (Owner::Sockets(_), _) => ", and so with `--sockets`",
            (_, Some(_)) => "; otherwise they are real, and a failing run names them",
            (_, None) => "",
        };
        return Some(format!("with `--disk`: fail with {}{gap}", name_errno(errno)));
    }

    let treatment = match row.owner {
        Owner::Refused(errno) => {
            return Some(format!("fail with {}, and a failing run names them", name_errno(errno)));
        }
        Owner::Kernel if row.gap.is_some() => "are real, and a failing run names them",
        Owner::Kernel if row.awaited == super::Awaited::Unknown => "take and return virtual ids",
        Owner::Kernel | Owner::Sleeps(_) | Owner::Futexes(_) => "wait in virtual time",
        Owner::Machine(_) | Owner::Names(_) => "are answered by the simulator",
        Owner::Timers(_) | Owner::Timerfds(_) => "are timers in virtual time",
        Owner::Threads(_) | Owner::Signals(_) => "see only the node's processes, with virtual ids",
        Owner::Closing(_) | Owner::Users(_) => "are real, and the tracer follows them",
        Owner::Paths(_) | Owner::Files(_) | Owner::Objects(_) => "see the node's files, with virtual times",
        Owner::Transfers(_) | Owner::Copies(_) => "reach the node's disk, a simulated socket or a real file",
        Owner::Sockets(_) => "see the simulated network, and only the run's Unix sockets",
    };

    Some(format!("{runs}{treatment}"))
}

#[test]
fn the_manual_lists_each_trapped_call() {
    let mut names_by_text: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for row in ROWS {
        let Some(text) = describe(row) else { continue };
        let is_partial = row.case != Condition::Always
            && ROWS.iter().any(|other| {
                other.number == row.number
                    && (describe(other).is_none() || matches!(row.owner, Owner::Refused(_)))
            });

        let names = names_by_text.entry(text).or_default();
        names.push(format!("`{}`{}", row.name, if is_partial { " (some requests)" } else { "" }));
        names.dedup();
    }

    let lines: String =
        names_by_text.iter().map(|(text, names)| format!("| {} | {text} |\n", names.join(", "))).collect();
    let (introduction, _) = include_str!("system-calls.md").split_once(HEADING).unwrap();
    expect_test::expect_file!["system-calls.md"].assert_eq(&format!("{introduction}{HEADING}{lines}"));
}
