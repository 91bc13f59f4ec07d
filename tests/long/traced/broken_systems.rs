//! A table of systems: no broken one gets a clean pass, and no correct one fails, with any workload, size and
//! command.
//!
//! tests/fixtures/broken_server.c has a switch for each behaviour. To add a behaviour, a load or a command,
//! add a line to its list. To add a column, give [`Cell`] a field, and `list_cells` a line. A seeded sample
//! runs by default, and every cell with RUMORMILL_THOROUGH=1.

use std::sync::LazyLock;

use rumormill::rng::Key;
use rumormill_node::base::hash::stable_hash;
use support::{CommandOutput, TRACING, Workspace, few_or_many, skip_without};

mod clients;
mod nodes;
mod saved_failures;
mod slowness;

/// Whether a behaviour is a defect.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Nature {
    Broken,
    Correct,
    /// It is correct as long as another node serves.
    Follower,
}

/// The nodes that show the behaviour.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Place {
    First,
    Last,
    All,
}

/// Lists the behaviours, and makes a test of each. So several machines can divide the table.
macro_rules! behaviours {
    ($($test:ident: $name:literal, $nature:ident;)*) => {
        const BEHAVIOURS: &[(&str, Nature)] = &[$(($name, Nature::$nature)),*];

        mod verdicts {
            $(#[test]
            fn $test() {
                super::assert_verdicts($name, super::Nature::$nature);
            })*
        }
    };
}

// The server also knows `looping`. A run with it takes 30 s of CPU time, so it has tests of its own.
behaviours! {
    healthy: "healthy", Correct;
    slow_to_start: "slow-to-start", Correct;
    slow_to_answer: "slow-to-answer", Correct;
    rejects_duplicates: "rejects-duplicates", Correct;
    dies_of_duplicates: "dies-of-duplicates", Correct;
    only_leader_answers: "only-leader-answers", Correct;
    refusing: "refusing", Follower;
    refusing_writes: "refusing-writes", Follower;
    dead: "dead", Broken;
    hanging: "hanging", Broken;
    hanging_writes: "hanging-writes", Broken;
    failing: "failing", Broken;
    forgetful: "forgetful", Broken;
    crashing: "crashing", Broken;
    crash_looping: "crash-looping", Broken;
}

const OWN_LOAD: &str = "requests = './system load'\n[checks]\nkept = './system check'";
const LOAD_WITHOUT_FINAL_WRITE: &str = "requests = './system short-load'\n[checks]\nkept = './system check'";
const HTTP_LOAD: &str = "http = 7000\ntimeout = '300ms'\nsend = ['POST /set $ID', 'GET /set']\n[checks]\nkept.once_in = 'GET /set'";
const FLOW_LOAD: &str = "http = 7000\ntimeout = '300ms'\n\
    login = [{ send = 'POST /login', keep.SESSION = 'header:Session' }]\nheaders.Session = '$SESSION'\n\
    send = [[{ send = 'POST /set $ID', keep.URL = 'header:Location' }, 'GET $URL']]\n\
    [checks]\nkept.once_in = 'GET /set'";

/// The ends of the system file.
const LOADS: &[&str] = &[
    OWN_LOAD,
    LOAD_WITHOUT_FINAL_WRITE,
    HTTP_LOAD,
    FLOW_LOAD,
    "workload = 'g-set'",
    "workload = 'lin-kv'",
    "workload = 'unique-ids'",
];

/// Options with which every server is restarted.
const FAULTS: &str = "--nemesis kill-all --nemesis-interval 0.5 --nemesis-delay 1";

