//! Runs side by side, runs that are abandoned, and what a slow command says meanwhile.
//!
//! A boot that is slow never ends here, so a command that awaits it hangs on any machine.

use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

use crate::planted::planted;

const ENDLESS: &str = "while sleep 0.001; do :; done";

/// Logs a forbidden line at a restart, if it has two slots.
const BAD_RESTART: &str =
    "test -e $RUMORMILL_DATA/used && test $SLOTS = 2 && echo BUG; : > $RUMORMILL_DATA/used";

/// Returns a system file whose server is ready after this command.
fn format_system(boot: &str) -> String {
    format!(
        "settle = '1s'\npatience = '24h'\nlogs.never = ['^BUG']\nvary.SLOTS = [1000, 2]\n[roles.cache]\n\
         run = '{boot}; : > $TMPDIR/up; exec sleep 100000'\nready = 'until test -e $TMPDIR/up; do sleep 1; done'\n"
    )
}

fn system(boot: &str) -> Option<Workspace> {
    (!skip_without(&[TRACING])).then(|| Workspace::with("rumormill.toml", format_system(boot)))
}

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

#[test]
fn a_hunt_has_the_same_result_with_any_number_of_jobs() {
    let Some(workspace) = planted("service") else { return };
    let [one, many] = [1, 4].map(|jobs| {
        let hunt =
            "hunt --system service.toml --env BUG=no-sync --seeds 1..40 --fail-fast --budget 6runs --json";
        let result = run(&workspace, &format!("{hunt} --jobs {jobs}")).json();
        let small = workspace.read(result["failures"][0]["file"].as_str().unwrap());
        assert_eq!(workspace.shell("rm -r failures").code, 0);
        (result, small)
    });

    assert_eq!(one, many);
}

#[test]
fn the_time_of_a_hunt_holds_if_the_boot_or_the_preparation_takes_longer() {
    let Some(workspace) = system(ENDLESS) else { return };
    let prepare = format!("prepare = '{ENDLESS}'\n");
    for (prepare, option) in [("", ""), (&prepare, ""), ("", "--log-stderr")] {
        workspace.write("rumormill.toml", format_system(ENDLESS) + prepare);
        let output = run(&workspace, &format!("hunt {option} --for 1s --jobs 2"));
        assert_says(&output, 2, &["the time was over", "--for is too short"]);
        assert!(output.row("go on").contains("--jobs 2 --seed 0 --for "), "{output:?}");
    }
}

#[test]
fn the_budget_holds_if_a_candidate_takes_longer() {
    let Some(workspace) = system(BAD_RESTART) else { return };
    let found = run(&workspace, "hunt --seeds 0..12 --fail-fast --budget 0s --json").json();
    workspace.write("rumormill.toml", format_system(&format!("test $SLOTS = 2 || {ENDLESS}; {BAD_RESTART}")));

    let file = found["failures"][0]["file"].as_str().unwrap();
    let output = run(&workspace, &format!("shrink {file} --budget 3s --jobs 2"));
    assert_says(&output, 0, &["used up its budget", "SLOTS=2"]);
}

#[test]
fn fail_fast_does_not_wait_for_later_seeds() {
    let Some(workspace) = system(&format!("test $SLOTS = 2 && echo BUG || {ENDLESS}")) else { return };
    // The first of these seeds draws two slots, and the second one does not.
    let output = run(&workspace, "test --seeds 0..2 --fail-fast --jobs 2");
    assert_says(&output, 1, &["BUG"]);
}

#[test]
fn a_log_shows_progress_while_a_run_is_under_way() {
    let Some(workspace) = system(ENDLESS) else { return };
    let output = workspace.shell(
        "CI=true \"$RUMORMILL\" hunt --jobs 1 2> log &
         until grep '^after .*: running without faults' log; do kill -0 $! || exit 1; sleep 0.2; done
         kill $!; wait",
    );
    assert_says(&output, 0, &["running without faults"]);
}

#[test]
fn a_hunt_names_the_setting_that_a_failure_needs_and_logs_its_run() {
    let Some(workspace) = system(&format!("echo starts; {BAD_RESTART}")) else { return };
    let output = run(&workspace, "hunt --seeds 0..12 --fail-fast --log-stderr --logs logs");
    assert_says(&output, 1, &["needs kills, SLOTS=2", "[no faults] 0.000s cache: starts", "[failure 1] "]);
    assert!(workspace.read("logs/failure-1/cache.log").contains("BUG"));
}

#[test]
fn a_setting_is_not_needed_only_because_another_value_has_an_earlier_failure() {
    let Some(workspace) = system(BAD_RESTART) else { return };
    let found = run(&workspace, "hunt --seeds 0..12 --fail-fast --budget 0s --json").json();
    workspace.write("rumormill.toml", format_system(&format!("test $SLOTS = 2 || exit 1; {BAD_RESTART}")));

    let file = found["failures"][0]["file"].as_str().unwrap();
    let search = run(&workspace, &format!("shrink {file} --json")).json()["search"].take();
    assert!(search["is_minimal"] == true && search["needs"] == serde_json::json!([]), "{search}");
}

#[test]
fn a_run_of_the_calibration_is_not_counted_as_a_seed() {
    let Some(workspace) = system(&format!("SLOTS=2; {BAD_RESTART}")) else { return };
    assert_says(&run(&workspace, "hunt --seeds 0..2 --budget 0s"), 1, &["in 2 runs and 1 calibration run"]);
}

#[test]
fn a_note_says_if_python_compiles_many_modules_at_each_start() {
    if skip_without(&["python3"]) {
        return;
    }
    let Some(workspace) = system("python3 -S main.py") else { return };

    let mut imports = String::new();
    for number in 0..50 {
        workspace.write(&format!("part{number}.py"), "");
        imports += &format!("import part{number}\n");
    }

    workspace.write("main.py", imports);

    let test = "unset RUMORMILL_TEST_MODE; \"$RUMORMILL\" test --time-limit 1";
    assert_eq!(workspace.shell(test).stderr.matches("Python compiles more than").count(), 1);
    let other_value = workspace.shell("RUMORMILL_TEST_MODE=0 \"$RUMORMILL\" test --time-limit 1");
    assert!(other_value.stderr.contains("Python compiles"), "only 1 turns the mode of tests on");

    let compiled = workspace.shell(&format!("python3 -m compileall -q . && {test}"));
    assert!(compiled.code == 0 && !compiled.contains("Python compiles"), "{compiled:?}");
}
