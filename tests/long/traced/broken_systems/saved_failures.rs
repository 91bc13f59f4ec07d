//! Two laws of saved failures, over the broken systems of the table and the programs of
//! tests/fixtures/planted:
//!
//! - The broken program fails `regress` in another folder, with no option.
//! - The fixed program passes every shrunk failure.
//!
//! A seeded sample runs by default. RUMORMILL_THOROUGH=1 takes every bug, with larger budgets.

use rumormill::rng::Key;
use support::{Workspace, few_or_many};

use super::{BEHAVIOURS, FAULTS, LOADS, Nature, system};
use crate::planted::planted;

/// The planted bugs of systems, each with its program. Those that a hunt finds soonest come first.
const PLANTED_BUGS: &[(&str, &str)] = &[
    ("service", "no-sync"),
    ("service", "claim"),
    ("service", "short-read"),
    ("service", "compaction"),
    ("service", "recovery"),
    ("service", "check-then-put"),
    ("service", "blind-retry"),
    ("service", "sigterm"),
    ("raft", "stale-leader"),
    ("raft", "no-term-check"),
    ("raft", "follower-no-sync"),
    ("raft", "vote-by-term"),
    ("raft", "vote-by-length"),
];

/// A folder of another length and depth than the one in which a failure is found.
const OTHER_FOLDER: &str = "home/runner/work/project/project";

/// A broken program in a workspace, as shell commands.
struct Case<'a> {
    /// Finds a failure, and shrinks it.
    search: &'a str,
    /// The options that name the program. A system file needs none.
    program: &'a str,
    fix: &'a str,
}

impl Case<'_> {
    /// Returns the report of the first command that breaks a law.
    fn find_violation(&self, workspace: &Workspace) -> Option<String> {
        let Case { search, program, fix } = self;
        let budget = few_or_many(6, 60);
        let neighbours = few_or_many(2, 12);
        let regress = format!("$RUMORMILL regress failures/*.small.json --jobs 1 {program} --neighbours");
        let steps = [
            (format!("{search} --budget {budget}runs --jobs 1 {program}"), 1),
            (format!("files=$(ls); mkdir -p {OTHER_FOLDER} && mv $files {OTHER_FOLDER}"), 0),
            // Without neighbours, it must be the saved run that fails.
            (format!("cd {OTHER_FOLDER} && {regress} 0"), 1),
            (format!("cd {OTHER_FOLDER} && {fix} && {regress} {neighbours}"), 0),
        ];

        steps.iter().find_map(|(command, code)| {
            let output = workspace.shell(command);
            (output.code != *code).then(|| format!("{command}\n{}{}", output.stdout, output.stderr))
        })
    }
}

#[test]
fn the_saved_failures_of_the_table_stand_for_their_bugs() {
    let mut stream = Key::new(0, "saved").stream();
    let broken = BEHAVIOURS.iter().filter(|(_, nature)| *nature == Nature::Broken);
    let mut cells: Vec<_> =
        broken.flat_map(|(behaviour, _)| LOADS.iter().map(move |load| (*behaviour, *load))).collect();

    // The ids of a server do not depend on what it remembers.
    cells.retain(|(behaviour, load)| *behaviour != "forgetful" || !load.contains("unique-ids"));
    stream.shuffle(&mut cells);
    cells.truncate(few_or_many(3, cells.len() as u64) as usize);

    let mut violations = Vec::new();
    for (behaviour, load) in cells {
        let node_count = 1 + stream.below(2) as u32;
        let Some(workspace) = system(behaviour, "0 1", node_count, load) else { return };
        let search = format!("$RUMORMILL test {FAULTS} --shrink --seed {}", stream.below(1000));
        let case = Case { search: &search, program: "", fix: "sed -i '/^AFFECTED/s/0 1//' rumormill.toml" };
        let violation = case.find_violation(&workspace);
        violations.extend(violation.map(|report| format!("{behaviour} on {node_count}, {load:?}: {report}")));
    }

    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn the_saved_failures_of_planted_systems_stand_for_their_bugs() {
    let mut violations = Vec::new();
    for (program, bug) in &PLANTED_BUGS[..few_or_many(1, PLANTED_BUGS.len() as u64) as usize] {
        let Some(workspace) = planted(program) else { return };
        let file = workspace.read(&format!("{program}.toml"));
        workspace.write("rumormill.toml", format!("name = 'planted'\nenv.BUG = '{bug}'\n{file}"));
        let case = Case {
            search: "$RUMORMILL hunt --fail-fast --seeds 0..2000",
            program: "",
            fix: "sed -i /^env.BUG/d rumormill.toml",
        };
        violations.extend(case.find_violation(&workspace).map(|report| format!("{bug}: {report}")));
    }

    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn the_saved_failure_of_a_planted_node_stands_for_its_bug() {
    let Some(workspace) = planted("counter") else { return };
    workspace.write("node", "#!/bin/sh\nexport BUG=no-resend\nexec ./counter\n");
    let case = Case {
        search: "chmod +x node; $RUMORMILL hunt -w g-counter --node-count 3 --fail-fast --seeds 0..2000",
        program: "--bin ./node --virtual",
        fix: "sed -i /BUG/d node",
    };
    assert_eq!(case.find_violation(&workspace), None);
}