/// Shell commands, in which `$FAULTS` and `$SEED` are set.
const COMMANDS: &[&str] = &[
    "$RUMORMILL test $FAULTS --seed $SEED",
    // A hunt chooses its own victims, so an upgrade makes sure that every server is restarted.
    "sed -i '/^restart/a upgrade = \"./system server\"' rumormill.toml
     $RUMORMILL hunt $FAULTS --seeds $SEED..$((SEED + 1)) --budget 0s --jobs 1",
    "sed 's/^AFFECTED.*/AFFECTED = \"\"/' rumormill.toml >healthy.toml
     $RUMORMILL test --system healthy.toml $FAULTS --seed $SEED --save saved.json >/dev/null || exit 99
     $RUMORMILL regress saved.json --system rumormill.toml --neighbours 1 --jobs 1",
];

#[derive(Clone, Copy, Debug)]
struct Cell {
    behaviour: &'static str,
    nature: Nature,
    place: Place,
    node_count: u32,
    load: &'static str,
    command: &'static str,
}

/// The executable of the fixture.
static PROGRAM: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let workspace = Workspace::with("system.c", include_str!("../../fixtures/broken_server.c"));
    let output = workspace.shell("cc -o system system.c");
    assert_eq!(output.code, 0, "{}", output.stderr);
    std::fs::read(workspace.path("system")).unwrap()
});

/// Returns a folder with a system, or `None` if this machine cannot run it.
/// `affected` has the index of each node with the behaviour.
fn system(behaviour: &str, affected: &str, node_count: u32, load: &str) -> Option<Workspace> {
    if skip_without(&["cc", TRACING]) {
        return None;
    }

    // A file that this process has open for writing may be busy in a child that another test forks, so a
    // shell copies it.
    let workspace = Workspace::with("bytes", &*PROGRAM);
    workspace.shell("cp bytes system && chmod +x system");
    let (variable, client) =
        if load.starts_with("http") { ("HTTP = 1", "") } else { ("", "run = './system client'") };
    let file = format!(
        "name = 'table'\ntime_limit = '3s'\nsettle = '1s'\npatience = '40s'\nlogs.never = ['duplicate key']\n\
         [env]\n{variable}\nBEHAVIOUR = '{behaviour}'\nAFFECTED = '{affected}'\n\
         [roles.store]\nrun = './system store'\nspared = true\n\
         [roles.app]\nrun = './system server'\ncount = {node_count}\nrestart = true\n\
         [clients]\n{client}\ntalk_to = 'app'\ncount = {node_count}\nrate = 15\n{load}\n"
    );

    workspace.write("rumormill.toml", file);
    Some(workspace)
}

/// Runs a system whose servers are all down from this time on, for half a second.
fn run_with_kill(workspace: &Workspace, at: &str, options: &str) -> CommandOutput {
    let kill = serde_json::json!({"at": at, "for": "500ms", "fault": {"kill": ["app"]}});
    workspace.write("kill.json", serde_json::json!({"name": "kill", "faults": [kill]}).to_string());
    workspace.shell(&format!("$RUMORMILL run kill.json {options}"))
}

fn is_clean_pass(output: &CommandOutput) -> bool {
    output.code == 0 && !output.stdout.contains("warning")
}

/// Returns each of the cells with each value of a column.
fn cross<T: Copy>(cells: &[Cell], column: &[T], set: fn(Cell, T) -> Cell) -> Vec<Cell> {
    cells.iter().flat_map(|cell| column.iter().map(move |value| set(*cell, *value))).collect()
}

fn list_cells(behaviour: &'static str, nature: Nature) -> Vec<Cell> {
    let cells = [Cell { behaviour, nature, place: Place::All, node_count: 1, load: "", command: "" }];
    let cells = cross(&cells, &[Place::First, Place::Last, Place::All], |cell, place| Cell { place, ..cell });
    let cells = cross(&cells, &[1, 2, 3, 4, 5], |cell, node_count| Cell { node_count, ..cell });
    let cells = cross(&cells, LOADS, |cell, load| Cell { load, ..cell });
    let mut cells = cross(&cells, COMMANDS, |cell, command| Cell { command, ..cell });
    let has_place =
        !["healthy", "rejects-duplicates", "dies-of-duplicates", "only-leader-answers"].contains(&behaviour);
    cells.retain(|cell| cell.place == Place::All || (has_place && cell.node_count > 1));

    // The judge of a set demands that each node serves or refuses its final read.
    cells.retain(|cell| behaviour != "only-leader-answers" || !cell.load.contains("g-set"));
    cells
}

