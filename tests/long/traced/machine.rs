//! The machine of a node: what it cannot change, what it does not learn from the real one, and what a power
//! loss resets.
//!
//! Tests that try a change run in private namespaces, on mocks, so not even a defect lets them change the
//! real machine.

use support::{CommandOutput, NAMESPACES, OTHER_USERS, TRACING, Workspace, assert_says, skip_without};

use crate::traced::program_disks::{self, fault, run_script, script_command};

/// Returns a folder with a system whose two nodes run a script, and are ready when that has succeeded.
/// `./calls` is machine_calls.c.
fn system(keys: &str, script: &str) -> Option<Workspace> {
    if skip_without(&["cc", TRACING]) {
        return None;
    }

    let workspace = Workspace::with("calls.c", include_str!("../../fixtures/machine_calls.c"));
    assert_says(&workspace.shell("cc -o calls calls.c -lrt"), 0, &[]);
    workspace.write("node.sh", format!("{script}\n: > /run/ready; exec sleep 1000"));
    let role = "[roles.db]\ncount = 2\nrun = 'sh -e node.sh'\nready = 'test -e /run/ready'";
    workspace.write(
        "rumormill.toml",
        format!("time_limit = '4s'\nsettle = '1s'\nchecks.up = 'true'\n{keys}\n{role}"),
    );
    Some(workspace)
}

const TEST: &str = "\"$RUMORMILL\" test --log-stderr";

/// Runs a script as root, with its own mounts, host name, System V objects and network.
fn in_namespaces(workspace: &Workspace, script: &str) -> Option<CommandOutput> {
    workspace.write("outer.sh", script);
    (!skip_without(&["mount", NAMESPACES])).then(|| workspace.shell("unshare -rmuin sh -e outer.sh"))
}

#[test]
fn nodes_share_neither_abstract_sockets_nor_message_queues() {
    let Some(workspace) = system("", "./calls claim & sleep 0.1; ./calls claim") else { return };
    let lines = ["db0: ok ok", "db1: ok ok", "db0: EADDRINUSE EEXIST", "db1: EADDRINUSE EEXIST"];
    let Some(output) = in_namespaces(&workspace, TEST) else { return };
    assert_says(&output, 0, &lines);
}

#[test]
fn root_changes_no_name_setting_or_object_of_the_machine() {
    let script =
        "./calls rename new-$RUMORMILL_NODE; echo changed > /proc/sys/kernel/domainname; ./calls remove
                  echo $(uname -n) $(cat /proc/sys/kernel/hostname /etc/hostname)";
    let Some(workspace) = system("", script) else { return };
    let state = "cat /proc/sys/kernel/hostname /proc/sys/kernel/domainname /proc/sysvipc/shm";
    let outer = format!("./calls create; {state} > before; {TEST}; {state} | cmp before");
    let Some(output) = in_namespaces(&workspace, &outer) else { return };
    assert_says(&output, 0, &["db0: new-db0 new-db0 db0", "db1: new-db1 new-db1 db1", "db0: EINVAL"]);
}

#[test]
fn a_failed_boot_names_the_calls_that_were_refused() {
    let Some(workspace) = system("", "./calls refused") else { return };
    let Some(output) = in_namespaces(&workspace, TEST) else { return };

    assert!(
        output.code != 0 && output.stderr.contains("tried what rumormill refuses: mount, raw sockets"),
        "{output:?}"
    );
}

#[test]
fn all_sources_agree_on_the_number_of_processors() {
    let script =
        "echo counts $(nproc; nproc --all; getconf _NPROCESSORS_ONLN; grep -c ^processor /proc/cpuinfo
                  grep -c '^cpu[0-9]' /proc/stat; cd /sys/devices/system/cpu; ls -d cpu[0-9]* | wc -l)";

    for (key, counts) in [("", "counts 1 1 1 1 1 1"), ("processors = 40", "counts 40 40 40 40 40 40")] {
        let Some(workspace) = system(key, script) else { return };
        assert_says(&workspace.shell(TEST), 0, &[counts]);
    }

    let Some(workspace) = system("processors = 0", script) else { return };
    assert!(workspace.shell(TEST).stderr.contains("write a number from 1 to 64"));
    let Some(workspace) = program_disks::workspace() else { return };
    for options in ["", "--disk"] {
        assert_eq!(run_script(&workspace, script, &[], options), "counts 1 1 1 1 1 1\n");
    }
}

