//! The scenario of a failed test, as the source of a test to paste.

use rumormill_harness::failure_file::FailureFile;
use rumormill_node::base::text::escape_invisible;

/// Returns the name of a file as that of a Rust function.
fn to_test_name(file: &FailureFile) -> String {
    let name = file.name.replace('-', "_");
    if name.starts_with(|c: char| c.is_ascii_alphabetic()) { name } else { format!("run_{name}") }
}

/// Returns the scenario as a raw string of Rust.
fn to_literal(file: &FailureFile) -> String {
    // Use enough `#` that no quote in the JSON can end the raw string.
    let mut hashes = "#".to_owned();
    while file.json.contains(&format!("\"{hashes}")) {
        hashes.push('#');
    }
    let json = escape_invisible(file.json.trim_end()).replace('\n', "\n    ");
    format!("r{hashes}\"{json}\"{hashes}")
}

/// Returns a test that fails as long as the run does, with a line that introduces it.
pub fn to_regression_test(file: &FailureFile, node_type: &str) -> String {
    let name = to_test_name(file);
    let literal = to_literal(file);
    format!(
        "This test repeats the run, also with other timing:\n\n\
         #[test]\nfn {name}() {{\n    rumormill::run::assert_fixed::<{node_type}>({literal});\n}}\n"
    )
}

/// Returns a property test for this run alone.
/// Its body is missing, so it does not compile: an empty test would pass.
pub fn to_property_test(file: &FailureFile, node_type: &str) -> String {
    let name = to_test_name(file);
    let literal = to_literal(file);
    format!(
        "Only your property can tell whether this run is wrong. To keep the run as a test:\n\n\
         proptest! {{\n    #[test]\n    \
         fn {name}(storm in Just(rumormill::strategy::Storm::from_scenario::<{node_type}>({literal}))) {{\n        \
         compile_error!(\"copy the body of your property here\");\n    }}\n}}\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_title_gives_the_name_of_a_file_and_of_a_function() {
        let file = FailureFile::new(String::new()).with_title("2 Leaders/term in v1.0!");
        assert!(file.name.starts_with("2-leaders-term-in-v1-0-"), "{}", file.name);
        assert!(to_test_name(&file).starts_with("run_2_leaders_term_in_v1_0_"));
    }
}
