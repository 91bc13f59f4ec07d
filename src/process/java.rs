//! Options for Java virtual machines that run nodes.

/// Environment variable with options for `java`, since Java 9.
pub(super) const OPTIONS_VARIABLE: &str = "JDK_JAVA_OPTIONS";

/// Turns off performance data. JVMs that start at the same time lock each other's data files and print a warning to stdout, which is for messages
/// only. The data also need a thread that wakes up every 50 ms.
const WITHOUT_PERFORMANCE_DATA: &str = "-XX:-UsePerfData";

/// Returns the options that the user has set, followed by ours. Options on the command line of the node come later and so have priority. No
/// option may conflict with another one: Java refuses, for example, two garbage collectors.
#[expect(clippy::disallowed_methods, reason = "the options that the user has set stay in force")]
pub(super) fn options(extra: &str) -> String {
    let user_options = std::env::var(OPTIONS_VARIABLE).unwrap_or_default();
    format!("{user_options} {WITHOUT_PERFORMANCE_DATA} {extra}").trim().to_owned()
}
