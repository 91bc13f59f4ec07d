//! Says what makes a slow test faster.

use rumormill_engine::IS_OPTIMISED;
use rumormill_harness::thread_pool::lock;

use crate::simulation::session::Session;

/// Returns the rows that say where the time goes, and what this build lacks. Each begins with a line break.
pub(super) fn describe_slowness(session: &Session) -> String {
    let time_use = lock(&session.time_use).describe(&session.outline);
    let rows = [("time", time_use.as_deref()), ("faster", advise_on_build())];
    rows.into_iter().filter_map(|(label, text)| Some(format!("\n  {label:<6}  {}", text?))).collect()
}

/// Returns the next step towards a faster build, unless this one is fully optimised.
fn advise_on_build() -> Option<&'static str> {
    if option_env!("HOSTS_UNOPTIMISED").is_some() {
        Some(
            "this build is not optimised. The lines for `[profile.dev]` in rumormill's \
             docs/guides/hosts.md#set-it-up make a test many times as fast",
        )
    } else if !IS_OPTIMISED {
        Some("`cargo test --release` also optimises the simulator")
    } else {
        None
    }
}
