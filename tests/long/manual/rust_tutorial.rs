//! The pages that build a crate.

use support::manual::{Session, read};
use support::{root, skip_without};

use super::find_listing;
use crate::examples::new_crates::{PLAIN_BUILD, SharedFolder};

pub(super) const PAGE: &str = "docs/tutorials/rust.md";

/// The address that the pages show for the repository.
const PLACEHOLDER: &str = r#"git = "https://example.com/rumormill.git""#;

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
    session.run_script(&find_listing("README.md", "sh"));

    session.run_script("mkdir examples");
    session.write("examples/shipped.rs", &find_listing("docs/guides/running-a-node.md", "rust,ignore"));
    session.run_script(
        r#"cargo build --example shipped
        head -n 3 ../examples/requests.jsonl | "$CARGO_TARGET_DIR/debug/examples/shipped" | grep -F '[42]'"#,
    );
}

/// Returns the lines that a page adds to a manifest, with the path of a checkout in place of the address.
fn list_manifest_lines(page: &str) -> Vec<String> {
    let point_at_checkout = |line: &str| {
        let folder = match line.split(' ').next() {
            Some("rumormill-node") => "node",
            Some("rumormill-hosts") => "crates/tokio/hosts",
            _ if line.contains("rumormill-engine") => "engine",
            _ => "core",
        };
        line.replace(PLACEHOLDER, &format!(r#"path = "../rumormill/{folder}""#))
    };
    find_listing(page, "toml").lines().map(point_at_checkout).collect()
}

#[test]
fn the_dependencies_for_nodes_resolve() {
    if skip_without(&["bash", "cargo"]) {
        return;
    }

    let session = Session::new("export CARGO_NET_OFFLINE=true");
    session.run_script(&format!("ln -s '{}' rumormill; mkdir -p old/src; cd old", root().display()));
    for (page, has_proptest) in [("README.md", false), ("docs/guides/installing.md", true)] {
        // This workspace does not download tokio, so the next test checks those lines.
        let mut lines = list_manifest_lines(page);
        lines.retain(|line| !line.contains("tokio"));

        let dependencies = lines.join("\n");
        session.write("Cargo.toml", &format!("[package]\nname = 'old'\nedition = '2024'\n{dependencies}"));
        // No test waits for the parser of the commands.
        session.run_script("touch src/lib.rs; cargo tree > tree; ! grep clap tree");
        session.run_script(if has_proptest { "grep proptest tree" } else { "! grep proptest tree" });
    }
}

/// The code of the tutorial for tokio runs in `crates/tokio/hosts/tests/hosts/tutorial.rs`, which shares a build.
#[test]
fn the_dependencies_for_hosts_are_those_of_the_template() {
    let select_tokio = |lines: Vec<String>| -> Vec<String> {
        lines.into_iter().filter(|line| line.contains("tokio")).collect()
    };
    let template = read("examples/template/hosts/manifest.toml").lines().map(str::to_owned).collect();
    let expected = select_tokio(template);
    for page in ["README.md", "docs/tutorials/tokio.md"] {
        assert_eq!(select_tokio(list_manifest_lines(page)), expected, "{page}");
    }
}