#[test]
fn a_saved_failure_has_the_same_digest_with_other_cores_and_another_resolver() {
    let script = "getconf _NPROCESSORS_ONLN > seen; cat /proc/cpuinfo /proc/self/mountinfo /etc/hosts /etc/resolv.conf >> seen
                  { sleep 2; ./calls send db1 \"$(cksum seen)\"; sleep 1; echo wrong; } &";
    let Some(workspace) = system("logs.never = ['^wrong']", script) else { return };
    let outer = format!(
        "{TEST} > /dev/null || true
         repeat() {{ \"$RUMORMILL\" run $(ls failures/*.json | head -1) --json > $1 || true; }}
         repeat plain.json
         mock() {{ cat > mock$1; mount --bind mock$1 $2; }}
         echo 0-63 | mock 1 /sys/devices/system/cpu/online
         cat /proc/cpuinfo /proc/cpuinfo | mock 2 /proc/cpuinfo
         echo 127.0.0.1 localhost db1 | mock 3 /etc/hosts
         printf 'nameserver 127.0.0.9\\nsearch a.test b.test\\n' | mock 4 /etc/resolv.conf
         repeat mocked.json"
    );

    let Some(output) = in_namespaces(&workspace, &outer) else { return };
    assert_says(&output, 0, &["db0: sent"]);
    let [plain, mocked] = ["plain.json", "mocked.json"]
        .map(|name| serde_json::from_str::<serde_json::Value>(&workspace.read(name)).unwrap());
    assert!(plain["digest"].is_string(), "{plain}");
    assert_eq!(plain["digest"], mocked["digest"]);
}

#[test]
fn the_control_group_has_no_limits_and_a_constant_use() {
    let script = "cd /sys/fs/cgroup; echo $(cat /proc/self/cgroup memory.max ../cgroup/memory.current; stat -fc %T .; pwd -P)";
    let Some(workspace) = system("", script) else { return };
    assert_says(&workspace.shell(TEST), 0, &["db0: 0::/ max 33554432 cgroup2fs /sys/fs/cgroup"]);
}

#[test]
fn only_whole_names_resolve_and_a_node_can_add_its_own() {
    let script = "./calls send n1.example.test x; ./calls send db1.example.test x; echo 10.0.1.1 db1.example.test >> /etc/hosts; ./calls send db1.example.test x";
    let Some(workspace) = system("", &format!("echo $({script})")) else { return };
    let Some(output) =
        in_namespaces(&workspace, &format!(": > mock; mount --bind mock /etc/hosts; {TEST}; test ! -s mock"))
    else {
        return;
    };
    assert_says(&output, 0, &["db0: sent unknown sent", "db1: sent unknown sent"]);
}

#[test]
fn a_node_without_a_disk_cannot_replace_the_hosts_of_the_machine() {
    let Some(workspace) = program_disks::workspace() else { return };
    let command = script_command(
        &workspace,
        "sed -i s/a/b/ /etc/hosts || rm /etc/hosts || cat /etc/hosts",
        &[],
        "--sockets --real-files",
    );

    let outer = format!(
        "mount -t tmpfs none /etc; echo mock > /etc/hosts; {command}; grep -x mock /etc/hosts; cat logs/n0.log"
    );
    let Some(output) = in_namespaces(&workspace, &outer) else { return };
    assert_says(&output, 0, &["Read-only", "ip6-localhost"]);
}

#[test]
fn emulated_files_cannot_be_spliced() {
    let Some(workspace) = program_disks::workspace() else { return };
    workspace.write(
        "copy.py",
        "import os\ntry: os.sendfile(os.pipe()[1], 0, None, 9)\nexcept OSError as error: print(error.errno)",
    );
    for options in ["", "--disk"] {
        let script = "python3 -S copy.py < /dev/urandom; python3 -S copy.py < /proc/uptime";
        assert_eq!(run_script(&workspace, script, &[], options), "22\n22\n");
    }
}

#[test]
fn a_power_loss_is_a_reboot_and_a_kill_is_not() {
    let Some(workspace) = program_disks::workspace() else { return };
    // The signal must end the sleep, although its deadline has passed on the real clock.
    let sleeper = "import signal, time; signal.signal(14, lambda *_: 0); signal.setitimer(0, 0.01); time.sleep(0.3); print('%.1f' % time.monotonic())";
    workspace.write("sleeper.py", sleeper);
    let script =
        "echo $(cat /proc/sys/kernel/random/boot_id; cut -d. -f1 /proc/uptime; python3 -S sleeper.py)";
    let faults = [fault(1, "kill"), fault(2, "crash"), fault(3, "kill"), fault(4, "wipe")];
    let log = run_script(&workspace, script, &faults, "--disk");
    let (ids, times): (Vec<&str>, Vec<&str>) = log.lines().filter_map(|line| line.split_once(' ')).unzip();
    assert_eq!(times, ["100000000 100000000.3", "100000001 100000001.4", "0 0.3", "1 1.3", "0 0.3"]);
    assert_eq!(ids.windows(2).map(|pair| pair[0] == pair[1]).collect::<Vec<_>>(), [true, false, true, false]);
}

#[test]
fn chroot_confines_paths_as_on_linux() {
    let script = "mkdir -p jail/sub; echo inner > jail/file; ln -s /file jail/sub/link; ./calls jail jail";
    let Some(workspace) = system("", &format!("{script}; test -e jail/new")) else { return };
    let Some(output) = in_namespaces(&workspace, &format!("{TEST}; test ! -e jail; {script} > native"))
    else {
        return;
    };
    assert_eq!(workspace.read("native"), "ENOENT ENOTDIR ok ok ok ok ENOENT ENOENT ok /sub\n");
    assert_says(&output, 0, &[&format!("db0: {}", workspace.read("native"))]);
}

/// The stock nginx listens on `[::]`, and the stock HAProxy calls `chroot`. Both then become other users.
#[test]
fn nginx_and_haproxy_serve_with_their_stock_configurations() {
    if skip_without(&[OTHER_USERS, "nginx", "haproxy", "curl", TRACING]) {
        return;
    }

    let system = r#"
        time_limit = "1s"
        settle = "0s"

        [roles.web]
        run = "nginx -g 'daemon off;'"

        [roles.proxy]
        after = ["web"]
        run = "mkdir -p /run/haproxy; exec haproxy -Ws -f /etc/haproxy/haproxy.cfg -f site.cfg"

        [checks]
        page = { on = "proxy", run = "curl -fsSI proxy:8080" }
    "#;

    let workspace = Workspace::with("rumormill.toml", system);
    // The stock file has no site, and a node has no syslog.
    workspace.write("site.cfg", "global\nno log\nlisten site\nno log\nbind :8080\nserver web web:80\n");

    assert_says(&workspace.shell(TEST), 0, &["200 OK", "server: nginx"]);
}

#[test]
fn a_program_has_the_name_of_its_link() {
    let Some(workspace) = system("", "ln -s /bin/sh worker; ./worker -c 'cat /proc/$$/comm; :'") else {
        return;
    };
    assert_says(&workspace.shell(TEST), 0, &["db0: worker"]);
}

#[test]
fn a_folder_can_be_listed_without_the_right_to_search_it() {
    let Some(workspace) = system("", "mkdir box; : > box/item; chmod 600 box; echo box/*") else { return };
    let Some(output) = in_namespaces(&workspace, &format!("unshare --map-user 1000 --map-group 1000 {TEST}"))
    else {
        return;
    };
    assert_says(&output, 0, &["db0: box/item"]);
}

#[test]
fn a_system_without_ptrace_is_taken_for_an_emulator() {
    let Some(workspace) = system("", "") else { return };
    let error = workspace.shell(&format!("./calls without-ptrace {TEST}")).stderr;
    assert!(error.contains("emulate") && !error.contains("yama"), "{error}");
}
