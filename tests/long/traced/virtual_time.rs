//! What programs see in virtual time: the clock, random numbers, and their child processes.

use support::{CommandOutput, ROOT, TRACING, Workspace, skip_without};

use crate::traced::program_disks::{run_script, script_command, workspace};

/// Tests a Python program of tests/fixtures under `broadcast`, with two nodes, and with these further
/// options.
fn broadcast(options: &str, program: &str) -> CommandOutput {
    Workspace::new().shell(&format!(
        "exec \"$RUMORMILL\" test --verbose -w broadcast --node-count 2 --topology total --latency 5 --rate 5 --time-limit 1 --virtual \
         {options} --bin python3 -- \"{ROOT}\"/tests/fixtures/{program}"
    ))
}

/// The clock moves by 2 us for each read, however long a node computes in between.
#[test]
fn virtual_time_ignores_cpu_time() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let sent = |case: &str| {
        let output = broadcast("--log-net-send", &format!("reads_clock.py {case}"));
        assert_eq!(output.code, 0, "{output:?}");
        let lines = output.stderr.lines().filter(|line| line.contains("\"tell\"")).map(str::to_owned);
        lines.collect::<Vec<_>>()
    };

    let computes = sent("computes");
    assert!(
        !computes.is_empty() && computes.iter().all(|line| line.contains("e-06, \"now\"")),
        "{computes:?}"
    );

    let waits = sent("waits");
    assert!(!waits.is_empty() && waits.iter().all(|line| line.contains("\"took\": 0.02")), "{waits:?}");
    assert_eq!(waits, sent("waits"));
}

/// Returns the command that tests a source of tests/fixtures/id_sources.py.
fn ids_command(options: &str, source: &str) -> String {
    format!(
        "\"$RUMORMILL\" test --verbose -w unique-ids --node-count 2 --rate 3 --virtual {options} --bin python3 -- \"{ROOT}\"/tests/fixtures/id_sources.py {source}"
    )
}

fn ids(source: &str) -> CommandOutput {
    Workspace::new().shell(&ids_command("--time-limit 2", source))
}

#[test]
fn random_files_child_processes_and_spinning_threads_give_the_same_run_twice() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    for source in ["random_files", "children", "worker_pool", "spinning", "long_output"] {
        let runs = [ids(source), ids(source)];
        assert!(runs[0].code == 0 && !runs[0].contains("WARN"), "{source}: {runs:?}");
        assert_eq!(runs[0].stdout, runs[1].stdout, "{source}");
    }
}

#[test]
fn storms_exits_and_real_random_numbers_are_named() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    for (source, code, text) in [
        ("storm", 1, "message storm"),
        ("thread_exits", 1, "exit status: 7"),
        ("kernel_uuid", 0, "random/uuid"),
    ] {
        let output = ids(source);
        assert!(output.code == code && output.contains(text), "{output:?}");
    }
}

/// Runs tests/fixtures/bursts.py. n0 gets a request every 100 ms, and n1 is paused for `pause`.
fn run_bursts(pause: &str, bursts: &str) -> CommandOutput {
    let operation = |index: u32| {
        format!(r#"{{ "at": "{index}00ms", "node": "n0", "request": {{ "type": "echo", "echo": "a" }} }}"#)
    };

    let scenario = format!(
        r#"{{ "name": "bursts", "nodes": 2, "protocol": {{ "echo": {{}} }}, "network": {{ "latency": "10ms" }}, "settle": "0s",
              "workload": {{ "echo": {{ "time_limit": "1s" }} }}, "operations": [{}],
              "faults": [{{ "at": "50ms", "for": "{pause}", "fault": {{ "pause": ["n1"] }} }}] }}"#,
        (1..10).map(operation).collect::<Vec<_>>().join(", ")
    );

    Workspace::with("s.json", scenario).shell(&format!(
        "\"$RUMORMILL\" run --verbose s.json --virtual --bin python3 -- \"{ROOT}\"/tests/fixtures/bursts.py {bursts}"
    ))
}

#[test]
fn inputs_that_waited_for_a_paused_node_do_not_hide_a_storm() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let output = run_bursts("100ms", "500x0 10200x0");
    assert!(output.code == 1 && output.contains("more than 10096 messages are in flight"), "{output:?}");
}

#[test]
fn bytes_that_wait_for_a_paused_node_are_limited() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let output = run_bursts("950ms", &["40x1000000"; 8].join(" "));
    assert!(output.code == 1 && output.contains("more than 256 MiB of messages"), "{output:?}");
}

