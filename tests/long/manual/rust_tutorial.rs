//! The pages that build a crate.

use support::manual::Session;
use support::{root, skip_without};

use super::find_listing;
use crate::examples::new_crates::{PLAIN_BUILD, SharedFolder};

pub(super) const PAGE: &str = "docs/tutorials/rust.md";

/// Sends the programs of the checkout and of the crate through the stand-in for rumormill.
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

    session.run_script(&format!("cd ..; ln -s '{}' rumormill; mkdir -p old/src; cd old", root().display()));
    for page in ["README.md", "docs/guides/your-own-node.md", "docs/guides/libraries.md"] {
        let dependencies = find_listing(page, "toml");
        session.write("Cargo.toml", &format!("[package]\nname = 'old'\nedition = '2024'\n{dependencies}"));
        // A test gets property tests, but not the parser of the commands.
        session.run_script("touch src/lib.rs; cargo tree > tree; grep proptest tree; ! grep clap tree");
    }
}