impl Cell {
    /// Runs the cell, and returns its report if that is wrong.
    fn find_wrong_report(self, seed: u64) -> Option<String> {
        let affected = match self.place {
            Place::First => "0".to_owned(),
            Place::Last => (self.node_count - 1).to_string(),
            Place::All => "0 1 2 3 4".to_owned(),
        };

        let run = |seed: u64| {
            let workspace = system(self.behaviour, &affected, self.node_count, self.load)?;
            Some(workspace.shell(&format!("FAULTS='{FAULTS}' SEED={seed}; {}", self.command)))
        };
        let mut output = run(seed)?;

        let is_broken =
            self.nature == Nature::Broken || (self.nature == Nature::Follower && self.place == Place::All);

        // So short a load may draw no write while a server is up. The next seed must then do better.
        if output.code == 2 && output.contains("no value from a client was acknowledged") {
            output = run(seed + 1)?;
        }

        let is_right = match output.code {
            0 => !is_broken,
            1 | 2 => is_broken,
            _ => false,
        };
        (!is_right).then(|| format!("{self:?}, seed {seed}:\n{}{}", output.stdout, output.stderr))
    }
}

/// Runs some cells of a behaviour, or all of them.
fn assert_verdicts(behaviour: &'static str, nature: Nature) {
    let mut stream = Key::new(stable_hash(behaviour), "cells").stream();
    let mut cells = list_cells(behaviour, nature);
    let mut wrong_reports = Vec::new();
    for _ in 0..few_or_many(2, cells.len() as u64) {
        let cell = cells.swap_remove(stream.below(cells.len() as u64) as usize);
        wrong_reports.extend(cell.find_wrong_report(stream.below(1000)));
    }
    assert!(wrong_reports.is_empty(), "{}", wrong_reports.join("\n"));
}

#[test]
fn the_built_in_client_gives_each_behaviour_its_verdict() {
    assert_verdicts_with(HTTP_LOAD);
}

#[test]
fn a_flow_behind_a_login_gives_each_behaviour_its_verdict() {
    assert_verdicts_with(FLOW_LOAD);
}

/// Runs one cell of each behaviour with a load.
fn assert_verdicts_with(load: &str) {
    let mut stream = Key::new(0, "http").stream();
    let mut wrong_reports = Vec::new();
    for (behaviour, nature) in BEHAVIOURS {
        let mut cells = list_cells(behaviour, *nature);
        // The other tests draw from all cells. These are the cheap ones.
        cells.retain(|cell| cell.load == load && cell.node_count <= 2 && cell.command == COMMANDS[0]);
        wrong_reports
            .extend(cells[stream.below(cells.len() as u64) as usize].find_wrong_report(stream.below(1000)));
    }

    assert!(wrong_reports.is_empty(), "{}", wrong_reports.join("\n"));
}

#[test]
fn once_in_reads_each_node() {
    for (behaviour, words) in
        [("forgetful", "but is not in `GET /set` on app2"), ("refusing", "does not cover app2")]
    {
        let Some(workspace) = system(behaviour, "2", 3, HTTP_LOAD) else { return };
        let output = run_with_kill(&workspace, "1s", "");
        assert!(output.contains(words), "{}", output.stdout);
    }
}

#[test]
fn a_load_that_ends_with_requests_to_followers_has_not_stalled() {
    let Some(workspace) = system("only-leader-answers", "", 5, OWN_LOAD) else { return };
    let output = workspace.shell("$RUMORMILL test --seeds 0..4 --jobs 1");
    assert_eq!(output.code, 0, "{}", output.stdout);
}
