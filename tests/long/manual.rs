//! Runs the commands on every page of the manual. Each page that has some is a test.

mod rust_tutorial;
mod shards;

use support::manual::{Kind, RECIPES, Session, list_pages, parse_blocks, read};
use support::{TRACING, skip_without};

/// Makes a test for each page, such as `guides::any_language` for docs/guides/any-language.md.
macro_rules! pages {
    ($($folder:ident: $($page:ident),*;)*) => {
        const PAGES: &[(&str, &str)] = &[$($((stringify!($folder), stringify!($page))),*),*];

        $(mod $folder {
            $(#[test]
            fn $page() {
                super::run_page(&super::to_path(stringify!($folder), stringify!($page)));
            })*
        })*
    };
}

pages! {
    concepts: runs, virtual_time;
    guides: any_language, choosing, clients, experiments, explore, failures, histories, hunting, installing,
        logs, lost_nodes, rare_paths, running_a_node, scenarios, seeing, servers, troubleshooting;
    reference: commands, fanout, formats, scenarios, system_file;
    tutorials: maelstrom, service;
}

/// Makes a test for each recipe that stands beside its example, such as `recipes::membership`.
macro_rules! recipes {
    ($($name:ident: $path:literal,)*) => {
        const RECIPES_WITH_COMMANDS: &[&str] = &[$($path),*];

        mod recipes {
            $(#[test]
            fn $name() {
                super::run_page($path);
            })*
        }
    };
}

recipes! {
    fanout_exercises: "examples/fanout-exercises.md",
    gossipsub: "examples/gossipsub.md",
    job_schedulers: "examples/contrib/README.md",
    membership: "examples/membership.md",
    networks: "examples/networks.md",
    web_application: "examples/systems/notes/README.md",
}

fn to_path(folder: &str, page: &str) -> String {
    format!("docs/{folder}/{}.md", page.replace('_', "-"))
}

fn run_page(path: &str) {
    if !skip_without(&["bash", "python3", "jq", TRACING]) {
        Session::new("").run_page(path);
    }
}

#[test]
fn a_page_has_a_test_if_and_only_if_it_has_commands() {
    let has_commands = |page: &String| {
        parse_blocks(&read(page)).iter().any(|block| matches!(block.kind, Kind::Console(_) | Kind::Script))
    };
    let mut with_commands = list_pages("docs");
    with_commands.extend(RECIPES.map(str::to_owned));
    with_commands.retain(has_commands);
    with_commands.sort();

    let mut tested: Vec<_> = PAGES.iter().map(|(folder, page)| to_path(folder, page)).collect();
    tested.extend(RECIPES_WITH_COMMANDS.iter().map(|path| (*path).to_owned()));
    tested.push(rust_tutorial::PAGE.to_owned());
    tested.sort();
    assert_eq!(tested, with_commands);
}

/// Returns the block of a page that names a file of tests/long/manual as its test.
fn find_listing(page: &str, language: &str) -> String {
    let is_ours =
        |kind: &Kind| matches!(kind, Kind::TestedBy(path) if path.starts_with("tests/long/manual/"));
    let mut blocks = parse_blocks(&read(page)).into_iter();
    blocks.find(|block| is_ours(&block.kind) && block.language == language).unwrap().text
}
