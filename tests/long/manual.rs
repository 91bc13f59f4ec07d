//! Runs the commands on every page of the manual.
//! With PAGE=WORD, it runs only the pages whose path has that word.

use support::manual::{Kind, Session, list_pages, parse_blocks, read};
use support::{TRACING, root, skip_without};

/// The page that builds a crate, and so has a test of its own.
const RUST_TUTORIAL: &str = "docs/tutorials/rust.md";

/// Builds without the optimiser, and sends the crate's program through the stand-in for rumormill.
const CARGO: &str = r#"
export CARGO_NET_OFFLINE=true CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_OPT_LEVEL=0 CARGO_PROFILE_DEV_DEBUG=0
export CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=false CARGO_PROFILE_DEV_OVERFLOW_CHECKS=false
cargo() {
    if [ "$1 $2" = "run --" ]; then
        command cargo build &&
            MANUAL_NAME=target/debug/my-node MANUAL_PROGRAM=$CARGO_TARGET_DIR/debug/my-node rumormill "${@:3}"
    else
        command cargo "$@"
    fi
}"#;

fn is_selected(page: &str) -> bool {
    page.contains(&std::env::var("PAGE").unwrap_or_default())
}

fn run_pages(is_included: fn(&str) -> bool) {
    if skip_without(&["bash", "python3", "jq", TRACING]) {
        return;
    }
    let mut failed = Vec::new();
    for page in list_pages("docs") {
        if page == RUST_TUTORIAL || !is_included(&page) || !is_selected(&page) {
            continue;
        }
        if std::panic::catch_unwind(|| Session::new("").run_page(&page)).is_err() {
            failed.push(page);
        }
    }
    assert!(failed.is_empty(), "these pages fail: {failed:?}");
}

#[test]
fn the_guides_work() {
    run_pages(|page| page.starts_with("docs/guides/"));
}

#[test]
fn all_other_pages_work() {
    run_pages(|page| !page.starts_with("docs/guides/"));
}

/// Returns the block of a page that names this file as its test.
fn find_listing(page: &str, language: &str) -> String {
    let kind = Kind::TestedBy("tests/long/manual.rs".to_owned());
    let mut blocks = parse_blocks(&read(page)).into_iter();
    blocks.find(|block| block.kind == kind && block.language == language).unwrap().text
}

#[test]
fn the_shards_of_the_guide_to_ci_are_merged() {
    const PAGE: &str = "docs/guides/ci.md";
    if !is_selected(PAGE) || skip_without(&["bash"]) {
        return;
    }
    // A built-in protocol stands in for the service, since eight hunts of servers would take long.
    let find_commands =
        |language| find_listing(PAGE, language).replace("rumormill hunt", "rumormill hunt -p gossip");
    let check = "rumormill merge part-* --out again | grep '^PASS.* 4 runs'; test -d whole";
    Session::new("").run_script(&(find_commands("sh") + check));

    let jobs = find_commands("yaml").replace("${{ matrix.shard }}", "$shard");
    let steps = jobs.lines().filter_map(|line| line.trim().strip_prefix("- run: rumormill "));
    let [hunt, merge] = steps.collect::<Vec<_>>()[..] else { panic!("{jobs}") };
    Session::new("").run_script(&format!(
        "for shard in 1 2 3 4; do rumormill {hunt}; mv part part-$shard; done; rumormill {merge}; {check}"
    ));
}

#[test]
fn the_rust_tutorial_works() {
    if !is_selected(RUST_TUTORIAL) || skip_without(&["bash", "cargo", "cc"]) {
        return;
    }
    // The gate builds its new crates in the same folder and with the same profile, so they share the
    // simulator.
    let target = root().join("target/new-crates/target");
    let session = Session::new(&format!("export CARGO_TARGET_DIR='{}'{CARGO}", target.display()));
    session.run_page(RUST_TUTORIAL);

    session.run_script("cd ..; rm -r my-node");
    session.run_script(&find_listing("README.md", "sh"));

    session.run_script("mkdir examples");
    session.write("examples/shipped.rs", &find_listing("docs/guides/running-a-node.md", "rust,ignore"));
    session.run_script(
        r#"cargo build --example shipped
        head -n 3 ../examples/requests.jsonl | "$CARGO_TARGET_DIR/debug/examples/shipped" | grep -F '[42]'"#,
    );

    session.run_script(&format!("cd ..; ln -s '{}' rumormill; mkdir -p old/src; cd old", root().display()));
    let dependencies = find_listing("docs/guides/your-own-node.md", "toml");
    session.write("Cargo.toml", &format!("[package]\nname = 'old'\nedition = '2024'\n{dependencies}"));
    session.run_script("touch src/lib.rs; cargo tree | grep rumormill-core");
}
