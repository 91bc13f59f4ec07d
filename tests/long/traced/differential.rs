//! Differential tests: a program in tests/fixtures/differential/ prints what it observes, natively and in
//! virtual time, and the lines must be equal. crates/linux/differences.md has the intended differences.
//!
//! A program includes `observe.h` or imports `observe.py`. It prints no measured time, because a native run
//! may be slow. It has [`VIRTUAL_SECONDS`] to finish, and uses only loopback addresses and its working
//! directory.

use support::{NAMESPACES, TRACING, Workspace, root, skip_without};

/// Length of a simulated run.
const VIRTUAL_SECONDS: u32 = 60;

/// Begins a line that differs from Linux on purpose. Such lines are not compared with the native run.
const ON_PURPOSE: &str = "~ ";

/// Makes the files that a program finds in its working directory.
const GIVE_FILES: &str = "rm -rf given; mkdir -p given/sub/deep; (cd given; printf 1 > a; echo 2 > sub/b; echo 3 > sub/deep/d; \
                          ln -s a link; printf '#!/bin/sh\\necho $0' > tool; chmod +x tool)";

/// The program that needs a machine with a loopback interface and no other.
const IPV6: &str = "ipv6.py";

/// The options of each simulated run of a program.
const WITH_AND_WITHOUT_SOCKETS: &[&str] = &["", "--sockets"];

/// Asserts that a program prints the same lines natively and with each of these options.
///
/// Returns, for each simulated run, the lines that begin with [`ON_PURPOSE`], without that mark.
/// Returns no run if the test is skipped.
#[track_caller]
fn assert_like_linux(file: &str, options_of_runs: &[&str]) -> Vec<Vec<String>> {
    let is_c = file.ends_with(".c");
    if skip_without(&[if is_c { "cc" } else { "python3" }, TRACING]) {
        return Vec::new();
    }

    let workspace = Workspace::new();
    let source = root().join("tests/fixtures/differential").join(file);
    let (program, arguments) = if is_c {
        let compiled = workspace.shell(&format!("cc -Wall -pthread -o program \"{}\"", source.display()));
        assert_eq!(compiled.code, 0, "{}", compiled.stderr);
        ("./program", String::new())
    } else {
        ("python3", format!("-B \"{}\"", source.display()))
    };

    let isolation = if file == IPV6 { "unshare -rn" } else { "" };
    let native =
        workspace.shell(&format!("{GIVE_FILES}; {isolation} {program} {arguments} --native < /dev/null"));
    assert!(native.code == 0 && native.stderr.ends_with("end\n"), "natively: {}", native.stderr);

    let mut lines_on_purpose = Vec::new();
    for options in options_of_runs {
        let output = workspace.shell(&format!(
            "rm -rf logs; {GIVE_FILES}; \"$RUMORMILL\" test -w echo --virtual --node-count 1 --rate 0.1 --time-limit {VIRTUAL_SECONDS} --logs logs \
             {options} --bin {program} -- {arguments}"
        ));

        let simulated = std::fs::read_to_string(workspace.path("logs/n0.log")).unwrap_or_default();
        let differences = list_differences(&native.stderr, &simulated);
        assert!(
            differences.is_empty(),
            "{file} {options}\n{differences}\n{}{}",
            output.stdout,
            output.stderr
        );

        let marked = simulated.lines().filter_map(|line| line.strip_prefix(ON_PURPOSE));
        lines_on_purpose.push(marked.map(str::to_owned).collect());
    }
    lines_on_purpose
}

/// Asserts that a C program prints the same lines under a fault as it does after `mock`, a script that runs
/// in private namespaces for mounts and the network.
#[track_caller]
fn assert_fault_like_linux(file: &str, fault: &str, mock: &str) {
    if skip_without(&["cc", "mount", TRACING, NAMESPACES]) {
        return;
    }

    let workspace = Workspace::new();
    let source = root().join("tests/fixtures/differential").join(file);
    workspace.write("native.sh", format!("top=$PWD\n{mock}\nexec \"$top/program\" --native"));
    let native = workspace.shell(&format!(
        "cc -Wall -pthread -o program \"{}\" && unshare -rmn sh -e native.sh",
        source.display()
    ));
    assert!(native.code == 0 && native.stderr.ends_with("end\n"), "natively: {}", native.stderr);

    let output = workspace.shell(&format!(
        "\"$RUMORMILL\" test -w echo --virtual --disk --sockets --node-count 1 --rate 0.1 --logs logs \
         --set 'faults=[{{\"at\": \"0s\", \"fault\": {fault}}}]' --bin ./program"
    ));

    let simulated = std::fs::read_to_string(workspace.path("logs/n0.log")).unwrap_or_default();
    let differences = list_differences(&native.stderr, &simulated);
    assert!(differences.is_empty(), "{differences}\n{output:?}");
}

