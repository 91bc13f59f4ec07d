//! Tests of the generators, and short repetitions of their experiments.
#![allow(clippy::unwrap_used, reason = "a test may stop at what it did not expect")]

mod frontier;
mod fuzz;
mod gossipsub;
mod measured;

use std::process::Command;

use clap::ValueEnum as _;
use support::few_or_many;
use xtask::pages::Page;

/// Returns what `cargo xtask page {generator}` has written into the page of published figures.
fn find_published_section(generator: &str) -> &'static str {
    let page = include_str!("../../results/published-figures.md");
    let (_, rest) = page.split_once(&format!("<!-- made by `cargo xtask page {generator}` -->")).unwrap();
    let (section, _) = rest.split_once("<!-- end -->").unwrap();
    section
}

fn assert_is_up_to_date(page: &str) {
    let output = Command::new(env!("CARGO_BIN_EXE_xtask")).args(["page", page, "--check"]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn the_page_on_fidelity_is_up_to_date() {
    assert_is_up_to_date("fidelity");
}

#[test]
fn the_section_on_demers_is_up_to_date() {
    assert_is_up_to_date("demers");
}

#[test]
fn every_generator_runs_at_a_tiny_size() {
    for page in Page::value_variants() {
        let name = page.to_possible_value().unwrap();
        let mut xtask = Command::new(env!("CARGO_BIN_EXE_xtask"));
        let output = xtask.args(["page", name.get_name(), "--tiny"]).output().unwrap();
        assert!(output.status.success(), "{page:?}: {}", String::from_utf8_lossy(&output.stderr));

        let text = String::from_utf8(output.stdout).unwrap();
        let marker = format!("<!-- made by `cargo xtask page {}` -->", name.get_name());
        let rest = text.split_once(&marker).map_or(text.as_str(), |(_, rest)| rest);
        let generated = rest.split("<!-- end -->").next().unwrap();

        assert!(text.starts_with("# "), "{page:?} has no title: {text}");
        assert!(generated.contains("\n|---|"), "{page:?} has no table: {generated}");
    }
}
