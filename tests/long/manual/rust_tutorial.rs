//! The pages that build a crate.

use support::manual::{Session, parse_blocks, read};
use support::{root, skip_without};

use super::find_listing;
use crate::examples::new_crates::{PLAIN_BUILD, SharedFolder};

pub(super) const PAGE: &str = "docs/tutorials/rust.md";

const INSTALLING: &str = "docs/guides/installing.md";

/// The address that the pages show for the repository.
const PLACEHOLDER: &str = "https://example.com/rumormill.git";

/// Sends the programs of the checkout and of the crate through the stand-in for rumormill.
/// The stand-in for Maelstrom starts the node as it was told to, and sends it three requests.
const CARGO: &str = r#"
export CARGO_NET_OFFLINE=true
cargo() {
    if [ "$1 $2" = "run --" ] && [ "${PWD##*/}" = checkout ]; then
        rumormill "${@:3}"
    elif [ "$1 $2" = "run --" ]; then
        command cargo build &&
            MANUAL_NAME=target/debug/my-node MANUAL_PROGRAM=$CARGO_TARGET_DIR/debug/my-node rumormill "${@:3}"
    else
        command cargo "$@"
    fi
}
maelstrom() {
    [ "$1 $2 $3 $4 $6" = "test -w broadcast --bin --" ] &&
        head -n 3 ../examples/requests.jsonl | "${5/#target/$CARGO_TARGET_DIR}" "${@:7}" | grep -F '[42]'
}"#;

#[test]
fn the_rust_tutorial_works() {
    if skip_without(&["bash", "cargo", "cc"]) {
        return;
    }

    let folder = SharedFolder::lock();
    let settings = PLAIN_BUILD.map(|(name, value)| format!("{name}={value}")).join(" ");
    let session =
        Session::new(&format!("export {settings} CARGO_TARGET_DIR='{}'{CARGO}", folder.target().display()));
    session.run_script("mkdir checkout; cd checkout");
    session.run_page(PAGE);

    session.run_script("cd ..; rm -r my-node");
    session.run_script(&find_block_with("README.md", "new --crate"));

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

    let session = Session::new("export CARGO_NET_OFFLINE=true");
    session.run_script(&format!("ln -s '{}' rumormill; mkdir -p user/src; cd user", root().display()));
    session.write("src/lib.rs", "");
    for page in ["README.md", INSTALLING] {
        let commands = find_block_with(page, "cargo add");
        session.write("Cargo.toml", "[package]\nname = 'user'\nedition = '2024'\n[workspace]\n");
        session.run_script(&commands.replace(&format!("--git {PLACEHOLDER}"), "--path ../rumormill"));

        session.run_script("cargo tree > tree; grep rumormill-engine tree; grep rumormill-replicas tree");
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
