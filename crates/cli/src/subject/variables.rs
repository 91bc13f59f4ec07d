//! The fingerprint of the environment variables of a saved failure.
//! Variables move a program's heap, so they can explain why a run is not the saved one.
//!
//! The file is meant to be committed, so it has neither their names nor their values.
//! Only `--clean-env` withholds variables, because a program may need a new one.

use std::collections::BTreeSet;

use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_engine::sim::ENGINE;
use rumormill_harness::shell::shell_word;
use rumormill_node::base::hash::stable_hash;
use rumormill_search::Summary;

/// Begins a fingerprint. No name of a variable contains it.
const FINGERPRINT_MARK: char = '=';

/// Returns 32 bits for a set of names.
/// Two sets that differ in one name differ by that name's own fingerprint.
fn fingerprint(names: impl IntoIterator<Item = impl AsRef<str>>) -> u32 {
    names.into_iter().fold(0, |bits, name| bits ^ stable_hash(name.as_ref()) as u32)
}

/// Parses the key `variables`. Earlier releases list the names there.
fn parse_fingerprint(text: &str) -> Option<u32> {
    match text.strip_prefix(FINGERPRINT_MARK) {
        Some(digits) => u32::from_str_radix(digits, 16).ok(),
        None => Some(fingerprint(text.split_whitespace())),
    }
}

/// Returns the key `variables` of a saved failure whose program has inherited these names.
pub(super) fn format_fingerprint(names: &BTreeSet<String>) -> String {
    format!("{FINGERPRINT_MARK}{:08x}", fingerprint(names))
}

/// Says what in its surroundings may explain that a run differs from the saved one.
/// `names` are inherited now.
pub(crate) fn describe_difference(
    saved: &SavedProgram,
    names: &BTreeSet<String>,
    expect: &Expect,
    summary: &Summary,
) -> Option<String> {
    expect
        .digest
        .as_ref()
        .filter(|digest| expect.engine == Some(ENGINE) && **digest != summary.digest.to_string())?;

    let sees_real_folder = saved.system.is_none() && (saved.disk.is_none() || saved.client.is_some());
    let folder = sees_real_folder.then(|| {
        "another folder may be the cause, because a program without a simulated disk sees its real path"
            .to_owned()
    });
    let cause = describe_variables(saved, names).or(folder)?;
    Some(format!("this is not the saved run. If the program is unchanged, {cause}"))
}

fn describe_variables(saved: &SavedProgram, names: &BTreeSet<String>) -> Option<String> {
    let saved = parse_fingerprint(saved.variables.as_ref()?)?;
    let difference = Some(saved ^ fingerprint(names)).filter(|difference| *difference != 0)?;
    let advice = match names.iter().find(|name| fingerprint([name]) == difference) {
        Some(name) => format!("`env -u {}` before the command removes the new one", shell_word(name)),
        None => "a failure that is found with --clean-env repeats in every shell".to_owned(),
    };
    Some(format!("other environment variables may be the cause: {advice}"))
}