#[test]
fn the_first_signal_ends_the_runs_of_a_program() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let test = ids_command("--time-limit 20000 --seeds 0..4 --log-stderr", "endless");
    let workspace = Workspace::with("log", "");
    let output = workspace
        .shell(&format!("{test} 2> log & until grep -q running log; do sleep 0.1; done; kill $!; wait $!"));
    assert!(workspace.read("log").contains("interrupted: 0 of 4 seeds were run, 0 failed"), "{output:?}");
}

#[test]
fn the_random_device_of_cpp_and_the_time_stamp_counter_are_virtual() {
    if skip_without(&["c++", TRACING]) {
        return;
    }

    let source = r#"#include <cstdio>
        #include <random>
        int main(int count, char **) {
            unsigned number = std::random_device()();
            if (count > 9) while (!__builtin_ia32_rdrand32_step(&number)) {}
            fprintf(stderr, "%u %llu\n", number, __builtin_ia32_rdtsc());
            while (getchar() != EOF) {}
        }"#;

    let workspace = Workspace::with("node.cpp", source);
    assert_eq!(workspace.shell("c++ -mrdrnd node.cpp").code, 0);
    let test = "\"$RUMORMILL\" test --verbose -w echo --node-count 1 --time-limit 1 --virtual --log-stderr --bin ./a.out --seed";
    let [first, again, other] = [1, 1, 2].map(|seed| workspace.shell(&format!("{test} {seed}")));
    assert!(first.stderr == again.stderr && first.stderr != other.stderr, "{first:?} {again:?} {other:?}");
    assert!(first.contains("contains the instruction RDRAND"), "{first:?}");
}

#[test]
fn every_thread_sees_itself_on_processor_0() {
    let Some(workspace) = workspace().filter(|_| !skip_without(&["taskset"])) else { return };
    let script = "python3 -S -c 'import ctypes, os; libc, cpu = ctypes.CDLL(None), ctypes.c_int(7); \
                  libc.syscall(309, ctypes.byref(cpu), None, None); print(libc.sched_getcpu(), cpu.value, os.sched_getaffinity(0))'
                  taskset -c 9999 true 2> /dev/null || echo refused
                  grep Cpus_allowed_list /proc/self/status";
    let last = "$(grep Cpus_allowed_list /proc/self/status | grep -o '[0-9]*$')";
    workspace.shell(&format!("taskset -c {last} {}", script_command(&workspace, script, &[], "")));
    assert_eq!(workspace.read("logs/n0.log"), "0 0 {0}\nrefused\nCpus_allowed_list:\t0\n");
}

#[test]
fn a_thread_does_not_spin_while_another_sleeps_for_its_reads_of_the_clock() {
    const PROGRAM: &str = r#"
        #include <pthread.h>
        #include <sched.h>
        #include <stdio.h>
        #include <time.h>
        static volatile int reads;
        static void *read_clock(void *unused) {
          for (; reads < 3000; reads++) time(NULL);
          return unused;
        }
        int main(void) {
          pthread_t reader;
          int polls = 0;
          pthread_create(&reader, NULL, read_clock, NULL);
          for (; reads < 3000; polls++) sched_yield();
          printf("%d", polls);
        }"#;

    let Some(workspace) = workspace().filter(|_| !skip_without(&["cc"])) else { return };
    workspace.write("poll.c", PROGRAM);
    workspace.shell("cc -pthread -o poll poll.c");
    let polls: u32 = run_script(&workspace, "./poll; echo", &[], "").trim().parse().unwrap();
    assert!((1..100).contains(&polls), "{polls}");
}

#[test]
fn a_thread_that_spins_on_the_clock_does_not_starve_another() {
    let Some(workspace) = workspace().filter(|_| !skip_without(&["cc"])) else { return };
    let program = r#"
        #include <pthread.h>
        #include <stdio.h>
        #include <time.h>
        static void *spin(void *unused) { for (;;) time(NULL); }
        static void *work(void *unused) {
          time_t start = time(NULL);
          for (int reads = 0; reads < 3000; reads++) time(NULL);
          printf("%ld\n", time(NULL) - start);
          return unused;
        }
        int main(void) {
          pthread_t spinner, worker;
          pthread_create(&spinner, NULL, spin, NULL);
          pthread_create(&worker, NULL, work, NULL);
          return pthread_join(worker, NULL);
        }"#;

    workspace.write("spin.c", program);
    workspace.shell("cc -pthread -o spin spin.c");
    assert_eq!(run_script(&workspace, "./spin", &[], ""), "0\n");
}
