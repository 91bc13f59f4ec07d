//! The advice for a build without the flags, and for a real server without files.

use crate::assert_says;

#[expect(dead_code, reason = "only Cargo calls its `main`")]
#[path = "../../build.rs"]
mod build;

#[test]
fn the_advice_names_the_flags_that_replace_ours() {
    let advice = build::advise_on_flags("-C\x1fforce-frame-pointers=yes");
    assert_says(Some(&advice), &["under `[target]`", "RUSTFLAGS", "only `-C force-frame-pointers=yes`"]);
    assert!(!build::advise_on_flags("").contains("This build has"));
}

#[test]
fn a_thread_without_files_is_told_how_a_server_gets_them() {
    let worker = || std::thread::spawn(|| rumormill_node::fs::read("log")).join();
    let panic = rumormill_node::fs::Root::in_memory().run(worker).unwrap_err();
    assert_says(panic.downcast_ref().map(String::as_str), &["workers of tokio", "`fs::Root::set_default`"]);
}
