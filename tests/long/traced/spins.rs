//! Threads that never make a system call: those that spin are parked, and other loops are named.

use support::{Workspace, assert_says, skip_without};

use crate::traced::program_disks::{script_command, workspace};

/// Returns a folder in which `./spin` is spinners.c, compiled with these options.
fn compile(options: &str) -> Option<Workspace> {
    let workspace = workspace()?;
    if skip_without(&["cc"]) {
        return None;
    }
    workspace.write("spin.c", include_str!("../../fixtures/spinners.c"));
    assert_says(&workspace.shell(&format!("cc {options} -pthread -o spin spin.c")), 0, &[]);
    Some(workspace)
}

/// Returns what the program prints in a run in which no thread is preempted.
fn spin(workspace: &Workspace, way: &str) -> String {
    let output = workspace.shell(&script_command(workspace, &format!("./spin {way}"), &[], ""));
    assert!(output.code == 0 && !output.contains("without a system call"), "{way}: {output:?}");
    workspace.read("logs/n0.log")
}

#[test]
fn a_spinning_thread_rests_without_its_lock_until_it_gets_work_or_a_signal() {
    for options in ["-O0", "-O2"] {
        let Some(workspace) = compile(options) else { return };
        for (way, expected) in
            [("mutex", "0 0 0 30 ms\n"), ("spinlock", "0 0 0 30 ms\n"), ("signal", "30 ms\n")]
        {
            assert_eq!(spin(&workspace, way), expected, "{options} {way}");
        }
    }
}

#[test]
fn a_thread_always_rests_at_the_same_instruction() {
    let Some(workspace) = compile("-O0") else { return };
    for _ in 0..3 {
        assert_eq!(spin(&workspace, "flag"), "4 4 4 30 ms\n");
    }
}

#[test]
fn a_loop_that_counts_in_memory_or_in_a_vector_register_is_not_parked() {
    let Some(workspace) = compile("-O2") else { return };
    assert_eq!(spin(&workspace, "count"), "0 ms\n");
}

#[test]
fn a_thread_that_nothing_releases_for_a_second_gets_a_warning_and_keeps_no_lock() {
    let Some(workspace) = compile("-O2") else { return };
    let output = workspace.shell(&script_command(&workspace, "./spin mutex slowly", &[], ""));
    assert_says(&output, 0, &["n0 has a thread that spun for a second"]);
    assert_eq!(workspace.read("logs/n0.log"), "0 0 0 4500 ms\n");
}

#[test]
fn an_endless_loop_is_named_although_it_reads_the_clock() {
    let Some(workspace) = compile("-O2") else { return };
    let output = workspace.shell(&script_command(&workspace, "./spin crawl", &[], ""));
    assert_says(&output, 1, &["a thread of spin never waits"]);
}
