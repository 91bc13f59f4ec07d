//! Options for Java virtual machines that run nodes.

/// Environment variable with options for `java`, since Java 9.
pub(super) const OPTIONS_VARIABLE: &str = "JDK_JAVA_OPTIONS";

/// Disables the JVM's performance counters (hsperfdata files). JVMs that start together contend for locks on
/// these files and print a warning to stdout, which corrupts the message stream. The counters also need a
/// thread that wakes up every 50 ms.
const DISABLE_PERF_DATA: &str = "-XX:-UsePerfData";

/// Returns the value for `JDK_JAVA_OPTIONS`: the user's value, then `-XX:-UsePerfData`, then `extra_options`.
///
/// The node's command line overrides these options. `extra_options` must not conflict with the user's
/// options: for example, Java refuses to start if two garbage collectors are selected.
#[expect(clippy::disallowed_methods, reason = "the options that the user has set stay in force")]
pub(super) fn options(extra_options: &str) -> String {
    let user_options = std::env::var(OPTIONS_VARIABLE).unwrap_or_default();
    format!("{user_options} {DISABLE_PERF_DATA} {extra_options}").trim().to_owned()
}
