//! Keeps the text of nodes and users from giving commands to GitHub Actions, which looks for them in both
//! stdout and stderr.

use std::borrow::Cow;
use std::sync::LazyLock;

#[expect(clippy::disallowed_methods, reason = "the variable changes only how text is printed")]
pub fn is_running_actions() -> bool {
    static IS_SET: LazyLock<bool> =
        LazyLock::new(|| std::env::var("GITHUB_ACTIONS").is_ok_and(|value| value == "true"));
    *IS_SET
}

/// Escapes what the runner would take for a command: `::` at the start of a line, and `##[` anywhere.
/// JSON keeps its meaning.
pub fn escape_commands(text: &str) -> Cow<'_, str> {
    if !is_running_actions() {
        return Cow::Borrowed(text);
    }
    let escape = |line: &str| {
        if line.trim_start().starts_with("::") { line.replacen(':', "\\u003a", 1) } else { line.to_owned() }
    };
    Cow::Owned(text.split_inclusive('\n').map(escape).collect::<String>().replace("##[", "##\\u005b"))
}
