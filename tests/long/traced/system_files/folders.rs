//! Programs see the project at one fixed path, and all other ways to its files keep working.

use super::{assert_says, run, system};

/// A client whose responses, and so the digest, have all that it learns of its folder.
const NOSY: &str = r#"
[roles.disk]
[clients]
count = 1
requests = 'echo {} #'
run = '''while read -r _; do echo "{\"seen\": \"$(./look | xargs)\"}"; done'''
"#;

const LOOK: &str = "#!/bin/sh\npwd; pwd -P; realpath look; stat -c %i .; command -v tool; $PWD/bin/tool\n\
                    readlink /proc/self/cwd /proc/self/fd/0 <look; test -d ../.git && cd .. && pwd -P";

#[test]
fn a_run_is_the_same_in_folders_of_any_length_and_depth() {
    let Some(workspace) = system(NOSY) else { return };
    workspace.write("look", LOOK);
    workspace.write("tool", "#!/bin/sh\necho $0");
    let digests = ["a/project", "a-much-longer-name/of/a/deeper/project"].map(|folder| {
        let output = workspace.shell(&format!(
            "chmod +x look tool; mkdir -p {folder}/bin {folder}/../.git; cp tool {folder}/bin
             cp look rumormill.toml {folder}; cd {folder}; PATH=$PWD/bin:$PATH $RUMORMILL test --verbose --log-stderr"
        ));
        assert_says(&output, 0, &[]);
        assert_eq!(output.stderr, "");
        output.digest().to_owned()
    });

    assert_eq!(digests[0], digests[1]);
}

#[test]
fn a_member_of_a_workspace_keeps_its_name_wherever_the_workspace_lies() {
    let check = "checks.member = 'set -ex; test ../../crates/api -ef .; test $(cd ../../link; pwd -P) = $PWD; \
                 test ${PWD#/simroot/*/_2/} = crates/api'";
    let Some(workspace) = system(&format!("roles.db = {{ run = 'sleep 1000', ready = 'true' }}\n{check}"))
    else {
        return;
    };

    let digests = [("a", ".git"), ("somewhere/else", "go.work")].map(|(top, marker)| {
        let output = workspace.shell(&format!(
            "mkdir -p {top}/crates/api; touch {top}/{marker}; ln -s crates/api {top}/link
             cp rumormill.toml {top}/crates/api; cd {top}/crates/api; $RUMORMILL test --verbose"
        ));
        assert_says(&output, 0, &[]);
        output.digest().to_owned()
    });

    assert_eq!(digests[0], digests[1]);
}

#[test]
fn the_real_path_and_the_folders_above_the_project_keep_working() {
    let Some(workspace) = system("") else { return };
    let real = workspace.path("top/project");
    std::fs::create_dir_all(&real).unwrap();
    workspace.write("top/above", "");

    let steps = [
        "cd $(pwd -P)".to_owned(),
        format!("echo new >$PWD/file; grep -q new {}/file", real.display()),
        format!("echo newer >{}/file; grep -q newer file", real.display()),
        "test -e ../above -a -e $(dirname $PWD)/above -a -e $(dirname $PWD)/project/file".to_owned(),
        "mkdir -p $PWD/deep/er; ln -s $PWD/deep link; test -d link/er".to_owned(),
        "echo >$PWD/shared".to_owned(),
        "(cd /usr; test $(pwd -P) = /usr)".to_owned(),
    ];

    let file = format!(
        "real_paths = ['shared']\nroles.db = {{ run = 'sleep 1000', ready = 'true' }}\nchecks.paths = 'set -ex; {}'",
        steps.join("; ")
    );
    workspace.write("top/project/rumormill.toml", file);
    assert_says(&run(&workspace, "test --system top/project"), 0, &[]);
    assert!(real.join("shared").exists() && !real.join("file").exists());
}

#[test]
fn computed_relative_paths_lead_to_the_disk_and_the_machine_from_any_depth() {
    let check = "checks.paths = 'set -ex; for to in $RUMORMILL_DATA $TMPDIR /usr/bin; do \
                 test $(realpath -s --relative-to=$(pwd -P) $to) -ef $to; done'";
    let Some(workspace) = system(&format!("roles.db = {{ run = 'sleep 1000', ready = 'true' }}\n{check}"))
    else {
        return;
    };

    for folder in ["a", "a/b/c/d/e/f", "a/b/c/d/e/f/g/h/i"] {
        let command = format!("mkdir -p {folder}; cp rumormill.toml {folder}; cd {folder}; $RUMORMILL test");
        assert_says(&workspace.shell(&command), 0, &[]);
    }
}

#[test]
fn a_run_of_a_program_without_a_disk_names_the_folder_if_it_differs() {
    let Some(workspace) = system("") else { return };
    workspace.write("node.sh", "read -r _; exit 1");
    let program = "--virtual --bin sh -- node.sh";
    run(&workspace, &format!("test -w echo --node-count 1 --time-limit 1 --shrink --budget 0runs {program}"));
    let output = workspace.shell(&format!(
        "sed 's/\"digest\": *\"[0-9a-f]*/\"digest\": \"0123456789abcdef/' failures/*.small.json >other.json
         $RUMORMILL run other.json {program}"
    ));
    assert!(output.stderr.contains("another folder may be the cause"), "{output:?}");
}