/// Returns each pair of lines that differ, or an empty text.
fn list_differences(native: &str, simulated: &str) -> String {
    let [native, simulated] = [native, simulated]
        .map(|text| text.lines().filter(|line| !line.starts_with(ON_PURPOSE)).collect::<Vec<_>>());
    let mut differences = String::new();
    for index in 0..native.len().max(simulated.len()) {
        let [native, simulated] =
            [&native, &simulated].map(|lines| *lines.get(index).unwrap_or(&"(no line)"));
        if native != simulated {
            differences += &format!("   native: {native}\nsimulated: {simulated}\n");
        }
    }
    differences
}

#[test]
fn python_starts_signals_and_awaits_children() {
    assert_like_linux("children.py", WITH_AND_WITHOUT_SOCKETS);
}

#[test]
fn a_file_is_the_same_under_all_its_names() {
    assert_like_linux("file_names.py", &["", "--sockets", "--disk"]);
}

#[test]
fn a_simulated_disk_and_the_files_below_it_act_like_any_other() {
    assert_like_linux("files.py", &["--disk", "--disk=strict --sockets"]);
}

#[test]
fn tcp_connects_closes_and_resets() {
    for on_purpose in assert_like_linux("tcp.py", &["--sockets"]) {
        assert_eq!(on_purpose, ["unconnected ['OUT'] 1", "data after SHUT_RD b''"]);
    }
}

#[test]
fn ipv6_works_as_on_a_host_without_a_route() {
    if !skip_without(&[NAMESPACES]) {
        assert_like_linux(IPV6, &["--sockets"]);
    }
}

#[test]
fn a_program_gets_its_own_abstract_names_back() {
    assert_like_linux("abstract_names.py", &["--sockets", "--disk"]);
}

#[test]
fn udp_keeps_datagrams_and_reports_closed_ports() {
    assert_like_linux("udp.py", &["--sockets"]);
}

#[test]
fn multicasts_and_broadcasts_reach_the_same_sockets() {
    assert_like_linux("groups.py", &["--sockets"]);
}

#[test]
fn lists_of_sockets_have_only_those_of_the_node_with_repeatable_inodes() {
    for on_purpose in assert_like_linux("socket_lists.py", &["--sockets", "--disk --sockets"]) {
        assert_eq!(on_purpose, ["inode 2000000000"]);
    }
}

#[test]
fn socket_options_have_their_defaults_limits_and_effects() {
    assert_like_linux("socket_options.py", &["--sockets"]);
}

#[test]
fn signals_about_files_end_waits() {
    assert_like_linux("file_signals.c", WITH_AND_WITHOUT_SOCKETS);
}

#[test]
fn calls_write_no_other_memory_than_on_linux() {
    assert_like_linux("buffers.c", &["", "--sockets", "--disk --sockets"]);
}

#[test]
fn large_transfers_are_not_cut_short() {
    assert_like_linux("transfers.c", &["", "--sockets", "--disk"]);
}

#[test]
fn blocking_calls_end_for_the_same_reasons() {
    for lines in assert_like_linux("waits.c", WITH_AND_WITHOUT_SOCKETS) {
        assert_eq!(lines, ["futex_waitv: ETIMEDOUT", "futex_waitv: 1"]);
    }
}

#[test]
fn ids_are_consistent_and_the_same_in_every_run() {
    for ids in assert_like_linux("processes.c", WITH_AND_WITHOUT_SOCKETS) {
        assert_eq!(ids, ["4999999 8388608 12000005 12000006"]);
    }
}

#[test]
fn signals_are_delivered_with_their_senders() {
    assert_like_linux("signals.c", WITH_AND_WITHOUT_SOCKETS);
}

#[test]
fn clocks_timers_and_the_times_of_files_agree() {
    assert_like_linux("time.c", &["", "--sockets", "--disk"]);
}

#[test]
fn a_full_disk_cuts_a_write_short_and_refuses_the_next() {
    assert_fault_like_linux(
        "full_disk.c",
        r#"{"full_disk": {"nodes": ["n0"], "free": "12KiB"}}"#,
        "mkdir disk; mount -t tmpfs -o size=12k none disk; cd disk",
    );
}

#[test]
fn failed_lookups_give_the_same_errors() {
    let resolver = "mkdir etc; echo 'nameserver 127.0.0.53' > etc/resolv.conf; echo '127.0.0.1 localhost' > etc/hosts
                    echo 'hosts: files dns' > etc/nsswitch.conf; mount -t tmpfs none /var/run; mount --bind etc /etc";
    for (error, code) in [("servfail", 2), ("nxdomain", 3)] {
        let fault = format!(r#"{{"lookups": {{"nodes": ["n0"], "error": "{error}"}}}}"#);
        assert_fault_like_linux("lookups.c", &fault, &format!("{resolver}; export RCODE={code}"));
    }
}
