//! Answers to inputs that look right: each names what the user cannot see.

use support::{Workspace, assert_says};

#[test]
fn an_error_in_toml_names_a_character_that_only_looks_right() {
    for (line, hint) in [
        ("run =\u{a0}'true'", "Column 6 has a special space (U+00A0)"),
        ("\u{3000}run = 'true'", "Column 1 has a special space (U+3000)"),
        ("run = 'true'\u{200b}", "Column 13 has a space or mark without width (U+200B)"),
        ("run = “true”", "Column 7 has a typographic quote (U+201C)"),
    ] {
        let workspace = Workspace::with("s.toml", format!("[roles.store]\n{line}\n"));
        assert_says(&workspace.run(["check", "s.toml"]), 65, &["s.toml:2", hint]);
    }
}

#[test]
fn list_explains_the_workloads_that_need_a_node_of_ones_own() {
    for name in ["replicated-log", "channel", "convergence"] {
        assert_says(&Workspace::new().run(["list", name]), 0, &[name, "nodes in Rust"]);
    }
}

#[test]
fn a_hunt_without_a_subject_mentions_scenarios() {
    assert_says(&Workspace::new().run(["hunt"]), 64, &["For a scenario, use `hunt FILE`"]);
}
