//! A machine that cannot carry out a run, for lack of memory, space or a right, ends the command with an
//! error and blames no node.
//!
//! Memory is only said to be short: the tests replace the files that report it, in a mount namespace of their
//! own.

use support::{CommandOutput, OTHER_USERS, TRACING, WITHOUT_PROC, Workspace, skip_without};

const TEST: &str =
    "\"$RUMORMILL\" test -w command --time-limit 1 --ready true --client true --server '. ./server.sh'";

/// Tests a server that begins with these commands, after `mounts` has changed what the machine looks like.
fn test_server(workspace: &Workspace, mounts: &str, server: &str, options: &str) -> CommandOutput {
    workspace.write("server.sh", format!("{server} && exec sleep 100"));
    workspace.write("test.sh", format!("set -e; {mounts}; exec {TEST} {options}"));
    workspace.shell("unshare -rm sh test.sh")
}

#[track_caller]
fn assert_is_error(workspace: &Workspace, output: &CommandOutput, words: &str) {
    assert!(output.code == 74 && output.stderr.contains(words), "{output:?}");
    assert!(!output.stdout.contains("FAIL") && !workspace.path("failures").exists(), "{output:?}");
}

fn format_meminfo(available_mib: u64) -> String {
    format!("MemTotal: 8000000 kB\nMemAvailable: {} kB\n", available_mib << 10)
}

#[test]
fn a_disk_does_not_take_the_last_memory_of_the_machine_or_of_a_container() {
    if skip_without(&[TRACING, WITHOUT_PROC]) {
        return;
    }

    let workspace = Workspace::with("meminfo", format_meminfo(300));
    // Of 4,000 MiB, 3,900 are used, and 200 of those by cached files.
    let group = "mount -t tmpfs none /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory; (cd /sys/fs/cgroup; \
        echo 4194304000 | tee memory.max > memory/memory.limit_in_bytes; \
        echo 4089446400 | tee memory.current > memory/memory.usage_in_bytes; \
        echo inactive_file 209715200 > memory.stat; echo total_inactive_file 209715200 > memory/memory.stat)";

    for (mounts, words) in [("mount --bind meminfo /proc/meminfo", "this machine"), (group, "this container")]
    {
        let allocate =
            |size| test_server(&workspace, mounts, &format!("fallocate -l {size} file"), "--node-count 1");
        assert_eq!(allocate("10MiB").code, 0);
        assert_is_error(&workspace, &allocate("100MiB"), words);
    }
}

#[test]
fn runs_that_fill_the_folder_of_the_disks_together_are_repeated_alone() {
    if skip_without(&[TRACING, WITHOUT_PROC]) {
        return;
    }
    let workspace = Workspace::new();
    let mounts = "mount -t tmpfs -o size=12m none /dev/shm; export TMPDIR=/dev/shm";
    let test = |options| test_server(&workspace, mounts, "dd if=/dev/zero of=file bs=256k count=28", options);
    let output = test("--node-count 1 --seeds 0..6 --jobs 3");
    assert_eq!(output.code, 0, "{output:?}");
    assert_is_error(&workspace, &test("--node-count 2 --seeds 0..6 --shrink"), "running out of space");
}

/// Tests a node that runs this script at its first request.
/// `file` stands for the file of /proc with that name, and the node can change it.
fn test_node(workspace: &Workspace, file: &str, script: &str) -> CommandOutput {
    let answer = r#"sed 's/.*"src": *\("[^"]*"\).*/{"src":"n0","dest":\1,"body":{"type":"init_ok","in_reply_to":1}}/;q'"#;
    workspace.write("node.sh", format!("{answer}; read -r _; {script}"));
    workspace.shell(&format!(
        "unshare -rm sh -c 'mount --bind {file} /proc/{file} && \
         exec \"$RUMORMILL\" test -w echo --node-count 1 --time-limit 1 --virtual --real-files --bin sh -- node.sh'"
    ))
}

#[test]
fn a_node_is_stopped_before_its_own_memory_fills_the_machine() {
    if skip_without(&[TRACING, WITHOUT_PROC]) {
        return;
    }
    let workspace = Workspace::with("meminfo", format_meminfo(4_000));
    workspace.write("low", format_meminfo(100));
    let output = test_node(&workspace, "meminfo", "cat low > meminfo; while :; do :; done");
    assert_is_error(&workspace, &output, "this machine is running out of memory");
}

#[test]
fn a_node_that_the_system_kills_for_lack_of_memory_has_not_failed() {
    if skip_without(&[TRACING, WITHOUT_PROC]) {
        return;
    }

    let workspace = Workspace::with("vmstat", "oom_kill 0\n");
    let output = test_node(
        &workspace,
        "vmstat",
        "read -r _ count < vmstat; echo oom_kill $((count + 1)) > vmstat; kill -9 $$",
    );
    assert_is_error(&workspace, &output, "killed a process for lack of memory");
}

#[test]
fn a_process_that_changes_its_user_needs_a_capability() {
    if skip_without(&["python3", TRACING, OTHER_USERS]) {
        return;
    }
    for server in ["setpriv --reuid 65534 true", "python3 -c 'import os; os.setuid(65534)'"] {
        let workspace = Workspace::with("server.sh", format!("{server} && exec sleep 100"));
        assert_eq!(workspace.shell(&format!("{TEST} --node-count 1")).code, 0);
        let output = workspace.shell(&format!("setpriv --bounding-set -sys_ptrace {TEST} --node-count 1"));
        assert_is_error(&workspace, &output, "--cap-add SYS_PTRACE");
    }
}

#[test]
fn a_process_that_forbids_core_dumps_needs_no_capability() {
    if skip_without(&["python3", TRACING, OTHER_USERS]) {
        return;
    }
    let server =
        "python3 -c 'import ctypes, socket; ctypes.CDLL(None).prctl(4, 0, 0, 0, 0); socket.socket()'";
    let workspace = Workspace::with("server.sh", format!("{server} && exec sleep 100"));
    let output = workspace.shell(&format!("setpriv --bounding-set -sys_ptrace {TEST} --node-count 1"));
    assert_eq!(output.code, 0, "{output:?}");
}
