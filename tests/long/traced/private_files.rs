//! What a node with a disk or with simulated sockets can reach of the machine.
//! Each test aims only at files and sockets that it creates.

use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener};

use support::{CommandOutput, Workspace, few_or_many};

use crate::traced::program_disks::{fault, run_script, script_command, workspace};

/// Returns the names, permissions, link counts, sizes and times of all that is in a folder.
fn describe(workspace: &Workspace, folder: &str) -> String {
    workspace.shell(&format!("find '{folder}' -printf '%p %m %n %s %T@ %C@\\n'")).stdout
}

#[test]
fn random_operations_give_the_results_of_linux_and_leave_the_real_tree_unchanged() {
    let Some(workspace) = workspace() else { return };
    let recording = workspace.shell(&format!("python3 -S random_files.py record 0 {}", few_or_many(20, 500)));
    assert_eq!(recording.code, 0, "{recording:?}");
    let before = describe(&workspace, "real");
    run_script(&workspace, "python3 -S random_files.py replay", &[], "--disk");
    assert!(before.contains("real/19/top"), "{before}");
    assert_eq!(describe(&workspace, "real"), before);
}

#[test]
fn a_private_file_stays_private_by_each_route() {
    let Some(workspace) = workspace() else { return };
    let in_var = tempfile::tempdir_in("/var/tmp").unwrap();
    let var = in_var.path().display();
    let home = workspace.path("real");
    let real = home.display();
    let setup = format!(
        "mkdir real; cd real; mkdir a b c d; echo old | tee a/f b/f c/f {var}/f; cp /bin/readlink d; mkfifo d/pipe; \
         ln -s {var} to-var; ln -s {real}/a {var}/absolute; ln -s ../../..{real}/b {var}/relative"
    );
    assert_eq!(workspace.shell(&setup).code, 0);

    let before = [describe(&workspace, "real"), describe(&workspace, &var.to_string())];
    let script = format!(
        "echo 1 >> /usr/..{var}/f; echo 2 >> {real}/to-var/f; echo 3 >> /proc/self/root{var}/f
         (cd /; echo 4 >> .{var}/f); echo $(cat {var}/f)
         echo 4 >> {var}/absolute/f; echo $(cat {real}/a/f)
         echo 5 >> $(realpath {var}/relative)/f; echo $(cat {var}/relative/f)
         ln -s {real}/c $RUMORMILL_DATA/own; rm $RUMORMILL_DATA/own/f
         touch $(dirname $(real/d/readlink /proc/self/exe))/new; ls real/d/new
         echo 6 > real/d/pipe & cat real/d/pipe"
    );

    assert_eq!(run_script(&workspace, &script, &[], "--disk"), "old 1 2 3 4\nold 4\nold 5\nreal/d/new\n6\n");
    assert_eq!([describe(&workspace, "real"), describe(&workspace, &var.to_string())], before);
}

#[test]
fn no_link_can_replace_a_folder_of_the_disk() {
    let Some(workspace) = workspace() else { return };
    workspace.shell("mkdir real; echo old > real/only-in-this-test");
    let real = workspace.path("real");
    let before = describe(&workspace, "real");
    let script = format!(
        "set +e; ln -s {0} $RUMORMILL_DATA/link; rmdir $TMPDIR /simdisk/shm
         ln -s {0} /simdisk/shm; mv -T $RUMORMILL_DATA/link $TMPDIR; mkdir $TMPDIR
         echo new > /tmp/only-in-this-test; sync; echo started",
        real.display()
    );

    let log = run_script(&workspace, &script, &[fault(1, "crash")], "--disk");
    assert_eq!(describe(&workspace, "real"), before);
    assert_eq!(log.matches("started").count(), 2, "{log}");
}

#[test]
fn all_names_of_a_file_of_the_machine_share_one_copy_also_after_a_crash() {
    let Some(workspace) = workspace() else { return };
    workspace.shell("mkdir far; echo old > a; ln a b; ln a far/c");
    let script = "if test -e a; then echo new >> a; rm a; sync; echo unsynced > b; touch unsynced; \
                  else stat -c %h far/c; cmp b far/c; echo newer > far/c; cat b; fi";
    assert_eq!(run_script(&workspace, script, &[fault(1, "crash")], "--disk"), "2\nnewer\n");
    assert_eq!(workspace.read("a"), "old\n");
}

#[test]
fn a_node_reaches_no_unix_socket_of_the_machine() {
    let Some(workspace) = workspace() else { return };
    let home = workspace.path("link").parent().unwrap().display().to_string();
    std::os::unix::fs::symlink(&home, workspace.path("link")).unwrap();
    let addresses = |name: &str| {
        let path = format!("{home}/{name}");
        [SocketAddr::from_pathname(&path).unwrap(), SocketAddr::from_abstract_name(&path).unwrap()]
    };
    let listeners = addresses("stream").map(|address| UnixListener::bind_addr(&address).unwrap());
    let receivers = addresses("datagrams").map(|address| UnixDatagram::bind_addr(&address).unwrap());

    for (options, errors) in [
        ("--sockets", "ECONNREFUSED"),
        ("--disk", "ECONNREFUSED ENOENT"),
        ("--sockets --disk", "ECONNREFUSED ENOENT"),
    ] {
        let log = run_script(&workspace, &format!("python3 -S unix_sockets.py others {home}"), &[], options);
        assert_eq!(log, format!("{errors} 1\n"), "{options}");
    }

    for (listener, receiver) in listeners.iter().zip(&receivers) {
        listener.set_nonblocking(true).and(receiver.set_nonblocking(true)).unwrap();
        assert!(listener.accept().is_err() && receiver.recv(&mut [0]).is_err());
    }
}

