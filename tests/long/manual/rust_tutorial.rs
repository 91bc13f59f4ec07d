//! The pages that build a crate.

use expect_test::expect_file;
use support::manual::{Comparison, Session, parse_blocks, read};
use support::{TRACING, root, skip_without};

use super::find_listing;
use crate::examples::new_crates::{PLAIN_BUILD, SharedFolder};

pub(super) const PAGE: &str = "docs/tutorials/rust.md";

const README: &str = "README.md";
const INSTALLING: &str = "docs/guides/installing.md";

/// The address that the pages show for the repository.
const PLACEHOLDER: &str = "https://example.com/rumormill.git";

/// Runs tests with a fixed search, and prints only what a page shows: the report of a failure up to its
/// files, or the note of a pass. A reader's build notices overflows, so its note does not name them.
const PRINT_REPORT: &str = r#"
print_report() {
    local output
    output=$(PROPTEST_RNG_SEED=1 command cargo test "$@" 2>&1)
    local code=$?
    echo "$(sed -nE '/^FAIL  /,/^  events /{/^  events /q;p}; s/, overflows \(.*//
        /^note: .* passed /,/^faults: /p; /^warning|^error\[/p' <<< "$output")"
    return $code
}"#;

/// Sends the programs of the checkout and of the crate through the stand-in for rumormill.
const TUTORIAL_COMMANDS: &str = r#"
cargo() {
    if [ "$1 $2" = "run --" ] && [ "${PWD##*/}" = checkout ]; then
        rumormill "${@:3}"
    elif [ "$1 $2" = "run --" ]; then
        command cargo build &&
            MANUAL_NAME=target/debug/my-node MANUAL_PROGRAM=$CARGO_TARGET_DIR/debug/my-node rumormill "${@:3}"
    elif [ "$1" = test ] && [ $# = 2 ]; then
        PROPTEST_CASES=10 print_report "$2"
    else
        PROPTEST_CASES=2 command cargo "$@"
    fi
}"#;

/// The README's program is an example of a new crate, so that it shares that crate's build of the simulator.
/// rumormill takes the options of Maelstrom, and stands in for it.
const README_COMMANDS: &str = r#"
example=$CARGO_TARGET_DIR/debug/examples/main
cargo() {
    case $* in
        test) print_report --example main ;;
        "run -q") command cargo build --example main < /dev/null && "$example" ;;
        *) false ;;
    esac
}
maelstrom() {
    rumormill "${@/#target\/debug\/my-set/$example}" --virtual | grep '^PASS' > /dev/null
}"#;

/// Returns a shell that builds crates in the shared folder, and has these stand-ins for commands.
fn open_session(folder: &SharedFolder, commands: &str) -> Session {
    let settings = PLAIN_BUILD.map(|(name, value)| format!("{name}={value}")).join(" ");
    let target = folder.target();
    let target = target.display();
    Session::new(&format!(
        "export {settings} CARGO_NET_OFFLINE=true CARGO_TARGET_DIR='{target}'{PRINT_REPORT}{commands}"
    ))
}

/// UPDATE_EXPECT=1 writes today's failure into the README.
#[test]
fn the_node_of_the_readme_fails_is_replayed_is_fixed_and_serves() {
    if skip_without(&["bash", "cargo", "cc", TRACING]) {
        return;
    }

    let folder = SharedFolder::lock();
    let session = open_session(&folder, README_COMMANDS);
    let run = |command: &str| {
        let prompt = format!("$ {command}");
        session.run_console(&prompt, Comparison::Exact)[prompt.len()..].replace("examples/", "src/")
    };
    session.run_script("rumormill new --crate my-node; cd my-node; mkdir examples");

    let node = find_block_with(README, "impl Node");
    session.write("examples/main.rs", &node);
    let failure = run("cargo test\n");
    assert!(failure.starts_with("FAIL  "), "{failure}");

    let replay = run("RUMORMILL_REPLAY=$(ls node-failures/set/*.json | head -n 1) cargo test\n");
    assert_eq!(replay.trim_end(), failure.trim_end());

    let fixed_node = node.replace("// ctx.", "ctx.");
    session.write("examples/main.rs", &(fixed_node + &find_block_with(README, "fn main")));
    let pass = run("cargo test\n");
    assert!(pass.contains("it retested") && !pass.contains("warning"), "{pass}");

    let serving = find_block_with(README, "$ maelstrom");
    assert_eq!(session.run_console(&serving, Comparison::Exact), serving);

    let page = read(README).replace(&find_block_with(README, "FAIL  "), &failure);
    expect_file![root().join(README)].assert_eq(&page);
}

#[test]
fn the_rust_tutorial_works() {
    if skip_without(&["bash", "cargo", "cc"]) {
        return;
    }

    let folder = SharedFolder::lock();
    let session = open_session(&folder, TUTORIAL_COMMANDS);
    session.run_script("mkdir checkout; cd checkout");
    session.run_page(PAGE);

    session.run_script("mkdir examples");
    session.write("examples/shipped.rs", &find_listing("docs/guides/running-a-node.md", "rust,ignore"));
    session.run_script(
        r#"cargo build --example shipped
        head -n 3 ../examples/requests.jsonl | "$CARGO_TARGET_DIR/debug/examples/shipped" | grep -F '[42]'"#,
    );
}

/// Returns the first code block of a page that contains this text.
fn find_block_with(page: &str, text: &str) -> String {
    let mut blocks = parse_blocks(&read(page)).into_iter();
    blocks.find(|block| block.text.contains(text)).unwrap().text
}

#[test]
fn the_added_dependency_has_the_simulator_but_not_the_commands() {
    if skip_without(&["bash", "cargo"]) {
        return;
    }

    for (page, setup, check) in [
        (README, "", "grep rumormill-steps tree"),
        (INSTALLING, "cargo new user; cd user", "grep rumormill-replicas tree"),
    ] {
        let session = Session::new("export CARGO_NET_OFFLINE=true");
        let path = format!("--path '{}'", root().display());
        let commands = find_block_with(page, "cargo add").replace(&format!("--git {PLACEHOLDER}"), &path);
        session.run_script(&format!("{setup}\n{commands}"));

        session.run_script(&format!("cargo tree > tree; grep rumormill-engine tree; {check}"));
        session.run_script("! grep clap tree");
    }
}

#[test]
fn the_template_has_the_profile_of_the_manual() {
    let template = read("examples/template/manifest.toml");
    for section in find_listing(INSTALLING, "toml").split("\n\n") {
        let header = section.lines().next().unwrap();
        let own_section = template.split("\n\n").find(|own| own.lines().any(|line| line == header)).unwrap();
        for line in section.lines() {
            assert!(own_section.lines().any(|own| own == line), "{header} of the template lacks {line}");
        }
    }
}

/// The code of the tutorial for tokio runs in `crates/tokio/hosts/tests/hosts/tutorial.rs`, which shares a
/// build.
#[test]
fn the_dependencies_for_hosts_are_those_of_the_template() {
    let dependencies = find_listing("docs/tutorials/tokio.md", "toml")
        .replace(&format!(r#"git = "{PLACEHOLDER}""#), r#"path = "../rumormill/crates/tokio/hosts""#);
    assert!(read("examples/template/hosts/manifest.toml").contains(&dependencies), "{dependencies}");
}