#[test]
fn a_node_reaches_its_own_unix_sockets_by_paths_of_full_length() {
    let Some(workspace) = workspace() else { return };
    workspace.shell("mkdir real");
    let real = workspace.path("real").display().to_string();
    for (options, folders) in
        [("--sockets", format!(". @{real}")), ("--disk", format!("real $RUMORMILL_DATA /tmp {real} @{real}"))]
    {
        let log = run_script(&workspace, &format!("python3 -S unix_sockets.py own {folders}"), &[], options);
        assert_eq!(log, "tsmmmr\n".repeat(folders.split(' ').count()), "{options}");
    }
}

#[test]
fn a_boot_undoes_the_changes_in_run_and_a_restart_does_not() {
    let Some(workspace) = workspace() else { return };
    let folder = format!("/run/rumormill-test-{}", std::process::id());
    let script = format!("mkdir -p {folder}; echo x >> {folder}/starts; sync; echo $(cat {folder}/starts)");
    let faults = [fault(1, "kill"), fault(2, "crash"), fault(3, "crash")];
    assert_eq!(run_script(&workspace, &script, &faults, "--disk"), "x\nx x\nx\nx\n");
}

#[test]
fn a_change_outside_the_disk_is_named_also_without_a_sync() {
    let Some(workspace) = workspace() else { return };
    let file = workspace.path("file").display().to_string();
    for (script, is_named) in [
        (format!("echo >> {file}"), true),
        (format!("chmod 600 {file}"), true),
        (format!("rm {file}"), true),
        (
            format!("cat {file} > /dev/null; echo >> file; mkdir -p $(dirname {file}); rm -f {file}.none"),
            false,
        ),
    ] {
        workspace.write("file", "");
        let output = workspace.shell(&script_command(&workspace, &script, &[], "--disk --real-files"));
        assert_eq!(output.code, 0, "{output:?}");
        assert_eq!(output.contains("outside its simulated disk"), is_named, "{script}: {output:?}");
        assert_eq!(output.contains(&file), is_named, "{script}: {output:?}");
    }
}

/// Tests a system file with two nodes and a client, which run these scripts.
/// Only the folder `shared` is real.
#[track_caller]
fn test_system(workspace: &Workspace, node: &str, client: &str) -> CommandOutput {
    workspace.write("node.sh", format!("{node}\nexec sleep 1000"));
    workspace.write("client.sh", client);
    workspace.write(
        "rumormill.toml",
        "real_paths = ['shared']\n[roles.a]\ncount = 2\nrun = 'sh -e node.sh'\nready = 'true'\n\
         [clients]\nrun = 'sh -e client.sh'\nworkload = 'command'\n",
    );

    let output = workspace.run(["test"]);
    assert_eq!(output.code, 0, "{output:?}");
    output
}

#[test]
fn with_a_system_file_each_node_changes_its_own_copy_of_all_but_the_real_paths() {
    let Some(workspace) = workspace() else { return };
    workspace.shell("mkdir private shared; echo old > private/file; ln -s ../private shared/link");
    let private = workspace.path("private");
    let before = describe(&workspace, "private");
    let script = format!(
        "echo 1 >> {0}/file; echo 2 >> shared/link/file; (cd shared; echo 3 >> ../private/file)
         mkdir {0}/new; chmod 700 {0}; mv {0} {0}-moved; echo $(cat {0}-moved/file) >> {0}-moved/../shared/log",
        private.display()
    );
    let output = test_system(&workspace, &script, &script);
    assert_eq!(workspace.read("shared/log"), "old 1 2 3\n".repeat(3));
    assert_eq!(describe(&workspace, "private"), before);
    assert!(!output.contains("shared"), "{output:?}");
}

#[test]
fn with_a_system_file_random_operations_leave_the_real_tree_unchanged() {
    let Some(workspace) = workspace() else { return };
    workspace.shell(&format!("python3 -S random_files.py record 0 {}", few_or_many(10, 500)));
    let before = describe(&workspace, "real");
    test_system(&workspace, "", "python3 -S random_files.py replay");
    assert_eq!(describe(&workspace, "real"), before);
}

#[test]
fn with_a_system_file_programs_keep_their_names_and_see_no_other_disk() {
    let Some(workspace) = workspace() else { return };
    let script =
        "mkdir shared; echo $(pwd -P) $(cat /proc/$$/comm) $(ls /dev/shm | grep rumormill-disk) > shared/log";
    test_system(&workspace, "", script);
    assert_eq!(workspace.read("shared/log"), "/simroot/_6/_5/_4/_3/_2/_1/_project sh\n");
}

#[test]
fn a_listing_follows_the_creation_and_removal_of_a_real_path() {
    let Some(workspace) = workspace() else { return };
    let script = "test -z $(ls | grep shared); mkdir shared; test -n \"$(ls | grep shared)\"; rmdir shared; test -z $(ls | grep shared)";
    test_system(&workspace, "", script);
}
